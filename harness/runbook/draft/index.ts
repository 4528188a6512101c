/** Everything that guesses: the drafter of plans, and the linter. Only `init` and `read` may import it. */
export { outlineOf, outlineOfSection, type Outline, type Proposal } from "./evidence.ts";
export { savingCommandsOf } from "./backups.ts";
export { proceduresOf } from "./procedures.ts";
export { sectionsOutside, type BackupChoice, type BackupJob } from "./sections.ts";
export { proposeControlPlanes, proposePlatform, whyNotDrillable } from "./propose-platform.ts";
export { acceptPlan, followTextChanges } from "./text-changes.ts";
export { Questioner, type PlanPrompts } from "./interview/questioner.ts";
export { draftPlan, type DraftChoices } from "./draft.ts";
export { dependsOnVersion, findEtcdCalls, findEtcdCallsInProse, type EtcdCall } from "./etcd-calls.ts";
export { lint } from "./lint.ts";
export { renderBackupJob, takesArgument, withProposedGroups } from "./code.ts";
export { proposeApplication, proposeHasApplication, type ProposedApplication } from "./propose-application.ts";
export { withProposedCwd, worksRemotely } from "./propose-place.ts";
export type { DrillFacts } from "../../analysis/explain/index.ts";
