/**
 * What one machine's files looked like at the last scan. inotify says which folders need another one. A watch ends with
 * its first event, so a file that is written all the time costs nothing between two scans.
 */
import { posix } from "node:path";
import { codeOf, messageOf, tryOr } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import type { Disk, FileStats } from "../../../sandbox/machine/index.ts";
import type { Store } from "../../../sandbox/store/index.ts";
import { FileDescriber, identityOf, type SeenFile, type StoreFile } from "./describe-file.ts";
import { isIgnored, readOnlyMountPoints, ROOT_FOLDERS } from "./ignored-paths.ts";
import { InheritedFiles, type LayeredUsr } from "./inherited-files.ts";

export type FileTreeGap = Pick<EntryOf<"change-gap">, "detail" | "reason">;

/** Yields wherever the work may pause for the clients, which share the thread. */
export type Work<Result = void> = Generator<void, Result>;

export interface Scan {
  /** What was at each path that may have changed. */
  readonly earlier: Map<string, SeenFile | undefined>;
  hasRebooted: boolean;
  gap?: FileTreeGap;
}

interface TreeOptions extends Pick<Store, "dataFilesIn" | "dataPartOf"> {
  readonly disk: Disk;
  readonly usr?: LayeredUsr | undefined;
  /** The key of the digests. */
  readonly key: Uint8Array;
  readonly onEvent: () => void;
}

const MAX_PATHS = 50_000;
/** Two writes within one tick of the kernel's clock can leave a file with identical timestamps. */
const CLOCK_TICK_MS = 20;
/** A path was removed or replaced during the scan. The watch on its parent reports that. */
const REPLACED_CODES = new Set(["ENOENT", "ENOTDIR", "ELOOP", "EINVAL"]);
/** See inotify_add_watch(2) and inotify_init(2). */
const NO_WATCH_CODES = new Set(["ENOSPC", "EMFILE"]);

export class FileTree implements Disposable {
  readonly files = new Map<string, SeenFile>();

  readonly #options: TreeOptions;
  readonly #describer: FileDescriber;
  readonly #inherited: InheritedFiles | undefined;
  readonly #children = new Map<string, readonly string[]>();
  readonly #watches = new Map<string, DisposableStack>();
  readonly #staleFolders = new Set<string>();
  #scan: Scan = { earlier: new Map(), hasRebooted: false };
  #mounts: string | undefined;
  #readOnlyAtStart: ReadonlySet<string> | undefined;
  #bootId: string | undefined;

  constructor(options: TreeOptions) {
    this.#options = options;

    const describerOn = (disk: Disk): FileDescriber => new FileDescriber(disk, options.key, options.dataPartOf);
    this.#describer = describerOn(options.disk);
    this.#inherited = options.usr && new InheritedFiles(options.usr, describerOn);
  }

