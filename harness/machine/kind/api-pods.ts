/** Tracks etcd pods through the Kubernetes API alone, for clusters whose nodes the harness cannot see. */
import { spawn, type ChildProcess } from "node:child_process";
import type { V1Pod } from "@kubernetes/client-node";
import { DrillError, messageOf, waitUntil } from "../../core/index.ts";
import { redactVariable } from "../../ledger/index.ts";
import type { KubeClient } from "../containers/kube-context.ts";
import {
  openLogWithStartLine,
  serviceLogPath,
  trackProcess,
  type NodeContext,
  type TrackedProcess,
} from "../process/process-log.ts";
import type { PodProcesses } from "./pod-node.ts";

export interface PodsOptions extends Pick<NodeContext, "recorder" | "run"> {
  readonly client: KubeClient;
  readonly namespace: string;
  /** How to run kubectl in that namespace. */
  readonly kubectl: { readonly program: string; readonly flags: readonly string[]; readonly env: NodeJS.ProcessEnv };
}

export interface Pods extends PodProcesses {
  /** Marks the run as broken, so that the failure of a Kubernetes API call is not charged to the runbook. */
  reportApiFailure(error: unknown): void;
  /** The same for a call to a pod, unless that pod's container turns out to have ended. */
  reportUnlessEnded(pod: string, error: unknown): void;
  /** Waits until each such failure has been reported or explained. Call it before the teardown. */
  settle(): Promise<void>;
}

/** The kubelet reports that a container has ended within this time. */
const EXIT_REPORT_DELAY_MS = 15_000;

/** The name of the container and of the process. */
const ETCD = "etcd";

const POLL_INTERVAL_MS = 300;
/** Linux's PID limit. Kubernetes reports no PIDs, so members get fake ones above it, which match no local process. */
const PID_MAX = 2 ** 22;

/** Records each start and exit as soon as the kubelet reports it, and copies the logs. Sends no signals. */
export function watchPods({ client, kubectl, namespace, recorder, run }: PodsOptions): Pods {
  const processByPod = new Map<string, TrackedProcess & { readonly containerId: string }>();
  const seenContainers = new Set<string>();
  const logFollowers: ChildProcess[] = [];
  const etcdContainerStatusOf = (pod?: V1Pod) => pod?.status?.containerStatuses?.find(({ name }) => name === ETCD);
  let isDisposed = false;
  let hasApiFailed = false;
  const reportApiFailure = (error: unknown): void => {
    if (isDisposed || hasApiFailed || run.signal.aborted) return;
    hasApiFailed = true;
    const message = `a call to the Kubernetes API failed: ${messageOf(error)}`;
    recorder.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome: "broken", phase: "run", message });
  };
  const pendingReports: Promise<unknown>[] = [];
  const reportUnlessEnded = (pod: string, error: unknown, member = processByPod.get(pod)): void => {
    if (member === undefined || isDisposed) return;
    const hasEnded = waitUntil(run, EXIT_REPORT_DELAY_MS, () => processByPod.get(pod) !== member, POLL_INTERVAL_MS);
    pendingReports.push(hasEnded.then((ended) => ended || reportApiFailure(error), reportApiFailure));
  };

  const onStart = (node: string, pod: V1Pod, containerId: string): void => {
    const member = trackProcess({ node, recorder, run }, ETCD, PID_MAX + seenContainers.add(containerId).size);
    processByPod.set(node, { ...member, containerId });
    const { args = [], command = [], env = [], envFrom } = pod.spec?.containers.find(({ name }) => name === ETCD) ?? {};
    // The API does not show values that come from a ConfigMap or Secret, so record where they come from.
    const variables = env.map(({ name, value, valueFrom }) => `${name}=${value ?? JSON.stringify(valueFrom)}`);
    if (envFrom !== undefined) variables.push(`ETCD_ENV_FROM=${JSON.stringify(envFrom)}`);
    member.record("started", {
      actor: null,
      command: [...command, ...args],
      variables: variables.map(redactVariable),
    });
    using log = openLogWithStartLine({ node, recorder, run }, ETCD);
    const logArgs = [...kubectl.flags, "logs", "--follow", `--container=${ETCD}`, node];
    const follower = spawn(kubectl.program, logArgs, { env: kubectl.env, stdio: ["ignore", log.fd, "ignore"] });
    const container = processByPod.get(node);
    logFollowers.push(
      follower.on("exit", () => container && reportUnlessEnded(node, `${node}'s log broke off`, container)),
    );
  };
  const onPods = (pods: readonly V1Pod[]): void => {
    for (const [node, { containerId, killedBy, record }] of processByPod) {
      const status = etcdContainerStatusOf(pods.find(({ metadata }) => metadata?.name === node));
      if (status?.containerID === containerId && status.state?.running !== undefined) continue;
      processByPod.delete(node);
      record("exited", { actor: killedBy() });
    }
    for (const pod of pods) {
      const containerId = etcdContainerStatusOf(pod)?.containerID;
      if (containerId && !seenContainers.has(containerId)) onStart(pod.metadata?.name ?? "", pod, containerId);
    }
  };
  const poll = async (): Promise<void> => {
    const list = await client.core
      .listNamespacedPod({ namespace, labelSelector: `app=${ETCD}` })
      .catch(reportApiFailure);
    if (isDisposed) return;
    if (list) onPods(list.items);
    setTimeout(() => void poll(), POLL_INTERVAL_MS);
  };
  void poll();
  return {
    reportApiFailure,
    reportUnlessEnded,
    settle: async () => void (await Promise.all(pendingReports)),
    pidOf: (pod) => processByPod.get(pod)?.pid ?? null,
    exited: async (pod) => processByPod.get(pod)?.exited,
    signal: () => {
      throw new DrillError("harness", "pod", "Kubernetes' API cannot signal a process");
    },
    markDeleted: (pod, actor) => processByPod.get(pod)?.record("signalled", { actor, signal: "SIGTERM" }),
    logFileOf: (pod) => serviceLogPath(run, pod, ETCD),
    [Symbol.dispose]: () => {
      isDisposed = true;
      for (const logFollower of logFollowers) logFollower.kill("SIGKILL");
    },
  };
}
