/** The recovery of the user's application, as opposed to that of the cluster around it. */
import { formatProbed, plural } from "../../core/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { entriesOf, type CheckId, type Ledger } from "../../ledger/index.ts";
import { formatRows, timeAfterFaultMs, toSentence } from "./format.ts";
import { failedStepOf } from "./steps.ts";

const APPLICATION_CHECKS: ReadonlySet<CheckId> = new Set([
  "application-data-kept",
  "application-answers",
  "no-duplicate-rows",
]);

export interface ApplicationRecovery {
  readonly outcome: "passed" | "failed" | "inconclusive";
  /** For example, "orders recovered in 7.1 s". */
  readonly value: string;
  /** The amount of data that this time applies to, or why there is no time. */
  readonly note: string;
}

/** Undefined if the drill has no application, or ended before the fault. */
export function describeApplicationRecovery(result: DrillResult): ApplicationRecovery | undefined {
  const { measurements, timeline } = result;
  if (measurements.application === undefined || timeline.injectedAtMs === null) return undefined;

  const { name, recoveredRows } = measurements.application;
  const outcome = outcomeOfApplication(result);
  const backMs = timeAfterFaultMs(timeline.applicationBackAtMs ?? null, timeline);
  const noRecovery = outcome === "failed" ? `${name} did not recover` : `recovery of ${name} not confirmed`;

  if (backMs === undefined || recoveredRows === null) {
    return { outcome, value: noRecovery, note: "not working with all of its data when the wait ended" };
  }

  const rows = formatRows(recoveredRows);
  const time = formatProbed(Math.max(0, backMs), "up");
  const origin = measurements.newClusterMs === undefined ? "" : "; timed from when the new cluster was ready";

  if (outcome !== "passed") {
    const reservation = outcome === "failed" ? "but a check of the application failed" : "but was not fully checked";
    return { outcome, value: noRecovery, note: `it served ${rows} after ${time}, ${reservation}${origin}` };
  }

  const value = backMs > 0 ? `${name} recovered in ${time}` : `${name} stayed available`;
  return { outcome, value, note: `measured with ${rows}${origin}` };
}

function outcomeOfApplication({ findings }: DrillResult): ApplicationRecovery["outcome"] {
  const outcomes = findings.filter(({ checkId }) => APPLICATION_CHECKS.has(checkId)).map(({ outcome }) => outcome);
  if (outcomes.includes("failed")) return "failed";

  return outcomes.length > 0 && outcomes.every((outcome) => outcome === "passed") ? "passed" : "inconclusive";
}

/**
 * Quotes the error of the last `write`, if that call and the run have both failed.
 * @param shown the text of the verdict so far, which may already have the error.
 */
export function quoteLastWriteError(ledger: Ledger, { outcome }: DrillResult, shown: string): readonly string[] {
  const write = entriesOf(ledger, "application-write").at(-1);
  if (outcome !== "failed" || !write?.error || shown.includes(write.error)) return [];

  return [toSentence(write.outcome === "paused" ? write.error : `the last call of \`write\` failed: ${write.error}`)];
}

/** Drillbook's own writes can break a restore that needs an idle database. */
export function applicationHintsOf(ledger: Ledger, { outcome }: DrillResult): readonly string[] {
  const { endMs = null, startMs = null } = failedStepOf(ledger)?.step ?? {};
  if (outcome === "passed" || startMs === null || endMs === null) return [];

  const writes = entriesOf(ledger, "application-write");
  const landed = writes.filter(
    (write) => write.outcome === "acknowledged" && write.atMs >= startMs && write.sentAtMs <= endMs,
  );
  if (landed.length === 0) return [];

  const { application, applicationWorkload } = ledger.header.spec;
  const fact = `Drillbook made ${plural(landed.length, "write")} to ${application} during the step that failed.`;
  const hasPods = entriesOf(ledger, "application-pods").length > 0;
  if (!hasPods || applicationWorkload !== undefined) return [fact];

  return [`${fact} If your runbook scales its writers to 0 first, name their workload in \`application.workload\`.`];
}
