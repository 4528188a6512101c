/** Writes to the user's application throughout the drill, and waits until it is back with its data. */
import { addAbortListener } from "node:events";
import { DrillError, formatMs, listOf, plural, waitUntil } from "../../../core/index.ts";
import type { EntryOf, LimitSetting } from "../../../ledger/index.ts";
import { heldForMs, OUTAGE_WINDOW_MS, type ApplicationPass } from "../../../analysis/measure/index.ts";
import { hasFeature, type Platform } from "../../../sandbox/cluster/index.ts";
import type { ObserverContext } from "../context.ts";
import type { Attempt, Deadline, SettableWait } from "../deadline/deadline.ts";
import { firstToAnswer } from "../kubernetes/application.ts";
import type { Observer, ServiceState } from "../observer.ts";
import { ApplicationClient, READ_TIMEOUT_MS, type ClientContext } from "./client.ts";
import { openClusterNetwork } from "./network.ts";
import { ApplicationPods } from "./pods.ts";
import { ApplicationProcess } from "./process.ts";
import { watchWorkload, type WatchedWorkload } from "./workload.ts";

/** How many writes to make before the backup, so that the backup is never empty. */
const WRITES_BEFORE_BACKUP = 20;
/** How long a single `readAll` that the drill needs is tried again. */
const READ_WITHIN_MS = 10_000;
const PAUSE_MS = 500;

type Read = EntryOf<"application-read">;

interface Context extends ClientContext {
  /** See `applicationTimeoutMs`. */
  readonly timeoutMs: number;
  readonly timeoutSetting?: LimitSetting;
  readonly deadline: Deadline;
}

/** What an application has only on Kubernetes. */
interface KubernetesParts {
  readonly pods?: Pick<ApplicationPods, "describe" | "listIngressPolicies" | "replaceAll">;
  readonly workload?: WatchedWorkload;
}

/** How long the application may take to work at the start. Later waits last at least as long. */
export function applicationTimeoutMs(platform: Platform, settings: ObserverContext["settings"]): number {
  return settings[timeoutSettingOf(platform)];
}

function timeoutSettingOf(platform: Platform): "applicationWithinMs" | "kubernetesWithinMs" {
  return hasFeature(platform, "kubeadm") ? "kubernetesWithinMs" : "applicationWithinMs";
}

function waitOf({ timeoutMs, timeoutSetting = "applicationWithinMs" }: Context): SettableWait {
  return { subject: "application", minMs: timeoutMs, setting: timeoutSetting, pauseMs: PAUSE_MS };
}

/** @throws DrillError `environment` if the application does not work, since the checks would prove nothing then. */
export async function watchApplication(ctx: ObserverContext): Promise<Observer> {
  const { application, case: caseName, file = "", platform } = ctx.drill;
  if (application === undefined) return {};

  await using cleanup = new AsyncDisposableStack();
  const { prefix } = cleanup.use(await openClusterNetwork(ctx));
  const parts = await openKubernetesParts(ctx);
  cleanup.use(parts.workload);

  const process = new ApplicationProcess({ run: ctx.run, file, case: caseName, prefix });
  const timeoutMs = applicationTimeoutMs(platform, ctx.settings);
  const timeoutSetting = timeoutSettingOf(platform);
  const observer = cleanup.use(await watchProcess({ ...ctx, timeoutMs, timeoutSetting }, process, parts));

  const resources = cleanup.move();
  return { ...observer, [Symbol.asyncDispose]: async () => resources.disposeAsync() };
}

async function openKubernetesParts({ cluster, drill, run, settings }: ObserverContext): Promise<KubernetesParts> {
  const { callApi, nodes } = cluster;
  if (callApi === undefined || !hasFeature(drill.platform, "kubeadm")) return {};

  const call = firstToAnswer(nodes, async ({ name }, request) => callApi(name, request));
  const pods = new ApplicationPods(call, run, settings.kubernetesWithinMs);

  const workload = drill.application?.workload;
  return workload === undefined ? { pods } : { pods, workload: await watchWorkload(call, run, workload) };
}

