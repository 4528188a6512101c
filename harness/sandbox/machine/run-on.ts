import { DrillError } from "../../core/index.ts";
import type { MachineDriver } from "./substrate.ts";

interface Limits {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /** Leaves stdout out of the error. */
  readonly hidesOutput?: boolean | undefined;
  /** See `SessionOptions.isLogin`. */
  readonly isLogin?: boolean;
}

/**
 * Runs a command in a new shell.
 * @returns its standard output.
 * @throws DrillError `environment`, with both streams, when it does not exit with 0 in time.
 */
export async function runOn(
  machine: Pick<MachineDriver, "name" | "openSession">,
  command: string,
  { hidesOutput, isLogin, signal, timeoutMs }: Limits,
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const stdout: Uint8Array[] = [];
  const stderr: Uint8Array[] = [];

  const runInSession = async () => {
    const onStderr = (chunk: Uint8Array): void => void stderr.push(chunk);
    await using session = await machine.openSession(variables, { isLogin, onStderr });
    return await session.run(command, { timeoutMs, signal, output: (chunk) => void stdout.push(chunk) });
  };

  const { exitCode, status } = await runInSession();
  if (exitCode === 0) return textOf(stdout);

  const failure = status === "ran" ? `exited with ${exitCode}` : status;
  const firstLine = command.replace(/\n[^]*/, " ...");
  const shownStdout = hidesOutput ? "" : textOf(stdout).trimEnd();
  const output = `${shownStdout}\n${textOf(stderr)}`.trim();
  throw new DrillError("environment", "shell", `\`${firstLine}\` on ${machine.name} ${failure}: ${output}`);
}

function textOf(chunks: readonly Uint8Array[]): string {
  return Buffer.concat(chunks).toString("utf8");
}
