/** Tests data that changes between the two read-backs. */
import { describe, expect, test } from "vitest";
import {
  mapEntries,
  entriesOf,
  healthyLedger,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, StoredKey, Ledger, OperationEntry } from "../../../ledger/index.ts";
import { judge, type Finding } from "../index.ts";

const healthy = healthyLedger();
const writes = entriesOf(healthy, "operation").filter((operation) => operation.op !== "get");
const byKey = Map.groupBy(writes, (entry) => entry.key);
const storedByKey = new Map(
  entriesOf(healthy, "read-back").flatMap((page) => page.items.map((item) => [item.key, item])),
);

/** The second pass changed on every member, with its counts in step. */
function afterRestart(ledger: Ledger, change: (items: readonly StoredKey[]) => readonly StoredKey[]): Ledger {
  const counts = new Map<string, number>();
  const parts = mapEntries(ledger, "read-back", (part) => {
    const items = part.pass === "after-restart" ? change(part.items) : part.items;
    counts.set(`${part.node} ${part.pass}`, (counts.get(`${part.node} ${part.pass}`) ?? 0) + items.length);
    return { ...part, items };
  });
  return mapEntries(parts, "read-back-end", (end) => ({ ...end, keys: counts.get(`${end.node} ${end.pass}`) ?? 0 }));
}

function judgeCheck(ledger: Ledger, id: CheckId = "restart-keeps-data"): Finding {
  return findingOf(ledger, id);
}

/** The key is held, although its last write is a delete that was never answered. */
const deleted = [...byKey.values()].find(
  (keyWrites) =>
    keyWrites.at(-1)?.op === "delete" &&
    keyWrites.at(-1)?.outcome === "unknown" &&
    storedByKey.has(keyWrites[0]?.key ?? ""),
) as readonly OperationEntry[];
/** A put that was never answered, and was applied over an older value. */
const replaced = [...byKey.values()].find(
  (keyWrites) =>
    keyWrites.length > 1 &&
    keyWrites.at(-1)?.outcome === "unknown" &&
    storedByKey.get(keyWrites[0]?.key ?? "")?.valueHash === keyWrites.at(-1)?.valueHash,
) as readonly OperationEntry[];
const vanished = afterRestart(healthy, (items) => items.filter((item) => item.key !== deleted[0]?.key));

/** As if no process had ended after those writes: a request may still wait in one. */
const neverEnded = without(healthy, "process", (entry) => entry.event === "exited");

test("finds an unanswered delete and an unanswered put in the healthy ledger", () => {
  expect(deleted?.[0]).toMatchObject({ op: "put", outcome: "acknowledged" });
  expect(replaced?.length).toBeGreaterThan(1);
  expect(judgeCheck(healthy)).toMatchObject({
    outcome: "passed",
    summary: expect.stringMatching(/^Every member kept/),
  });
});

describe("a change across the restart", () => {
  test("fails as a loss when a key vanishes whose unanswered delete can no longer apply", () => {
    const finding = judgeCheck(vanished);
    expect(finding.outcome).toBe("failed");
    expect(finding.details).toEqual(
      ["n1", "n2", "n3"].map(
        (node) =>
          `${deleted[0]?.key} on ${node}: revision ${storedByKey.get(deleted[0]?.key ?? "")?.revision} before the restart, absent after it`,
      ),
    );
    expect(judgeCheck(vanished, "acknowledged-writes-kept").outcome).toBe("failed");
    expect(judge(vanished).measurements.writes.lost?.low).toBeGreaterThan(0);
  });

  test("fails when an old value returns", () => {
    const [old] = replaced;
    const back = afterRestart(healthy, (items) =>
      items.map((item) =>
        item.key === old?.key ? { ...item, valueHash: old?.valueHash ?? "", revision: old?.revision ?? "" } : item,
      ),
    );
    expect(judgeCheck(back).outcome).toBe("failed");
  });

  test("fails when only a key's revision differs", () => {
    const [first] = storedByKey.keys();
    const again = afterRestart(healthy, (items) =>
      items.map((item) =>
        item.key === first ? { ...item, revision: String(BigInt(item.revision ?? "") + 1n) } : item,
      ),
    );
    expect(judgeCheck(again).outcome).toBe("failed");
  });

  test("fails when a write after the recovery point survived until the restart", () => {
    const last = writes.findLast(
      (write) =>
        write.op === "put" &&
        write.outcome === "acknowledged" &&
        write.transaction === null &&
        write.sentAtMs < 10_000 &&
        byKey.get(write.key)?.length === 1,
    );

    const beyond = mapEntries(healthy, "recovery-point", (entry) => ({
      ...entry,
      revision: String(BigInt(last?.revision ?? 0) - 1n),
    }));
    const allowed = withSpec(beyond, {
      objectives: { rtoMs: 60_000, rpoMs: 1000 },
    });
    const lost = afterRestart(allowed, (items) => items.filter((item) => item.key !== last?.key));

    expect(judgeCheck(allowed, "loss-within-objective").outcome).toBe("passed");
    expect(judgeCheck(lost, "loss-within-objective").outcome).toBe("failed");
    expect(judgeCheck(lost, "acknowledged-writes-kept").details[0]).toMatch(
      /does not explain: n1 had kept it until the restart/,
    );
  });
});

describe("uncertain evidence", () => {
  test("is inconclusive when an unanswered write may have been applied late", () => {
    const late = afterRestart(neverEnded, (items) => items.filter((item) => item.key !== deleted[0]?.key));
    expect(judgeCheck(late)).toMatchObject({ outcome: "inconclusive", summary: expect.stringMatching(/applied late/) });
    expect(judgeCheck(late, "acknowledged-writes-kept").outcome).toBe("passed");
  });

  test("still fails when an applied write vanishes", () => {
    const put = replaced.at(-1);
    const gone = afterRestart(neverEnded, (items) => items.filter((item) => item.valueHash !== put?.valueHash));
    expect(judgeCheck(gone).outcome).toBe("failed");
  });

  test.each<readonly [string, Ledger, RegExp]>([
    [
      "a member was read in part only",
      mapEntries(healthy, "read-back-end", (entry) => (entry.node === "n2" ? { ...entry, complete: false } : entry)),
      /not known/,
    ],
    [
      "there was no second pass",
      without(healthy, "read-back-end", (entry) => entry.pass === "after-restart"),
      /not known/,
    ],
    [
      "the ledger is inconsistent",
      mapEntries(vanished, "workload-stopped", (entry) => ({ ...entry, sent: entry.sent + 1 })),
      /ledger is inconsistent/,
    ],
  ])("is inconclusive when %s", (_title, ledger, expectedText) => {
    expect(judgeCheck(ledger)).toMatchObject({ outcome: "inconclusive", summary: expect.stringMatching(expectedText) });
  });
});
