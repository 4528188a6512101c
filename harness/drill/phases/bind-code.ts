/** Loads a runbook or backup that is code instead of Markdown, and checks it against its drill. */
import { dirname, resolve } from "node:path";
import { badInput, millisecondsOf, type Diagnostic } from "../../core/index.ts";
import type { RunbookPart } from "../../ledger/index.ts";
import {
  allItemsOf,
  ask,
  checkCode,
  checkOptions,
  digestOf,
  expandMachineNames,
  formOf,
  groupsNamedBy,
  hiddenSnippetsOf,
  inventoryFileOf,
  listDependencies,
  loadCode,
  mappedHostsOf,
  snippetsOf,
  type BoundCode,
  type Code,
  type Runbook,
  type RunEnv,
  type Snippet,
} from "../../runbook/index.ts";
import type { SiteInstaller } from "../../sandbox/site/index.ts";
import { runEnvOf } from "./bind-runbook.ts";
import type { Drill } from "./drill.ts";

/** An installer may download and build much. It has no RTO that would limit it. */
const INSTALL_TIMEOUT = "1h";

/** The drill's file, and how a path is shown in messages. */
export interface DrillSource {
  readonly drillFile: string;
  readonly formatPath: (path: string) => string;
}

interface DrillCode {
  readonly code: readonly BoundCode[];
  /** What keeps the code from running, or may. */
  readonly diagnostics: readonly Diagnostic[];
  /** The drill's machines, and what its backup may add to them. */
  readonly env: RunEnv;
}

/**
 * Loads the drill's backup, and `runbookFile` unless it is Markdown.
 * @throws DrillError `usage` for a missing file.
 */
export function loadDrillCode(
  drill: Drill,
  runbookFile: string,
  env: RunEnv,
  { drillFile, formatPath }: DrillSource,
): DrillCode {
  const { backup } = drill;
  const load = (path: string, call: Drill["code"]): Code => loadCode(path, formatPath(path), call);

  const code: BoundCode[] = [];
  if (backup !== undefined) {
    const backupFile = backup.run ? drillFile : resolve(dirname(drillFile), backup.file);
    code.push(bindPart("preparation", load(backupFile, backup), drill, env));
  }
  if (formOf(runbookFile) !== null) code.push(bindPart("recovery", load(runbookFile, drill.code), drill, env));

  const envAfterBackup = { ...env, backupSnippets: snippetsOfPart(code, "preparation") };
  const diagnostics = code.flatMap((bound) => checkCode(bound, bound.part, envAfterBackup));
  if (code[0]?.part === "recovery" && (drill.recoveryPoint.kind === "backup" || drill.earlierBackup)) {
    const location = { file: formatPath(drillFile), line: 1 };
    diagnostics.push({ ...ask("no-backup", location), fix: 'Give it "backup".' });
  }
  return { code, diagnostics, env: envAfterBackup };
}

/**
 * Loads an entry of the site's `install`. Its commands are not checked, because it decides what the machines have.
 * @throws DrillError `usage` if the file is not of its form, or an option names a machine that the site lacks.
 */
export function loadInstaller(
  installer: SiteInstaller,
  drill: Drill,
  formatPath: DrillSource["formatPath"],
): BoundCode {
  const { form, options, path, place } = installer;
  const file = formatPath(path);
  const code = loadCode(path, file, { timeout: INSTALL_TIMEOUT, ...options, file, form });
  if (code.form !== form) throw badInput(`${place}: install: ${file} is not a ${form}.`);

  // No fault has happened yet, so no machine has a role such as `survivor`.
  const env = { ...runEnvOf(drill), roles: { preparation: [], recovery: [] } };
  const [problem] = checkOptions(code, "preparation", env);
  if (problem !== undefined) throw badInput(`${place}: install: ${[problem.message, problem.fix].join(" ").trim()}`);

  return bindPart("preparation", { ...code, isInstaller: true }, drill, env);
}

