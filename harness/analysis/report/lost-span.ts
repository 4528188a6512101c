/** Data loss as a time span, which is what an RPO limits. */
import { formatLimit } from "../../core/index.ts";
import { isAboutLostData, type DrillResult } from "../judge/index.ts";
import type { CheckId } from "../../ledger/index.ts";

/** These also fail if only the RPO is missed. */
const RPO_CHECKS: ReadonlySet<CheckId> = new Set(["loss-within-objective", "application-data-kept"]);

/**
 * How much of the latest data the store and the application have lost. A span is undefined if it is unknown or empty, or
 * if older data is lost too: a drill lasts only seconds, so "8 s of data" could then mean the whole database.
 */
export function lostSpansOf(result: DrillResult): Record<"applicationMs" | "storeMs", number | undefined> {
  const { application, writes } = result.measurements;

  const hasLostOtherData = result.findings.some(
    (finding) => finding.outcome === "failed" && isAboutLostData(finding) && !RPO_CHECKS.has(finding.checkId),
  );
  const mayLoseAll = result.criteria.recoveryPoint === "nothing";
  const storeMs = writes.lostGuaranteed?.low === 0 && !hasLostOtherData && !mayLoseAll ? writes.lostTimeMs : null;

  const lostRows = application?.lost;
  const applicationMs = lostRows?.guaranteedWrites === 0 ? lostRows.timeMs : null;
  return { storeMs: storeMs || undefined, applicationMs: applicationMs || undefined };
}

/** For example, "RPO 1h". */
export function describeRpo({ criteria: { rpoMs } }: DrillResult): string {
  return rpoMs === null ? "no RPO" : `RPO ${formatLimit(rpoMs)}`;
}
