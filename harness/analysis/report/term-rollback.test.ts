import { expect, test } from "vitest";
import { AT, healthyLedger, mapEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { judge } from "../judge/index.ts";
import { describeTermRollback } from "./term-rollback.ts";

const BEFORE = { clusterId: "a1", term: "10" };

test.for([
  {
    title: "notes a lower term in the same cluster",
    after: { clusterId: "a1", term: "2" },
    notes: [expect.stringContaining("from 10 to 2")],
  },
  { title: "ignores a lower term in a new cluster", after: { clusterId: "b2", term: "2" }, notes: [] },
  { title: "ignores an unchanged term", after: BEFORE, notes: [] },
])("$title", ({ after, notes }) => {
  const ledger = mapEntries(healthyLedger(), "cluster-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) => ({ ...status, ...(probe.atMs <= AT.injecting ? BEFORE : after) })),
  }));

  expect(describeTermRollback(ledger, judge(ledger))).toEqual(notes);
});
