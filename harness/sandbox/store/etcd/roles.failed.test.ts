import { describe, expect, test } from "vitest";
import type { MemberStatus } from "../../../ledger/index.ts";
import { healthyStatus, unreachableStatus } from "../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { failedAndHealthy, leaderAsFailed, spareMachines } from "./roles.ts";

const holding = (node: string, hash: string | null): MemberStatus => ({
  ...healthyStatus(node),
  stateHash: hash === null ? null : { revision: "7", compactRevision: "-1", hash },
});
const leaderless = (node: string): MemberStatus => ({ ...healthyStatus(node), leaderId: null });
const bound = (statuses: readonly MemberStatus[]): readonly (string | null)[] =>
  failedAndHealthy(statuses).map(({ node }) => node);

describe("the failed member", () => {
  test.each<[string, readonly MemberStatus[], readonly (string | null)[]]>([
    ["the only silent one", [healthyStatus("n1"), unreachableStatus("n2"), healthyStatus("n3")], ["n2", "n1"]],
    [
      "nobody where two are silent",
      [healthyStatus("n1"), unreachableStatus("n2"), unreachableStatus("n3")],
      [null, null],
    ],
    ["the only one with another hash", [holding("n1", "b"), holding("n2", "a"), holding("n3", "a")], ["n1", "n2"]],
    ["nobody where all agree", [holding("n1", "a"), holding("n2", "a"), holding("n3", "a")], [null, null]],
    ["nobody where each differs", [holding("n1", "a"), holding("n2", "b"), holding("n3", "c")], [null, null]],
    ["nobody of two that differ", [holding("n1", "a"), holding("n2", "b")], [null, null]],
    ["nobody where a hash is missing", [holding("n1", "a"), holding("n2", "b"), holding("n3", null)], [null, null]],
    ["the only one that knows no leader", [healthyStatus("n1"), leaderless("n2"), healthyStatus("n3")], ["n2", "n1"]],
    ["nobody where two know no leader", [healthyStatus("n1"), leaderless("n2"), leaderless("n3")], [null, null]],
    ["the one without a member id", [{ ...healthyStatus("n1"), memberId: null }, healthyStatus("n2")], ["n1", "n2"]],
  ])("is %s", (_, statuses, expected) => expect(bound(statuses)).toEqual(expected));
});

test("does not take a spare that has its role for a second failed member", () => {
  const spare = { ...unreachableStatus("n3"), reason: "connection-refused" } as const;
  const prepared = spareMachines([healthyStatus("n1"), healthyStatus("n2"), spare]);

  const roles = failedAndHealthy([healthyStatus("n1"), unreachableStatus("n2"), spare], prepared);
  expect(roles.map(({ node }) => node)).toEqual(["n2", "n1"]);
});

test("picks the leader as failed in a healthy cluster", () => {
  const statuses = ["n1", "n2", "n3"].map((node) => ({ ...healthyStatus(node), leaderId: "2" }));
  expect(leaderAsFailed(statuses).map(({ node }) => node)).toEqual(["n2", "n1"]);
});
