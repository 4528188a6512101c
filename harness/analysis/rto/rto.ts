/** Uses an exact binomial test to decide whether a given percentage of recoveries meets a recovery time objective. */
import {
  figuresOf,
  hasVerdict,
  mayDiscard,
  outcomeWithoutOwnRto,
  totalOmittedMs,
  type DrillResult,
} from "../judge/index.ts";
import { ALPHA, binomialCdf } from "../statistics/index.ts";

export interface RtoClaim {
  readonly objectiveMs: number;
  /** The percentage of recoveries that must meet the objective. */
  readonly percentile: number;
  /** The planned number of runs. The test is only valid if this is fixed before the first run. */
  readonly runs: number;
}

/** How a run counts. `slow` and `invalid` runs have no reliable result, but a slow one counts against a pass. */
export type Classification = "met" | "missed" | "slow" | "invalid";

export interface RtoDecision {
  readonly outcome: "passed" | "failed" | "inconclusive";
  /** True if no further run is needed. */
  readonly isFinal: boolean;
  readonly hasFailedBeforeFault: boolean;
  readonly tally: Readonly<Record<Classification, number>>;
}

/** A shard with only one or two runs must not give up after its first invalid run. */
const MIN_INVALID_RUNS_TO_GIVE_UP = 5;

/** The fewest runs that can prove that `percentile` % of recoveries meet the objective: 59 for 95 %. */
export function runsNeeded(percentile: number): number {
  return Math.ceil(Math.log(ALPHA) / Math.log(percentile / 100));
}

/** Returns Infinity if the run did not recover, or failed any check other than the drill's own RTO. */
export function measuredRecoveryMs(run: DrillResult): number {
  const { recovery } = figuresOf(run);
  return recovery.state === "recovered" && outcomeWithoutOwnRto(run) !== "failed" ? recovery.timeMs.high : Infinity;
}

/** The time that counts against the objective, although the run did not spend it. */
export function assumedMs(run: DrillResult): number {
  return (run.assumedReactionMs ?? 0) + totalOmittedMs(run);
}

export function totalRecoveryMs(run: DrillResult): number {
  return measuredRecoveryMs(run) + assumedMs(run);
}

/** Whether a run that was interrupted had already exceeded the objective. */
export function isOverdue(run: DrillResult, objectiveMs: number): boolean {
  const { recovery } = figuresOf(run);
  const elapsedMs = recovery.state === "recovered" ? recovery.timeMs.high : recovery.observedMs;
  return elapsedMs + assumedMs(run) > objectiveMs;
}

/** The lower bound of `measuredRecoveryMs`. Infinity if the run did not recover. */
export function shortestRecoveryMs(run: DrillResult): number {
  const { recovery } = figuresOf(run);
  return recovery.state === "recovered" ? recovery.timeMs.low : Infinity;
}

/** Whether the run says something about the objective. A step that timed out before it might still have met it. */
export function isValidFor(run: DrillResult, objectiveMs: number): boolean {
  const hasEarlyTimeout = run.runbook?.steps.some(
    ({ endMs, startMs, status }) => status === "timed-out" && (endMs ?? 0) - (startMs ?? 0) < objectiveMs,
  );
  const isUnprovenSuccess = outcomeWithoutOwnRto(run) !== "passed" && totalRecoveryMs(run) <= objectiveMs;
  return hasVerdict(run) && !isUnprovenSuccess && hasEarlyTimeout !== true && !isExcusedMiss(run, objectiveMs);
}

/** Whether the run has missed the objective by no more than the host and Drillbook can explain. */
function isExcusedMiss(run: DrillResult, objectiveMs: number): boolean {
  const { recovery } = figuresOf(run);
  if (recovery.state !== "recovered") return false;

  const longestMs = totalRecoveryMs(run);
  const shortestMs = recovery.timeMs.low - recovery.possibleDelayMs + assumedMs(run);
  return Number.isFinite(longestMs) && longestMs > objectiveMs && shortestMs <= objectiveMs;
}

export function classifyRun(run: DrillResult, objectiveMs: number): Classification {
  const isLate = totalRecoveryMs(run) > objectiveMs;
  if (isValidFor(run, objectiveMs)) return isLate ? "missed" : "met";

  const mustCount = run.fault.proof === "confirmed" || !mayDiscard(run);
  return isLate && mustCount ? "slow" : "invalid";
}

/**
 * Tests if enough recoveries meet the RTO.
 * @param quota for the results of one shard: its share of the planned runs. It affects only `isFinal`.
 */
export function decideRto(results: readonly DrillResult[], claim: RtoClaim, quota: number = claim.runs): RtoDecision {
  const { objectiveMs, percentile, runs } = claim;
  const tally = { met: 0, missed: 0, slow: 0, invalid: 0 };
  for (const run of results) tally[classifyRun(run, objectiveMs)]++;

  const chanceOfAtMostMisses = (missCount: number): number => binomialCdf(missCount, runs, 1 - percentile / 100);
  const isClaimRefuted = 1 - chanceOfAtMostMisses(tally.missed - 1) <= ALPHA;
  const hasFailedBeforeFault = results.some((run) => run.outcome === "failed" && run.fault.injectedAtMs === null);
  if (isClaimRefuted || hasFailedBeforeFault) return { outcome: "failed", isFinal: true, hasFailedBeforeFault, tally };

  const sampleSize = tally.met + tally.missed + tally.slow;
  const isClaimProven = sampleSize >= runs && chanceOfAtMostMisses(tally.missed + tally.slow) <= ALPHA;
  const isFinal = sampleSize >= quota || tally.invalid >= Math.max(quota, MIN_INVALID_RUNS_TO_GIVE_UP);
  return { outcome: isClaimProven ? "passed" : "inconclusive", isFinal, hasFailedBeforeFault, tally };
}
