/** Finds the backups among the files that the steps before the fault have written, on whichever machine. */
import { join } from "node:path";
import type { FileIdentity } from "../../sandbox/data-files/backup/identify-file.ts";
import { IdentifyThread } from "../../sandbox/data-files/backup/identify-thread.ts";
import {
  mayHaveServedSnapshot,
  mayHoldStore,
  PRINT_METRICS,
  type WrittenFile,
} from "../../sandbox/data-files/backup/may-hold-store.ts";
import { readRange } from "../../sandbox/data-files/open-store-folder.ts";
import { HEAD_BYTES } from "../../sandbox/data-files/backup/formats.ts";
import { hasFeature } from "../../sandbox/cluster/index.ts";
import { tryOr } from "../../core/index.ts";
import type { MachinePath } from "../fault/index.ts";
import type { BackupFile, EntryOf } from "../../ledger/index.ts";
import type { Disk } from "../../sandbox/machine/index.ts";
import { machinesOf } from "../observe/context.ts";
import { isInIgnoredFolder } from "../observe/files/ignored-paths.ts";
import { initialMembersOf } from "../../sandbox/store/index.ts";
import { listFiles, type ListedFile } from "./list-files.ts";
import type { PhaseContext } from "./stage.ts";

interface WrittenPath extends MachinePath {
  /** False if the path existed before the backup steps. */
  readonly isNew: boolean;
}

export class BackupSearch {
  readonly #ctx: PhaseContext;
  /** By machine, path, size and time, so that a second search reads only what has changed. */
  readonly #identities = new Map<string, FileIdentity | undefined>();
  #written: readonly WrittenPath[] = [];
  #files: BackupFile[] = [];
  #hasReadAll = true;

  constructor(ctx: PhaseContext) {
    this.#ctx = ctx;
  }

  /** What a machine loses with its disk. Of /etc and /run, with settings, certificates and state, only the backups. */
  get pathsOnDisks(): readonly MachinePath[] {
    const wasThere = (file: MachinePath): boolean =>
      this.#written.some(({ isNew, node, path }) => !isNew && node === file.node && path === file.path);

    const newPaths = this.#written.filter(({ isNew, path }) => isNew && !/^\/(?:etc|run)\//.test(path));
    const backups = this.#files.filter((file) => file.kind !== "unknown" || !wasThere(file));
    return [...newPaths, ...backups];
  }

  async search(): Promise<void> {
    const { changeLog, cluster, run } = this.#ctx;
    await using thread = new IdentifyThread(join(run.workDir, "unpacked-backup"));

    await changeLog?.settle();
    this.#written = writtenPathsOf(changeLog?.changes ?? []);
    this.#files = [];
    this.#hasReadAll = true;

    for (const [node, { disk }] of machinesOf(cluster)) {
      try {
        await this.#searchMachine(node, disk, thread);
      } catch {
        run.signal.throwIfAborted();
        this.#hasReadAll = false;
        // The thread may have died.
        break;
      }
    }
  }

  async #searchMachine(node: string, disk: Disk, thread: IdentifyThread): Promise<void> {
    for (const { modifiedAtUnixNs, path, sizeBytes } of listWrittenFiles(this.#written, node, disk)) {
      const key = [node, path, sizeBytes, modifiedAtUnixNs].join();
      if (!this.#identities.has(key)) {
        using file = disk.open(path);
        this.#identities.set(key, await thread.identify(file.descriptor, this.#ctx.run.signal));
      }

      const identity = this.#identities.get(key);
      if (identity !== undefined) this.#files.push({ ...identity, node, path });
    }
  }

  /** Records what the last search has found. */
  record(): void {
    const { drill, ledger, run } = this.#ctx;
    const isComplete = this.#hasReadAll && hasFeature(drill.platform, "machines") && drill.allowOutside !== true;
    ledger.record({ kind: "backups", atMs: run.clock.nowMs(), files: this.#files, isComplete });
  }

  /** Records which of these files are gone. Call it after the fault, and before the runbook. */
  recordLosses(): void {
    const { cluster, ledger, run } = this.#ctx;
    const machines = machinesOf(cluster);

    const lost = this.#files.filter(
      ({ node, path }) => tryOr(() => machines.get(node)?.disk.exists(path), true) === false,
    );
    if (lost.length === 0) return;

    const files = lost.map(({ node, path }) => ({ node, path }));
    ledger.record({ kind: "backups-lost", atMs: run.clock.nowMs(), files });
  }
}

/** On kubeadm, after the backup steps. False only if they have saved nothing but the data of the drill's application. */
export async function mayBackupHoldStore({ changeLog, cluster, drill, run }: PhaseContext): Promise<boolean> {
  if (drill.application === undefined || drill.allowOutside === true || changeLog === undefined) return true;

  try {
    // A snapshot may lie where no file shows it, such as inside a pod.
    const metrics = await Promise.all(initialMembersOf(cluster).map(async (node) => node.run(PRINT_METRICS)));
    if (metrics.some(mayHaveServedSnapshot)) return true;

    await changeLog.settle();
    const written = writtenPathsOf(changeLog.changes);
    const files = [...machinesOf(cluster)].flatMap(([node, { disk }]) =>
      listWrittenFiles(written, node, disk).map((file) => readHead(disk, file)),
    );
    return mayHoldStore(files);
  } catch {
    run.signal.throwIfAborted();
    return true;
  }
}

function readHead(disk: Disk, { path, sizeBytes }: ListedFile): WrittenFile {
  using file = disk.open(path);
  return { head: readRange(file.descriptor, 0, HEAD_BYTES), sizeBytes };
}

function listWrittenFiles(written: readonly WrittenPath[], node: string, disk: Disk): readonly ListedFile[] {
  const listed = written.filter((place) => place.node === node).flatMap(({ path }) => listFiles(disk, path));
  // A new folder may hold a program's cache, as ~/.kube does.
  const observed = listed.filter(({ path }) => !isInIgnoredFolder(path));
  const fileByPath = new Map(observed.map((file) => [file.path, file]));
  return [...fileByPath.values()];
}

/** The files and new folders that were written. They may be gone again. */
function writtenPathsOf(changes: readonly EntryOf<"file-change">[]): readonly WrittenPath[] {
  const isNewByPlace = new Map<string, boolean>();
  const written = new Map<string, WrittenPath>();

  for (const { after, before, change, from, node, path, replaced } of changes) {
    const place = `${node}:${path}`;
    const isNew = isNewByPlace.get(place) ?? (change === "moved" ? replaced : before) === undefined;
    isNewByPlace.set(place, isNew);
    if (from !== undefined && !isNewByPlace.has(`${node}:${from}`)) isNewByPlace.set(`${node}:${from}`, false);

    if (!["created", "moved", "rewritten"].includes(change)) continue;
    if (after?.type === "file" || (isNew && after?.type !== "link")) written.set(place, { node, path, isNew });
  }
  return [...written.values()];
}
