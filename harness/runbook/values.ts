/** Puts a plan's values into its commands. */
import type { Choices, Variant, RunbookPart } from "../ledger/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../store/index.ts";
import { syntaxNodes } from "./commands/split.ts";
import { excerpt } from "./passages.ts";
import { UNANSWERED, type RunbookSource } from "./plan-file.ts";
import { shellsAfter, wholeWord, type Row } from "./plan.ts";
import { WORKSTATION_ROLE } from "./runbook.ts";

/** What a drill offers a runbook: its machines, their names, and the files and programs on them. */
export interface RunEnv {
  readonly nodes: readonly string[];
  readonly members: readonly string[];
  /** Those of `nodes` that are Kubernetes' workers. */
  readonly workers?: readonly string[] | undefined;
  readonly roles: Readonly<Record<RunbookPart, readonly string[]>>;
  /** The members' data folder. Defaults to `/var/lib/etcd`. */
  readonly dataDir?: string | undefined;
  /** Whether the runbook may call addresses that no machine has. */
  readonly allowOutside?: boolean | undefined;
  /** The machines' addresses by name, if the platform chooses them. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** The choices that the drill leaves to the operator. */
  readonly choices?: Choices | undefined;
  readonly variant?: Variant | undefined;
  /** The paths of the cluster's files on a machine. If omitted, the runbook's paths and hosts are not checked. */
  readonly files?: readonly string[] | undefined;
  /** Tells whether the drill's machines have a program. If omitted, programs are not checked. */
  readonly hasProgram?: ((name: string) => boolean) | undefined;
}

/** Expands `survivor`, `n1, n2` or `each replacement` to roles and nodes. Unknown names pass through. */
export function expandMachineNames(target: string, { members, roles, workers = [] }: RunEnv): readonly string[] {
  return target.split(/,\s*/).flatMap((word) => {
    const group = /^each (.+)/.exec(word)?.[1];
    if (group === "member" || group === "server") return members;
    if (group === "node") return [...members, ...workers];
    if (group === "worker" && workers.length > 0) return workers;
    const groupRoles = roles.recovery.filter((role) => role.replace(/-\d+$/, "") === group);
    return groupRoles.length > 0 ? groupRoles : [word];
  });
}

/** Lists the machine names that a step can run on. */
export function machineNames({ nodes, roles, workers = [] }: RunEnv, part: RunbookPart): readonly string[] {
  const groups = roles[part].flatMap((role) => (role.endsWith("-1") ? [`each ${role.slice(0, -2)}`] : []));
  return [
    ...new Set([
      WORKSTATION_ROLE,
      ...roles[part],
      ...groups,
      "each member",
      ...(workers.length > 0 ? ["each worker", "each node"] : []),
      ...nodes,
    ]),
  ];
}

/** The variables that describe the machine at hand. */
export const OWN_VARIABLE: RegExp = /^(?:(?:CLIENT|PEER)_URL|NODE_(?:NAME|ADDRESS))$/;

/** Whether the phrase looks like a host name or IP address, and so may also appear in commands. */
export function looksLikeHost(phrase: string): boolean {
  return /^[\w.-]+$/.test(phrase) && /[\d.-]/.test(phrase);
}

/** Whether the plan lists the variable under `variables`. */
export function isListed(name: string, { plan }: RunbookSource): boolean {
  return (plan.variables ?? []).some(
    (entry) => entry === name || (entry.endsWith("*") && name.startsWith(entry.slice(0, -1))),
  );
}

