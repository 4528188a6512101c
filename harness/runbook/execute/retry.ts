/** Retries a check, as an operator would while waiting for the cluster. */
import type { RunContext } from "../../core/index.ts";
import type { BlockResult } from "../../sandbox/machine/index.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";

const PAUSE_MS = 1000;
/** With these codes, the shell says that it cannot run the program. Waiting does not help. */
const CANNOT_RUN_CODES = new Set<number | null>([126, 127]);

/** Makes one attempt, and more while they fail and the step's `retry` lasts. @returns the last one's result. */
export async function withRetries(
  { expect, retryMs = 0 }: RunbookStep,
  { clock, signal }: RunContext,
  attempt: () => Promise<BlockResult>,
): Promise<{ readonly result: BlockResult; readonly retries: number }> {
  const deadlineMs = clock.nowMs() + retryMs;

  for (let retries = 0; ; retries++) {
    const result = await attempt();
    const maySucceedLater = result.status === "ran" && result.exitCode !== 0 && !CANNOT_RUN_CODES.has(result.exitCode);
    if (!maySucceedLater || expect === "failure" || clock.nowMs() >= deadlineMs) return { result, retries };

    await clock.sleep(PAUSE_MS, signal);
  }
}
