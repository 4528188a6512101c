import { isFirstOfRequest } from "../ledger/index.ts";
import { awaitEntry, type Stage } from "./stage.ts";

/** Tracks the workload's write rate until disposed. The judge checks it independently. */
export interface Pace extends Disposable {
  /**
   * Waits up to `withinMs` for the write rate required before injection, since a healthy store can stall briefly (dqlite's
   * write lock: 0.8 s). Does not wait for a recent write, which would mask a sparse workload.
   * @throws the run's abort reason.
   */
  kept(withinMs: number): Promise<void>;
}

export function watchPace(stage: Pick<Stage, "ledger" | "plan" | "run">): Pace {
  const { ledger, plan, run } = stage;
  const { windowMs, acknowledgedShare } = plan.workload.adequacy;
  // Reserves half the tolerance for the time until injection.
  const share = (1 + acknowledgedShare) / 2;
  const needed = (share * plan.workload.writesPerSecond * windowMs) / 1000;
  let scheduledAtMs: number[] = [];
  const isKept = (): boolean => {
    const nowMs = run.clock.nowMs();
    scheduledAtMs = scheduledAtMs.filter((one) => one >= nowMs - windowMs);
    return scheduledAtMs.length >= needed;
  };
  const listening = ledger.subscribe((entry) => {
    if (entry.kind !== "operation" || entry.op === "get" || entry.outcome !== "acknowledged") return;
    if (!isFirstOfRequest(entry)) return;
    scheduledAtMs.push(entry.scheduledAtMs);
  });
  return {
    kept: async (withinMs) => {
      // Only an acknowledged write can raise the rate.
      if (!isKept()) await awaitEntry(stage, withinMs, (entry) => entry.kind === "operation" && isKept());
    },
    [Symbol.dispose]: () => listening[Symbol.dispose](),
  };
}
