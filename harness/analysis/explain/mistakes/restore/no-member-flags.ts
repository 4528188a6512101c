import { DEFAULT_PEER_URL, stepsOf, wasAlwaysAlone } from "../../../changes/index.ts";
import { hostName, listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { advertisedPeerUrl, hasStartedEmpty } from "../../facts/cluster.ts";
import { membersOf, membersStillServing, originalMembers, type MemberFacts } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { nameOf, pasteableUrl } from "../pasteable.ts";
import { RECOVERY } from "../sources.ts";
import { restoredIntoLiveCluster, restoresIntoLiveCluster } from "./restored-into-live-cluster.ts";

export const noMemberFlags: Mistake = {
  id: "no-member-flags",
  source: RECOVERY,
  followsFrom: [restoredIntoLiveCluster],

  note(command) {
    const { before, restoresSnapshot, text } = command;
    if (restoresIntoLiveCluster(command)) return undefined;

    const hasFlags = /--initial-cluster[= ]/.test(text);
    if (!restoresSnapshot || hasFlags || before.includes("ETCD_INITIAL_CLUSTER=")) return undefined;

    return {
      severity: "note",
      message: `This restore creates a single-member cluster, with the name "default" and the peer URL ${DEFAULT_PEER_URL}.`,
      fix: "If you restore the whole cluster, add --name, --initial-cluster and --initial-advertise-peer-urls.",
    };
  },

  find(run) {
    const members = membersOf(run).filter(
      (member) => !hasStartedEmpty(member) && peerUrlsKnownTo(member).includes(DEFAULT_PEER_URL),
    );
    const [first] = members;
    if (first === undefined || wasAlwaysAlone(run)) return undefined;

    return {
      summary: `etcd on ${listHosts(run.ledger, members)} lists itself at the default peer URL ${DEFAULT_PEER_URL}.`,
      steps: stepsOf(members.map(({ restore }) => restore)),
      action: "restored without the member's name and peers.",
      fix: memberFlagsFix(run, first),
    };
  },
};

function peerUrlsKnownTo({ start, status }: MemberFacts): readonly string[] {
  return status?.members?.flatMap(({ peerUrls }) => peerUrls) ?? start?.data?.peerUrls ?? [];
}

/** Undefined while other members serve. A member that is restored with their cluster's flags joins them, and panics. */
export function memberFlagsFix(run: FailedRun, member: MemberFacts): string | undefined {
  if (membersStillServing(run).length > 0) return undefined;

  return `restore on each member, with its own name and the peer URLs of all members. ${memberFlagsOf(run, member)}.`;
}

/** The flags that restore this member into one cluster with all others that were restored. */
function memberFlagsOf(run: FailedRun, member: MemberFacts): string {
  const peerUrlOf = (peer: MemberFacts): string => pasteableUrl(run, advertisedPeerUrl(peer));
  const clusterFlagOf = (peers: readonly MemberFacts[]): string =>
    `--initial-cluster ${peers.map((peer) => `${nameOf(peer)}=${peerUrlOf(peer)}`).join()}`;

  const members = originalMembers(run);
  const restored = membersOf(run).filter((peer) => !hasStartedEmpty(peer));
  const identity = `On ${hostName(run.ledger, member.node)}: --name ${nameOf(member)} --initial-advertise-peer-urls ${peerUrlOf(member)}`;

  // After a stop, the ledger does not show whether the other members were going to be restored too.
  const mayRestoreMore =
    run.failedStep !== undefined &&
    restored.length < members.length &&
    members.some(({ node }) => node === member.node);
  if (!mayRestoreMore) return `${identity} ${clusterFlagOf(restored)}`;

  return `${identity} ${clusterFlagOf(members)}. Leave out any member that joins later with "member add"`;
}
