import { hasStartedEmpty } from "../../facts/cluster.ts";
import { membersOf, startedMembers, stepsThatStarted, type MemberFacts } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";

export const oldClusterToken: Mistake = {
  id: "old-cluster-token",
  source: "https://etcd.io/docs/v3.6/op-guide/clustering/#static",
  isSideEffect: true,

  find(run) {
    if (run.program !== "etcd" || !run.hasFailed("old-data-cannot-rejoin")) return undefined;

    const members = startedMembers(run);
    const isNewCluster = members.length === membersOf(run).length && members.every(hasStartedEmpty);
    // etcd derives the ids of a new cluster from its token and its peer URLs.
    if (!isNewCluster || !members.every(hasOldIds)) return undefined;

    return {
      summary: "The new etcd cluster has the IDs of the old one, so a lost member can return with its old data.",
      steps: members.flatMap(({ firstStart }) => stepsThatStarted(run, firstStart)),
      action: "started an empty cluster with the old cluster token.",
      fix: "before {line}, set initial-cluster-token (ETCD_INITIAL_CLUSTER_TOKEN) to the same new value on every member.",
    };
  },
};

function hasOldIds({ before, status }: MemberFacts): boolean {
  const old = before?.data;
  if (!old?.clusterId || status === undefined) return false;

  return status.clusterId === old.clusterId && status.memberId === old.memberId;
}
