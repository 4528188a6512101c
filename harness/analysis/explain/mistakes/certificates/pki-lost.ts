import { hasCompleteChangeLog, historyOf, isWrite, originOf, stepsOf } from "../../../changes/index.ts";
import { entriesOf } from "../../../../ledger/index.ts";
import { startedMembers, type StartedMember } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { KUBEADM_CERTIFICATES } from "../sources.ts";

const PKI = "/etc/kubernetes/pki";

export const pkiLost: Mistake = {
  id: "pki-lost",
  source: `${KUBEADM_CERTIFICATES}#custom-certificates`,

  find(run) {
    const lastTry = entriesOf(run.ledger, "kubernetes-check").findLast(({ check }) => check === "credentials-accepted");
    if (!run.hasFailed("credentials-accepted") || lastTry?.reason !== "kubeconfig-refused") return undefined;

    if (startedMembers(run).some(hasOldAuthority)) return undefined;

    const writes = run.nodes.flatMap((node) => historyOf(run, { node, path: `${PKI}/ca.crt` }).filter(isWrite));
    if (writes.length === 0 && hasCompleteChangeLog(run.ledger)) return undefined;

    return {
      summary: "The Kubernetes API is up, but does not accept the old CA's certificate.",
      steps: stepsOf(writes.map((write) => originOf(run, write))),
      action: writes.length > 0 ? `wrote a new CA into ${PKI}.` : "did not keep the old credentials valid.",
      fix: `back up ${PKI}, and put it back before kubeadm init.`,
    };
  },
};

/** kubeadm keeps etcd's CA in the same directory, so the old one shows that the directory was put back. */
function hasOldAuthority({ before, start }: StartedMember): boolean {
  const oldAuthority = before?.tlsFiles.find(({ holds }) => holds === "authority")?.certificate;
  if (!oldAuthority) return false;

  return start.tlsFiles.some(({ certificate }) => certificate?.fingerprint === oldAuthority.fingerprint);
}
