/** RKE as a system under test. Each machine runs the Kubernetes components as containers in its own Docker engine. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, type RunContext } from "../../core/index.ts";
import type { Actor } from "../../ledger/index.ts";
import { readLogFrom, serviceLogPath, type Node } from "../../machine/index.ts";
import type { Cluster, ClusterNode, ProvisionOptions, System } from "../cluster.ts";
import { etcdCluster } from "../etcd/etcd-cluster.ts";
import { etcd } from "../etcd/etcd.ts";
import { etcdctlEnvironment, LAYOUT, writeCredentials } from "../etcd/layout.ts";
import { KUBE_API_SETTINGS, UNSUPPORTED_FOR_OBJECTS } from "../kubernetes/object.ts";
import { recordNode } from "../members.ts";
import { watchMemberContainers, type MemberContainers } from "./member-containers.ts";
import { kubeconfig, makePki, SSL_FOLDER, type Pki } from "./pki.ts";
import {
  dockerRunArgs,
  ELECTION_TIMEOUT_MS,
  ETCD_DATA_DIR,
  ETCD_SERVICE,
  serviceImagesFor,
  KUBERNETES_PROGRAMS,
  buildServiceImages,
  memberIdentifyingFlag,
  servicesOf,
  type EtcdRepository,
  type Service,
} from "./services.ts";

export interface RkeOptions {
  /** The number of hosts with etcd and a control plane. They are named n1, n2, ... */
  readonly members: number;
  /** Extra machines without cluster components. Default: 0. */
  readonly spares?: number;
  /** What the drill's clients write: keys directly to etcd, or Kubernetes objects through the API servers. */
  readonly workloadKind: "keys" | "objects";
  /** Extra commands to install on every machine, such as `runlike`. Maps each command's name to its file. */
  readonly nodeCommands?: Readonly<Record<string, string>>;
  /** RKE's `prefix_path`, which runbooks call `$PREFIX`. It is `/opt/rke` on RancherOS and CoreOS. Default: empty. */
  readonly prefix?: "" | "/opt/rke";
  /** The name of the etcd image. Default: `rancher/mirrored-coreos-etcd`. */
  readonly etcdImage?: EtcdRepository;
}

export function rke(options: RkeOptions): System {
  const { workloadKind, members, spares = 0 } = options;
  const store = etcd({ members, spares });
  return {
    ...store,
    id: "rke",
    files: undefined,
    programs: [...store.programs, ...KUBERNETES_PROGRAMS],
    needs: ["own-engines"],
    unsupported: workloadKind === "objects" ? UNSUPPORTED_FOR_OBJECTS : {},
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    settings: {
      // The timeouts are long, because three control planes start slowly on two cores.
      steadyWithinMs: 180_000,
      convergeWithinMs: 120_000,
      restartWithinMs: 60_000,
      // Low rates, because the control planes already put load on etcd.
      writesPerSecond: 50,
      readsPerSecond: 20,
      serviceProbePeriodMs: 100,
      ...(workloadKind === "objects" ? KUBE_API_SETTINGS : {}),
    },
    provision: async (context) => provisionRke(store, options, context),
  };
}

/** Creates the machines and starts the members. Spare machines get Docker, images and files, but no containers. */
async function provisionRke(
  { memberNames, nodeNames }: System,
  options: RkeOptions,
  context: ProvisionOptions,
): Promise<Cluster> {
  const { programs, recorder, run, substrate } = context;
  const { workloadKind, etcdImage = "rancher/mirrored-coreos-etcd", nodeCommands, prefix = "" } = options;
  const images = serviceImagesFor(etcdImage);
  const nodeOptions = { programs: { ...programs, ...nodeCommands }, hasDocker: true, recorder };
  const machines = await Promise.all(nodeNames.map(async (name) => substrate.createNode({ name, ...nodeOptions })));
  const installImages = oneMachineAtATime(async (machine: Node) => buildServiceImages(machine, images, run.signal));
  const dockerNodes = machines.map((machine) => withDockerServices(machine, context, installImages));
  const nodes = dockerNodes.map((machine) => toClusterNode(machine, prefix, memberNames.includes(machine.name)));
  for (const node of nodes) recordNode(node, context);
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  const pki = await makePki(run.runId, machines);
  const members = nodes.filter(({ initialRole }) => initialRole === "member");
  await writeCredentials(workstation, { authority: pki.authority, client: pki.admin });
  await workstation.writeFile("root/.kube/config", ADMIN_KUBECONFIG, 0o600);
  await workstation.export({ ...etcdctlEnvironment(members.map(({ clientUrl }) => clientUrl)), PREFIX: prefix });
  const etcdHosts = members.map(({ machine }) => machine);
  // Spare machines are configured as an etcd cluster of their own, so a runbook must correct their peer addresses.
  const spares = machines.filter((machine) => !etcdHosts.some(({ name }) => name === machine.name));
  const servicesOfHost = (host: Node): readonly Service[] =>
    servicesOf({ host, etcdHosts: memberNames.includes(host.name) ? etcdHosts : spares, images, prefix });
  await Promise.all(
    dockerNodes.map(async (machine) => {
      await installImages(machine);
      await installFiles(machine, pki, prefix, servicesOfHost(machine));
    }),
  );
  const memberHosts = dockerNodes.filter(({ name }) => memberNames.includes(name));
  await Promise.all(
    memberHosts.map(async (host) => {
      for (const service of servicesOfHost(host)) await host.runService(service, "harness");
    }),
  );
  const store = etcdCluster({ name: "rke", nodes, workstation, authority: pki.authority, client: pki.admin, run });
  const cluster = workloadKind === "keys" ? store : await wrapInKubernetesApi(store, pki, run);
  return {
    ...cluster,
    [Symbol.asyncDispose]: async () => {
      await cluster[Symbol.asyncDispose]();
      await Promise.all(dockerNodes.map(async (dockerNode) => dockerNode[Symbol.asyncDispose]()));
    },
  };
}

