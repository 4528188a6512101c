/** Wraps a Kubernetes pod as a drill node. Such a node has no shell or network faults and cannot be replaced. */
import { spawn } from "node:child_process";
import { basename, join } from "node:path";
import { DrillError, tryOr, type RunContext } from "../../core/index.ts";
import { redactVariable, type Actor, type Recorder } from "../../ledger/index.ts";
import { openDisk } from "../disk/open-disk.ts";
import { pathError, processRoot, resolve, type Root } from "../disk/resolve.ts";
import { processIds, readProc, readProcList } from "../process/labelled-processes.ts";
import {
  openLogWithStartLine,
  readLogFrom,
  serviceLogPath,
  trackProcess,
  type TrackedProcess,
} from "../process/process-log.ts";
import type { NodeDriver } from "../substrate.ts";
import type { KindCluster } from "./kind.ts";

export interface PodNodeOptions {
  readonly name: string;
  readonly cluster: Pick<KindCluster, "address" | "pid">;
  /** The suffix of the folder name of the pod's persistent volume: `<namespace>_<PVC name>`. */
  readonly volumeDirSuffix: string;
  readonly processes: PodProcesses;
}

/** Where kind's default storage class keeps volumes (local-path-provisioner). */
const VOLUMES_DIR = "/var/local-path-provisioner";

/** Wraps a pod as a drill node whose disk is the pod's volume. The disk's path changes when the PVC is recreated. */
export function podNode({ cluster, name, processes, volumeDirSuffix }: PodNodeOptions): NodeDriver {
  const nodeRoot = processRoot(() => cluster.pid);
  const changedAtMs = (folder: string): number => {
    using volume = tryOr(() => resolve(nodeRoot, join(VOLUMES_DIR, folder)), undefined);
    return Number(volume?.stats.ctimeMs ?? 0);
  };

  const root: Root = () => {
    const folders = openDisk(nodeRoot)
      .list(VOLUMES_DIR)
      .filter((folder) => folder.endsWith(`_${volumeDirSuffix}`));
    const [newestFolder] = folders.toSorted((a, b) => changedAtMs(b) - changedAtMs(a));
    if (newestFolder === undefined) throw pathError("ENOENT", `${name} has no volume`, VOLUMES_DIR);
    return resolve(nodeRoot, join(VOLUMES_DIR, newestFolder));
  };
  return kubeletNode({ name, address: cluster.address, processes, root });
}

interface KubeletNodeOptions extends Pick<NodeDriver, "address" | "name"> {
  readonly processes: PodProcesses;
  /** Default: the host cannot reach its files. */
  readonly root?: Root;
}

/** Creates a drill node whose etcd the kubelet starts. It has files and a process, but no shell or network faults. */
export function kubeletNode({ address, name, processes, root }: KubeletNodeOptions): NodeDriver {
  const noRoot: Root = () => {
    throw pathError("ENOENT", `the host cannot reach the files of ${name}`, "/");
  };
  const rejectAsUnsupported = async (): Promise<never> => {
    throw new DrillError(
      "harness",
      "pod",
      `${name} runs in kind, which does not support this: use kubectl on the workstation`,
    );
  };
  return {
    name,
    address,
    network: { harnessAddress: "", cut: rejectAsUnsupported, heal: rejectAsUnsupported, impair: rejectAsUnsupported },
    disk: openDisk(root ?? noRoot),
    engine: () => null,
    // Nothing to do: the kubelet starts the container.
    start: async () => Promise.resolve(),
    signal: async (_process, signal, actor) => Promise.resolve(processes.signal(name, signal, actor)),
    isRunning: () => processes.pidOf(name) !== null,
    exited: async () => processes.exited(name),
    readLog: async (_process, fromByte) => readLogFrom(processes.logFileOf(name), fromByte),
    environment: {},
    enter: () => [],
    export: rejectAsUnsupported,
    openSession: rejectAsUnsupported,
    setAside: rejectAsUnsupported,
    moveBack: rejectAsUnsupported,
    deleteMachine: rejectAsUnsupported,
    installMachine: rejectAsUnsupported,
  };
}

