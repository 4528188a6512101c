import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import type { OperationEntry } from "../../../ledger/index.ts";
import { KeyChanges } from "./keys.ts";

const WRITE: OperationEntry = {
  kind: "operation",
  atMs: 1,
  id: 0,
  transaction: null,
  client: "c0",
  node: "n1",
  op: "put",
  key: "k",
  valueHash: "a",
  scheduledAtMs: 0,
  sentAtMs: 0,
  outcome: "acknowledged",
  revision: "7",
  reason: null,
};

test.for([
  { what: "our own write", write: {}, counts: [] },
  { what: "our write that got no answer", write: { outcome: "unknown", revision: null }, counts: [] },
  { what: "a key that we wrote long before", write: { revision: "2" }, counts: [1] },
  { what: "a key whose write was refused", write: { outcome: "refused", revision: null }, counts: [1] },
] as const)("counts $counts changes when two watchers report $what", async ({ counts, write }) => {
  await using scratch = scratchRun();
  const ledger = memoryLedger();
  const keyChanges = new KeyChanges({ ledger, run: scratch.run });

  ledger.record({ kind: "phase", phase: "runbook", atMs: 0 });
  for (const watcher of ["first", "second"]) {
    ledger.record({
      kind: "watch-events",
      atMs: 9000,
      watcher,
      attempt: 1,
      events: [{ op: "put", key: "k", revision: "7" }],
    });
  }
  ledger.record({ ...WRITE, ...write });
  keyChanges[Symbol.dispose]();

  expect(ledger.all("cluster-change").map(({ count }) => count)).toEqual(counts);
});

test("records only the deletions of another client's keys", async () => {
  await using scratch = scratchRun();
  const ledger = memoryLedger();
  const keyChanges = new KeyChanges({ ledger, run: scratch.run, spec: { clientPrefixes: ["/service/"] } });

  ledger.record({ kind: "phase", phase: "runbook", atMs: 0 });
  keyChanges.add([{ op: "put", key: "/service/leader", revision: "7" }], 10);
  keyChanges.add([{ op: "delete", key: "/service/leader", revision: "8" }], 20);
  keyChanges[Symbol.dispose]();

  expect(ledger.all("cluster-change")).toMatchObject([{ change: "removed", hasClientPrefix: true }]);
});
