/** Implements `Disk`. Each operation resolves its path once, and then works on what it holds open. */
import {
  closeSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statfsSync,
  watch,
  type BigIntStats,
} from "node:fs";
import * as fs from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { codeOf, exec } from "../../../core/index.ts";
import type { CopyOptions, Disk, FileStats, Pipe } from "./disk.ts";
import { folderRoot, ignoring, locate, pathError, pin, resolve } from "./resolve.ts";
import type { LocateOptions, Location, Pinned, Root } from "./resolve.ts";

const DEFAULT_MODE = 0o644;
const PERMISSION_BITS = 0o7777;
/** Their files look regular, but are the kernel's controls, over which the harness has more rights (statfs(2)). */
const KERNEL_FILE_SYSTEMS = { proc: 0x9fa0, sysfs: 0x62656572, cgroup2: 0x63677270 };

export function openDisk(root: Root): Disk {
  return {
    exists: (path) => ignoring(["ENOENT"], () => statsOf(root, path)) !== undefined,
    stat: (path) => statsOf(root, path),
    list: (path) => {
      using folder = resolve(root, path);
      return readdirSync(folder.handle);
    },
    entries: (path) => entriesOf(root, path),
    watch: (path, onChange) => {
      using folder = resolve(root, path);
      const watcher = watch(folder.handle, { persistent: false }, onChange).on("error", onChange);
      return { [Symbol.dispose]: () => watcher.close() };
    },
    mounts: () => readMounts(root),
    realPath: (path) => {
      using location = locate(root, path);
      return location.realPath;
    },
    readLink: (path) => {
      using location = locate(root, path, { keepLastLink: true });
      return readlinkSync(location.entry);
    },
    space: (path) => {
      using found = resolve(root, path);
      const { bavail, blocks, bsize } = statfsSync(found.handle);
      return { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
    },

    readText: (path) => {
      using file = regularFile(root, path);
      return readFileSync(file.handle, "utf8");
    },
    readBytes: async (path) => {
      using file = regularFile(root, path);
      return await fs.readFile(file.handle);
    },
    open: (path) => {
      using file = regularFile(root, path);
      const descriptor = openSync(file.handle, "r");
      return { descriptor, [Symbol.dispose]: () => closeSync(descriptor) };
    },

    write: async (path, content, mode = DEFAULT_MODE) => {
      using file = regularFile(root, path, emptyFile(mode));
      await fs.writeFile(file.handle, content).catch((error: unknown) => rethrowFor(path, error));
    },
    append: async (path, content) => {
      using file = regularFile(root, path, emptyFile(DEFAULT_MODE));
      await fs.appendFile(file.handle, content).catch((error: unknown) => rethrowFor(path, error));
    },
    overwrite: async (path, offset, bytes) => {
      using file = regularFile(root, path);
      await using writer = await fs.open(file.handle, "r+");
      await writer.write(bytes, 0, bytes.length, offset);
      await writer.sync();
    },
    truncate: async (path, sizeBytes) => {
      using file = regularFile(root, path);
      await fs.truncate(file.handle, sizeBytes);
    },

    makeFolder: async (path, { gid, mode, uid } = {}) => {
      using folder = resolve(root, path, mkdirSync);
      if (!folder.stats.isDirectory()) throw pathError("ENOTDIR", "not a folder", path);
      if (uid !== undefined || gid !== undefined) await fs.chown(folder.handle, uid ?? -1, gid ?? -1);
      if (mode !== undefined) await fs.chmod(folder.handle, mode);
    },
    symlink: async (target, path) => makeLink(root, target, path),
    makePipe: async (path) => makePipe(root, path),
    rename: async (from, to) => {
      using source = locateBelowRoot(root, from, { keepLastLink: true });
      using destination = locateBelowRoot(root, to, { keepLastLink: true });
      await fs.rename(source.entry, destination.entry);
    },
    remove: async (path) => remove(root, path),
    copyIn: async (source, path, options = {}) => copyIn(root, source, path, options),
  };
}

/** A disk whose root is a folder of the host. */
export function folderDisk(folder: string): Disk {
  return openDisk(folderRoot(folder));
}

/** Moves what a path leads to from one root to another on the same mount. A link that led there stays. */
export async function moveBetween(fromRoot: Root, from: string, toRoot: Root, to: string): Promise<void> {
  using source = locateBelowRoot(fromRoot, from, {});
  using destination = locateBelowRoot(toRoot, to, { createParents: true });
  await fs.rename(source.entry, destination.entry);
}

/** Like `moveBetween`, but leaves the directory `from` in place. It creates `to` if that is missing. */
export async function moveContentsBetween(fromRoot: Root, from: string, toRoot: Root, to: string): Promise<void> {
  using source = resolve(fromRoot, from);
  using destination = resolve(toRoot, to, mkdirSync);

  for (const name of await fs.readdir(source.handle)) {
    await fs.rename(`${source.handle}/${name}`, `${destination.handle}/${name}`);
  }
}

function locateBelowRoot(root: Root, path: string, options: LocateOptions): Location {
  const location = locate(root, path, options);
  if (location.realPath !== "/") return location;

  location[Symbol.dispose]();
  throw pathError("EPERM", "refused to move or remove the whole disk", path);
}

function statsOf(root: Root, path: string): FileStats {
  using found = resolve(root, path);
  return toFileStats(found.stats);
}

function* entriesOf(root: Root, path: string): ReturnType<Disk["entries"]> {
  using folder = resolve(root, path);

  for (const name of readdirSync(folder.handle)) {
    const stats = lstatSync(`${folder.handle}/${name}`, { bigint: true, throwIfNoEntry: false });
    if (stats !== undefined) yield { name, stats: toFileStats(stats) };
  }
}

function readMounts(root: Root): string {
  using folder = resolve(root, "/proc/1");
  using file = pin(`${folder.handle}/mountinfo`);

  // The machine may have mounted another file there, such as /proc/kmsg.
  const isGenuine = statfsSync(file.handle).type === KERNEL_FILE_SYSTEMS.proc && mountIdOf(file) === mountIdOf(folder);
  if (!isGenuine) throw pathError("EINVAL", "not the kernel's file", "/proc/1/mountinfo");
  return readFileSync(file.handle, "utf8");
}

function toFileStats(stats: BigIntStats): FileStats {
  return {
    isFile: stats.isFile(),
    isFolder: stats.isDirectory(),
    isLink: stats.isSymbolicLink(),
    sizeBytes: Number(stats.size),
    mode: Number(stats.mode) & PERMISSION_BITS,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    modifiedAtUnixNs: stats.mtimeNs,
    changedAtUnixNs: stats.ctimeNs,
    createdAtUnixNs: stats.birthtimeNs,
    inode: stats.ino,
    device: stats.dev,
  };
}

function emptyFile(mode: number): (entry: string) => void {
  return (entry) => closeSync(openSync(entry, "wx", mode));
}

/** The errors of `node:fs` name a descriptor of this process, which tells the user nothing. */
function rethrowFor(path: string, error: unknown): never {
  if (error instanceof Error) error.message = error.message.replace(/\/proc\/self\/fd\/[^']+/, () => path);
  throw error;
}

function regularFile(root: Root, path: string, create?: (entry: string) => void): Pinned {
  const file = resolveNamingPath(root, path, create);
  if (file.stats.isFile() && !Object.values(KERNEL_FILE_SYSTEMS).includes(statfsSync(file.handle).type)) return file;

  file[Symbol.dispose]();
  throw pathError("EINVAL", "not a regular file", path);
}

function resolveNamingPath(root: Root, path: string, create?: (entry: string) => void): Pinned {
  try {
    return resolve(root, path, create);
  } catch (error) {
    return rethrowFor(path, error);
  }
}

async function remove(root: Root, path: string): Promise<void> {
  using location = ignoring(["ENOENT"], () => locateBelowRoot(root, path, { keepLastLink: true }));
  if (location !== undefined) await removeEntry(location.entry);
}

async function makeLink(root: Root, target: string, path: string): Promise<void> {
  using location = locate(root, path, { keepLastLink: true, createParents: true });
  await fs.symlink(target, location.entry);
}

async function makePipe(root: Root, path: string): Promise<Pipe> {
  using location = locate(root, path, { keepLastLink: true, createParents: true });
  await exec("mkfifo", ["--", basename(location.entry)], { cwd: dirname(location.entry) });

  using pipe = pin(location.entry);
  if (!pipe.stats.isFIFO()) throw pathError("EINVAL", "replaced meanwhile", path);
  // Opened for writing alone, a FIFO blocks until it has a reader.
  return await fs.open(pipe.handle, "r+");
}

/** A dying process may still write to a folder while it is removed. */
const REMOVE_ATTEMPTS = 5;

/** `fs.rm` walks by name, and would follow a folder that is swapped for a link meanwhile. */
async function removeEntry(entry: string | Buffer, attempt = 1): Promise<void> {
  try {
    // The last reference frees a file's blocks. If that were our pin, a large database would block the event loop.
    if (!lstatSync(entry).isDirectory()) return await fs.unlink(entry);

    using found = pin(entry);
    if (!found.stats.isDirectory()) return await fs.unlink(entry);

    // A name need not be valid UTF-8.
    for (const name of await fs.readdir(found.handle, "buffer")) {
      await removeEntry(Buffer.concat([Buffer.from(`${found.handle}/`), name]));
    }
    await removeEmptyFolder(entry);
  } catch (error) {
    if (codeOf(error) === "ENOTEMPTY" && attempt < REMOVE_ATTEMPTS) return removeEntry(entry, attempt + 1);
    if (codeOf(error) !== "ENOENT") throw error;
  }
}

/** Leaves a mount point. From another mount namespace, rmdir would detach the mount (mount_namespaces(7)). */
async function removeEmptyFolder(entry: string | Buffer): Promise<void> {
  using folder = pin(entry);
  using parent = pin(`${folder.handle}/..`);
  if (mountIdOf(folder) === mountIdOf(parent)) await fs.rmdir(entry);
}

function mountIdOf({ handle }: Pinned): string | undefined {
  if (process.platform !== "linux") return undefined;
  return /^mnt_id:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${basename(handle)}`, "utf8"))?.[1];
}

async function copyIn(root: Root, source: string, path: string, options: CopyOptions): Promise<void> {
  const stats = await fs.stat(source);
  if (stats.isFile()) {
    using file = regularFile(root, path, emptyFile(0o600));
    return await fs.copyFile(source, file.handle);
  }

  const children = await fs.readdir(source, { withFileTypes: true });
  using _folder = resolve(root, path, (entry) => mkdirSync(entry, stats.mode & PERMISSION_BITS));
  for (const child of children) {
    const childSource = join(source, child.name);
    const childPath = `${path}/${child.name}`;
    if (options.filter?.(childSource) === false) continue;

    if (child.isSymbolicLink() && options.keepLinks === true) {
      await remove(root, childPath);
      await makeLink(root, await fs.readlink(childSource), childPath);
    } else {
      await copyIn(root, childSource, childPath, options);
    }
  }
}
