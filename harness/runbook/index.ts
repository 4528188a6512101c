/** Reads runbooks with their plans, and executes them. skeleton/ and lint/ have their own index. */
export {
  defaultPlanPath,
  download,
  entryAt,
  NotCachedError,
  namesWorkingDirectory,
  parsePlan,
  readSource,
  savedValuesOf,
  type Entry,
  type PinnedUrl,
  type RunbookSource,
} from "./plan/plan-file.ts";
export { changedStepsOf, type ChangedStep } from "./plan/changed-steps.ts";
export type { LocatedEntry } from "./plan/locate-entries.ts";
export { buildPlan, SAME_SHELL, type Plan } from "./plan/plan.ts";
export { ask, locationIn, type Question } from "./plan/question.ts";
export { resolvePlan } from "./plan/resolve.ts";
export { sectionCoverage, type SectionCoverage } from "./plan/section-coverage.ts";
export type { PlannedCommand } from "./plan/planned-command.ts";
export { ignoredLinesOf, pageOf, unskippedBlocks } from "./plan/skipped-text.ts";
export { withScriptInlined } from "./plan/step-script.ts";
export { ETCDCTL_VARIABLES, etcdctlFlagOf, earlyStartLinesOf, isInVariant, takesBackup } from "./plan/steps.ts";
export { runbookFromPlan } from "./execute/runbook-from-plan.ts";
export { workstationFolderOf } from "./plan/working-directory.ts";
export { mappedHostsOf } from "./plan/mapped-hosts.ts";
export { writtenCommandsOf, type WrittenCommand } from "./plan/written-commands.ts";
export { describeMachines } from "./plan/values.ts";
export { DEFAULT_REPOSITORY_PATH, expandMachineNames, machineNames, WORKSTATION_ROLE, type RunEnv } from "./run-env.ts";
export * from "./code/api.ts";
export { formOf, isRole, loadCode, type Code, type TrackedFiles } from "./code/code.ts";
export { findInventoryFiles, inventoryFileOf } from "./code/inventory.ts";
export { digestOf, isLeftOut, partsOf } from "./code/folder.ts";
export { blockOf, isShellScript } from "./code/outline.ts";
export type { FromFunction, MachineFacts, ToFunction } from "./execute/code/function-messages.ts";
export type { StepStart } from "./execute/code/step-log.ts";
export {
  copiesOn,
  forgetCopiesChangedSince,
  missingTrackedCopies,
  restoreCopies,
  type CopiesByMachine,
} from "./execute/code/copied-files.ts";
export { runInstaller } from "./execute/code/installer.ts";
export { initWorkTree, prepareWorkstation, runSetup } from "./execute/code/site-setup.ts";
export { scriptsCalledBy, trackedFileFilter, trackedFilesOf } from "./code/tracked-files.ts";
export { openRunbook } from "./execute/code/open.ts";
export { installAnsiblePackages } from "./execute/code/install-ansible.ts";
export { checkPlaybooks } from "./execute/code/playbook.ts";
export { allItemsOf, groupsNamedBy } from "./code/playbook-tasks.ts";
export { findMissingImports } from "./code/check-playbook.ts";
export { hiddenSnippetsOf, snippetsOf } from "./code/snippets.ts";
export type { Snippet } from "./commands/snippet.ts";
export { complaintsOf, hintForCode } from "./code/hints.ts";
export { meansToCreate } from "./dependencies/creators.ts";
export { allCallsOf, failureOf } from "./dependencies/failure.ts";
export { isNegated, isPassive, suspectsOf, type Failure } from "./dependencies/suspects.ts";
export { folderOf } from "./execute/code/terminal.ts";
export { dependenciesAtStop, listLiteralPaths, type NamedDependency } from "./dependencies/of-stop.ts";
export {
  describeHowToAdd,
  describeMissingDependency,
  isUpToInstaller,
} from "./dependencies/describe-missing-dependency.ts";
export { siteEntryFor, type Gap } from "./dependencies/site-entries.ts";
export { listDependencies } from "./dependencies/list-dependencies.ts";
export {
  hostOfUrl,
  isDevice,
  isPath,
  unitFilesOf,
  type Dependency,
  type ExecutedCommand,
  type LocatedDependency,
} from "./dependencies/dependency.ts";
export {
  listProductionNeeds,
  type ClientCertificate,
  type ProductionDependency,
  type ProductionNeeds,
} from "./dependencies/production-needs.ts";
export { writtenSnippetsOfCode, writtenSnippetsOfMarkdown } from "./written-snippets.ts";
export { checkCode, checkOptions } from "./code/check-code.ts";
export type { BoundCode } from "./execute/code/runner.ts";
export { expand, newTempFolder } from "./execute/code/terminal.ts";
export { RESTORE_SHELL_STATE } from "./execute/shell-state.ts";
export { executeUnattended, executeRunbook, executeSteps, machineFor, type ExecuteOptions } from "./execute/execute.ts";
export { MachineShells, variablesOf } from "./execute/machine-shells.ts";
export type { NamedMachine, StartedStep, Target } from "./execute/execute-options.ts";
export { functionsIn } from "./commands/flow.ts";
export { callsIn } from "./commands/list-calls.ts";
export { readRunbookCommands } from "./commands/read.ts";
export { stepsOf, type Runbook } from "./execute/runbook.ts";
export type { RunbookStep } from "./plan/runbook-step.ts";
export { copiesData, isLiteralPath } from "./commands/snapshots.ts";
export { blocksOf } from "./markdown/markdown.ts";
export { excerpt, stripMarkup, withPossibleCommands, type Block } from "./markdown/blocks.ts";
export { anchorOf, isInSection, sectionsOf, type Section } from "./markdown/sections.ts";
export { filesIn } from "./code/folder.ts";
export { addSecretsOf, addSecretsOfCode, addSecretsOfPlan, requireSecrets, sourcesOf } from "./execute/secrets.ts";
export type { ChangeObserver, QuorumObserver, QuorumWatch } from "./execute/execute-options.ts";
export { restoresPreparedData } from "./plan/check-snapshots.ts";
export { RESET_ETCDCTL } from "../sandbox/machine/index.ts";