/** Makes the machines install their images one at a time. Parallel installs stalled the harness for up to 0.6 s. */
function oneMachineAtATime(installImages: (machine: Node) => Promise<void>): (machine: Node) => Promise<void> {
  let queue = Promise.resolve();
  return async (machine) => {
    const result = queue.then(async () => installImages(machine));
    queue = result.catch(() => {}); // Keep the queue going. The caller gets the error through `result`.
    return result;
  };
}

async function wrapInKubernetesApi(store: Cluster, { admin, authority }: Pki, run: RunContext): Promise<Cluster> {
  // Import the Kubernetes client only when needed, because it is slow to load.
  const { objectCluster } = await import("../kubernetes/object-cluster.ts");
  const apiUrlOf = ({ machine }: ClusterNode): string => `https://${machine.address}:6443`;
  return objectCluster({ store, apiUrlOf, authority, admin, run });
}

function toClusterNode(machine: DockerNode, prefix: string, isMember: boolean): ClusterNode {
  const { address, name } = machine;
  return {
    name,
    clientUrl: `https://${address}:2379`,
    peerUrl: `https://${address}:2380`,
    initialRole: isMember ? "member" : "spare",
    dataDir: `${prefix}${ETCD_DATA_DIR}`.slice(1),
    process: ETCD_SERVICE,
    configuration: `${prefix}${SSL_FOLDER}/kube-ca.pem`.slice(1),
    processTag: memberIdentifyingFlag(machine),
    machine,
  };
}

async function installFiles(machine: Node, pki: Pki, prefix: string, services: readonly Service[]): Promise<void> {
  const { address, name } = machine;
  await machine.export({
    NODE_NAME: name,
    NODE_ADDRESS: address,
    CLIENT_URL: `https://${address}:2379`,
    PEER_URL: `https://${address}:2380`,
    PREFIX: prefix,
  });
  for (const [path, content] of Object.entries(pki.files)) {
    const isSecret = path.endsWith("-key.pem") || path.endsWith(".yaml");
    const file = `${prefix}${SSL_FOLDER}/${path.slice(path.lastIndexOf("/") + 1)}`.slice(1);
    await machine.writeFile(file, content, isSecret ? 0o600 : 0o644);
  }
  for (const service of services) {
    const args = ["docker", ...dockerRunArgs(service)].map((word) => `'${word.replaceAll("'", String.raw`'\''`)}'`);
    await machine.writeFile(`opt/rke/run/${service.name}.sh`, `${args.join(" ")}\n`);
  }
  await mkdir(join(machine.disk, `${prefix}${ETCD_DATA_DIR}`), { recursive: true });
}

/** This kubeconfig names no server, so each kubectl call needs `--server`. */
const ADMIN_KUBECONFIG = kubeconfig("kube-admin", {
  authority: `/${LAYOUT.authority}`,
  certificate: `/${LAYOUT.clientCertificate}`,
  key: `/${LAYOUT.clientKey}`,
});

/** A node whose services are Docker containers. It must be disposed before its machine is removed. */
interface DockerNode extends Node, AsyncDisposable {
  runService(service: Service, actor: Actor): Promise<void>;
}

/** Controls a machine's services through Docker. A replacement machine gets the images, but none of RKE's files. */
function withDockerServices(
  machine: Node,
  { recorder, run }: ProvisionOptions,
  installImages: (target: Node) => Promise<void>,
): DockerNode {
  const watchContainers = (): MemberContainers => {
    const engine = machine.engine();
    if (engine === null) throw new DrillError("harness", "provision", `${machine.name} has no Docker engine`);
    return watchMemberContainers({ node: machine.name, engine, run, recorder });
  };
  let containers = watchContainers();
  return {
    ...machine,
    runService: async (service, actor) => containers.create(service.name, dockerRunArgs(service), actor),
    start: async (process, actor) => containers.start(process, actor),
    signal: async (process, signal, actor) => containers.signal(process, signal, actor),
    isRunning: (process) => containers.isRunning(process),
    exited: async (process) => containers.exited(process),
    readLog: async (process, fromByte) => readLogFrom(serviceLogPath(run, machine.name, process), fromByte),
    deleteMachine: async (actor) => {
      await machine.deleteMachine(actor);
      containers.recordAllExits(actor);
      await containers[Symbol.asyncDispose]();
    },
    installMachine: async () => {
      await machine.installMachine();
      containers = watchContainers();
      await installImages(machine);
    },
    [Symbol.asyncDispose]: async () => containers[Symbol.asyncDispose](),
  };
}
