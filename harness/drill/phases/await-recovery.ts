/** The wait after the runbook, until the cluster has recovered or its time is up. */
import type { RecoveryState } from "../observe/observer.ts";
import { awaitSteady } from "./convergence.ts";
import { convergeWithinMs } from "./spec.ts";
import type { PhaseContext, RunningDrill } from "./stage.ts";

/** After a stop, the probes get this many timeouts to tell an outage from an election. */
const PROBE_TIMEOUTS_AFTER_STOP = 3;

interface WaitOptions {
  readonly hasStepFailed: boolean;
  readonly rtoEndMs: number;
  /** Set if the user decides whether a restore is still under way. */
  readonly endsAtMissingRows: boolean;
}

/** Waits for steady state and, beside it, for the observers' service. That comes before any restart of ours. */
export async function awaitRecovery(
  ctx: RunningDrill,
  { endsAtMissingRows, hasStepFailed, rtoEndMs }: WaitOptions,
): Promise<RecoveryState> {
  const { holdForMs } = ctx.settings;
  const { service } = ctx.observers;
  const { control, expected } = ctx.spec;

  // A failed step decides the verdict. Only an expected failure and a control need to see what follows from it.
  if (hasStepFailed && control.kind === "none" && expected.kind === "passed") {
    const timeoutMs = ctx.settings.serviceProbeTimeoutMs;
    const { steady } = await awaitSteady(ctx, {
      withinMs: PROBE_TIMEOUTS_AFTER_STOP * timeoutMs,
      holdForMs: timeoutMs,
    });
    return { isSteady: steady, mayRestart: false, endsAtStop: true };
  }

  const withinMs = convergeWithinMs(ctx.settings, control);
  const isTimed = control.kind === "none";
  // A recovery just within the RTO still needs its hold, and the answers to its last probes.
  const extendUntilMs = isTimed ? rtoEndMs + 2 * holdForMs : undefined;
  if (service === undefined || "waitMs" in control) {
    const isReady = damageTimer(ctx);
    const { steady } = await awaitSteady(ctx, { withinMs, holdForMs, extendUntilMs, isReady, isTimed });
    return { isSteady: steady, mayRestart: steady };
  }

  let graceEndMs = Infinity;
  let lacksRows = false;
  using _subscription = ctx.ledger.subscribe((entry) => {
    if (entry.kind === "failure-proven") graceEndMs = entry.atMs + (entry.graceMs ?? Infinity);
    if (entry.kind === "application-count" && endsAtMissingRows) lacksRows ||= !entry.hasData;
  });
  const isGraceOver = (): boolean => lacksRows || ctx.run.clock.nowMs() >= graceEndMs;

  const { clock } = ctx.run;
  let observedAtMs = Infinity;
  const isObserved = (): boolean => observedAtMs < Infinity;

  const [{ steady }, { holds }] = await Promise.all([
    awaitSteady(ctx, {
      withinMs: Math.max(withinMs, service.withinMs + 2 * holdForMs),
      holdForMs,
      extendUntilMs,
      isReady: isObserved,
      isProlonged: () => clock.nowMs() < observedAtMs + 2 * holdForMs,
      isCutShort: () => isObserved() && isGraceOver(),
      isTimed,
    }),
    service.awaitWorking("after-convergence", isGraceOver, rtoEndMs).finally(() => (observedAtMs = clock.nowMs())),
  ]);
  return { isSteady: steady, mayRestart: steady && holds === true, lacksRows };
}

/** A damaged cluster may be steady. Without the runbook, its damage gets as long to heal as the recovery took. */
function damageTimer({ drill, spec: { control }, run: { clock } }: PhaseContext): () => boolean {
  const hasProbe = drill.fault.hasDamageProbe === true || drill.application !== undefined;
  const isDamageWatched = hasProbe && drill.controls.selfHealing === null;
  const waitMs = isDamageWatched && control.kind === "no-recovery" ? control.waitMs : 0;

  const endMs = clock.nowMs() + waitMs;
  return () => clock.nowMs() >= endMs;
}
