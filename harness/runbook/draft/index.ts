/** Everything that guesses: the drafter of plans, and the linter. Only `init` and `read` may import it. */
export { detect, FAULTS, PLATFORMS, whyNotDrillable, type FaultName, type PlatformName } from "./detect.ts";
export { acceptPlan, answerQuestions, type Ask } from "./answers.ts";
export { draftPlan } from "./draft.ts";
export { findEtcdCalls } from "./etcd-calls.ts";
export type { Lint } from "./finding.ts";
export { lint, lintMachines } from "./lint.ts";
export { draftCodeFields } from "./code.ts";
