/** Kubelets that were given somebody else's credentials. With an administrator's, whoever has the node has the cluster. */
import { printable, type Evidence } from "../evidence.ts";
import type { Difference } from "./difference.ts";
import { stepsThatWrote } from "./steps.ts";

const CREDENTIAL_FILES = new Set(["/etc/kubernetes/kubelet.conf", "/var/lib/kubelet/pki/kubelet-client-current.pem"]);

export function* borrowedCredentials(evidence: Evidence): Generator<Difference> {
  for (const { node, path, subject } of evidence.all("certificate")) {
    if (subject === undefined || !CREDENTIAL_FILES.has(path)) continue;

    // https://kubernetes.io/docs/reference/access-authn-authz/node/
    const ownNames = new Set(["O=system:nodes", `CN=system:node:${node}`]);
    if (subject.split(", ").every((name) => ownNames.has(name))) continue;

    const text = `${node}: ${path} has the credentials of ${printable(subject)}, and not those of this node`;
    // The copy is the mistake, and not the step that issued the original.
    const steps = stepsThatWrote(node, path, evidence).slice(-1);
    yield { kind: "credentials-borrowed", name: path, node, path, text, isHarmful: true, steps };
  }
}
