/** What the pods and the client of the user's application have reported, where that may explain a failure. */
import { plural } from "../../core/index.ts";
import {
  describeUnreadyPods,
  isAboutApplication,
  isAboutDeadService,
  type DrillResult,
  type Finding,
} from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";
import { toSentence } from "./format.ts";
import { plainText } from "./plain-text.ts";
import { failedStepOf } from "./steps.ts";

/** Quotes the pods that are not ready, if a service stayed down, or did not work before the fault. */
export function quoteUnreadyPods(ledger: Ledger, { findings }: DrillResult): readonly string[] {
  const hasOutage = findings
    .filter(isAboutDeadService)
    .some(({ isExcused, outcome, reason }) => outcome === "failed" || isExcused || reason === "cut-short");
  const hasNeverWorked = entriesOf(ledger, "run-error").some(({ phase }) => phase === "application");

  return hasOutage || hasNeverWorked ? describeUnreadyPods(ledger).map(plainText).map(toSentence) : [];
}

/** Quotes the error of the last `write`, if that call and the run have both failed. */
export function quoteLastWriteError(
  ledger: Ledger,
  { outcome }: DrillResult,
  problems: readonly Finding[],
): readonly string[] {
  // The verdict shows an outage of the application with the client's errors.
  const isListed = problems.some(
    (problem) => problem.outcome === "failed" && isAboutApplication(problem) && isAboutDeadService(problem),
  );

  const write = entriesOf(ledger, "application-write").at(-1);
  if (outcome !== "failed" || !write?.error || isListed) return [];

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
