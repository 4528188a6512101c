/** kubeadm's control plane on kind: etcd and an API server as static pods on each node. */
import { z } from "zod";
import { definePlatform, parseKubeconfig, parseOptions, type Platform, type Site } from "../../api.ts";
import { numberedNames } from "../shared.ts";

/** The options of `kind()`. */
export interface KindOptions {
  /** The number of control plane nodes, named master-0... Three need 1.4 GiB and half a CPU core. Default: 1. */
  readonly controlPlanes?: 1 | 3;
  /** Extra flags of etcd by name, e.g. `{ "quota-backend-bytes": "33554432" }`. Default: none. */
  readonly etcdFlags?: Readonly<Record<string, string>>;
}

const DIR = "/etc/kubernetes";

/** Objects that no recovery should delete. Not listed are nodes, pods and leases, which come and go with the masters. */
const LASTING_KINDS = "deployments,daemonsets,services,configmaps,secrets,serviceaccounts,clusterrolebindings";

/**
 * A Kubernetes cluster that the unmodified kind and kubeadm set up. It needs Docker and root. The workload writes
 * objects through each node's API server. All machines have `kubectl`, `crictl`, `etcdctl` and `etcdutl`.
 * @throws DrillError `usage` for an unknown option.
 */
export function kind(options: KindOptions = {}): Platform {
  const { controlPlanes = 1, etcdFlags = {} } = parseOptions("kind", options, {
    controlPlanes: z.literal([1, 3]).optional(),
    etcdFlags: z
      .record(z.string().regex(/^[a-z][\w-]*$/), z.string(), "expected a flag's name without dashes.")
      .optional(),
  });
  const patch = { kind: "ClusterConfiguration", etcd: { local: { extraArgs: etcdFlags } } };
  return definePlatform({
    name: "kind",
    store: "etcd",
    workloadKind: "objects",
    members: numberedNames("master-", controlPlanes, 0),
    member: { runsAs: { staticPod: "etcd" }, dataDir: "/var/lib/etcd", configFile: `${DIR}/manifests/etcd.yaml` },
    kind: { config: { kubeadmConfigPatches: [JSON.stringify(patch)] } },
    programs: { kubectl: "built-in", crictl: "built-in", etcdctl: "built-in", etcdutl: "built-in" },
    etcdFlags: Object.entries(etcdFlags).map(([name, value]) => `--${name}=${value}`),
    settings: {
      // Poll the members' status less often, because each poll also hashes all of Kubernetes' own data.
      clusterProbePeriodMs: 500,
      // The cluster must stay healthy for longer than usual: the kubelet takes seconds to notice a changed manifest.
      holdForMs: 10_000,
      steadyWithinMs: 90_000,
    },
    setup: async (site) => {
      const read = async (path: string): Promise<string> => site.node("master-0").read(`${DIR}/${path}`);
      const [certificate, key] = [
        await read("pki/etcd/healthcheck-client.crt"),
        await read("pki/etcd/healthcheck-client.key"),
      ];
      // The super-admin user is in the group system:masters, so the API server never throttles the workload.
      return {
        etcd: { authority: await read("pki/etcd/ca.crt"), certificate, key },
        api: parseKubeconfig(await read("super-admin.conf")),
      };
    },
    inventory,
  });
}

async function inventory(site: Site, name: string): Promise<readonly string[]> {
  const node = site.node(name);
  const output = "--output=jsonpath={range .items[*]}{.kind} {.metadata.namespace}/{.metadata.name},{end}";
  const objects = await site.kubectl([
    "get",
    LASTING_KINDS,
    "--all-namespaces",
    output,
    `--server=https://${node.address}:6443`,
  ]);
  // Look for the manifests, because after an outage the kubelet may wait minutes before it starts these pods again.
  const manifests =
    (await node.run(`ls ${DIR}/manifests`)).match(/^kube-(?:scheduler|controller-manager)\.yaml$/gm) ?? [];
  return [...objects.replaceAll(" /", " ").split(","), ...manifests.map((file) => `${file} on ${name}`)];
}
