/** Renders and writes reports. */
export { briefOf, proseOf, runReport } from "./run-report.ts";
export { describeHowToRecover } from "./causes.ts";
export { describeDowntimes, describeRpo, lossRow, recoveryRow } from "./objectives.ts";
export { describeRecordedLoss, describeRecordedRecovery } from "./records.ts";
export { outcomeReasons, suiteWarnings } from "./suite/describe.ts";
export { renderSuiteVerdict, writeSuiteReports } from "./suite/suite.ts";
export { renderCause, renderVerdict, type RenderVerdictOptions } from "./verdict.ts";
export { writeReports, writeSkippedReports, type WriteReportsOptions } from "./write.ts";
export { renderDocument } from "./html/document.ts";
export * as html from "./html/parts.ts";
export { codeBlock, collapsed, joinMarkdownBlocks, mdEscape, table as markdownTable } from "./markdown.ts";
export { capitalize, count, describeData, textTable } from "./format.ts";
export { concessionsOf, summarizeConcessions } from "./concessions.ts";
export { describeSmallerDatabase } from "./site.ts";
export { originOf } from "./origin.ts";