export interface PodProcessesOptions {
  readonly cluster: Pick<KindCluster, "containerId" | "pid">;
  readonly namespace: string;
  /** The pods to watch. In each, the container and its program must have the name given in `process`, e.g. `etcd`. */
  readonly pods: readonly string[];
  readonly process: string;
  /** Whether the pods are static pods on the host network. `pods` then lists their nodes' names. Default: false. */
  readonly isStatic?: boolean;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

/** Tracks pod processes through the host's /proc, which also works while the cluster is down. */
export interface PodProcesses extends Disposable {
  pidOf(pod: string): number | null;
  exited(pod: string): Promise<void>;
  signal(pod: string, signal: NodeJS.Signals, actor: Actor): void;
  /** Call before deleting the pod, to record who caused the exit. */
  markDeleted(pod: string, actor: Actor): void;
  logFileOf(pod: string): string;
}

/** How often to scan /proc. The interval is shorter than a container restart, so that no restart is missed. */
const POLL_INTERVAL_MS = 100;
/** How long a new process is rechecked, in case it is a startup shell that has yet to exec the watched program. */
const RECHECK_NEW_PID_FOR_MS = 3000;

export function watchPodProcesses(options: PodProcessesOptions): PodProcesses {
  const { cluster, isStatic = false, namespace, pods, process: name, recorder, run } = options;
  const nodeDisk = openDisk(processRoot(() => cluster.pid));
  const processByPod = new Map<string, TrackedProcess>();
  const lastUidByPod = new Map<string, string>();
  const deletingActorByPod = new Map<string, Actor>();
  const firstSeenMsByPid = new Map<number, number>();

  const onStart = (pid: number): void => {
    const command = readProcList(pid, "cmdline");
    const variables = readProcList(pid, "environ");
    const pod = pods.find((podName) => variables.includes(`HOSTNAME=${podName}`));
    // The pod's IP changes on every restart, so record it as `$(POD_IP)`.
    const address = variables.find((variable) => variable.startsWith("POD_IP="))?.slice("POD_IP=".length) ?? "";
    if (pod === undefined || processByPod.has(pod)) return;
    const podUid = /pod([\da-f][\da-f_-]{31,35})/.exec(readProc(pid, "cgroup"))?.[1]?.replaceAll("_", "-") ?? "";
    // The same pod UID means that the kubelet restarted the container. A new UID means that the pod was deleted.
    const isSamePod = isStatic || lastUidByPod.get(pod) === podUid;
    const actor = lastUidByPod.has(pod) ? (isSamePod ? null : (deletingActorByPod.get(pod) ?? "runbook")) : "harness";
    if (!isSamePod) deletingActorByPod.delete(pod);
    lastUidByPod.set(pod, podUid);
    const podProcess = trackProcess({ node: pod, recorder, run }, name, pid);
    processByPod.set(pod, podProcess);
    const ipFreeVariables =
      address === "" ? variables : variables.map((variable) => variable.replaceAll(address, "$(POD_IP)"));
    const configFile = command.find((_, index) => command[index - 1] === "--config-file");
    const containerDisk = openDisk(processRoot(() => pid));
    const configuration = configFile === undefined ? "" : tryOr(() => containerDisk.readText(configFile), "");
    const configField = configuration === "" ? {} : { configuration };
    podProcess.record("started", { actor, command, variables: ipFreeVariables.map(redactVariable), ...configField });
    const podName = isStatic ? `${name}-${pod}` : pod;
    startCopyingLog(pod, pid, join("/var/log/pods", `${namespace}_${podName}_${podUid}`, name));
  };
  /** Copies a container's log as it grows, because the kubelet deletes the log with the pod. */
  const startCopyingLog = (pod: string, pid: number, folder: string): void => {
    // The folder is gone if the pod has just been deleted.
    const [file] = tryOr(() => nodeDisk.list(folder), []).toSorted(
      (a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10),
    );
    using log = openLogWithStartLine({ node: pod, recorder, run }, name);
    using source = tryOr(() => nodeDisk.open(join(folder, file ?? "0.log")), undefined);
    if (source === undefined) return;

    // containerd prefixes each line with the time, the stream and a partial-line flag.
    const stripPrefix = String.raw`sed --unbuffered --regexp-extended 's/^\S+ std(out|err) [FP] //'`;
    const tailCommand = `tail --bytes=+1 --follow=descriptor --pid=${pid} --sleep-interval=0.2 | ${stripPrefix}`;
    spawn("sh", ["-c", tailCommand], { stdio: [source.descriptor, log.fd, "ignore"] }).unref();
  };
  const poll = (): void => {
    for (const [pod, { killedBy, pid, record }] of processByPod) {
      if (basename(readProc(pid, "cmdline").split("\0")[0] ?? "") === name) continue;
      processByPod.delete(pod);
      record("exited", { actor: killedBy() });
    }
    const nowMs = run.clock.nowMs();
    const watchedPids = new Set([...processByPod.values()].map(({ pid }) => pid));
    const pids = new Set(processIds());
    for (const pid of firstSeenMsByPid.keys()) if (!pids.has(pid)) firstSeenMsByPid.delete(pid);
    for (const pid of pids) {
      const firstSeenAtMs = firstSeenMsByPid.get(pid) ?? nowMs;
      if (watchedPids.has(pid) || nowMs - firstSeenAtMs > RECHECK_NEW_PID_FOR_MS) continue;
      firstSeenMsByPid.set(pid, firstSeenAtMs);
      if (readProc(pid, "comm").trim() === name && readProc(pid, "cgroup").includes(cluster.containerId)) onStart(pid);
    }
  };

  const timer = setInterval(poll, POLL_INTERVAL_MS);
  return {
    pidOf: (pod) => processByPod.get(pod)?.pid ?? null,
    exited: async (pod) => processByPod.get(pod)?.exited,
    signal: (pod, signal, actor) => {
      const podProcess = processByPod.get(pod);
      podProcess?.record("signalled", { actor, signal });
      if (podProcess !== undefined) process.kill(podProcess.pid, signal);
    },
    markDeleted: (pod, actor) => {
      deletingActorByPod.set(pod, actor);
      processByPod.get(pod)?.record("signalled", { actor, signal: "SIGTERM" });
    },
    logFileOf: (pod) => serviceLogPath(run, pod, name),
    [Symbol.dispose]: () => clearInterval(timer),
  };
}
