/** Spawns the worker, isolated and in its own session, so that Ctrl-C reaches only the supervisor. */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { DrillError, messageOf, RUN_LABEL_VARIABLE } from "../core/index.ts";
import { isolationCommand, type WorkerIsolation } from "../substrate/index.ts";
import type { FromWorker, ToWorker } from "./messages.ts";
import type { Progress } from "./progress.ts";
import type { WorkerRequest } from "./request.ts";

/** The module that a worker runs. */
export type WorkerModule = NonNullable<WorkerRequest["workerModule"]>;

/** The default worker, with the same extension as this file: source or compiled. */
export const OWN_WORKER: WorkerModule = {
  file: fileURLToPath(new URL(import.meta.url.endsWith(".ts") ? "./worker.ts" : "./worker.js", import.meta.url)),
};

/** How a worker ended. */
export interface WorkerEnd {
  readonly exitCode: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Tail of stdout and stderr, normally empty. */
  readonly output: string;
}

/** A running worker. Disposing it kills it if it still runs. */
interface WorkerProcess extends Disposable {
  readonly pid: number;
  /** Resolves after the exit, once all messages are delivered. Never rejects. */
  readonly ended: Promise<WorkerEnd>;
  send(message: ToWorker): void;
  /** In namespaces this also kills all descendants. */
  kill(): void;
  /** Detaches the worker so that it outlives the supervisor. */
  release(): void;
}

const OUTPUT_LIMIT_CHARS = 64 * 1024;

const OUTPUT_DRAIN_MS = 500;

/**
 * Starts a worker. It does nothing until it is told to.
 * @throws DrillError `environment` when it cannot be started.
 */
export async function startWorker(
  module: WorkerModule,
  request: WorkerRequest,
  isolation: WorkerIsolation,
  listener: (message: FromWorker) => void,
): Promise<WorkerProcess> {
  const [program, ...args] = isolationCommand(isolation, [process.execPath, module.file, JSON.stringify(request)]);
  const child = spawn(program, args, {
    detached: true,
    stdio: ["ignore", "pipe", "pipe", "ipc"],
    env: { ...process.env, [RUN_LABEL_VARIABLE]: request.runId },
  });
  const ended = Promise.withResolvers<WorkerEnd>();
  const started = Promise.withResolvers<void>();
  let output = "";
  let released = false;
  const take = (chunk: string): void => void (output = (output + chunk).slice(-OUTPUT_LIMIT_CHARS));
  for (const stream of [child.stdout, child.stderr]) stream?.setEncoding("utf8").on("data", take);
  child.on("message", (message) => listener(message as FromWorker));
  child.on("spawn", () => started.resolve());
  child.on("error", (error) => {
    take(`${messageOf(error)}\n`);
    started.reject(error);
  });
  const end = (exitCode: number | null, signal: NodeJS.Signals | null): void =>
    ended.resolve({ exitCode, signal, output });
  let drained: NodeJS.Timeout | undefined;
  child.on("close", (exitCode, signal) => {
    clearTimeout(drained);
    end(exitCode, signal);
  });
  // Orphans may keep the pipes open, so watch the worker's own exit.
  child.on("exit", (exitCode, signal) => void (drained = setTimeout(end, OUTPUT_DRAIN_MS, exitCode, signal)));
  try {
    await started.promise;
  } catch (error) {
    throw new DrillError(
      "environment",
      "start worker",
      `The drill's worker process could not be started with ${program}: ${messageOf(error)}`,
      {
        cause: error,
      },
    );
  }
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  const kill = (): void => {
    if (isRunning()) child.kill("SIGKILL");
  };
  return {
    pid: child.pid ?? 0,
    ended: ended.promise,
    send: (message) => {
      // A dead worker's channel is closed; `ended` reports the death.
      if (child.connected) child.send(message, () => {});
    },
    kill,
    release: () => {
      released = true;
      if (child.connected) child.disconnect();
      child.stdout?.destroy();
      child.stderr?.destroy();
      child.unref();
    },
    [Symbol.dispose]: () => {
      if (!released) kill();
    },
  };
}

/** A worker's first message. */
type Opening = Extract<FromWorker, { readonly kind: "ready" | "refused" | "cases" }>;

/** A worker's messages, as promises and state. */
interface WorkerEvents {
  readonly opened: Promise<Opening>;
  readonly kept: Promise<Extract<FromWorker, { readonly kind: "kept" }>>;
  /** The run's clock, read from here; 0 before it began. */
  readonly nowMs: () => number;
  /** Null until `closed` arrives. */
  readonly ledgerSha256: () => string | null;
  /** The error that the worker reported, if any. */
  readonly failure: () => DrillError | null;
  hear(message: FromWorker, progress: Progress): void;
}

export function workerEvents(): WorkerEvents {
  const opened = Promise.withResolvers<Opening>();
  const kept = Promise.withResolvers<Extract<FromWorker, { readonly kind: "kept" }>>();
  let baseInstantNs: bigint | null = null;
  let ledgerSha256: string | null = null;
  let failure: DrillError | null = null;
  return {
    opened: opened.promise,
    kept: kept.promise,
    // All processes share the monotonic clock.
    nowMs: () => (baseInstantNs === null ? 0 : Number(process.hrtime.bigint() - baseInstantNs) / 1e6),
    ledgerSha256: () => ledgerSha256,
    failure: () => failure,
    hear: (message, progress) => {
      switch (message.kind) {
        case "ready":
        case "refused":
        case "cases":
          return opened.resolve(message);
        case "began":
          baseInstantNs = BigInt(message.baseInstantNs);
          return;
        case "entry":
          return progress.entry(message.entry);
        case "closed":
          ledgerSha256 = message.ledgerSha256;
          return;
        case "kept":
          return kept.resolve(message);
        case "failed":
          failure = new DrillError(message.code, "run", message.message);
          return;
      }
    },
  };
}
