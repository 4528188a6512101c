/** Records why pods are not ready when the wait for the application ends. Its client sees only a refused connection. */
import { hasFeature, isPodReady, machineOf, type ContainerStatus, type Pod } from "../../../sandbox/cluster/index.ts";
import { redact, shellQuote } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import type { Machine } from "../../../sandbox/machine/index.ts";
import type { ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";

const KUBECTL = "kubectl --request-timeout=5s";
const MAX_PODS = 3;
const LOG_LINES = 3;
const MAX_MESSAGE_CHARS = 400;

type Shell = Pick<Machine, "run">;
type UnreadyPod = EntryOf<"unready-pods">["pods"][number];

export function watchUnreadyPods({ cluster, drill, ledger, run }: ObserverContext): Observer {
  if (drill.application === undefined || !hasFeature(drill.platform, "kubeadm")) return {};

  return {
    afterReadBack: async ({ isSteady }) => {
      if (!isSteady) return;

      // It decides no outcome, so the drill goes on without it.
      const pods = await listUnreadyPods(machineOf(cluster.workstation, run)).catch(() => []);
      if (pods.length > 0) ledger.record({ kind: "unready-pods", atMs: run.clock.nowMs(), pods });
    },
  };
}

export async function listUnreadyPods(workstation: Shell): Promise<UnreadyPod[]> {
  const listing = await workstation.run(`${KUBECTL} get pods --all-namespaces --output=json`);
  const { items } = JSON.parse(listing) as { items: Pod[] };

  const unready = items.filter((pod) => pod.status.phase !== "Succeeded" && !isPodReady(pod));
  return Promise.all(unready.slice(0, MAX_PODS).map(async (pod) => describePod(pod, workstation)));
}

async function describePod(pod: Pod, workstation: Shell): Promise<UnreadyPod> {
  const { conditions = [], containerStatuses = [], initContainerStatuses = [], phase } = pod.status;
  const container = [...initContainerStatuses, ...containerStatuses].find(({ ready }) => !ready);
  const waiting = container?.state.waiting;

  const log = container === undefined ? "" : await readLog(pod, container, workstation);
  const statusMessage = waiting?.message ?? conditions.find(({ message }) => message !== undefined)?.message ?? "";
  const message = redact(log || statusMessage).replaceAll(/\s+/g, " ");

  return {
    name: `${pod.metadata.namespace}/${pod.metadata.name}`,
    state: waiting?.reason ?? phase,
    message: message.slice(0, MAX_MESSAGE_CHARS),
  };
}

/** Empty if the container has never started. */
async function readLog({ metadata }: Pod, { name }: ContainerStatus, workstation: Shell): Promise<string> {
  const args = ["--namespace", metadata.namespace, metadata.name, "--container", name].map(shellQuote);
  const log = await workstation.run(`${KUBECTL} logs --tail=${LOG_LINES} ${args.join(" ")}`).catch(() => "");
  return log.trim();
}
