import { expect, test } from "vitest";
import {
  AT,
  healthyLedger,
  patchEntries,
  RUNBOOK_RECORD,
  withCheck,
  withEntries,
  without,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { ledgerWithWorkload, withPodsAfter } from "../../../../fixtures/builders/ledgers/with-workload.ts";
import type { EntryOf, Ledger } from "../../../ledger/index.ts";
import { workloadDrift } from "../../changes/index.ts";

function allowing(ledger: Ledger, changes: string[]): Ledger {
  return { ...ledger, header: { ...ledger.header, runbook: { ...RUNBOOK_RECORD, changes } } };
}

type Change = EntryOf<"user-objects-compared">["differences"][number]["change"];

function ledgerWithObject(change: Change | undefined, isFullWait = true): Ledger {
  const check = "objects-intact";
  const differences = change === undefined ? [] : [{ name: "Secret billing/payments", change, fields: ["data.key"] }];

  return withEntries(withCheck(healthyLedger(), { id: check, withinMs: 1000 }), [
    { kind: "user-objects", atMs: AT.workload, count: 1 },
    { kind: "kubernetes-check", atMs: AT.readBack, sentAtMs: AT.readBack, check, holds: true, problems: [] },
    { kind: "user-objects-compared", atMs: AT.marker, differences, isFullWait },
  ]);
}

test.for([
  { change: undefined, allowances: [], outcome: "passed" },
  { change: "changed", allowances: [], outcome: "failed" },
  { change: "changed", allowances: ["Secret billing/*"], outcome: "passed" },
  { change: "changed", allowances: ["platform"], outcome: "failed" },
  { change: "gone", allowances: [], outcome: "failed" },
  { change: "gone", allowances: ["platform"], outcome: "passed" },
  { change: "unreadable", allowances: [], outcome: "inconclusive" },
] as const)("judges an object that is $change as $outcome, given $allowances", ({ allowances, change, outcome }) => {
  const ledger = allowing(ledgerWithObject(change), [...allowances]);

  expect(findingOf(ledger, "objects-intact")?.outcome).toBe(outcome);
});

test("names a changed object and its field, and how to allow it", () => {
  expect(findingOf(ledgerWithObject("changed"), "objects-intact")).toMatchObject({
    summary: "After the recovery, the Secret billing/payments has other contents (data.key).",
    allowedBy: { settings: ["Secret billing/payments"] },
  });
});

test("shows a change that the plan allows", () => {
  const ledger = allowing(ledgerWithObject("changed"), ["Secret billing/payments"]);

  expect(findingOf(ledger, "objects-intact")?.allowed).toContain("billing/payments has other contents");
});

test.for([
  { when: "were not compared", ledger: without(ledgerWithObject(undefined), "user-objects-compared") },
  { when: "differ, but the drill did not wait", ledger: ledgerWithObject("gone", false) },
])("is inconclusive if the objects $when", ({ ledger }) => {
  expect(findingOf(ledger, "objects-intact")?.outcome).toBe("inconclusive");
});

test.for([
  { when: "stays as it was", before: {}, after: {}, outcome: "passed" },
  { when: "has a further pod that is not ready", before: {}, after: { unready: 1 }, outcome: "failed" },
  { when: "has fewer replicas", before: {}, after: { ready: 1 }, outcome: "failed" },
  { when: "has no pods", before: {}, after: { name: "Deployment orders/other" }, outcome: "failed" },
  { when: "has a pod on a lost node", before: {}, after: { ready: 1, onLostNodes: 1 }, outcome: "passed" },
  { when: "runs on fewer nodes", before: { hasReplicas: false }, after: { ready: 1 }, outcome: "passed" },
  { when: "never had a ready pod", before: { ready: 0 }, after: { ready: 0, unready: 2 }, outcome: "passed" },
  { when: "always had an unready pod", before: { unready: 1 }, after: { unready: 1 }, outcome: "passed" },
])("judges a workload that $when as $outcome", ({ after, before, outcome }) => {
  const ledger = withPodsAfter(ledgerWithWorkload(before), after);

  expect(findingOf(ledger, "workloads-ready")?.outcome).toBe(outcome);
});

test.for([
  { pods: { ready: 0 }, allowance: "platform", outcome: "passed" },
  { pods: { unready: 1 }, allowance: "platform", outcome: "failed" },
  { pods: { unready: 1 }, allowance: "Deployment orders/api", outcome: "passed" },
])("judges the pods $pods as $outcome if the plan allows $allowance", ({ allowance, outcome, pods }) => {
  const ledger = allowing(withPodsAfter(ledgerWithWorkload(), pods), [allowance]);

  expect(findingOf(ledger, "workloads-ready")?.outcome).toBe(outcome);
});

test.for(["before", "after"])("is inconclusive without the pods from %s the recovery", (moment) => {
  const ledger = without(ledgerWithWorkload(), "workloads", ({ when }) => when === moment);

  expect(findingOf(ledger, "workloads-ready")?.outcome).toBe("inconclusive");
});

test("is inconclusive if pods are not ready, but the drill did not wait", () => {
  const unready = withPodsAfter(ledgerWithWorkload(), { unready: 1 });
  const ledger = patchEntries(unready, "workloads", { when: "after" }, { isFullWait: false });

  expect(findingOf(ledger, "workloads-ready")?.outcome).toBe("inconclusive");
});

test("requires only those workloads of a new cluster that the runbook has brought back", () => {
  const api = { name: "api", hasReplicas: true, ready: 1, unready: 0, onLostNodes: 0 };
  const before = [api, { ...api, name: "monitoring" }];

  const drift = workloadDrift(before, [{ ...api, ready: 0, unready: 1 }], { replacesCluster: true });

  expect(drift).toMatchObject([{ name: "api" }]);
});

test("names a pod that is not ready although the check passes", () => {
  const pods = [{ name: "orders/mailer-0", state: "CrashLoopBackOff", message: "" }];
  const ledger = withEntries(ledgerWithWorkload(), [{ kind: "unready-pods", atMs: AT.marker, pods }]);

  expect(findingOf(ledger, "workloads-ready")).toMatchObject({
    outcome: "passed",
    allowed: expect.stringContaining("orders/mailer-0 (CrashLoopBackOff)"),
  });
});
