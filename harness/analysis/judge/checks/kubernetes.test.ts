import { expect, test } from "vitest";
import {
  AT,
  healthyLedger,
  patchEntries,
  patchStatuses,
  withCheck,
  withEntries,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { withExpectedFailures } from "../../../../fixtures/builders/ledgers/expected-failures.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { MUTANTS } from "../../../../fixtures/suites/mutants/index.ts";
import type { Ledger } from "../../../ledger/index.ts";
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
  { lastTryAtMs: 21_100, summary: "A revision rollback occurred, and 2 s later master-0 starts no pods." },
  { lastTryAtMs: 20_000, summary: "This check did not run for its full timeout of 150.00 s." },
])("says only what it saw if the tries end at $lastTryAtMs, after a proven failure", ({ lastTryAtMs, summary }) => {
  const check = "new-pods-run";
  const attempt = { kind: "kubernetes-check", check, holds: false, problems: ["master-0 starts no pods"] } as const;
  const ledger = withEntries(withCheck(healthyLedger(), { id: check, withinMs: 150_000 }), [
    { kind: "failure-proven", atMs: 19_000, check: "revision-monotonic", graceMs: 2000 },
    { ...attempt, atMs: lastTryAtMs, sentAtMs: lastTryAtMs },
  ]);

  expect(findingOf(ledger, check)).toMatchObject({ outcome: "inconclusive", summary });
});

/** The nodes reach the shop from the runbook's end on. Its client asks until the read-back. */
function ledgerWithShop(isServed: (atMs: number) => boolean, withinMs = 3000): Ledger {
  const check = "services-routed";
  const requests = Array.from({ length: 35 }, (_, index) => AT.workload + 500 * index).map(
    (atMs) => ({ kind: "application-probe", atMs, sentAtMs: atMs, ok: isServed(atMs) }) as const,
  );

  return withEntries(withCheck(healthyLedger(), { id: check, withinMs }), [
    { kind: "kubernetes-check", atMs: AT.runbookEnded, sentAtMs: AT.runbookEnded, check, holds: true, problems: [] },
    ...requests,
  ]);
}

const isBeforeFault = (atMs: number): boolean => atMs < AT.injecting;

test.for([
  { shop: "stays down for a full wait", ledger: ledgerWithShop(isBeforeFault), outcome: "failed" },
  { shop: "is down when the wait ends early", ledger: ledgerWithShop(isBeforeFault, 9000), outcome: "inconclusive" },
  {
    shop: "answers once in the last 10 s",
    ledger: ledgerWithShop((atMs) => isBeforeFault(atMs) || atMs === 20_000),
    outcome: "passed",
  },
  { shop: "never served", ledger: ledgerWithShop(() => false), outcome: "passed" },
])("judges services-routed as $outcome if the shop $shop", ({ ledger, outcome }) => {
  expect(findingOf(ledger, "services-routed").outcome).toBe(outcome);
});

test("does not blame the runbook for a shop that stays down on an overloaded host", () => {
  const ledger = patchEntries(ledgerWithShop(isBeforeFault), "processor-wait", { atMs: 20_000 }, { waitedMs: 90_000 });

  expect(findingOf(ledger, "services-routed")).toMatchObject({ outcome: "inconclusive", reason: "host-overloaded" });
});

test.for([
  { expected: "converged", asExpected: true },
  { expected: "no-alarm", asExpected: false },
] as const)("counts a shop that stays down as a consequence of $expected: $asExpected", ({ asExpected, expected }) => {
  const ledger = withExpectedFailures(MUTANTS[expected].plant(ledgerWithShop(isBeforeFault)), expected);

  expect(findingOf(ledger, "services-routed").outcome).toBe("failed");
  expect(judge(ledger).expected?.asExpected).toBe(asExpected);
});

test.for([true, false])("still fails, and names the pods on a lost node, if isEvictionDue is %s", (isEvictionDue) => {
  const check = "services-routed";
  const attempt = { kind: "kubernetes-check", check, holds: false, problems: ["no name resolves"] } as const;
  const ledger = withEntries(withCheck(healthyLedger(), { id: check, withinMs: 1000 }), [
    { ...attempt, atMs: 19_000, sentAtMs: 19_000 },
    { ...attempt, atMs: 21_000, sentAtMs: 21_000 },
    { kind: "stranded-pods", atMs: 21_000, pods: [{ name: "kube-system/coredns", node: "n3", isEvictionDue }] },
  ]);

  const { outcome, summary } = findingOf(ledger, check);

  expect(outcome).toBe("failed");
  expect(summary).toContain("The unreachable node n3 still has kube-system/coredns.");
  expect(summary.includes("Kubernetes evicts")).toBe(isEvictionDue);
});
