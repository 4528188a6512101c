/** Compares two versions of a drill, and renders the pull request's comment. Does no I/O. */
export {
  renderComment,
  renderProjectComment,
  sectionOfComparison,
  type ChangedLines,
  type DrillAccount,
  type ReportLink,
  type CommentSection,
} from "./comment.ts";
export { compareOutcomes, OUTCOME_BY_VERDICT, WEAKENED_ANSWER, type Comparison } from "./compare.ts";
export { outcomeForMember } from "./compare-members.ts";
export { bothHaveVerdict, type PartialPair, type RunPair } from "./run-pair.ts";
