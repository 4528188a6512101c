/** `read` for a script, a playbook or a function. */
import { relative, resolve } from "node:path";
import {
  badInput,
  warningList,
  listDiagnostics,
  plural,
  PROGRAM,
  shellJoin,
  runSecrets,
  withSeverity,
  type Diagnostic,
} from "../../core/index.ts";
import { loadDrillCode, runEnvOf } from "../../drill/phases/index.ts";
import { addSecretsOfCode, loadCode, partsOf, blockOf, type Code } from "../../runbook/index.ts";
import { loadDrill } from "../../runner/load/load-scenario.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import type { Project } from "./project.ts";
import { deletedSince, diffItems, textsAt, type Numbered } from "./changes.ts";
import { EXIT_MISTAKES, EXIT_OPEN_QUESTIONS, failsOn, print, type ReadContext } from "./command.ts";
import { formatMistake } from "./formats.ts";
import { etcdFinderFor } from "./find-etcd.ts";
import { findMistakesInCode } from "./mistakes.ts";
import { backupRunsOf, formatNumbered } from "./listing.ts";
import { conclusionOf, uncheckedList, type Findings } from "./conclusion.ts";
import { todosOfDrill } from "./todos.ts";

/** Code needs no plan: lists the commands that its text shows, their mistakes, and what the drill lacks. */
export async function readCode(context: ReadContext): Promise<number> {
  const { command, entry, project } = context;
  const { cwd } = context.terminal;
  const { file, old } = command;
  if (command.write || command.accept === true) {
    throw badInput(`${file} runs as written and has no plan. --write and --accept only apply to Markdown runbooks.`);
  }

  const drill = entry && (await loadDrill(entry));
  const code = withinLimits(file, () => loadCode(resolve(cwd, file), file, drill?.code));
  addSecretsOfCode(code, runSecrets);

  const paths = { drillFile: entry?.file ?? "", formatPath: (path: string) => relative(cwd, path) };
  const { diagnostics: ofCode = [] } =
    drill === null ? {} : withinLimits(file, () => loadDrillCode(drill, code.path, runEnvOf(drill), paths));
  const diagnostics = [...todosOfDrill(context), ...ofCode];
  const questions = withSeverity(diagnostics, "question");
  const warnings = withSeverity(diagnostics, "warning");

  const block = withinLimits(file, () => blockOf(code));
  const found = await findMistakesInCode(code, project, drill, etcdFinderFor(context));
  const { checkedWith, mistakes } = found;
  const findings = { ...found, warnings, drill, commandCount: block.commands.length };

  const oldCode =
    old === undefined ? undefined : withinLimits(old, () => loadCode(resolve(cwd, old), old, drill?.code));
  const { changes, notCompared } = await compareCode(code, oldCode ?? command.base, project);

  const plannedCommands = block.commands.map(({ line, text }) => ({ line, command: text }));
  const listing = [...backupRunsOf(drill), `${file} (${code.form})`, ...block.commands.map(formatNumbered)];
  const paragraphs = [
    changes?.length === 0 ? ["Nothing has changed."] : (changes ?? listing),
    notCompared.map((name) => `Not compared: ${name} is outside the project, or git ignores it.`),
    mistakes.map(formatMistake),
    warningList(warnings),
    uncheckedList(findings),
    nextStep(questions, findings, context),
  ];
  const json = { runbook: file, plannedCommands, changes, notCompared, checkedWith };
  await print({ diagnostics: [...mistakes, ...diagnostics], paragraphs, json }, context);

  if (failsOn(mistakes, command)) return EXIT_MISTAKES;
  return questions.length > 0 ? EXIT_OPEN_QUESTIONS : 0;
}

function nextStep(
  questions: readonly Diagnostic[],
  findings: Findings,
  { command, entry, terminal }: ReadContext,
): readonly string[] {
  if (entry === null) return conclusionOf(findings, undefined);
  if (questions.length > 0) {
    const drillFile = relative(terminal.cwd, entry.file);
    return [
      `${plural(questions.length, "question")}. Fix the runbook, or change the options in ${drillFile}:`,
      ...listDiagnostics(questions),
    ];
  }

  const runArguments = command.drill === undefined ? [entry.id] : [command.drill, "--runbook", command.file];
  return conclusionOf(findings, `${PROGRAM} run ${shellJoin(runArguments)}`);
}

/** Compares code and the files that it names with an older version, or with a git revision. */
async function compareCode(
  code: Code,
  old: Code | string | undefined,
  project: Project,
): Promise<{ readonly changes: readonly string[] | null; readonly notCompared: readonly string[] }> {
  if (old === undefined) return { changes: null, notCompared: [] };

  const privateNames = new Set<string>();
  const publicPartsOf = (version: Code, formerNames: readonly string[]): ReadonlyMap<string, string> =>
    partsOf(version, formerNames, (name) => {
      const isPublic = project.isPublic(resolve(version.root, name));
      if (!isPublic) privateNames.add(name);
      return isPublic;
    });

  const isRevision = typeof old === "string";
  const oldParts = isRevision ? new Map<string, string>() : publicPartsOf(old, []);
  const parts = publicPartsOf(code, isRevision ? await deletedSince(old, code.root) : [...oldParts.keys()]);
  const names = [...parts.keys()].filter((name) => !privateNames.has(name));
  const [oldText, ...oldPartTexts] = isRevision
    ? await textsAt(old, [code.path, ...names.map((name) => resolve(code.root, name))], project.cwd)
    : [old.text, ...names.map((name) => oldParts.get(name))];

  const partChanges = names.flatMap((name, index) => {
    const lines = diffLines(name, oldPartTexts[index] ?? "", parts.get(name) ?? "");
    return lines.length === 0 ? [] : [`${name}:`, ...lines];
  });
  const changes = [...diffLines(code.file, oldText ?? "", code.text), ...partChanges];
  return { changes, notCompared: [...privateNames] };
}

function diffLines(file: string, oldText: string, newText: string): readonly string[] {
  // A changed line may use a secret that only another line names.
  runSecrets.addFrom(`${oldText}\n${newText}`);

  const linesOf = (text: string): Numbered[] =>
    text.split("\n").map((line, index) => ({ line: index + 1, text: line }));
  return withinLimits(file, () => diffItems(linesOf(oldText), linesOf(newText)));
}
