import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
import { renderVerdict, runReport } from "./index.ts";

test("says what a control without the runbook saw, and gives it no recovery time", async () => {
  const ledger = await readRecording("kubeadm-power-cut.no-recovery.passed");
  const verdict = renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });

  expect(verdict).toContain("the cluster healed by itself, as expected");
  expect(verdict).not.toMatch(/recovered in|not recover/);
});
