import fc from "fast-check";
import { expect, test } from "vitest";
import type { OperationEntry, ServiceProbeEntry } from "../ledger/index.ts";
import { serviceSpans, bucketWrites } from "./series.ts";

function write(scheduledAtMs: number, changes: Partial<OperationEntry> = {}): OperationEntry {
  return {
    kind: "operation",
    atMs: scheduledAtMs + 2,
    id: 0,
    transaction: null,
    client: "c1",
    node: "n1",
    op: "put",
    key: "k",
    valueHash: "h",
    scheduledAtMs,
    sentAtMs: scheduledAtMs,
    outcome: "acknowledged",
    revision: "1",
    reason: null,
    ...changes,
  };
}

const ALL = { fromMs: 0, toMs: Infinity, writesPerSecond: 100 };

test("every write is in exactly one bucket, and reads are in none", () => {
  const outcomes = fc.constantFrom("acknowledged", "refused", "unknown");
  const ops = fc.constantFrom("put", "delete", "get");
  const some = fc.array(fc.tuple(fc.double({ min: 0, max: 1e6, noNaN: true }), outcomes, ops));
  fc.assert(
    fc.property(some, (all) => {
      const buckets = bucketWrites(
        all.map(([atMs, outcome, op]) => write(atMs, { outcome, op })),
        ALL,
      );
      for (const name of ["acknowledged", "refused", "unknown"] as const) {
        const sum = buckets.reduce((total, one) => total + one[name], 0);
        expect(sum).toBe(all.filter(([, outcome, op]) => outcome === name && op !== "get").length);
      }
      for (const [index, one] of buckets.entries()) {
        expect(one.fromMs).toBeCloseTo(buckets[index - 1]?.toMs ?? one.fromMs, 6);
      }
    }),
  );
});

test("an even schedule is an even rate, to its last bucket", () => {
  const writes = Array.from({ length: 2345 }, (_, index) => write(500 + index * 10));
  for (const one of bucketWrites(writes, ALL)) {
    expect((one.acknowledged * 1000) / (one.toMs - one.fromMs)).toBeCloseTo(100, 6);
  }
});

test("latency counts from the scheduled instant, of acknowledged writes only", () => {
  const latencies = Array.from({ length: 100 }, (_, index) => index + 1);
  const writes = latencies.map((latencyMs) => write(10, { sentAtMs: 10.5, atMs: 10 + latencyMs }));
  const [bucket] = bucketWrites([...writes, write(10, { outcome: "unknown", atMs: 910 })], ALL);
  expect(bucket?.latencyMs).toEqual({ p50: 50, p99: 99, max: 100 });
});

test("a bucket without an answer has no latency, not zero", () => {
  const [bucket] = bucketWrites([write(0, { outcome: "refused" })], ALL);
  expect(bucket).toMatchObject({ latencyMs: null, refused: 1 });
});

test("without writes there is no series", () => {
  expect(bucketWrites([write(0, { op: "get" })], ALL)).toEqual([]);
  expect(bucketWrites([write(5)], { ...ALL, fromMs: 6 })).toEqual([]);
});

const GRID = { periodMs: 100, timeoutMs: 500 };
const WHOLE = { fromMs: 0, toMs: 1000 };

function probe(sentAtMs: number, ok: boolean): ServiceProbeEntry {
  return { kind: "service-probe", atMs: sentAtMs + 1, node: "n1", sentAtMs, ok, reason: ok ? null : "deadline" };
}

test("equal answers are one span, and a change begins where the probe was sent", () => {
  const probes = [0, 100, 200, 300, 400, 500, 600, 700, 800, 900].map((atMs) => probe(atMs, atMs < 300 || atMs >= 600));
  expect(serviceSpans(probes, GRID, WHOLE)).toEqual([
    { state: "up", fromMs: 0, toMs: 300 },
    { state: "down", fromMs: 300, toMs: 600 },
    { state: "up", fromMs: 600, toMs: 1000 },
  ]);
});

test("where no probe was sent, nothing is said to be up", () => {
  const spans = serviceSpans([probe(300, true), probe(700, true)], GRID, WHOLE);
  expect(spans.map(({ fromMs, state, toMs }) => [state, fromMs, toMs])).toEqual([
    ["not-probed", 0, 300],
    ["up", 300, 400],
    ["not-probed", 400, 700],
    ["up", 700, 800],
  ]);
  expect(serviceSpans([], GRID, WHOLE).map((one) => one.state)).toEqual(["not-probed"]);
});

test("every probe lies in a span of its own state, and spans neither overlap nor run backwards", () => {
  const some = fc.uniqueArray(fc.tuple(fc.integer({ min: 0, max: 1000 }), fc.boolean()), {
    selector: ([atMs]) => atMs,
  });
  fc.assert(
    fc.property(some, (all) => {
      const spans = serviceSpans(
        all.map(([atMs, ok]) => probe(atMs, ok)),
        GRID,
        WHOLE,
      );
      for (const [atMs, ok] of all) {
        expect(spans.find(({ fromMs, toMs }) => fromMs <= atMs && (atMs < toMs || toMs === 1000))?.state).toBe(
          ok ? "up" : "down",
        );
      }
      for (const [index, one] of spans.entries()) {
        expect(one.toMs).toBeGreaterThanOrEqual(one.fromMs);
        expect(one.fromMs).toBeGreaterThanOrEqual(spans[index - 1]?.toMs ?? 0);
      }
    }),
  );
});
