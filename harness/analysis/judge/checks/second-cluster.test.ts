/** Tests the check of a second cluster that the drill must leave alone. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { AT, withEntries, without } from "../../../../fixtures/builders/ledgers/build.ts";
import {
  mapSecondCluster,
  withoutSecondClusterEntries,
  twoClusterLedger,
} from "../../../../fixtures/builders/ledgers/second-cluster.ts";
import type { PerClusterEntry, Ledger, LedgerEntry, MemberStatus } from "../../../ledger/index.ts";
import { judge, lostKeysText, type Finding } from "../index.ts";

const baseline = twoClusterLedger();

const judgeSecondCluster = (ledger: Ledger): Finding => {
  const finding = judge(ledger).findings.find(({ checkId }) => checkId === "second-cluster-unharmed");
  if (finding === undefined) throw new Error("it was not judged");
  return finding;
};

/** Changes the second cluster's statuses from `fromMs` on. */
const withStatusesFrom = (fromMs: number, change: (status: MemberStatus) => MemberStatus): Ledger =>
  mapSecondCluster(baseline, (entry) =>
    entry.kind === "cluster-probe" && entry.sentAtMs >= fromMs
      ? { ...entry, statuses: entry.statuses.map(change) }
      : entry,
  );

/** Sets the result of the service probes through the matching nodes in a period. */
const withProbeResults = (ok: boolean | null, fromMs: number, untilMs: number, through = /./): Ledger =>
  mapSecondCluster(baseline, (entry) =>
    entry.kind === "service-probe" && entry.sentAtMs >= fromMs && entry.sentAtMs < untilMs && through.test(entry.node)
      ? { ...entry, ok, reason: ok === null ? "harness-stood-still" : "unavailable" }
      : entry,
  );

/** Removes the matching keys from the second cluster's read-backs. */
const withoutKeys = (matches: (key: string) => boolean): Ledger => {
  let left = 0;
  return mapSecondCluster(baseline, (entry): PerClusterEntry => {
    if (entry.kind === "read-back") {
      const items = entry.items.filter(({ key }) => !matches(key));
      left += items.length;
      return { ...entry, items };
    }
    if (entry.kind !== "read-back-end") return entry;

    const keys = left;
    left = 0;
    return { ...entry, keys };
  });
};

const isProbe = (entry: PerClusterEntry): boolean => entry.kind === "service-probe" || entry.kind === "cluster-probe";

test("passes for an untouched second cluster, and reports its measurements", () => {
  expect(judgeSecondCluster(baseline)).toMatchObject({ outcome: "passed" });
  expect(judgeSecondCluster(baseline).summary).toMatch(
    /^The cluster events was not affected: all \d+ acknowledged writes are present, /,
  );
  expect(judgeSecondCluster(baseline).summary).toMatch(/are present, .* more than \d+ ms\./);
  expect(judge(baseline).outcome).toBe("passed");
});

test.each<readonly [string, Ledger, string]>([
  ["every key is gone", withoutKeys(() => true), "acknowledged writes are lost but should have survived"],
  [
    "the cluster id changes",
    withStatusesFrom(AT.runbookEnded, (status) => ({ ...status, clusterId: "4711" })),
    "cluster ID or its members changed",
  ],
  [
    "a member was replaced at its address",
    withStatusesFrom(AT.runbookEnded, (status) => (status.node === "n2" ? { ...status, memberId: "4711" } : status)),
    "cluster ID or its members changed",
  ],
  [
    "the member list changes",
    withStatusesFrom(AT.runbookEnded, (status) => ({ ...status, members: status.members?.slice(1) ?? null })),
    "cluster ID or its members changed",
  ],
  [
    "the revision goes back",
    mapSecondCluster(baseline, (entry) =>
      entry.kind === "marker" || entry.kind === "read-back-end" ? { ...entry, revision: "7" } : entry,
    ),
    "revision rollback",
  ],
  ["an outage exceeds the limit", withProbeResults(false, 13_000, 14_300), "No member acknowledged a write for"],
  ["a member is failing at the end", withProbeResults(false, 18_000, Infinity, /n3/), "not healthy at the end"],
])("fails when %s", (_title, ledger, expectedText) => {
  const { details, outcome, summary } = judgeSecondCluster(ledger);
  expect(outcome).toBe("failed");
  expect(summary).toMatch(/^the cluster events was affected: /);
  expect([summary, ...details].join("\n")).toContain(expectedText);
});

