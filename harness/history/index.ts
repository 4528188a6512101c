/** Statistics over many runs: trends, runbook comparisons and RTO tests. Pure. */
export { compareRuns, isValidPair, renderComparison, type Pair } from "./compare.ts";
export { auditRecord, MANIFEST, statementOf, type Manifest } from "./evidence.ts";
export { HISTORY_RECORD, historyRecordOf, trendsOf, type HistoryRecord } from "./history.ts";
export { renderHistory, renderHistoryPage, renderMetrics } from "./render.ts";
export { decideRto, renderRtoPage, runsNeeded } from "./rto.ts";
