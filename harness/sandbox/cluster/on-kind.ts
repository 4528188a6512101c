/** What static pods and a StatefulSet share: a cluster of kind. The harness sees their processes and files. */
import { DrillError, formatMs, hostNameOf, waitUntil, type RunContext } from "../../core/index.ts";
import { createKindCluster, type KindCluster, type MachineDriver } from "../machine/index.ts";
import { kubeconfig, parseKubeconfig } from "../store/index.ts";
import { hasFeature, workerNamesOf } from "./features.ts";
import type { NodeRequest } from "./nodes.ts";
import { timeStartPart } from "./start-parts.ts";

/** As `kubeadm init` advises. */
export const INSTALL_KUBECONFIG = "install -D -m 600 /etc/kubernetes/admin.conf ~/.kube/config";
/** The kubelet's longest back-off (300 s), plus a margin. */
const RESTART_TIMEOUT_MS = 330_000;

/** Creates a kind cluster, and a workstation on which root is its administrator. */
export async function startKind(
  request: NodeRequest,
  controlPlanes: readonly string[],
): Promise<{ readonly cluster: KindCluster; readonly workstation: MachineDriver }> {
  const { platform, programs, run, substrate } = request;
  const { kind: _kind, ...workstationPrograms } = programs;
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: workstationPrograms });

  const { engine, network } = substrate;
  const nodes = { controlPlanes, workers: workerNamesOf(platform) };
  const options = { ...platform.kind, ...nodes, engine, network, programs, run, hosts: [workstation] };
  const timeImport = async (task: () => Promise<void>): Promise<void> => timeStartPart(request, "images", task);
  // On kubeadm, the drill sets up while the nodes get ready, and then waits for its application.
  const cluster = await createKindCluster({ ...options, timeImport, awaitsNodes: !hasFeature(platform, "kubeadm") });

  await writeKubeconfig(cluster, workstation);
  return { cluster, workstation };
}

/** Makes root on the workstation the administrator of a cluster that kind has just created. */
export async function writeKubeconfig(cluster: KindCluster, workstation: MachineDriver): Promise<void> {
  const { server } = cluster;
  const admin = parseKubeconfig(await cluster.kubectl(["config", "view", "--raw"]));
  await workstation.disk.write("/root/.kube/config", kubeconfig({ ...admin, server, serverName: "kubernetes" }), 0o600);
}

export async function awaitRestart(name: string, run: RunContext, hasRestarted: () => boolean): Promise<void> {
  if (await waitUntil(run, RESTART_TIMEOUT_MS, hasRestarted)) return;

  const message = `the kubelet did not start etcd of ${hostNameOf(run, name)} again within ${formatMs(RESTART_TIMEOUT_MS)}`;
  throw new DrillError("environment", "rolling-restart", message);
}
