/** A runbook can leave choices to the operator. A variant of the runbook selects one value for each choice. */
import type { Choices, Variant } from "../ledger/index.ts";

/** Every combination of the choices' values, in the order in which they are declared. */
export function allVariants(choices: Choices): readonly Variant[] {
  return Object.entries(choices).reduce<readonly Variant[]>(
    (variants, [choice, values]) =>
      variants.flatMap((variant) => values.map((value) => ({ ...variant, [choice]: value }))),
    [{}],
  );
}

/**
 * Picks a small set of combinations in which every pair of choice values occurs at least once (pairwise testing, NIST
 * SP 800-142). The result is deterministic.
 * @param choices the choices and their values. Keep the number small, since all combinations are enumerated.
 * @param isPossible excludes combinations. Default: all are possible.
 */
export function pairwiseVariants(
  choices: Choices,
  isPossible: (variant: Variant) => boolean = () => true,
): readonly Variant[] {
  const candidates = allVariants(choices)
    .filter(isPossible)
    .map((variant) => ({ variant, pairs: choicePairsOf(variant) }));
  const uncoveredPairs = new Set(candidates.flatMap(({ pairs }) => pairs));
  const selectedVariants: Variant[] = [];
  while (uncoveredPairs.size > 0) {
    const [bestCandidate] = candidates
      .map(({ variant, pairs }) => ({ variant, pairs, gain: pairs.filter((pair) => uncoveredPairs.has(pair)).length }))
      .toSorted((a, b) => b.gain - a.gain);
    if (bestCandidate === undefined) break;
    selectedVariants.push(bestCandidate.variant);
    for (const pair of bestCandidate.pairs) uncoveredPairs.delete(pair);
  }
  return selectedVariants;
}

/** Joins the chosen values into a case name, e.g. `killed-unpacked-over-n2-first`. */
export function caseOfVariant(variant: Variant): string {
  return Object.values(variant).join("-");
}

/** Lists all pairs of chosen values. A value also pairs with itself, so that a lone choice still yields a pair. */
function choicePairsOf(variant: Variant): readonly string[] {
  const assignments = Object.entries(variant).map(([choice, value]) => `${choice}=${value}`);
  return assignments.flatMap((assignment, index) => assignments.slice(index).map((other) => `${assignment} ${other}`));
}
