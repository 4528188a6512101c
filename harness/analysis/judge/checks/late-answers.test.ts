/** Only a stall of the probe loop excuses a probe that is answered after its timeout. */
import { expect, test } from "vitest";
import { mapEntries, healthyLedger, withEntries, without } from "../../../../fixtures/builders/ledgers/build.ts";
import type { Ledger } from "../../../ledger/index.ts";
import { judge } from "../judge.ts";

const healthy = healthyLedger();
const { periodMs, timeoutMs } = healthy.header.spec.serviceProbe;
/** Within the second that the loop-lag entry of 15,000 ms is about. */
const SENT_AT_MS = 14_990 - timeoutMs - periodMs - 40;

/** A probe of n1 that is answered so much after its time-out. */
function withLateReply(lateMs: number, ledger: Ledger): Ledger {
  const atMs = SENT_AT_MS + timeoutMs + lateMs;
  return withEntries(ledger, [
    { kind: "service-probe", atMs, node: "n1", sentAtMs: SENT_AT_MS, ok: true, reason: null },
  ]);
}

const withStall = (loop: "drill" | "probes", maxLagMs: number): Ledger =>
  mapEntries(healthy, "loop-lag", (entry) =>
    entry.loop === loop && entry.atMs === 15_000 ? { ...entry, maxLagMs } : entry,
  );

test.each<[why: string, outcome: string, ledger: Ledger]>([
  ["by one period", "passed", withLateReply(periodMs, healthy)],
  ["without a stall", "inconclusive", withLateReply(periodMs + 10, healthy)],
  ["by less than one stall of the probe loop", "passed", withLateReply(periodMs + 10, withStall("probes", 30))],
  ["by less than two stalls of the probe loop", "passed", withLateReply(periodMs + 40, withStall("probes", 22))],
  ["by more than two stalls of the probe loop", "inconclusive", withLateReply(periodMs + 40, withStall("probes", 18))],
  ["while another loop stalled", "inconclusive", withLateReply(periodMs + 10, withStall("drill", 30))],
  [
    "while the probe loop was not measured",
    "inconclusive",
    withLateReply(
      periodMs + 10,
      without(healthy, "loop-lag", (entry) => entry.loop === "probes"),
    ),
  ],
])("judges a reply that is late %s as %s", (_why, outcome, ledger) => {
  const finding = judge(ledger).findings.find(({ checkId }) => checkId === "timing-reliable");
  expect(finding?.outcome).toBe(outcome);
  if (outcome !== "passed") expect(finding?.summary).toMatch(/was retried, or its timeout is not enforced/);
});