function snippetsOfPart(code: readonly BoundCode[], part: RunbookPart): readonly Snippet[] {
  const own = code.filter((bound) => bound.part === part);
  return own.flatMap((bound) => [...hiddenSnippetsOf(bound, part), ...snippetsOf(bound, part)]);
}

function bindPart(part: RunbookPart, code: Code, drill: Drill, env: RunEnv): BoundCode {
  const hasNames = Object.keys({ ...code.groups, ...code.hosts }).length > 0 || inventoryFileOf(code) !== undefined;
  const groups = Object.entries(hasNames ? (code.groups ?? {}) : { all: "each member" });
  const hostsByGroup = Object.fromEntries(groups.map(([name, on]) => [name, on ? expandMachineNames(on, env) : []]));

  // Ansible is told to refuse unknown groups, so those that `group_by` makes must exist, empty.
  for (const { isMade, name } of code.form === "playbook" ? groupsNamedBy(allItemsOf(code)) : []) {
    const isHost = env.nodes.includes(name) || name in (code.hosts ?? {}) || name === "localhost";
    if (isMade && !isHost) hostsByGroup[name] ??= [];
  }

  const defaultTimeoutMs = Math.max(60_000, millisecondsOf(drill.objectives.rto));
  const timeoutMs = code.timeout ? millisecondsOf(code.timeout) : defaultTimeoutMs;
  const machines = code.on === undefined ? undefined : expandMachineNames(code.on, env);
  return { ...code, trackedFiles: drill.trackedFiles, part, case: drill.case, machines, hostsByGroup, timeoutMs };
}

/** Adds the code to the Markdown runbook, or makes a runbook of it. */
export function bindCode(
  {
    drill,
    runbook: markdown,
    snippets = [],
  }: { readonly drill: Drill; readonly runbook?: Runbook; readonly snippets?: readonly Snippet[] },
  code: readonly BoundCode[],
  env: RunEnv,
): { readonly drill: Drill; readonly runbook: Runbook } {
  const own = code.at(-1);
  const { file = "", form = "script", text = "" } = own ?? {};
  const targets = [own?.on ?? [], Object.values({ ...own?.groups, ...own?.hosts })].flat();
  const givenMachines = targets.flatMap((target) => target.split(/,\s*/));
  const runbook: Runbook = markdown ?? {
    file,
    form,
    text,
    givenMachines,
    sha256: own ? digestOf(own) : "",
    steps: [],
    unset: [],
  };
  const needsRoles = backupMentionsRole(drill, code, env);

  const allSnippets = [...snippetsOfPart(code, "preparation"), ...snippets, ...snippetsOfPart(code, "recovery")];
  const hosts = Object.fromEntries(code.flatMap((bound) => Object.entries(bound.hosts ?? {})));
  const dependencies = listDependencies(allSnippets, env, hosts);

  return {
    runbook: {
      ...runbook,
      code,
      hosts: [...(runbook.hosts ?? []), ...mappedHostsOf(Object.entries(hosts), env)],
      dependencies,
      snippets: allSnippets,
      siteVariables: env.siteVariables,
      changes: [...(markdown?.changes ?? []), ...(drill.mayChange ?? [])],
    },
    drill: {
      ...drill,
      preparation: drill.preparation ?? (needsRoles ? drill.fault.predictedRoles : null) ?? null,
      // Code may choose its machines itself, so a role without a node matters only once it is used.
      roles: markdown ? drill.roles : (...args) => drill.roles(...args).filter(({ node }) => node !== null),
    },
  };
}

function backupMentionsRole({ backup: call }: Drill, code: readonly BoundCode[], env: RunEnv): boolean {
  const backup = code.find(({ part }) => part === "preparation");
  const moduleText = backup?.form === "function" ? backup.text : "";
  const text = [JSON.stringify(call), call?.run?.toString() ?? moduleText].join().toLowerCase();

  // `replacement` also stands for `replacement-2`.
  return env.roles.preparation.some((role) => text.includes(role.replace(/-\d+$/, "")));
}