/** The observer disposes of the process. */
export async function watchProcess(
  ctx: Context,
  process: ApplicationProcess,
  { pods, workload }: KubernetesParts = {},
): Promise<AsyncDisposable & Observer> {
  const { ledger, run, spec, timeoutMs } = ctx;
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.use(new ApplicationClient(ctx, cleanup.use(process), workload));
  // An interrupted run need not wait for open calls.
  cleanup.use(addAbortListener(run.signal, () => void process[Symbol.asyncDispose]().catch(() => {})));
  const traffic = cleanup.use(new AsyncDisposableStack());

  const { error } = await readUntilAnswered(ctx, timeoutMs, async () => client.read());
  if (error !== null) throw notWorkingError(`readAll fails (${error})`, await describePolicies(pods));

  traffic.use(client.keepWriting());

  // A new pod may load its data for as long as the application took to come back after the reboot.
  let loadWithinMs = READ_WITHIN_MS;
  const awaitAfterReboot = async (): Promise<ServiceState> => {
    const startMs = run.clock.nowMs();
    const { hasData, ...state } = await awaitAsBefore(ctx, client, "after-restart");

    // Count the wait only if the data came back. A wait that timed out says nothing about the loading time.
    if (hasData) loadWithinMs += run.clock.nowMs() - startMs;
    return state;
  };

  // The wait after the last reboot decides. If the application has stayed down once, further waits only cost time.
  let isAwaitedBetweenReboots = !("waitMs" in spec.control);
  const awaitBetweenReboots = async (): Promise<void> => {
    if (!isAwaitedBetweenReboots) return;

    const startMs = run.clock.nowMs();
    isAwaitedBetweenReboots = await awaitReadable(ctx, client);
    if (isAwaitedBetweenReboots) loadWithinMs += run.clock.nowMs() - startMs;
  };

  const recordPods = async (when: "before" | "after"): Promise<void> => {
    if (pods === undefined) return;

    const described = await pods.describe();
    ledger.record({ kind: "application-pods", atMs: run.clock.nowMs(), when, pods: described });
  };

  const resources = cleanup.move();
  return {
    beforeBackup: async () => awaitFirstWrites(ctx, client, pods),
    beforeFault: async () => {
      await assertAllWritesShow(ctx, client);
      await recordPods("before");
    },
    afterFault: () => void traffic.use(client.keepReading()),
    service: {
      limit: waitOf(ctx),
      awaitWorking: async (pass, isCutShort) =>
        pass === "after-restart" ? awaitAfterReboot() : awaitBack(ctx, client, isCutShort),
    },
    afterRecovery: async () => traffic.disposeAsync(),
    afterReadBack: async () => {
      await readUntilAnswered(ctx, READ_WITHIN_MS, async () => client.read("after-convergence"));
    },
    betweenRestarts: awaitBetweenReboots,
    // Pods survive a reboot, and so does the data in an emptyDir. Only replacing the pods shows whether data persists.
    afterRestart: async () => {
      if (pods === undefined || "waitMs" in spec.control) return;

      await recordPods("after");
      const problem = await pods.replaceAll();
      ledger.record({ kind: "rollout", atMs: run.clock.nowMs(), problem });
      await awaitAsBefore(ctx, client, "after-rollout", loadWithinMs);
    },
    [Symbol.asyncDispose]: async () => resources.disposeAsync(),
  };
}

function notWorkingError(problem: string, hint?: string): DrillError {
  const message = `the application does not work before the fault: ${problem}. Check its functions in drill.ts, and how it is deployed`;
  return new DrillError("environment", "application", hint === undefined ? message : `${message}. ${hint}`);
}

/** Names the NetworkPolicies that can make a call fail. Undefined if there are none. */
async function describePolicies(pods: KubernetesParts["pods"]): Promise<string | undefined> {
  const policies = (await pods?.listIngressPolicies().catch(() => [])) ?? [];
  if (policies.length === 0) return undefined;

  const subject = `The ${policies.length === 1 ? "NetworkPolicy" : "NetworkPolicies"} ${listOf(policies)}`;
  // NetworkPolicies are additive, so the suggested policy works regardless of the existing ones.
  const remedy =
    "To rule that out, add a policy to the drill's manifests that allows all ingress to the pods that you call";
  return `${subject} may block these functions, because they connect from outside the cluster. ${remedy}`;
}

/** Returns the last attempt. */
async function readUntilAnswered({ run }: Context, withinMs: number, attempt: () => Promise<Read>): Promise<Read> {
  const deadlineMs = run.clock.nowMs() + withinMs;

  for (;;) {
    const read = await attempt();
    if (read.error === null || read.atMs >= deadlineMs) return read;

    await run.clock.sleep(PAUSE_MS, run.signal);
  }
}

async function awaitFirstWrites(
  { run, timeoutMs }: Context,
  client: ApplicationClient,
  pods: KubernetesParts["pods"],
): Promise<void> {
  if (await waitUntil(run, timeoutMs, () => client.acknowledgedCount >= WRITES_BEFORE_BACKUP)) return;

  const progress = `${client.acknowledgedCount} of ${WRITES_BEFORE_BACKUP} writes were acknowledged`;
  const lastError = client.lastWrite?.error;
  const problem = `only ${progress} within ${formatMs(timeoutMs)}${lastError ? ` (${lastError})` : ""}`;

  const hasCallFailed = client.lastWrite?.outcome === "unknown";
  throw notWorkingError(problem, hasCallFailed ? await describePolicies(pods) : undefined);
}

/**
 * Checks that `readAll` returns every acknowledged write before the fault. Otherwise the runbook would be blamed for a
 * bug in `write` or `readAll`.
 */
