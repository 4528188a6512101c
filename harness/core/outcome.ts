export const OUTCOMES_WORST_FIRST = ["failed", "broken", "interrupted", "inconclusive", "passed"] as const;

/** A run's outcome. `failed`: a check found a violation or a missed objective. `broken`: the harness failed. */
export type Outcome = (typeof OUTCOMES_WORST_FIRST)[number];

/** Returns the worst of the outcomes, or `inconclusive` if there are none. */
export function worstOutcome(outcomes: Iterable<Outcome>): Outcome {
  const outcomeSet = new Set(outcomes);
  return OUTCOMES_WORST_FIRST.find((outcome) => outcomeSet.has(outcome)) ?? "inconclusive";
}

/** The exit code for an invalid command line, such as an unknown option or drill, or an unparsable value. */
export const EXIT_USAGE = 2;

export function exitCodeOf(outcome: Outcome): number {
  return { passed: 0, failed: 1, broken: 3, inconclusive: 4, interrupted: 130 }[outcome];
}
