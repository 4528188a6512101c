/** Edits the recording of a member that stays down, as if the drill had given up for lack of a change. */
import { expect, test } from "vitest";
import { patchEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import type { Ledger, WaitSubject } from "../../../ledger/index.ts";
import { describeWaitEnd } from "../../report/wait-end.ts";
import { judge } from "../judge.ts";

const LEFT_STOPPED = await readRecording("left-stopped");

function withoutChange(ledger: Ledger, subject: WaitSubject = "cluster"): Ledger {
  return patchEntries(ledger, "gave-up", {}, { subject, end: { reason: "no-change", forMs: 600_000 } });
}

test("is inconclusive if the wait ended before the RTO because nothing changed", () => {
  const ledger = withoutChange(LEFT_STOPPED);
  const result = judge(ledger);

  expect(result.outcome).toBe("inconclusive");
  expect(describeWaitEnd(ledger, result)).toContain("It gave up because nothing had changed for 10m.");
});

test("keeps the cause of the failure that it does not count", () => {
  expect(judge(withoutChange(LEFT_STOPPED)).troubles).toEqual(judge(LEFT_STOPPED).troubles);
});

test("fails if the drill gave up on something other than the failed check", () => {
  expect(judge(withoutChange(LEFT_STOPPED, "workloads")).outcome).toBe("failed");
});

test("fails a run whose step failed, even if its wait ended early for lack of change", () => {
  const ledger = patchEntries(withoutChange(LEFT_STOPPED), "step", { part: "recovery" }, { exitCode: 1 });

  expect(judge(ledger).outcome).toBe("failed");
});
