import type { Watchers } from "../workload/index.ts";
import { enterPhase, type Stage } from "./stage.ts";

/** Watches deliver within milliseconds, or a few hundred under load. Two seconds means a stall. */
export const DELIVER_WITHIN_MS = 2000;

/** Margin, so that the last acknowledged write is also due. */
const BEYOND_MS = 100;

/** Closes the watches once the last write is due. The workload must have stopped. */
export async function endWatches(stage: Stage, watchers: Watchers): Promise<void> {
  const { run } = stage;
  enterPhase(stage, "watches");
  await run.clock.sleep(DELIVER_WITHIN_MS + BEYOND_MS, run.signal);
  await watchers.stop();
}