async function assertAllWritesShow(ctx: Context, client: ApplicationClient): Promise<void> {
  const read = await readUntilAnswered(ctx, ctx.timeoutMs, async () => client.readBaseline());
  const loss = client.lossIn(read);
  if (loss === undefined) throw notWorkingError(`readAll fails (${read.error})`);

  const writeCount = loss.required.length + loss.later.length;
  if (writeCount > 0) throw notWorkingError(`readAll did not return ${plural(writeCount, "acknowledged write")}`);
  if (loss.earlierCount > 0) {
    throw notWorkingError(`readAll no longer returns ${plural(loss.earlierCount, "id")} that it returned earlier`);
  }
}

/** Waits until the application has taken writes and had its data for the whole hold. */
async function awaitBack(ctx: Context, client: ApplicationClient, isCutShort = () => false): Promise<ServiceState> {
  const { deadline, ledger, run, spec } = ctx;
  const startMs = run.clock.nowMs();
  const holdMs = spec.applicationHoldMs ?? spec.holdForMs;
  let isBack = false;
  let hadData: boolean | undefined;

  const recordProgress = (): void => {
    const { lastRead } = client;
    const loss = lastRead !== undefined && lastRead.sentAtMs >= startMs ? client.lossIn(lastRead) : undefined;
    if (loss === undefined || loss.isAllowed === hadData) return;

    hadData = loss.isAllowed;
    client.recordCount(loss);
  };

  const tryOnce = (): Attempt => {
    recordProgress();

    // Older calls cannot affect the hold, and a long wait has thousands of them.
    const back = client.returnSince((client.lastRead?.sentAtMs ?? 0) - holdMs - 2 * OUTAGE_WINDOW_MS);
    isBack = back.highMs !== null;

    return {
      isDone: (isBack && heldForMs(back, startMs) >= holdMs) || isCutShort(),
      state: stateOf(client),
      holdsUntilMs: isBack ? run.clock.nowMs() + holdMs + READ_TIMEOUT_MS : undefined,
    };
  };

  ledger.record({ kind: "application-wait", atMs: run.clock.nowMs(), event: "begins" });
  // A restore may continue after the runbook, so the drill's own limit does not end this wait.
  await deadline.waitFor({ ...waitOf(ctx), setting: undefined }, tryOnce);
  ledger.record({ kind: "application-wait", atMs: run.clock.nowMs(), event: "ends" });

  return { holds: isBack, problems: isBack ? [] : ["the application has not recovered"] };
}

/**
 * Waits until the application has the data of its last read again. Lost data is left to the judge, so the service holds
 * if the application answers.
 * @param loadWithinMs how long it may answer without that data.
 */
async function awaitAsBefore(
  ctx: Context,
  client: ApplicationClient,
  pass: ApplicationPass,
  loadWithinMs = Infinity,
): Promise<ServiceState & { readonly hasData: boolean }> {
  const lossBefore = countLoss(client, client.lastRead);
  let problem: string | undefined;
  let hasData = false;
  let downAtMs = ctx.run.clock.nowMs();

  // An application may answer before it has loaded its data.
  const isDone = async (): Promise<boolean> => {
    const write = await client.write();
    const read = await client.read(pass);

    problem = describeFailedCall(write, read);
    if (problem !== undefined) {
      downAtMs = read.atMs;
      return false;
    }

    hasData = countLoss(client, read) <= lossBefore;
    return hasData || read.sentAtMs - downAtMs >= loadWithinMs;
  };

  await ctx.deadline.waitFor(waitOf(ctx), async () => ({ isDone: await isDone(), state: stateOf(client) }));
  return { holds: problem === undefined, problems: problem === undefined ? [] : [problem], hasData };
}

/**
 * Waits until `readAll` returns the data of its last read again. It writes nothing, because the next reboot follows at
 * once, and an application may need a moment to store or replicate a write.
 */
async function awaitReadable(ctx: Context, client: ApplicationClient): Promise<boolean> {
  const lossBefore = countLoss(client, client.lastRead);
  const hasData = async (): Promise<boolean> => {
    const read = await client.read("after-restart");
    return read.error === null && countLoss(client, read) <= lossBefore;
  };

  return ctx.deadline.waitFor(waitOf(ctx), async () => ({ isDone: await hasData(), state: stateOf(client) }));
}

/** What changes while an application comes back. Its newest rows are left out, since Drillbook keeps adding some. */
function stateOf(client: ApplicationClient): unknown {
  const { lastRead, lastWrite } = client;
  const loss = lastRead && client.lossIn(lastRead);
  return { write: lastWrite?.outcome, missingRows: loss && loss.required.length + loss.earlierCount };
}

function countLoss(client: ApplicationClient, read: Read | undefined): number {
  const loss = read && client.lossIn(read);
  return loss === undefined ? Infinity : loss.required.length + loss.later.length + loss.earlierCount;
}

function describeFailedCall(write: EntryOf<"application-write">, read: Read): string | undefined {
  if (read.error !== null) return `the application cannot be read: ${read.error}`;

  return write.error === null ? undefined : `the application can be read, but accepts no writes: ${write.error}`;
}
