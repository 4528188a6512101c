/** Waits until the cluster is steady (healthy and stable), using the same rule as the final verdict. */
import { DrillError, formatMs } from "../../core/index.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { startingNodes, steadyTracker } from "../../analysis/measure/index.ts";
import { nodeInfosOf } from "../observe/context.ts";
import { ProgressWatch } from "./progress.ts";
import { awaitEntry, type PhaseContext } from "./stage.ts";

/** How often a wait goes on because its hold had a gap. After that, the recovery time is inconclusive. */
const MAX_HOLD_RESTARTS = 3;
const PROLONG_STEP_MS = 1000;

/** Whether the cluster became steady (healthy and stable) in time, and why not. */
export interface SteadyWaitResult {
  readonly steady: boolean;
  /** Why the cluster was not steady when the wait ended; empty if it was steady. */
  readonly problems: readonly string[];
}

export interface SteadyWaitOptions {
  readonly withinMs: number;
  readonly holdForMs: number;
  /** Overrides the expected number of voting members. */
  readonly voters?: number;
  /** The wait also lasts until this returns true. */
  readonly isReady?: () => boolean;
  /** The wait does not time out while this returns true. */
  readonly isProlonged?: () => boolean;
  /** The wait ends early, steady or not, once this returns true. */
  readonly isCutShort?: () => boolean;
  /** Set if the wait ends the recovery time. Its hold then begins again after a gap in the probes. */
  readonly isTimed?: boolean;
  /** While members make progress, the wait goes on beyond `withinMs`, up to this time on the run's clock. */
  readonly extendUntilMs?: number | undefined;
}

/**
 * Waits until the cluster has been steady (healthy and stable) for `holdForMs`. Only probes sent from now on count.
 * @returns whether the cluster became steady within `withinMs`, and the problems if not.
 */
export async function awaitSteady(ctx: PhaseContext, options: SteadyWaitOptions): Promise<SteadyWaitResult> {
  const { spec } = ctx;
  const steadyState = { ...spec.steadyState, voters: options.voters ?? spec.steadyState.voters };

  const tracker = steadyTracker({ ...spec, steadyState, holdForMs: options.holdForMs }, nodeInfosOf(ctx), {
    notBeforeMs: ctx.run.clock.nowMs(),
    // The judge may count a probe that is under way now, and begin its hold with that answer.
    awaitsEarlierProbes: options.isTimed === true,
  });

  const isSteady = (): boolean => options.isReady?.() !== false && tracker.status().isSteadyLongEnough;

  // Gaps count only from when the wait would have ended. Earlier ones, as while Kubernetes starts, cost no time.
  let firstGapCount: number | undefined;
  const needsLongerHold = (): boolean => {
    const hold = options.isTimed ? tracker.hold() : undefined;
    if (hold === undefined || hold.isComplete) return false;

    firstGapCount ??= hold.gaps.length;
    return hold.gaps.length - firstGapCount < MAX_HOLD_RESTARTS;
  };

  let hasHeld = false;
  const endsWait = (entry: LedgerEntry): boolean => {
    tracker.observe(entry);

    // Re-evaluate only after a probe result. Other entries cannot change the answer, and evaluating is expensive.
    if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") return false;

    hasHeld = isSteady() && !needsLongerHold();
    return hasHeld || options.isCutShort?.() === true;
  };

  let hasEnded = await awaitWhileProgressing(ctx, options, endsWait);
  while (!hasEnded && options.isProlonged?.() === true) hasEnded = await awaitEntry(ctx, PROLONG_STEP_MS, endsWait);

  const steady = hasHeld || isSteady();
  return { steady, problems: steady ? [] : tracker.status().problems };
}

/** Like `awaitEntry`, but each progress of a member grants another `convergeWithinMs`. */
async function awaitWhileProgressing(
  ctx: PhaseContext,
  { extendUntilMs, withinMs }: SteadyWaitOptions,
  isAwaitedEntry: (entry: LedgerEntry) => boolean,
): Promise<boolean> {
  if (extendUntilMs === undefined) return awaitEntry(ctx, withinMs, isAwaitedEntry);

  const { clock } = ctx.run;
  const { convergeWithinMs } = ctx.settings;
  // The sound members come up at once. That is no reason to wait longer for one that does not.
  const startUpEndMs = clock.nowMs() + withinMs / 3;
  using progress = new ProgressWatch(ctx);

  let remainingMs = withinMs;
  while (remainingMs > 0) {
    if (await awaitEntry(ctx, remainingMs, isAwaitedEntry)) return true;
    if (progress.lastProgressAtMs < startUpEndMs) break;

    remainingMs = Math.floor(Math.min(progress.lastProgressAtMs + convergeWithinMs, extendUntilMs) - clock.nowMs());
  }
  return false;
}

/**
 * Requires the cluster to be steady (healthy and stable) before the fault is injected.
 * @throws DrillError `environment` when the cluster does not become steady.
 */
export async function assertSteadyBeforeFault(ctx: PhaseContext, minWaitMs = 0): Promise<void> {
  const { clock } = ctx.run;
  const readyAtMs = clock.nowMs() + minWaitMs;

  const { steady, problems } = await awaitSteadyBeforeFault(ctx, INITIAL_HEALTHY_FOR_MS, {
    withinMs: minWaitMs + ctx.settings.steadyWithinMs,
    isReady: () => clock.nowMs() >= readyAtMs,
  });
  if (steady) return;

  const message = `the new cluster did not become healthy within ${formatMs(ctx.settings.steadyWithinMs)}: ${problems.join("; ")}.`;
  throw new DrillError(
    "environment",
    "steady-state",
    `${message} The members' logs are in the run's evidence/nodes folder.`,
  );
}

/** Waits until the cluster is healthy and stable before the fault, with all its initial members as voters. */
export async function awaitSteadyBeforeFault(
  ctx: PhaseContext,
  holdForMs: number,
  options: Partial<Pick<SteadyWaitOptions, "isCutShort" | "isReady" | "withinMs">> = {},
): Promise<SteadyWaitResult> {
  const voters = startingNodes(nodeInfosOf(ctx)).length;
  return awaitSteady(ctx, { withinMs: ctx.settings.steadyWithinMs, holdForMs, voters, ...options });
}

/** How long a new cluster must stay healthy before the drill goes on: long enough for every member to respond twice. */
export const INITIAL_HEALTHY_FOR_MS = 500;
