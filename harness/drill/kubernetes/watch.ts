/** Runs an application on a kubeadm cluster, lets it live on after the backup, and checks the nodes after the recovery. */
import { hasFeature } from "../../cluster/index.ts";
import { DrillError, formatMs, messageOf, waitUntil } from "../../core/index.ts";
import { KUBERNETES_CHECK_IDS, type KubernetesCheckId } from "../../ledger/index.ts";
import type { ClusterNode } from "../../store/index.ts";
import { currentMembers, type Context } from "../stage.ts";
import {
  create,
  FRESH,
  LATER,
  list,
  pathOf,
  readContents,
  remove,
  RETIRED,
  SCALED,
  send,
  SHOP,
  type App,
  type Call,
} from "./application.ts";
import { listRunningPods, OBSERVERS, type Scene } from "./observe.ts";

export interface KubernetesWatch {
  /** Ages the backup, if there is one, then creates one application and deletes another. */
  afterPreparation(): Promise<void>;
  /** Tries each check until it has held, or the time is up. It changes only objects of its own. @returns whether all held. */
  observe(): Promise<boolean>;
}

const PAUSE_MS = 500;

/**
 * Starts the application. Null unless the platform is kubeadm's.
 * @throws DrillError `environment` if it does not serve, since the checks would prove nothing then.
 */
export async function watchKubernetes(ctx: Context): Promise<KubernetesWatch | null> {
  const { cluster, drill, ledger, plan, run, settings } = ctx;
  const { callApi, workers = [] } = cluster;
  const [first] = cluster.nodes;
  if (!hasFeature(drill.platform, "kubeadm") || callApi === undefined || first === undefined) return null;
  const callOn =
    (node: ClusterNode): Call =>
    async (request) =>
      callApi(node.name, request);
  const call = callOn(first);
  const image = (await first.run("containerd config dump | grep -om1 '[-a-z0-9./]*/pause:[0-9.]*'")).trim();
  const podSettings = { image, runsOnControlPlane: workers.length === 0 };
  if (
    (await send(
      call,
      { method: "POST", path: pathOf("namespaces"), body: { metadata: { name: SHOP.namespace } } },
      409,
    )) === null
  )
    throw new DrillError(
      "usage",
      "setup",
      `the namespace ${SHOP.namespace} is the drill's own. Use another in your manifests`,
    );
  await create(call, SHOP, 1, podSettings);
  await create(call, RETIRED, 1, podSettings);
  await create(call, SCALED, 0, podSettings);
  const lasting = {
    addresses: new Map<string, string>(),
    firstRenewals: new Map<string, string>(),
    contents: await readContents(call),
    callOn,
  };
  const sceneOf = async (required: readonly App[]): Promise<Scene> => {
    const members = await currentMembers(ctx);
    const callAny: Call = async (request) => {
      let reply = await callOn(members[0] ?? first)(request);
      for (const member of members.slice(1)) if ((reply.status ?? 500) >= 500) reply = await callOn(member)(request);
      return reply;
    };
    const running = new Map<ClusterNode, ReturnType<typeof listRunningPods>>();
    let pods: ReturnType<Scene["pods"]> | undefined;
    return {
      ...lasting,
      members,
      formerMembers: cluster.nodes.filter((node) => !members.includes(node)),
      nodes: [...members, ...workers],
      required,
      call: callAny,
      pods: async () => (pods ??= list(callAny, pathOf("pods"))),
      runningOn: async (node) => running.get(node) ?? running.set(node, listRunningPods(node)).get(node) ?? new Map(),
    };
  };
  const awaitServing = async (required: readonly App[], ...checks: readonly KubernetesCheckId[]): Promise<void> => {
    let problems: readonly string[] = [];
    const isServing = async (): Promise<boolean> => {
      const scene = await sceneOf(required);
      for (const check of checks) {
        problems = await OBSERVERS[check](scene).catch((error: unknown) => [messageOf(error)]);
        if (problems.length > 0) return false;
      }
      return true;
    };
    if (await waitUntil(run, settings.kubernetesWithinMs, isServing, PAUSE_MS)) return;
    const message = `Kubernetes does not work before the fault, after ${formatMs(settings.kubernetesWithinMs)}: ${problems.join("; ")}`;
    throw new DrillError("environment", "application", message);
  };
  await awaitServing([SHOP, RETIRED], "services-routed", "credentials-accepted");
  return {
    afterPreparation: async () => {
      if (plan.recoveryPoint.kind !== "backup") return;
      await ageBackup(ctx, first);
      await create(call, LATER, 1, podSettings);
      await remove(call, RETIRED);
      await awaitServing([SHOP, LATER], "services-routed", "pods-match-api");
    },
    observe: async () => {
      const pending = new Set(KUBERNETES_CHECK_IDS);
      let deadlineMs: number | undefined;
      let isRequested = false;
      const requestPods = async ({ call: callAny }: Scene): Promise<void> => {
        await create(callAny, FRESH, null, podSettings);
        await create(callAny, SCALED, 0, podSettings);
        await send(callAny, { method: "PATCH", path: pathOf("deployments", SCALED), body: { spec: { replicas: 1 } } });
        isRequested = true;
      };
      for (let isLast = false; pending.size > 0 && !isLast; await run.clock.sleep(PAUSE_MS, run.signal)) {
        const sentAtMs = run.clock.nowMs();
        isLast = sentAtMs > (deadlineMs ??= sentAtMs + settings.kubernetesWithinMs);
        const scene = await sceneOf([SHOP, FRESH]);
        const refusal = isRequested ? null : await requestPods(scene).catch(messageOf);
        const look = async (check: KubernetesCheckId): Promise<void> => {
          const result = await OBSERVERS[check](scene).then(
            (problems) => ({
              holds: problems.length === 0,
              problems: refusal && check === "new-pods-run" ? [`no pod can be created (${refusal})`] : problems,
            }),
            (error: unknown) => ({ holds: null, problems: [messageOf(error)] }),
          );
          run.signal.throwIfAborted();
          ledger.record({ kind: "kubernetes-check", atMs: run.clock.nowMs(), sentAtMs, check, ...result });
          if (result.holds === true) pending.delete(check);
        };
        await Promise.all([...pending].map(look));
      }
      return pending.size === 0;
    },
  };
}

/** What the probes and an idle cluster add to the workload, for each member. */
const OTHER_WRITES_PER_SECOND = 8;
/** A runbook is taken to run this long at most after the API is back, whatever the RTO. */
const MAX_RUNBOOK_MS = 300_000;
const WRITER_COUNT = 32;

/**
 * Makes more revisions than the drill can write after a restore. A client that waits for its old revision catches up
 * once the store has passed it. With a backup of a few seconds that would hide the harm; a real backup is hours old.
 */
async function ageBackup({ cluster, plan, run, settings }: Context, { name }: ClusterNode): Promise<void> {
  const rate = plan.workload.writesPerSecond + OTHER_WRITES_PER_SECOND * cluster.nodes.length;
  let missing = (rate * (Math.min(plan.objectives.rtoMs, MAX_RUNBOOK_MS) + settings.kubernetesWithinMs)) / 1000;
  await using client = (cluster.openMemberClient ?? cluster.openClient)(name, { timeoutMs: settings.steadyWithinMs });
  const write = async (): Promise<void> => {
    while (missing-- > 0 && !run.signal.aborted) {
      const { outcome, reason } = await client.put("drillbook/age", "");
      if (outcome !== "acknowledged")
        throw new DrillError("environment", "application", `the backup cannot be aged: ${reason}`);
    }
  };
  await Promise.all(Array.from({ length: WRITER_COUNT }, write));
}
