/**
 * On a snap, where controllers run but pods don't: waits until a controller acts. After an outage, that takes a minute
 * longer than the API, because the old leader's lease must expire first.
 */
import { DrillError, formatMs, hostNameOf, messageOf, waitUntil } from "../../../core/index.ts";
import type { Platform } from "../../../sandbox/cluster/index.ts";
import { currentMembers, type ObserverContext } from "../context.ts";
import type { Observer, ServiceState } from "../observer.ts";
import { firstToAnswer, pathOf, SCALED, send, type ApiCall } from "./application.ts";

const PAUSE_MS = 500;
/** A kubelet renews its lease every 10 s, and the scheduler every 2 s. */
const MAX_LEASE_AGE_MS = 15_000;

interface Deployment {
  readonly status?: { readonly observedGeneration?: number };
}

/** Asks once whether a controller has acted since the first such question, and the other components work. */
type ControllerProbe = () => Promise<ServiceState>;

export function hasControllersWithoutPods({ snap }: Platform): boolean {
  return snap !== undefined;
}

/** @throws DrillError `environment` if no controller acts before the fault, since the check would prove nothing then. */
export async function watchControllers(ctx: ObserverContext): Promise<Observer> {
  const { drill, ledger, run, settings } = ctx;
  if (!hasControllersWithoutPods(drill.platform)) return {};

  const withinMs = settings.kubernetesWithinMs;
  const before = await awaitController(ctx);
  if (before.holds !== true) {
    const message = `Kubernetes does not work before the fault, after ${formatMs(withinMs)}: ${before.problems[0]}`;
    throw new DrillError("environment", "application", message);
  }

  const recordUntilActed = async (isCutShort: () => boolean): Promise<ServiceState> => {
    const probe = openProbe(ctx);
    let deadlineMs: number | undefined;

    for (;;) {
      const sentAtMs = run.clock.nowMs();
      deadlineMs ??= sentAtMs + withinMs;
      const isLastTry = sentAtMs > deadlineMs || isCutShort();

      const state = await probe();
      ledger.record({
        kind: "kubernetes-check",
        atMs: run.clock.nowMs(),
        sentAtMs,
        check: "controllers-act",
        ...state,
      });
      if (state.holds === true || isLastTry) return state;

      await run.clock.sleep(PAUSE_MS, run.signal);
    }
  };

  return {
    service: {
      withinMs,
      awaitWorking: async (pass, isCutShort = () => false) =>
        pass === "after-restart" ? awaitController(ctx) : recordUntilActed(isCutShort),
    },
  };
}

/** Returns the last attempt. */
async function awaitController(ctx: ObserverContext): Promise<ServiceState> {
  const probe = openProbe(ctx);
  let state: ServiceState = { holds: null, problems: [] };

  const hasActed = async (): Promise<boolean> => {
    state = await probe();
    return state.holds === true;
  };
  await waitUntil(ctx.run, ctx.settings.kubernetesWithinMs, hasActed, PAUSE_MS);
  return state;
}

/** Each probe has a new Deployment without pods. Only a controller writes the status of such an object. */
function openProbe(ctx: ObserverContext): ControllerProbe {
  const { callApi = async () => ({ status: null, body: "there is no API server" }) } = ctx.cluster;
  const name = `${SCALED.name}-${Math.round(ctx.run.clock.nowMs())}`;

  return async () => {
    try {
      const members = (await currentMembers(ctx)).map((member) => member.name);
      const call = firstToAnswer(members, callApi);
      const { status } = await readOrCreate(call, name);

      const problems = status?.observedGeneration === undefined ? ["no controller acts on a new Deployment"] : [];
      problems.push(...(await findIdleComponents(call, members, (node) => hostNameOf(ctx.run, node))));
      return { holds: problems.length === 0, problems };
    } catch (error) {
      return { holds: null, problems: [messageOf(error)] };
    }
  };
}

/** No pod runs here, so only their leases show that the scheduler and the kubelets work. */
export async function findIdleComponents(
  call: ApiCall,
  members: readonly string[],
  hostOf: (node: string) => string,
): Promise<readonly string[]> {
  const components = [
    { label: "the scheduler", namespace: "kube-system", name: "kube-scheduler" },
    ...members.map((name) => ({ label: `the kubelet on ${hostOf(name)}`, namespace: "kube-node-lease", name })),
  ];
  const problems: string[] = [];

  for (const { label, ...lease } of components) {
    const renewedAt = (await send(call, { path: pathOf("leases", lease) }))?.spec?.renewTime;
    // The machines share the host's clock.
    const isCurrent = renewedAt !== undefined && Date.now() - Date.parse(renewedAt) < MAX_LEASE_AGE_MS;
    if (!isCurrent) problems.push(`${label} does not renew its lease`);
  }
  return problems;
}

async function readOrCreate(call: ApiCall, name: string): Promise<Deployment> {
  const { namespace } = SCALED;
  const existing = await send<Deployment>(call, { path: pathOf("deployments", { namespace, name }) });
  if (existing !== null) return existing;

  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image: name }] } };
  const body = { metadata: { name }, spec: { replicas: 0, selector: { matchLabels: labels }, template } };

  await send(call, { method: "POST", path: pathOf("deployments", { namespace }), body }, 409);
  return {};
}
