/** Before the fault: warm-up and preparation steps such as a backup. None of it counts as recovery time. */
import { electionTimeoutMsOf } from "../../sandbox/cluster/index.ts";
import { DrillError } from "../../core/index.ts";
import type { LedgerEntry, StepEntry } from "../../ledger/index.ts";
import { withWorkers } from "../observe/context.ts";
import { recordInspection } from "../observe/data/inspection.ts";
import { executeRunbook, stepsOf, type Runbook } from "../../runbook/index.ts";
import { settleAllOrThrow, type RoleBinding } from "../../sandbox/store/index.ts";
import type { BackupSearch } from "./backups.ts";
import {
  assertSteadyBeforeFault,
  awaitSteadyBeforeFault,
  INITIAL_HEALTHY_FOR_MS,
  type SteadyWaitResult,
} from "./convergence.ts";
import { bindPreparationRoles } from "./bind-roles.ts";
import { enterPhase, stepRecorderOf, type PhaseContext, type RunningDrill } from "./stage.ts";

/**
 * Runs the steps before the fault (e.g. a backup), then lets the clients write and waits for a stable cluster.
 * @returns the nodes picked for those steps, or null if a step failed. The caller must then not inject the fault.
 * @throws DrillError `environment` if the cluster does not become steady.
 */
export async function prepare(ctx: RunningDrill, backups: BackupSearch): Promise<readonly RoleBinding[] | null> {
  const { cluster, observers, run, runbook } = ctx;
  if (runbook === null || !hasPreparation(runbook)) {
    await observers.beforeBackup();
    // Do not throw if the cluster never becomes steady: the verdict reports that.
    await warmUp(ctx);
    return [];
  }

  // Steps are assigned to nodes next. Wait until all members respond, or a slow one would look like a spare machine.
  await settleAllOrThrow([assertSteadyBeforeFault(ctx, writingTimeMs(ctx)), observers.beforeBackup()]);

  enterPhase(ctx, "preparation");
  const bindings = await bindPreparationRoles(ctx);

  const ownSteps: StepEntry[] = [];
  let memberStoppedAtMs: number | undefined;
  using _subscription = ctx.ledger.subscribe((entry) => {
    if (entry.kind === "step" && entry.isOwn) ownSteps.push(entry);
    if (isMemberStop(ctx, entry)) memberStoppedAtMs = entry.atMs;
  });

  const { variant } = ctx.spec;
  const isPrepared = await executeRunbook({
    runbook,
    part: "preparation",
    variant,
    bindings,
    cluster: withWorkers(cluster),
    recorder: stepRecorderOf(ctx),
    onExecuted: ctx.dependencies?.noteExecuted,
    changeLog: ctx.changeLog,
    repeatAfter: ctx.drill.earlierBackup ? async () => pauseBetweenBackups(ctx) : undefined,
    run,
  });
  if (!isPrepared) return null;

  // Drillbook's snapshot only stands in for the user's backup, so its duration says nothing about their RPO.
  for (const { endMs, startMs } of ownSteps) {
    if (startMs !== null && endMs !== null) recordInspection(ctx, startMs, endMs);
  }

  // A cold copy may still keep a member down. That time counts against the RPO, so Drillbook's own work begins after it.
  if (memberStoppedAtMs !== undefined) requireSteady(await awaitSteadyBeforeFault(ctx, INITIAL_HEALTHY_FOR_MS));
  const ownWorkStartMs = run.clock.nowMs();

  await observers.afterBackup();
  const [warmUpResult, searchEndMs] = await Promise.all([warmUp(ctx), backups.search().then(() => run.clock.nowMs())]);

  // A step may have left the backup to a service or a background job.
  await backups.search();
  backups.record();

  // If such a job has stopped a member, the wait for health was not due to Drillbook.
  const hasJobStoppedMember = memberStoppedAtMs !== undefined && memberStoppedAtMs >= ownWorkStartMs;
  const ownDelayMs = hasJobStoppedMember ? 0 : delayBySearchMs(ctx, warmUpResult, searchEndMs);
  recordInspection(ctx, warmUpResult.endMs - ownDelayMs);

  requireSteady(warmUpResult);
  return bindings;
}

/**
 * How much of the wait for health the search for backups can explain, since reading a large file slows the members. It
 * explains no trouble after its own end, such as a member that the backup job has left frozen.
 */
function delayBySearchMs({ settings }: PhaseContext, { endMs, plannedEndMs }: WarmUp, searchEndMs: number): number {
  const explainedUntilMs = Math.min(endMs, searchEndMs + settings.holdForMs);
  return Math.max(0, explainedUntilMs - plannedEndMs);
}

function isMemberStop({ cluster }: PhaseContext, entry: LedgerEntry): boolean {
  if (entry.kind !== "process" || entry.event !== "exited") return false;

  return cluster.nodes.some(({ name, process }) => name === entry.node && process === entry.process);
}

function requireSteady({ problems, steady }: SteadyWaitResult): void {
  if (steady) return;

  throw new DrillError(
    "environment",
    "steady-state",
    `the cluster did not become healthy again after the runbook's preparation: ${problems.join("; ")}`,
  );
}

/** After this time, there are writes that a backup must hold. */
function writingTimeMs({ drill, settings }: PhaseContext): number {
  return settings.beforePreparationMs + electionTimeoutMsOf(drill.platform);
}

async function pauseBetweenBackups(ctx: PhaseContext): Promise<void> {
  // The first run may have stopped a member.
  await assertSteadyBeforeFault(ctx);
  await ctx.run.clock.sleep(writingTimeMs(ctx), ctx.run.signal);
}

function hasPreparation(runbook: Runbook): boolean {
  return stepsOf(runbook, "preparation").length > 0 || runbook.runners?.preparation !== undefined;
}

interface WarmUp extends SteadyWaitResult {
  readonly endMs: number;
  /** When it would have ended if the cluster had been healthy all along. */
  readonly plannedEndMs: number;
}

/** Waits for the warm-up time and a stable cluster, so that a slow start is not mistaken for the fault's effect. */
async function warmUp(ctx: RunningDrill): Promise<WarmUp> {
  const { observers, run, settings } = ctx;
  const warmUpEndMs = run.clock.nowMs() + settings.warmUpMs;
  const holdEndMs = run.clock.nowMs() + settings.holdForMs;
  let observersEndMs = Infinity;

  const [steadyResult] = await Promise.all([
    awaitSteadyBeforeFault(ctx, settings.holdForMs, { isReady: () => run.clock.nowMs() >= observersEndMs }),
    run.clock.sleep(settings.warmUpMs, run.signal),
    observers.duringWarmUp().then(() => (observersEndMs = run.clock.nowMs())),
  ]);

  const plannedEndMs = Math.max(warmUpEndMs, holdEndMs, observersEndMs);

  // On a slow host, the observers may have used up the wait.
  const needsSecondWait = !steadyResult.steady && observersEndMs > warmUpEndMs;
  const lastResult = needsSecondWait ? await awaitSteadyBeforeFault(ctx, settings.holdForMs) : steadyResult;
  return { ...lastResult, endMs: run.clock.nowMs(), plannedEndMs };
}
