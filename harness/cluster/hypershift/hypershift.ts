/**
 * The etcd of a HyperShift hosted control plane: a StatefulSet of three with a volume each, and API servers that use it, on a Kubernetes
 * cluster made by kind. Names, paths and the behaviour of the init container are HyperShift's; its operator is not there.
 */
import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, formatMs } from "../../core/index.ts";
import type { KeyPair } from "../authority.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { etcdCluster } from "../etcd/etcd-cluster.ts";
import { etcd } from "../etcd/etcd.ts";
import { createKindCluster, KIND_NODE_IMAGE, type KindCluster } from "../kind/kind.ts";
import { podNode, watchPodProcesses, type PodProcesses } from "../kind/pod-node.ts";
import { OBJECT_SETTINGS, UNSUPPORTED_FOR_OBJECTS } from "../kubernetes/object.ts";
import { recordNode } from "../members.ts";

/** OKD's image of etcd: HyperShift's runbook wants bash and the tools in /usr/bin, which registry.k8s.io/etcd lacks. */
export const ETCD_IMAGE = "quay.io/openshift/origin-etcd:4.20";

const CLUSTERS_NAMESPACE = "clusters";
const HOSTED_CLUSTER = "my-cluster";
const NAMESPACE = `${CLUSTERS_NAMESPACE}-${HOSTED_CLUSTER}`;
const MEMBERS = ["etcd-0", "etcd-1", "etcd-2"] as const;
const PROCESS = "etcd";

/** The NodePorts of the first member and the first API server. Each further pod adds its ordinal. */
const NODE_PORTS = { etcd: 30_379, "kube-apiserver": 30_643 } as const;

const MANIFESTS = new URL("../../../fixtures/hypershift/", import.meta.url);

/** A kubectl plugin that imitates `oc rsh`: it runs the given command, or a shell, in a pod. */
const RSH_PLUGIN = `#!/bin/sh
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

/** In measurements, a pod restart took 3 to 12 s. */
const RESTART_TIMEOUT_MS = 90_000;
const POLL_INTERVAL_MS = 200;

export interface HyperShiftOptions {
  /** Whether the workload writes keys to etcd or objects to three API servers. */
  readonly workloadKind: "keys" | "objects";
}

/** HyperShift's hosted control plane \`my-cluster\` with etcd members etcd-0 to etcd-2. The workstation has \`oc\` and \`kubectl\`. */
export function hypershift({ workloadKind }: HyperShiftOptions): System {
  const store = etcd({ members: MEMBERS.length });
  return {
    ...store,
    id: "hypershift",
    files: undefined,
    programs: ["kind", "kubectl"],
    // Skip command validation, since kubectl's help format differs from etcd's.
    commandLines: { programs: {} },
    needs: ["containers"],
    images: [KIND_NODE_IMAGE],
    nodeNames: MEMBERS,
    memberNames: MEMBERS,
    unsupported: workloadKind === "objects" ? UNSUPPORTED_FOR_OBJECTS : {},
    settings: {
      // Low rates, because the members share the CPUs with Kubernetes.
      writesPerSecond: 50,
      readsPerSecond: 20,
      serviceProbePeriodMs: 100,
      // Longer than the kubelet needs to find a crash loop.
      unavailableForMs: 15_000,
      steadyWithinMs: 60_000,
      convergeWithinMs: 60_000,
      restartWithinMs: 60_000,
      ...(workloadKind === "objects" ? OBJECT_SETTINGS : {}),
    },
    provision: async (options) => provision(workloadKind, options),
  };
}

async function provision(
  workloadKind: HyperShiftOptions["workloadKind"],
  { programs, recorder, run, substrate }: ProvisionOptions,
): Promise<Cluster> {
  if (substrate.engine === null)
    throw new DrillError("environment", "provision", "kind needs a Docker engine: --substrate docker");
  const cluster = await createKindCluster({ run, programs, engine: substrate.engine });
  const kubectl = programs["kubectl"] ?? "";
  const rsh = join(run.workDir, "kubectl-rsh");
  await writeFile(rsh, RSH_PLUGIN, { mode: 0o755 });
  const workstation = await substrate.createWorkstation({
    name: "workstation",
    programs: { kubectl, oc: kubectl, "kubectl-rsh": rsh },
  });
  await cluster.logIn(workstation);
  const processes = watchPodProcesses({
    cluster,
    run,
    recorder,
    namespace: NAMESPACE,
    pods: MEMBERS,
    process: PROCESS,
  });
  const { admin, authority, client } = await applyManifests(cluster, workloadKind === "objects" ? MEMBERS.length : 1);
  const nodes = MEMBERS.map((name): ClusterNode => {
    const host = `${name}.etcd-discovery.${NAMESPACE}.svc`;
    return {
      name,
      clientUrl: `https://${host}:2379`,
      peerUrl: `https://${host}:2380`,
      initialRole: "member",
      dataDir: "data",
      process: PROCESS,
      configuration: "",
      processTag: name,
      machine: podNode({ name, cluster, processes, volume: `${NAMESPACE}_data-${name}` }),
    };
  });
  for (const node of nodes) recordNode(node, { recorder, run });
  const urlAt = (firstPort: number) => (node: ClusterNode) =>
    `https://${cluster.address}:${firstPort + ordinalOf(node.name)}`;
  const dial = urlAt(NODE_PORTS.etcd);
  const store = etcdCluster({ name: HOSTED_CLUSTER, nodes, workstation, authority, client, run, dial });
  const apiOptions = { store, apiUrlOf: urlAt(NODE_PORTS["kube-apiserver"]), authority, admin, run };
  // Loaded on demand: the Kubernetes client has a thousand files.
  const clusterUnderTest =
    workloadKind === "keys" ? store : (await import("../kubernetes/object-cluster.ts")).objectCluster(apiOptions);
  return {
    ...clusterUnderTest,
    restart: async (name) => restartPod(name, cluster, processes),
    [Symbol.asyncDispose]: async () => {
      processes[Symbol.dispose]();
      await clusterUnderTest[Symbol.asyncDispose]();
    },
  };
}

