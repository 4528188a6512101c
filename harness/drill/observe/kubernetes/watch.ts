/** Runs an application on a kubeadm cluster, changes it after the backup, and checks the nodes after the recovery. */
import { hasFeature } from "../../../sandbox/cluster/index.ts";
import { DrillError, formatMs, hostNameOf, memoize, messageOf, waitUntil } from "../../../core/index.ts";
import { KUBEADM_CHECK_IDS, type EntryOf, type KubeadmCheckId } from "../../../ledger/index.ts";
import type { ClusterNode } from "../../../sandbox/store/index.ts";
import { currentMembers, withWorkers, type ObserverContext } from "../context.ts";
import type { Attempt } from "../deadline/deadline.ts";
import type { Observer, ServiceState } from "../observer.ts";
import { ageBackup, revisionsAfterRestore } from "./age-backup.ts";
import {
  chooseSample,
  create,
  createNamespace,
  firstToAnswer,
  FRESH,
  list,
  pathOf,
  readContents,
  remove,
  SCALED,
  send,
  untilAnswered,
  type App,
  type ApiCall,
  type PodSettings,
} from "./application.ts";
import { listRunningPods, OBSERVERS, type Scene } from "./observe.ts";
import { isShopServed, startShopClient, type ShopClient } from "./shop-client.ts";
import { StrandedPods } from "./stranded-pods.ts";
import { kubernetesWait } from "./wait.ts";

const PAUSE_MS = 500;
/**
 * The shop counts as down after this long without an answer. It exceeds a request's timeout plus the request interval.
 */
const SHOP_DOWN_AFTER_MS = 3000;

/** What stays the same from one round of observations to the next. */
interface Setup extends Pick<Scene, "addresses" | "callOn" | "contents" | "firstRenewals" | "sample"> {
  readonly ctx: ObserverContext;
  readonly first: ClusterNode;
  /** For the requests before the fault, whose time is not measured. */
  readonly setupCall: ApiCall;
  readonly podSettings: PodSettings;
}

/** What the wait after the runbook knows besides its `Setup`. */
interface RecoveryWait {
  /** Undefined if the cluster is new. */
  readonly shop?: ShopClient;
  readonly isCutShort: (() => boolean) | undefined;
}

/** @throws DrillError `environment` if the application does not serve, since the checks would prove nothing then. */
export async function watchKubernetes(
  ctx: ObserverContext,
  mayBackupHoldStore: () => Promise<boolean>,
): Promise<Observer> {
  const setup = await createApplication(ctx);
  if (setup === undefined) return {};
  if (ctx.spec.replacesCluster) return watchNewCluster(setup);

  const shopClient = await openShop(setup);
  let hasBackup = false;

  return {
    afterBackup: () => {
      hasBackup = ctx.spec.recoveryPoint.kind === "backup";
    },
    duringWarmUp: async () => {
      if (!hasBackup) return;

      if (await mayBackupHoldStore()) await outliveBackup(setup);
      // Record the revision anyway: the judge needs it if the runbook restores a copy that Drillbook has not seen.
      else await ageBackup(ctx, setup.first, 0);
    },
    service: {
      limit: kubernetesWait(setup.ctx, "kubernetes"),
      awaitWorking: async (pass, isCutShort) =>
        pass === "after-restart"
          ? observeAfterReboot(setup, setup.sample.shop)
          : observeUntilAllHold(setup, { shop: shopClient, isCutShort }),
    },
    // Don't await this, so that the read-back can start. A later `stop()` awaits the last requests and throws their
    // error.
    afterRecovery: () => void shopClient.stop().catch(() => {}),
    afterReadBack: shopClient.stop,
    [Symbol.asyncDispose]: async () => shopClient[Symbol.asyncDispose](),
  };
}

/**
 * Observes a replacement cluster. The shop is not restored there, but a restore can still break the cluster, for
 * example by bringing back a webhook without its pod.
 */
function watchNewCluster(setup: Setup): Observer {
  return {
    service: {
      limit: kubernetesWait(setup.ctx, "kubernetes"),
      awaitWorking: async (pass, isCutShort) =>
        pass === "after-restart" ? observeAfterReboot(setup, FRESH) : observeUntilAllHold(setup, { isCutShort }),
    },
  };
}

