/** Statistics over many runs: trends, runbook comparisons and RTO tests. Does no I/O. */
export { compareOutcomes, compareRuns, bothHaveVerdict, renderComparison, type RunPair } from "./compare.ts";
export { trendsOf } from "./history.ts";
export { renderHistoryPage } from "./page.ts";
export { renderHistory, renderMetrics } from "./render.ts";
export { decideRto, renderRtoPage, runsNeeded } from "./rto.ts";
export { renderSizes, type SizeSample } from "./sizes.ts";
