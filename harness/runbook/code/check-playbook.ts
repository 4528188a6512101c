/** Checks a playbook's groups, prompts, variables and imports, by its text alone. */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { didYouMean, listOf, tryOr, unique, type Diagnostic } from "../../core/index.ts";
import { severityOf } from "../check/rule.ts";
import { isLiteralPath } from "../commands/snapshots.ts";
import type { RunEnv } from "../plan/values.ts";
import { parseAnsibleYaml } from "./ansible-yaml.ts";
import type { Code } from "./code.ts";
import { globUserFiles, partsOf } from "./folder.ts";
import { findInventoryFiles, groupsDefinedTwice, inventoryFileOf } from "./inventory.ts";
import { groupsIn, groupVariablesIn, variablesIn, type VariableUse } from "./jinja.ts";
import { fieldsOf } from "./outline.ts";
import {
  allItemsOf,
  fileOf,
  groupsNamedBy,
  hasTooManyItems,
  MAX_CHECKED_ITEMS,
  type LocatedItem,
} from "./playbook-tasks.ts";

/** https://docs.ansible.com/ansible/latest/reference_appendices/special_variables.html, and the facts of modules. */
const SPECIAL_VARIABLES = new Set(
  "item omit vars environment groups group_names hostvars play_hosts playbook_dir services packages".split(" "),
);
const SPECIAL_PREFIXES = ["ansible_", "inventory_", "role_", "template_", "getent_", "discovered_"];
/** Ansible reads these only when it needs them, or not as a template. */
const LAZY_FIELDS = new Set(["name", "vars", "vars_prompt", "environment", "when"]);

interface Playbook {
  readonly code: Code;
  readonly items: readonly LocatedItem[];
  readonly files: ReadonlyMap<string, string>;
}

/** Lists the questions and warnings about all but the playbook's commands. */
export function* checkPlaybook(code: Code, env: RunEnv): Iterable<Diagnostic> {
  const files = partsOf(code);
  const playbook = { code, files, items: allItemsOf(code, files) };

  // Only Ansible parses an inventory's file.
  if (inventoryFileOf(code) === undefined) yield* checkGroupsOfPlays(playbook, env);
  yield* checkPrompts(playbook);
  yield* checkNamedInventory(code, env);
  yield* checkUnusedInventory(playbook);

  if (hasTooManyItems(playbook.items)) {
    const message = `With its roles, this playbook has over ${MAX_CHECKED_ITEMS} tasks, which is too many to check. The drill still runs it.`;
    yield { file: code.file, line: 1, rule: "not-read", severity: "warning", message };
  } else {
    yield* checkTasks(playbook);
  }
}

function* checkTasks(playbook: Playbook): Iterable<Diagnostic> {
  const { code } = playbook;
  if (inventoryFileOf(code) === undefined) yield* checkGroupsInTemplates(playbook);
  yield* checkVariables(playbook);

  for (const item of playbook.items) {
    const warning = { ...locationOf(item, code), severity: "warning" } as const;
    const missingImport = missingImportOf(item, code);

    if (missingImport !== undefined) {
      // Ansible cannot load the playbook, so no drill can start.
      yield { ...missingImport, severity: "question" };
    } else if (item.isUnread) {
      yield {
        ...warning,
        rule: "not-read",
        message: "Drillbook could not read the included tasks, so it has not checked them.",
        fix: 'If they are in a parent directory, set "cwd" to that directory.',
      };
    }
  }
}

/** Ansible's words for `hostvars[host].NAME`, `hostvars[NAME]` and `groups.NAME`. From 2.19 on, they lack " object". */
const MISSING_HOST_VARIABLE = /HostVarsVars(?: object)?' has no attribute '(\w+)'/;
const MISSING_HOST = /hostvars\['([\w.-]+)'\]"? is undefined/;
const MISSING_KEY = /'dict(?: object)?' has no attribute '([\w-]+)'/;
const FACT = /^ansible_(?!ssh_|port$)/;

