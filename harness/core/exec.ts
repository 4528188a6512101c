/** Runs a program and awaits it. execa is loaded on first use, because most commands of Drillbook do not need it. */
import type { Options } from "execa";

type ExecOptions = Pick<Options, "cancelSignal" | "cwd" | "env" | "killSignal" | "timeout"> & {
  readonly input?: string;
};

/**
 * Returns the program's stdout. `env` replaces the environment.
 * @throws execa's error, which has `stderr`, `exitCode` and `timedOut`.
 */
export async function exec(file: string, args: readonly string[], options: ExecOptions = {}): Promise<string> {
  const { execa } = await import("execa");
  const defaults = { input: "", extendEnv: options.env === undefined, stripFinalNewline: false, cleanup: false };

  const { stdout } = await execa(file, args, { ...defaults, ...options });
  return stdout;
}
