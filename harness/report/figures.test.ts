import { join } from "node:path";
import { expect, test } from "vitest";
import { judge } from "../judge/index.ts";
import { readLedger } from "../ledger/index.ts";
import { renderVerdict, runReport } from "./index.ts";

const RECORDED = join(import.meta.dirname, "../../fixtures/ledgers/recorded");

test("says what a control without the runbook saw, and gives it no recovery time", async () => {
  const ledger = await readLedger(join(RECORDED, "kubeadm-power-cut.no-recovery.passed.ndjson.gz"));
  const verdict = renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });

  expect(verdict).toContain("It healed by itself, as expected");
  expect(verdict).not.toMatch(/Recovered in|does not recover/);
});
