/** Finds the program that a unit's `ExecStart=` starts in the end, behind wrappers, `sh -c` and a start script. */
import { posix } from "node:path";
import { parse, type Command, type SyntaxNode } from "unbash";
import { TRANSPARENT_WRAPPERS, wrapperLengthOf } from "../../core/index.ts";
import { splitWords } from "./unit-syntax.ts";

type Variables = Readonly<Record<string, string>>;

/** A process as it starts. */
export interface Start {
  /** The program and its arguments. */
  readonly command: readonly string[];
  readonly variables: Variables;
}

const SHELLS = new Set(["sh", "bash", "dash"]);
const SHELL_SHEBANG = /^#! ?(?:\/usr)?\/bin\/(?:env )?(?:ba|da)?sh\b/;
/** With these commands, a script could give the program settings that the site does not show. */
const CHANGES_SETTINGS = new Set([".", "cd", "declare", "eval", "export", "read", "shift", "source", "unset"]);

/**
 * Follows a command for as long as its text tells what runs next.
 * @param variables those that systemd gives the service.
 * @param scriptAt returns the text of the machine's script at a path, if it is known.
 */
export function startOf(
  execStart: string,
  variables: Variables,
  scriptAt: (path: string) => string | undefined,
): Start {
  const start = withoutLaunchers({ command: commandOf(execStart, variables), variables });
  const started = behindScript(start, scriptAt);
  return started === undefined ? start : withoutLaunchers(started);
}

/** Removes wrappers such as `nice -n 5` from a command. The assignments of `env` become variables. */
export function withoutWrappers(start: Start): Start {
  const inner = behindWrapper(start);
  return inner === undefined ? start : withoutWrappers(inner);
}

function withoutLaunchers(start: Start): Start {
  const inner = behindWrapper(start) ?? behindShell(start);
  return inner === undefined ? start : withoutLaunchers(inner);
}

/** `$NAME` as a word of its own may become several words, and `${NAME}` stays in its word (systemd.service(5)). */
function commandOf(execStart: string, variables: Variables): readonly string[] {
  const words = splitWords(execStart.replace(/^[-+!]+/, ""));

  return words.flatMap((word) => {
    if (/^\$\w+$/.test(word)) return splitWords(lookUp(variables, word.slice(1)) ?? "");
    return word.replaceAll(/\$\$|\$\{(\w+)\}/g, (_, name?: string) => (name ? (lookUp(variables, name) ?? "") : "$"));
  });
}

/** Ignores what every object inherits, such as `constructor`. */
function lookUp(variables: Variables, name: string): string | undefined {
  return Object.hasOwn(variables, name) ? variables[name] : undefined;
}

function behindWrapper({ command, variables }: Start): Start | undefined {
  const name = posix.basename(command[0] ?? "");
  const length = wrapperLengthOf(command);
  if (!TRANSPARENT_WRAPPERS.includes(name) || length >= command.length) return undefined;
  if (name !== "env") return { command: command.slice(length), variables };

  // The options of env remove variables, or change the directory.
  const assignments = command.slice(1, length);
  if (assignments.some((word) => word.startsWith("-"))) return undefined;

  const ownVariables: Variables = Object.fromEntries(assignments.map((word) => word.split(/=(.*)/s, 2)));
  return { command: command.slice(length), variables: { ...variables, ...ownVariables } };
}

/**
 * The units of Fedora and RHEL start `bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd ..."`, and others
 * `sh -c 'mkdir -p /data; exec etcd ...'`.
 */
function behindShell({ command, variables }: Start): Start | undefined {
  const [program = "", flag = "", script = "", _scriptName, ...args] = command;
  if (!SHELLS.has(posix.basename(program)) || !/^-[eux]*c$/.test(flag)) return undefined;

  const call = lastCallOf(script);
  return call && startOfCall(call, args, variables);
}

/** Follows a script file only if it ends with `exec`, and needs no value that only the running machine knows. */
function behindScript(
  { command, variables }: Start,
  scriptAt: (path: string) => string | undefined,
): Start | undefined {
  const isShellCall = SHELLS.has(posix.basename(command[0] ?? ""));
  const [path = "", ...args] = isShellCall ? command.slice(1) : command;
  const script = scriptAt(path) ?? "";
  if (!isShellCall && !SHELL_SHEBANG.test(script)) return undefined;

  const call = lastCallOf(script);
  if (call?.name?.value !== "exec") return undefined;

  const start = startOfCall(call, args, variables);
  const ownValues = Object.entries(start.variables).flatMap(([name, value]) =>
    value === variables[name] ? [] : value,
  );
  return [...start.command, ...ownValues].some((word) => /[$`]/.test(word)) ? undefined : start;
}

/** The last command of `a; b && c`. Undefined if an earlier one may change its settings. */
function lastCallOf(script: string): Command | undefined {
  const calls = parse(script).commands.flatMap(({ command }): readonly SyntaxNode[] =>
    command.type === "AndOr" ? command.commands : [command],
  );

  const call = calls.at(-1);
  const isPlainCall = call?.type === "Command" && call.name !== undefined;
  return isPlainCall && calls.slice(0, -1).every(leavesSettings) ? call : undefined;
}

function leavesSettings(call: SyntaxNode): boolean {
  return call.type === "Command" && call.name !== undefined && !CHANGES_SETTINGS.has(call.name.value);
}

/** @param args the shell's own arguments, for `"$@"`. */
function startOfCall({ name, prefix, suffix }: Command, args: readonly string[], variables: Variables): Start {
  const expand = (value: string): string =>
    value.replaceAll(/\$\{?(\w+)\}?/g, (whole, variable: string) => lookUp(variables, variable) ?? whole);

  const words = [name, ...suffix].filter((part) => part?.type === "Word");
  const command = words.flatMap(({ text, value }) => {
    if (value === "$@") return args;
    return text.startsWith("$") ? splitWords(expand(value)) : expand(value);
  });

  const assignments = prefix.filter((part) => part.type === "Assignment");
  const ownVariables: Variables = Object.fromEntries(
    assignments.map(({ name: variable, value }) => [variable, value.type === "Word" ? expand(value.value) : ""]),
  );
  return { command, variables: { ...variables, ...ownVariables } };
}