  /** Makes the next scan read these folders. Default: all. */
  invalidate(folders: Iterable<string> = [...ROOT_FOLDERS, ...this.#children.keys()]): void {
    for (const folder of folders) this.#staleFolders.add(folder);
  }

  /** Brings `files` up to date. */
  *scan(): Work<Scan> {
    const { disk } = this.#options;
    // inotify reports no mount. Each boot makes a new /run.
    const mounts = tryOr(() => disk.mounts(), "");
    const bootId = tryOr(() => identityOf(disk.stat("/run")), "");

    this.#scan = { earlier: new Map(), hasRebooted: bootId !== this.#bootId };
    if (this.#scan.hasRebooted || mounts !== this.#mounts) this.invalidate();
    if (this.#staleFolders.has("/etc")) this.#describer.forgetAccounts();
    this.#readOnlyAtStart ??= readOnlyMountPoints(mounts);
    this.#mounts = mounts;
    this.#bootId = bootId;

    // Sort parents first, because scanning a parent may also cover its children.
    for (const folder of [...this.#staleFolders].toSorted()) {
      if (this.#staleFolders.has(folder)) yield* this.#scanFolder(folder);
    }
    return this.#scan;
  }

  [Symbol.dispose](): void {
    for (const watches of this.#watches.values()) watches.dispose();
  }

  *#scanFolder(folder: string): Work {
    const { dataFilesIn, disk } = this.#options;
    this.#staleFolders.delete(folder);
    this.#watches.get(folder)?.dispose();
    this.#watches.set(folder, new DisposableStack());

    try {
      const entries = yield* this.#watchAndList(folder, folder);
      const dataNames = new Set(dataFilesIn(posix.basename(folder), [...entries.keys()]));
      const children = new Map<string, FileStats>();
      const storeFiles: StoreFile[] = [];

      for (const [name, stats] of entries) {
        const path = posix.join(folder, name);
        if (dataNames.has(name)) {
          storeFiles.push({ ...stats, path });
          if (stats.isFolder) storeFiles.push(...(yield* this.#storeFilesIn(path, folder)));
          this.#forget(path, { isRemoved: false });
        } else {
          children.set(path, stats);
        }
      }

      this.#update(folder, this.#describer.folder(disk.stat(folder), storeFiles));
      yield* this.#scanChildren(folder, children);
      for (const path of this.#inherited?.deletedIn(folder) ?? []) this.#keepEarlier(path);
    } catch (error) {
      this.#noteFailure(folder, error);
    }
  }

  *#storeFilesIn(folder: string, dataDirectory: string): Work<StoreFile[]> {
    const entries = yield* this.#watchAndList(folder, dataDirectory);
    return [...entries].map(([name, stats]) => ({ ...stats, path: posix.join(folder, name) }));
  }

  /**
   * Watches a directory and then lists it, in this order so that no change is missed. An event marks `owner` as stale.
   */
  *#watchAndList(folder: string, owner: string): Work<Map<string, FileStats>> {
    this.#watch(folder, owner);

    const entries = new Map<string, FileStats>();
    for (const { name, stats } of this.#options.disk.entries(folder)) {
      const path = posix.join(folder, name);
      const isPlain = stats.isFile || stats.isFolder || stats.isLink;
      if (isPlain && !isIgnored(path) && !this.#readOnlyAtStart?.has(path)) entries.set(name, stats);
      yield;
    }
    return entries;
  }

  #watch(folder: string, owner: string): void {
    const { disk, onEvent } = this.#options;
    const watches = this.#watches.get(owner);
    if (watches === undefined || watches.disposed) return;

    const onChange = (): void => {
      onEvent();
      // Defer this, because the events that are already queued must still be counted.
      if (!this.#staleFolders.has(owner)) setImmediate(() => watches.dispose());
      this.#staleFolders.add(owner);
    };

    try {
      watches.use(disk.watch(folder, onChange));
    } catch (error) {
      this.#noteFailure(owner, error);
    }
  }

  *#scanChildren(folder: string, children: ReadonlyMap<string, FileStats>): Work {
    for (const path of this.#children.get(folder) ?? []) {
      const isSameKind = children.get(path)?.isFolder === this.files.get(path)?.stats.isFolder;
      if (!isSameKind) this.#forget(path, { isRemoved: true });
    }
    this.#children.set(folder, [...children.keys()]);

    for (const [path, stats] of children) {
      const seen = this.files.get(path);
      if (seen !== undefined && isUpToDate(seen, stats)) continue;

      if (seen === undefined && this.files.size >= MAX_PATHS) {
        this.#scan.gap = { reason: "overflow", detail: `the machine has more than ${MAX_PATHS} files` };
        this.#staleFolders.add(folder);
      } else if (stats.isFolder) {
        yield* this.#scanFolder(path);
      } else {
        this.#scanFile(path, stats);
        yield;
      }
    }
  }

  #scanFile(path: string, stats: FileStats): void {
    try {
      this.#update(path, this.#describer.file(path, stats));
    } catch (error) {
      this.#noteFailure(posix.dirname(path), error);
    }
  }

  #update(path: string, seen: SeenFile): void {
    this.#keepEarlier(path);
    this.files.set(path, seen);
  }

  #forget(path: string, options: { readonly isRemoved: boolean }): void {
    if (options.isRemoved) this.#keepEarlier(path);
    for (const child of this.#children.get(path) ?? []) this.#forget(child, options);

    this.#watches.get(path)?.dispose();
    this.#watches.delete(path);
    this.#staleFolders.delete(path);
    this.#children.delete(path);
    this.files.delete(path);
  }

  #keepEarlier(path: string): void {
    if (this.#scan.earlier.has(path)) return;

    this.#scan.earlier.set(path, this.files.get(path) ?? this.#inherited?.take(path));
  }

  #noteFailure(folder: string, error: unknown): void {
    if (this.files.has(folder)) this.#staleFolders.add(folder);

    const code = codeOf(error);
    if (REPLACED_CODES.has(code)) return;

    const reason = NO_WATCH_CODES.has(code) ? "no-watch" : "unreadable";
    this.#scan.gap ??= { reason, detail: `${folder}: ${messageOf(error)}` };
    this.#staleFolders.add(folder);
  }
}

function isUpToDate(seen: SeenFile, stats: FileStats): boolean {
  if (identityOf(seen.stats) !== identityOf(stats)) return false;
  // A folder has its own watch.
  if (stats.isFolder) return true;

  const hadSettled = seen.seenAtUnixMs - seen.changedAtUnixMs > CLOCK_TICK_MS;
  return hadSettled && seen.stats.changedAtUnixNs === stats.changedAtUnixNs;
}
