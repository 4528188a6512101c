/** The fault phase: arm, probe, inject, probe again. */
import type { Lasting, OldData } from "../fault/index.ts";
import { faultOf } from "./control-plan.ts";
import { viewsWithStoredData } from "./views.ts";
import type { Stage } from "./stage.ts";

/** Disposing releases the fault's resources. */
export interface InjectedFault extends AsyncDisposable {
  readonly oldData: OldData | null;
  /**
   * Resolves when a temporary fault is lifted, or at once for a permanent one. Steady state only counts after that.
   * @throws what ending it threw, and the run's abort reason.
   */
  ended(): Promise<void>;
}

/**
 * Injects the fault. Probing and lifting continue in the background. Disposing waits for the probes and cleans up, even after a
 * partial injection.
 */
export async function injectFault(stage: Stage): Promise<InjectedFault> {
  const { cluster, drill, ledger, plan, run } = stage;
  const fault = faultOf(drill, plan.control);
  await using lifting = new AsyncDisposableStack();
  const views = await viewsWithStoredData(stage);
  const { electionTimeoutMs } = drill.system;
  const armed = lifting.use(
    await fault.arm({ cluster, electionTimeoutMs, run, recorder: ledger, feed: ledger, views }),
  );
  await armed.observe("before");
  run.signal.throwIfAborted();
  await armed.inject();
  const witnessed = armed.observe("after");
  lifting.defer(async () => witnessed);
  const end = armed.lasts === null ? null : endLater(stage, armed.lasts);
  if (end !== null) lifting.use(end);
  // Without an alert to wait for, the runbook could start before the probes finish.
  if ((plan.detection.kind === "none" || fault.hasSlowSymptoms === true) && drill.runbook !== null) await witnessed;
  const lifted = lifting.move();
  return {
    oldData: armed.oldData,
    ended: async () => end?.done,
    [Symbol.asyncDispose]: async () => lifted[Symbol.asyncDispose](),
  };
}

/** Lifts the fault when due. Disposing earlier cancels that. */
function endLater({ run }: Stage, { forMs, lift }: Lasting): AsyncDisposable & { readonly done: Promise<void> } {
  const stopping = new AbortController();
  const done = run.clock.sleep(forMs, AbortSignal.any([stopping.signal, run.signal])).then(lift);
  // Awaited later; avoids an unhandled rejection until then.
  const settled = done.catch(() => undefined);
  return {
    done,
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await settled;
    },
  };
}
