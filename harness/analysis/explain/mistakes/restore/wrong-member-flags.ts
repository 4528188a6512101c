import { stepsOf, suitsLoneMember } from "../../../changes/index.ts";
import { listOf } from "../../../../core/index.ts";
import { hostName, listHosts } from "../../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../../diagnosis.ts";
import { advertisedPeerUrl, resolveUrl } from "../../facts/cluster.ts";
import { startedMembers, type StartedMember } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";
import { memberFlagsFix, noMemberFlags } from "./no-member-flags.ts";
import { restoredIntoLiveCluster } from "./restored-into-live-cluster.ts";

export const wrongMemberFlags: Mistake = {
  id: "wrong-member-flags",
  source: RECOVERY,
  followsFrom: [restoredIntoLiveCluster, noMemberFlags],

  find(run) {
    const members = startedMembers(run).filter(({ restore }) => restore !== undefined);
    if (!run.hasFailed("converged", "membership-as-promised")) return undefined;

    return sharedIdentity(run, members) ?? missingPeers(run, members);
  },
};

function sharedIdentity(run: FailedRun, members: readonly StartedMember[]): Diagnosis | undefined {
  const membersById = Map.groupBy(members, ({ firstStart, node }) => firstStart.data?.memberId ?? node);
  const twins = membersById.values().find(({ length }) => length > 1) ?? [];
  if (twins[1] === undefined) return undefined;

  return {
    summary: `etcd has the same member ID on ${listHosts(run.ledger, twins)}.`,
    steps: stepsOf(twins.map(({ dataWrite, node, restore }) => (restore?.node === node ? restore : dataWrite))),
    action: "used one member's data for several members.",
    fix: memberFlagsFix(run, twins[1]),
  };
}

function missingPeers(run: FailedRun, members: readonly StartedMember[]): Diagnosis | undefined {
  const lacking = members.flatMap((member) => {
    const known = member.firstStart.data?.peerUrls?.map((url) => resolveUrl(run, url)) ?? [];
    const missing = members.filter(
      (other) => !known.includes(other.peerUrl) && !known.includes(resolveUrl(run, advertisedPeerUrl(other))),
    );
    return known.length > 0 && missing.length > 0 ? [{ member, known, missing }] : [];
  });
  if (lacking[0] === undefined) return undefined;
  if (lacking[0].known.some((url) => suitsLoneMember(run, url))) return undefined;

  const { known, member, missing } = lacking[0];
  return {
    summary: `etcd's member list on ${hostName(run.ledger, member.node)} lacks the peer URL of ${listHosts(run.ledger, missing)}.`,
    steps: stepsOf(lacking.map((found) => found.member.restore)),
    action: `restored a cluster of ${listOf(known)}.`,
    fix: memberFlagsFix(run, member),
  };
}
