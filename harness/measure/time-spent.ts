/** Breaks down a run's duration for the report. It does not affect the verdict. */
import type { JudgementPlan, LedgerEntry, Phase, PhaseEntry } from "../ledger/index.ts";
import { microseconds, type Timeline } from "./recovery.ts";

/** Milliseconds that add up to the run's duration. */
export interface TimeSpent {
  readonly runbook: number;
  /** Elections, starts, catching up and graceful stops. */
  readonly cluster: number;
  /** Planned waits: warm-up, alert delay, fault duration, holds and watch delivery. */
  readonly waits: number;
  /** Provisioning, injection, read-backs and teardown. */
  readonly harness: number;
}

const WAITS_FOR_THE_CLUSTER: ReadonlySet<Phase> = new Set([
  "steady-state",
  "detection",
  "convergence",
  "watches",
  "rolling-restart",
  "old-data",
  "upgrade",
]);

/** The half-second holds before the fault and between restarts count as cluster time. */
export function timeSpent(
  recorded: readonly LedgerEntry[],
  plan: Pick<JudgementPlan, "checks" | "holdForMs" | "detection">,
  { faultEndedAtMs, steadyAgainSinceMs }: Pick<Timeline, "faultEndedAtMs" | "steadyAgainSinceMs">,
): TimeSpent {
  const wholeUs = microseconds(recorded.reduce((latest, { atMs }) => Math.max(latest, atMs), 0));
  // Filtered once, because every phase scans the entries.
  const entries = recorded.filter(({ kind }) => kind !== "operation");
  const spentUs = { runbook: 0, cluster: 0, waits: 0 };
  for (const { phase, fromMs, untilMs } of spans(entries, wholeUs / 1000)) {
    const lengthUs = microseconds(untilMs) - microseconds(fromMs);
    const waitsUs = Math.min(
      lengthUs,
      microseconds(waitsMs(phase, { entries, plan, faultEndedAtMs, steadyAgainSinceMs, fromMs, untilMs })),
    );
    const runbookUs = Math.min(lengthUs - waitsUs, runbookTimeUs(entries, fromMs, untilMs));
    spentUs.waits += waitsUs;
    spentUs.runbook += runbookUs;
    if (WAITS_FOR_THE_CLUSTER.has(phase)) spentUs.cluster += lengthUs - waitsUs - runbookUs;
  }
  const { runbook, cluster, waits } = spentUs;
  return {
    runbook: runbook / 1000,
    cluster: cluster / 1000,
    waits: waits / 1000,
    harness: (wholeUs - runbook - cluster - waits) / 1000,
  };
}

interface Span {
  readonly phase: Phase;
  readonly fromMs: number;
  readonly untilMs: number;
}

function spans(entries: readonly LedgerEntry[], endMs: number): readonly Span[] {
  const phases = entries.filter((entry): entry is PhaseEntry => entry.kind === "phase");
  return phases.map(({ atMs, phase }, index) => ({ phase, fromMs: atMs, untilMs: phases[index + 1]?.atMs ?? endMs }));
}

function waitsMs(
  phase: Phase,
  run: {
    readonly entries: readonly LedgerEntry[];
    readonly plan: Pick<JudgementPlan, "checks" | "holdForMs" | "detection">;
    readonly faultEndedAtMs: number | null;
    readonly steadyAgainSinceMs: number | null;
    readonly fromMs: number;
    readonly untilMs: number;
  },
): number {
  switch (phase) {
    case "workload":
      return Infinity;
    case "preparation":
      // The warm-up begins when the last step of the preparation is over.
      return run.untilMs - preparedAtMs(run.entries, run.untilMs);
    case "detection":
      return run.plan.detection.kind === "none" ? 0 : run.plan.detection.unavailableForMs;
    case "convergence":
      // The hold can begin during the runbook's last read-only step.
      return (
        Math.max(0, (run.faultEndedAtMs ?? run.fromMs) - run.fromMs) +
        (run.steadyAgainSinceMs === null ? 0 : Math.min(run.plan.holdForMs, run.untilMs - run.steadyAgainSinceMs))
      );
    case "watches":
      return run.plan.checks.find((check) => check.id === "watches-told")?.deliverWithinMs ?? 0;
    case "rolling-restart":
      return run.entries.some((entry) => entry.kind === "restart" && entry.event === "steady-again")
        ? run.plan.holdForMs
        : 0;
    default:
      return 0;
  }
}

function preparedAtMs(entries: readonly LedgerEntry[], elseMs: number): number {
  const ended = entries.find((one) => one.kind === "runbook" && one.part === "preparation" && one.event === "ended");
  return ended?.atMs ?? elseMs;
}

function runbookTimeUs(entries: readonly LedgerEntry[], fromMs: number, untilMs: number): number {
  let us = 0;
  for (const entry of entries) {
    if (entry.kind !== "step" || entry.startMs === null || entry.startMs < fromMs || entry.startMs >= untilMs) continue;
    us += microseconds(Math.min(entry.endMs ?? entry.atMs, untilMs)) - microseconds(entry.startMs);
  }
  return us;
}
