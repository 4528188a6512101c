/** Tests the lower and upper bounds on lost writes. */
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  withReadBackKeys,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import type { Ledger, OperationEntry } from "../../../ledger/index.ts";
import { judge, type WriteTotals } from "../index.ts";
import type { WriteEntry } from "./key-histories.ts";
import { lossRanges, lostTimeMs, type MissingWrites } from "./loss-ranges.ts";

const BOTH = { guaranteed: true, afterRecoveryPoint: true };

/** Builds a put with its send and end times. It gets its own key unless `changes` names one. */
const write = (id: number, sentAtMs: number, atMs: number, changes: Partial<WriteEntry> = {}): WriteEntry => ({
  kind: "operation",
  transaction: null,
  client: "c1",
  node: "n1",
  op: "put",
  key: `k${id}`,
  id,
  atMs,
  sentAtMs,
  scheduledAtMs: sentAtMs,
  valueHash: `v${id}`,
  outcome: "unknown",
  revision: null,
  reason: "deadline",
  ...changes,
});
const lost = (entry: WriteEntry, afterRecoveryPoint = false): MissingWrites["lost"][number] => ({
  write: { ...entry, outcome: "acknowledged", revision: "5" },
  missingOn: [{ node: "n1", pass: "after-convergence" }],
  afterRecoveryPoint,
  rollbackProblem: null,
});
const ranges = (missing: Partial<MissingWrites>) =>
  lossRanges({ lost: [], unknown: [], sidesOf: () => BOTH, isPointKnown: true, ...missing });

describe("lossRanges", () => {
  test("returns zero when no write is missing", () => {
    const none = { low: 0, high: 0 };
    const all = { lost: none, lostGuaranteed: none, lostAfterRecoveryPoint: none, lostKeys: none };
    expect(ranges({})).toEqual(all);
    expect(ranges({ isPointKnown: false })).toEqual(all);
  });

  test("counts acknowledged writes in both bounds, and unanswered writes only in the upper one", () => {
    const missing = {
      lost: [lost(write(1, 10, 12)), lost(write(2, 20, 22), true), lost(write(3, 30, 32, { key: "k2" }), true)],
      unknown: [write(4, 40, 540, { key: "k2" }), write(5, 50, 550)],
    };

    expect(ranges(missing)).toEqual({
      lost: { low: 3, high: 5 },
      lostGuaranteed: { low: 1, high: 3 },
      lostAfterRecoveryPoint: { low: 2, high: 4 },
      lostKeys: { low: 2, high: 3 },
    });
  });

  test("does not split proven losses when the recovery point is unknown", () => {
    const unparted = ranges({ lost: [lost(write(1, 10, 12))], isPointKnown: false });
    expect(unparted).toMatchObject({ lost: { low: 1, high: 1 }, lostGuaranteed: null, lostAfterRecoveryPoint: null });
    const open = ranges({ unknown: [write(1, 10, 12)], isPointKnown: false });
    expect(open).toMatchObject({ lostGuaranteed: { low: 0, high: 1 }, lostAfterRecoveryPoint: { low: 0, high: 1 } });
  });
});

describe("lostTimeMs", () => {
  const at = (atMs: number, key: string): MissingWrites["lost"][number] => lost(write(atMs, atMs - 2, atMs, { key }));

  test.each<readonly [string, MissingWrites["lost"], number]>([
    ["returns 0 when nothing is lost", [], 0],
    ["measures from the oldest lost write", [at(400, "a"), at(700, "b"), at(900, "c")], 600],
    ["ignores a write that was overwritten", [at(400, "a"), at(700, "b"), at(900, "a")], 300],
    ["extends to the last lost write after the injection", [at(900, "a"), at(1500, "b")], 600],
    ["returns at least 1 for any loss", [at(1500, "a")], 1],
  ])("%s", (_title, missing, timeMs) => {
    expect(lostTimeMs(missing, 1000, [])).toBe(timeMs);
  });

  test.for([
    { fromMs: 500, atMs: 900, timeMs: 200 },
    { fromMs: 100, atMs: 500, timeMs: 500 },
    { fromMs: 100, atMs: 300, timeMs: 600 },
  ])("leaves out what Drillbook's reading from $fromMs to $atMs has added", ({ atMs, fromMs, timeMs }) => {
    expect(lostTimeMs([at(400, "a")], 1000, [{ kind: "inspection", fromMs, atMs }])).toBe(timeMs);
  });
});

