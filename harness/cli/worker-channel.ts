/** The worker's end of the IPC channel. */
import { DrillError } from "../core/index.ts";
import type { FromWorker, Start, ToWorker } from "./messages.ts";

/** Teardown takes about a second. An orphaned worker that hangs must exit on its own. */
const ORPHAN_LIMIT_MS = 30_000;

/** The worker's handle on its supervisor. */
export interface Supervisor {
  /** Aborts on an interrupt message, a disconnect or a signal. */
  readonly ending: AbortController;
  /** Resolves on `start`. Rejects if the run aborts first. */
  readonly start: Promise<Start>;
  /** Sends a message, if still connected. */
  say(message: FromWorker): Promise<void>;
  /** After this call a disconnect no longer aborts the run. */
  allowDisconnect(): void;
  isThere(): boolean;
}

/** Installs the IPC and signal handlers. */
export function connectToSupervisor(): Supervisor {
  const ending = new AbortController();
  const started = Promise.withResolvers<Start>();
  const abort = (why: string): void => ending.abort(new DrillError("interrupted", "run", why));
  let allowDisconnect = false;
  process.on("message", (message: ToWorker) => {
    if (message.kind === "start") started.resolve(message);
    else abort("the run was told to end");
  });
  process.on("disconnect", () => {
    if (allowDisconnect) return;
    abort("the command that started the run is gone");
    setTimeout(() => process.exit(3), ORPHAN_LIMIT_MS).unref();
  });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => abort(`the run's worker was told to end (${signal})`));
  }
  // The supervisor may be gone and its pipes with it.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  return {
    ending,
    start: Promise.race([started.promise, rejection(ending.signal)]),
    say: (message) =>
      new Promise((resolve) => {
        if (process.send === undefined || !process.connected) resolve();
        else process.send(message, undefined, {}, () => resolve());
      }),
    allowDisconnect: () => void (allowDisconnect = true),
    isThere: () => process.connected,
  };
}

/** Rejects with the signal's reason when it aborts; for races, and never an unhandled rejection. */
export function rejection(signal: AbortSignal): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>();
  if (signal.aborted) reject(signal.reason);
  else signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  promise.catch(() => {});
  return promise;
}
