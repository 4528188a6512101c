/** Describes the pairs that a comparison leaves out, so that a second attempt never hides a failure. */
import { hasVerdict, runRecord, type DrillResult } from "../judge/index.ts";
import type { RunPair } from "./run-pair.ts";

/** Returns a paragraph for each discarded pair, and one for each step or check that failed in it. */
export function describeDiscardedPairs(allPairs: readonly RunPair[], kept: RunPair): readonly string[] {
  return allPairs.flatMap((pair, index) => (pair === kept ? [] : describePair(pair, index + 1)));
}

/** Adds a warning to the answer if the head failed only in a discarded run. */
export function qualifyAnswer(answer: string, allPairs: readonly RunPair[], kept: RunPair): string {
  if (kept.head.result.outcome === "failed") return answer;

  const hasFailure = allPairs.some((pair) => pair !== kept && failuresOf(pair.head.result).length > 0);
  return hasFailure ? `${answer}, with a failure in a discarded run` : answer;
}

function describePair(pair: RunPair, pairNumber: number): readonly string[] {
  const runs = Object.entries(pair);

  const causes = runs
    .filter(([, { result }]) => !hasVerdict(result))
    .map(([side, { result }]) => ` The ${side} was ${result.outcome}.`);
  const failures = runs.flatMap(([side, { result }]) =>
    failuresOf(result).map((failure) => `In that pair, the ${side} failed ${failure}`),
  );
  return [`Pair ${pairNumber} (seed ${pair.head.result.seed}) was discarded.${causes.join("")}`, ...failures];
}

/** A step that stops the runbook fails the check `every-step-ran`, whose summary names it. */
function failuresOf(result: DrillResult): readonly string[] {
  const failures = result.findings
    .filter(({ outcome }) => outcome === "failed")
    .map(({ checkId, summary }) => `${checkId}: ${summary}`);

  return [...new Set([...failures, ...(runRecord(result).excusedFailures ?? [])])];
}
