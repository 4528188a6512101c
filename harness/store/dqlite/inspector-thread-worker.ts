/** Reads a member's data folder directly, which also works while the member is down. */
import { fstatSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import { highestIndexInFileNames, inspectStore, detectStoreKinds, type FolderView } from "../../backup/index.ts";
import type { StoredLog } from "../../ledger/index.ts";
import { readRange } from "../open-store-folder.ts";

type DescriptorsByName = ReadonlyMap<string, number>;

parentPort?.on("message", (descriptors: DescriptorsByName) => parentPort?.postMessage(inspectFiles(descriptors)));

function inspectFiles(descriptors: DescriptorsByName): StoredLog | null {
  const files = [...descriptors].map(([name, descriptor]) => {
    const { mtimeMs, size } = fstatSync(descriptor);
    return { name, sizeBytes: size, mtimeMs };
  });
  const openedFolder: FolderView = {
    path: ".",
    files,
    read: (name, fromByte, lengthBytes) => readRange(descriptors.get(name) ?? -1, fromByte, lengthBytes),
  };

  if (!detectStoreKinds(openedFolder.files.map(({ name }) => name)).includes("dqlite")) return null;
  const raftIndexInFileNames = highestIndexInFileNames(openedFolder.files);
  const { findings, last } = inspectStore(openedFolder, "dqlite");
  return {
    lastTerm: last === null ? null : String(last.term),
    lastIndex: last === null ? null : String(last.index),
    fileNameIndex: raftIndexInFileNames === null ? null : String(raftIndexInFileNames),
    writtenAtUnixMs: Math.max(...files.map(({ mtimeMs }) => mtimeMs)),
    // The settings say nothing about the log, and a runbook rewrites them.
    flaws: findings.flatMap(({ file, kind, what }) =>
      kind === "damage" && file?.endsWith(".yaml") !== true ? [file === null ? what : `${file}: ${what}`] : [],
    ),
  };
}
