import { expect } from "vitest";
import {
  AT,
  entriesOf,
  healthyLedger,
  patchEntries,
  without,
  withReadBackKeys,
  withValue,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Ledger, OperationEntry } from "../../../ledger/index.ts";
import { keyHistories, type WriteEntry } from "../writes/key-histories.ts";

const HEALTHY = healthyLedger();
const HISTORIES = keyHistories(HEALTHY.entries);
const READS = entriesOf(HEALTHY, "operation").filter(({ op, outcome }) => op === "get" && outcome === "acknowledged");

function isOnlyPut({ key, op, outcome }: WriteEntry): boolean {
  return op === "put" && outcome === "acknowledged" && HISTORIES.byKey.get(key)?.writes.length === 1;
}

function onlyPutAfter(fromMs: number): WriteEntry {
  return HISTORIES.writes.find((write) => write.sentAtMs > fromMs && isOnlyPut(write)) ?? expect.unreachable();
}

interface Read extends Pick<OperationEntry, "key" | "valueHash"> {
  readonly sentAtMs: number;
}

/** Replaces the first reads with these, each of which takes 0.1 ms. */
function withReads(...reads: readonly Read[]): Ledger {
  return reads.reduce((ledger, read, index) => {
    const { id } = READS[index] ?? expect.unreachable();
    return patchEntries(ledger, "operation", { id }, { ...read, atMs: read.sentAtMs + 0.1 });
  }, HEALTHY);
}

function withMissed({ atMs, key }: WriteEntry): Ledger {
  return withReads({ key, valueHash: null, sentAtMs: atMs + 10 });
}

/** While a transaction is under way, a read finds one of its new keys, and a later read misses the other. */
function withHalfOfTransaction(): Ledger {
  const parts = [...HISTORIES.transactions.values()].find((writes) => writes.length === 2 && writes.every(isOnlyPut));
  const [first = expect.unreachable(), second = expect.unreachable()] = parts ?? [];

  return withReads(
    { key: first.key, valueHash: first.valueHash, sentAtMs: first.sentAtMs + 0.5 },
    { key: second.key, valueHash: null, sentAtMs: first.sentAtMs + 1 },
  );
}

registerPlantedBugTests([
  [
    "linearizable",
    "a read before the fault misses a write",
    withMissed(onlyPutAfter(AT.workload)),
    "failed",
    "before the fault, these operations",
  ],
  [
    "linearizable",
    "a read after the recovery misses a write",
    withMissed(onlyPutAfter(AT.runbookEnded + 500)),
    "failed",
    "after the recovery, these operations",
  ],
  ["linearizable", "two reads see half of a transaction", withHalfOfTransaction(), "failed", "1 linearizability"],
]);

/** The key of an unanswered put, which may still be applied, has these values before and after the restart. */
function withLatePut(valuesOf: (put: WriteEntry) => { before: string; after: string }): Ledger {
  const put = HISTORIES.writes.find(({ op, outcome }) => op === "put" && outcome === "unknown") ?? expect.unreachable();
  const { after, before } = valuesOf(put);

  const neverExited = without(HEALTHY, "process", ({ event }) => event === "exited");
  const ledger = withReadBackKeys(neverExited, withValue(put.key, before), { pass: "after-convergence" });
  return withReadBackKeys(ledger, withValue(put.key, after), { pass: "after-restart" });
}

registerPlantedBugTests([
  [
    "restart-keeps-data",
    "a key gets the value of an unanswered put",
    withLatePut(({ valueHash }) => ({ before: "old", after: valueHash ?? "" })),
    "inconclusive",
    "applied late",
  ],
  [
    "restart-keeps-data",
    "a key with an unanswered put gets another value",
    withLatePut(() => ({ before: "old", after: "other" })),
    "failed",
    "The restart changed",
  ],
]);
