/** Reads runbooks with their plans, and follows them. The drafter, draft/, is no part of this. */
export {
  defaultPlanPath,
  download,
  DURATION_SCHEMA,
  NotCachedError,
  parsePlan,
  readSource,
  type PinnedUrl,
  type RunbookSource,
} from "./plan-file.ts";
export { formatQuestion, type Plan, type Question, type Row } from "./plan.ts";
export { dataDirsIn, resolvePlan } from "./questions.ts";
export { runbookFromPlan } from "./steps.ts";
export type { RunEnv } from "./values.ts";
export { followRunbook, type FollowOptions, type Target } from "./follow.ts";
export { readCommands, readRunbookCommands } from "./commands/read.ts";
export { runsInVariant, stepsOf, type Runbook, type RunbookStep } from "./runbook.ts";
export { passagesOf } from "./passages.ts";
