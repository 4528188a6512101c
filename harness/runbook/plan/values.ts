/** Puts a plan's values into its commands. */
import { LOAD_BALANCER_VARIABLE } from "../../sandbox/cluster/index.ts";
import { listOf, memoize, unique } from "../../core/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../../sandbox/store/index.ts";
import { shellsAfter, withoutTerminalFlag } from "../commands/shells.ts";
import { PLACEHOLDER, syntaxNodes } from "../commands/split.ts";
import { hostsOf, isAddress, looksLikeHost } from "../markdown/hosts.ts";
import { excerpt } from "../markdown/blocks.ts";
import { isBlank, optionKeptBy } from "./blanks.ts";
import { savedValuesOf, UNANSWERED, type RunbookSource } from "./plan-file.ts";
import { machineMapOf, wholeWord } from "./plan.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { pageOf } from "./skipped-text.ts";
import { expandMachineNames, WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";

/** Under `machines`: the load balancer in front of kind's control planes. It has an address, but runs no steps. */
export const LOAD_BALANCER = "load balancer";

/** Whether the command runs on more than one machine. */
export function runsOnSeveral({ on }: PlannedCommand, env: RunEnv | null): boolean {
  if (on === null) return false;
  return env === null ? /each |,/.test(on) : expandMachineNames(on, env).length > 1;
}

/** The variables that describe the machine at hand. */
export const OWN_VARIABLE: RegExp = /^(?:(?:CLIENT|PEER)_URL|NODE_(?:NAME|ADDRESS)|OLD_ADDRESS)$/;

/** Whether the variable describes one of the drill's machines, or its load balancer. */
export function isSetByDrill(name: string, env: RunEnv | null): boolean {
  return OWN_VARIABLE.test(name) || isOfNamedMachine(name, env);
}

function isOfNamedMachine(name: string, env: RunEnv | null): boolean {
  if (env === null) return false;
  if (name === LOAD_BALANCER_VARIABLE) return env.hasLoadBalancer === true;

  const prefixes = [...env.nodes, ...env.roles.preparation, ...env.roles.recovery].map(variablePrefix);
  return prefixes.includes(ROLE_VARIABLE.exec(name)?.[1] ?? "");
}

/** The names of the values that a command gets only when it runs: the plan's `secrets`, and each `saveOutput`. */
export const hiddenValueNames: (source: RunbookSource) => readonly string[] = memoize(({ plan }) => {
  const { before = [], secrets = [], steps = [] } = plan;
  const savedValues = [...before, ...steps].flatMap(savedValuesOf);
  return unique([...secrets, ...savedValues.map(({ name }) => name)]);
});

/** The names of the secrets and saved outputs that a command uses, once its other values are put in. */
export function hiddenValuesIn(command: string, source: RunbookSource): readonly string[] {
  return hiddenValueNames(source).filter((name) => command.includes(`{{${name}}}`));
}

const SHELL_VARIABLES = new Set(
  `HOME PATH USER LOGNAME SHELL TERM HOSTNAME OSTYPE PWD OLDPWD RANDOM SECONDS EPOCHSECONDS EPOCHREALTIME UID EUID PPID
  IFS REPLY PIPESTATUS LINENO FUNCNAME OPTARG OPTIND MAPFILE _`.split(/\s+/),
);

/** Whether every bash has the variable. */
export function isSetByShell(name: string): boolean {
  return SHELL_VARIABLES.has(name) || name.startsWith("BASH");
}

/** Whether these words under `machines` are a host's name or address, and so are also replaced in commands. */
export function isHost(words: string, source: RunbookSource): boolean {
  return looksLikeHost(words) || hostsOf(pageOf(source)).includes(words);
}

/** Names the drill's machines as the runbook does, such as "etcd-b and etcd-c (each replacement)". */
export function describeMachines(on: string, source: RunbookSource, env: RunEnv | null): string {
  const hosts = [...machineMapOf(source.plan)].filter(([words]) => isHost(words, source));
  const hostOf = (machine: string): string | undefined => {
    const spellings = hosts.filter(([, target]) => target === machine).map(([host]) => host);
    return spellings.find((host) => !isAddress(host)) ?? spellings[0];
  };

  const targets = unique(on.split(/,\s*/));
  const machines = env === null ? targets : unique(expandMachineNames(on, env));
  const hostsOfRoles = env?.roles.recovery.flatMap((role) => hostOf(role) ?? []) ?? [];

  // Which member gets which role is decided in the run, but together the roles are all members.
  const areRolesAllMembers = targets.join() === "each member" && hostsOfRoles.length === machines.length;
  const names = listOf(areRolesAllMembers ? hostsOfRoles : machines.map((machine) => hostOf(machine) ?? machine));
  return names === listOf(targets) ? names : `${names} (${targets.join(", ")})`;
}

/** Whether the plan lists the variable under `variables`. */
export function isListed(name: string, { plan }: RunbookSource): boolean {
  return (plan.variables ?? []).some(
    (entry) => entry === name || (entry.endsWith("*") && name.startsWith(entry.slice(0, -1))),
  );
}

/** The site's variables count as if the plan listed them. */
export function withSiteVariables(source: RunbookSource, env: RunEnv | null): RunbookSource {
  const { siteVariables = [] } = env ?? {};
  if (siteVariables.length === 0) return source;

  const variables = [...(source.plan.variables ?? []), ...siteVariables];
  return { ...source, plan: { ...source.plan, variables } };
}

/**
 * Puts the values into each command. A machine's variable, a secret or a saved output becomes `{{NAME}}`, which holds in single
 * quotes and over ssh.
 */
export function withValues(
  plannedCommands: readonly PlannedCommand[],
  source: RunbookSource,
  env: RunEnv | null,
): readonly PlannedCommand[] {
  const { values = {} } = source.plan;

  const filled: PlannedCommand[] = [];
  const filledByMachine = new Map<string | null, PlannedCommand[]>();
  for (const written of withEntryValues(plannedCommands, source)) {
    const planned = written.how === "skipped" ? written : fillValues(written, source, env);
    const earlierOnMachine = filledByMachine.get(planned.on) ?? [];
    const unset = findUnsetVariables(planned, earlierOnMachine);

    // A command may source a variable itself. Those of machines are set by the drill.
    const maySetVariables = /(?:^|[\s;(])(?:source|eval|\.) /.test(planned.command);
    const listed = maySetVariables
      ? []
      : unset.filter((name) => isListed(name, source) && !(name in values) && !isOfNamedMachine(name, env));

    const assignments = unset
      .filter((name) => Object.hasOwn(values, name))
      .map((name) => `${name}="${toRunPlaceholders(values[name] ?? "", source)}"; `);
    const script = asScript(planned);
    const complete = { ...script, listed, command: assignments.join("") + script.command };

    filled.push(complete);
    earlierOnMachine.push(complete);
    filledByMachine.set(planned.on, earlierOnMachine);
  }
  return filled;
}

/** Changes what works only when it is typed interactively. That counts as a departure from the text. */
function asScript(planned: PlannedCommand): PlannedCommand {
  // Steps have no terminal, and docker refuses -t without one.
  let command = withoutTerminalFlag(planned.command);

  // As under `set -e`, a false condition is no failure.
  if (shellsAfter(planned).length === planned.shells.length) {
    command = command.replace(/^(\[\[? [^&|\n]*?) *&& *(?! |\[|test )([^|\n]*)$/, "if $1; then $2\nfi");
  }

  if (planned.how === "skipped" || command === planned.command) return planned;
  return { ...planned, command, how: "replaced", quote: planned.quote ?? excerpt(planned.command) };
}

/** Whether a key of the plan's `values` is written as something to fill in, such as `<host>` or `BACKUP_FILE`. */
function isPlaceholder(key: string, runbookText: string): boolean {
  return /^(?:<.*>|\{\{.*|[A-Z_]+)$/.test(key) || isBlank(key) || isShellVariable(key, runbookText);
}

/** Marks a command as `replaced` if a value of the plan changes its program or a flag, not just a name or path. */
function markReplaced(planned: PlannedCommand, values: Values, { text }: RunbookSource): PlannedCommand {
  if (planned.how !== "as written") return planned;

  for (const [key, value] of Object.entries(values)) {
    if (!new RegExp(wholeWord(key)).test(planned.command)) continue;

    const isName = isPlaceholder(key, text) || /^(?!-)[^\s=]*[\d./@-][^\s=]*$/.test(key);
    const addsFlagOrCommand = /[;&|#\n]|(?:^|\s)-/.test(value);
    const isProgram = planned.command.startsWith(`${key} `);
    if (!isName || addsFlagOrCommand || isProgram) return { ...planned, how: "replaced", quote: key };
  }
  return planned;
}

function isShellVariable(name: string, runbook: string): boolean {
  return /^\w+$/.test(name) && new RegExp(String.raw`\$\{?${name}\b|export ${name}=`).test(runbook);
}

function toRunPlaceholders(value: string, source: RunbookSource): string {
  return value.replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (match, braced?: string, unbraced?: string) => {
    const name = braced ?? unbraced ?? "";
    const isOfMachine = ROLE_VARIABLE.test(name) && !OWN_VARIABLE.test(name) && !source.text.includes(`${name}=`);
    return isOfMachine || hiddenValueNames(source).includes(name) ? `{{${name}}}` : match;
  });
}

type Values = Readonly<Record<string, string>>;

interface Substitution {
  /** The key under `values`, `with` or `machines`. */
  readonly key: string;
  readonly pattern: string;
  readonly replacement: string;
  /** Whether the matched text is meant to run as it stands. Unset for a host. */
  readonly isLiteral?: (match: string) => boolean;
}

/** Applies each entry's `with`. */
function withEntryValues(plannedCommands: readonly PlannedCommand[], source: RunbookSource): readonly PlannedCommand[] {
  // The shell that `ssh etcd-1` opens is another one if `with` has changed the host.
  const latestRuns = new Map<string, string>();

  return plannedCommands.map((planned) => {
    if (planned.how === "skipped") return planned;

    const command = planned.how === "replaced" ? toRunPlaceholders(planned.command, source) : planned.command;
    const shells = planned.shells.map((opener) => latestRuns.get(opener) ?? opener);
    const filled = fillEntryValues({ ...planned, command, shells }, planned.entry.with ?? {}, source);

    latestRuns.set(planned.command, planned.entry.with === undefined ? planned.command : filled.command);
    return filled;
  });
}

/** Puts the values of a `with` into a command. A variable is replaced where it is read, so later steps don't inherit it. */
export function fillEntryValues(planned: PlannedCommand, values: Values, source: RunbookSource): PlannedCommand {
  const reads = answeredIn(values)
    .filter(([key]) => isShellVariable(key, source.text))
    .map(([key, value]) => ({
      key,
      pattern: String.raw`\$(?:${key}\b|\{${key}\})`,
      replacement: toRunPlaceholders(value, source),
    }));

  return substitute(markReplaced(planned, values, source), [...valueSubstitutions(values, source), ...reads], source);
}

function fillValues(planned: PlannedCommand, source: RunbookSource, env: RunEnv | null): PlannedCommand {
  const { values = {} } = source.plan;
  const isSetByEntry = (key: string): boolean =>
    Object.hasOwn(planned.entry.with ?? {}, key) && isShellVariable(key, source.text);
  const ofValues = valueSubstitutions(values, source).filter(({ key }) => !isSetByEntry(key));

  return substitute(markReplaced(planned, values, source), [...ofValues, ...hostSubstitutions(source, env)], source);
}

/** Substitutes in one pass, longest key first, so that substituted text is never replaced again. */
function substitute(planned: PlannedCommand, given: readonly Substitution[], source: RunbookSource): PlannedCommand {
  if (given.length === 0) return planned;

  const text = planned.command;
  const substitutions = [...given];

  // With `TOKEN: $TOKEN`, the key must not match inside `{{TOKEN}}`.
  const hiddenValues = hiddenValuesIn(text, source).map((name) => `{{${name}}}`);
  substitutions.push(...hiddenValues.map((key) => ({ key, pattern: wholeWord(key), replacement: key })));

  substitutions.sort((a, b) => b.key.length - a.key.length);
  const anyKey = new RegExp(substitutions.map(({ pattern }) => `(${pattern})`).join("|"), "g");
  const literalKeys: string[] = [];
  const command = text.replaceAll(anyKey, (match, ...groups: unknown[]) => {
    const index = groups.findIndex((group) => group !== undefined);
    const { isLiteral, key = "", replacement = match } = substitutions[index] ?? {};
    if (isLiteral?.(match) && unquoted(replacement) !== unquoted(match)) literalKeys.push(key);
    return replacement;
  });

  const filled = { ...planned, command };
  const [quote] = literalKeys;
  if (filled.how !== "as written" || quote === undefined) return filled;
  return { ...filled, how: "replaced", quote };
}

function unquoted(word: string): string {
  return word.replace(/^(["'])(.*)\1$/s, "$2");
}

/** Such as `NODE1_IP`, `$FILE`, `...`, or nothing at all after `NAME=`. */
const BLANK_TO_FILL = /^(?:[A-Z][A-Z\d]*_\w*|[A-Z_]+\d?|\$\{?\w+\}?|<.*>|\{\{.*|\.{3}|)$/;

function isLiteralText(text: string): boolean {
  return (
    !BLANK_TO_FILL.test(unquoted(text)) && text.search(PLACEHOLDER) === -1 && !unquoted(text).split("/").some(isBlank)
  );
}

function answeredIn(values: Values): readonly (readonly [string, string])[] {
  return Object.entries(values).filter(([, value]) => value !== UNANSWERED);
}

function valueSubstitutions(values: Values, source: RunbookSource): readonly Substitution[] {
  return answeredIn(values).map(([key, value]) => {
    const replacement = optionKeptBy(key, value) + toRunPlaceholders(value, source);
    if (!isShellVariable(key, source.text)) {
      return { key, pattern: wholeWord(key), replacement, isLiteral: isLiteralText };
    }

    // An example such as `A=<your value>` is not valid shell, so the parser cannot find its end.
    const assignedValue = String.raw`(?<=(?:^|[;\s])${key}=)(?:"[^"]*"|'[^']*'|<[^>]*>|\$\(.*\)|[^\s;])*`;
    return { key, pattern: assignedValue, replacement: `"${replacement}"`, isLiteral: isLiteralText };
  });
}

/** A host in a URL, an IP address and the load balancer become an address. Any other host becomes its machine's name. */
function hostSubstitutions(source: RunbookSource, env: RunEnv | null): readonly Substitution[] {
  const { values = {} } = source.plan;
  const machines = Object.fromEntries(machineMapOf(source.plan));

  return Object.entries({ ...env?.replacedAddresses, ...machines }).flatMap(([key, target]) => {
    if (target === LOAD_BALANCER && !(key in values)) {
      return { key, pattern: `(?<!\\w\\.)${wholeWord(key)}(?!\\.\\w)`, replacement: `{{${LOAD_BALANCER_VARIABLE}}}` };
    }

    const isSingleMachine = !/[ ,?]/.test(target);
    const isKnownHost = isHost(key, source) || env?.nodes.includes(key) === true;
    if (!isKnownHost || !isSingleMachine || key in values) return [];

    const variable = (suffix: string): string =>
      target === WORKSTATION_ROLE ? target : `{{${variablePrefix(target)}_${suffix}}}`;
    return [
      { key, pattern: `(?<=//)${wholeWord(key)}(?!\\.)`, replacement: variable("ADDRESS") },
      { key, pattern: `${wholeWord(key)}(?!\\.\\w)`, replacement: variable(isAddress(key) ? "ADDRESS" : "NAME") },
    ];
  });
}

/** Lists the variables that the command uses and that no command before it sets in its shell. */
export function findUnsetVariables(
  planned: PlannedCommand,
  previousCommands: readonly PlannedCommand[],
): readonly string[] {
  // A function reads its variables only when it is called.
  if (planned.how === "skipped" || !planned.command.includes("$") || /^\w+ ?\(\)/.test(planned.command)) return [];

  const isSet = (name: string): boolean =>
    assigns(planned, name) ||
    previousCommands.some((previous) => assigns(previous, name) && mayShareShell(previous, planned));
  return variablesReadBy(planned.command).filter((name) => !isSet(name));
}

/** Lists the variables that a command reads. Leaves out those with a default, and special ones such as `$1`. */
export function variablesReadBy(command: string): readonly string[] {
  const names = syntaxNodes(command).flatMap((node) => {
    if (node.type === "SimpleExpansion") return [node.text.slice(1)];
    if (node.type !== "ParameterExpansion") return [];

    const hasDefault = node.operation?.type === "Default" && !node.operation.operator.endsWith("?");
    return hasDefault ? [] : [node.parameter];
  });
  return [...new Set(names)].filter((name) => /^[A-Za-z_]/.test(name));
}

function assigns({ command }: PlannedCommand, name: string): boolean {
  if (!command.includes(name)) return false;

  const assignment = new RegExp(String.raw`\b${name}\+?=`);
  const builtin = new RegExp(String.raw`\b(?:for|read|mapfile|printf)\b[^;$\n]* ${name}\b`);
  return assignment.test(command) || builtin.test(command);
}

/** Whether what the earlier command assigns may still be set for the later one. */
export function mayShareShell(earlier: PlannedCommand, later: PlannedCommand): boolean {
  if (earlier.how === "skipped" || earlier.part !== later.part) return false;

  const mayBeSeveral = ({ on }: PlannedCommand): boolean => on === null || /each |,/.test(on);
  const mayShareMachine = earlier.on === later.on || mayBeSeveral(earlier) || mayBeSeveral(later);
  const isStillOpen = earlier.shells.every((shell, depth) => later.shells[depth] === shell);
  // A login runs in a subshell, so what it assigns does not last.
  const isLogin = shellsAfter(earlier).length > earlier.shells.length;
  return mayShareMachine && isStillOpen && !isLogin;
}
