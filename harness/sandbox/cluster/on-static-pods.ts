/** Members that run as kubeadm's static pods, each on a node of kind. */
import { mkdtemp, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import type { RunContext } from "../../core/index.ts";
import {
  controlPlane,
  ETCD_CONTAINER,
  localImageName,
  RUN_LABEL,
  runDocker,
  type ControlPlaneDriver,
  type KindCluster,
  type MachineDriver,
} from "../machine/index.ts";
import { kubeconfig, makeAuthority, replaceCredentials, type ClusterNode, type Credentials } from "../store/index.ts";
import { connectWorkstation, installNode } from "./kind-node.ts";
import { KUBEADM_CONFIG_FILE, withPreflight } from "./kubeadm-config.ts";
import { machineOf } from "./machine-of.ts";
import { apiUrlOf, clusterNode, type NodeGroup, type NodeRequest, type Nodes } from "./nodes.ts";
import { INSTALL_KUBECONFIG, startKind, writeKubeconfig } from "./on-kind.ts";
import type { SetupContext } from "./platform.ts";
import { shareKubeconfig } from "./site/with-site.ts";

/** Where the addresses of a platform's own containers begin in the network. */
const FIRST_CONTAINER_NUMBER = 101;
const PKI_DIR = "/etc/kubernetes/pki";

interface Parts {
  readonly cluster: KindCluster;
  readonly members: readonly ClusterNode[];
  /** The members, and then the workers. */
  readonly nodes: readonly (ClusterNode & { readonly machine: ControlPlaneDriver })[];
  readonly workstation: MachineDriver;
}

export async function asStaticPods(request: NodeRequest): Promise<Nodes> {
  const { cleanup, groups, platform, run } = request;
  const { cluster, workstation } = await startKind(request, platform.members);
  const { engine, network } = cluster;

  const nodes = cluster.nodes.map((kindNode) => {
    const install = async (): Promise<void> => installNode(node, workstation, request);
    const machine = cleanup.use(controlPlane(kindNode, { ...request, engine, ...network, install }));
    const node: ClusterNode = clusterNode(request, groups[0] as NodeGroup, machine, { process: ETCD_CONTAINER });
    return { ...node, machine };
  });

  const members = nodes.slice(0, platform.members.length);
  const parts = { cluster, members, nodes, workstation };
  await prepareCluster(parts, request);
  await connectWorkstation(machineOf(workstation, run), nodes);

  return {
    nodes: members,
    workers: nodes.slice(members.length),
    machines: nodes,
    workstation,
    loadBalancerAddress: cluster.loadBalancerAddress,
    kubectl: cluster.kubectl,
    startContainer: containerStarter(cluster, run),
    restart: async ({ machine }) => machine.reboot?.([ETCD_CONTAINER]),
    replace: async () => replaceCluster(parts, request),
    leftRunning: () => nodes.flatMap(({ machine }) => machine.leftRunning()),
  };
}

/** Does what kind leaves out. */
async function prepareCluster({ cluster, members, nodes, workstation }: Parts, request: NodeRequest): Promise<void> {
  for (const node of members) await node.run(INSTALL_KUBECONFIG);
  await Promise.all(nodes.map(async (node) => installNode(node, workstation, request)));

  for (const { disk } of nodes) {
    const config = disk.readText(KUBEADM_CONFIG_FILE);
    await disk.write(KUBEADM_CONFIG_FILE, withPreflight(config));
  }

  // The host's kubectl gets a certificate of its own, instead of kind's copy of admin.conf.
  const user = await issueCredentials(members[0] as ClusterNode, "ca");
  await writeFile(cluster.kubeconfig, kubeconfig({ ...user, server: cluster.server, serverName: "kubernetes" }));

  // The API refuses a pod until this account exists, and `setup` may create one.
  await cluster.kubectl(["wait", "--for=create", "serviceaccount/default", "--timeout=3m"]);
}

/** See `Cluster.replace`. */
async function replaceCluster(parts: Parts, request: NodeRequest): Promise<void> {
  const { cluster, members, nodes, workstation } = parts;
  const { groups, platform, run } = request;

  await Promise.all(nodes.map(async ({ machine }) => machine.deleteMachine("fault")));
  await cluster.createAgain();
  for (const { machine } of nodes) await machine.adopt();

  await writeKubeconfig(cluster, workstation);
  if (platform.site !== undefined) await shareKubeconfig(machineOf(workstation, run), platform.site);
  await prepareCluster(parts, request);

  // The time until DNS and volumes work belongs to the new cluster, and not to the runbook.
  await cluster.kubectl(["wait", "--for=condition=Ready", "nodes", "--all", "--timeout=3m"]);
  await cluster.kubectl(["wait", "--for=condition=Available", "deployments", "--all", "-A", "--timeout=3m"]);

  for (const member of members) {
    replaceCredentials(member.clientUrl, await issueCredentials(member, "etcd/ca"));
    replaceCredentials(apiUrlOf(member, groups[0] as NodeGroup), await issueCredentials(member, "ca"));
  }
}

/** An administrator's certificate from one of kubeadm's CAs. */
async function issueCredentials({ disk }: ClusterNode, ca: "ca" | "etcd/ca"): Promise<Credentials> {
  const pair = { certificate: disk.readText(`${PKI_DIR}/${ca}.crt`), key: disk.readText(`${PKI_DIR}/${ca}.key`) };
  const authority = await makeAuthority(ca, pair);
  return authority.issue({ name: "drillbook", organization: "system:masters", usages: ["client"] });
}

function containerStarter({ engine, network }: KindCluster, run: RunContext): SetupContext["startContainer"] {
  let nextNumber = FIRST_CONTAINER_NUMBER;

  return async (image, files) => {
    const folder = await mkdtemp(join(run.workDir, "container-"));
    const volumes: string[] = [];
    for (const [path, content] of Object.entries(files)) {
      const source = join(folder, basename(path));
      await writeFile(source, content);
      volumes.push(`--volume=${source}:${path}:ro`);
    }

    const address = network.address(nextNumber++);
    const flags = [`--label=${RUN_LABEL}=${run.runId}`, `--network=${network.name}`, `--ip=${address}`];
    const localImage = await localImageName(engine, image);
    await runDocker(engine, ["run", "--detach", ...flags, ...network.containerFlags, ...volumes, localImage]);
    return address;
  };
}
