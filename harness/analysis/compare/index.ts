/** Compares two versions of a drill, and renders the pull request's comment. Does no I/O. */
export * from "./checked-drill.ts";
export {
  renderComment,
  renderProjectComment,
  sectionOfComparison,
  type ChangedLines,
  type DrillAccount,
  type ReportLink,
} from "./comment.ts";
export { compareOutcomes, OUTCOME_BY_VERDICT, type Comparison } from "./compare.ts";
export { findDifferences, type DescribedVariant, type DrillDescription } from "./differences.ts";
export type { Difference, Fields } from "./fields.ts";
export type { DescribedCommand } from "./commands.ts";
export { outcomeForMember } from "./compare-members.ts";
export { bothHaveVerdict, type PartialPair, type RunPair } from "./run-pair.ts";
