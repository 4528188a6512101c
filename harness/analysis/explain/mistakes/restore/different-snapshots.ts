import { stepsOf } from "../../../changes/index.ts";
import { listOf } from "../../../../core/index.ts";
import { hostName } from "../../../../ledger/index.ts";
import { oddOnesOut, startedMembers } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";
import { missingBumpOf } from "./bump-support.ts";
import { differentTokens } from "./different-tokens.ts";
import { noMemberFlags } from "./no-member-flags.ts";
import { restoredIntoLiveCluster } from "./restored-into-live-cluster.ts";
import { wrongMemberFlags } from "./wrong-member-flags.ts";

export const differentSnapshots: Mistake = {
  id: "different-snapshots",
  source: RECOVERY,
  followsFrom: [restoredIntoLiveCluster, noMemberFlags, wrongMemberFlags, differentTokens],

  find(run) {
    const members = startedMembers(run).filter(({ firstStart, restore }) => restore && firstStart.data?.revision);
    const odd = oddOnesOut(members, ({ firstStart }) => firstStart.data?.revision);
    if (odd.length === 0 || !run.hasFailed("members-agree", "converged")) return undefined;

    const revisions = members.map(
      ({ firstStart, node }) => `${firstStart.data?.revision} on ${hostName(run.ledger, node)}`,
    );
    const sameBump = missingBumpOf(run.ledger) === undefined ? " with the same --bump-revision" : "";
    return {
      summary: "The etcd members were restored from different snapshots or with different revision bumps.",
      steps: stepsOf(members.map(({ restore }) => restore)),
      action: `restored the revisions ${listOf(revisions)}.`,
      fix: `copy one snapshot to all members, and restore it${sameBump}.`,
    };
  },
};
