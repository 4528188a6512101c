import { stepsOf } from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import { oddOnesOut, startedMembers } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";
import { noMemberFlags } from "./no-member-flags.ts";
import { restoredIntoLiveCluster } from "./restored-into-live-cluster.ts";
import { wrongMemberFlags } from "./wrong-member-flags.ts";

export const differentTokens: Mistake = {
  id: "different-tokens",
  source: RECOVERY,
  followsFrom: [restoredIntoLiveCluster, noMemberFlags, wrongMemberFlags],

  find(run) {
    const members = startedMembers(run).filter(({ firstStart, restore }) => restore && firstStart.data?.clusterId);
    const odd = oddOnesOut(members, ({ firstStart }) => firstStart.data?.clusterId);
    if (odd.length === 0) return undefined;

    const which = odd.length === members.length ? "each member" : listHosts(run.ledger, odd);
    return {
      summary: "The restored etcd members have different cluster IDs.",
      steps: stepsOf(odd.map(({ restore }) => restore)),
      action: `restored ${which} with a different token or member list than the others.`,
      fix: "give all restores the same --initial-cluster-token and --initial-cluster.",
    };
  },
};
