/** Runs a drill's phases in order. */
import type { Cluster, ClusterStartOptions, Platform } from "../../sandbox/cluster/index.ts";
import { DrillError, messageOf, type RunContext } from "../../core/index.ts";
import { hasSucceeded, startsFromTop, type LedgerFeed, type Recorder } from "../../ledger/index.ts";
import type { Substrate } from "../../sandbox/machine/index.ts";
import { withWorkers } from "../observe/context.ts";
import { Deadline } from "../observe/deadline/deadline.ts";
import { ProspectsWatch } from "../observe/deadline/prospects.ts";
import { FileLog } from "../observe/files/file-log.ts";
import { observedMachines } from "../observe/files/observed-machines.ts";
import { monitorCpuWait } from "../observe/host/processor-wait.ts";
import { followMachineStates } from "../observe/machines/machine-states.ts";
import { ObserverGroup } from "../observe/observer-group.ts";
import type { RecoveryState } from "../observe/observer.ts";
import {
  checkPlaybooks,
  installAnsiblePackages,
  openRunbook,
  initWorkTree,
  prepareWorkstation,
  restoreCopies,
  runSetup,
  type CopiesByMachine,
  type Runbook,
} from "../../runbook/index.ts";
import { settleAllOrThrow, startProbes, storeOf, type RoleBinding } from "../../sandbox/store/index.ts";
import { awaitRecovery } from "./await-recovery.ts";
import { BackupSearch } from "./backups.ts";
import { startClients, type Clients } from "./clients.ts";
import { assertSteadyBeforeFault } from "./convergence.ts";
import type { Drill } from "./drill.ts";
import { chooseLeader, injectFault, type InjectedFault } from "./inject.ts";
import { DependencyWatch } from "./missing-dependencies.ts";
import { installedProgramsOf } from "./installed-programs.ts";
import { tryNewMember } from "./new-member.ts";
import { QuorumWatcher } from "./quorum-watch.ts";
import { startObservers } from "./observers.ts";
import { tryRejoinWithOldData } from "./old-data.ts";
import { buildSpec, type SpecOptions } from "./spec.ts";
import { validateCommands } from "./preflight.ts";
import { prepare } from "./preparation.ts";
import { raiseTermForApplication } from "./raise-term.ts";
import { endWatches, readBack, readBackAfterStop } from "./read-back.ts";
import { runRecovery } from "./recover.ts";
import { restartEveryMember } from "./rolling-restart.ts";
import { enterPhase, type PhaseContext, type RunningDrill } from "./stage.ts";
import { watchUnsupportedCalls, type UnsupportedCallWatch } from "./unsupported-calls.ts";
import { tryUpgrade } from "./upgrade.ts";
import { recordVersions } from "./versions.ts";

export interface RunPhasesOptions extends SpecOptions {
  readonly run: RunContext;
  readonly ledger: Recorder & LedgerFeed;
  readonly openSubstrate: () => Promise<Substrate>;
  readonly startCluster: (platform: Platform, options: ClusterStartOptions) => Promise<Cluster>;
  /** Paths of the required programs, by name. */
  readonly programs: Readonly<Record<string, string>>;
  /** The paths of the wheels and archives that Ansible gets on the workstation. Undefined without Ansible. */
  readonly ansiblePackages?: readonly string[] | undefined;
  /** The project's files that the machines have from the site's install. Default: none. */
  readonly copies?: CopiesByMachine | undefined;
  /** The versions of `--with`, by program. */
  readonly versions?: Readonly<Record<string, string>> | undefined;
  /** The parsed runbook, or null if the drill has none. */
  readonly runbook: Runbook | null;
  /** With `--debug`: lets the user continue after failed checks. @returns whether to repeat them. */
  readonly pauseAfterChecks?: ((lacksRows: boolean) => Promise<boolean>) | undefined;
  readonly onClusterStart?: ((cluster: Cluster) => void) | undefined;
  /** Lets the user inspect the cluster before teardown, with `--keep` and `--debug`. Otherwise null. */
  readonly keep: {
    readonly isWanted: () => Promise<boolean>;
    /** Blocks until the user is done. */
    readonly hold: (cluster: Cluster) => Promise<void>;
  } | null;
}

/**
 * Runs one drill from provisioning to teardown and records it. Never throws for what happens to the cluster; a failure of
 * the harness or an interruption is recorded as `run-error`. Stops everything it started before returning.
 */
