/** Runs etcd as a StatefulSet on a kind cluster, with API servers that use it, as HyperShift and Gardener do. */
import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, formatMs } from "../../core/index.ts";
import type { Machine } from "../../machine/index.ts";
import type { Authority } from "../authority.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { etcdCluster } from "../etcd/etcd-cluster.ts";
import { etcd } from "../etcd/etcd.ts";
import { KUBE_API_SETTINGS, UNSUPPORTED_FOR_OBJECTS } from "../kubernetes/object.ts";
import { recordNode } from "../members.ts";
import { createKindCluster, KIND_NODE_IMAGE, type KindCluster } from "./kind.ts";
import { podNode, watchPodProcesses, type PodProcesses } from "./pod-node.ts";

/** OKD's etcd image. HyperShift's runbook needs bash and etcd's tools in /usr/bin, which registry.k8s.io/etcd lacks. */
export const ETCD_IMAGE = "quay.io/openshift/origin-etcd:4.20";

const ETCD_PROCESS = "etcd";
const API_SERVERS_MANIFEST = new URL("../../../fixtures/kind/api-servers.yaml", import.meta.url);

/** The timeout for restarting an etcd pod, which takes 3 to 12 s on kind, and minutes if a cloud moves its volume. */
const RESTART_TIMEOUT_MS = 300_000;
const POLL_INTERVAL_MS = 200;

export interface HostedEtcdOptions {
  /** Whether the drill's clients write keys directly to etcd, or Kubernetes objects through three API servers. */
  readonly workloadKind: "keys" | "objects";
}

/** The requirements and drill settings shared by the systems that run etcd as pods, such as HyperShift. */
export function hostedEtcd(
  workloadKind: HostedEtcdOptions["workloadKind"],
  members: readonly string[],
): Omit<System, "id" | "provision"> {
  return {
    ...etcd({ members: members.length }),
    files: undefined,
    programs: ["kind", "kubectl"],
    // Do not check the runbook's commands against `--help`, since kubectl's help format differs from etcd's.
    cliSyntax: { programs: {} },
    needs: ["containers"],
    images: [KIND_NODE_IMAGE],
    nodeNames: members,
    memberNames: members,
    unsupported: workloadKind === "objects" ? UNSUPPORTED_FOR_OBJECTS : {},
    settings: {
      // Low rates, because the members share the CPUs with Kubernetes.
      writesPerSecond: 50,
      readsPerSecond: 20,
      serviceProbePeriodMs: 100,
      // An outage must outlast the time that the kubelet needs to detect a crash loop.
      unavailableForMs: 15_000,
      steadyWithinMs: 60_000,
      convergeWithinMs: 60_000,
      restartWithinMs: 60_000,
      ...(workloadKind === "objects" ? KUBE_API_SETTINGS : {}),
    },
  };
}

/** Few requests and long timeouts, for clusters that are short of CPU or far away. */
export const LOW_RATE_SETTINGS: System["settings"] = {
  writesPerSecond: 20,
  readsPerSecond: 5,
  serviceProbePeriodMs: 500,
  clusterProbePeriodMs: 1000,
  operationTimeoutMs: 3000,
  serviceProbeTimeoutMs: 3000,
  clusterProbeTimeoutMs: 3000,
};

/** A kind cluster, and the namespace in it where the etcd under test and its API servers run as pods. */
export interface Host extends Pick<ProvisionOptions, "recorder" | "run"> {
  readonly cluster: KindCluster;
  readonly namespace: string;
  readonly workstation: Machine;
  readonly authority: Authority;
  /** Runs `kubectl apply` in `namespace`, on a list of Kubernetes objects or on YAML text. */
  apply(manifests: readonly object[] | string): Promise<unknown>;
  /** Runs `kubectl apply` on a YAML file, after replacing each `${NAME}` in it with `values[NAME]`. */
  applyFile(file: URL, values?: Readonly<Record<string, string>>): Promise<unknown>;
  /** Waits until the StatefulSet exists and has this many ready pods. */
  awaitReady(statefulSet: string, pods: number): Promise<void>;
}

