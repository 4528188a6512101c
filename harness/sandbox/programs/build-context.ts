/** Packs the context of `docker build`. */
import { readdirSync, readFileSync, readlinkSync, lstatSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import type { Pack } from "tar-stream";

/**
 * Returns a folder as a tar archive, for the stdin of `docker build -`. The client cannot be given the folder's path:
 * as a snap, it has a /tmp of its own, and may read only the files in the home directory that are not hidden.
 */
export async function packBuildContext(folder: string): Promise<Readable> {
  const archive = (await import("tar-stream")).pack();

  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" }).toSorted()) {
    addEntry(archive, name, join(folder, name));
  }

  archive.finalize();
  return Readable.from(archive, { objectMode: false });
}

function addEntry(archive: Pack, name: string, path: string): void {
  const stats = lstatSync(path);
  const header = { name, mode: stats.mode, mtime: stats.mtime };

  if (stats.isDirectory()) {
    archive.entry({ ...header, type: "directory" });
  } else if (stats.isSymbolicLink()) {
    archive.entry({ ...header, type: "symlink", linkname: readlinkSync(path) });
  } else {
    archive.entry(header, readFileSync(path));
  }
}
