/** A runbook can leave decisions to the operator. A "reading" is one interpretation: a value for each decision. */
import type { Choices, Reading } from "../ledger/index.ts";

/** Every combination of the choices' values, in the order in which they are declared. */
export function allReadings(choices: Choices): readonly Reading[] {
  return Object.entries(choices).reduce<readonly Reading[]>(
    (readings, [choice, values]) =>
      readings.flatMap((reading) => values.map((value) => ({ ...reading, [choice]: value }))),
    [{}],
  );
}

/**
 * Picks a small set of combinations in which every pair of choice values occurs at least once (pairwise testing, NIST
 * SP 800-142). The result is deterministic.
 * @param choices keep them few, since all combinations are enumerated.
 * @param isPossible excludes combinations. Default: all are possible.
 */
export function pairwiseReadings(
  choices: Choices,
  isPossible: (reading: Reading) => boolean = () => true,
): readonly Reading[] {
  const candidates = allReadings(choices)
    .filter(isPossible)
    .map((reading) => ({ reading, pairs: pairsOf(reading) }));
  const uncoveredPairs = new Set(candidates.flatMap(({ pairs }) => pairs));
  const selectedReadings: Reading[] = [];
  while (uncoveredPairs.size > 0) {
    const [bestCandidate] = candidates
      .map(({ reading, pairs }) => ({ reading, pairs, gain: pairs.filter((pair) => uncoveredPairs.has(pair)).length }))
      .toSorted((a, b) => b.gain - a.gain);
    if (bestCandidate === undefined) break;
    selectedReadings.push(bestCandidate.reading);
    for (const pair of bestCandidate.pairs) uncoveredPairs.delete(pair);
  }
  return selectedReadings;
}

/** Joins the chosen values into a case name, e.g. `killed-unpacked-over-n2-first`. */
export function caseOfReading(reading: Reading): string {
  return Object.values(reading).join("-");
}

/** Lists all pairs of chosen values. Each value is also paired with itself, so that a single choice still yields a pair. */
function pairsOf(reading: Reading): readonly string[] {
  const settings = Object.entries(reading).map(([choice, value]) => `${choice}=${value}`);
  return settings.flatMap((setting, index) => settings.slice(index).map((other) => `${setting} ${other}`));
}
