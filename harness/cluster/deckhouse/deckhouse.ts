/**
 * The control plane of a Deckhouse cluster: etcd and an API server as static pods on each master. Deckhouse uses kubeadm's
 * layout, and kind runs kubeadm. Deckhouse's own controllers do not run (docs/fidelity.md).
 */
import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, formatMs, type RunContext } from "../../core/index.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { etcdCluster } from "../etcd/etcd-cluster.ts";
import { etcd } from "../etcd/etcd.ts";
import { controlPlane } from "../kind/control-plane.ts";
import { controlPlaneNames, createKindCluster, KIND_NODE_IMAGE, LOAD_BALANCER_IMAGE } from "../kind/kind.ts";
import type { KindCluster } from "../kind/kind.ts";
import { KUBE_API_SETTINGS, UNSUPPORTED_FOR_OBJECTS } from "../kubernetes/object.ts";
import { nodeNamed, recordNode, stopMember } from "../members.ts";
import { REGISTRY_HOSTS_PATCH, REGISTRY_IMAGE, startRegistry } from "./registry.ts";

export interface DeckhouseOptions {
  /** The number of control plane nodes (master-0, master-1...). Three nodes need 1.4 GiB and half a CPU core. */
  readonly masters: number;
  /** etcd's `--quota-backend-bytes`. Default: etcd's own, 2 GiB. */
  readonly quotaBytes?: number;
  /** Whether the first master gets its images from a registry that asks for a login. Default: false. */
  readonly privateRegistry?: boolean;
}

/** A stand-in for `d8`, Deckhouse's CLI. Runbooks use only `d8 k`, which runs kubectl. */
const D8_SCRIPT = `#!/bin/sh
[ "$1" = k ] || { echo "d8: only \\"d8 k\\" exists in a drill" >&2; exit 127; }
shift
exec kubectl "$@"
`;

const NODE_PROGRAMS = ["crictl", "etcdctl", "etcdutl"];

/** The timeout for a pod's restart. It covers the kubelet's back-off of 10, 20 and 40 s. */
const RESTART_TIMEOUT_MS = 120_000;
/** The kubelet's longest wait before it restarts a container in a crash loop (300 s), plus a margin. */
const MAX_BACK_OFF_MS = 330_000;
const POLL_INTERVAL_MS = 200;

/**
 * A kubeadm control plane. The workload writes objects through each master's API server. Masters have `d8 k`, `kubectl`,
 * `crictl`, `etcdctl` and `etcdutl`; the workstation has only `d8 k` and `kubectl`.
 */
export function deckhouse(options: DeckhouseOptions): System {
  const { masters, privateRegistry = false } = options;
  const masterNames = controlPlaneNames(masters);
  return {
    ...etcd({ members: masters }),
    id: "deckhouse",
    files: undefined,
    programs: ["kind", "kubectl", ...NODE_PROGRAMS],
    // List no programs, so that the runbook's commands are not checked against `--help`: most run inside a pod.
    cliSyntax: { programs: {} },
    needs: ["containers"],
    images: [
      KIND_NODE_IMAGE,
      ...(masters > 1 ? [LOAD_BALANCER_IMAGE] : []),
      ...(privateRegistry ? [REGISTRY_IMAGE] : []),
    ],
    nodeNames: masterNames,
    memberNames: masterNames,
    unsupported: UNSUPPORTED_FOR_OBJECTS,
    settings: {
      ...KUBE_API_SETTINGS,
      // Poll the members' status less often, because each poll also hashes all of Kubernetes' own data.
      clusterProbePeriodMs: 500,
      // The cluster must stay healthy for longer than usual: the kubelet takes seconds to notice a changed manifest.
      holdForMs: 10_000,
      steadyWithinMs: 90_000,
      convergeWithinMs: RESTART_TIMEOUT_MS,
      restartWithinMs: RESTART_TIMEOUT_MS,
    },
    provision: async (context) => provisionDeckhouse(options, context),
  };
}