/** The pod's StatefulSet ordinal. */
function ordinalOf(pod: string): number {
  return Number(pod.slice(pod.lastIndexOf("-") + 1));
}

/** Applies the manifests and waits until etcd and the API server are ready. */
async function applyManifests(
  { address, kubectl }: KindCluster,
  apiServerCount: number,
): Promise<{ readonly authority: string; readonly client: KeyPair; readonly admin: KeyPair }> {
  const { makeAuthority } = await import("../authority.ts");
  const { certificate, issue } = await makeAuthority("etcd-ca");
  const service = `etcd-discovery.${NAMESPACE}.svc`;
  const addresses = [
    ...["localhost", "127.0.0.1", address, "etcd-client", `etcd-client.${NAMESPACE}.svc`, `*.${service}`],
    // List each peer, because etcd needs reverse DNS records to verify a wildcard SAN.
    ...MEMBERS.map((name) => `${name}.${service}`),
  ];
  const issuePair = async (name: string): Promise<KeyPair> => issue({ name, addresses, usages: ["server", "client"] });
  const [server, peer, client] = await Promise.all([issuePair("server"), issuePair("peer"), issuePair("etcd-client")]);
  const tokenKeys = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const pair = (name: string, pem: KeyPair): object => ({ [`${name}.crt`]: pem.certificate, [`${name}.key`]: pem.key });
  const resource = (kind: string, name: string, fields: object): object => ({
    apiVersion: "v1",
    kind,
    metadata: { name, namespace: NAMESPACE },
    ...fields,
  });
  const secret = (name: string, stringData: object): object => resource("Secret", name, { stringData });
  const nodePort = (pod: string, port: number, firstPort: number): object => {
    const selector = { "statefulset.kubernetes.io/pod-name": pod };
    const ports = [{ port, nodePort: firstPort + ordinalOf(pod) }];
    const spec = { type: "NodePort", publishNotReadyAddresses: true, selector, ports };
    return resource("Service", `drillbook-${pod}`, { spec });
  };
  const namespace = (name: string): object => ({ apiVersion: "v1", kind: "Namespace", metadata: { name } });
  const items = [
    namespace(CLUSTERS_NAMESPACE),
    namespace(NAMESPACE),
    secret("etcd-server-tls", pair("server", server)),
    secret("etcd-peer-tls", pair("peer", peer)),
    secret("etcd-client-tls", pair("etcd-client", client)),
    secret("kube-apiserver", {
      ...pair("server", server),
      "sa.pub": tokenKeys.publicKey,
      "sa.key": tokenKeys.privateKey,
    }),
    resource("ConfigMap", "etcd-ca", { data: { "ca.crt": certificate } }),
    ...MEMBERS.flatMap((name) => [
      nodePort(name, 2379, NODE_PORTS.etcd),
      nodePort(name.replace("etcd", "kube-apiserver"), 6443, NODE_PORTS["kube-apiserver"]),
    ]),
  ];
  await kubectl(["apply", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));
  const apiServerImage = await kubectl([
    ...["get", "pods", "--namespace=kube-system", "--selector=component=kube-apiserver"],
    "--output=jsonpath={.items[0].spec.containers[0].image}",
  ]);
  for (const file of ["etcd.yaml", "control-plane.yaml"]) {
    const text = readFileSync(new URL(file, MANIFESTS), "utf8")
      .replaceAll("${ETCD_IMAGE}", ETCD_IMAGE)
      .replaceAll("${API_SERVER_IMAGE}", apiServerImage)
      .replaceAll("${API_SERVERS}", String(apiServerCount));
    await kubectl(["apply", `--namespace=${NAMESPACE}`, "-f", "-"], text);
  }
  for (const workload of ["statefulset/etcd", "statefulset/kube-apiserver"])
    await kubectl(["rollout", "status", `--namespace=${NAMESPACE}`, workload, "--timeout=170s"]);
  await kubectl(["apply", "-f", "-"], readFileSync(new URL("hosted-cluster.yaml", MANIFESTS), "utf8"));
  const admin = await issue({ name: "admin", organization: "system:masters", usages: ["client"] });
  return { authority: certificate, client, admin };
}

/** Deletes the pod, as a rolling restart does; its StatefulSet makes it again with the same volume. */
async function restartPod(name: string, cluster: KindCluster, processes: PodProcesses): Promise<void> {
  processes.markDeleted(name, "harness");
  await cluster.kubectl(["delete", "pod", `--namespace=${NAMESPACE}`, name]);
  for (const deadlineMs = performance.now() + RESTART_TIMEOUT_MS; processes.pidOf(name) === null;) {
    if (performance.now() > deadlineMs)
      throw new DrillError(
        "environment",
        "rolling-restart",
        `${name} did not restart in ${formatMs(RESTART_TIMEOUT_MS)}`,
      );
    await delay(POLL_INTERVAL_MS);
  }
}
