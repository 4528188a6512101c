/** Writes a plan for the user to fill in, and keeps it in step with its runbook. Only `init` and `read` may import it. */
export { sectionsOutside } from "./sections.ts";
export { completeSkeleton, type BackupChoice, type BackupJob, type SkeletonChoices } from "./skeleton.ts";
export { acceptPlan, followTextChanges, resetMachines } from "./text-changes.ts";
