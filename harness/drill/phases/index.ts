/** Declaring and running drills. */
export {
  drillName,
  drillWithRunbook,
  k6,
  selectableMembersOf,
  runbookKindOf,
  type Drill,
  type DrillDefinition,
  type DrillSettings,
  type ExpectedFailure,
  type Load,
  type WantedRunbook,
} from "./drill.ts";
export { controlSpec, ledgerHeader, controlSkipReason, toRunbookRecord, type ObservedRecovery } from "./spec.ts";
export { installSite, savedDisksIn, type InstallOptions, type InstallResult } from "./install.ts";
export { INSTALL_LOG_FILE } from "./install-record.ts";
export { recordEnding, runPhases, type RunPhasesOptions } from "./run-phases.ts";
export { withWorkers } from "../observe/context.ts";
export { watchServices } from "./services.ts";
export { settingsOf } from "./settings.ts";
export { bindRunbook, drillPlan, runEnvOf } from "./bind-runbook.ts";
export { bindCode, loadDrillCode } from "./bind-code.ts";
export { defineCases, defineDrill, type DeclaredDrill } from "./define-drill.ts";
export { fetchHelpTexts, inspectLoad, refuseUnknownFlags } from "./preflight.ts";
export { withSiteFiles } from "./site-files.ts";
export type { Application, ApplicationContext } from "../observe/application/application.ts";
export type { ApplicationReply, FromApplication, ToApplication } from "../observe/application/messages.ts";
export { demandedPrograms } from "./demanded-programs.ts";