/** Names what a failed task has missed in the inventory, with the fix. */
export function findMissingInventoryEntry(code: Code, output: string): string | undefined {
  const files = partsOf(code);
  const items = allItemsOf(code, files);
  const fixBy = (option: string): string => `Set "inventory" to the file that defines it, or add it to "${option}"`;

  const variable = MISSING_HOST_VARIABLE.exec(output)?.[1];
  if (variable !== undefined) {
    // A host lacks a fact or a task's result if the playbook has not run there. No inventory helps then.
    const isSetByTask = items.flatMap(variablesSetBy).some((variables) => variable in fieldsOf(variables));
    return isSetByTask || FACT.test(variable) ? undefined : `the host variable "${variable}". ${fixBy("vars")}`;
  }

  const host = MISSING_HOST.exec(output)?.[1];
  if (host !== undefined) return `the host "${host}". ${fixBy("hosts")}`;

  // Ansible has the same words for any other dictionary.
  const key = MISSING_KEY.exec(output)?.[1];
  const isGroup =
    key !== undefined && !(key in (code.groups ?? {})) && groupsReadBy({ code, files, items }).includes(key);
  return isGroup ? `the group "${key}". ${fixBy("groups")}` : undefined;
}

function groupsReadBy(playbook: Playbook): readonly string[] {
  const { code, files, items } = playbook;
  const templates = [code.text, ...files.values(), ...items.flatMap(conditionsOf)];
  const values = definitionsOf(playbook);

  const byVariables = templates.flatMap(groupVariablesIn).flatMap((name) => textsIn(values.get(name)));
  return [...templates.flatMap(groupsIn), ...byVariables];
}

/** Finds the imports of files that do not exist. This needs no drill. */
export function findMissingImports(code: Code): readonly Diagnostic[] {
  return code.form === "playbook" ? allItemsOf(code).flatMap((item) => missingImportOf(item, code) ?? []) : [];
}

/** Ansible reads an import before the first task, whatever its `when`. An `include_tasks` may never be read. */
function missingImportOf(item: LocatedItem, code: Code): Diagnostic | undefined {
  const { args, isIncludedLate, module, path } = item;
  if (isIncludedLate || (module !== "import_playbook" && module !== "import_tasks")) return undefined;

  const subject = args["file"] ?? args["cmd"] ?? "";
  const target = posix.join(posix.dirname(path), subject);
  const isOfCollection = /^\w+\.\w+\.(?!ya?ml$)[\w.]+$/.test(subject);
  const isInFolder = isLiteralPath(subject) && !posix.isAbsolute(subject) && !target.startsWith("..");
  if (isOfCollection || !isInFolder || existsSync(join(code.root, target))) return undefined;

  // Ansible also looks for tasks in the folders of the role, and of the files that lead here.
  const names = globUserFiles(code.root, "**/*.{yml,yaml}");
  const mayBeElsewhere = names.some((name) => posix.basename(name) === posix.basename(subject));
  if (module === "import_tasks" && mayBeElsewhere) return undefined;

  const others = names.filter((name) => name !== path).map((name) => posix.relative(posix.dirname(path), name));
  const message = `There is no file ${subject} to import.${didYouMean(subject, others)}`;
  return { ...locationOf(item, code), rule: "missing-import", severity: "error", subject, message };
}

function locationOf(item: Pick<LocatedItem, "line" | "path">, code: Code): Pick<Diagnostic, "file" | "line"> {
  return { file: fileOf(item, code), line: item.line };
}

function* checkGroupsOfPlays({ code, items }: Playbook, { nodes }: RunEnv): Iterable<Diagnostic> {
  const { groups, hosts } = code;
  const knownHosts = new Set(["all", "localhost", "127.0.0.1", ...Object.keys({ ...groups, ...hosts }), ...nodes]);

  for (const group of groupsNamedBy(items)) {
    if (group.isMade || knownHosts.has(group.name)) continue;

    const message = `Which machines are "${group.name}"?`;
    const fix = "List the machines of this group in playbook(FILE, { groups }).";
    yield {
      ...locationOf(group, code),
      rule: "unknown-group",
      severity: "question",
      subject: group.name,
      message,
      fix,
    };
  }
}

