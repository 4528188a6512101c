import type { ObserverContext } from "../context.ts";

/** Shorter inspections are not recorded, because they are not worth a line in the verdict. */
const MIN_INSPECTION_MS = 1000;

/** Records that only Drillbook's own work has delayed the fault in this span. By default, the span ends now. */
export function recordInspection(
  { ledger, run }: Pick<ObserverContext, "ledger" | "run">,
  fromMs: number,
  atMs: number = run.clock.nowMs(),
): void {
  if (atMs - fromMs >= MIN_INSPECTION_MS) ledger.record({ kind: "inspection", atMs, fromMs });
}
