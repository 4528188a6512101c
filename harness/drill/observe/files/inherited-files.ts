/** Tells the change log what a file in /usr was before a machine first changed it. Until then, the log does not list it. */
import { posix } from "node:path";
import { tryOr } from "../../../core/index.ts";
import type { Disk, FileStats, MachineDriver } from "../../../sandbox/machine/index.ts";
import type { FileDescriber, SeenFile } from "./describe-file.ts";
import { isShared } from "./host-files.ts";

/** What a machine from an image has in /usr. */
export type LayeredUsr = Pick<MachineDriver, "disk" | "ownUsr" | "usrLayers">;

/** The files of one machine's image, and of the installation on top of it. */
export class InheritedFiles {
  readonly #machine: LayeredUsr;
  readonly #describerOn: (disk: Disk) => FileDescriber;
  readonly #takenPaths = new Set<string>();
  /** No layer ever changes, so each of its folders is read once. */
  readonly #listings = new Map<Disk, Map<string, ReadonlyMap<string, FileStats>>>();

  constructor(machine: LayeredUsr, describerOn: (disk: Disk) => FileDescriber) {
    this.#machine = machine;
    this.#describerOn = describerOn;
  }

  /** Describes what the machine has inherited at a path. Only the first call does, since the log then knows the path. */
  take(path: string): SeenFile | undefined {
    if (!isShared(path) || this.#takenPaths.has(path)) return undefined;
    this.#takenPaths.add(path);

    for (const layer of this.#machine.usrLayers?.() ?? []) {
      const stats = this.#listingOf(layer, posix.dirname(path)).get(posix.basename(path));
      if (stats !== undefined) return isDeletionMark(stats) ? undefined : this.#describe(layer, path, stats);
    }
    return undefined;
  }

  /** The inherited paths in a folder that the machine has deleted. */
  deletedIn(folder: string): readonly string[] {
    if (!isShared(folder)) return [];

    const ownEntries = entriesOf(this.#machine.ownUsr, folder);
    return [...ownEntries].filter(([, stats]) => isDeletionMark(stats)).map(([name]) => posix.join(folder, name));
  }

  #listingOf(layer: Disk, folder: string): ReadonlyMap<string, FileStats> {
    const listingByFolder = this.#listings.get(layer) ?? new Map<string, ReadonlyMap<string, FileStats>>();
    this.#listings.set(layer, listingByFolder);

    const listing = listingByFolder.get(folder) ?? entriesOf(layer, folder);
    listingByFolder.set(folder, listing);
    return listing;
  }

  #describe(layer: Disk, path: string, stats: FileStats): SeenFile {
    // The names of the owners are in the machine's /etc.
    const open: Disk["open"] = (file) => (isShared(file) ? layer : this.#machine.disk).open(file);
    const describer = this.#describerOn({ ...layer, open });

    return stats.isFolder ? describer.folder(stats, []) : describer.file(path, stats);
  }
}

function entriesOf(disk: Disk | undefined, folder: string): ReadonlyMap<string, FileStats> {
  const entries = tryOr(() => [...(disk?.entries(folder) ?? [])], []);
  return new Map(entries.map(({ name, stats }) => [name, stats]));
}

/** An overlay marks a deleted file with a character device (https://docs.kernel.org/filesystems/overlayfs.html). */
function isDeletionMark({ isFile, isFolder, isLink }: FileStats): boolean {
  return !isFile && !isFolder && !isLink;
}
