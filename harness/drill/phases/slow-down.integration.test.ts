import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";
import { entriesOf } from "../../ledger/index.ts";
import { executeUnattended, type ExecuteOptions } from "../../runbook/index.ts";
import { runPhases } from "./run-phases.ts";

const PAUSE_SECONDS = 70;

async function executeAndPause(options: ExecuteOptions): Promise<boolean> {
  const { part, recorder, run } = options;
  const isSuccess = await executeUnattended(options);

  recorder.record({ kind: "paused", atMs: run.clock.nowMs(), at: part });
  await run.clock.sleep(PAUSE_SECONDS * 1000);
  recorder.record({ kind: "resumed", atMs: run.clock.nowMs(), choice: "skip" });
  return isSuccess;
}

test("keeps writing through a long pause, records little of it, and runs out of no time", async () => {
  const { ledger, result } = await runInMemory((world, run) => ({
    ...baselineDrill("survivor", world, run),
    body: async (drill, { runbook, ...options }) =>
      runPhases(drill, { ...options, runbook: runbook && { ...runbook, execute: executeAndPause } }),
  }));

  const fromMs = entriesOf(ledger, "paused")[0]?.atMs ?? 0;
  const entries = ledger.entries.filter(({ atMs }) => atMs > fromMs && atMs < fromMs + PAUSE_SECONDS * 1000);
  const writes = entries.filter((entry) => entry.kind === "operation" && entry.op !== "get");
  const bytesPerHour = (JSON.stringify(entries).length * 3600) / PAUSE_SECONDS;

  expect(writes.length).toBeGreaterThanOrEqual(PAUSE_SECONDS);
  expect(bytesPerHour).toBeLessThan(25e6);
  expect(result.person).toEqual({ hasRecovered: true });
});
