/** Restarts the members after the recovery. A leftover flag such as `--force-new-cluster` acts only at the next start. */
import { isRebooted } from "../cluster/index.ts";
import { messageOf } from "../core/index.ts";
import type { RestartEntry } from "../ledger/index.ts";
import { BootError } from "../machine/index.ts";
import { awaitSteady } from "./convergence.ts";
import { currentMembers, type Context } from "./stage.ts";

/** How long the cluster must stay healthy after one member's restart before the next member is restarted. */
const RESTART_SETTLE_MS = 250;

/**
 * Restarts one member at a time, waiting for steady state (a healthy, stable cluster) in between.
 * @returns whether steady state lasted `holdForMs` after the last restart.
 */
export async function restartEveryMember(ctx: Context): Promise<boolean> {
  const { settings } = ctx;
  const members = await currentMembers(ctx);

  for (const [index, { name: node }] of members.entries()) {
    const hasRestarted = await restartMember(ctx, node);
    if (!hasRestarted) return false;

    const isLast = index === members.length - 1;
    if (isLast) record(ctx, "all-restarted");

    const holdForMs = isLast ? settings.holdForMs : RESTART_SETTLE_MS;
    const { problems, steady } = await awaitSteady(ctx, { withinMs: settings.restartWithinMs, holdForMs });
    if (!steady) {
      record(ctx, "not-steady", { node, detail: problems.join("; ") });
      return false;
    }
  }

  record(ctx, "steady-again");
  return true;
}

async function restartMember(ctx: Context, node: string): Promise<boolean> {
  try {
    await ctx.cluster.restart(node);
  } catch (error) {
    ctx.run.signal.throwIfAborted();

    const failure = { node, detail: messageOf(error) };
    record(ctx, "failed", error instanceof BootError ? { ...failure, notStartedAtBoot: error.service } : failure);
    return false;
  }

  record(ctx, "restarted", isRebooted(ctx.drill.platform.member) ? { node, isReboot: true } : { node });
  return true;
}

function record({ ledger, run }: Context, event: RestartEntry["event"], fields: Partial<RestartEntry> = {}): void {
  ledger.record({ kind: "restart", atMs: run.clock.nowMs(), event, node: null, detail: "", ...fields });
}
