/** Declaring and running drills. */
export { controlPlan, whyNotRun, type ObservedRecovery } from "./control-plan.ts";
export {
  drillName,
  drillWithRunbook,
  runbookKindOf,
  type DeclaredControls,
  type Detection,
  type Drill,
  type DrillSettings,
  type ExpectedFailure,
  type WantedRunbook,
} from "./drill.ts";
export { ledgerHeader, type HeaderOptions } from "./plan.ts";
export { inspectLoad, k6, type Load } from "./load.ts";
export { runDrill, type RunDrillOptions } from "./run-drill.ts";
export { allReadings, caseOfReading, pairwiseReadings } from "./readings.ts";
export { settingsOf } from "./settings.ts";
export { bindRunbook, planIn, siteOf } from "./bind-runbook.ts";
export { defineDrill, type DrillDefinition } from "./define-drill.ts";
export { askPrograms, refuseUnknownFlags } from "./preflight.ts";
