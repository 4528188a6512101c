import { describe, expect, test } from "vitest";
import { entriesOf, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { peerUrl } from "../../../fixtures/builders/ledgers/header.ts";
import type { ClusterProbeEntry, DrillSpec, LedgerEntry } from "../../ledger/index.ts";
import { alertRule } from "./alert.ts";

const NODES = ["n1", "n2", "n3"];
const NODE_INFOS = NODES.map((node) => ({ node, peerUrl: peerUrl(node), initialRole: "member" as const }));
const GOOD = entriesOf(healthyLedger(), "cluster-probe")[0] as ClusterProbeEntry;

const service = (node: string, sentAtMs: number, ok: boolean | null): LedgerEntry => ({
  kind: "service-probe",
  atMs: sentAtMs + (ok === true ? 2 : 300),
  node,
  sentAtMs,
  ok,
  reason: ok === true ? null : "deadline",
});

/** The scheduled probes in [0, toMs), in the order of their replies. */
function probes(toMs: number, ok: (node: string, atMs: number) => boolean | null): readonly LedgerEntry[] {
  const entries: LedgerEntry[] = [];
  for (let at = 0; at < toMs; at += 100) for (const node of NODES) entries.push(service(node, at, ok(node, at)));
  for (let at = 0; at < toMs; at += 250) entries.push({ ...GOOD, atMs: at + 5, sentAtMs: at });
  return entries.sort((a, b) => a.atMs - b.atMs);
}

function firedAt(detection: DrillSpec["detection"], entries: readonly LedgerEntry[]): number | null {
  const spec = {
    store: { unsupported: {} },
    steadyState: { voters: 3 },
    holdForMs: 1000,
    serviceProbe: { periodMs: 100, timeoutMs: 300 },
    clusterProbe: { periodMs: 250, timeoutMs: 400 },
    detection,
  };

  const rule = alertRule(spec, NODE_INFOS, { notBeforeMs: 0 });
  for (const entry of entries) rule.observe(entry);
  return rule.firedAtMs();
}

const OUTAGE: DrillSpec["detection"] = { kind: "no-member-serves", unavailableForMs: 1000 };
const UNSTEADY: DrillSpec["detection"] = { kind: "not-steady", unavailableForMs: 1000 };

describe("no-member-serves", () => {
  test("fires after no member has served for the delay, and not while one serves", () => {
    expect(
      firedAt(
        OUTAGE,
        probes(3000, (_, at) => at < 500),
      ),
    ).toBe(1500);
    expect(
      firedAt(
        OUTAGE,
        probes(3000, (node, at) => at < 500 || node === "n3"),
      ),
    ).toBeNull();
  });

  test("ignores probes with an unknown result", () => {
    expect(
      firedAt(
        OUTAGE,
        probes(3000, () => null),
      ),
    ).toBeNull();
  });
});

describe("not-steady", () => {
  test("fires when a single member fails, counting from its first recorded failure", () => {
    expect(
      firedAt(
        UNSTEADY,
        probes(3000, (node, at) => node !== "n2" || at < 500),
      ),
    ).toBe(1800);
  });

  test("does not fire when the cluster is healthy between failures", () => {
    expect(
      firedAt(
        UNSTEADY,
        probes(5000, (node, at) => node !== "n2" || at % 1000 < 300),
      ),
    ).toBeNull();
  });

  test("fires when the outages of two members overlap", () => {
    const ok = (node: string, at: number): boolean => {
      if (node === "n2") return at < 500 || at > 1200;
      return node !== "n3" || at < 1000;
    };
    expect(firedAt(UNSTEADY, probes(3000, ok))).toBe(1800);
  });

  test("does not fire for missing probes or unknown results", () => {
    const probeEntries = probes(3000, (node, at) => (node === "n2" && at >= 500 ? null : true));
    expect(firedAt(UNSTEADY, probeEntries)).toBeNull();
    const silent = probeEntries.filter((entry) => !(entry.kind === "service-probe" && entry.ok === null));
    expect(firedAt(UNSTEADY, silent)).toBeNull();
  });

  test("fires when a cluster probe shows an alarm", () => {
    const entries = probes(3000, () => true).map((entry) =>
      entry.kind === "cluster-probe" && entry.sentAtMs >= 500
        ? { ...entry, statuses: entry.statuses.map((status) => ({ ...status, alarms: ["NOSPACE"] })) }
        : entry,
    );
    expect(firedAt(UNSTEADY, entries)).toBe(1505);
  });
});

test("never fires when the drill has no detection", () => {
  expect(
    firedAt(
      { kind: "none", reason: "maintenance" },
      probes(3000, () => false),
    ),
  ).toBeNull();
});