function* checkPrompts({ code, items }: Playbook): Iterable<Diagnostic> {
  // An extra variable takes the place of a prompt.
  if (Object.keys({ ...code.answers, ...code.vars }).length > 0) return;

  for (const item of items) {
    const prompts = promptsOf(item).map(({ name, prompt }) => JSON.stringify(prompt ?? name));
    if (prompts.length === 0) continue;

    const subject = prompts.join(" and ");
    const message = `The playbook prompts for ${subject}.`;
    const fix = 'Add your reply to the "answers" option.';
    yield { ...locationOf(item, code), rule: "unanswered-prompt", severity: "question", subject, message, fix };
  }
}

/** Each is a warning, since a task may make the group, or never read it. */
function* checkGroupsInTemplates({ code, files, items }: Playbook): Iterable<Diagnostic> {
  const ofPlays = groupsNamedBy(items).map(({ name }) => name);
  const known = new Set(["all", "ungrouped", ...ofPlays, ...Object.keys(code.groups ?? {})]);

  for (const item of items) {
    const used = templatesOf(item, files).flatMap(groupsIn);

    for (const subject of used.filter((name) => !known.has(name))) {
      const message = `The drill's inventory has no group "${subject}".`;
      const fix = "Add it in playbook(FILE, { groups }).";
      yield { ...locationOf(item, code), rule: "unknown-group", severity: "warning", subject, message, fix };
    }
  }
}

function* checkNamedInventory(code: Code, { allowOutside }: RunEnv): Iterable<Diagnostic> {
  const { file, inventory, root } = code;
  if (inventory === undefined) return;

  const question = { file, line: 1, rule: "bad-inventory", severity: "question" } as const;
  if (posix.normalize(inventory).startsWith("..") || !existsSync(join(root, inventory))) {
    const message = `The playbook's folder has no inventory "${inventory}".`;
    yield {
      ...question,
      message,
      fix: 'Use a path inside "cwd". If the inventory is in a parent directory, set "cwd" to that directory.',
    };
  } else if (allowOutside && inventoryFileOf(code) !== undefined) {
    const message = `With "allowOutside", the hosts of ${inventory} could be your real machines.`;
    yield {
      ...question,
      message,
      fix: 'Set "inventory" to the directory instead of the file, and define "groups" and "vars" in drill.ts.',
    };
  }

  for (const subject of groupsDefinedTwice(code)) {
    const message = `"groups" adds hosts to "${subject}", which ${inventory} already has. If the two name a machine differently, each task runs twice on it.`;
    const fix = `Remove "${subject}" from "groups" in drill.ts.`;
    yield { file, line: 1, rule: "group-defined-twice", severity: "warning", subject, message, fix };
  }
}

/** Ansible loads `group_vars` and `host_vars` only beside a playbook, and beside the inventory. */
function* checkUnusedInventory({ code, files, items }: Playbook): Iterable<Diagnostic> {
  if (code.inventory !== undefined) return;

  const playbookFolders = new Set(items.map(({ path }) => posix.dirname(path)));
  const folders = [...files.keys()].flatMap((path) => /^(?:.*\/)?(?:group|host)_vars(?=\/)/.exec(path)?.[0] ?? []);
  const ignoredFolders = unique(folders).filter((folder) => !playbookFolders.has(posix.dirname(folder)));
  const ignored = [...findInventoryFiles(code), ...ignoredFolders];
  if (ignored.length === 0) return;

  const message = `The variables in ${listOf(ignored)} are not loaded.`;
  const fix =
    'Set "inventory" to your inventory directory, or to its file in place of "groups". Or set "vars" instead. If you need no variables, use vars: {}.';
  const severity = severityOf(code.vars === undefined);
  yield { file: code.file, line: 1, rule: "unused-inventory", severity, message, fix };
}

function promptsOf({ fields }: LocatedItem): readonly Readonly<Record<string, unknown>>[] {
  return [fields["vars_prompt"] ?? []].flat().map(fieldsOf);
}

