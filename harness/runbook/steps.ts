/** Turns a plan into steps, one for each command on each machine that runs it. */
import { hash } from "node:crypto";
import { posix } from "node:path";
import { millisecondsOf } from "../core/index.ts";
import type { StepCondition } from "../ledger/index.ts";
import { UNSET_LIST_VARIABLE } from "../machine/index.ts";
import { variablePrefix } from "../store/index.ts";
import type { Entry, RunbookSource } from "./plan-file.ts";
import { shellsAfter } from "./commands/shells.ts";
import type { Plan } from "./plan.ts";
import type { Row } from "./row.ts";
import { NOT_SET_MESSAGE, WORKSTATION_ROLE, type Runbook, type RunbookStep } from "./runbook.ts";
import { expandMachineNames, isListed, type RunEnv } from "./values.ts";

/** What a drill's machines set for etcdctl, and a real shell lacks. */
export const ETCDCTL_VARIABLES: readonly string[] = [
  "ETCDCTL_ENDPOINTS",
  "ETCDCTL_CACERT",
  "ETCDCTL_CERT",
  "ETCDCTL_KEY",
];

/** Parses an entry's `if`. */
export function conditionOf(entry: Entry): StepCondition | null {
  const [choice = "", values] = entry.if?.split(":") ?? [];
  return values === undefined ? null : { choice, values: values.split("|") };
}

/** Whether the plan says that this command takes the backup. */
export function takesBackup({ entry, how }: Row): boolean {
  return how !== "skipped" && (entry.backup === true || entry.snapshot !== undefined);
}

/**
 * Converts a plan without open questions into a runbook that can be followed.
 * @param timeoutMs the timeout of a step whose entry has none.
 */
export function runbookFromPlan(source: RunbookSource, plan: Plan, env: RunEnv, timeoutMs: number): Runbook {
  const { file, planFile, scripts, text } = source;
  const { names, quota, settings = [] } = source.plan.promises ?? {};
  const groups = groupsOf(plan.rows);
  let [parallel, unit] = [0, 0];
  const steps = groups.flatMap((rows, index) => {
    const [own, next] = [rows, groups[index + 1]].map((group) => group?.[0]?.entry.parallel);
    if (own !== "with previous") parallel++;
    const isNewBlock = rows[0]?.path.join() !== groups[index - 1]?.[0]?.path.join();
    if (rows[0]?.part === "recovery" && own !== "with previous" && isNewBlock) unit++;
    const machines = expandMachineNames(rows[0]?.on ?? "", env);
    const shared = own === undefined && next !== "with previous" ? {} : { parallel };
    const rowsByMachine =
      rows[0]?.entry.snapshot === undefined
        ? machines.flatMap((on) => rows.map((row) => ({ ...row, on })))
        : snapshotRows(rows[0], machines, env);
    return rowsByMachine.map((row) => ({ ...stepOf(row, source, timeoutMs), ...shared, ...(unit > 0 && { unit }) }));
  });
  const { reviewed: _reviewed, ...decisions } = source.plan;
  return {
    file,
    text,
    sha256: hash("sha256", text),
    steps,
    values: source.plan.values ?? {},
    unset: ETCDCTL_VARIABLES.filter((name) => !isListed(name, source)),
    changes: [
      ...settings.map((flag) => flag.replace(/^--/, "")),
      ...(names ? ["name"] : []),
      ...(quota ? ["quota-backend-bytes"] : []),
    ],
    plan: {
      file: planFile,
      sha256: hash("sha256", JSON.stringify([decisions, scripts])),
      exceptions: plan.rows.flatMap(({ command, how, line, quote = "" }) =>
        how === "as written" ? [] : [{ line, how, quote, answer: command }],
      ),
      skippedSections: Object.keys(source.plan.skip ?? {}),
      unreviewed: plan.unreviewed.map(({ line }) => line),
    },
  };
}

/** Groups the commands that run together on one machine before the next. One that reads `$?` joins the one before. */
function groupsOf(rows: readonly Row[]): readonly (readonly Row[])[] {
  const groups: Row[][] = [];
  for (const row of rows.filter(({ how }) => how !== "skipped")) {
    const group = groups.at(-1) ?? [];
    const previous = group.at(-1);
    if (
      previous?.path.join() !== row.path.join() ||
      previous.on !== row.on ||
      previous.entry.parallel !== row.entry.parallel
    )
      groups.push([row]);
    else if (/^[^;\n]*\$\?/.test(row.command))
      group.splice(-1, 1, { ...row, line: previous.line, command: `{ ${previous.command}\n} && :\n${row.command}` });
    else group.push(row);
  }
  return groups;
}

