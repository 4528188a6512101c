/** What a person sees who follows a Markdown runbook, and a script does not: that nothing has changed, or a start waits. */
import { CHANGE_KINDS, hasRunbookChangedBy } from "../changes/index.ts";
import { sleepUnlessAborted } from "../core/index.ts";
import type { LedgerEntry, MemberStatus } from "../ledger/index.ts";
import type { MachineDriver } from "../machine/index.ts";
import type { Leeway, QuorumWatch } from "../runbook/index.ts";
import type { ClusterNode } from "../store/index.ts";
import type { Drill } from "./drill.ts";
import { awaitEntry, type Context } from "./stage.ts";

/** A member that has a quorum finds its leader within two election timeouts (https://etcd.io/docs/v3.6/tuning/). */
const WAITS_AFTER_MS = 2000;
const POLL_EVERY_MS = 100;

/** Outside the drill, no log shows a change. A failure that the drill expects must happen where it says. */
export function mayPassOverFailures({ allowOutside, expected }: Drill): boolean {
  return !allowOutside && expected.kind === "passed";
}

/** Create it before the observers start, since it needs their entries. */
export class RecoveryLeeway implements Leeway, Disposable {
  readonly #ctx: Context;
  readonly #entries: LedgerEntry[] = [];
  readonly #subscription: Disposable;
  #hasRunbookStarted = false;
  #hasGap = false;

  constructor(ctx: Context) {
    this.#ctx = ctx;
    this.#subscription = ctx.ledger.subscribe((entry) => {
      if (CHANGE_KINDS.has(entry.kind)) this.#entries.push(entry);
      this.#hasRunbookStarted ||= entry.kind === "runbook" && entry.part === "recovery";
      this.#hasGap ||= this.#hasRunbookStarted && entry.kind === "change-gap";
      // A log that watches no machine shows no change, whatever the runbook does.
      this.#hasGap ||= entry.kind === "change-log" && entry.nodes.length === 0;
    });
  }

  async mayPassOver(): Promise<boolean> {
    const { drill, run, settings, spec } = this.#ctx;
    // A control run tests whether a check stops the runbook.
    if (!mayPassOverFailures(drill) || spec.control.kind !== "none" || this.#mayHaveChanged()) return false;

    // A change of members shows only in the next probe.
    const failedAtMs = run.clock.nowMs();
    const withinMs = 2 * (settings.clusterProbePeriodMs + settings.clusterProbeTimeoutMs);
    await awaitEntry(this.#ctx, withinMs, (entry) => entry.kind === "cluster-probe" && entry.sentAtMs >= failedAtMs);
    return !this.#mayHaveChanged();
  }

  watchQuorum(): QuorumWatch {
    const { clock } = this.#ctx.run;
    const hadQuorum = this.#hasQuorum();
    const blockStartMs = clock.nowMs();

    return async (machine: MachineDriver, signal: AbortSignal) => {
      const node = this.#ctx.cluster.nodes.find((candidate) => candidate.machine === machine);
      if (node === undefined || (await hadQuorum)) return false;

      while (!signal.aborted) {
        if (await this.#waitsForPeers(node, blockStartMs)) return !signal.aborted;
        await sleepUnlessAborted(clock, POLL_EVERY_MS, signal);
      }
      return false;
    };
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  #mayHaveChanged(): boolean {
    return this.#hasGap || hasRunbookChangedBy({ entries: [...this.#entries] }, Infinity);
  }

  /** A member names its leader for a while after its peers have stopped, so a majority must run, too. */
  async #hasQuorum(): Promise<boolean> {
    const running = this.#ctx.cluster.nodes.filter(isRunning);
    const statuses = await Promise.all(running.map(async (node) => this.#statusOf(node)));

    return statuses.some(({ leaderId, members }) => {
      const voters = members?.filter(({ isLearner }) => !isLearner) ?? [];
      return leaderId !== null && running.length > voters.length / 2;
    });
  }

  async #waitsForPeers(node: ClusterNode, blockStartMs: number): Promise<boolean> {
    const start = this.#entries
      .filter((entry) => entry.kind === "process")
      .findLast((entry) => entry.event === "started" && entry.node === node.name && entry.process === node.process);
    if (start?.actor !== "runbook" || start.atMs < blockStartMs) return false;
    if (this.#ctx.run.clock.nowMs() - start.atMs < WAITS_AFTER_MS) return false;

    const { leaderId } = await this.#statusOf(node);
    return leaderId === null && isRunning(node);
  }

  async #statusOf({ name }: ClusterNode): Promise<MemberStatus> {
    const { cluster, settings } = this.#ctx;
    return cluster.status(name, { timeoutMs: settings.clusterProbeTimeoutMs });
  }
}

function isRunning({ machine, process }: ClusterNode): boolean {
  return machine.isRunning(process);
}
