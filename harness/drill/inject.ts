/**
 * The fault phase: arm, witness before, inject, witness after. The witness delays nothing that follows but a runbook that is begun
 * without an alert, and a fault's end delays nothing.
 */
import type { Lasting, OldData } from "../fault/index.ts";
import { faultOf } from "./course.ts";
import { closeViewsOf } from "./views.ts";
import type { Stage } from "./stage.ts";

/** A fault that was injected. Disposing takes back what it still holds. */
export interface InjectedFault extends AsyncDisposable {
  readonly oldData: OldData | null;
  /**
   * Resolves when a fault that ends by itself has ended, and at once for one that is for good. Steady state before that
   * would say nothing.
   * @throws what ending it threw, and the run's abort reason.
   */
  ended(): Promise<void>;
}

/**
 * Injects the drill's fault. The witness goes on looking while the drill continues, and a fault that ends by itself is ended
 * at its time; disposing waits for the witness and takes back what the fault holds, also when the injection failed half-way.
 */
export async function injectFault(stage: Stage): Promise<InjectedFault> {
  const { cluster, drill, ledger, plan, run } = stage;
  const fault = faultOf(drill, plan.control);
  await using lifting = new AsyncDisposableStack();
  const views = await closeViewsOf(stage);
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
  // Where no alert is waited for nothing else gives the witness its time, and the operator begins when it suits.
  if ((plan.detection.kind === "none" || fault.hasSlowSymptoms === true) && drill.runbook !== null) await witnessed;
  const lifted = lifting.move();
  return {
    oldData: armed.oldData,
    ended: async () => end?.done,
    [Symbol.asyncDispose]: async () => lifted[Symbol.asyncDispose](),
  };
}

/** Ends the fault at its time. Disposing before that leaves it as it is. */
function endLater({ run }: Stage, { forMs, lift }: Lasting): AsyncDisposable & { readonly done: Promise<void> } {
  const stopping = new AbortController();
  const done = run.clock.sleep(forMs, AbortSignal.any([stopping.signal, run.signal])).then(lift);
  // Its failure is that of whoever waits for it; until then it must not end the process.
  const settled = done.catch(() => undefined);
  return {
    done,
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await settled;
    },
  };
}
