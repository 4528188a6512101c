import { DEFAULT_PEER_URL, stepsOf, wasAlwaysAlone } from "../../../changes/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { advertisedPeerUrl, hasStartedEmpty } from "../../facts/cluster.ts";
import { membersOf, originalMembers, type MemberFacts } from "../../facts/members.ts";
import { nodesOf } from "../../facts/member-problems.ts";
import type { Mistake } from "../mistake.ts";
import { nameOf, pasteableUrl } from "../pasteable.ts";
import { RECOVERY } from "../sources.ts";

export const noMemberFlags: Mistake = {
  id: "no-member-flags",
  source: RECOVERY,

  note({ before, restoresSnapshot, text }) {
    const hasFlags = /--initial-cluster[= ]/.test(text);
    if (!restoresSnapshot || hasFlags || before.includes("ETCD_INITIAL_CLUSTER=")) return undefined;

    return {
      severity: "note",
      message: `This restore creates a single-member cluster, with the name "default" and the peer URL ${DEFAULT_PEER_URL}.`,
      fix: "Add --name, --initial-cluster and --initial-advertise-peer-urls.",
    };
  },

  find(run) {
    const members = membersOf(run).filter(
      (member) => !hasStartedEmpty(member) && peerUrlsKnownTo(member).includes(DEFAULT_PEER_URL),
    );
    const [first] = members;
    if (first === undefined || wasAlwaysAlone(run)) return undefined;

    return {
      summary: `etcd on ${nodesOf(members)} lists itself at ${DEFAULT_PEER_URL}, where no peer can reach it.`,
      steps: stepsOf(members.map(({ restore }) => restore)),
      action: "restored without the member's name and peers.",
      fix: `pass each member's own name and peer URLs to its restore command. ${memberFlagsOf(run, first)}.`,
    };
  },
};

function peerUrlsKnownTo({ start, status }: MemberFacts): readonly string[] {
  return status?.members?.flatMap(({ peerUrls }) => peerUrls) ?? start?.data?.peerUrls ?? [];
}

/** The flags that restore this member into one cluster with all others that were restored. */
export function memberFlagsOf(run: FailedRun, member: MemberFacts): string {
  const peerUrlOf = (peer: MemberFacts): string => pasteableUrl(run, advertisedPeerUrl(peer));
  const clusterFlagOf = (peers: readonly MemberFacts[]): string =>
    `--initial-cluster ${peers.map((peer) => `${nameOf(peer)}=${peerUrlOf(peer)}`).join()}`;

  const members = originalMembers(run);
  const restored = membersOf(run).filter((peer) => !hasStartedEmpty(peer));
  const identity = `On ${member.node}: --name ${nameOf(member)} --initial-advertise-peer-urls ${peerUrlOf(member)}`;

  // After a stop, the ledger does not show whether the other members were going to be restored too.
  const mayRestoreMore =
    run.failedStep !== undefined &&
    restored.length < members.length &&
    members.some(({ node }) => node === member.node);
  if (!mayRestoreMore) return `${identity} ${clusterFlagOf(restored)}`;

  return `${identity} ${clusterFlagOf(members)}. Leave out any member that joins later with "member add"`;
}
