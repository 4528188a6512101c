/** Recognizes a cluster that ends up with the wrong members. A slow host does not explain that. */
import { listHosts } from "../../../ledger/index.ts";
import type { Evidence } from "../evidence.ts";

/** How far back to look for "cluster ID mismatch" in the logs. Affected members log it at shorter intervals. */
const MISMATCH_LOOKBACK_MS = 10_000;

/** Whether the wait ended with members of different clusters, or the wrong number of members. Waiting fixes neither. */
export function hasWrongMembers(evidence: Evidence): boolean {
  const { voters } = evidence.spec.steadyState;
  const statuses = evidence.inRecovery("cluster-probe").at(-1)?.statuses ?? [];

  // A follower's list may be out of date.
  const leaders = statuses.filter(({ leaderId, memberId }) => leaderId !== null && leaderId === memberId);
  const hasWrongCount = leaders.some(({ members }) => members !== null && members.length !== voters);
  return hasWrongCount || describeMembersOfOtherClusters(evidence).length > 0;
}

/** Describes the members that belong to another cluster, judging by the cluster id mismatches logged most recently. */
export function describeMembersOfOtherClusters({ inRecovery, ledger, recovery }: Evidence): readonly string[] {
  const sinceMs = (recovery.entriesDuringWait.at(-1)?.atMs ?? 0) - MISMATCH_LOOKBACK_MS;
  const mismatches = inRecovery("cluster-id-mismatch").filter(({ atMs }) => atMs >= sinceMs);
  const clusterIdByNode = new Map(mismatches.map(({ clusterId, node }) => [node, clusterId]));
  const nodeGroups = [...Map.groupBy(clusterIdByNode.keys(), (node) => clusterIdByNode.get(node)).values()];
  const [mainCluster = [], ...strays] = nodeGroups.map((nodes) => nodes.sort()).sort((a, b) => b.length - a.length);
  return strays.map(
    (nodes) => `${listHosts(ledger, nodes)} belongs to a different cluster than ${listHosts(ledger, mainCluster)}`,
  );
}