/** Undefined unless the platform is kubeadm's. */
export async function createApplication(ctx: ObserverContext): Promise<Setup | undefined> {
  const { cluster, drill } = ctx;
  const { callApi, workers = [] } = cluster;
  const [first] = cluster.nodes;
  if (!hasFeature(drill.platform, "kubeadm") || callApi === undefined || first === undefined) return undefined;

  const callOn =
    (node: ClusterNode): ApiCall =>
    async (request) =>
      callApi(node.name, request);
  const call = untilAnswered(callOn(first), ctx.run, ctx.settings.kubernetesWithinMs);
  const image = await first.run("containerd config dump | grep -om1 '[-a-z0-9./]*/pause:[0-9.]*'");
  const podSettings = { image: image.trim(), runsOnControlPlane: workers.length === 0 };

  const sample = await chooseSample(call);
  const setup = {
    ctx,
    first,
    podSettings,
    sample,
    callOn,
    setupCall: call,
    addresses: new Map(),
    firstRenewals: new Map(),
  };
  if (ctx.spec.replacesCluster) return { ...setup, contents: new Map() };

  // Don't retry this request: a second attempt would find the namespace and mistake it for the user's.
  await createNamespace(callOn(first), sample.shop.namespace);
  await create(call, sample.shop, 1, podSettings);
  await create(call, sample.retired, 1, podSettings);
  await create(call, SCALED, 0, podSettings);

  return { ...setup, contents: await readContents(call, sample.shop) };
}

/** Ages the backup, then creates one application and deletes another. */
async function outliveBackup(setup: Setup): Promise<void> {
  const { ctx, first, podSettings, sample, setupCall } = setup;

  await ageBackup(ctx, first, revisionsAfterRestore(ctx));
  await create(setupCall, sample.later, 1, podSettings);
  await remove(setupCall, sample.retired);
  await awaitServing(setup, [sample.shop, sample.later], ["services-routed", "pods-match-api"]);
}

/** Waits until each node runs its pods and reaches the app by its name again. */
async function observeAfterReboot(setup: Setup, app: App): Promise<ServiceState> {
  let attempt: KubernetesTry = { holds: null, problems: [] };

  await setup.ctx.deadline.waitFor(kubernetesWait(setup.ctx, "kubernetes"), async () => {
    attempt = await tryChecks(setup, [app], ["services-routed", "pods-match-api"]);
    return { isDone: attempt.holds === true, state: attempt.problems };
  });
  return attempt;
}

/** Waits until the application serves, and starts its client. */
async function openShop(setup: Setup): Promise<ShopClient> {
  const { ctx, sample, setupCall } = setup;
  const urls = await findShop(setup, setupCall);

  // This wait comes first, because it costs the starting nodes less CPU than the checks do.
  const isServed = await waitUntil(ctx.run, ctx.settings.kubernetesWithinMs, async () => isShopServed(urls), PAUSE_MS);
  if (!isServed) throw notWorkingError(ctx, ["the sample application (shop) does not answer at its node port"]);

  await awaitServing(setup, [sample.shop, sample.retired], ["services-routed", "credentials-accepted"]);
  return startShopClient(ctx, urls);
}

/** The shop's URL on each node. @throws if its Service has no node port. */
async function findShop({ ctx: { cluster }, sample }: Setup, call: ApiCall): Promise<readonly string[]> {
  const service = await send(call, { path: pathOf("services", sample.shop) });
  const port = service?.spec?.ports?.[0]?.nodePort;
  if (port === undefined) throw new Error("the sample application (shop) has no node port");

  return withWorkers(cluster).nodes.map(({ address }) => `http://${address}:${port}/healthz`);
}

async function sceneOf(setup: Setup, required: readonly App[]): Promise<Scene> {
  const { callOn, ctx, first } = setup;
  const { nodes, workers = [] } = ctx.cluster;
  const members = await currentMembers(ctx);

  const callAny = firstToAnswer(members.length > 0 ? members : [first], async (node, request) => callOn(node)(request));

  let pods: ReturnType<Scene["pods"]> | undefined;
  return {
    ...setup,
    members,
    formerMembers: nodes.filter((node) => !members.includes(node)),
    nodes: [...members, ...workers],
    required,
    hostOf: (node) => hostNameOf(ctx.run, node),
    call: callAny,
    pods: async () => (pods ??= list(callAny, pathOf("pods"))),
    runningOn: memoize(listRunningPods),
  };
}

type KubernetesTry = Pick<EntryOf<"kubernetes-check">, "holds" | "problems" | "reason">;

