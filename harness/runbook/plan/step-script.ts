/** Makes the script that gives a command to a machine's shell, or to a shell such as `ssh n2` that runs in it. */
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { shellQuote } from "../../core/index.ts";
import { HAS_VARIABLES_MARK, RESET_ETCDCTL, UNSET_LIST_VARIABLE } from "../../sandbox/machine/index.ts";
import { isLogout, shellsAfter } from "../commands/shells.ts";
import type { RunbookSource } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { UNSET_VARIABLE_MARKER, type RunbookStep } from "./runbook-step.ts";

const SHELL_FUNCTIONS_FILE = new URL("type-in-shell.sh", import.meta.url);
const PRINT_OUTPUT_FILE = new URL("print-saved-output.sh", import.meta.url);
const EXIT_MARKER = "drillbook-exit-code";
const PRINT_EXIT_CODE = `echo ${EXIT_MARKER} $?`;

/** Runs a step in a nested shell. Bash stops at the first failure; other shells return the last command's status. */
const STEP_SHELL_FUNCTION = `__drillbook_step() { [ -z "\${BASH-}" ] || trap 'return $? 2>/dev/null' ERR; eval "$1"; }`;

/** The text of a step. */
export function scriptOf(planned: PlannedCommand, source: RunbookSource): string {
  if (planned.entry.snapshot !== undefined) return `${RESET_ETCDCTL}\n${planned.command}`;

  const guards = (planned.listed ?? []).map(guardFor);
  const inlined = withScriptInlined(planned, source);
  const redirected = planned.entry.saveOutput === undefined ? inlined : withStdoutInFile(inlined);
  const command = [...guards, redirected].join("\n");

  const depthBefore = planned.shells.length;
  const depthAfter = shellsAfter(planned).length;
  if (depthAfter > depthBefore) return openNestedShell(command, depthBefore);
  if (depthAfter < depthBefore) return typeInNestedShell("exit 0");
  if (depthAfter > 0) return runInNestedShell(command);

  // Outside a nested shell, `exit` means logging out of the machine. Make it a no-op, so that the session survives.
  return isLogout(command) ? ":" : command;
}

/** See `RunbookStep.logins`. */
export function loginsOf({ shells }: PlannedCommand): NonNullable<RunbookStep["logins"]> {
  const script = shells.map((login, depth) => openNestedShell(login, depth)).join("\n");
  return { probe: runInNestedShell(":"), script };
}

/** Unlike `$( )`, a redirection keeps the variables that the command sets, and its working directory. */
function withStdoutInFile(command: string): string {
  return `__drillbook_output=$(mktemp -t .drillbook-XXXXXXXX)\n{ ${command}\n} >|"$__drillbook_output"`;
}

/** The script that fetches the stdout of a command with `saveOutput`, from the shell in which it ran. */
export function printOutputScriptOf({ shells }: PlannedCommand): string {
  const script = readFileSync(PRINT_OUTPUT_FILE, "utf8");
  return shells.length > 0 ? runInNestedShell(script) : script;
}

/** A command that fails unless the variable is set. */
function guardFor(variable: string): string {
  const message = `$${variable} is not set, but the plan lists it under "variables".`;
  return `[ -n "\${${variable}+x}" ] || { echo '${message}' >&2; echo ${UNSET_VARIABLE_MARKER}; (exit 127); }`;
}

/** A script beside the plan is not on the machine, so the command brings its text. */
export function withScriptInlined(planned: PlannedCommand, source: RunbookSource): string {
  const script = planScriptOf(planned, source);
  return script === undefined ? planned.command : `bash -ec ${shellQuote(script.text)} ${planned.command}`;
}

/** The script next to the plan that a command from the plan calls, if it calls one. */
export function planScriptOf(
  { command, how }: PlannedCommand,
  { scripts }: RunbookSource,
): { readonly path: string; readonly text: string } | undefined {
  const path = /^\.\/\S+/.exec(command)?.[0] ?? "";
  const text = scripts[path];
  return how === "replaced" && text !== undefined ? { path: posix.normalize(path), text } : undefined;
}

function runInNestedShell(command: string): string {
  return typeInNestedShell(
    `${STEP_SHELL_FUNCTION}; __drillbook_step ${shellQuote(command)} </dev/null; ${PRINT_EXIT_CODE}`,
  );
}

function typeInNestedShell(text: string): string {
  return `__drillbook_type ${shellQuote(text)}`;
}

function openNestedShell(command: string, depth: number): string {
  const login = `{ ${command}\n} && ${PRINT_EXIT_CODE} || ${PRINT_EXIT_CODE}`;
  const unsetPresets = `[ -n \\"\\\${${HAS_VARIABLES_MARK}-}\\" ] || unset _ \${${UNSET_LIST_VARIABLE}-}`;
  const firstInput = `"${unsetPresets}; echo ${EXIT_MARKER} 0"`;
  if (depth > 0) return typeInNestedShell(`${login}\n`) + firstInput;

  return [
    readFileSync(SHELL_FUNCTIONS_FILE, "utf8"),
    "__drillbook_open_pipes",
    `(__drillbook_attach; ${login}) &`,
    "disown",
    `__drillbook_type ${firstInput}`,
  ].join("\n");
}
