/**
 * Gives code on the host access to a test machine's files.
 *
 * Paths are absolute, as the machine sees them. Symlinks and `..` resolve inside the machine's root directory, as in a
 * chroot. Only regular files are read and written, never a FIFO, a device, /proc or /sys. Errors have a `code` like
 * those of `node:fs`, e.g. `ENOENT`.
 */
export interface Disk {
  /** False for a dangling symlink. Throws on any error other than ENOENT. */
  exists(path: string): boolean;
  stat(path: string): FileStats;
  /** The names in a directory. */
  list(path: string): string[];
  /** Describes the entries of a directory, without following symlinks. */
  entries(path: string): Iterable<{ readonly name: string; readonly stats: FileStats }>;
  /** Reports each change to a directory or to what is directly in it. The watch stays with the directory if that moves. */
  watch(path: string, onChange: () => void): Disposable;
  /** The running machine's mounts, in the form of proc_pid_mountinfo(5). */
  mounts(): string;
  /** Resolves the symlinks in a path. Its last component need not exist. */
  realPath(path: string): string;
  /** The target of a symlink, as it is written. */
  readLink(path: string): string;
  /** The size of the file system that holds the path. */
  space(path: string): { readonly totalBytes: number; readonly freeBytes: number };
  /** Reads a small UTF-8 file. */
  readText(path: string): string;
  readBytes(path: string): Promise<Uint8Array>;
  /** Opens a file for reading, to pass it to a thread or a program. */
  open(path: string): Disposable & { readonly descriptor: number };
  /** Writes a file and creates its parents. @param mode The permissions of a new file. Default: 0644. */
  write(path: string, content: string | Uint8Array, mode?: number): Promise<void>;
  /** Like `write`, but appends to the file. */
  append(path: string, content: string | Uint8Array): Promise<void>;
  /** Replaces bytes of an existing file, and syncs it. */
  overwrite(path: string, offset: number, bytes: Uint8Array): Promise<void>;
  truncate(path: string, sizeBytes: number): Promise<void>;
  /** Creates a directory and its parents. The given mode and owner also apply if it exists. */
  makeFolder(path: string, options?: Partial<Pick<FileStats, "gid" | "mode" | "uid">>): Promise<void>;
  /** Creates a symlink at `path`, and its parents. */
  symlink(target: string, path: string): Promise<void>;
  /** Creates a FIFO from which the machine can read. */
  makePipe(path: string): Promise<Pipe>;
  /** Like `mv`, this moves or replaces a symlink, and not its target. */
  rename(from: string, to: string): Promise<void>;
  /** Like `rm -rf`, this removes a symlink, and not its target. A mount point is emptied. Refuses `/`. */
  remove(path: string): Promise<void>;
  /** Copies a file or directory of the host to the machine, with its modes. */
  copyIn(source: string, path: string, options?: CopyOptions): Promise<void>;
}

export interface FileStats {
  /** Whether it is a regular file. */
  readonly isFile: boolean;
  readonly isFolder: boolean;
  readonly isLink: boolean;
  readonly sizeBytes: number;
  /** The permission bits. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly modifiedAtUnixNs: bigint;
  /** The last change of any kind. No program can set it. */
  readonly changedAtUnixNs: bigint;
  readonly createdAtUnixNs: bigint;
  readonly inode: bigint;
  /** Identifies the file system. */
  readonly device: bigint;
}

export interface Pipe extends AsyncDisposable {
  /** Open for reading and writing. */
  readonly fd: number;
  write(text: string): Promise<unknown>;
}

export interface CopyOptions {
  /** Copies the symlinks in the source directory as they are. Default: copies their targets. */
  readonly keepLinks?: boolean;
  /** Called with the host path of each entry. Return false to skip it. Default: copies everything. */
  readonly filter?: (source: string) => boolean;
}
