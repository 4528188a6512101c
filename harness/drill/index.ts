/** Declaring and running drills. */
export { controlPlan, whyNotRun, type ObservedRecovery } from "./control-plan.ts";
export type { DeclaredControls, Detection, Drill, DrillSettings } from "./drill.ts";
export { drillName } from "./drill-name.ts";
export { drillWithRunbook, runbookKindOf, type ExpectedFailure, type WantedRunbook } from "./expected.ts";
export { ledgerHeader, type HeaderOptions } from "./header.ts";
export { inspectLoad, k6, type Load } from "./load.ts";
export { runDrill, type RunDrillOptions } from "./run-drill.ts";
export { allReadings, caseOfReading, pairwiseReadings } from "./readings.ts";
export { settingsOf } from "./settings.ts";
export { bindRunbook, planIn, siteOf } from "./bind-runbook.ts";
export { defineDrill, type DrillDefinition } from "./define-drill.ts";
export { askPrograms, refuseUnknownFlags } from "./preflight.ts";
