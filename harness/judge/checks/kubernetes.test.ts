import { expect, test } from "vitest";
import { AT, healthyLedger, patchStatuses, withCheck, withEntries } from "../../../fixtures/ledgers/build.ts";
import { findingOf } from "../../../fixtures/ledgers/planted.ts";
import { judge } from "../judge.ts";

const HELD_AT_MS = 20_000;

test.for([
  { store: "stays below its old revision", restored: "500", passesAtMs: Infinity, outcome: "passed" },
  { store: "starts above its old revision", restored: "9000", passesAtMs: 19_000, outcome: "passed" },
  { store: "passes its old revision later", restored: "500", passesAtMs: 21_000, outcome: "passed" },
  { store: "has passed its old revision by writes", restored: "500", passesAtMs: 19_000, outcome: "inconclusive" },
  { store: "ran empty before a restore with a bump", restored: "5", passesAtMs: AT.runbookStarted, outcome: "passed" },
])("judges a check that holds as $outcome if the store $store", ({ outcome, passesAtMs, restored }) => {
  const check = "new-pods-run";
  const observed = withEntries(withCheck(healthyLedger(), { id: check, withinMs: 1000 }), [
    { kind: "backup-aged", atMs: AT.workload, toRevision: "3000" },
    { kind: "kubernetes-check", atMs: HELD_AT_MS, sentAtMs: HELD_AT_MS, check, holds: true, problems: [] },
  ]);
  const afterFault = patchStatuses(
    observed,
    (status) => ({ ...status, leaderId: status.memberId, revision: restored }),
    AT.injected,
    passesAtMs,
  );
  const ledger = patchStatuses(afterFault, (status) => ({ ...status, revision: "9001" }), passesAtMs);

  expect(judge(ledger).findings.find(({ checkId }) => checkId === check)?.outcome).toBe(outcome);
});

test("passes and names a former member whose Node is left", () => {
  const check = "objects-intact";
  const times = { atMs: HELD_AT_MS, sentAtMs: HELD_AT_MS };
  const ledger = withEntries(withCheck(healthyLedger(), { id: check, withinMs: 1000 }), [
    { kind: "kubernetes-check", ...times, check, holds: true, problems: [], staleNodes: ["n3"] },
  ]);

  expect(findingOf(ledger, check)).toMatchObject({ outcome: "passed", allowed: expect.stringContaining("lists n3") });
});

test.for([
  { lastTryAtMs: 21_100, summary: "The revision went back, and 2 s later master-0 starts no pods." },
  { lastTryAtMs: 20_000, summary: "It was not tried for 150.00 s." },
])("says only what it saw if the tries end at $lastTryAtMs, after a proven failure", ({ lastTryAtMs, summary }) => {
  const check = "new-pods-run";
  const attempt = { kind: "kubernetes-check", check, holds: false, problems: ["master-0 starts no pods"] } as const;
  const ledger = withEntries(withCheck(healthyLedger(), { id: check, withinMs: 150_000 }), [
    { kind: "failure-proven", atMs: 19_000, check: "revision-monotonic", graceMs: 2000 },
    { ...attempt, atMs: lastTryAtMs, sentAtMs: lastTryAtMs },
  ]);

  expect(findingOf(ledger, check)).toMatchObject({ outcome: "inconclusive", summary });
});
