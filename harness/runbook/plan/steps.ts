/** Turns a plan into steps, one for each command on each machine that runs it. */
import { posix } from "node:path";
import { millisecondsOf, unique } from "../../core/index.ts";
import type { StepCondition } from "../../ledger/index.ts";
import { variablePrefix } from "../../sandbox/store/index.ts";
import { mayFailEditFor } from "./may-fail.ts";
import { savedValuesOf, type Entry, type RunbookSource } from "./plan-file.ts";
import type { Plan } from "./plan.ts";
import { unitStartedBy } from "../commands/traits.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { runsInVariant, type RunbookStep } from "./runbook-step.ts";
import { expandMachineNames, WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import { loginsOf, printOutputScriptOf, scriptOf } from "./step-script.ts";
import { hiddenValuesIn, runsOnSeveral } from "./values.ts";

/** What a drill's machines set for etcdctl, and a real shell lacks. */
export const ETCDCTL_VARIABLES: readonly string[] = [
  "ETCDCTL_ENDPOINTS",
  "ETCDCTL_CACERT",
  "ETCDCTL_CERT",
  "ETCDCTL_KEY",
  "ETCDCTL_INSECURE_SKIP_TLS_VERIFY",
];

/** The flag that sets the same as one of `ETCDCTL_VARIABLES`, such as `--cacert`. */
export function etcdctlFlagOf(variable: string): string {
  return variable.replace("ETCDCTL_", "--").replaceAll("_", "-").toLowerCase();
}

/** Parses an entry's `if`. */
export function conditionOf(entry: Entry): StepCondition | null {
  const [choice = "", values] = entry.if?.split(":") ?? [];
  return values === undefined ? null : { choice, values: values.split("|") };
}

/** Whether the drill's variant meets the command's `if`. Without a drill, every command counts. */
export function isInVariant({ entry }: PlannedCommand, env: RunEnv | null): boolean {
  return env === null || runsInVariant({ onlyIf: conditionOf(entry) }, env.variant ?? null);
}

/** Whether the plan says that this command takes the backup. */
export function takesBackup({ entry, how }: PlannedCommand): boolean {
  return how !== "skipped" && (entry.backup === true || entry.snapshot !== undefined);
}

/** @param timeoutMs the timeout of a step whose entry has none. */
export function stepsFromCommands(
  plannedCommands: readonly PlannedCommand[],
  source: RunbookSource,
  env: RunEnv,
  timeoutMs: number,
): RunbookStep[] {
  const groups = groupsOf(plannedCommands);
  const steps: RunbookStep[] = [];
  let parallel = 0;

  for (const [index, group] of groups.entries()) {
    const [first] = group;
    const next = groups[index + 1]?.[0];

    if (first.entry.parallel !== "with previous") parallel++;

    const numbers: { parallel?: number; inTurn?: number } = {};
    if (runsInParallel(first, next)) numbers.parallel = parallel;
    else if (mayWaitForQuorum(first, env)) numbers.inTurn = parallel;

    const isPerMachine = runsOnSeveral(first, env);
    for (const planned of onEachMachine(group, env)) {
      steps.push({ ...stepOf(planned, source, timeoutMs), ...savingOf(planned, isPerMachine), ...numbers });
    }
  }
  return steps;
}

/** The first line of each block in which the next machine begins early if a start waits for a quorum. */
export function earlyStartLinesOf({ plannedCommands }: Plan, env: RunEnv): readonly number[] {
  const groups = groupsOf(plannedCommands);
  const firstCommands = groups.map(([first]) => first);
  const inTurn = firstCommands.filter(
    (planned, index) => !runsInParallel(planned, firstCommands[index + 1]) && mayWaitForQuorum(planned, env),
  );

  return unique(inTurn.map(({ line }) => line));
}

function runsInParallel({ entry }: PlannedCommand, next: PlannedCommand | undefined): boolean {
  return (entry.parallel ?? "never") !== "never" || next?.entry.parallel === "with previous";
}

function mayWaitForQuorum({ entry, on, part }: PlannedCommand, env: RunEnv): boolean {
  return part === "recovery" && entry.parallel === undefined && expandMachineNames(on ?? "", env).length > 1;
}

/** Commands that all run on one machine before any runs on the next. */
type Group = [PlannedCommand, ...PlannedCommand[]];

/** Groups the commands that run. One that reads `$?` joins the one before. */
function groupsOf(plannedCommands: readonly PlannedCommand[]): readonly Group[] {
  const groups: Group[] = [];

  for (const planned of plannedCommands.filter(({ how }) => how !== "skipped")) {
    const group: PlannedCommand[] = groups.at(-1) ?? [];
    const previous = group.at(-1);

    if (previous === undefined || !runTogether(previous, planned)) {
      groups.push([planned]);
    } else if (readsExitCode(planned)) {
      group.pop();
      group.push(joinCommands(previous, planned));
    } else {
      group.push(planned);
    }
  }
  return groups;
}

function joinCommands(first: PlannedCommand, second: PlannedCommand): PlannedCommand {
  const both = [first, second];
  const texts = both.flatMap(({ written }) => written ?? []);

  return {
    ...second,
    line: first.line,
    command: `{ ${first.command}\n} && :\n${second.command}`,
    how: first.how === "replaced" ? first.how : second.how,
    written: { text: texts.map(({ text }) => text).join("\n"), lines: texts.flatMap(({ lines }) => lines) },
    commandIndexes: both.flatMap(({ commandIndexes = [] }) => commandIndexes),
  };
}

/** Whether the command begins by reading the exit code of the one before. */
export function readsExitCode({ command }: PlannedCommand): boolean {
  return /^[^;\n]*\$\?/.test(command);
}

function runTogether(a: PlannedCommand, b: PlannedCommand): boolean {
  return isSameBlock(a, b) && a.on === b.on && a.entry.parallel === b.entry.parallel;
}

export function isSameBlock(a: PlannedCommand, b: PlannedCommand | undefined): boolean {
  return a.path.join() === b?.path.join();
}

function onEachMachine(group: Group, env: RunEnv): readonly PlannedCommand[] {
  const [first] = group;
  const machines = expandMachineNames(first.on ?? "", env);

  if (first.entry.snapshot !== undefined) return snapshotCommands(first, machines, env);
  return machines.flatMap((on) => group.map((planned) => ({ ...planned, on })));
}

/** Saves one snapshot on a member, and copies it to the other machines. */
function snapshotCommands(
  planned: PlannedCommand,
  machines: readonly string[],
  { members, nodes }: RunEnv,
): readonly PlannedCommand[] {
  const path = planned.entry.snapshot ?? "";
  const withoutMember = new Set([WORKSTATION_ROLE, ...nodes.filter((node) => !members.includes(node))]);
  const member = machines.find((machine) => !withoutMember.has(machine)) ?? members[0] ?? "";
  const on = (machine: string, command: string): PlannedCommand => ({
    ...planned,
    on: machine,
    command: `mkdir -p ${posix.dirname(path)} && ${command}`,
  });

  const copies = machines
    .filter((machine) => machine !== member)
    .map((machine) => on(machine, `scp {{${variablePrefix(member)}_NAME}}:${path} ${path}`));

  // A copy on the member would let a runbook pass that forgets to fetch the backup from the workstation.
  const removal = machines.includes(member) ? [] : [{ ...planned, on: member, command: `rm ${path}` }];
  return [on(member, planned.command), ...copies, ...removal];
}

function savingOf(planned: PlannedCommand, isPerMachine: boolean): Pick<RunbookStep, "savedOutput"> {
  const values = savedValuesOf(planned.entry);
  if (values.length === 0) return {};

  return { savedOutput: { values, isPerMachine, printScript: printOutputScriptOf(planned) } };
}

function stepOf(planned: PlannedCommand, source: RunbookSource, timeoutMs: number): RunbookStep {
  const { command, commandIndexes = [], entry, how, line, name, on, part, planLine, written } = planned;

  const step: { -readonly [Field in keyof RunbookStep]: RunbookStep[Field] } = {
    id: name,
    line,
    part,
    role: on ?? "",
    command,
    commandIndexes,
    text: scriptOf(planned, source),
    timeoutMs: entry.timeout === undefined ? timeoutMs : millisecondsOf(entry.timeout),
    mutates: entry.readOnly !== true,
    namesCluster: entry.namesCluster === true,
    isSnapshot: entry.snapshot !== undefined,
    variablesLine: source.lineOf(["variables"]),
    onlyIf: conditionOf(entry),
  };

  if (entry.expect === "failure") step.expect = "failure";
  if (entry.mayFail === true) step.expect = "any";
  if (entry.retry !== undefined) step.retryMs = millisecondsOf(entry.retry);
  if (takesBackup(planned)) step.backup = true;
  if (written !== undefined) step.written = written.text;
  if (written !== undefined && how === "replaced") step.replaced = true;
  if (planLine !== undefined) step.planLine = planLine;
  if (planned.shells.length > 0) step.logins = loginsOf(planned);

  // In a nested shell, such as that of `ssh`, the unit may be another machine's.
  const startedUnit = planned.shells.length === 0 ? unitStartedBy(command) : undefined;
  if (startedUnit !== undefined) step.startedUnit = startedUnit;

  const usedValues = Object.groupBy(hiddenValuesIn(command, source), (variable) =>
    source.plan.secrets?.includes(variable) ? "usedSecrets" : "usedOutputs",
  );
  Object.assign(step, usedValues);

  const mayFailEdit = mayFailEditFor(planned, source);
  return mayFailEdit === undefined ? step : { ...step, mayFailEdit };
}
