/** Checks a playbook's groups, prompts, inventory and imports, by its text alone. */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { didYouMean, listOf, unique, type Diagnostic } from "../../core/index.ts";
import { severityOf } from "../check/rule.ts";
import { isLiteralPath } from "../commands/snapshots.ts";
import type { RunEnv } from "../run-env.ts";
import type { Code } from "./code.ts";
import { globUserFiles, partsOf } from "./folder.ts";
import { findInventoryFiles, groupsDefinedTwice, inventoryFileOf } from "./inventory.ts";
import { fieldsOf } from "./outline.ts";
import {
  allItemsOf,
  fileOf,
  groupsNamedBy,
  hasTooManyItems,
  MAX_CHECKED_ITEMS,
  type LocatedItem,
} from "./playbook-tasks.ts";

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

function* checkTasks({ code, items }: Playbook): Iterable<Diagnostic> {
  for (const item of items) {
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
