/** Wraps a node of kind as a drill machine, with a root shell, files, network and, on a control plane, an etcd pod. */
import { readlinkSync } from "node:fs";
import { tryOr, waitUntil, type RunContext } from "../../../core/index.ts";
import type { Actor, Recorder } from "../../../ledger/index.ts";
import { BootError } from "../reboot-errors.ts";
import { runDocker, type EngineAddress } from "../containers/engine.ts";
import { openDisk } from "../disk/open-disk.ts";
import { processRoot } from "../disk/resolve.ts";
import { sessionPrefix, startRootShell, type ShellTarget } from "../namespaces/enter.ts";
import { createSwitchPort } from "../namespaces/network.ts";
import { processIds, readProc, readProcList } from "../process/labelled-processes.ts";
import type { StartListener } from "../process/process-start.ts";
import { writeVariables } from "../shell-driver.ts";
import { shellSession } from "../shell-session.ts";
import type { MachineDriver, NodeDriver, ShellProcess } from "../substrate.ts";
import type { KindNode } from "./kind.ts";
import { NodePower, type PowerState } from "./node-power.ts";
import { kubeletNode } from "./pod-node.ts";
import { watchPodProcesses } from "./pod-processes.ts";
import { dropEarlyApiCalls, releaseLeaderLeases } from "./reboot-delays.ts";
import { watchStaticPods } from "./static-pods.ts";
import { stopWorkloads } from "./stop-workloads.ts";

/** The name of kubeadm's static pod, and of the member's container in any pod. */
export const ETCD_CONTAINER = "etcd";

/** From a node's boot until its kubelet has started a static pod, on a busy host. */
const POD_START_TIMEOUT_MS = 120_000;

export interface ControlPlaneDriverOptions {
  readonly engine: EngineAddress;
  readonly harnessAddress: string;
  /** Prepares the machine that replaces a deleted one. */
  readonly install: () => Promise<void>;
  readonly recorder: Recorder;
  readonly onStart: StartListener;
  readonly run: RunContext;
}

/** A control plane node of a kind cluster. Disposing it stops recording the starts and exits of its etcd. */
export interface ControlPlaneDriver extends NodeDriver, Disposable {
  /** Takes over the container that `createAgain` has made for this node. */
  adopt(): Promise<void>;
  /** Lists processes that were started from a shell and are still running, as `NODE: PID COMMAND`. */
  leftRunning(): readonly ShellProcess[];
}

/** The environment of root's shell on a control plane node. The certificate paths are kubeadm's defaults. */
const SHELL_ENVIRONMENT = {
  HOME: "/root",
  PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  USER: "root",
  ETCDCTL_CACERT: "/etc/kubernetes/pki/etcd/ca.crt",
  ETCDCTL_CERT: "/etc/kubernetes/pki/etcd/healthcheck-client.crt",
  ETCDCTL_KEY: "/etc/kubernetes/pki/etcd/healthcheck-client.key",
};

/** Gives access to the shell and the files of a kind node. `getNode` is asked anew each time, since the node may restart. */
export function kindMachine(getNode: () => KindNode): MachineDriver {
  const environment: Record<string, string> = { ...SHELL_ENVIRONMENT };
  const { address, confinementFolder, name } = getNode();
  const disk = openDisk(processRoot(() => getNode().pid));
  const target = (): ShellTarget => ({ initPid: getNode().pid, confinementFolder });

  return {
    name,
    address,
    environment,
    disk,
    commandPrefix: (variables) => sessionPrefix(target(), { ...environment, ...variables }),
    export: async (variables) => {
      Object.assign(environment, variables);
      await writeVariables(disk, environment);
    },
    openSession: async (variables, options) =>
      shellSession(await startRootShell(target(), { ...environment, ...variables }, options)),
  };
}

/** Wraps a kind node as a drill machine and records its etcd's starts and exits. */
export function controlPlane(
  node: KindNode,
  { engine, harnessAddress, install, onStart, recorder, run }: ControlPlaneDriverOptions,
): ControlPlaneDriver {
  const { address, name } = node;
  const etcdPodOptions = { namespace: "kube-system", pods: [name], process: ETCD_CONTAINER, isStatic: true };
  const podWatcher = watchPodProcesses({ ...etcdPodOptions, cluster: node, recorder, run });
  const port = createSwitchPort(address, harnessAddress, node.pid);
  const power = new NodePower(node, engine, port);

  const setPower = async (state: PowerState, actor: Actor): Promise<void> => {
    // etcd dies with its node. If it died first, the kubelet could start it again.
    if (state === "off") podWatcher.markKilled(name, actor);
    await power.set(state);
    if (state === "off") await podWatcher.exited(name);
  };

  const runOnNode = async (command: readonly string[], timeoutMs?: number): Promise<string> =>
    runDocker(engine, ["exec", node.containerId, ...command], timeoutMs);

  const reboot = async (services: readonly string[]): Promise<void> => {
    if (power.isOn) {
      await stopWorkloads(runOnNode);
      await releaseLeaderLeases(runOnNode);
    }

    await setPower("off", "harness");
    await setPower("on", "harness");
    await dropEarlyApiCalls(runOnNode);
    if (!services.includes(ETCD_CONTAINER)) return;

    const hasStarted = await waitUntil(run, POD_START_TIMEOUT_MS, () => podWatcher.pidOf(name) !== null);
    if (!hasStarted) throw new BootError("kubelet");
  };

  const shell = kindMachine(() => power.requireOn());
  const staticPods = watchStaticPods({
    node: name,
    run,
    recorder,
    disk: shell.disk,
    process: ETCD_CONTAINER,
    runOnNode,
    onStart,
    onExit: (logFile) => podWatcher.copyMissedLog(name, logFile),
  });

  return {
    ...kubeletNode({ name, address, processes: podWatcher }),
    disk: shell.disk,
    environment: shell.environment,
    network: { ...port.network, setAddress: async (newAddress) => power.setAddress(newAddress) },
    export: shell.export,
    openSession: shell.openSession,
    commandPrefix: (variables) => shell.commandPrefix?.(variables) ?? [],
    lastShutdown: async () => power.shutdowns.last(),

    setPower,
    reboot,
    deleteMachine: async (actor) => {
      podWatcher.signal(name, "SIGKILL", actor);
      await power.remove();
    },
    installMachine: async () => {
      await node.recreate();
      await power.adopt();
      await install();
    },
    adopt: async () => power.adopt(),
    leftRunning: () => (power.isOn ? shellProcessesOf(node) : []),
    [Symbol.dispose]: () => {
      power[Symbol.dispose]();
      staticPods[Symbol.dispose]();
      podWatcher[Symbol.dispose]();
    },
  };
}

/** Processes started from a shell are in the node's PID namespace, but not in its container's cgroup. */
function shellProcessesOf(node: KindNode): readonly ShellProcess[] {
  const namespace = pidNamespaceOf(node.pid);

  return processIds()
    .filter((pid) => pidNamespaceOf(pid) === namespace && !readProc(pid, "cgroup").includes(node.containerId))
    .map((pid) => ({ node: node.name, pid, command: readProcList(pid, "cmdline").join(" ") }));
}

function pidNamespaceOf(pid: number): string | undefined {
  return tryOr(() => readlinkSync(`/proc/${pid}/ns/pid`), undefined);
}
