import { describe, expect, test } from "vitest";
import { entriesOf, healthyLedger, NODES } from "../../../fixtures/builders/ledgers/build.ts";
import type { ClusterProbeEntry, ListedMember, MemberStatus } from "../../ledger/index.ts";
import { clusterProblems, hashesAreComparable, missingFields } from "./cluster.ts";

const expected = { unsupported: {} as const, nodes: NODES, voters: 3, hostOf: (node: string) => node };
const good = entriesOf(healthyLedger(), "cluster-probe")[0] as ClusterProbeEntry;

/** The good probe with one node's view changed. */
function withStatus(node: string, change: Partial<MemberStatus>): ClusterProbeEntry {
  return {
    ...good,
    statuses: good.statuses.map((status) => (status.node === node ? { ...status, ...change } : status)),
  };
}

/** The good probe with the list of one node changed. */
function withList(
  nodes: readonly string[],
  change: (list: readonly ListedMember[]) => readonly ListedMember[],
): ClusterProbeEntry {
  return {
    ...good,
    statuses: good.statuses.map((status) =>
      nodes.includes(status.node) ? { ...status, members: change(status.members ?? []) } : status,
    ),
  };
}

const firstChanged =
  (change: Partial<ListedMember>) =>
  (list: readonly ListedMember[]): readonly ListedMember[] =>
    list.map((member, index) => (index === 0 ? { ...member, ...change } : member));

const hash = (revision: string, compactRevision: string, value: string): Partial<MemberStatus> => ({
  stateHash: { revision, compactRevision, hash: value },
});
const own = good.statuses[0]?.stateHash;

describe("clusterProblems", () => {
  test("finds none in a healthy cluster", () => expect(clusterProblems(good, expected)).toEqual([]));

  const unhealthyProbes: readonly (readonly [string, ClusterProbeEntry, RegExp])[] = [
    [
      "a node that does not answer",
      withStatus("n2", { answered: false, reason: "refused" }),
      /^n2 does not answer: refused$/,
    ],
    ["a node that was not asked", { ...good, statuses: good.statuses.slice(1) }, /^n1 does not answer$/],
    ["no status at all", { ...good, statuses: [] }, /n1 does not answer/],
    ["another cluster id", withStatus("n2", { clusterId: "2" }), /different cluster ids/],
    ["no leader", withStatus("n3", { leaderId: null }), /n3 has no leader/],
    ["another leader", withStatus("n3", { leaderId: "12" }), /different leaders/],
    ["alarms", withStatus("n1", { alarms: ["NOSPACE"] }), /n1 has alarms: NOSPACE/],
    ["an own id that is not in the list", withStatus("n1", { memberId: "99" }), /n1 is not in its own member list/],
    ["two nodes that are one member", withStatus("n2", { memberId: "11" }), /two nodes report the same member id/],
    ["a member too few everywhere", withList(NODES, (list) => list.slice(0, 2)), /lists 2 members, not 3/],
    ["a member too few on one node", withList(["n3"], (list) => list.slice(0, 2)), /different member lists/],
    ["another name on one node", withList(["n3"], firstChanged({ name: "other" })), /different member lists/],
    [
      "another peer URL on one node",
      withList(["n3"], firstChanged({ peerUrls: ["https://127.0.0.9:1"] })),
      /different member lists/,
    ],
    ["another client URL on one node", withList(["n3"], firstChanged({ clientUrls: [] })), /different member lists/],
    ["a learner", withList(NODES, firstChanged({ isLearner: true })), /lists 1 learner/],
    ["a member that never started", withList(NODES, firstChanged({ name: "" })), /never started/],
    ["one member twice", withList(NODES, firstChanged({ memberId: "12" })), /the same member id twice/],
    [
      "a leader that is not listed",
      { ...good, statuses: good.statuses.map((status) => ({ ...status, leaderId: "77" })) },
      /not in its member list/,
    ],
    ["hashes that differ", withStatus("n2", hash(own?.revision ?? "", "0", "other")), /hold different data/],
  ];
  test.each(unhealthyProbes)("reports a problem: %s", (_what, probe, message) =>
    expect(clusterProblems(probe, expected).join("\n")).toMatch(message),
  );

  test.each<readonly [string, Partial<MemberStatus>, string]>([
    ["cluster id", { clusterId: null }, "its cluster id"],
    ["cluster id and leader", { clusterId: null, leaderId: null }, "its cluster id"],
    ["own id", { memberId: null }, "its own id"],
    ["alarms", { alarms: null }, "its alarms"],
    ["list", { members: null }, "its member list"],
  ])("lists an unreported %s as missing, not as a problem", (_what, change, what) => {
    expect(clusterProblems(withStatus("n2", change), expected)).toEqual([]);
    expect(missingFields(withStatus("n2", change), expected)).toEqual([`n2 does not report ${what}`]);
    expect(missingFields(withStatus("n2", { ...change, answered: false }), expected)).toEqual([]);
    expect(missingFields(withStatus("n2", change), { ...expected, nodes: ["n1"] })).toEqual([]);
  });

  test("ignores the order of a member list", () => {
    expect(
      clusterProblems(
        withList(["n2"], (list) => list.toReversed()),
        expected,
      ),
    ).toEqual([]);
  });

  test("treats a missing hash or one of another revision as not comparable", () => {
    for (const probe of [
      withStatus("n2", { stateHash: null }),
      withStatus("n2", hash("1", "0", "other")),
      withStatus("n2", hash(own?.revision ?? "", "1", "other")),
    ]) {
      expect(clusterProblems(probe, expected)).toEqual([]);
      expect(hashesAreComparable(probe, NODES)).toBe(false);
    }

    expect(hashesAreComparable(good, NODES)).toBe(true);
    expect(hashesAreComparable({ ...good, statuses: [] }, NODES)).toBe(false);
  });

  test("reports two different hashes even when the third member has none", () => {
    const probe = withStatus("n2", hash(own?.revision ?? "", "0", "other"));
    const statuses = probe.statuses.map((status) => (status.node === "n3" ? { ...status, stateHash: null } : status));
    expect(clusterProblems({ ...probe, statuses }, expected).join()).toMatch(/different data/);
  });
});
