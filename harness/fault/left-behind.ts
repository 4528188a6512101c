/** A stale survivor: paused while the other members keep acknowledging writes. */
import type { ClusterNode } from "../system/index.ts";
import type { Observation, FaultContext } from "./define-fault.ts";
import { ANSWERS_WITHIN_MS } from "./probes.ts";

/**
 * Must exceed the 512 messages that can wait in the paused member's sockets (`maxInflightMsgs` in server/etcdserver/raft.go). A
 * much larger backlog would stall it for seconds.
 */
const GONE_ON_BY = 700n;

/** Takes 3 s with the workload, 7 s with probes only. */
const HANGS_AT_MOST_MS = 30_000;

/** Outside the workload's keys. */
const KEY = "drillbook/witness/left-behind";

const POLL_MS = 50;

export interface LeftBehind {
  /** Pauses the survivor until it lags far enough. */
  hang(): Promise<void>;
  goOn(): Promise<void>;
  /** Before: whether it lacks what is written now. After: whether it lacks what was acknowledged while it hung. */
  look(when: "before" | "after"): Promise<Observation>;
}

/** Changes nothing yet. `other` is a member that keeps running. */
export function leftBehind(
  { machine, name, process }: ClusterNode,
  other: ClusterNode,
  { cluster, run }: Pick<FaultContext, "cluster" | "run">,
): LeftBehind {
  const { clock, runId, signal } = run;
  let acknowledged: string | null = null;
  const write = async (value: string): Promise<void> => {
    await using client = cluster.openClient(other.name, { timeoutMs: ANSWERS_WITHIN_MS });
    const { outcome, revision } = await client.put(KEY, `${runId}/${value}`);
    if (outcome === "acknowledged") acknowledged = revision;
  };
  return {
    hang: async () => {
      await machine.signal(process, "SIGSTOP", "fault");
      const untilMs = clock.nowMs() + HANGS_AT_MOST_MS;
      for (let from: bigint | null = null; clock.nowMs() < untilMs; await clock.sleep(POLL_MS, signal)) {
        const { appliedIndex } = await cluster.view(other.name, { timeoutMs: ANSWERS_WITHIN_MS });
        // A failed query is neither progress nor a baseline.
        if (appliedIndex === null) continue;
        from ??= BigInt(appliedIndex);
        if (BigInt(appliedIndex) - from >= GONE_ON_BY) break;
      }
      await write("while it hangs");
    },
    goOn: async () => machine.signal(process, "SIGCONT", "fault"),
    look: async (when) => {
      if (when === "before") await write(when);
      if (acknowledged === null) return { seen: null, detail: `nothing was acknowledged through ${other.name}` };
      // Before the fault the write arrives shortly. Afterwards there is no leader to send it.
      for (const untilMs = clock.nowMs() + (when === "before" ? ANSWERS_WITHIN_MS : 0); ;) {
        const { revision } = await cluster.view(name, { timeoutMs: ANSWERS_WITHIN_MS });
        const has = revision !== null && BigInt(revision) >= BigInt(acknowledged);
        const detail = `revision ${acknowledged} was acknowledged through ${other.name}; ${name} is at ${revision ?? "none that it tells"}`;
        if (has || clock.nowMs() >= untilMs) return { seen: revision === null ? null : !has, detail };
        await clock.sleep(POLL_MS, signal);
      }
    },
  };
}
