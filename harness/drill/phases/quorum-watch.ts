/**
 * Detects that a command which starts a member is waiting for a quorum. An operator would then open another terminal
 * and start the next member. Also detects that such a command waits in vain.
 */
import { isRefusedByAllPeers, isStartEntry, type StartEntry } from "../../analysis/measure/index.ts";
import { shellQuote, sleepUnlessAborted } from "../../core/index.ts";
import type { MemberStatus } from "../../ledger/index.ts";
import type { MachineDriver } from "../../sandbox/machine/index.ts";
import type { QuorumObserver, QuorumWatch } from "../../runbook/index.ts";
import type { ClusterNode } from "../../sandbox/store/index.ts";
import type { PhaseContext } from "./stage.ts";

/** A member that has a quorum finds its leader within two election timeouts (https://etcd.io/docs/v3.6/tuning/). */
const WAITS_AFTER_ELECTION_TIMEOUTS = 2;
const POLL_EVERY_MS = 100;

export class QuorumWatcher implements QuorumObserver, Disposable {
  readonly #ctx: PhaseContext;
  /** The cluster in the data directory of each node's latest start. Null if it had no data. */
  readonly #clusterIdByNode = new Map<string, string | null>();
  /** When each member's program last took over from a wrapper script. */
  readonly #execTimeByNode = new Map<string, number>();
  readonly #startEntries: StartEntry[] = [];
  readonly #subscription: Disposable;

  constructor(ctx: PhaseContext) {
    this.#ctx = ctx;
    this.#subscription = ctx.ledger.subscribe((entry) => {
      if (isStartEntry(entry)) this.#startEntries.push(entry);
      if (entry.kind === "member-state") this.#clusterIdByNode.set(entry.node, entry.data?.clusterId ?? null);

      const isMemberExec = entry.kind === "exec" && ctx.cluster.nodes.some(({ process }) => process === entry.process);
      if (isMemberExec) this.#execTimeByNode.set(entry.node, entry.atMs);
    });
  }

  watchBlock(): QuorumWatch {
    const { clock } = this.#ctx.run;
    const pendingQuorum = this.#membersWithQuorum();
    const blockStartMs = clock.nowMs();

    return async (machine: MachineDriver, signal: AbortSignal) => {
      const node = this.#ctx.cluster.nodes.find((candidate) => candidate.machine === machine);
      if (node === undefined) return false;

      const quorum = await pendingQuorum;
      while (!signal.aborted) {
        const hadQuorum = quorum.some((member) => this.#mayShareCluster(node, member));
        if (!hadQuorum && (await this.#waitsForPeers(node, blockStartMs))) return !signal.aborted;
        await sleepUnlessAborted(clock, POLL_EVERY_MS, signal);
      }
      return false;
    };
  }

  async isStartHopeless(machine: MachineDriver, unit: string, sinceMs: number): Promise<boolean> {
    const { cluster, spec } = this.#ctx;
    // An expected failure may include the missed RTO, which only the full wait shows.
    if (spec.expected.kind !== "passed") return false;

    const node = cluster.nodes.find((candidate) => candidate.machine === machine);
    if (node?.process !== unit) return false;

    const evidence = { entries: this.#startEntries, nodes: cluster.nodes };
    return isRefusedByAllPeers(evidence, node.name, sinceMs) && (await awaitsReadiness(node));
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  /** A member names its leader for a while after its peers have stopped, so a majority must run, too. */
  async #membersWithQuorum(): Promise<readonly MemberStatus[]> {
    const running = this.#ctx.cluster.nodes.filter(isRunning);
    const statuses = await Promise.all(running.map(async (node) => this.#statusOf(node)));

    return statuses.filter(({ leaderId, members }) => {
      const voters = members?.filter(({ isLearner }) => !isLearner) ?? [];
      return leaderId !== null && running.length > voters.length / 2;
    });
  }

  /** A restored member cannot join the old cluster, or the empty one that `Restart=` has founded. */
  #mayShareCluster({ name }: ClusterNode, { clusterId }: MemberStatus): boolean {
    const ownClusterId = this.#clusterIdByNode.get(name) ?? null;
    return ownClusterId === null || ownClusterId === clusterId;
  }

  async #waitsForPeers(node: ClusterNode, blockStartMs: number): Promise<boolean> {
    const events = this.#startEntries.filter((entry) => entry.kind === "process");
    const start = events.findLast(
      (entry) => entry.event === "started" && entry.node === node.name && entry.process === node.process,
    );
    if (start?.actor !== "runbook" || start.atMs < blockStartMs) return false;

    const { cluster, run, spec } = this.#ctx;
    if (cluster.starts?.isInWrapper(node) === true) return false;

    const runningMs = run.clock.nowMs() - Math.max(start.atMs, this.#execTimeByNode.get(node.name) ?? 0);
    if (runningMs < WAITS_AFTER_ELECTION_TIMEOUTS * spec.electionTimeoutMs) return false;

    const { leaderId } = await this.#statusOf(node);
    return leaderId === null && isRunning(node);
  }

  async #statusOf({ name }: ClusterNode): Promise<MemberStatus> {
    const { cluster, settings } = this.#ctx;
    return cluster.status(name, { timeoutMs: settings.clusterProbeTimeoutMs });
  }
}

/** Whether systemd waits for the member to report that it is ready. Any other start may succeed without a quorum. */
async function awaitsReadiness(node: ClusterNode): Promise<boolean> {
  const command = `systemctl show --property=Type,SubState ${shellQuote(node.process)}`;
  const properties = (await node.run(command).catch(() => "")).split("\n");
  return properties.includes("Type=notify") && properties.includes("SubState=start");
}

function isRunning({ machine, process }: ClusterNode): boolean {
  return machine.isRunning(process);
}
