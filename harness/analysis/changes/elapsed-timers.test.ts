import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";

test("fails a run in which somebody has stopped a timer, unlike one in which it has elapsed", async () => {
  const ledger = await readRecording("one-shot-timer-elapses");
  const entries = ledger.entries.map((entry) => {
    if (entry.kind !== "unit-change") return entry;

    const { isAutomatic: _isAutomatic, ...requested } = entry;
    return requested;
  });

  expect(judge(ledger).outcome).toBe("passed");
  expect(judge({ ...ledger, entries }).outcome).toBe("failed");
});