export async function runPhases(drill: Drill, options: RunPhasesOptions): Promise<void> {
  await recordEnding(options, async () => runPhasesInOrder(drill, options));
}

/** Does a run's work, and then records its errors and its end. */
export async function recordEnding(
  { ledger, run }: { readonly ledger: Recorder; readonly run: RunContext },
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work();
  } catch (error) {
    for (const failure of flattenErrors(error)) {
      const isInterrupted = run.signal.aborted || (failure instanceof DrillError && failure.code === "interrupted");
      const phase = failure instanceof DrillError ? failure.phase : "drill";
      const outcome = isInterrupted ? "interrupted" : "broken";
      ledger.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome, phase, message: messageOf(failure) });
    }
  }

  ledger.record({ kind: "end", atMs: run.clock.nowMs() });
  ledger.flush();
}

/** Unwraps a chain of SuppressedErrors, oldest first, so that an error during cleanup does not hide the original one. */
function flattenErrors(error: unknown): readonly unknown[] {
  return error instanceof SuppressedError
    ? [...flattenErrors(error.suppressed), ...flattenErrors(error.error)]
    : [error];
}

/** The steps of docs/explanation/verdicts.md. The supervisor does the eighth: it applies the checks to the ledger. */
async function runPhasesInOrder(drill: Drill, options: RunPhasesOptions): Promise<void> {
  enterPhase(options, "preflight");
  // The programs of a site's installer exist only on its machines.
  const isInstalled = drill.platform.site?.install !== undefined;
  if (!isInstalled && !(await validateCommands(drill, options))) return;

  // 1. Start a cluster, wait until it is steady, and ask its machines for what the runbook needs.
  await using cleanup = new AsyncDisposableStack();
  const ctx = await provision(drill, options, cleanup);
  if (isInstalled && !(await validateCommands(drill, options, installedProgramsOf(ctx)))) return;

  await reachSteadyState(ctx, options);
  const clients = startClients(ctx, options);

  // 2. Take the backup.
  const preparation = await takeBackup(ctx);
  if (preparation === undefined) return;

  // 3. Inject the fault, and prove it.
  const fault = await breakCluster(ctx, clients, preparation);

  // 4. Wait for the alert, and execute the runbook.
  const recovery = await recover(ctx, fault, preparation, options);

  // 5. Wait until the cluster is steady again, and read every key.
  const state = await converge(ctx, clients, fault, { ...recovery, pauseAfterChecks: options.pauseAfterChecks });
  await stopClientsAndRead(ctx, clients, recovery, state);

  // 6. Reboot each machine, and read again.
  const hasSurvived = state.mayRestart && (await restartAndRead(ctx, fault));
  await stopObserving(ctx);

  // 7. Add a new member, let old members return, and start the next version.
  if (hasSurvived) await tryLaterChanges(ctx, fault, options);
  await holdIfWanted(ctx.cluster, options);
}

async function provision(
  drill: Drill,
  options: RunPhasesOptions,
  cleanup: AsyncDisposableStack,
): Promise<RunningDrill> {
  const { ledger, programs, run, settings } = options;
  const spec = buildSpec(drill, options);
  const runbook = options.runbook && cleanup.use(await openRunbook(options.runbook, options));

  enterPhase(options, "provision");
  // Unlike an observer, it must be there before the cluster, to see the members start.
  cleanup.use(monitorCpuWait(options, spec.memberServices));
  const substrate = cleanup.use(await options.openSubstrate());
  const cluster = cleanup.use(
    await options.startCluster(drill.platform, { substrate, run, recorder: ledger, programs }),
  );
  options.onClusterStart?.(cluster);

  const started = { drill, settings, spec, cluster, run, ledger, hasLoad: Boolean(options.load) };
  const prospects = cleanup.use(new ProspectsWatch({ ...started, substrate }));
  const deadline = new Deadline({ ...started, limits: drill.settings, pollProspects: prospects.poll });

  const context: PhaseContext = { ...started, deadline };
  const changeLog = runbook === null ? undefined : cleanup.use(createChangeLog(context));
  const dependencies =
    runbook === null ? undefined : new DependencyWatch({ ...context, changeLog, substrate }, runbook);
  const quorum = runbook === null ? undefined : cleanup.use(new QuorumWatcher(context));
  const probes = cleanup.use(startProbes({ ...context, recorder: ledger }));
  // Record the teardown phase even after an early exit, so that the recovery is not blamed for stopping the processes.
  cleanup.defer(() => ledger.record({ kind: "phase", atMs: run.clock.nowMs(), phase: "teardown" }));

  const observers = cleanup.use(new ObserverGroup());
  const machineStates = cleanup.use(followMachineStates(ledger));
  const ctx = {
    ...context,
    changeLog,
    cleanup,
    dependencies,
    machineStates,
    observers,
    probes,
    prospects,
    quorum,
    runbook,
    substrate,
  };
  await startObservers(ctx, "booted");

  if (options.copies) restoreCopies(cluster, options.copies);
  await prepareWorkstation(cluster.workstation, drill.trackedFiles, drill.platform.site, run);
  if (drill.trackedFiles) await initWorkTree(cluster.workstation, drill.trackedFiles, run);
  if (options.ansiblePackages) await installAnsiblePackages(cluster.workstation, options.ansiblePackages, run);
  return ctx;
}

