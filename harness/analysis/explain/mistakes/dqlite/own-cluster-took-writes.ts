import type { MemberState } from "../../../changes/index.ts";
import { plural } from "../../../../core/index.ts";
import { hostName } from "../../../../ledger/index.ts";
import { membersOf, stepsThatStarted } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";

/** A node keeps its CA when it leaves, so its API server still accepts the cluster's clients. */
export const ownClusterTookWrites: Mistake = {
  id: "own-cluster-took-writes",
  source: "https://microk8s.io/docs/clustering",

  find(run) {
    const members = membersOf(run);
    const hasOldCluster = members.some(({ before, starts }) => before !== undefined && !starts.some(foundsCluster));
    if (run.program !== "dqlite" || !hasOldCluster) return undefined;

    for (const { node, starts } of members) {
      const startsOfLostWrites = run.lostWrites
        .filter((write) => write.node === node)
        .flatMap(({ atMs }) => starts.findLast(({ startedAtMs }) => startedAtMs < atMs) ?? [])
        .filter(foundsCluster);
      const [first] = startsOfLostWrites;
      if (first === undefined) continue;

      const host = hostName(run.ledger, node);
      return {
        summary: `dqlite on ${host} accepted ${plural(startsOfLostWrites.length, "write")} as a separate cluster.`,
        steps: stepsThatStarted(run, first),
        action: `started an empty cluster on ${host}, while clients still used that node.`,
      };
    }
    return undefined;
  },
};

/** A node that is about to join has its id already. */
function foundsCluster({ data }: MemberState): boolean {
  return data?.found === "empty" && data.memberId === null;
}
