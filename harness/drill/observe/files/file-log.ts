/** Records how the machines' files change during each step of the runbook. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { tryOr, type Clock } from "../../../core/index.ts";
import type { EntryOf, Recorder } from "../../../ledger/index.ts";
import type { ChangeObserver } from "../../../runbook/index.ts";
import type { Store } from "../../../sandbox/store/index.ts";
import { unixMsOf } from "./describe-file.ts";
import type { FileDifference } from "./diff-files.ts";
import { FileTree, type FileTreeGap, type Work } from "./file-tree.ts";
import { MachineFiles, type ObservedMachine } from "./machine-files.ts";

interface FileLogOptions extends Pick<Store, "dataFilesIn" | "dataPartOf"> {
  readonly machines: readonly ObservedMachine[];
  readonly clock: Clock;
  readonly recorder: Recorder;
}

/** How long a scan may block the event loop, which it shares with the clients. */
const SLICE_MS = 4;
/** A scan this recent is reused. A scan takes about this long, so a new one would be no more accurate. */
const FRESH_FOR_MS = 5;
/** The maximum number of changes to record per machine and scan. */
const MAX_CHANGES = 300;
const MAX_SAME_FILES = 4;

export class FileLog implements ChangeObserver, Disposable {
  readonly changes: EntryOf<"file-change">[] = [];

  readonly #options: FileLogOptions;
  readonly #machines: readonly MachineFiles[];
  readonly #queueLength = inotifyQueueLength();
  /** For each machine that was powered off at the last scan: since when its files have not been observed. */
  readonly #unseenSinceMs = new Map<string, number>();
  #isObserving = false;
  /** When the oldest pending `settle()` was called. Undefined if no scan is due. */
  #boundaryMs: number | undefined;
  #settling: Promise<number> | undefined;
  #settledAtMs = 0;
  #eventsInTurn = 0;
  #hasOverflowed = false;
  #cpuMs = 0;

  constructor(options: FileLogOptions) {
    const { dataFilesIn, dataPartOf, machines } = options;
    // The digests use a random key, so that nobody can check a guess of a file's contents against them.
    const shared = { dataFilesIn, dataPartOf, key: randomBytes(32), onEvent: () => this.#countEvent() };

    this.#options = options;
    this.#machines = machines.map(
      (machine) => new MachineFiles(machine, new FileTree({ ...shared, disk: machine.disk, usr: machine.usr })),
    );
  }

  /** Reads every machine once. */
  async start(): Promise<void> {
    this.#isObserving = true;
    await this.skip();
    this.#options.recorder.record(this.#mark("started"));
  }

  async settle(boundaryMs: number = this.#options.clock.nowMs()): Promise<number> {
    this.#boundaryMs ??= boundaryMs;
    this.#settling ??= this.#scanUntilSettled();
    return this.#settling;
  }

  async settleBeforeStep(): Promise<number> {
    const isFresh = this.#settling === undefined && this.#options.clock.nowMs() - this.#settledAtMs <= FRESH_FOR_MS;
    return isFresh ? this.#settledAtMs : this.settle();
  }

  async skip(): Promise<void> {
    await this.#settling;
    await deliverEvents();
    for (const files of this.#isObserving ? this.#machines : []) await this.#inSlices(files.findChanges());
    this.#settledAtMs = this.#options.clock.nowMs();
  }

  /** Ends the log. */
  [Symbol.dispose](): void {
    if (!this.#isObserving) return;

    this.#isObserving = false;
    for (const { tree } of this.#machines) tree[Symbol.dispose]();
    this.#options.recorder.record({ ...this.#mark("ended"), cpuMs: Math.round(this.#cpuMs) });
  }

  #mark(event: "ended" | "started"): EntryOf<"change-log"> {
    const { clock, machines } = this.#options;
    return { kind: "change-log", atMs: clock.nowMs(), event, nodes: machines.map(({ name }) => name) };
  }

  /** No step may start while a scan is due, or its changes would count for the steps before it. */
  async #scanUntilSettled(): Promise<number> {
    while (this.#boundaryMs !== undefined) {
      // Yield first, because a script ends one step and begins the next in the same turn of the event loop.
      await nextTurn();
      const boundaryMs = this.#boundaryMs;
      this.#boundaryMs = undefined;

      await deliverEvents();
      if (this.#isObserving) await this.#inSlices(this.#recordChanges(boundaryMs));
    }

    this.#settling = undefined;
    this.#settledAtMs = this.#options.clock.nowMs();
    return this.#settledAtMs;
  }

  *#recordChanges(boundaryMs: number): Work {
    const hasOverflowed = this.#hasOverflowed;
    this.#hasOverflowed = false;

    const found = [];
    for (const files of this.#machines) {
      const node = files.machine.name;
      // After an inotify overflow, rescan every directory, so that the lost events leave no gap in the log.
      if (hasOverflowed) files.tree.invalidate();

      const findings = yield* files.findChanges();
      const sinceMs = this.#unseenSinceMs.get(node) ?? this.#settledAtMs;
      if (findings === undefined) {
        this.#unseenSinceMs.set(node, sinceMs);
        continue;
      }
      this.#unseenSinceMs.delete(node);
      this.#recordFreezes(files, boundaryMs);

      const { differences, gap } = findings;
      if (gap !== undefined) this.#recordGap(node, gap, boundaryMs);
      if (differences.length > MAX_CHANGES) {
        this.#recordGap(node, { reason: "overflow", detail: `${differences.length} paths changed` }, boundaryMs);
      }

      found.push(...differences.slice(0, MAX_CHANGES).map((difference) => ({ node, difference, sinceMs })));
    }

    // Record the changes only after all machines are scanned, because a copy's source may be on any of them.
    for (const { difference, node, sinceMs } of found) {
      this.#recordChange(node, difference, sinceMs, boundaryMs);
      yield;
    }
  }

  /** A signal leaves no time stamp. But the same steps ran all the time since the last scan, so any moment will do. */
  #recordFreezes(files: MachineFiles, boundaryMs: number): void {
    const atMs = Math.min((this.#settledAtMs + boundaryMs) / 2, boundaryMs);

    for (const service of files.findNewlyFrozen()) {
      this.#options.recorder.record({
        kind: "unit-frozen",
        atMs,
        node: files.machine.name,
        unit: `${service}.service`,
      });
    }
  }