async function tryCheck(check: KubeadmCheckId, scene: Scene): Promise<KubernetesTry> {
  try {
    const observation = await OBSERVERS[check](scene);
    return { holds: observation.problems.length === 0, ...observation };
  } catch (error) {
    return { holds: null, problems: [messageOf(error)] };
  }
}

/** Returns the first try that does not hold, or else the last. */
async function tryChecks(
  setup: Setup,
  required: readonly App[],
  checks: readonly KubeadmCheckId[],
): Promise<KubernetesTry> {
  const scene = await sceneOf(setup, required);
  let attempt: KubernetesTry = { holds: null, problems: [] };

  for (const check of checks) {
    attempt = await tryCheck(check, scene);
    if (attempt.holds !== true) break;
  }
  return attempt;
}

async function awaitServing(setup: Setup, required: readonly App[], checks: readonly KubeadmCheckId[]): Promise<void> {
  const { run, settings } = setup.ctx;
  let problems: readonly string[] = [];

  const isServing = async (): Promise<boolean> => {
    const attempt = await tryChecks(setup, required, checks);
    problems = attempt.problems;
    return attempt.holds === true;
  };
  const hasServed = await waitUntil(run, settings.kubernetesWithinMs, isServing, PAUSE_MS);
  if (!hasServed) throw notWorkingError(setup.ctx, problems);
}

function notWorkingError({ settings }: ObserverContext, problems: readonly string[]): DrillError {
  const message = `Kubernetes does not work before the fault, after ${formatMs(settings.kubernetesWithinMs)}`;
  return new DrillError("environment", "application", `${message}: ${problems.join("; ")}`);
}

/** Tries each check until it has held and the shop answers, or the time is up. It changes only objects of its own. */
async function observeUntilAllHold(
  setup: Setup,
  { isCutShort = () => false, shop }: RecoveryWait,
): Promise<ServiceState> {
  const { deadline, ledger, run } = setup.ctx;
  const pending = new Set(KUBEADM_CHECK_IDS);
  const isShopDown = (): boolean => shop !== undefined && run.clock.nowMs() - shop.servedAtMs > SHOP_DOWN_AFTER_MS;
  const stranded = new StrandedPods();
  let arePodsRequested = false;
  // With `--debug`, the checks may run several times.
  setup.firstRenewals.clear();

  const tryPending = async (): Promise<Attempt> => {
    const sentAtMs = run.clock.nowMs();
    const isLastTry = isCutShort();

    const scene = await sceneOf(setup, shop === undefined ? [FRESH] : [setup.sample.shop, FRESH]);
    const refusal: string | undefined = arePodsRequested ? undefined : await requestPods(scene.call, setup.podSettings);
    arePodsRequested = refusal === undefined;

    const poll = async (check: KubeadmCheckId): Promise<readonly string[]> => {
      const attempt = await tryCheck(check, scene);
      run.signal.throwIfAborted();

      const lacksPods = refusal !== undefined && check === "new-pods-run" && attempt.holds !== null;
      const problems = lacksPods ? [`no pod can be created (${refusal})`] : attempt.problems;
      ledger.record({ kind: "kubernetes-check", atMs: run.clock.nowMs(), sentAtMs, check, ...attempt, problems });
      if (attempt.holds === true) pending.delete(check);
      return problems;
    };
    const [state] = await Promise.all([Promise.all([...pending].map(poll)), stranded.poll(scene.call)]);
    if (shop !== undefined && isShopDown()) shop.urls = await findShop(setup, scene.call).catch(() => shop.urls);

    return { isDone: isLastTry || (pending.size === 0 && !isShopDown()), state };
  };
  await deadline.waitFor(kubernetesWait(setup.ctx, "kubernetes"), tryPending);

  const { earlierPods, pods } = stranded;
  if (pods.length + earlierPods.length > 0) {
    ledger.record({ kind: "stranded-pods", atMs: run.clock.nowMs(), pods, earlierPods });
  }

  const problems = isShopDown() ? [...pending, "the sample application (shop) does not answer"] : [...pending];
  return { holds: problems.length === 0, problems };
}

/** Asks for a new pod on each node, and scales a Deployment. Returns the API's refusal, if any. */
async function requestPods(call: ApiCall, podSettings: PodSettings): Promise<string | undefined> {
  try {
    await create(call, FRESH, null, podSettings);
    await create(call, SCALED, 0, podSettings);
    await send(call, { method: "PATCH", path: pathOf("deployments", SCALED), body: { spec: { replicas: 1 } } });
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
