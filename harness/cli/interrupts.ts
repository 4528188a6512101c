/** Handles Ctrl-C and similar signals: the first one stops the run gracefully, and the second one forces it. */
import { DrillError } from "../core/index.ts";

/** The signals that interrupt a run. They come from Ctrl-C, `kill` and a closed terminal. */
export const INTERRUPT_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Signals that arrive within this time count as one, because Ctrl-C can arrive from both the terminal and npm. */
const DEBOUNCE_MS = 300;

/** The abort signals for the first and second Ctrl-C. Disposing restores Node's default signal handling. */
export interface Interrupts extends Disposable {
  /** First interrupt: shut down gracefully and keep the evidence. */
  readonly graceful: AbortSignal;
  /** Second interrupt: kill the child process that runs the drill. */
  readonly forced: AbortSignal;
}

/** Installs handlers for SIGINT, SIGTERM and SIGHUP, which stay until the returned object is disposed. */
export function watchInterrupts(
  signalEmitter: NodeJS.EventEmitter = process,
  nowMs: () => number = () => performance.now(),
): Interrupts {
  const gracefulStop = new AbortController();
  const forcedStop = new AbortController();
  let lastSignalMs = -Infinity;
  const onSignal = (signal: NodeJS.Signals): void => {
    const atMs = nowMs();
    const isDuplicate = atMs - lastSignalMs < DEBOUNCE_MS;
    lastSignalMs = atMs;
    if (isDuplicate) return;
    const reason = new DrillError("interrupted", "run", `the run was interrupted (${signal})`);
    (gracefulStop.signal.aborted ? forcedStop : gracefulStop).abort(reason);
  };
  for (const signal of INTERRUPT_SIGNALS) signalEmitter.on(signal, onSignal);
  return {
    graceful: gracefulStop.signal,
    forced: forcedStop.signal,
    [Symbol.dispose]: () => {
      for (const signal of INTERRUPT_SIGNALS) signalEmitter.off(signal, onSignal);
    },
  };
}

/** Returns a promise for `Promise.race` that rejects when the signal aborts. The rejection is marked as handled. */
export function rejectOnAbort(signal: AbortSignal): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>();
  if (signal.aborted) reject(signal.reason);
  else signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  promise.catch(() => {});
  return promise;
}
