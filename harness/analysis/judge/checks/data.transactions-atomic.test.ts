/** Planted ledgers: transactions of which a member holds a part. */
import { describe, expect, test } from "vitest";
import {
  mapEntries,
  entriesOf,
  healthyLedger,
  withoutReadBackKeys,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, Ledger, OperationEntry } from "../../../ledger/index.ts";
import { judge, type Finding } from "../index.ts";

const healthy = healthyLedger();
const operations = entriesOf(healthy, "operation");
const writesOf = (key: string): readonly OperationEntry[] =>
  operations.filter((operation) => operation.key === key && operation.op !== "get");
const transactions = [
  ...Map.groupBy(
    operations.filter((operation) => operation.transaction !== null && operation.op !== "get"),
    (entry) => entry.transaction,
  ).values(),
].filter((parts) => parts.length > 1);
const storedHashes = new Set(
  entriesOf(healthy, "read-back").flatMap((page) => page.items.map((item) => item.valueHash)),
);

/** All parts are puts that were never followed by another write: each is there, or each is gone. */
const areFinalPuts = (parts: readonly OperationEntry[]): boolean =>
  parts.every((part) => part.op === "put" && writesOf(part.key).at(-1) === part);
const acknowledged = transactions.find((parts) => parts[0]?.outcome === "acknowledged" && areFinalPuts(parts)) ?? [];
const applied = transactions.find(
  (parts) => parts[0]?.outcome === "unknown" && parts.some((part) => storedHashes.has(part.valueHash ?? "")),
) as readonly OperationEntry[];

function judgeCheck(ledger: Ledger, id: CheckId = "transactions-atomic"): Finding {
  return findingOf(ledger, id);
}

const keyOf = (parts: readonly OperationEntry[], index: number): string => parts.at(index)?.key ?? "";
/** Turns a whole transaction unknown, as it would be without its answer. */
const unanswered = (ledger: Ledger, transaction: number | null | undefined): Ledger =>
  mapEntries(ledger, "operation", (operation) =>
    operation.transaction === transaction
      ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" }
      : operation,
  );
/** The recovery point lies before everything: whatever was acknowledged before the runbook may be lost by design. */
const nothingPromised = (ledger: Ledger): Ledger =>
  mapEntries(ledger, "recovery-point", (entry) => ({ ...entry, revision: "1" }));

test("finds acknowledged and unanswered transactions in the healthy ledger", () => {
  expect(acknowledged).toHaveLength(2);
  expect(applied?.length).toBeGreaterThan(1);
  expect(judgeCheck(healthy).outcome).toBe("passed");
});

describe("a transaction with missing or moved writes", () => {
  test("fails and names both writes when one member lacks one", () => {
    const finding = judgeCheck(
      withoutReadBackKeys(healthy, (item) => item.key === keyOf(acknowledged, 1), { node: "n2" }),
    );
    const [present, missing] = acknowledged;
    expect(finding).toMatchObject({ outcome: "failed", summary: expect.stringMatching(/^1 of \d+ transactions/) });
    expect(finding.details).toEqual(
      ["after the recovery", "after the restart"].map(
        (pass) =>
          `transaction ${present?.id}: n2 ${pass} holds put ${present?.id} of ${present?.key} and lacks put ${missing?.id} of ${missing?.key}`,
      ),
    );
  });

  test("fails even after the recovery point", () => {
    const torn = withoutReadBackKeys(healthy, (item) => item.key === keyOf(acknowledged, 0));
    expect(judgeCheck(nothingPromised(torn)).outcome).toBe("failed");
  });

  test("fails even if it got no reply", () => {
    const put = applied.find((entry) => entry.op === "put");
    expect(judgeCheck(withoutReadBackKeys(healthy, (item) => item.key === put?.key)).outcome).toBe("failed");
  });

  test("counts as lost, and not as torn, when all its writes are missing", () => {
    const keys = new Set(acknowledged.map((entry) => entry.key));
    const lost = withoutReadBackKeys(healthy, (item) => keys.has(item.key));
    expect(judgeCheck(lost).outcome).toBe("passed");
    expect(judgeCheck(lost, "acknowledged-writes-kept").outcome).toBe("failed");
  });

  test("fails when its writes are stored at different revisions", () => {
    const put = applied.find((entry) => entry.op === "put");
    const apart = mapEntries(healthy, "read-back", (part) => ({
      ...part,
      items: part.items.map((item) =>
        item.key === put?.key ? { ...item, revision: String(BigInt(item.revision ?? "") + 1n) } : item,
      ),
    }));
    const puts = applied.filter((entry) => entry.op === "put");

    expect(judgeCheck(apart).outcome).toBe(puts.length > 1 ? "failed" : "passed");
    expect(puts.length).toBeGreaterThan(1);
    expect(judgeCheck(apart).details[0]).toMatch(/at different revisions/);
  });
});

describe("transactions-atomic", () => {
  test("passes when a write of a transaction was overwritten", () => {
    const superseded = transactions.find(
      (parts) => parts[0]?.outcome === "acknowledged" && parts.some((part) => writesOf(part.key).at(-1) !== part),
    );
    expect(superseded).toBeDefined();
    expect(judgeCheck(healthy).outcome).toBe("passed");
  });

  test("does not fail when a transaction loses its reply", () => {
    const last = transactions.filter((parts) => parts[0]?.outcome === "acknowledged" && areFinalPuts(parts));
    expect(last.length).toBeGreaterThan(5);
    for (const parts of last.slice(0, 20)) {
      const result = judge(unanswered(healthy, parts[0]?.transaction));
      expect(result.findings.filter((finding) => finding.outcome === "failed")).toEqual([]);
    }
  });

  test.each<readonly [string, Ledger, RegExp]>([
    [
      "no transaction was acknowledged",
      mapEntries(healthy, "operation", (operation) => ({ ...operation, transaction: null })),
      /No transaction/,
    ],
    [
      "a member was not read",
      mapEntries(healthy, "read-back-end", (entry) => (entry.node === "n2" ? { ...entry, complete: false } : entry)),
      /did not read every member/,
    ],
  ])("is inconclusive when %s", (_title, ledger, expectedText) => {
    expect(judgeCheck(ledger)).toMatchObject({ outcome: "inconclusive", summary: expect.stringMatching(expectedText) });
  });
});

test("reports a broken workload when the writes of a transaction have different replies", () => {
  const torn = mapEntries(healthy, "operation", (operation) =>
    operation.id === acknowledged[1]?.id
      ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" }
      : operation,
  );
  const finding = judgeCheck(torn, "workload-adequate");

  expect(finding).toMatchObject({ outcome: "broken" });
  expect(finding.details).toEqual([`transaction ${acknowledged[0]?.id}: its parts do not have one answer`]);
});
