/**
 * The etcd of a HyperShift hosted control plane, on a kind cluster: a StatefulSet of three members, and API servers
 * that use it. Names, paths and the init container match HyperShift's. Its operator is not installed.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Cluster, ProvisionOptions, System } from "../cluster.ts";
import {
  createKindHost,
  ETCD_IMAGE,
  hostedEtcd,
  resource,
  startApiServers,
  startEtcd,
  type HostedEtcdOptions,
} from "../kind/hosted-etcd.ts";

const CLUSTERS_NAMESPACE = "clusters";
const HOSTED_CLUSTER = "my-cluster";
const NAMESPACE = `${CLUSTERS_NAMESPACE}-${HOSTED_CLUSTER}`;
const MEMBERS = ["etcd-0", "etcd-1", "etcd-2"] as const;

const MANIFESTS_DIR = new URL("../../../fixtures/hypershift/", import.meta.url);

/** A kubectl plugin that imitates `oc rsh`: it runs the given command, or a shell, in a pod. */
const RSH_PLUGIN_SCRIPT = `#!/bin/sh
options=
while :; do
  case $1 in
  -n | -c) options="$options $1 $2"; shift 2 ;;
  -*) options="$options $1"; shift ;;
  *) break ;;
  esac
done
pod=$1
shift
[ $# -gt 0 ] || set -- /bin/sh
exec kubectl exec --stdin $options "$pod" -- "$@"
`;

/** The etcd (etcd-0 to etcd-2) of a HyperShift hosted control plane `my-cluster`. Runbooks get `oc` and `kubectl`. */
export function hypershift({ workloadKind }: HostedEtcdOptions): System {
  return {
    ...hostedEtcd(workloadKind, MEMBERS),
    id: "hypershift",
    provision: async (options) => provision(workloadKind, options),
  };
}

async function provision(workloadKind: HostedEtcdOptions["workloadKind"], options: ProvisionOptions): Promise<Cluster> {
  const rsh = join(options.run.workDir, "kubectl-rsh");
  await writeFile(rsh, RSH_PLUGIN_SCRIPT, { mode: 0o755 });
  const host = await createKindHost(options, NAMESPACE, { oc: options.programs["kubectl"] ?? "", "kubectl-rsh": rsh });
  const service = `etcd-discovery.${NAMESPACE}.svc`;
  const addresses = [
    ...["localhost", "127.0.0.1", host.cluster.address, "etcd-client", `etcd-client.${NAMESPACE}.svc`, `*.${service}`],
    // List each peer, because etcd needs reverse DNS records to verify a wildcard SAN.
    ...MEMBERS.map((name) => `${name}.${service}`),
  ];
  const tlsSecret = async (secret: string, name: string): Promise<object> => {
    const pair = await host.authority.issue({ name, addresses, usages: ["server", "client"] });
    return resource("Secret", secret, { stringData: { [`${name}.crt`]: pair.certificate, [`${name}.key`]: pair.key } });
  };
  await host.apply([
    resource("Namespace", CLUSTERS_NAMESPACE),
    resource("Namespace", NAMESPACE),
    await tlsSecret("etcd-server-tls", "server"),
    await tlsSecret("etcd-peer-tls", "peer"),
    await tlsSecret("etcd-client-tls", "etcd-client"),
    resource("ConfigMap", "etcd-ca", { data: { "ca.crt": host.authority.certificate } }),
  ]);
  await host.applyFile(new URL("crd.yaml", MANIFESTS_DIR));
  const layout = { name: HOSTED_CLUSTER, members: MEMBERS, service: "etcd-discovery", claim: "data", dataDir: "data" };
  const store = await startEtcd(host, layout, async () => {
    await host.applyFile(new URL("etcd.yaml", MANIFESTS_DIR), { ETCD_IMAGE });
    await host.awaitReady("etcd", MEMBERS.length);
  });
  const viaApi = await startApiServers(host, store, "etcd-client", workloadKind === "objects" ? MEMBERS.length : 1);
  await host.cluster.kubectl(["apply", "-f", fileURLToPath(new URL("hosted-cluster.yaml", MANIFESTS_DIR))]);
  return workloadKind === "objects" ? viaApi() : store;
}
