/** Reads runbooks, binds them to machines, and follows them. */
export {
  defaultBindingPath,
  download,
  DURATION_SCHEMA,
  NotCachedError,
  readSource,
  UNANSWERED,
  type PinnedUrl,
  type RunbookSource,
} from "./binding.ts";
export { findEtcdCalls, lint, type Lint } from "./lint.ts";
export { passagesOf } from "./passages.ts";
export { formatQuestion, type Plan, type Question, type Row } from "./plan.ts";
export { runbookFromPlan } from "./steps.ts";
export { dataDirsIn, resolvePlan, machineNames, type RunEnv } from "./values.ts";
export { followRunbook, type FollowOptions, type Target } from "./follow.ts";
export { readCommands, readRunbookCommands } from "./commands/read.ts";
export { parseRunbook } from "./parse.ts";
export { unknownChoiceProblems } from "./choices.ts";
export {
  runsInVariant,
  stepsOf,
  type ProseBlock,
  type Runbook,
  type RunbookBlock,
  type RunbookProblem,
  type RunbookProblemCode,
  type RunbookStep,
} from "./runbook.ts";
