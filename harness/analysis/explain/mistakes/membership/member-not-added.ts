import { hostName } from "../../../../ledger/index.ts";
import { describeChange } from "../../facts/clues.ts";
import { advertisedPeerUrl, failedJoiners, hasServingMember, listedMembers } from "../../facts/cluster.ts";
import { dataChangesIn, stepsThatStarted, verbOfStart } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { idOf, pasteableUrl } from "../pasteable.ts";
import { oneMemberRestored } from "../restore/one-member-restored.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";
import { notReloaded } from "../services/not-reloaded.ts";
import { settingIgnored } from "../settings/setting-ignored.ts";
import { MEMBERSHIP } from "../sources.ts";
import { oldMemberListed } from "./old-member-listed.ts";

export const memberNotAdded: Mistake = {
  id: "member-not-added",
  source: MEMBERSHIP,
  followsFrom: [notReloaded, settingIgnored, restoreNotUsed, oneMemberRestored, oldMemberListed],

  find(run) {
    const listed = listedMembers(run);
    const [member] = failedJoiners(run);
    // A member that was added has no name until it has joined.
    if (member === undefined || listed.some(({ name }) => name === "")) return undefined;

    const { before, firstStart, node } = member;
    const name = firstStart.settings["name"] ?? node;
    const entry = listed.find((other) => other.name === name);
    if (entry !== undefined && entry.memberId !== before?.data?.memberId) return undefined;

    const host = hostName(run.ledger, node);
    const starts = stepsThatStarted(run, firstStart);
    const verb = verbOfStart(run, firstStart);

    // etcd refuses a new member until the others have been connected for five seconds.
    const peerUrl = pasteableUrl(run, advertisedPeerUrl(member));
    const add = `repeat etcdctl member add ${name} --peer-urls=${peerUrl} until it succeeds`;
    const remedy = entry === undefined ? add : `run etcdctl member remove ${idOf(name)}, and then ${add}`;
    const fix = hasServingMember(run)
      ? `before etcd starts on ${host}, go to a healthy member and ${remedy}.`
      : undefined;

    if (entry === undefined) {
      const summary = `etcd on ${host} was never added to the cluster.`;
      return { summary, steps: starts, action: `${verb} the member without adding it to the cluster.`, fix };
    }

    const summary = `etcd started without data on ${host}, but the cluster still lists its old member.`;
    const removal = dataChangesIn(run, node, firstStart.data?.path ?? "").at(-1);
    if (removal !== undefined && removal.steps.length > 0) {
      const action = `${describeChange(removal)}, and no step took the old member out of the cluster.`;
      return { summary, steps: removal.steps, action, fix };
    }

    const action = `${verb} the member without data, while the cluster still lists its old member.`;
    return { summary, steps: starts, action, fix };
  },
};