/** Creates a kind cluster, and a machine for the runbook with a kubeconfig, kubectl and the extra programs `tools`. */
export async function createKindHost(
  { programs, recorder, run, substrate }: ProvisionOptions,
  namespace: string,
  tools: Readonly<Record<string, string>> = {},
): Promise<Host> {
  const cluster = await createKindCluster({ run, programs, engine: substrate.engine });
  const workstation = await substrate.createWorkstation({
    name: "workstation",
    programs: { kubectl: programs["kubectl"] ?? "", ...tools },
  });
  await cluster.grantAdminAccess(workstation);
  const apply: Host["apply"] = async (items) => {
    const text = typeof items === "string" ? items : JSON.stringify({ apiVersion: "v1", kind: "List", items });
    return cluster.kubectl(["apply", `--namespace=${namespace}`, "-f", "-"], text);
  };
  return {
    ...{ cluster, namespace, workstation, recorder, run, apply },
    authority: await (await import("../authority.ts")).makeAuthority("etcd-ca"),
    applyFile: async (file, values = {}) =>
      apply(readFileSync(file, "utf8").replaceAll(/\$\{(\w+)\}/g, (text, name: string) => values[name] ?? text)),
    awaitReady: async (name, pods) => {
      const waitArgs = ["wait", `statefulset/${name}`, `--namespace=${namespace}`, "--timeout=170s"];
      for (const condition of ["create", `jsonpath={.status.readyReplicas}=${pods}`])
        await cluster.kubectl([...waitArgs, `--for=${condition}`]);
    },
  };
}

/** Builds the manifest of a Kubernetes `v1` object, such as a Secret or a Service. */
export function resource(kind: string, name: string, fields: object = {}): object {
  return { apiVersion: "v1", kind, metadata: { name }, ...fields };
}

/** The Kubernetes names and the data folder of an etcd cluster that runs as a StatefulSet. */
export interface EtcdLayout extends Pick<Cluster, "name">, Pick<ClusterNode, "dataDir"> {
  /** The names of the etcd pods, e.g. `etcd-0`. */
  readonly members: readonly string[];
  /** The name of the headless Service that gives the pods their DNS names. */
  readonly service: string;
  /** The name of the StatefulSet's volume claim template for etcd's data. */
  readonly claim: string;
  /** Returns a command-line argument that identifies a pod's etcd process in /proc. Default: the pod's name. */
  readonly processTagOf?: (pod: string) => string;
}

/** Calls `deploy`, which must start the etcd pods, and returns those pods as a `Cluster` that a drill can use. */
export async function startEtcd(host: Host, layout: EtcdLayout, deploy: () => Promise<void>): Promise<Cluster> {
  const { authority, cluster, namespace, workstation, run } = host;
  const { claim, dataDir, members, service } = layout;
  using disposeOnError = new DisposableStack();
  const processes = disposeOnError.use(watchPodProcesses({ ...host, pods: members, process: ETCD_PROCESS }));
  await deploy();
  const nodePortUrls = await expose(host, members, 2379);
  const nodes = members.map((name): ClusterNode => ({
    name,
    clientUrl: `https://${name}.${service}.${namespace}.svc:2379`,
    peerUrl: `https://${name}.${service}.${namespace}.svc:2380`,
    initialRole: "member",
    dataDir,
    process: ETCD_PROCESS,
    configuration: "",
    processTag: layout.processTagOf?.(name) ?? name,
    machine: podNode({ name, cluster, processes, volumeDirSuffix: `${namespace}_${claim}-${name}` }),
  }));
  for (const node of nodes) recordNode(node, host);
  const client = await authority.issue({ name: "drillbook", usages: ["client"] });
  const clientAccess = {
    authority: authority.certificate,
    client,
    dialUrlOf: (node: ClusterNode) => nodePortUrls[nodes.indexOf(node)] ?? "",
  };
  const store = etcdCluster({ name: layout.name, nodes, workstation, run, ...clientAccess });
  const processWatcher = disposeOnError.move();
  return {
    ...store,
    restart: async (name) => restartPod(name, host, processes),
    [Symbol.asyncDispose]: async () => {
      processWatcher.dispose();
      await store[Symbol.asyncDispose]();
    },
  };
}

