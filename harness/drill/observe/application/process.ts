/** Calls an application's functions in a process of their own (runner/application/application-worker.ts). */
import { extname } from "node:path";
import { createInterface } from "node:readline";
import { finished } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import {
  DrillError,
  finishesWithin,
  formatMs,
  OutputTail,
  redact,
  spawnProgram,
  tryOr,
  type RunContext,
  type SpawnedProgram,
} from "../../../core/index.ts";
import type { ApplicationReply, ApplicationRequest, FromApplication, ToApplication } from "./messages.ts";

const WORKER = new URL(`../../../runner/application/application-worker${extname(import.meta.url)}`, import.meta.url);
/** The replies get a descriptor of their own, since the user's code may print. */
const MOVE_STDOUT = ["sh", "-c", 'exec "$@" 3>&1 1>&2', "sh"];

const LOAD_TIMEOUT_MS = 60_000;
const MAX_ERROR_CHARS = 300;
const MAX_OUTPUT_BYTES = 4000;
/**
 * After this long without a successful call, the client counts as stuck. Its connection pool may hold only dead
 * connections, which is not the application's fault.
 */
const STUCK_AFTER_MS = 10_000;

interface ProcessOptions {
  readonly run: Pick<RunContext, "clock" | "workDir">;
  /** The drill's file, and its case if it has several. */
  readonly file: string;
  readonly case: string | null;
  /** Runs the process in the cluster's network. */
  readonly prefix: readonly string[];
}

interface Child {
  readonly program: SpawnedProgram;
  /** The requests without a reply, by key. */
  readonly open: Map<number, (reply: ApplicationReply) => void>;
  /** When a call last succeeded, or else the process was loaded. */
  workedAtMs: number;
}

export class ApplicationProcess implements AsyncDisposable {
  readonly #options: ProcessOptions;
  #child: Promise<Child> | undefined;
  #lastKey = 0;

  constructor(options: ProcessOptions) {
    this.#options = options;
  }

  /** Starts the process unless it runs. @throws DrillError `environment` if it cannot load the application. */
  async start(): Promise<void> {
    await this.#running();
  }

  /** Calls a function once. A timeout and the end of the process are errors in the reply. */
  async call(request: ApplicationRequest, timeoutMs: number): Promise<ApplicationReply> {
    const { clock } = this.#options.run;
    const child = await this.#running();
    const key = ++this.#lastKey;

    const { promise, resolve } = Promise.withResolvers<ApplicationReply>();
    child.open.set(key, resolve);
    child.program.stdin.write(`${JSON.stringify({ ...request, key } satisfies ToApplication)}\n`);
    const hasReplied = await finishesWithin(clock, promise, timeoutMs);
    child.open.delete(key);

    if (!hasReplied) {
      if (clock.nowMs() - child.workedAtMs > STUCK_AFTER_MS) giveUp(child);
      return { error: `no result within ${formatMs(timeoutMs)}` };
    }

    const reply = await promise;
    if (reply.error !== undefined) return { error: shorten(reply.error) };

    child.workedAtMs = clock.nowMs();
    return reply;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const child = await this.#child?.catch(() => undefined);
    if (child === undefined) return;

    kill(child.program);
    await child.program.exited;
  }

  async #running(): Promise<Child> {
    this.#child ??= this.#load();
    return this.#child;
  }

  async #load(): Promise<Child> {
    const { case: caseName, file, prefix, run } = this.#options;
    const worker = [process.execPath, fileURLToPath(WORKER), file, caseName ?? "", run.workDir];
    const options = { hasOwnSession: true, hasNormalPriority: true };
    const program = await spawnProgram([...prefix, ...MOVE_STDOUT, ...worker], options);

    const loading = Promise.withResolvers<ApplicationReply>();
    const open: Child["open"] = new Map([[0, loading.resolve]]);
    this.#listen(program, open);

    const hasLoaded = await finishesWithin(run.clock, loading.promise, LOAD_TIMEOUT_MS);
    const { error } = hasLoaded
      ? await loading.promise
      : { error: `loading timed out after ${formatMs(LOAD_TIMEOUT_MS)}` };
    if (error === undefined) return { program, open, workedAtMs: run.clock.nowMs() };

    kill(program);
    throw new DrillError("environment", "application", `the application cannot be loaded: ${shorten(error)}`);
  }

  #listen(program: SpawnedProgram, open: Child["open"]): void {
    const output = new OutputTail(MAX_OUTPUT_BYTES);
    program.stderr.on("data", output.write);

    createInterface(program.stdout).on("line", (line) => {
      const { key, ...reply } = JSON.parse(line) as FromApplication;
      open.get(key)?.(reply);
    });

    const streamsEnded = Promise.allSettled([finished(program.stdout), finished(program.stderr)]);
    const onExit = async (): Promise<void> => {
      this.#child = undefined;
      // Programs that the user's code has started must not outlive it.
      kill(program);
      await streamsEnded;

      const error = `the client's process ended: ${output.text().trim() || "it printed nothing"}`;
      for (const resolve of open.values()) resolve({ error });
    };
    void program.exited.then(onExit, onExit);
  }
}

function giveUp({ open, program }: Child): void {
  // Otherwise the open calls would report a crash of the user's code.
  for (const resolve of open.values()) resolve({ error: "no result before the client was restarted" });
  kill(program);
}

function kill({ pid }: SpawnedProgram): void {
  tryOr(() => process.kill(-pid, "SIGKILL"), undefined);
}

function shorten(text: string): string {
  const lines = redact(text).trim();
  return lines.replaceAll(/\s*\n\s*/g, "; ").slice(0, MAX_ERROR_CHARS);
}