describe("the write totals", () => {
  const healthy = healthyLedger();
  const writes = entriesOf(healthy, "operation").filter((operation) => operation.op !== "get");
  const audit = (ledger: Ledger): WriteTotals => judge(ledger).measurements.writes;
  const isSolePut = (operation: OperationEntry): boolean =>
    operation.op === "put" &&
    operation.transaction === null &&
    writes.every((other) => other === operation || other.key !== operation.key);

  /** Removes a put from the read-backs and records it as unanswered, so it may never have been applied. */
  const withMissingUnansweredPut = (operation: OperationEntry): Ledger =>
    mapEntries(
      withReadBackKeys(healthy, (items) => items.filter((item) => item.key !== operation.key)),
      "operation",
      (entry) =>
        entry.id === operation.id ? { ...entry, outcome: "unknown", revision: null, reason: "deadline" } : entry,
    );
  const point = entriesOf(healthy, "recovery-point")[0]?.revision ?? "0";

  const acknowledged = writes.filter((operation) => operation.outcome === "acknowledged" && isSolePut(operation));
  const early = acknowledged.find((entry) => entry.atMs < AT.injecting) as OperationEntry;
  const late = acknowledged.find((entry) => entry.sentAtMs > AT.runbookEnded) as OperationEntry;

  test("count only unanswered writes as missing in the healthy ledger", () => {
    const { lost: all, lostKeys, unknownLost } = audit(healthy);
    expect(all).toEqual({ low: 0, high: unknownLost });
    expect(unknownLost).toBeGreaterThan(10);
    expect(lostKeys?.low).toBe(0);
    expect(judge(healthy).outcome).toBe("passed");
  });

  test.each([
    ["before the recovery point on both sides of it", early, 1, 1],
    ["after the runbook only as guaranteed", late, 1, 0],
  ] as const)("count a missing unanswered write from %s", (_title, entry, guaranteed, after) => {
    const before = audit(healthy);
    const now = audit(withMissingUnansweredPut(entry));
    const more = (field: "lost" | "lostGuaranteed" | "lostAfterRecoveryPoint"): number =>
      (now[field]?.high ?? 0) - (before[field]?.high ?? 0);
    expect([more("lost"), more("lostGuaranteed"), more("lostAfterRecoveryPoint")]).toEqual([1, guaranteed, after]);
    expect([now.lost?.low, now.lostGuaranteed?.low, now.lostAfterRecoveryPoint?.low]).toEqual([0, 0, 0]);
  });

  test("count an unanswered write as after the recovery point once the store had passed it", () => {
    const passed = acknowledged.filter((entry) => entry.atMs < AT.injecting);
    const beyond = passed.at(0) as OperationEntry;
    const sentLater = passed.at(-1) as OperationEntry;
    const revision = String(BigInt(beyond.revision ?? "0") - 1n);
    const moved = (ledger: Ledger): Ledger => mapEntries(ledger, "recovery-point", (entry) => ({ ...entry, revision }));
    const before = audit(moved(healthy));
    const now = audit(moved(withMissingUnansweredPut(sentLater)));

    expect((now.lostGuaranteed?.high ?? 0) - (before.lostGuaranteed?.high ?? 0)).toBe(0);
    expect((now.lostAfterRecoveryPoint?.high ?? 0) - (before.lostAfterRecoveryPoint?.high ?? 0)).toBe(1);
    expect(BigInt(revision)).toBeLessThan(BigInt(point));
  });

  test("are compared with the RPO by their lower bound", () => {
    const result = judge(withMissingUnansweredPut(early));
    expect(result.outcome).toBe("passed");
    expect(result.objectives[1]).toEqual({ id: "rpo", limit: 0, measured: 0, met: true });

    const lossy = judge(withReadBackKeys(healthy, (items) => items.filter((item) => item.key !== early.key)));
    expect(lossy.objectives[1]).toMatchObject({ measured: AT.injecting - early.atMs, met: false });
    expect(lossy.measurements.writes.lost?.low).toBe(1);

    const allowing = withSpec(withMissingUnansweredPut(early), {
      objectives: { ...healthy.header.spec.objectives, rpoMs: 1000 },
    });

    expect(judge(without(allowing, "recovery-point")).objectives[1]?.met).toBeNull();
  });
});
