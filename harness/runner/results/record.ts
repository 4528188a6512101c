import { figuresOf, runRecord, type DrillResult, type RunRecord, type RunSetting } from "../../analysis/judge/index.ts";
import { assumedMs, classifyRun } from "../../analysis/rto/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { briefOf, concessionsOf, runReport } from "../../analysis/report/index.ts";

/** The record of a run. For a failure, it has the headline and the line of the verdict. */
export function recordOf(
  { ledger, result }: { readonly ledger: Ledger; readonly result: DrillResult },
  setting: Pick<RunSetting, "before" | "problems" | "version"> = {},
): RunRecord {
  const brief = result.outcome === "failed" ? briefOf(runReport(ledger, result)) : undefined;
  const record = { ...runRecord(result, { ...setting, header: ledger.header, brief }), ...rtoFactsOf(result) };

  const concessions = result.outcome === "passed" ? concessionsOf(ledger, result) : [];
  return concessions.length === 0 ? record : { ...record, concessions };
}

/** The history keeps no results, so a record says how `rto` would count its run. */
function rtoFactsOf(result: DrillResult): Pick<RunRecord, "assumedMs" | "rtoClass"> {
  const rtoMs = figuresOf(result).objectives.rto?.limit;
  const omittedMs = assumedMs(result);

  // A recovery that needed a person is a miss, however quick it was.
  const ownClass = typeof rtoMs === "number" ? classifyRun(result, rtoMs) : "invalid";
  return { rtoClass: result.person ? "slow" : ownClass, ...(omittedMs > 0 && { assumedMs: omittedMs }) };
}