function createChangeLog({ cluster, drill, ledger, run }: PhaseContext): FileLog {
  const { dataFilesIn, dataPartOf } = storeOf(drill.platform);
  return new FileLog({
    machines: observedMachines(cluster),
    dataFilesIn,
    dataPartOf,
    clock: run.clock,
    recorder: ledger,
  });
}

async function reachSteadyState(ctx: RunningDrill, { versions }: RunPhasesOptions): Promise<void> {
  enterPhase(ctx, "steady-state");
  await raiseTermForApplication(ctx);

  if (ctx.drill.siteSetup !== undefined) {
    await assertSteadyBeforeFault(ctx);
    await runSetup(ctx.drill.siteSetup, withWorkers(ctx.cluster), ctx.run);
  }

  // The setup may have added what a playbook needs in order to load, such as a role or an inventory.
  if (ctx.runbook !== null) await checkPlaybooks(ctx.runbook, ctx.cluster.workstation, ctx.run);

  const checkDependencies = async (): Promise<void> => ctx.dependencies?.checkMachines();
  await settleAllOrThrow([assertSteadyBeforeFault(ctx), checkDependencies()]);
  await recordVersions(ctx, versions);

  await chooseLeader(ctx);
  await startObservers(ctx, "steady");
}

/** What the steps before the fault leave for the fault and the recovery. */
interface Preparation {
  readonly roles: readonly RoleBinding[];
  readonly backups: BackupSearch;
  readonly unsupportedCalls: UnsupportedCallWatch;
}

/** Undefined if a step has failed. That is in the ledger already, and no fault may follow. */
async function takeBackup(ctx: RunningDrill): Promise<Preparation | undefined> {
  const unsupportedCalls = ctx.cleanup.use(watchUnsupportedCalls(ctx, ctx.runbook));
  const backups = new BackupSearch(ctx);

  const roles = await prepare(ctx, backups);
  unsupportedCalls.assertAllSupported();
  return roles === null ? undefined : { roles, backups, unsupportedCalls };
}

/** Injects the fault at a random moment at which the cluster is under load. */
async function breakCluster(
  ctx: RunningDrill,
  { readiness }: Clients,
  { backups }: Preparation,
): Promise<InjectedFault> {
  const { cleanup, observers, run, settings } = ctx;
  await readiness.awaitBaselines();
  await observers.beforeFault();
  await run.clock.sleep(run.random.fork("injection").next() * settings.injectionJitterMs, run.signal);
  await readiness.wait();

  enterPhase(ctx, "fault");
  const fault = cleanup.use(await injectFault(ctx, backups.pathsOnDisks, readiness));
  backups.recordLosses();
  observers.afterFault();
  return fault;
}

interface Recovery {
  readonly startedAtMs: number;
  readonly course: Course;
  /** See `runRecovery`. */
  readonly restartLoop: AsyncDisposable | null;
}

async function recover(
  ctx: RunningDrill,
  fault: InjectedFault,
  { roles, unsupportedCalls }: Preparation,
  { pauseAfterChecks }: RunPhasesOptions,
): Promise<Recovery> {
  const { cleanup, observers, run, runbook } = ctx;
  const startedAtMs = run.clock.nowMs();
  const course = cleanup.use(watchCourse(ctx));

  const restartLoop = runbook && cleanup.use(await runRecovery(ctx, runbook, fault, roles));
  // The user may still execute the runbook again.
  if (pauseAfterChecks === undefined) observers.afterRunbook();
  unsupportedCalls.assertAllSupported();
  return { startedAtMs, course, restartLoop };
}

