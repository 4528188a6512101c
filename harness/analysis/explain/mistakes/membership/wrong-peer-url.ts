import { hostName } from "../../../../ledger/index.ts";
import { advertisedPeerUrl, failedJoiners, listedEntryOf, listedMembers, stepsThatAdded } from "../../facts/cluster.ts";
import { membersOf } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { pasteableUrl } from "../pasteable.ts";
import { MEMBERSHIP } from "../sources.ts";

export const wrongPeerUrl: Mistake = {
  id: "wrong-peer-url",
  source: MEMBERSHIP,

  find(run) {
    const [member] = failedJoiners(run);
    if (member === undefined || listedEntryOf(run, member)?.name === "") return undefined;

    // Ignore entries with another machine's URL, because that machine may still be about to join.
    const entriesOfMachines = new Set(membersOf(run).map((other) => listedEntryOf(run, other)));
    const added = listedMembers(run).find((entry) => entry.name === "" && !entriesOfMachines.has(entry));
    if (added === undefined) return undefined;

    const host = hostName(run.ledger, member.node);
    const ownUrl = advertisedPeerUrl(member);
    return {
      summary: `etcd lists the new member with a peer URL that ${host} does not have.`,
      steps: stepsThatAdded(run, added),
      action: `added a member with the peer URL ${added.peerUrls.join()}, but ${host} has ${ownUrl}.`,
      fix: `add it with --peer-urls=${pasteableUrl(run, ownUrl)}.`,
    };
  },
};
