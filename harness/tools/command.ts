/**
 * Runs a command of the machine and waits for it. Only needed when something must be made or asked, so execa is loaded
 * when the first command runs: a start that finds everything ready does not pay for it.
 */
import { execFile } from "node:child_process";
import { DrillError } from "../core/index.ts";
import { thisMachine, type ToolMachine } from "./program.ts";

export interface CommandOptions {
  readonly cwd?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** The command is ended after this long. Default: none; what is waited for is a person's build, under their eyes. */
  readonly timeoutMs?: number;
  /** Told each line of standard error as it comes. */
  readonly onErrorLine?: (line: string) => void;
}

export interface CommandResult {
  /** True when it ended by itself with exit code 0. */
  readonly ok: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** What went wrong, in one line; empty when nothing did. */
  readonly trouble: string;
}

/**
 * Runs `file` with `args` and an empty standard input. A command that fails, or cannot be started, is a result.
 * @throws DrillError `interrupted` when the signal aborts; the command is stopped first.
 */
export async function runCommand(
  machine: ToolMachine,
  file: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  if (options.signal?.aborted === true) throw interrupted(file);
  const { execa } = await import("execa");
  const child = execa(file, args, {
    env: { ...machine.environment, ...options.environment },
    extendEnv: false,
    stdin: "ignore",
    reject: false,
    // SIGINT, because `go build` removes its temporary folders on it.
    killSignal: "SIGINT",
    forceKillAfterDelay: 5_000,
    ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
    ...(options.signal === undefined ? {} : { cancelSignal: options.signal }),
    ...(options.timeoutMs === undefined ? {} : { timeout: options.timeoutMs }),
    ...(options.onErrorLine === undefined ? {} : { stderr: ["pipe", lines(options.onErrorLine)] }),
  });
  const result = await child;
  if (result.isCanceled) throw interrupted(file);
  const stderr = result.stderr ?? "";
  return {
    ok: !result.failed,
    stdout: result.stdout,
    stderr,
    trouble: result.failed ? (lastLine(stderr) ?? result.shortMessage ?? "it failed") : "",
  };
}

function lines(tell: (line: string) => void): (line: unknown) => Generator {
  return function* (line) {
    tell(String(line));
    yield line;
  };
}

function interrupted(file: string): DrillError {
  return new DrillError("interrupted", "programs", `Stopped while running ${file}.`);
}

function lastLine(text: string): string | undefined {
  return text.trim().split("\n").at(-1) || undefined;
}

// Asks a program how it is called, and k6 what a script wants.

/** A help text comes at once; a program that hangs must not hang the drill. */
const ANSWER_WITHIN_MS = 10_000;
/** Longer than any help (that of etcd has 25,000). */
const MOST_CHARACTERS = 100_000;

/** What came of it. */
export interface ProgramAnswer {
  /** Null when it could not be run, or was ended because it did not answer. */
  readonly exitCode: number | null;
  /** Standard output and then standard error; where there is no exit code, what went wrong. */
  readonly output: string;
}

/**
 * Runs the program at `path` with an empty environment, so that no variable counts as a flag, and an empty standard input.
 * Never throws; an abort ends it.
 */
export async function askProgram(
  path: string | undefined,
  args: readonly string[],
  signal: AbortSignal,
): Promise<ProgramAnswer> {
  if (path === undefined) return { exitCode: null, output: "no such program was resolved" };
  const { promise, resolve } = Promise.withResolvers<ProgramAnswer>();
  const options = { env: {}, signal, timeout: ANSWER_WITHIN_MS, maxBuffer: 10 * MOST_CHARACTERS };
  const child = execFile(path, [...args], options, (error, stdout, stderr) => {
    const exitCode = error === null ? 0 : typeof error.code === "number" ? error.code : null;
    const output = exitCode === null ? (error?.message ?? "") : `${stdout}${stderr}`;
    resolve({ exitCode, output: output.slice(0, MOST_CHARACTERS) });
  });
  child.stdin?.end();
  return promise;
}

/** Runs the script's init code and gives its options, or what k6 has against it. */
export async function inspectK6Script(
  program: string,
  file: string,
  { environment, signal }: Required<Pick<CommandOptions, "environment" | "signal">>,
): Promise<{ readonly options: K6Options } | { readonly refusal: string }> {
  // With the requirements k6 reads the thresholds, too, and refuses those that its metrics cannot have.
  const args = ["inspect", "--execution-requirements", "--include-system-env-vars", "--log-format=raw", file];
  const said = await runCommand(thisMachine(), program, args, { environment, signal });
  return said.ok ? { options: JSON.parse(said.stdout) as K6Options } : { refusal: said.stderr.trim() || said.trouble };
}

/** The options of a script that are used here. */
export interface K6Options {
  readonly thresholds: Readonly<Record<string, readonly (string | { readonly threshold: string })[]>> | null;
}
