/** Stops the pods on a node of kind as a graceful node shutdown does, so that a database can save what it has in memory. */
import { ShutdownError } from "../reboot-errors.ts";

/** The namespaces of Kubernetes' and kind's own pods. */
export const SYSTEM_NAMESPACES: ReadonlySet<string> = new Set(["kube-system", "local-path-storage"]);

const DEFAULT_GRACE_SECONDS = 30;
/** An operator may ask for half an hour. */
const MAX_GRACE_SECONDS = 120;
/** How long the runtime may take beyond the grace period. This is the kubelet's `runtimeRequestTimeout`; crictl's default is 2 s. */
const REQUEST_TIMEOUT_SECONDS = 120;
const COMMAND_TIMEOUT_MS = (MAX_GRACE_SECONDS + REQUEST_TIMEOUT_SECONDS + 30) * 1000;

const CRICTL = ["crictl", `--timeout=${REQUEST_TIMEOUT_SECONDS}s`];

/** Runs a program as root on a node, and returns its output. */
export type RunOnNode = (command: readonly string[], timeoutMs?: number) => Promise<string>;

/** The kubelet copies these settings of a pod onto its containers (pkg/kubelet/kuberuntime/labels.go). */
interface Container {
  readonly id: string;
  readonly labels: { readonly "io.kubernetes.pod.namespace": string };
  readonly annotations: {
    readonly "io.kubernetes.pod.terminationGracePeriod"?: string;
    readonly "io.kubernetes.container.preStopHandler"?: string;
  };
}

/**
 * Leaves the system's pods running: they lose nothing when they are killed, and the API server takes 30 s to stop.
 * @throws ShutdownError if the kubelet or a container does not stop.
 */
export async function stopWorkloads(runOnNode: RunOnNode): Promise<void> {
  try {
    // Otherwise the kubelet would start the containers again.
    await runOnNode(["systemctl", "stop", "kubelet"]);

    const workloads = await listWorkloads(runOnNode);
    await Promise.all(workloads.map(async (container) => stopContainer(container, runOnNode)));
  } catch (error) {
    throw new ShutdownError("Drillbook could not stop the pods before its own reboot of the node", error);
  }
}

/** Starts containerd if it is stopped, because its containers go on running without it. */
async function listWorkloads(runOnNode: RunOnNode): Promise<readonly Container[]> {
  try {
    await runOnNode(["systemctl", "start", "containerd"]);
  } catch {
    // The node is damaged, and the boot will show that.
    return [];
  }

  const { containers } = JSON.parse(await runOnNode([...CRICTL, "ps", "--output=json"])) as { containers: Container[] };
  return containers.filter(({ labels }) => !SYSTEM_NAMESPACES.has(labels["io.kubernetes.pod.namespace"]));
}

async function stopContainer({ annotations, id }: Container, runOnNode: RunOnNode): Promise<void> {
  const graceSeconds = Number(annotations["io.kubernetes.pod.terminationGracePeriod"] ?? DEFAULT_GRACE_SECONDS);
  const timeout = `--timeout=${Math.min(graceSeconds, MAX_GRACE_SECONDS)}`;

  const hookJson = annotations["io.kubernetes.container.preStopHandler"] ?? "{}";
  const { exec: hook } = JSON.parse(hookJson) as { exec?: { command: string[] } };
  if (hook !== undefined) {
    // The kubelet also stops a container whose hook has failed.
    await runOnNode([...CRICTL, "exec", "--sync", timeout, id, ...hook.command], COMMAND_TIMEOUT_MS).catch(() => {});
  }

  await runOnNode([...CRICTL, "stop", timeout, id], COMMAND_TIMEOUT_MS);
}
