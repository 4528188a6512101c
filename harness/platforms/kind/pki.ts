/** kubeadm's certificates (https://kubernetes.io/docs/setup/best-practices/certificates/), and those of our clients. */
import { makeAuthority, type Access, type Authority, type Machine, type Platform } from "../../platform-api.ts";

const DIR = "/etc/kubernetes";
const CLIENT_NAME = "drillbook";

const AUTHORITIES = ["ca", "front-proxy-ca", "etcd/ca"];
const API_CERTIFICATES = ["apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "front-proxy-client"];
const ETCD_CERTIFICATES = ["etcd/server", "etcd/peer", "etcd/healthcheck-client"];
const KUBECONFIGS = ["admin", "super-admin", "controller-manager", "scheduler", "kubelet"];

export const KUBEADM_PKI: Platform["member"]["pki"] = {
  authorities: AUTHORITIES.map((name) => `${DIR}/pki/${name}.crt`),
  certificates: [
    ...[...API_CERTIFICATES, ...ETCD_CERTIFICATES].map((name) => `${DIR}/pki/${name}.crt`),
    ...KUBECONFIGS.map((name) => `${DIR}/${name}.conf`),
    "/var/lib/kubelet/pki/kubelet-client-current.pem",
  ],
};

/** These certificates lie on no machine, so neither a fault nor a runbook changes them. */
export async function issueAccess(node: Machine): Promise<Access> {
  const etcdAuthority = await readAuthority(node, "etcd/ca");
  const apiAuthority = await readAuthority(node, "ca");

  return {
    etcd: await etcdAuthority.issue({ name: CLIENT_NAME, usages: ["client"] }),
    // The API server never throttles this group.
    api: await apiAuthority.issue({ name: CLIENT_NAME, organization: "system:masters", usages: ["client"] }),
  };
}

async function readAuthority(node: Machine, name: string): Promise<Authority> {
  const certificate = await node.read(`${DIR}/pki/${name}.crt`);
  const key = await node.read(`${DIR}/pki/${name}.key`);
  return makeAuthority(name, { certificate, key });
}
