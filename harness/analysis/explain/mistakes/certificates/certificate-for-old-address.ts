import { listOf } from "../../../../core/index.ts";
import { entriesOf, hostName } from "../../../../ledger/index.ts";
import { hasRunItsCourse } from "../../facts/cluster.ts";
import { manifestOf } from "../../facts/members.ts";
import { movedMembers } from "../../facts/moves.ts";
import type { Mistake } from "../mistake.ts";
import { pasteableAddress } from "../pasteable.ts";
import { SECURITY } from "../sources.ts";

export const certificateForOldAddress: Mistake = {
  id: "certificate-for-old-address",
  source: SECURITY,
  isFixForEtcd: true,

  find(run) {
    if (!hasRunItsCourse(run)) return undefined;

    for (const { from, member, steps, to } of movedMembers(run)) {
      const staleFiles = entriesOf(run.ledger, "certificate")
        .filter(({ node }) => node === member.node)
        .filter(({ names }) => names.includes(from.address) && !names.includes(to.address));
      if (staleFiles.length === 0 || member.isServing) continue;

      const host = hostName(run.ledger, member.node);
      const paths = listOf(staleFiles.map(({ path }) => path));
      const withKubeadm =
        `after {line}, delete ${paths}, each with its key. ` +
        "Then run kubeadm init phase certs all with the new address in its --config. " +
        "Once etcd runs, set its new peer URL with etcdctl member update.";
      const byHand = `on ${host}, issue ${paths} again, with IP:${pasteableAddress(to.address)} in subjectAltName.`;
      return {
        summary: `${run.program} on ${host} has moved to ${to.address} without certificates for that address.`,
        steps,
        action: "put the new address into the settings, but not into the certificates.",
        fix: manifestOf(member.start) ? withKubeadm : byHand,
      };
    }
    return undefined;
  },
};
