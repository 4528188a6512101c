/** Where a drill has gone on as a person would, and not as the runbook is written. */
import { listOf } from "../core/index.ts";
import { entriesOf, type Ledger } from "../ledger/index.ts";

export function describeWaitingStarts(ledger: Ledger): readonly string[] {
  const steps = entriesOf(ledger, "step").filter(({ waitingSinceMs }) => waitingSinceMs !== undefined);

  return [...Map.groupBy(steps, ({ line }) => line)].map(([line, runs]) => {
    const nodes = listOf(runs.flatMap(({ node }) => node ?? []).toSorted());
    return `${ledger.header.runbook?.file}:${line} waited for a quorum on ${nodes}, so the drill began on the next machine.`;
  });
}
