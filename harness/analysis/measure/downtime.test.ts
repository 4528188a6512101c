import { expect, test } from "vitest";
import { entriesOf, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { applicationWritesOf, measureDowntime } from "./downtime.ts";

/** One probe a second: `+` is served, and `-` is not. */
function probesOf(pattern: string) {
  return pattern.split("").map((sign, second) => ({ sentAtMs: 1000 * second, atMs: 1000 * second, ok: sign === "+" }));
}

function requests(pattern: string): LedgerEntry[] {
  return probesOf(pattern).map((probe) => ({ kind: "application-probe", ...probe }));
}

function writes(node: string, pattern: string): LedgerEntry[] {
  return probesOf(pattern).map((probe) => ({ kind: "service-probe", node, reason: null, ...probe }));
}

const LEDGER = healthyLedger();
const INJECTION = entriesOf(LEDGER, "fault").find(({ event }) => event === "injecting") ?? expect.unreachable();

const measureWithFaultAt = (atMs: number, entries: LedgerEntry[]) =>
  measureDowntime({ ...LEDGER, entries: [{ ...INJECTION, atMs }, ...entries] });
const measure = (...entries: LedgerEntry[][]) => measureWithFaultAt(0, entries.flat());

test.for([
  { pattern: "++++", totalMs: 0, isOngoing: false },
  { pattern: "+--+-+", totalMs: 3000, isOngoing: false },
  { pattern: "+---", totalMs: 2000, isOngoing: true },
])("adds up the outages of $pattern, in whatever order the replies came", ({ pattern, ...downtime }) => {
  expect(measure(requests(pattern).toReversed())?.application).toEqual(downtime);
});

test.for([
  { faultAtMs: 4000, beforeFaultMs: 2000, totalMs: 1000 },
  { faultAtMs: 1500, beforeFaultMs: 500, totalMs: 2500 },
])("separates the downtime before a fault at $faultAtMs ms", ({ faultAtMs, ...durations }) => {
  expect(measureWithFaultAt(faultAtMs, requests("+--++-+"))?.application).toEqual({ ...durations, isOngoing: false });
});

test("counts downtime until the first successful response arrives", () => {
  const slow = { kind: "application-probe", sentAtMs: 2000, atMs: 3900, ok: true } as const;
  const quick = { ...slow, sentAtMs: 3000, atMs: 3200 };

  expect(measure(requests("+-"), [slow, quick])?.application.totalMs).toBe(2200);
});

test("counts the control plane as down only while no API server takes writes", () => {
  const downtime = measure(requests("+++++"), writes("a", "+----"), writes("b", "++-++"));

  expect(downtime?.controlPlane).toEqual({ totalMs: 1000, isOngoing: false });
});

test("leaves out the reboot after the last request", () => {
  expect(measure(requests("++"), writes("a", "++--+"))?.controlPlane.totalMs).toBe(0);
});

test("ignores a request that failed while the harness stood still", () => {
  const stall = { kind: "loop-lag", loop: "drill", sinceMs: 0, atMs: 2000, maxLagMs: 1900 } as const;

  expect(measure(requests("+-+"), [stall])?.application.totalMs).toBe(0);
});

test("counts a failed request if the harness stood still at another time", () => {
  const stall = { kind: "loop-lag", loop: "drill", sinceMs: 2500, atMs: 4500, maxLagMs: 1900 } as const;

  expect(measure(requests("+-+"), [stall])?.application.totalMs).toBe(1000);
});

test("counts a failed request during a stall that is too short to explain it", () => {
  const stall = { kind: "loop-lag", loop: "drill", sinceMs: 0, atMs: 2000, maxLagMs: 1000 } as const;

  expect(measure(requests("+-+"), [stall])?.application.totalMs).toBe(1000);
});

test("does not end an outage with a failure that arrives before the first success", () => {
  const slowSuccess = { kind: "application-probe", sentAtMs: 2000, atMs: 3900, ok: true } as const;
  const quickFailure = { ...slowSuccess, sentAtMs: 2500, atMs: 2600, ok: false };

  expect(measure(requests("+-"), [slowSuccess, quickFailure])?.application.totalMs).toBe(2900);
});

test("counts the control plane's outage from the first request to the last", () => {
  const fromSecondOne = requests("++++").slice(1);

  expect(measure(fromSecondOne, writes("a", "----"))?.controlPlane).toEqual({ totalMs: 2000, isOngoing: true });
});

test("ignores a write to the control plane that gave no result", () => {
  const unknown = { kind: "service-probe", node: "a", reason: null, sentAtMs: 500, atMs: 500, ok: null } as const;

  expect(measure(requests("++"), writes("a", "++"), [unknown])?.controlPlane.totalMs).toBe(0);
});

test.for([
  { phase: "rolling-restart", results: [true, false] },
  { phase: "read-back", results: [true, false, false] },
] as const)("ends the application's writes only at the reboot, if the last phase is $phase", ({ phase, results }) => {
  const applicationWrites = probesOf("+--").map(({ ok, ...times }, number): LedgerEntry => {
    return { kind: "application-write", ...times, number, outcome: ok ? "acknowledged" : "unknown", error: null };
  });
  const entries: LedgerEntry[] = [{ kind: "phase", atMs: 2000, phase }, ...applicationWrites];

  expect(applicationWritesOf({ ...LEDGER, entries }).map(({ ok }) => ok)).toEqual(results);
});

test("measures nothing without an application", () => {
  expect(measureDowntime(LEDGER)).toBeUndefined();
});
