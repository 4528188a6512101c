import type { ObserverContext } from "../context.ts";

/** With little data, reading takes less than this, which is not worth a line in the verdict. */
const MIN_INSPECTION_MS = 1000;

/** Records that the fault has had to wait since `fromMs`, only because Drillbook was reading the data or its backup. */
export function recordInspection({ ledger, run }: Pick<ObserverContext, "ledger" | "run">, fromMs: number): void {
  const atMs = run.clock.nowMs();
  if (atMs - fromMs >= MIN_INSPECTION_MS) ledger.record({ kind: "inspection", atMs, fromMs });
}
