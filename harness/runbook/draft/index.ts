/** Everything that guesses: the drafter of plans, and the linter. Only `init` and `read` may import it. */
export { detect, FAULTS, PLATFORMS, whyNotDrillable } from "./detect.ts";
export { acceptPlan, answerQuestions, type Ask } from "./answers.ts";
export { draftPlan } from "./draft.ts";
export { findEtcdCalls, lint, lintMachines, type Lint } from "./lint.ts";
export { draftCodeFields } from "./code.ts";