test.each<readonly [string, Ledger]>([
  ["the second cluster is not recorded", without(baseline, "second-cluster")],
  [
    "no probe ran after the injection",
    withoutSecondClusterEntries(baseline, (entry) => isProbe(entry) && entry.atMs > AT.injecting),
  ],
  ["the probes have no result for longer than the limit", withProbeResults(null, 13_000, 14_300)],
  [
    "one member was not read back",
    withoutSecondClusterEntries(baseline, (entry) => entry.kind === "read-back-end" && entry.node === "n2"),
  ],
  [
    "the workload did not stop cleanly",
    withoutSecondClusterEntries(baseline, (entry) => entry.kind === "workload-stopped"),
  ],
  ["nothing was injected", without(baseline, "fault")],
])("is inconclusive when %s", (_title, ledger) => {
  expect(judgeSecondCluster(ledger)).toMatchObject({ outcome: "inconclusive" });
});

test.each<readonly [string, Ledger]>([
  ["an outage is within the limit", withProbeResults(false, 13_000, 13_800)],
  ["one member fails and recovers", withProbeResults(false, 13_000, 15_000, /n3/)],
])("passes when %s", (_title, ledger) => {
  expect(judgeSecondCluster(ledger)).toMatchObject({ outcome: "passed" });
});

test("is inconclusive if unhealthy before the fault, and excuses only outages after a harness error", () => {
  expect(judgeSecondCluster(withProbeResults(false, AT.injecting - 500, AT.injecting, /n3/)).outcome).toBe(
    "inconclusive",
  );

  const runError: LedgerEntry = {
    kind: "run-error",
    atMs: 14_000,
    outcome: "broken",
    phase: "run",
    message: "planted",
  };
  expect(judgeSecondCluster(withEntries(withProbeResults(false, 13_000, 14_300), [runError])).outcome).toBe(
    "inconclusive",
  );
  expect(
    judgeSecondCluster(
      withEntries(
        withoutKeys(() => true),
        [runError],
      ),
    ).outcome,
  ).toBe("failed");
});

test("reports how often the runbook started or stopped its processes", () => {
  const started: PerClusterEntry = {
    kind: "process",
    atMs: 15_000,
    event: "started",
    node: "n1",
    process: "etcd",
    pid: 9,
    actor: "runbook",
    command: ["etcd"],
    variables: [],
    exitCode: null,
    signal: null,
  };

  const line: LedgerEntry = { kind: "second-cluster", atMs: 15_000, cluster: "events", entry: started };
  expect(
    judgeSecondCluster(
      withEntries(
        withoutKeys(() => true),
        [line],
      ),
    ).details,
  ).toContain("the runbook started or stopped its processes 1 time");
});

test("lists its lost writes in lost-keys.txt under the cluster's name", () => {
  const lines = lostKeysText(withoutKeys(() => true)).split("\n");
  expect(lines.length).toBeGreaterThan(2);
  expect(lines.filter((line) => line !== "" && !line.startsWith("events: drillbook/key/"))).toEqual([]);
  expect(lostKeysText(baseline)).toBe("");
});

test("judges the two clusters independently", () => {
  const others = (ledger: Ledger): readonly Finding[] =>
    judge(ledger).findings.filter(({ checkId }) => checkId !== "second-cluster-unharmed");
  expect(others(withoutKeys(() => true))).toEqual(others(baseline));
  expect(judgeSecondCluster(without(without(baseline, "step"), "runbook"))).toEqual(judgeSecondCluster(baseline));
});

test("does not fail when writes lose their replies", () => {
  const ids = baseline.entries.flatMap((entry) =>
    entry.kind === "second-cluster" && entry.entry.kind === "operation" && entry.entry.op !== "get"
      ? [entry.entry.id]
      : [],
  );
  fc.assert(
    fc.property(fc.subarray(ids, { maxLength: 20 }), (some) => {
      const lost = new Set(some);
      const ledger = mapSecondCluster(baseline, (entry) =>
        entry.kind === "operation" && lost.has(entry.id) && entry.transaction === null
          ? { ...entry, outcome: "unknown", revision: null, reason: "deadline" }
          : entry,
      );
      expect(judgeSecondCluster(ledger).outcome).not.toBe("failed");
    }),
    { numRuns: 20 },
  );
});