/** Saves one snapshot on a member, and copies it to the other machines. */
function snapshotRows(row: Row, machines: readonly string[], { members }: RunEnv): readonly Row[] {
  const path = row.entry.snapshot ?? "";
  const member = machines.find((machine) => machine !== WORKSTATION_ROLE) ?? members[0] ?? "";
  const on = (machine: string, command: string): Row => ({
    ...row,
    on: machine,
    command: `mkdir -p ${posix.dirname(path)} && ${command}`,
  });
  const copies = machines
    .filter((machine) => machine !== member)
    .map((machine) => on(machine, `scp {{${variablePrefix(member)}_NAME}}:${path} ${path}`));
  return [on(member, row.command), ...copies];
}

function stepOf(row: Row, { lineOf, scripts }: RunbookSource, timeoutMs: number): RunbookStep {
  const { command, entry, how, line, name, on, part, planLine } = row;
  const script = command.replace(/^\.\/\S+/, (file) =>
    how === "replaced" && file in scripts ? `bash -ec ${shellQuote(scripts[file] ?? "")} ${file}` : file,
  );
  const guards = (row.listed ?? []).map(
    (variable) => `[ -n "\${${variable}+x}" ] || { echo '$${variable} ${NOT_SET_MESSAGE}'; (exit 127); }\n`,
  );
  const expect = entry.mayFail === true ? "any" : entry.expect === "failure" ? "failure" : undefined;
  return {
    id: name,
    line,
    part,
    role: on ?? "",
    command,
    text: wrapForShell(row, guards.join("") + script),
    timeoutMs: entry.timeout === undefined ? timeoutMs : millisecondsOf(entry.timeout),
    mutates: entry.readOnly !== true,
    namesCluster: entry.namesCluster === true,
    isSnapshot: entry.snapshot !== undefined,
    variablesLine: lineOf(["variables"]),
    onlyIf: conditionOf(entry),
    ...(expect !== undefined && { expect }),
    ...(takesBackup(row) && { backup: true }),
    ...(how === "replaced" && { replaced: true }),
    ...(planLine !== undefined && { planLine }),
  };
}

const EXIT_MARKER = "drillbook-exit-code";

/** A bash function that sends a command to the nested shell, prints the output and returns the exit code. */
const SEND_TO_SHELL_FUNCTION = `__drillbook_type() {
  printf '%s\\n' "$1" >&240
  local line
  while IFS= read -r -u 241 line; do
    printf '%s\\n' "\${line%${EXIT_MARKER} *}"
    if [[ $line == *${EXIT_MARKER}\\ * ]]; then return "\${line##* }"; fi
  done
  return 255
}`;

/** Runs a step in a nested shell. Bash stops at the first failure; other shells return the last command's status. */
const STEP_SHELL_FUNCTION = `__drillbook_step() { [ -z "\${BASH-}" ] || trap 'return $? 2>/dev/null' ERR; eval "$1"; }`;

/** Wraps a command so that it runs in the open nested shell (e.g. `ssh n2`), which reads its commands from a pipe. */
function wrapForShell(row: Row, command: string): string {
  const [depthBefore, depthAfter] = [row.shells.length, shellsAfter(row).length];
  const toNestedShell = (text: string): string => `__drillbook_type ${shellQuote(text)}`;
  const echoExitCode = `echo ${EXIT_MARKER} $?`;
  if (depthAfter < depthBefore) return toNestedShell("exit 0");
  // Outside a nested shell, `exit` means logging out of the machine. Make it a no-op, so that the session survives.
  if (depthAfter === 0) return /^(?:exit|logout)$/.test(command) ? ":" : command;
  if (depthAfter === depthBefore)
    return toNestedShell(`${STEP_SHELL_FUNCTION}; __drillbook_step ${shellQuote(command)} </dev/null; ${echoExitCode}`);
  const enterCommand = `{ ${command}\n} && ${echoExitCode} || ${echoExitCode}`;
  const shellInitCommand = `"unset _ \${${UNSET_LIST_VARIABLE}-}; echo ${EXIT_MARKER} 0"`;
  if (depthBefore > 0) return `${toNestedShell(`${enterCommand}\n`)}${shellInitCommand}`;
  // The nested shell opens the pipes itself. With inherited descriptors, ssh would make ours non-blocking too.
  return `${SEND_TO_SHELL_FUNCTION}
__drillbook_pipes=$(mktemp -d)
mkfifo "$__drillbook_pipes"/{in,out}
exec 240<>"$__drillbook_pipes/in" 241<>"$__drillbook_pipes/out"
(exec <"$__drillbook_pipes/in" >"$__drillbook_pipes/out" 2>&1 240>&- 241>&-; ${enterCommand}) &
disown
__drillbook_type ${shellInitCommand}`;
}

export function shellQuote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
