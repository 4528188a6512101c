/** Core: the words that every other folder uses. Imports nothing of the project. */
export { systemClock, type Clock } from "./clock.ts";
export { digestOf } from "./digest.ts";
export { formatMs, millisecondsOf, parseDurationMs, type Duration, type Rounding } from "./duration.ts";
export { withTimeout } from "./with-timeout.ts";
export { DrillError, messageOf, PROGRAM, type DrillErrorCode } from "./error.ts";
export { EXIT_USAGE, exitCodeOf, OUTCOMES_WORST_FIRST, worstOutcome, type Outcome } from "./outcome.ts";
export { ownFolder } from "./own-folder.ts";
export { seededRandom, type Random } from "./random.ts";
export { RUN_LABEL_VARIABLE, type RunContext } from "./run-context.ts";
export { secretStream } from "./secret-stream.ts";
export { secretFinder, type SecretFinder } from "./secrets.ts";
export { badInput, didYouMean, parseInput, unknownName } from "./input.ts";
