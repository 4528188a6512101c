/** Judges a ledger. Pure: no clock, files or network. */
export { CHECKS, checksOf, missingFeatureOfCheck } from "./checks/index.ts";
export type { DrillFacts } from "./check.ts";
export { judge } from "./judge.ts";
export { callingLineOf, locationOfStep } from "./causes.ts";
export { lostKeysText } from "./evidence.ts";
export * from "./result.ts";
export * from "./run-record.ts";
export * from "./suite.ts";
export { changesByStep } from "./change-log/index.ts";
export { attemptNumberOf, isReplaced, mayRestart, mayRetry, needsOtherHost } from "./retries.ts";
export {
  hasProofOfRecovery,
  isAboutApplication,
  isAboutDeadService,
  isAboutLostData,
  sortBySeverity,
} from "./severity.ts";
export * from "./figures.ts";
export { totalOmittedMs } from "./omitted-waits.ts";
export { hasVerdict, mayDiscard, outcomeWithoutOwnRto, summaryOutcome } from "./summary-outcome.ts";
export { findDifferentOrigin, UNCHECKED_COMMIT, SHARD_ORIGIN, type ShardOrigin } from "./shard-origin.ts";
export { describeItemDifference } from "./checks/start-data.ts";
export { describeUnreadyPods } from "./unready-pods.ts";
