import { describe, expect, test } from "vitest";
import { mapEntries, healthyLedger, NODES, without } from "../../../fixtures/builders/ledgers/build.ts";
import { HARNESS_STALLED } from "../../ledger/index.ts";
import { longestProbeGapMs } from "./index.ts";

const healthy = healthyLedger();
const span = { nodes: NODES, fromMs: 18_000, untilMs: 20_000 };
const longestGap = (ledger = healthy): unknown => longestProbeGapMs(ledger.entries, ledger.header.spec, span);

describe("longestProbeGapMs", () => {
  test("finds no gap when every probe was sent", () => expect(longestGap()).toBe(0));

  test("returns the longest gap of any stream, minus its period", () => {
    const gap = without(
      healthy,
      "service-probe",
      (probe) => probe.node === "n2" && probe.sentAtMs > 18_500 && probe.sentAtMs < 19_000,
    );
    expect(longestGap(gap)).toBe(400);

    const clusterProbeGap = without(
      gap,
      "cluster-probe",
      (probe) => probe.sentAtMs > 18_100 && probe.sentAtMs < 19_900,
    );
    expect(longestGap(clusterProbeGap)).toBe(1500);
  });

  test("counts the whole span when a node has no probes", () => {
    expect(longestGap(without(healthy, "service-probe", (probe) => probe.node === "n3"))).toBe(1900);
  });

  test("counts inconclusive probes as missing", () => {
    const stalled = mapEntries(healthy, "service-probe", (probe) =>
      probe.node === "n1" && probe.sentAtMs === 19_000 ? { ...probe, ok: null, reason: HARNESS_STALLED } : probe,
    );
    expect(longestGap(stalled)).toBe(100);
  });
});
