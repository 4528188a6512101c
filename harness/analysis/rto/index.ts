/** Tests a recovery time objective from many runs, and renders the statement. Does no I/O. */
export { formatMeasured } from "./durations.ts";
export { assumedMs, classifyRun, decideRto, runsNeeded, type RtoClaim, type RtoDecision } from "./rto.ts";
export { renderRtoPage, renderRtoText } from "./rto-page.ts";
export { rtoStatement, type RtoRun, type RtoStatement } from "./rto-statement.ts";
export { renderSizes, type SizeSample } from "./sizes.ts";
