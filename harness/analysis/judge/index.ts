/** Judges a ledger. Pure: no clock, files or network. */
export { CHECKS, checksOf, missingFeatureOfCheck } from "./checks/index.ts";
export type { DrillFacts } from "./check.ts";
export { judge } from "./judge.ts";
export { callingLineOf, locationOfStep } from "./failure/causes.ts";
export { lostKeysText } from "./evidence.ts";
export * from "./result/result.ts";
export { commandOutcomeOf, exitCodeOfSuite } from "./summaries/command-outcome.ts";
export * from "./summaries/run-record.ts";
export * from "./summaries/suite.ts";
export { changesByStep } from "./change-log/index.ts";
export { attemptNumberOf, isReplaced, mayRestart, mayRetry, needsOtherHost } from "./summaries/retries.ts";
export {
  hasProofOfRecovery,
  isAboutApplication,
  isAboutDeadService,
  isAboutLostData,
  sortBySeverity,
} from "./failure/severity.ts";
export { describeDefect, failuresOf, followsFromDefect } from "./result/defect.ts";
export * from "./result/figures.ts";
export { totalOmittedMs } from "./result/omitted-waits.ts";
export { hasVerdict, mayDiscard, outcomeWithoutOwnRto, summaryOutcome } from "./summaries/summary-outcome.ts";
export { findDifferentOrigin, UNCHECKED_COMMIT, SHARD_ORIGIN, type ShardOrigin } from "./summaries/shard-origin.ts";
export { describeItemDifference } from "./checks/start-data.ts";
export { describeBlockedRequest } from "./excuses/describe-blocked-request.ts";
export { refusalsOfInstall } from "./excuses/install-refusals.ts";
export { describeUnreadyPods } from "./failure/unready-pods.ts";
