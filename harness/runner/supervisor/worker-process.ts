/** Spawns the child process that runs a drill (the worker), in its own session, out of reach of Ctrl-C. */
// Not execa: with `--keep` the worker outlives this process, which must let go of its pipes and its IPC channel.
import { spawn, type ChildProcess } from "node:child_process";
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import { DrillError, OutputTail, RUN_LABEL_VARIABLE, KnownSecrets, runSecrets, tryOr } from "../../core/index.ts";
import { isolationCommand, type WorkerIsolation } from "../../sandbox/machine/index.ts";
import type { MessageFromWorker, MessageToWorker } from "../worker/messages.ts";
import type { ProgressEntry } from "../progress-entry.ts";
import type { WorkerRequest } from "../request.ts";

/** The module of the child process that runs a drill. It has this file's extension: .ts in a clone, .js if packaged. */
const WORKER_MODULE_PATH = fileURLToPath(new URL(`../worker/worker${extname(import.meta.url)}`, import.meta.url));
const OUTPUT_LIMIT_BYTES = 64 * 1024;
const OUTPUT_DRAIN_TIMEOUT_MS = 500;

/** The child process that runs a drill once it gets `start`. Disposing kills it, unless `--keep` keeps its cluster. */
export class WorkerProcess implements Disposable {
  readonly child: ChildProcess;
  /** The latest message of each kind that the child process has sent. */
  readonly received: { [Message in MessageFromWorker as Message["kind"]]?: Message } = {};
  /** Resolves when the first message arrives. Rejects with a DrillError if the child cannot start or exits first. */
  readonly loaded: Promise<void>;
  /** Resolves when the child leaves its cluster running (`--keep`), or has exited and delivered all messages. */
  readonly finished: Promise<void>;
  /** The end of the child process's stdout and stderr, which is normally empty. */
  readonly output: OutputTail = new OutputTail(OUTPUT_LIMIT_BYTES);
  /** The end of its stderr alone. */
  readonly stderr: OutputTail = new OutputTail(OUTPUT_LIMIT_BYTES);
  /** The secrets that this run has found. `runSecrets` also has those of other runs. */
  readonly secrets: KnownSecrets = new KnownSecrets();
  /** Why `kill` was called on the child process, or null if it was not. */
  killReason: string | null = null;

  constructor(request: WorkerRequest, isolation: WorkerIsolation, onEntry: (entry: ProgressEntry) => void) {
    const file = request.workerModule?.file ?? WORKER_MODULE_PATH;
    const [program, ...args] = isolationCommand(isolation, [process.execPath, file, JSON.stringify(request)]);
    // The worker and its programs, such as k6, talk only to the drill's own addresses, which no proxy can reach.
    const env = { ...process.env, NO_PROXY: "*", no_proxy: "*", [RUN_LABEL_VARIABLE]: request.runId };
    const child = spawn(program, args, {
      cwd: request.cwd,
      detached: true,
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env,
    });
    this.child = child;
    for (const stream of [child.stdout, child.stderr]) stream?.on("data", this.output.write);
    child.stderr?.on("data", this.stderr.write);

    this.finished = new Promise((resolve) => {
      child.on("message", (message: MessageFromWorker) => {
        Object.assign(this.received, { [message.kind]: message });
        if (message.kind === "entry") onEntry(message.entry);
        if (message.kind === "secrets") {
          this.secrets.add(message.values);
          runSecrets.add(message.values);
        }
        if (message.kind === "kept") resolve();
      });
      child.on("close", () => resolve());
      // The child's own children may keep its pipes open, so do not rely on the `close` event alone.
      child.on("exit", () => setTimeout(resolve, OUTPUT_DRAIN_TIMEOUT_MS).unref());
    });
    this.loaded = new Promise((resolve, reject) => {
      const rejectStart = (description: string): void =>
        reject(new DrillError("harness", "start worker", `The drill's worker process ${description}`));
      child.once("message", () => resolve());
      child.on("error", (error) => rejectStart(`could not be started with ${program}: ${error.message}`));
      void this.finished.then(() =>
        rejectStart(`ended before it was ready (${this.exitStatus}).\n${this.output.text()}`),
      );
    });
  }

  /** How the child process exited, e.g. `SIGKILL` or `exit 1`. */
  get exitStatus(): string {
    return this.child.signalCode ?? `exit ${this.child.exitCode}`;
  }

  /** Returns the time since the run began, or 0 before that. Parent and child process share the monotonic clock. */
  readonly nowMs = (): number => {
    const { began } = this.received;
    return began === undefined ? 0 : Number(process.hrtime.bigint() - BigInt(began.baseInstantNs)) / 1e6;
  };

  /** Sends a message to the worker. Does nothing if it has exited. */
  send(message: MessageToWorker): void {
    if (this.child.connected) this.child.send(message, () => {});
  }

  /** Kills the worker. If it runs in namespaces, all its descendants die too. */
  kill(reason: string): void {
    this.killReason ??= reason;
    this.#killGroup();
  }

  /** `unshare --kill-child` is not enough: a child that it has only just forked outlives it. */
  #killGroup(): void {
    const { exitCode, pid, signalCode } = this.child;
    const isRunning = pid !== undefined && exitCode === null && signalCode === null;
    if (isRunning) tryOr(() => process.kill(-pid, "SIGKILL"), undefined);
  }

  [Symbol.dispose](): void {
    if (this.received.kept === undefined) {
      this.#killGroup();
      return;
    }

    if (this.child.connected) this.child.disconnect();
    this.child.stdout?.destroy();
    this.child.stderr?.destroy();
    this.child.unref();
  }
}
