/** Runs zx's commands on a machine. */
// Not execa: zx takes a replacement for Node's `spawn`.
import { spawn, type SpawnOptions } from "node:child_process";
import { $, type Options, type ProcessPromise } from "zx/core";
import { atNormalPriority, type Shell } from "../machine/index.ts";

/** A call of `$`. */
export interface ShellCall {
  readonly pieces: TemplateStringsArray;
  readonly values: readonly unknown[];
  readonly options: Partial<Options>;
}

/** Where and how a command runs. */
interface CommandTarget {
  readonly name: string;
  /** What runs a program on the machine. Empty if it is off or has no shell. */
  readonly prefix: readonly string[];
  /** What adds the variables of the machine's profile. Default: nothing. */
  readonly loginPrefix?: readonly string[] | undefined;
  readonly cwd?: string | undefined;
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** The variables of the machine's shells that the command must not get. */
  readonly unset?: readonly string[];
}

/** Makes a `$` that collects its options, and passes each command to `start`. */
export function createShell(start: (call: ShellCall) => ProcessPromise, options: Partial<Options> = {}): Shell {
  const shell = (first: TemplateStringsArray | Partial<Options>, ...values: unknown[]): unknown => {
    if ("raw" in first) return start({ pieces: first, values, options });
    return createShell(start, { ...options, ...first });
  };
  return shell as Shell;
}

/** Lets zx quote the command, and starts what `commandLineOf` makes of its text. */
export function startCommand(call: ShellCall, commandLineOf: (text: string) => readonly string[]): ProcessPromise {
  const spawnOnMachine = (text: string, _args: unknown, options: SpawnOptions) => {
    const [program = "", ...args] = commandLineOf(text);
    return atNormalPriority(() => spawn(program, args, { ...options, shell: false }));
  };

  // The call's folder and variables are meant for the machine, and not for the program that enters it.
  const shell = $({
    ...call.options,
    cwd: process.cwd(),
    env: process.env,
    sync: false,
    spawn: spawnOnMachine as typeof spawn,
  });
  return shell(call.pieces, ...call.values);
}

/** The command line on this computer that runs the text in a bash on the machine. */
export function commandLineOn(target: CommandTarget, text: string): readonly string[] {
  const { cwd = "/root", env = {}, loginPrefix = [], name, prefix, unset = [] } = target;
  if (prefix.length === 0) return ["bash", "--norc", "-c", `echo '${name} is off, or has no shell' >&2; exit 255`];

  const unsetFlags = unset.map((variable) => `--unset=${variable}`);
  const assignments = Object.entries(env).map((pair) => pair.join("="));
  return [
    ...prefix,
    "env",
    `--chdir=${cwd}`,
    ...unsetFlags,
    ...assignments,
    ...loginPrefix,
    "bash",
    "--norc",
    "-c",
    text,
  ];
}
