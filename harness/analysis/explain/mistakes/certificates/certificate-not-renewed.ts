import { historyOf, isBelow, isWrite, stepsOf } from "../../../changes/index.ts";
import { listOf, unique } from "../../../../core/index.ts";
import { entriesOf, listHosts } from "../../../../ledger/index.ts";
import { hasRunItsCourse } from "../../facts/cluster.ts";
import { membersOf } from "../../facts/members.ts";
import type { Mistake } from "../mistake.ts";
import { KUBEADM_CERTIFICATES } from "../sources.ts";
import { wrongCertificate } from "./wrong-certificate.ts";

const KUBELET_FIX =
  "for each of these nodes, run kubeadm kubeconfig user --org=system:nodes --client-name=system:node:NAME on a control plane, with your --config. " +
  "Save the output on the node as /etc/kubernetes/bootstrap-kubelet.conf, and restart its kubelet. " +
  "Then restart the static pods.";

export const certificateNotRenewed: Mistake = {
  id: "certificate-not-renewed",
  source: KUBEADM_CERTIFICATES,
  followsFrom: [wrongCertificate],

  find(run) {
    const files = entriesOf(run.ledger, "certificate");
    const expired = files.filter(({ atMs, validUntilMs }) => validUntilMs < atMs);
    if (expired.length === 0 || !hasRunItsCourse(run)) return undefined;

    const renewed = files.filter((file) => !expired.includes(file));
    const steps = stepsOf(renewed.map((file) => historyOf(run, file).findLast(isWrite)));
    const action = steps.length > 0 ? "renewed only some of the certificates." : "left certificates expired.";
    const hosts = listHosts(run.ledger, unique(expired.map(({ node }) => node)));

    if (expired.every(({ path }) => isBelow(path, "/var/lib/kubelet"))) {
      return { summary: `The kubelet's certificate is still expired on ${hosts}.`, steps, action, fix: KUBELET_FIX };
    }

    const memberPaths = new Set(membersOf(run).flatMap(({ before }) => before?.tlsFiles.map(({ path }) => path) ?? []));
    const owner = expired.every(({ path }) => memberPaths.has(path)) ? run.program : "The cluster";
    return {
      summary: `${owner} still has expired certificates on ${hosts}.`,
      steps,
      action,
      fix: `renew ${listOf(expired.map(({ path }) => path))} on ${hosts}.`,
    };
  },
};