/** Puts the values into each command. A machine's variable becomes `{{NAME}}`, which holds in single quotes and over ssh. */
export function withValues(rows: readonly Row[], source: RunbookSource, env: RunEnv | null): readonly Row[] {
  const { values = {} } = source.plan;
  const prefixes = new Set(
    [...(env?.roles.preparation ?? []), ...(env?.roles.recovery ?? []), ...(env?.nodes ?? [])].map(variablePrefix),
  );
  const isOfMachine = (name: string): boolean => prefixes.has(ROLE_VARIABLE.exec(name)?.[1] ?? "");
  const filled: Row[] = [];
  for (const raw of rows) {
    const row =
      raw.how === "skipped" ? raw : { ...raw, ...markReplaced(raw, source), command: fillValues(raw, source) };
    const unset = findUnsetVariables(
      row,
      filled.filter(({ on }) => on === row.on),
    );
    // A command may source a variable itself. Those of machines are set by the drill.
    const listed = /(?:^|[\s;(])(?:source|eval|\.) /.test(row.command)
      ? []
      : unset.filter((name) => isListed(name, source) && !(name in values) && !isOfMachine(name));
    const assignments = unset
      .filter((name) => Object.hasOwn(values, name))
      .map((name) => `${name}="${toRolePlaceholders(values[name] ?? "", source)}"; `);
    const script = asScript(row);
    filled.push({ ...script, listed, command: assignments.join("") + script.command });
  }
  return filled;
}

/** Changes what works only as a person types it. That counts as a departure from the text. */
function asScript(row: Row): Row {
  // Steps have no terminal, and docker refuses -t without one.
  let command = row.command.replace(
    /(?<=\b(?:kubectl|oc|d8|docker|podman|crictl|nerdctl)\b.* (?:exec|run)\b(?:(?! -- ).)*) -(?:it|ti|i -t|t -i)\b/,
    " -i",
  );
  // As under `set -e`, a false condition is no failure.
  if (shellsAfter(row).length === row.shells.length)
    command = command.replace(/^(\[\[? [^&|\n]*?) *&& *(?! |\[|test )([^|\n]*)$/, "if $1; then $2\nfi");
  if (row.how === "skipped" || command === row.command) return row;
  return { ...row, command, how: "replaced", quote: row.quote ?? excerpt(row.command) };
}

/** Marks a command as `replaced` if a value of the plan changes its program or a flag, not just a name or path. */
function markReplaced({ command, how }: Row, { plan, text }: RunbookSource): Partial<Row> {
  const [quote] =
    Object.entries(plan.values ?? {}).find(([key, value]) => {
      const isName = /^(?:<.*>|\{\{.*|[A-Z_]+|(?!-)[^\s=]*[\d./@-][^\s=]*)$/.test(key) || isShellVariable(key, text);
      return (
        new RegExp(wholeWord(key)).test(command) &&
        (!isName || /[;&|#\n]|(?:^|\s)-/.test(value) || command.startsWith(`${key} `))
      );
    }) ?? [];
  return how === "as written" && quote !== undefined ? { how: "replaced", quote } : {};
}

function isShellVariable(name: string, runbook: string): boolean {
  return /^\w+$/.test(name) && new RegExp(String.raw`\$\{?${name}\b|export ${name}=`).test(runbook);
}

function toRolePlaceholders(value: string, { text }: RunbookSource): string {
  return value.replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (match, braced?: string, unbraced?: string) => {
    const name = braced ?? unbraced ?? "";
    return ROLE_VARIABLE.test(name) && !OWN_VARIABLE.test(name) && !text.includes(`${name}=`) ? `{{${name}}}` : match;
  });
}

/** Substitutes all values in one pass, longest key first, so that substituted text is never replaced again. */
function fillValues({ command, how }: Row, source: RunbookSource): string {
  const { machines = {}, values = {} } = source.plan;
  const hostMappings = Object.entries(machines).filter(
    ([words, target]) => looksLikeHost(words) && !/[ ,?]/.test(target) && !(words in values),
  );
  const substitutions = [
    ...Object.entries(values)
      .filter(([, value]) => value !== UNANSWERED)
      .map(([key, value]) =>
        isShellVariable(key, source.text)
          ? {
              key,
              from: String.raw`(?<=(?:^|[;\s])${key}=)(?:"[^"]*"|'[^']*'|<[^>]*>|\$\(.*\)|[^\s;])*`,
              to: `"${toRolePlaceholders(value, source)}"`,
            }
          : { key, from: wholeWord(key), to: toRolePlaceholders(value, source) },
      ),
    ...hostMappings.flatMap(([key, target]) => {
      const hostReplacement = (suffix: string): string =>
        target === WORKSTATION_ROLE ? target : `{{${variablePrefix(target)}_${suffix}}}`;
      return [
        { key, from: `(?<=//)${wholeWord(key)}(?!\\.)`, to: hostReplacement("ADDRESS") },
        { key, from: `${wholeWord(key)}(?!\\.\\w)`, to: hostReplacement(/^[\d.]+$/.test(key) ? "ADDRESS" : "NAME") },
      ];
    }),
  ].sort((a, b) => b.key.length - a.key.length);
  const text = how === "replaced" ? toRolePlaceholders(command, source) : command;
  if (substitutions.length === 0) return text;
  const combinedPattern = new RegExp(substitutions.map(({ from }) => `(${from})`).join("|"), "g");
  return text.replaceAll(
    combinedPattern,
    (match, ...groups: unknown[]) => substitutions[groups.findIndex((group) => group !== undefined)]?.to ?? match,
  );
}

/** Lists the variables that the command uses and that no command before it sets in its shell. */
export function findUnsetVariables(row: Row, previousRows: readonly Row[]): readonly string[] {
  // A function reads its variables only when it is called.
  if (row.how === "skipped" || !row.command.includes("$") || /^\w+ ?\(\)/.test(row.command)) return [];
  const mayShareShell = ({ command, how, shells, on, part }: Row): boolean =>
    how !== "skipped" &&
    // A login runs in a subshell, so what it assigns does not last.
    shellsAfter({ command, shells }).length <= shells.length &&
    part === row.part &&
    shells.every((shell, depth) => row.shells[depth] === shell) &&
    (on === row.on || /each |,|null/.test(`${on}${row.on}`));
  const script = [...previousRows.filter(mayShareShell), row].map(({ command }) => command).join("\n");
  const usedVariables = syntaxNodes(row.command).flatMap((node) => {
    if (node.type === "SimpleExpansion") return [node.text.slice(1)];
    return node.type === "ParameterExpansion" && node.operation?.type !== "Default" ? [node.parameter] : [];
  });
  return [...new Set(usedVariables)].filter(
    (name) =>
      /^[A-Za-z_]/.test(name) &&
      !new RegExp(String.raw`\b${name}\+?=|\b(?:for|read|mapfile|printf)\b[^;$\n]* ${name}\b`).test(script),
  );
}
