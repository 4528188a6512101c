import { expect, test } from "vitest";
import { healthyStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import type { ClusterProbeEntry, ListedMember, MemberStatus } from "../../ledger/index.ts";
import { authenticationChange, clusterChangesBetween, leaderIn } from "./cluster-differences.ts";

const ON = { isEnabled: true, revision: "5" };
const OFF = { isEnabled: false, revision: "6" };

test.for([
  { event: "it is switched off", before: ON, after: OFF, change: "removed" },
  { event: "it is switched on", before: OFF, after: ON, change: "added" },
  { event: "a user or a role changes", before: ON, after: { ...ON, revision: "6" }, change: "changed" },
  { event: "nothing happens", before: ON, after: ON, change: undefined },
])("names the change of authentication $change when $event", ({ after, before, change }) => {
  expect(authenticationChange(before, after)).toBe(change);
});

const MEMBER: ListedMember = { name: "n1", memberId: "1", peerUrls: ["old"], clientUrls: [], isLearner: false };
const LEADER: MemberStatus = { ...healthyStatus("n1"), memberId: "1", leaderId: "1", members: [MEMBER], alarms: [] };

test.for<[string, Partial<MemberStatus>, string[]]>([
  ["nothing happens", {}, []],
  ["a member is replaced", { members: [{ ...MEMBER, memberId: "2" }] }, ["member removed", "member added"]],
  ["a member gets another peer URL", { members: [{ ...MEMBER, peerUrls: ["new"] }] }, ["member changed"]],
  ["a member becomes a learner", { members: [{ ...MEMBER, isLearner: true }] }, ["member changed"]],
  ["an alarm is raised", { alarms: ["NOSPACE"] }, ["alarm added"]],
])("lists the cluster's changes when %s", ([, fields, expected]) => {
  const changes = clusterChangesBetween(LEADER, { ...LEADER, ...fields });

  expect(changes.map(({ change, subject }) => `${subject} ${change}`)).toEqual(expected);
});

test("lists an alarm that was disarmed", () => {
  expect(clusterChangesBetween({ ...LEADER, alarms: ["NOSPACE"] }, LEADER)).toEqual([
    { subject: "alarm", change: "removed", name: "NOSPACE" },
  ]);
});

test.for<[string, Partial<MemberStatus>]>([
  ["follows another member", { leaderId: "2" }],
  ["has not answered", { leaderId: null, memberId: null }],
  ["has not listed the members", { members: null }],
])("does not take a member that %s for the leader", ([, fields]) => {
  const statuses: readonly MemberStatus[] = [{ ...LEADER, ...fields }, LEADER];

  expect(leaderIn({ statuses } as ClusterProbeEntry)).toBe(LEADER);
});
