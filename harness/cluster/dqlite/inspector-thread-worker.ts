/** Reads a member's data folder directly, which also works while the member is down. */
import { parentPort } from "node:worker_threads";
import { DrillError } from "../../core/index.ts";
import { highestNamedIndex, inspectStore, storesIn } from "../../inspect/index.ts";
import type { StoredLog } from "../../ledger/index.ts";
import { openStoreFolder } from "../open-store-folder.ts";

parentPort?.on("message", (folder: string) => parentPort?.postMessage(inspectFolder(folder)));

export function inspectFolder(folder: string): StoredLog | null {
  try {
    using view = openStoreFolder(folder, folder);
    if (!storesIn(view.files.map(({ name }) => name)).includes("dqlite")) return null;
    const fileIndex = highestNamedIndex(view.files);
    const { findings, last } = inspectStore(view, "dqlite");
    return {
      lastTerm: last === null ? null : String(last.term),
      lastIndex: last === null ? null : String(last.index),
      fileNameIndex: fileIndex === null ? null : String(fileIndex),
      writtenAtUnixMs: view.writtenAtUnixMs,
      flaws: findings.flatMap(({ file, kind, what }) =>
        kind === "damage" ? [file === null ? what : `${file}: ${what}`] : [],
      ),
    };
  } catch (error) {
    // The folder is missing, or a file was just removed.
    if (error instanceof DrillError) return null;
    throw error;
  }
}
