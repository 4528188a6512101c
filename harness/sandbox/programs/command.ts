/** Runs external commands. execa is loaded lazily, because most invocations of Drillbook do not need it. */
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { DrillError } from "../../core/index.ts";
import { localHost, type ToolHost } from "./program.ts";

export interface CommandOptions {
  readonly cwd?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly input?: Readable;
  readonly signal?: AbortSignal | undefined;
  /** The timeout. Default: none, since builds can take a long time. */
  readonly timeoutMs?: number;
  readonly onErrorLine?: (line: string) => void;
}

export interface CommandResult {
  readonly ok: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** A one-line error; empty on success. */
  readonly error: string;
}

/** Runs a command. A failure is reported in the result; this throws only when the signal aborts. */
export async function runCommand(
  host: ToolHost,
  file: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const { cwd = process.cwd(), environment, input, onErrorLine, signal, timeoutMs = 0 } = options;
  const abortError = new DrillError("interrupted", "programs", `Stopped while running ${file}.`);
  if (signal?.aborted === true) throw abortError;

  const { execa } = await import("execa");
  const child = execa(file, args, {
    cwd,
    env: { ...host.environment, ...environment },
    extendEnv: false,
    ...(input === undefined ? { stdin: "ignore" } : { input }),
    reject: false,
    timeout: timeoutMs,
    // On SIGINT, `go build` removes its temporary folders before it exits.
    killSignal: "SIGINT",
    forceKillAfterDelay: 5_000,
    ...(signal && { cancelSignal: signal }),
  });
  if (onErrorLine !== undefined) createInterface(child.stderr).on("line", onErrorLine);
  const { failed, isCanceled, shortMessage = "it failed", stdout, ...result } = await child;
  if (isCanceled) throw abortError;

  const stderr = result.stderr ?? "";
  if (!failed) return { ok: true, stdout, stderr, error: "" };

  const lastErrorLine = stderr.trim().split("\n").at(-1);
  return { ok: false, stdout, stderr, error: lastErrorLine || shortMessage };
}

/** Returns the trimmed stdout. @throws DrillError `environment` if the command failed. */
export function outputOf(commandLabel: string, { ok, stdout, error }: CommandResult): string {
  if (!ok) throw new DrillError("environment", "programs", `${commandLabel} failed: ${error}`);
  return stdout.trim();
}

const QUICK_COMMAND_TIMEOUT_MS = 10_000;
/** The most output that `runAndCaptureOutput` returns. The output of `etcd --help` has about 25,000 characters. */
const MAX_OUTPUT_CHARACTERS = 100_000;

export interface ProgramOutput {
  /** The exit code, or null if the program could not start or timed out. */
  readonly exitCode: number | null;
  /** stdout and stderr, or the error if there is no exit code. */
  readonly output: string;
}

/** Runs a program with an empty environment, because etcd treats `ETCD_*` variables as flags. Never throws. */
export async function runAndCaptureOutput(
  path: string | undefined,
  args: readonly string[],
  signal: AbortSignal,
): Promise<ProgramOutput> {
  if (path === undefined) return { exitCode: null, output: "no such program was resolved" };

  const { execa } = await import("execa");
  const result = await execa(path, args, {
    extendEnv: false,
    stdin: "ignore",
    reject: false,
    stripFinalNewline: false,
    cancelSignal: signal,
    timeout: QUICK_COMMAND_TIMEOUT_MS,
  });

  const { exitCode = null, shortMessage = "", stderr, stdout } = result;
  const output = exitCode === null ? shortMessage : stdout + stderr;
  return { exitCode, output: output.slice(0, MAX_OUTPUT_CHARACTERS) };
}

export async function inspectK6Script(
  program: string,
  file: string,
  { environment, signal }: Required<Pick<CommandOptions, "environment" | "signal">>,
): Promise<{ readonly options: K6Options } | { readonly refusal: string }> {
  // With --execution-requirements, k6 also validates the thresholds.
  const args = ["inspect", "--execution-requirements", "--include-system-env-vars", "--log-format=raw", file];
  const result = await runCommand(localHost(), program, args, { environment, signal });
  if (!result.ok) return { refusal: result.stderr.trim() || result.error };

  return { options: JSON.parse(result.stdout) as K6Options };
}

export interface K6Options {
  readonly thresholds: Readonly<Record<string, readonly (string | { readonly threshold: string })[]>> | null;
}
