/** Tests which losses after the recovery point a rollback explains. */
import { describe, expect, test } from "vitest";
import {
  mapEntries,
  entriesOf,
  healthyLedger,
  withoutReadBackKeys,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../fixtures/builders/ledgers/planted.ts";
import { withRollbackTo } from "../../../fixtures/builders/ledgers/rolled-back.ts";
import type { Ledger, OperationEntry } from "../../ledger/index.ts";
import { judge } from "./index.ts";

const healthy = healthyLedger();
const operations = entriesOf(healthy, "operation");
const writes = operations.filter((operation) => operation.op !== "get");
const byKey = Map.groupBy(writes, (entry) => entry.key);
const storedKeys = new Set(entriesOf(healthy, "read-back").flatMap((page) => page.items.map((item) => item.key)));
const solePuts = writes.filter(
  (write) =>
    write.op === "put" &&
    write.outcome === "acknowledged" &&
    write.transaction === null &&
    write.sentAtMs < 10_000 &&
    byKey.get(write.key)?.length === 1,
);
const lastPut = solePuts.at(-1) as OperationEntry;
const earlierPut = solePuts.at(-4) as OperationEntry;
const lateReads = operations.filter(
  (operation) => operation.op === "get" && operation.outcome === "acknowledged" && operation.sentAtMs > 18_500,
);

/** Puts the recovery point just before this write, with an RPO that allows losing the rest. */
const withPointBefore = (write: OperationEntry): Ledger =>
  withSpec(
    mapEntries(healthy, "recovery-point", (entry) => ({
      ...entry,
      revision: String(BigInt(write.revision ?? 0) - 1n),
    })),
    { objectives: { rtoMs: 60_000, rpoMs: 5000 } },
  );
/** Removes the keys from the read-backs, and from all reads after the fault. */
const withLostKeys = (ledger: Ledger, keys: readonly string[]): Ledger =>
  mapEntries(
    withoutReadBackKeys(ledger, (item) => keys.includes(item.key)),
    "operation",
    (operation) =>
      operation.op === "get" && operation.sentAtMs > 10_000 && keys.includes(operation.key)
        ? { ...operation, valueHash: null, revision: null }
        : operation,
  );
const withLateRead = (ledger: Ledger, key: string, found: Pick<OperationEntry, "valueHash" | "revision">): Ledger =>
  mapEntries(ledger, "operation", (operation) => {
    const { valueHash, revision } = found;
    return operation.id === lateReads[0]?.id ? { ...operation, key, valueHash, revision } : operation;
  });

const rolledBack = withRollbackTo(withPointBefore(lastPut), String(BigInt(lastPut.revision ?? 0) - 1n));
const rolledBackWithinRpo = withSpec(rolledBack, {
  objectives: { rtoMs: 60_000, rpoMs: 5000 },
});

test("finds stored puts and late reads in the healthy ledger", () => {
  expect(storedKeys.has(lastPut.key) && storedKeys.has(earlierPut.key)).toBe(true);
  expect(lateReads.length).toBeGreaterThan(0);
});

describe("a loss after the recovery point", () => {
  test("passes when only the latest writes are lost", () => {
    expect(findingOf(rolledBackWithinRpo, "loss-within-objective").outcome).toBe("passed");
    expect(findingOf(rolledBackWithinRpo, "acknowledged-writes-kept")).toMatchObject({
      outcome: "passed",
      summary: expect.stringMatching(/after the recovery point/),
    });
  });

  test("fails when a later write survived", () => {
    const hole = withLostKeys(withPointBefore(earlierPut), [earlierPut.key]);
    expect(findingOf(hole, "loss-within-objective").outcome).toBe("failed");
    const { outcome, details } = findingOf(hole, "acknowledged-writes-kept");
    expect(outcome).toBe("failed");
    expect(details[0]).toMatch(/does not explain: n1 holds put \d+ at the later revision/);
  });

  test("passes despite a surviving later revision when revisions may go back", () => {
    const hole = withLostKeys(withPointBefore(earlierPut), [earlierPut.key]);
    const { checks } = hole.header.spec;
    const mayGoBack = checks.map((spec) => (spec.id === "revision-monotonic" ? { ...spec, mayGoBack: true } : spec));
    expect(findingOf(withSpec(hole, { checks: mayGoBack }), "loss-within-objective").outcome).toBe("passed");
  });

  test("fails when a read found the write after the runbook", () => {
    const found = withLateRead(rolledBackWithinRpo, lastPut.key, lastPut);
    expect(findingOf(found, "loss-within-objective").outcome).toBe("failed");
    expect(findingOf(found, "acknowledged-writes-kept").details[0]).toMatch(
      /does not explain: read \d+ found it after/,
    );
  });
});

describe("a read that misses a write after the recovery point", () => {
  const nothing = { valueHash: null, revision: null };

  test("fails when the members still have the write", () => {
    expect(
      findingOf(withLateRead(withPointBefore(lastPut), lastPut.key, nothing), "acknowledged-writes-kept").outcome,
    ).toBe("failed");
  });

  test("passes when the write was rolled back", () => {
    expect(findingOf(withLateRead(rolledBackWithinRpo, lastPut.key, nothing), "acknowledged-writes-kept").outcome).toBe(
      "passed",
    );
  });
});

describe("a transaction whose put is missing", () => {
  const transactions = [
    ...Map.groupBy(
      writes.filter((write) => write.transaction !== null),
      (entry) => entry.transaction,
    ).values(),
  ].filter((parts) => parts.length > 1);
  const split = (parts: readonly OperationEntry[]): readonly [OperationEntry, OperationEntry] | null => {
    const deletion = parts.find((part) => part.op === "delete");
    const put = parts.find((part) => part.op === "put");
    return deletion === undefined || put === undefined ? null : [deletion, put];
  };

  test("does not explain a missing key by its delete when it got no reply", () => {
    const [deletion] = transactions
      .filter((parts) => parts[0]?.outcome === "unknown")
      .flatMap((parts) => {
        const both = split(parts);
        return both !== null && storedKeys.has(both[0].key) && !storedKeys.has(both[1].key) ? [both[0]] : [];
      });

    expect(deletion).toBeDefined();

    const lost = withoutReadBackKeys(healthy, (item) => item.key === deletion?.key);
    expect(findingOf(lost, "acknowledged-writes-kept").outcome).toBe("failed");
    expect(judge(lost).measurements.writes.lost?.low).toBeGreaterThan(0);
  });

  test("fails as partly applied when its delete took effect", () => {
    const both = transactions
      .filter((parts) => parts[0]?.outcome === "acknowledged" && (parts[0]?.sentAtMs ?? 0) < 10_000)
      .flatMap((parts) => {
        const pair = split(parts);
        return pair !== null && storedKeys.has(pair[1].key) && byKey.get(pair[1].key)?.length === 1 ? [pair] : [];
      })
      .at(-1) as readonly [OperationEntry, OperationEntry];
    const lost = withLostKeys(withPointBefore(both[1]), [both[1].key]);

    expect(findingOf(lost, "transactions-atomic").outcome).toBe("failed");
    // One of both is wrong, and only that much is counted.
    expect(judge(lost).measurements.writes.lost?.low).toBe(1);
  });
});
