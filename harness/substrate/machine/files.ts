/** Host access to a machine's files. Symlinks must never escape its disk (law 8). */
import { access, lstat, mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join, normalize } from "node:path";
import { DrillError } from "../../core/index.ts";
import type { Node } from "../substrate.ts";

/** Paths are those of the machine, without the first slash. @param aside a folder on the same file system that the machine does not see. */
export function filesOf(
  disk: string,
  aside: string,
): Pick<Node, "bringBack" | "exists" | "readFile" | "remove" | "setAside" | "writeFile"> {
  return {
    readFile: async (path) => readFile(await withoutLinks(disk, path), "utf8"),
    writeFile: async (path, content, mode = 0o644) => {
      const file = await withoutLinks(disk, path);
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, content, { mode });
    },
    exists: async (path) =>
      access(join(disk, path)).then(
        () => true,
        () => false,
      ),
    // A dying process may still write here and cause ENOTEMPTY, so retry.
    remove: async (path) =>
      rm(await onDisk(disk, path), { recursive: true, force: true, maxRetries: 5, retryDelay: 20 }),
    setAside: async (path, as) => {
      await mkdir(aside, { recursive: true });
      await rename(await onDisk(disk, path), join(aside, as));
    },
    bringBack: async (as, path) => {
      const to = await onDisk(disk, path);
      await mkdir(dirname(to), { recursive: true });
      await rename(join(aside, as), to);
    },
  };
}

/** The host path. Only its last component may be a symlink. */
async function onDisk(disk: string, path: string): Promise<string> {
  const file = join(disk, normalize(`/${path}`));
  for (let parent = dirname(file); parent !== disk && parent.startsWith(disk); parent = dirname(parent))
    if (await isLink(parent)) throw refused(path, `${parent.slice(disk.length)} is a link`);
  if (file === `${disk}/`) throw refused(path, "it is the whole disk");
  return file;
}

async function withoutLinks(disk: string, path: string): Promise<string> {
  const file = await onDisk(disk, path);
  if (await isLink(file)) throw refused(path, "it is a link");
  return file;
}

async function isLink(path: string): Promise<boolean> {
  return lstat(path).then(
    (stat) => stat.isSymbolicLink(),
    () => false,
  );
}

function refused(path: string, reason: string): DrillError {
  return new DrillError(
    "harness",
    "files",
    `refused to touch /${path} of a machine: ${reason}, and would be followed on this computer`,
  );
}
