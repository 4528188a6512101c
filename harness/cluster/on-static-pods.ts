/** Members that run as kubeadm's static pods, each on a node of kind. */
import { mkdtemp, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import type { RunContext } from "../core/index.ts";
import {
  controlPlane,
  ETCD_CONTAINER,
  localImageName,
  RUN_LABEL,
  runDocker,
  type KindCluster,
} from "../machine/index.ts";
import { kubeconfig, makeAuthority, type ClusterNode } from "../store/index.ts";
import { connectWorkstation, installNode } from "./kind-node.ts";
import { KUBEADM_CONFIG_FILE, withPreflight } from "./kubeadm-config.ts";
import { machineOf } from "./machine-of.ts";
import { clusterNode, type NodeGroup, type NodeRequest, type Nodes } from "./nodes.ts";
import { INSTALL_KUBECONFIG, startKind } from "./on-kind.ts";
import type { SetupContext } from "./platform.ts";

/** Where the addresses of a platform's own containers begin in the network. */
const FIRST_CONTAINER_NUMBER = 101;
const PKI_DIR = "/etc/kubernetes/pki";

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
  await Promise.all(nodes.map(async (node) => installNode(node, workstation, request)));

  for (const { disk } of nodes) {
    const config = disk.readText(KUBEADM_CONFIG_FILE);
    await disk.write(KUBEADM_CONFIG_FILE, withPreflight(config));
  }

  const members = nodes.slice(0, platform.members.length);
  for (const node of members) await node.run(INSTALL_KUBECONFIG);
  await authorizeKubectl(cluster, members[0] as ClusterNode);
  await connectWorkstation(machineOf(workstation, run), nodes);
  // The API refuses a pod until this account exists, and `setup` may create one.
  await cluster.kubectl(["wait", "--for=create", "serviceaccount/default", "--timeout=3m"]);

  return {
    nodes: members,
    workers: nodes.slice(members.length),
    machines: nodes,
    workstation,
    kubectl: cluster.kubectl,
    startContainer: containerStarter(cluster, run),
    restart: async ({ machine }) => machine.reboot?.([ETCD_CONTAINER]),
    leftRunning: () => nodes.flatMap(({ machine }) => machine.leftRunning()),
  };
}

/** Gives the host's kubectl a certificate of its own, instead of kind's copy of admin.conf. */
async function authorizeKubectl(cluster: KindCluster, { disk }: ClusterNode): Promise<void> {
  const caPair = { certificate: disk.readText(`${PKI_DIR}/ca.crt`), key: disk.readText(`${PKI_DIR}/ca.key`) };
  const authority = await makeAuthority("kubernetes", caPair);
  const user = await authority.issue({ name: "drillbook", organization: "system:masters", usages: ["client"] });

  await writeFile(cluster.kubeconfig, kubeconfig({ ...user, server: cluster.server, serverName: "kubernetes" }));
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
