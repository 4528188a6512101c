/** Presents a kind control plane as a machine: a root shell, its files, its network, and etcd as a static pod. */
import { readlinkSync } from "node:fs";
import { DrillError, tryOr, type RunContext } from "../../core/index.ts";
import type { Actor, Recorder } from "../../ledger/index.ts";
import {
  connectShell,
  networkPort,
  processIds,
  readProc,
  readProcList,
  removeContainer,
  runDocker,
  shellSession,
  type EngineAddress,
  type Node,
} from "../../machine/index.ts";
import type { KindNode } from "./kind.ts";
import { kubeletNode, watchPodProcesses } from "./pod-node.ts";

export interface ControlPlaneOptions {
  readonly engine: EngineAddress;
  readonly harnessAddress: string;
  readonly recorder: Recorder;
  readonly run: RunContext;
}

/** A control plane node. Disposing it stops watching its etcd. */
export interface ControlPlane extends Node, Disposable {
  /** See `Substrate.leftRunning`. */
  leftRunning(): readonly string[];
}

/** https://kubernetes.io/docs/setup/best-practices/certificates/#certificate-paths */
const ENVIRONMENT = {
  HOME: "/root",
  PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
  KUBECONFIG: "/etc/kubernetes/admin.conf",
  ETCDCTL_CACERT: "/etc/kubernetes/pki/etcd/ca.crt",
  ETCDCTL_CERT: "/etc/kubernetes/pki/etcd/healthcheck-client.crt",
  ETCDCTL_KEY: "/etc/kubernetes/pki/etcd/healthcheck-client.key",
};

/** Starts recording the node's etcd processes. Root of a kind node is root of the host, since its container is privileged. */
export function controlPlane(
  node: KindNode,
  { engine, harnessAddress, recorder, run }: ControlPlaneOptions,
): ControlPlane {
  const { address, containerId, name } = node;
  const pod = { namespace: "kube-system", pods: [name], process: "etcd", isStatic: true };
  const processes = watchPodProcesses({ ...pod, cluster: node, recorder, run });
  const docker = async (...args: readonly string[]): Promise<string> => runDocker(engine, [...args, containerId]);
  const pidNamespaceOf = (pid: number): string | null => tryOr(() => readlinkSync(`/proc/${pid}/ns/pid`), null);
  let power: "off" | "paused" | "on" = "on";
  // The PID of a stopped node may now belong to another process.
  const requireRunning = (): KindNode => {
    if (power !== "on") throw new DrillError("harness", "machine", `${name} is ${power}`);
    return node;
  };
  const setPower = async (state: typeof power, actor: Actor): Promise<void> => {
    if (state === power) return;
    const wasPaused = power === "paused";
    power = state;
    if (state === "paused") await docker("pause");
    else if (state === "off") {
      // Killing etcd first records who caused its exit.
      processes.signal(name, "SIGKILL", actor);
      await docker("kill");
    } else await docker(wasPaused ? "unpause" : "start");
    node.pid = Number(await docker("inspect", "--format={{.State.Pid}}"));
  };
  // Assign instead of spreading, to keep the getter for `disk`.
  return Object.assign(kubeletNode({ name, address, processes, diskOf: () => requireRunning().rootDir }), {
    environment: ENVIRONMENT,
    network: networkPort(address, harnessAddress, { attachedPid: node.pid, canImpair: false }).network,
    openSession: async (variables) => {
      const target = { init: requireRunning().pid, controlDir: run.workDir };
      return shellSession(await connectShell(target, { ...ENVIRONMENT, ...variables }));
    },
    setPower,
    deleteMachine: async (actor) => {
      power = "off";
      processes.signal(name, "SIGKILL", actor);
      await removeContainer(engine, containerId);
    },
    // Shells enter the node's namespaces but stay outside its cgroup.
    leftRunning: () => {
      const namespace = power === "on" ? pidNamespaceOf(node.pid) : undefined;
      return processIds()
        .filter((pid) => pidNamespaceOf(pid) === namespace && !readProc(pid, "cgroup").includes(containerId))
        .map((pid) => `${name}: ${pid} ${readProcList(pid, "cmdline").join(" ")}`);
    },
    [Symbol.dispose]: () => processes[Symbol.dispose](),
  } satisfies Partial<ControlPlane>);
}