async function provisionDeckhouse(
  { masters, privateRegistry = false, quotaBytes }: DeckhouseOptions,
  { programs, recorder, run, substrate }: ProvisionOptions,
): Promise<Cluster> {
  const extraArgs = quotaBytes === undefined ? {} : { "quota-backend-bytes": String(quotaBytes) };
  const config = {
    kubeadmConfigPatches: [JSON.stringify({ kind: "ClusterConfiguration", etcd: { local: { extraArgs } } })],
    containerdConfigPatches: privateRegistry ? [REGISTRY_HOSTS_PATCH] : [],
  };
  const cluster = await createKindCluster({ config, nodeCount: masters, engine: substrate.engine, programs, run });
  const { engine } = cluster;
  const d8Path = join(run.workDir, "d8");
  await writeFile(d8Path, D8_SCRIPT, { mode: 0o755 });
  const workstationPrograms = { d8: d8Path, kubectl: programs["kubectl"] ?? "" };
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: workstationPrograms });
  await cluster.grantAdminAccess(workstation);
  for (const { rootDir } of cluster.nodes)
    for (const name of ["d8", ...NODE_PROGRAMS])
      await copyFile(programs[name] ?? d8Path, join(rootDir, "usr/local/bin", name));
  if (privateRegistry) await startRegistry(cluster, engine, run);

  using processWatchers = new DisposableStack();
  const { harnessAddress } = cluster.network;
  const machines = cluster.nodes.map((node) =>
    processWatchers.use(controlPlane(node, { engine, harnessAddress, recorder, run })),
  );
  const nodes = machines.map((machine): ClusterNode => {
    const clientUrl = `https://${machine.address}:2379`;
    return {
      name: machine.name,
      clientUrl,
      peerUrl: `https://${machine.address}:2380`,
      initialRole: "member",
      dataDir: "var/lib/etcd",
      process: "etcd",
      configuration: "etc/kubernetes/manifests/etcd.yaml",
      processTag: `--advertise-client-urls=${clientUrl}`,
      machine,
    };
  });
  for (const node of nodes) recordNode(node, { recorder, run });

  const { machine } = nodeNamed(nodes, cluster.name);
  const readKubernetesFile = async (path: string): Promise<string> => machine.readFile(`etc/kubernetes/${path}`);
  const etcdKeyPair = {
    certificate: await readKubernetesFile("pki/etcd/healthcheck-client.crt"),
    key: await readKubernetesFile("pki/etcd/healthcheck-client.key"),
  };
  const store = etcdCluster({
    name: "etcd",
    nodes,
    workstation,
    authority: await readKubernetesFile("pki/etcd/ca.crt"),
    client: etcdKeyPair,
    run,
  });
  // The super-admin user is in the group system:masters, so the API server never throttles the workload.
  const kubeconfig = await readKubernetesFile("super-admin.conf");
  const pemFromKubeconfig = (field: string): string => atob(new RegExp(`${field}: (\\S+)`).exec(kubeconfig)?.[1] ?? "");
  // Import the Kubernetes client only when needed, because it is slow to load.
  const kubernetesCluster = (await import("../kubernetes/object-cluster.ts")).objectCluster({
    store,
    apiUrlOf: (node) => `https://${node.machine.address}:6443`,
    authority: pemFromKubeconfig("certificate-authority-data"),
    admin: { certificate: pemFromKubeconfig("client-certificate-data"), key: pemFromKubeconfig("client-key-data") },
    run,
  });
  const platformChanges = await watchPlatform(cluster, nodes);
  const runningWatchers = processWatchers.move();
  return {
    ...kubernetesCluster,
    restart: async (name) => restartStaticPod(nodeNamed(nodes, name), run),
    platformChanges,
    leftRunning: () => machines.flatMap((master) => master.leftRunning()),
    [Symbol.asyncDispose]: async () => {
      runningWatchers.dispose();
      await kubernetesCluster[Symbol.asyncDispose]();
    },
  };
}

/** Objects that no recovery should delete. Not listed are nodes, pods and leases, which come and go with the masters. */
const LASTING_KINDS = "deployments,daemonsets,services,configmaps,secrets,serviceaccounts,clusterrolebindings";

/** Notes Kubernetes' own objects. Returns a function that tells which of them, or of the static pods, are gone. */
async function watchPlatform({ kubectl }: KindCluster, nodes: readonly ClusterNode[]) {
  const listObjects = async ([node]: readonly ClusterNode[]): Promise<ReadonlySet<string>> => {
    const output = "--output=jsonpath={range .items[*]}{.kind} {.metadata.namespace}/{.metadata.name},{end}";
    const server = `--server=https://${node?.machine.address}:6443`;
    return new Set((await kubectl(["get", LASTING_KINDS, "--all-namespaces", output, server])).split(","));
  };
  const objectsBefore = await listObjects(nodes);
  return async (members: readonly ClusterNode[]): Promise<readonly string[]> => {
    const lost = [...objectsBefore.difference(await listObjects(members))];
    // Look for the manifests, because after an outage the kubelet may wait minutes before it starts these pods again.
    for (const { machine, name } of members)
      for (const file of ["kube-scheduler.yaml", "kube-controller-manager.yaml"])
        if (!(await machine.exists(`etc/kubernetes/manifests/${file}`))) lost.push(`${file} on ${name}`);
    return lost.map((what) => `${what.replace(" /", " ")} is gone`);
  };
}

/** Stops etcd gracefully, and waits until the kubelet has started it again. */
async function restartStaticPod(node: ClusterNode, run: RunContext): Promise<void> {
  await stopMember(node, run, RESTART_TIMEOUT_MS);
  for (const deadlineMs = performance.now() + MAX_BACK_OFF_MS; !node.machine.isRunning(node.process);) {
    const message = `the kubelet on ${node.name} did not start etcd within ${formatMs(MAX_BACK_OFF_MS)}`;
    if (performance.now() > deadlineMs) throw new DrillError("environment", "rolling-restart", message);
    await delay(POLL_INTERVAL_MS, undefined, { signal: run.signal });
  }
}