function* checkVariables(playbook: Playbook): Iterable<Diagnostic> {
  const { code, files, items } = playbook;
  const values = definitionsOf(playbook);

  // Arguments may give variables, or select tasks.
  const mayHaveOthers =
    (code.args ?? []).length > 0 ||
    files.values().some((text) => text.startsWith("$ANSIBLE_VAULT")) ||
    items.some((item) => item.isUnread || loadsUnseenVariables(item, files));

  for (const item of items) {
    const template = [...conditionsOf(item), ...templatesOf(item, files)].join("\n");

    for (const { isCertain, name } of undefinedIn(template, values, new Set())) {
      const message = `Nothing sets the variable "${name}".`;
      const fix = 'Add it to "vars", or set "inventory" to the file that defines it.';
      const severity = severityOf(isCertain && item.isCertain && !mayHaveOthers);
      yield { ...locationOf(item, code), rule: "unset-variable", severity, subject: name, message, fix };
    }
  }
}

function conditionsOf({ fields }: LocatedItem): readonly string[] {
  return textsIn(fields["when"]).map((condition) => `{{ ${condition} }}`);
}

function loadsUnseenVariables({ fields, module }: LocatedItem, files: Playbook["files"]): boolean {
  const isUnseen = (path: string): boolean => fileNamed(path, files) === undefined;
  return module === "include_vars" || textsIn(fields["vars_files"]).some(isUnseen);
}

function fileNamed(path: string, files: Playbook["files"]): string | undefined {
  return files.entries().find(([name]) => posix.basename(name) === posix.basename(path))?.[1];
}

function templatesOf({ args, fields, kind, module }: LocatedItem, files: Playbook["files"]): readonly string[] {
  // The fields of a role's entry are variables.
  if (kind === "role") return [];

  const texts = Object.entries(fields).flatMap(([key, value]) => (LAZY_FIELDS.has(key) ? [] : textsIn(value)));
  return module === "template" ? [...texts, fileNamed(args["src"] ?? "", files) ?? ""] : texts;
}

function textsIn(value: unknown): readonly string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(textsIn) : [];
}

/** All values that each variable gets anywhere. An extra variable replaces the others. */
function definitionsOf({ code, files, items }: Playbook): ReadonlyMap<string, readonly unknown[]> {
  const ofFiles = [...files.values()].map((text) => tryOr((): unknown => parseAnsibleYaml(text).document.toJS(), {}));
  const inventoryText = files.get(inventoryFileOf(code) ?? "") ?? "";
  const ofInventory = inventoryText.match(/\w+(?=["']? *[=:])/g)?.map((name) => ({ [name]: "" })) ?? [];
  const sources = [...ofFiles, ...ofInventory, ...items.flatMap(variablesSetBy)].map(fieldsOf);

  const values = new Map<string, readonly unknown[]>();
  for (const [name, value] of sources.flatMap((source) => Object.entries(source))) {
    values.set(name, [...(values.get(name) ?? []), value]);
  }
  for (const [name, value] of Object.entries(code.vars ?? {})) values.set(name, [value]);
  return values;
}

function variablesSetBy(item: LocatedItem): readonly unknown[] {
  const { args, fields, kind, module } = item;
  const { index_var: indexName, loop_var: loopName } = fieldsOf(fields["loop_control"]);
  const factNames = module === "set_fact" || module === "add_host" ? Object.keys(args) : [];
  const names = textsIn([fields["register"], indexName, loopName, factNames, promptsOf(item).map(({ name }) => name)]);

  const parameters = kind === "role" ? fields : {};
  return [fields["vars"], parameters, names.map((name) => ({ [name]: "" }))].flat();
}

/** The variables without a value that a template reads, also through the values of others. */
function undefinedIn(
  template: string,
  values: ReadonlyMap<string, readonly unknown[]>,
  visited: Set<string>,
): readonly VariableUse[] {
  return variablesIn(template).flatMap((use) => {
    const { name } = use;
    const isSpecial = SPECIAL_VARIABLES.has(name) || SPECIAL_PREFIXES.some((prefix) => name.startsWith(prefix));
    if (isSpecial || visited.has(name)) return [];

    visited.add(name);
    const candidates = values.get(name);
    if (candidates === undefined) return use;

    const inner = undefinedIn(textsIn(candidates).join("\n"), values, visited);
    const isCertain = use.isCertain && candidates.length === 1;
    return inner.map((innerUse) => ({ name: innerUse.name, isCertain: isCertain && innerUse.isCertain }));
  });
}