  #recordGap(node: string, gap: FileTreeGap, atMs: number): void {
    this.#options.recorder.record({ kind: "change-gap", atMs, sinceMs: this.#settledAtMs, node, ...gap });
  }

  #recordChange(node: string, difference: FileDifference, sinceMs: number, boundaryMs: number): void {
    const { clock, recorder } = this.#options;
    const { atUnixMs, ...fields } = difference;

    // The file's timestamp is only an estimate, used to place the change between the two scans.
    const estimateMs = Math.round(clock.nowMs() - (Date.now() - atUnixMs));
    const atMs = Math.min(Math.max(estimateMs, sinceMs), boundaryMs);

    const sameAs = this.#filesLike(node, difference);
    const entry = { kind: "file-change", atMs, node, ...fields, ...(sameAs.length > 0 && { sameAs }) } as const;
    this.changes.push(entry);
    recorder.record(entry);
  }

  #filesLike(
    node: string,
    { after, atUnixMs, change, path }: FileDifference,
  ): readonly { node: string; path: string }[] {
    const digest = after?.digest ?? after?.sampleDigest;
    if (digest === undefined || after?.sizeBytes === 0 || change === "access" || change === "unchanged") return [];

    const matches = [];
    for (const { machine, tree } of this.#machines) {
      for (const [otherPath, { changedAtUnixMs, state, stats }] of tree.files) {
        const isItself = machine.name === node && otherPath === path;
        if (isItself || (state.digest ?? state.sampleDigest) !== digest) continue;

        const sinceUnixMs = stats.isFolder ? unixMsOf(stats.createdAtUnixNs) : changedAtUnixMs;
        if (sinceUnixMs <= atUnixMs) matches.push({ place: { node: machine.name, path: otherPath }, sinceUnixMs });
      }
    }

    return matches
      .toSorted((first, second) => first.sinceUnixMs - second.sinceUnixMs)
      .slice(0, MAX_SAME_FILES)
      .map(({ place }) => place);
  }

  /**
   * Detects an overflow of the inotify queue by counting events. libuv hides the overflow event, but it drains the
   * queue in one turn of the event loop, so a full queue shows in the count.
   */
  #countEvent(): void {
    if (this.#eventsInTurn === 0) setImmediate(() => (this.#eventsInTurn = 0));
    this.#eventsInTurn++;
    // Other watchers of this process share the queue.
    this.#hasOverflowed ||= this.#eventsInTurn > this.#queueLength / 2;
  }

  async #inSlices(work: Work<unknown>): Promise<void> {
    for (;;) {
      const usageBefore = process.threadCpuUsage();
      const pauseAtMs = performance.now() + SLICE_MS;

      let isDone = false;
      while (!isDone && performance.now() < pauseAtMs) isDone = work.next().done === true;

      const { system, user } = process.threadCpuUsage(usageBefore);
      this.#cpuMs += (system + user) / 1000;
      if (isDone) return;

      await nextTurn();
    }
  }
}

/** Lets the event loop poll once, whichever phase it is in. */
async function deliverEvents(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

function inotifyQueueLength(): number {
  return tryOr(() => Number(readFileSync("/proc/sys/fs/inotify/max_queued_events", "utf8")), 16_384);
}
