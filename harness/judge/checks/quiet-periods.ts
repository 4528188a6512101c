/**
 * Finds the two periods in which nothing acts on the cluster: after it has recovered, and after the rolling restart.
 * Any problem in these periods is attributed to the runbook.
 */
import type { ClusterProbeEntry, Phase, ReadBackPass } from "../../ledger/index.ts";
import { restartResult, steadyAfterRestart, type Span } from "../../measure/index.ts";
import type { Evidence } from "../evidence.ts";

/** A period without interference, which starts when the wait for steady state ends. `fromMs` is Infinity if none began. */
export interface QuietPeriod extends Span {
  readonly when: string;
  readonly pass: ReadBackPass;
  /** The cluster probes since steady state began. If it never began, they start with the last probe of the wait. */
  readonly probes: readonly ClusterProbeEntry[];
}

export function quietPeriods(evidence: Evidence): readonly QuietPeriod[] {
  const { all, recovery, timeline, ledger } = evidence;
  const convergedMs = recovery.waitEnded ? phaseAtMs(evidence, "read-back") : null;
  const waits = [
    {
      when: "after convergence",
      pass: "after-convergence",
      actedMs: timeline.runbookEndedAtMs ?? timeline.injectedAtMs,
      steadySinceMs: timeline.steadyAgainSinceMs,
      decidedMs: convergedMs,
      fromMs: convergedMs ?? Infinity,
      untilMs: phaseAtMs(evidence, "rolling-restart") ?? endMs(evidence),
    },
    {
      when: "after the restart",
      pass: "after-restart",
      actedMs: all("restart").findLast(({ event }) => event === "restarted")?.atMs ?? null,
      steadySinceMs: steadyAfterRestart(ledger)?.status.since?.highMs ?? null,
      decidedMs: restartResult(ledger)?.atMs ?? null,
      fromMs: all("restart").findLast(({ event }) => event === "steady-again")?.atMs ?? Infinity,
      untilMs: endMs(evidence),
    },
  ] as const;
  return waits.map(({ actedMs, decidedMs, steadySinceMs, ...period }) => {
    if (actedMs === null || decidedMs === null) return { ...period, probes: [] };
    const probes = all("cluster-probe").filter((probe) => probe.sentAtMs >= actedMs && probe.atMs <= period.untilMs);
    const quietSinceMs =
      steadySinceMs ?? probes.findLast((request) => request.atMs <= decidedMs)?.sentAtMs ?? decidedMs;
    return { ...period, probes: probes.filter((request) => request.sentAtMs >= quietSinceMs) };
  });
}

export function phaseAtMs({ all }: Evidence, phase: Phase): number | null {
  return all("phase").find((entry) => entry.phase === phase)?.atMs ?? null;
}

/** The start of the phase after the rolling restart, or the end of the ledger. */
export function endMs(evidence: Evidence): number {
  return (
    phaseAtMs(evidence, "old-data") ?? phaseAtMs(evidence, "teardown") ?? evidence.ledger.entries.at(-1)?.atMs ?? 0
  );
}
