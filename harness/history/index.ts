/** Statistics over many runs: trends, runbook comparisons and RTO tests. Does no I/O. */
export { compareOutcomes, compareRuns, renderComparison } from "./compare.ts";
export { trendsOf } from "./history.ts";
export { renderHistoryPage } from "./page.ts";
export { renderMetrics } from "./metrics.ts";
export { renderHistory } from "./render.ts";
export { bothHaveVerdict, type RunPair } from "./run-pair.ts";
export { decideRto, renderRtoPage, runsNeeded } from "./rto.ts";
export { renderSizes, type SizeSample } from "./sizes.ts";