/** What has failed since the fault. It no longer counts once the user has continued. */
interface Course extends Disposable {
  hasStepFailed: boolean;
  isFailureProven: boolean;
}

function watchCourse({ ledger }: PhaseContext): Course {
  const subscription = ledger.subscribe((entry) => {
    course.hasStepFailed ||= entry.kind === "step" && entry.status !== "not-chosen" && !hasSucceeded(entry);
    course.isFailureProven ||= entry.kind === "failure-proven";

    if (entry.kind !== "resumed") return;

    if (entry.choice !== "stop") course.hasStepFailed = false;
    // To check again undoes no proof.
    if (startsFromTop(entry.choice)) course.isFailureProven = false;
  });

  const course = {
    hasStepFailed: false,
    isFailureProven: false,
    [Symbol.dispose]: () => subscription[Symbol.dispose](),
  };
  return course;
}

async function converge(
  ctx: RunningDrill,
  clients: Clients,
  fault: InjectedFault,
  { course, pauseAfterChecks, startedAtMs }: Recovery & Pick<RunPhasesOptions, "pauseAfterChecks">,
): Promise<RecoveryState> {
  enterPhase(ctx, "convergence");
  await fault.allowRestarts();
  await fault.ended();

  const endsAtMissingRows = pauseAfterChecks !== undefined && ctx.drill.fault.repeat !== undefined;
  const check = async (): Promise<RecoveryState> => {
    const isRecovering = !course.hasStepFailed && !("waitMs" in ctx.spec.control);
    ctx.deadline.rtoEnd = isRecovering ? startedAtMs + ctx.spec.objectives.rtoMs + clients.pausedMs() : "none";
    const waiting = awaitRecovery(ctx, { hasStepFailed: course.hasStepFailed, endsAtMissingRows });

    const [recoveryState] = await Promise.all([waiting, isRecovering && ctx.prospects.recordLeftPending()]);
    return recoveryState;
  };
  let state = await check();

  if (pauseAfterChecks !== undefined) {
    while ((!state.mayRestart || course.isFailureProven) && (await pauseAfterChecks(state.lacksRows === true))) {
      enterPhase(ctx, "convergence");
      state = await check();
    }
    ctx.observers.afterRunbook();
  }

  return state;
}

async function stopClientsAndRead(
  ctx: RunningDrill,
  clients: Clients,
  { restartLoop }: Recovery,
  state: RecoveryState,
): Promise<void> {
  // The judge takes this entry as the end of the wait for recovery. Record it before the clients stop, which can take
  // seconds. Otherwise, one failed probe in that time would count as a cluster that has not recovered.
  enterPhase(ctx, "read-back");

  await clients.load?.stop();
  await ctx.observers.afterRecovery();
  await restartLoop?.[Symbol.asyncDispose]();

  await clients.workload.stop();
  const writesEndedAtMs = ctx.run.clock.nowMs();
  await (state.endsAtStop ? readBackAfterStop(ctx) : readBack(ctx, "after-convergence"));

  // The watches only wait for late events, so the observers look meanwhile.
  await settleAllOrThrow([endWatches(ctx, clients.watchers, writesEndedAtMs), ctx.observers.afterReadBack(state)]);
}

/** @returns whether the cluster has survived. */
async function restartAndRead(ctx: RunningDrill, fault: InjectedFault): Promise<boolean> {
  await fault.observe("recovered");

  enterPhase(ctx, "rolling-restart");
  ctx.deadline.rtoEnd = "each-wait";
  const hasSurvived = await restartEveryMember(ctx, ctx.observers.service);
  await readBack(ctx, "after-restart");

  if (hasSurvived) await ctx.observers.afterRestart();
  return hasSurvived;
}

async function stopObserving({ observers, probes }: RunningDrill): Promise<void> {
  await probes[Symbol.asyncDispose]();
  await observers[Symbol.asyncDispose]();
}

/** Each of these changes the cluster, so they are skipped if the user is going to inspect it. */
async function tryLaterChanges(
  ctx: PhaseContext,
  { oldData }: InjectedFault,
  { keep }: RunPhasesOptions,
): Promise<void> {
  const isKept = keep !== null && (await keep.isWanted());
  await tryNewMember(ctx, isKept);
  await tryRejoinWithOldData(ctx, oldData, isKept);
  await tryUpgrade(ctx, isKept);
}

async function holdIfWanted(cluster: Cluster, { keep }: RunPhasesOptions): Promise<void> {
  if (keep !== null && (await keep.isWanted())) await keep.hold(cluster);
}
