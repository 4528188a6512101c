import { expect, test } from "vitest";
import {
  entriesOf,
  healthyLedger,
  mapEntries,
  RUNBOOK_RECORD,
  withEntries,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { withCorrections, type InterventionChoice, type Ledger } from "../../ledger/index.ts";
import { renderJunit } from "../report/junit.ts";
import { renderVerdict, runReport } from "../report/index.ts";
import { judge } from "./judge.ts";
import { runRecord } from "./summaries/run-record.ts";

const healthy = healthyLedger();
const lastStep = entriesOf(healthy, "step").at(-1);
const atMs = (lastStep?.atMs ?? 0) + 1;
const tooSlow = { objectives: { rtoMs: 1, rpoMs: 0 } };

function afterFailedStep(choice: InterventionChoice): Ledger {
  const failed = mapEntries(healthy, "step", (step) => (step === lastStep ? { ...step, exitCode: 1 } : step));
  return withCorrections(
    withEntries(failed, [
      { kind: "paused", atMs, at: "recovery" },
      { kind: "resumed", atMs, choice },
    ]),
  );
}

test("reports neither a pass nor a recovery time after a manual intervention", () => {
  const ledger = afterFailedStep("skip");
  const result = judge(ledger);
  const report = runReport(ledger, result);

  expect(renderVerdict(report, { color: false, reportFile: null })).toMatch(/^RECOVERED WITH A PERSON /);
  expect(renderJunit(report)).toMatch(/name="verdict"[^>]*>\s*<error /);
  expect(runRecord(result)).toMatchObject({ outcome: "inconclusive", recoveryTimeMs: null });
});

test("names no person if the user only stops the drill at a failed step", () => {
  const ledger = afterFailedStep("stop");
  const result = judge(ledger);

  expect(result.person).toBeUndefined();
  expect(renderVerdict(runReport(ledger, result), { color: false, reportFile: null })).toMatch(/^FAILED {2}/);
});

test("names the person if the user opens a shell before stopping the drill", () => {
  const ledger = withEntries(afterFailedStep("stop"), [{ kind: "shell-opened", atMs }]);

  expect(judge(ledger)).toMatchObject({ outcome: "failed", person: { hasRecovered: false } });
});

test("does not pass a cluster that recovers during a pause in which the user does nothing", () => {
  const ledger = withEntries(healthy, [
    { kind: "paused", atMs, at: "checks" },
    { kind: "resumed", atMs, choice: "stop" },
  ]);

  expect(judge(ledger).outcome).toBe("inconclusive");
});

test("does not count a manual pause towards the RTO", () => {
  expect(judge(withSpec(afterFailedStep("retry"), tooSlow)).person).toEqual({ hasRecovered: true });
});

test("keeps a missed RTO after a pause before the cleanup", () => {
  const ledger = withEntries(withSpec(healthy, tooSlow), [{ kind: "paused", atMs, at: "cleanup" }]);
  expect(judge(ledger).outcome).toBe("failed");
});

test.for([
  { text: "new\nstop\nstart", place: { line: 3 } },
  { text: "stop\nstart", place: { line: 2 } },
  { text: "stop\nrestart", place: { line: 2, file: `${RUNBOOK_RECORD.file} (before the edit)` } },
])("moves an earlier step to $place after an edit", ({ place, text }) => {
  const header = { ...healthy.header, runbook: { ...RUNBOOK_RECORD, text: "stop\nstart" } };
  const before = mapEntries({ ...healthy, header }, "step", (step) => ({ ...step, line: 2 }));
  const ledger = withCorrections(
    withEntries(before, [{ kind: "runbook-edited", atMs, runbook: { ...RUNBOOK_RECORD, text } }]),
  );

  expect(ledger.header.runbook?.text).toBe(text);
  expect(entriesOf(ledger, "step").at(-1)).toEqual({ ...lastStep, ...place });
});
