import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { AT, cutAt, healthyLedger, without } from "../../../fixtures/builders/ledgers/build.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { measureRecovery, timeSpent } from "./index.ts";

const healthy = healthyLedger();
const { spec } = healthy.header;
const ALERTED_AFTER_MS = spec.detection.kind === "none" ? 0 : spec.detection.unavailableForMs;
const spentOf = (ledger: typeof healthy): ReturnType<typeof timeSpent> =>
  timeSpent(ledger.entries, ledger.header.spec, measureRecovery(ledger).timeline);
const lastOf = (entries: readonly LedgerEntry[]): number => Math.max(0, ...entries.map(({ atMs }) => atMs));
const sum = ({ runbook, cluster, waits, harness }: ReturnType<typeof timeSpent>): number =>
  Math.round((runbook + cluster + waits + harness) * 1000) / 1000;

describe("timeSpent", () => {
  test("breaks down a healthy drill", () => {
    const spent = spentOf(healthy);
    const steps = healthy.entries.filter((entry) => entry.kind === "step");
    expect(spent.runbook).toBe(steps.reduce((ms, { startMs, endMs }) => ms + ((endMs ?? 0) - (startMs ?? 0)), 0));

    // The warm-up, the alert's delay (capped by its phase), the wait for watches, and two holds.
    const warmUp = AT.injecting - 105 - (AT.workload - 10);
    expect(spent.waits).toBeCloseTo(
      warmUp +
        Math.min(ALERTED_AFTER_MS, AT.runbookStarted - 5 - AT.injected) +
        (AT.rollingRestart - AT.watches) +
        2 * spec.holdForMs,
    );
    expect(sum(spent)).toBe(lastOf(healthy.entries));
  });

  test("counts no hold when the cluster never becomes steady", () => {
    const spent = spentOf(without(healthy, "service-probe"));
    const held = spentOf(healthy);
    expect(held.waits - spent.waits).toBeCloseTo(spec.holdForMs);
    expect(spent.cluster - held.cluster).toBeCloseTo(spec.holdForMs);
  });

  test("returns zeros for an empty ledger", () => {
    expect(timeSpent([], spec, { faultEndedAtMs: null, steadyAgainSinceMs: null })).toEqual({
      runbook: 0,
      cluster: 0,
      waits: 0,
      harness: 0,
    });
  });

  test("returns non-negative parts that add up, wherever the ledger is cut", () => {
    fc.assert(
      fc.property(fc.double({ min: 0, max: AT.residue, noNaN: true }), (atMs) => {
        const cut = cutAt(healthy, atMs);
        const spent = spentOf(cut);
        expect(sum(spent)).toBeCloseTo(lastOf(cut.entries), 2);
        expect(Math.min(...Object.values(spent))).toBeGreaterThanOrEqual(0);
      }),
    );
  });
});
