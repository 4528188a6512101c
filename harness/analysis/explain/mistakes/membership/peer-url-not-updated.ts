import { hostName } from "../../../../ledger/index.ts";
import { hasRunItsCourse, hasServingMember, listedMembers } from "../../facts/cluster.ts";
import { movedMembers } from "../../facts/moves.ts";
import type { Mistake } from "../mistake.ts";
import { idOf, nameOf, pasteableAddress } from "../pasteable.ts";
import { MEMBERSHIP } from "../sources.ts";

export const peerUrlNotUpdated: Mistake = {
  id: "peer-url-not-updated",
  source: `${MEMBERSHIP}#update-advertise-peer-urls`,
  isFixForEtcd: true,

  find(run) {
    const listedUrls = new Set(listedMembers(run).flatMap(({ peerUrls }) => peerUrls));
    const move = movedMembers(run).find(({ from, member }) => listedUrls.has(from.peerUrl) && !member.restore);
    if (move === undefined || !hasRunItsCourse(run)) return undefined;

    const { from, member, steps, to } = move;
    const peerUrl = to.peerUrl.replace(to.address, pasteableAddress(to.address));
    const host = hostName(run.ledger, member.node);
    const update = `etcdctl member update ${idOf(nameOf(member))} --peer-urls=${peerUrl}`;

    return {
      summary: `${run.program} still lists ${host} at its old address, ${from.peerUrl}.`,
      steps,
      action: `put the new address into the settings, but not into ${run.program}'s member list.`,
      fix: hasServingMember(run) ? `on ${host}, point etcdctl at a healthy member, and run ${update}.` : undefined,
    };
  },
};