/**
 * Starts `count` kube-apiserver pods that reach the etcd cluster `store` through the Service named `service`.
 * @returns a function that makes a `Cluster` whose clients use these API servers. It needs one server per etcd member.
 */
export async function startApiServers(
  host: Host,
  store: Cluster,
  service: string,
  count: number,
): Promise<() => Promise<Cluster>> {
  const { authority, cluster, run } = host;
  const name = "kube-apiserver";
  const tokenKeys = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  await host.apply([
    await tlsSecret(host, name, [cluster.address], { "sa.pub": tokenKeys.publicKey, "sa.key": tokenKeys.privateKey }),
  ]);
  const image = await cluster.kubectl([
    ...["get", "pods", "--namespace=kube-system", `--selector=component=${name}`],
    "--output=jsonpath={.items[0].spec.containers[0].image}",
  ]);
  const values = { API_SERVER_IMAGE: image, API_SERVERS: String(count), ETCD_URL: `https://${service}:2379` };
  await host.applyFile(API_SERVERS_MANIFEST, values);
  await host.awaitReady(name, count);
  return async () => {
    const pods = store.nodes.map((_, ordinal) => `${name}-${ordinal}`);
    const nodePortUrls = await expose(host, pods, 6443);
    const admin = await authority.issue({ name: "admin", organization: "system:masters", usages: ["client"] });
    // Import the Kubernetes client only when needed, because it is slow to load.
    const { objectCluster } = await import("../kubernetes/object-cluster.ts");
    const apiUrlOf = (node: ClusterNode): string => nodePortUrls[store.nodes.indexOf(node)] ?? "";
    return objectCluster({ store, apiUrlOf, authority: authority.certificate, admin, run });
  };
}

/** Builds a Secret with `ca.crt` and a new server and client certificate (`tls.crt`, `tls.key`) for `addresses`. */
export async function tlsSecret(
  { authority }: Pick<Host, "authority">,
  name: string,
  addresses: readonly string[],
  otherFiles: object = {},
): Promise<object> {
  const { certificate, key } = await authority.issue({ name, addresses, usages: ["server", "client"] });
  const stringData = { "ca.crt": authority.certificate, "tls.crt": certificate, "tls.key": key, ...otherFiles };
  return resource("Secret", name, { stringData });
}

/** Gives each pod a NodePort, which also works while the pod is not ready. Returns their URLs. */
async function expose({ cluster, namespace }: Host, pods: readonly string[], port: number): Promise<readonly string[]> {
  const items = pods.map((pod) => {
    const selector = { "statefulset.kubernetes.io/pod-name": pod };
    const spec = { type: "NodePort", publishNotReadyAddresses: true, selector, ports: [{ port }] };
    return JSON.stringify(resource("Service", `drillbook-${pod}`, { spec }));
  });
  const output = '--output=jsonpath={.spec.ports[0].nodePort}{" "}';
  const ports = await cluster.kubectl(["create", `--namespace=${namespace}`, output, "-f", "-"], items.join("\n"));
  return ports.split(" ", pods.length).map((nodePort) => `https://${cluster.address}:${nodePort}`);
}

/** Deletes an etcd pod, and waits until its StatefulSet has recreated it with the same volume and etcd runs again. */
export async function restartPod(
  name: string,
  { cluster, namespace }: { readonly cluster: Pick<KindCluster, "kubectl">; readonly namespace: string },
  processes: PodProcesses,
): Promise<void> {
  const oldPid = processes.pidOf(name);
  processes.markDeleted(name, "harness");
  await cluster.kubectl(["delete", "pod", `--namespace=${namespace}`, name]);
  for (const deadlineMs = performance.now() + RESTART_TIMEOUT_MS; [null, oldPid].includes(processes.pidOf(name));) {
    if (performance.now() > deadlineMs)
      throw new DrillError(
        "environment",
        "rolling-restart",
        `${name} did not restart in ${formatMs(RESTART_TIMEOUT_MS)}`,
      );
    await delay(POLL_INTERVAL_MS);
  }
}
