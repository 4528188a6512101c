/** Members that run as pods on kind: kubeadm's static pods, or a StatefulSet. The harness sees their processes and files. */
import { mkdtemp, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { DrillError, formatMs, waitUntil, type RunContext } from "../core/index.ts";
import {
  controlPlane,
  createKindCluster,
  ETCD_CONTAINER,
  kindMachine,
  podNode,
  RUN_LABEL,
  runDocker,
  watchPodProcesses,
  type KindCluster,
  type MachineDriver,
  type PodProcesses,
} from "../machine/index.ts";
import { kubeconfig, parseKubeconfig, stopMember, type ClusterNode } from "../store/index.ts";
import { connectWorkstation, installNode } from "./kind-node.ts";
import { machineOf } from "./machine-of.ts";
import { clusterNode, type NodeGroup, type NodeRequest, type Nodes } from "./nodes.ts";
import type { RunsAsStatefulSet, Site } from "./platform.ts";

const process = ETCD_CONTAINER;
/** As `kubeadm init` advises. */
const INSTALL_KUBECONFIG = "install -D -m 600 /etc/kubernetes/admin.conf ~/.kube/config";
/** The timeout for a pod to stop. */
const STOP_TIMEOUT_MS = 120_000;
/** The kubelet's longest back-off (300 s), plus a margin. */
const RESTART_TIMEOUT_MS = 330_000;

export async function asStaticPods(request: NodeRequest): Promise<Nodes> {
  const { cleanup, groups, platform, run } = request;
  const { cluster, workstation } = await startKind(request, platform.members.length);
  const { engine, network } = cluster;
  const nodes = cluster.nodes.map((kindNode) => {
    const install = async (): Promise<void> => installNode(node, workstation, request);
    const machine = cleanup.use(controlPlane(kindNode, { ...request, engine, ...network, install }));
    const node: ClusterNode = clusterNode(request, groups[0] as NodeGroup, machine, { process });
    return { ...node, machine, install };
  });
  await Promise.all(nodes.map(async ({ install }) => install()));
  const members = nodes.slice(0, platform.members.length);
  for (const node of members) await node.run(INSTALL_KUBECONFIG);
  await connectWorkstation(machineOf(workstation, run), nodes);
  let containerCount = 0;
  return {
    nodes: members,
    workers: nodes.slice(members.length),
    machines: nodes,
    workstation,
    kubectl: cluster.kubectl,
    startContainer: async (image, files) => {
      const [folder, address] = [
        await mkdtemp(join(run.workDir, "container-")),
        network.address(101 + containerCount++),
      ];
      for (const [path, content] of Object.entries(files)) await writeFile(join(folder, basename(path)), content);
      const volumes = Object.keys(files).map((path) => `--volume=${join(folder, basename(path))}:${path}:ro`);
      const flags = [`--label=${RUN_LABEL}=${run.runId}`, `--network=${network.name}`, `--ip=${address}`];
      await runDocker(engine, ["run", "--detach", ...flags, ...network.containerFlags, ...volumes, image]);
      return address;
    },
    restart: async (node) => {
      await stopMember(node, run, STOP_TIMEOUT_MS);
      await awaitRestart(node.name, run, () => node.machine.isRunning(process));
    },
    leftRunning: () => nodes.flatMap(({ machine }) => machine.leftRunning()),
  };
}

export async function asStatefulSet(request: NodeRequest, namespace: string): Promise<Nodes> {
  const { cleanup, groups, run } = request;
  const { cluster, workstation } = await startKind(request, 1);
  const machine = machineOf(
    kindMachine(() => cluster, run),
    run,
  );
  await machine.run(INSTALL_KUBECONFIG);
  const processesByPod = new Map<string, PodProcesses>();
  const nodes = groups.flatMap((group) => {
    const { argumentOf, claim, service } = group.member.runsAs as RunsAsStatefulSet;
    const { members: pods, recorder } = group;
    const processes = cleanup.use(watchPodProcesses({ cluster, namespace, pods, process, recorder, run }));
    return pods.map((name) => {
      processesByPod.set(name, processes);
      const pod = podNode({ name, cluster, processes, volumeDirSuffix: `${namespace}_${claim}-${name}` });
      const processTag = argumentOf?.(name, run.runId) ?? name;
      return clusterNode(request, group, pod, { process, processTag, host: `${name}.${service}.${namespace}.svc` });
    });
  });
  const kubectl: Site["kubectl"] = async (args, input) => cluster.kubectl([...args, `--namespace=${namespace}`], input);
  return {
    nodes,
    machines: [machine],
    workstation,
    namespace,
    kubectl: cluster.kubectl,
    // A NodePort also works while the pod is not ready.
    expose: async (pods, port) => {
      const services = pods.map((pod) => {
        const selector = { "statefulset.kubernetes.io/pod-name": pod };
        const spec = { type: "NodePort", publishNotReadyAddresses: true, selector, ports: [{ port }] };
        return JSON.stringify({ apiVersion: "v1", kind: "Service", metadata: { name: `drillbook-${pod}` }, spec });
      });
      const ports = await kubectl(
        ["create", '--output=jsonpath={.spec.ports[0].nodePort}{" "}', "-f", "-"],
        services.join("\n"),
      );
      return ports.split(" ", pods.length).map((nodePort) => `https://${cluster.address}:${nodePort}`);
    },
    restart: async (node) => restartPod(node, kubectl, processesByPod.get(node.name) as PodProcesses, run),
  };
}

/** Creates a kind cluster, and a workstation on which root is its administrator. */
async function startKind(
  { platform, programs, run, substrate }: NodeRequest,
  nodeCount: number,
): Promise<{ readonly cluster: KindCluster; readonly workstation: MachineDriver }> {
  const { kind: _kind, ...workstationPrograms } = programs;
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: workstationPrograms });
  const { engine, network } = substrate;
  const options = { ...platform.kind, nodeCount, engine, network, programs, run, hosts: [workstation] };
  const cluster = await createKindCluster(options);
  const { server } = cluster;
  const admin = parseKubeconfig(await cluster.kubectl(["config", "view", "--raw"]));
  await workstation.disk.write("/root/.kube/config", kubeconfig({ ...admin, server, serverName: "kubernetes" }), 0o600);
  return { cluster, workstation };
}

/** Deletes a pod, and waits until its StatefulSet has recreated it with the same volume and etcd runs again. */
async function restartPod(
  { name }: ClusterNode,
  kubectl: Site["kubectl"],
  processes: PodProcesses,
  run: RunContext,
): Promise<void> {
  const oldPid = processes.pidOf(name);
  processes.markDeleted(name, "harness");
  await kubectl(["delete", "pod", name]);
  await awaitRestart(name, run, () => ![null, oldPid].includes(processes.pidOf(name)));
}

async function awaitRestart(name: string, run: RunContext, hasRestarted: () => boolean): Promise<void> {
  if (await waitUntil(run, RESTART_TIMEOUT_MS, hasRestarted)) return;
  const message = `the kubelet did not start etcd of ${name} again within ${formatMs(RESTART_TIMEOUT_MS)}`;
  throw new DrillError("environment", "rolling-restart", message);
}
