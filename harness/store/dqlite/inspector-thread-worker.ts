/** Reads a member's data folder directly, which also works while the member is down. */
import { parentPort } from "node:worker_threads";
import { DrillError } from "../../core/index.ts";
import { highestIndexInFileNames, inspectStore, detectStoreKinds } from "../../inspect/index.ts";
import type { StoredLog } from "../../ledger/index.ts";
import { openStoreFolder } from "../open-store-folder.ts";

parentPort?.on("message", (folder: string) => parentPort?.postMessage(inspectFolder(folder)));

export function inspectFolder(folder: string): StoredLog | null {
  try {
    using openedFolder = openStoreFolder(folder, folder);
    if (!detectStoreKinds(openedFolder.files.map(({ name }) => name)).includes("dqlite")) return null;
    const raftIndexInFileNames = highestIndexInFileNames(openedFolder.files);
    const { findings, last } = inspectStore(openedFolder, "dqlite");
    return {
      lastTerm: last === null ? null : String(last.term),
      lastIndex: last === null ? null : String(last.index),
      fileNameIndex: raftIndexInFileNames === null ? null : String(raftIndexInFileNames),
      writtenAtUnixMs: openedFolder.writtenAtUnixMs,
      // The settings say nothing about the log, and a runbook rewrites them.
      flaws: findings.flatMap(({ file, kind, what }) =>
        kind === "damage" && file?.endsWith(".yaml") !== true ? [file === null ? what : `${file}: ${what}`] : [],
      ),
    };
  } catch (error) {
    // The folder is missing, or a file was just removed.
    if (error instanceof DrillError) return null;
    throw error;
  }
}
