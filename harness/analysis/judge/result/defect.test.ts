import { expect, test } from "vitest";
import { healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { withSpec } from "../../../../fixtures/builders/ledgers/edit.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { MUTANTS } from "../../../../fixtures/suites/mutants/index.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { renderPage } from "../../report/html/page.ts";
import { runReport } from "../../report/index.ts";
import { renderJunit } from "../../report/junit.ts";
import { figuresOf, judge } from "../index.ts";

const RTO = "recovery-time-within-objective";

test.for([
  { name: "wrong-folder", outcome: "failed", met: false, element: "failure" },
  { name: "no-alert", outcome: "inconclusive", met: null, element: "error" },
])("gives $name no recovery time in any format", async ({ element, met, name, outcome }) => {
  const ledger = await readRecording(name);
  const result = judge(ledger);

  expect(result.outcome).toBe(outcome);
  expect(result.objectives[0]).toMatchObject({ id: "rto", measured: null, met });
  expect(result.measurements).toMatchObject({ recoveryTimeMs: { high: null, censored: true }, parts: [] });
  expect(figuresOf(result).recovery).toMatchObject({ state: "not recovered", healthy: { defect: "lost-data" } });

  expect(renderJunit(runReport(ledger, result))).toMatch(new RegExp(`name="${RTO}">\\s*<${element}`));
  expect(renderPage(ledger, result)).not.toContain("The recovery took");
});

test("misses the RTO if the cluster does not survive the reboot", () => {
  const ledger = MUTANTS["survives-rolling-restart"].plant(healthyLedger());

  expect(findingOf(ledger, RTO)).toMatchObject({ outcome: "failed", reason: "not-recovered" });
});

test("keeps the recovery time if a check fails that is not about the data or the service", () => {
  const result = judge(MUTANTS["no-alarm"].plant(healthyLedger()));

  expect(result.outcome).toBe("failed");
  expect(result.objectives[0]).toMatchObject({ measured: expect.any(Number), met: true });
});

test("counts the RTO as a failure of its own if the cluster also became healthy too late", () => {
  const ledger = MUTANTS["survives-rolling-restart"].plant(healthyLedger());
  const finding = findingOf(withSpec(ledger, { objectives: { rtoMs: 1000, rpoMs: 0 } }), RTO);

  expect(finding).toMatchObject({ outcome: "failed", summary: expect.stringContaining("no recovery time") });
  expect(finding.reason).toBeUndefined();
});
