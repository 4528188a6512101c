/** Where a drill has gone on as a person would, and not as the runbook is written. */
import { listOf } from "../core/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../ledger/index.ts";

/** A command that failed before the runbook's first change. If nothing else went wrong, the headline names it. */
export function describePassedOver({ passedOver }: DrillResult): readonly string[] {
  return passedOver === undefined || passedOver.hasRecovered ? [] : [passedOver.summary];
}

export function describeWaitingStarts(ledger: Ledger): readonly string[] {
  const steps = entriesOf(ledger, "step").filter(({ waitingSinceMs }) => waitingSinceMs !== undefined);

  return [...Map.groupBy(steps, ({ line }) => line)].map(([line, runs]) => {
    const nodes = listOf(runs.flatMap(({ node }) => node ?? []).toSorted());
    return `${ledger.header.runbook?.file}:${line} waited for a quorum on ${nodes}, so the drill began on the next machine.`;
  });
}
