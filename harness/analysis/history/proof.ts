/** What the runs since a drill's last change prove, by the test that `rto` uses. */
import { plural } from "../../core/index.ts";
import { hasVerdict, type RunRecord } from "../judge/index.ts";
import { ALPHA, binomialCdf } from "../statistics/index.ts";
import { listChanges } from "./changes.ts";

/** A smaller share would read as a prediction that most recoveries fail. */
const MIN_PERCENT_TO_STATE = 50;

/** Returns all runs since the last change that the records prove. @param runs those of one trend, oldest first. */
export function runsSinceLastChange(runs: readonly RunRecord[]): readonly RunRecord[] {
  const change = listChanges(runs).at(-1);
  return change === undefined ? runs : runs.slice(runs.indexOf(change.run));
}

/** The highest percentile for which `rto` would accept this sample, or 0: 91 for 34 runs without a miss. */
export function provenPercent(sampleSize: number, missCount: number): number {
  let percent = 99;
  while (percent > 0 && binomialCdf(missCount, sampleSize, 1 - percent / 100) > ALPHA) percent--;
  return percent;
}

/** For example, "34 runs since the last change; with 95% confidence, at least 91% of recoveries meet the RTO." */
export function describeProof(unchangedRuns: readonly RunRecord[]): string {
  // Without digests, a run may have had another drill or another site.
  const firstKnownIndex = unchangedRuns.findLastIndex(({ digests }) => digests === undefined) + 1;
  const olderRuns = unchangedRuns.slice(0, firstKnownIndex);
  const runs = unchangedRuns.slice(firstKnownIndex);

  if (olderRuns.length === 0) return describeSample(runs, "since the last change");

  const olderCount = plural(olderRuns.length, runs.length === 0 ? "run" : "earlier run");
  const older = `${olderCount}${describeOthers(olderRuns)} did not record whether the drill had changed`;
  if (runs.length === 0) return `${older}, so no success rate is stated.`;

  return `${describeSample(runs, "without a change")} ${older}, and ${olderRuns.length === 1 ? "is" : "are"} not counted.`;
}

function describeSample(runs: readonly RunRecord[], period: string): string {
  const metCount = runs.filter(isSuccess).length;
  const sampleSize = runs.filter((run) => run.outcome === "failed" || run.rtoClass !== "invalid").length;
  const percent = provenPercent(sampleSize, sampleSize - metCount);
  const count = `${plural(runs.length, "run")} ${period}${describeOthers(runs)}`;

  // Earlier passes say nothing about a recovery that has stopped working.
  if (runs.findLast(hasVerdict)?.outcome === "failed") return `${count}.`;

  if (percent >= MIN_PERCENT_TO_STATE) {
    return `${count}; with 95% confidence, at least ${percent}% of recoveries meet the RTO.`;
  }
  return `${count}; too few ${metCount === runs.length ? "" : "successes "}to state a success rate.`;
}

function isSuccess({ expectsFailure, outcome, rtoClass }: RunRecord): boolean {
  return outcome === "passed" && !expectsFailure && rtoClass === "met";
}

/** Counts the runs that are no success, e.g. " (2 failed, 1 without a result)". */
function describeOthers(runs: readonly RunRecord[]): string {
  const runsByKind = Map.groupBy(runs, kindOfMiss);
  const counts = [...runsByKind].flatMap(([kind, { length }]) => (kind === undefined ? [] : `${length} ${kind}`));
  return counts.length === 0 ? "" : ` (${counts.join(", ")})`;
}

function kindOfMiss({ expectsFailure, outcome, rtoClass = "met", wasHelped }: RunRecord): string | undefined {
  if (outcome === "failed" || (outcome === "passed" && expectsFailure)) return "failed";
  if (wasHelped) return "with a person's help";
  if (outcome !== "passed") return "without a result";

  return rtoClass === "met" ? undefined : "not shown to meet the RTO";
}
