/** In the process of a runbook's function: reports its steps and commands to the harness. */
import { AsyncLocalStorage } from "node:async_hooks";
import { fileURLToPath } from "node:url";
import { getCallSites, inspect } from "node:util";
import type { LogEntry, ProcessPromise } from "zx/core";
import { startCommand, type ShellCall } from "../../sandbox/cluster/index.ts";
import { exec } from "../../core/index.ts";
import type { FromFunction, StepStart } from "../../runbook/index.ts";

/** The drill lacks what the function asks for, so trying again cannot help. */
export class MissingDependencyError extends Error {}

export function send(message: FromFunction): void {
  process.send?.(message);
}

export class StepReporter {
  /** See `ToFunction.wait`. */
  wait = "";

  readonly #mainFile: string;
  readonly #userFiles: Set<string>;
  readonly #currentStep = new AsyncLocalStorage<{ readonly start: StepStart; hasParts: boolean }>();
  readonly #commands: { readonly key: number; readonly command: ProcessPromise }[] = [];
  /** The innermost step in which each error was thrown. */
  readonly #stepByError = new Map<unknown, StepStart>();
  #lastKey = 0;

  constructor(mainFile: string) {
    this.#mainFile = mainFile;
    this.#userFiles = new Set([mainFile]);
  }

  /** Describes a step at the user's line. @param depth how many of our functions lie between that line and this call. */
  startAtCaller(fields: Partial<StepStart>, depth = 1): StepStart {
    const { lineNumber: line = 1, scriptName = "" } = getCallSites(depth + 2)[depth + 1] ?? {};
    const file = scriptName.startsWith("file:") ? fileURLToPath(scriptName) : this.#mainFile;
    this.#userFiles.add(file);

    const parent = this.#currentStep.getStore();
    if (parent !== undefined) parent.hasParts = true;

    const id = fields.id ?? parent?.start.id ?? "";
    const unit = parent?.start.unit ?? String(this.#lastKey);
    return { node: "workstation", ...fields, id, file, line, unit };
  }

  /** Runs a named step. If it has commands or steps in it, they are recorded in its place. */
  async runStep<T>(start: StepStart, body: () => T): Promise<Awaited<T>> {
    const key = ++this.#lastKey;
    const step = { start, hasParts: false };
    send({ kind: "begin", key, start });
    await exec("/bin/sh", ["-c", this.wait]);

    try {
      return await this.#currentStep.run(step, body);
    } catch (error) {
      if (!this.#stepByError.has(error)) this.#stepByError.set(error, start);
      step.hasParts = true;
      throw error;
    } finally {
      send({ kind: "end", key, exitCode: step.hasParts ? undefined : 0 });
    }
  }

  runCommand(start: StepStart, call: ShellCall, commandLineOf: (text: string) => readonly string[]): ProcessPromise {
    const key = ++this.#lastKey;
    const log = (entry: LogEntry): void => {
      if (entry.kind === "cmd") send({ kind: "begin", key, start: { ...start, executed: { text: entry.cmd } } });
      if (entry.kind === "stdout" || entry.kind === "stderr") {
        send({ kind: "output", key, chunk: entry.data, stream: entry.kind });
      }
      if (entry.kind === "end") send({ kind: "end", key, exitCode: entry.exitCode ?? 255 });
    };

    const loggedCall = { ...call, options: { ...call.options, log } };
    const command = startCommand(loggedCall, (text) => this.#behindGate(commandLineOf(text)));
    this.#commands.push({ key, command });
    return command;
  }

  /** A command that the function has not awaited still belongs to it. */
  async awaitCommands(): Promise<void> {
    const commands = this.#commands.map(({ command }) => command);
    await Promise.all(commands.filter(({ stage }) => stage === "running"));
  }

  /** Reports the failed command, or else a step at the line that threw. */
  fail(error: unknown): void {
    const failedCommand = this.#commands.find(({ command }) => command.output === error);
    const failedKey = failedCommand?.key ?? this.#reportThrow(error);
    send({ kind: "done", failedKey });
  }

  /** Makes the command wait at the gate. zx starts it at once, so this cannot be awaited. */
  #behindGate(commandLine: readonly string[]): readonly string[] {
    return ["/bin/sh", "-c", `${this.wait} exec "$@"`, "sh", ...commandLine];
  }

  #reportThrow(error: unknown): number {
    const key = ++this.#lastKey;
    const step = this.#stepByError.get(error) ?? { id: "The function", line: 1, node: "workstation", unit: "" };
    const text = error instanceof Error ? `${error.name}: ${error.message}` : inspect(error);

    send({ kind: "begin", key, start: { ...step, ...this.#locationOf(error) } });
    send({ kind: "output", key, chunk: text, stream: "stderr" });
    return key;
  }

  #locationOf(error: unknown): { file: string; line: number } | undefined {
    const stack = String(Object(error).stack);

    for (const [, url = "", line] of stack.matchAll(/(file:\/\/[^:]+):(\d+):\d+/g)) {
      const file = fileURLToPath(url);
      if (this.#userFiles.has(file)) return { file, line: Number(line) };
    }
    return undefined;
  }
}
