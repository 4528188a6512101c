/** Finds the changes on one machine, without those that its member makes all the time. */
import { isEmptiedAtBoot } from "../../../analysis/changes/index.ts";
import type { Disk } from "../../../sandbox/machine/index.ts";
import { diffFiles, isSameFile, removedFilesOf, type FileDifference } from "./diff-files.ts";
import type { FileTree, FileTreeGap, Scan, Work } from "./file-tree.ts";
import type { LayeredUsr } from "./inherited-files.ts";

export interface ObservedMachine {
  readonly name: string;
  readonly disk: Disk;
  /** What `disk` hides of /usr. Default: nothing. */
  readonly usr?: LayeredUsr;
  isOn(): boolean;
  isMemberRunning(): boolean;
  /** The services with a process that a signal has stopped. Default: none. */
  frozenServices?(): readonly string[];
}

interface Findings {
  readonly differences: readonly FileDifference[];
  readonly gap?: FileTreeGap | undefined;
}

export class MachineFiles {
  readonly machine: ObservedMachine;
  readonly tree: FileTree;
  /** The data directories that have changed since the member started. */
  readonly #busyFolders = new Set<string>();
  #frozenServices: readonly string[] = [];

  constructor(machine: ObservedMachine, tree: FileTree) {
    this.machine = machine;
    this.tree = tree;
  }

  /** The services in which a signal has stopped a process since the last call. */
  findNewlyFrozen(): readonly string[] {
    const earlier = this.#frozenServices;
    this.#frozenServices = this.machine.frozenServices?.() ?? [];
    return this.#frozenServices.filter((service) => !earlier.includes(service));
  }

  /** Undefined while the machine is off. It then lacks its mounts, whose files would seem removed. */
  *findChanges(): Work<Findings | undefined> {
    if (!this.machine.isOn()) return undefined;

    // inotify misses dqlite's asynchronous writes. Unless they are seen now, they would count for a later step.
    if (!this.machine.isMemberRunning()) {
      this.tree.invalidate(this.#busyFolders.values().filter((folder) => this.tree.files.has(folder)));
    }

    const isFirstScan = this.tree.files.size === 0;
    const scan = yield* this.tree.scan();
    if (isFirstScan) {
      for (const [path, { state }] of this.tree.files) {
        if (state.type === "data") this.#busyFolders.add(path);
      }
      return { differences: [], gap: scan.gap };
    }

    this.#dropMemberWrites(scan);
    const differences = diffFiles(scan.earlier, this.tree.files).flatMap((difference) =>
      refine(difference, scan, this.tree),
    );
    return { differences, gap: scan.gap };
  }

  /**
   * Drops the member's own writes to its data directory. Keeps the first one, because a step may have made it
   * (analysis/changes/member-writes.ts decides).
   */
  #dropMemberWrites({ earlier }: Scan): void {
    for (const [path, before] of earlier) {
      const after = this.tree.files.get(path);
      if (before?.state.type !== "data" || after?.state.type !== "data" || !isSameFile(before, after)) continue;

      // A member purges old files, but never the last file of a kind, such as its last log segment.
      if (removedFilesOf(before, after).some(({ left }) => left === 0)) continue;

      if (this.#busyFolders.has(path)) earlier.set(path, { ...before, version: after.version });
      if (before.version !== after.version) this.#busyFolders.add(path);
    }

    if (!this.machine.isMemberRunning()) this.#busyFolders.clear();
  }
}

function refine(difference: FileDifference, scan: Scan, tree: FileTree): readonly FileDifference[] {
  const { after, atUnixMs, before, change, path } = difference;
  if (scan.hasRebooted && change === "unchanged") return [];
  if (scan.hasRebooted && change === "removed" && isEmptiedAtBoot(path)) return [{ ...difference, isByBoot: true }];

  // Report replaced data as a removal and a creation, so that it does not look like a write by the member.
  const isNewData = after?.type === "data" && !isSameFile(scan.earlier.get(path), tree.files.get(path));
  if (change !== "rewritten" || before === undefined || !isNewData) return [difference];

  return [
    { path, change: "removed", before, atUnixMs },
    { path, change: "created", after, atUnixMs },
  ];
}
