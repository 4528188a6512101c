/** Where a drill continued although a command had failed or had not finished, and where it left the runbook's order. */
import { unique } from "../../core/index.ts";
import type { Concession, DrillResult } from "../judge/index.ts";
import { entriesOf, listHosts, type Ledger } from "../../ledger/index.ts";
import { plainText } from "./plain-text.ts";
import { describeLine } from "./steps.ts";

export function describeWaitingStarts(ledger: Ledger): readonly string[] {
  const steps = entriesOf(ledger, "step").filter(({ waitingSinceMs }) => waitingSinceMs !== undefined);

  return [...Map.groupBy(steps, ({ line }) => line)].map(([line, runs]) => {
    const hosts = listHosts(ledger, runs.flatMap(({ node }) => node ?? []).toSorted());
    return `${ledger.header.runbook?.file}:${line} waited for a quorum on ${hosts}, so Drillbook left it running and continued on the next machine.`;
  });
}

/** One sentence for each line that failed under `mayFail`, or whose failure a script ignored. */
export function describeToleratedFailures(
  ledger: Ledger,
  { stop, tolerated = [] }: DrillResult,
): readonly Concession[] {
  // The failed attempts of a wait that timed out belong to the stop.
  const atOtherLines = tolerated.filter(({ file, line }) => file !== stop?.file || line !== stop.line);
  const failuresByLine = Map.groupBy(atOtherLines, (failure) => describeLine(ledger, failure));

  return [...failuresByLine].map(([line, failures]) => {
    const hosts = listHosts(ledger, failures.flatMap(({ node }) => node ?? []).toSorted());
    const reason = failures.some(({ by }) => by === "plan") ? "mayFail" : "ignored by the runbook";
    const error = failures.find((failure) => failure.error !== undefined)?.error;

    const sentence = `${line} failed on ${hosts} (${reason})`;
    const text = error === undefined ? sentence : `${sentence}: "${plainText(error)}"`;
    return { kind: "tolerated", subject: line, text };
  });
}

/** One phrase for each block or paragraph that the plan runs in another order than the runbook has. */
export function describeReordered({ header }: Ledger): readonly string[] {
  const entries = header.runbook?.plan?.reordered ?? [];
  return unique(entries.map(({ line, reason }) => `line ${line} runs out of the runbook's order (${reason})`));
}
