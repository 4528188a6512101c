/** Renders and writes reports. */
export { runReport } from "./run-report.ts";
export { renderSuiteVerdict, outcomeReasons, writeSuiteReports } from "./suite/suite.ts";
export { renderVerdict, type VerdictOptions } from "./verdict.ts";
export { writeReports, writeSkippedReports, type WriteReportsOptions } from "./write.ts";
