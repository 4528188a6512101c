import { DEFAULT_PEER_URL, stepsOf, wasAlwaysAlone } from "../../../changes/index.ts";
import { hasStartedEmpty } from "../../state/cluster.ts";
import { membersOf, type Member } from "../../state/members.ts";
import { fileOfSetting } from "../../state/settings.ts";
import { nodesOf } from "../../state/trouble.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";

export const noMemberFlags: Mistake = {
  id: "no-member-flags",
  source: RECOVERY,

  note({ before, restoresSnapshot, text }) {
    const mayHaveFlags = /--initial-cluster[= ]|\$\{?\w*(?:FLAGS|ARGS|OPTS)/.test(text);
    if (!restoresSnapshot || mayHaveFlags || before.includes("ETCD_INITIAL_CLUSTER=")) return undefined;

    return {
      severity: "note",
      message: `The restored member is "default" at ${DEFAULT_PEER_URL}, alone.`,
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
      fix: `give each restore its member's ${memberFlagsOf(first)}.`,
    };
  },
};

function peerUrlsKnownTo({ start, status }: Member): readonly string[] {
  return status?.members?.flatMap(({ peerUrls }) => peerUrls) ?? start?.data?.peerUrls ?? [];
}

/** Where to find the flags that restore a member into one cluster with the others. Their values differ from run to run. */
export function memberFlagsOf({ before, start }: Member): string {
  const state = start ?? before;
  const file = state === undefined ? "its settings" : fileOfSetting(state, "initial-advertise-peer-urls");
  return `--name and --initial-advertise-peer-urls as in ${file}, and all members in --initial-cluster`;
}
