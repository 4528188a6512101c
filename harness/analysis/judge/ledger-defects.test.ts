import { expect, test } from "vitest";
import { mapEntries, entriesOf, healthyLedger, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import type { Ledger } from "../../ledger/index.ts";
import { judge, runRecord } from "./index.ts";

const healthy = healthyLedger();

test.each<readonly [string, Ledger, string]>([
  [
    "the fault is injected twice",
    withEntries(healthy, [{ ...first("fault", ({ event }) => event === "injecting"), atMs: 19_000 }]),
    '"injecting" of the fault is recorded 2 times',
  ],
  [
    "the runbook begins a second time",
    withEntries(healthy, [{ ...first("runbook", ({ event }) => event === "started"), atMs: 20_000 }]),
    "that the runbook started is recorded 2 times",
  ],
  [
    "the alert is raised twice",
    withEntries(healthy, [{ ...first("detection"), atMs: 11_020 }]),
    "the alert is recorded 2 times",
  ],
  [
    "a role is bound twice",
    withEntries(healthy, [{ ...first("role"), node: "n2" }]),
    "the binding of the role survivor is recorded 2 times",
  ],
  [
    "a role is bound to a node that does not exist",
    mapEntries(healthy, "role", (role) => (role.role === "survivor" ? { ...role, node: "n9" } : role)),
    "survivor is bound to n9, a node that is not recorded",
  ],
])("reports a broken run without a recovery time when %s", (_, ledger, expectedNote) => {
  const result = judge(ledger);
  expect(result.outcome).toBe("broken");
  expect(result.notes.join(" ")).toContain(expectedNote);
  expect(runRecord(result).recoveryTimeMs).toBeNull();
});

function first<K extends "fault" | "runbook" | "detection" | "role">(
  kind: K,
  matches: (entry: ReturnType<typeof entriesOf<K>>[number]) => boolean = () => true,
): ReturnType<typeof entriesOf<K>>[number] {
  const found = entriesOf(healthy, kind).find(matches);
  if (found === undefined) throw new Error(`no ${kind}`);
  return found;
}
