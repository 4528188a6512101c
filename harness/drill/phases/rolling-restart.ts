/** Restarts the members after the recovery. A leftover flag such as `--force-new-cluster` acts only at the next start. */
import { isRebooted } from "../../sandbox/cluster/index.ts";
import { messageOf } from "../../core/index.ts";
import type { RestartEntry } from "../../ledger/index.ts";
import { BootError, ShutdownError } from "../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../sandbox/store/index.ts";
import { currentMembers } from "../observe/context.ts";
import type { ObservedService } from "../observe/observer.ts";
import { awaitSteady, type SteadyWaitOptions } from "./convergence.ts";
import type { PhaseContext, RunningDrill } from "./stage.ts";

/** How long the cluster must stay healthy after one member's restart before the next member is restarted. */
const RESTART_SETTLE_MS = 250;

type RestartDetails = Pick<RestartEntry, "startedByHarness">;

/**
 * Restarts one member at a time, waiting for steady state (a healthy, stable cluster) in between. Kubernetes' workers
 * follow the last member.
 * @returns whether steady state lasted `holdForMs` after the last restart.
 */
export async function restartEveryMember(ctx: RunningDrill, service: ObservedService | undefined): Promise<boolean> {
  const { cluster, spec, settings } = ctx;
  const members = await currentMembers(ctx);
  const lastMember = members.at(-1)?.name ?? null;
  const settling = { withinMs: settings.restartWithinMs, holdForMs: RESTART_SETTLE_MS };

  for (const member of members) {
    const { name } = member;
    if (!(await restartNode(ctx, name, async () => restartMember(ctx, member)))) return false;
    if (name !== lastMember && !(await becomesSteady(ctx, name, settling))) return false;
  }
  for (const { machine, name } of cluster.workers ?? []) {
    if (!(await restartNode(ctx, name, async () => machine.reboot?.([])))) return false;
  }
  record(ctx, "all-restarted");

  // A control without a runbook has not shown that the service worked before the reboot.
  const hasSurvived =
    service === undefined || "waitMs" in spec.control
      ? await becomesSteady(ctx, lastMember, { ...settling, holdForMs: settings.holdForMs })
      : await servesAgain(ctx, lastMember, service);
  if (hasSurvived) record(ctx, "steady-again");
  return hasSurvived;
}

/** Starts the member after the reboot if it never started at boot, as with a unit that has no `WantedBy=`. */
async function restartMember(ctx: RunningDrill, { machine, name, process }: ClusterNode): Promise<RestartDetails> {
  const { cluster, enabledUnits, spec } = ctx;
  const { memberServices = [process] } = spec;

  try {
    await cluster.restart(name);
    return {};
  } catch (error) {
    if (!(error instanceof BootError)) throw error;
    if (!memberServices.includes(error.service) || !enabledUnits.wasNeverEnabled(name, error.service)) throw error;

    for (const service of memberServices) {
      if (!machine.isRunning(service)) await machine.start(service, "harness");
    }
    return { startedByHarness: error.service };
  }
}

async function becomesSteady(ctx: PhaseContext, node: string | null, options: SteadyWaitOptions): Promise<boolean> {
  const { problems, steady } = await awaitSteady(ctx, options);
  if (!steady) record(ctx, "not-steady", { node, detail: problems.join("; ") });
  return steady;
}

/** Waits for steady state and, beside it, for the service. */
async function servesAgain(ctx: PhaseContext, node: string | null, service: ObservedService): Promise<boolean> {
  const { holdForMs, restartWithinMs } = ctx.settings;
  const withinMs = Math.max(restartWithinMs, service.withinMs + 2 * holdForMs);

  let isObserved = false;
  const [isSteady, { holds, problems }] = await Promise.all([
    becomesSteady(ctx, node, { withinMs, holdForMs, isReady: () => isObserved }),
    service.awaitWorking("after-restart").finally(() => (isObserved = true)),
  ]);
  if (!isSteady || holds === true) return isSteady;

  // What could not be observed has not failed.
  record(ctx, holds === null ? "not-steady" : "failed", { detail: problems.join("; ") });
  return false;
}

async function restartNode(
  ctx: PhaseContext,
  node: string,
  restart: () => Promise<RestartDetails | void>,
): Promise<boolean> {
  const fields: Partial<RestartEntry> = isRebooted(ctx.drill.platform.member) ? { node, isReboot: true } : { node };

  let details: RestartDetails | void;
  try {
    details = await restart();
  } catch (error) {
    ctx.run.signal.throwIfAborted();
    if (error instanceof ShutdownError) throw error;

    const failure = { ...fields, detail: messageOf(error) };
    record(ctx, "failed", error instanceof BootError ? { ...failure, notStartedAtBoot: error.service } : failure);
    return false;
  }

  record(ctx, "restarted", { ...fields, ...details });
  return true;
}

function record({ ledger, run }: PhaseContext, event: RestartEntry["event"], fields: Partial<RestartEntry> = {}): void {
  ledger.record({ kind: "restart", atMs: run.clock.nowMs(), event, node: null, detail: "", ...fields });
}
