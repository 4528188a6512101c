/** `read` for a runbook that has a plan, or needs one. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import {
  warningList,
  EXIT_USAGE,
  formatDiagnostic,
  listDiagnostics,
  plural,
  printableLines,
  PROGRAM,
  shellJoin,
  withSeverity,
  type Diagnostic,
} from "../../core/index.ts";
import { loadDrillCode, runEnvOf, withSiteFiles, type Drill } from "../../drill/phases/index.ts";
import {
  defaultPlanPath,
  isInVariant,
  parsePlan,
  writtenCommandsOf,
  type Plan,
  type RunbookSource,
  type RunEnv,
} from "../../runbook/index.ts";
import { drillUsesRunbook, loadDrill } from "../../runner/load/load-scenario.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import type { Project } from "./project.ts";
import { diffItems, lastCommitOf, textsAt } from "./changes.ts";
import { EXIT_MISTAKES, EXIT_OPEN_QUESTIONS, failsOn, print, type ReadArguments, type ReadContext } from "./command.ts";
import { formatMistake } from "./formats.ts";
import { etcdFinderFor } from "./find-etcd.ts";
import { findMistakesInMarkdown } from "./mistakes.ts";
import { backupRunsOf, contentOf, departuresOf, planListing } from "./listing.ts";
import { conclusionOf, uncheckedList } from "./conclusion.ts";
import { editUntilValid } from "./edit-plan.ts";
import { loadRunbookSource, needsAnswers, PlanEditor } from "./plan-editor.ts";
import { untilCancelled, type Prompts } from "./prompts.ts";
import { reviewInTerminal } from "./review.ts";
import { todosOfDrill } from "./todos.ts";

const UNCONFIRMED = { rule: "unconfirmed", severity: "question" } as const;

/** How far a plan is from running. */
type Status = "mistaken" | "unanswered" | "backup-unanswered" | "unconfirmed" | "ready";

/** Edits the plan as the flags say, and prints it with its findings and questions. @returns the exit code. */
export async function readMarkdown(context: ReadContext): Promise<number> {
  const { command, entry, terminal } = context;
  const { prompts } = command;
  if (prompts === undefined || entry === null) return readUnasked(await loadPlan(context), context);

  const continueCommand = command.continueCommand ?? acceptCommandFor(command);
  const howToContinue = `The plan is saved, but not confirmed. To continue: ${continueCommand}`;

  const readOrLeave = async (): Promise<number> => {
    const exitCode = await readInTerminal(prompts, context);
    if (exitCode === undefined) terminal.stdout.write(`\n${printableLines(howToContinue)}\n`);
    return exitCode ?? EXIT_OPEN_QUESTIONS;
  };
  return untilCancelled(readOrLeave, terminal, howToContinue);
}

function acceptCommandFor({ drill, file }: ReadArguments): string {
  const drillFlag = drill === undefined ? [] : ["--drill", drill];
  return `${PROGRAM} read ${shellJoin([file, ...drillFlag])} --accept`;
}

/** Loads the runbook, its plan and its drill, and applies `--write`. */
async function loadPlan(context: ReadContext): Promise<Reading> {
  const { command, entry, project } = context;
  const source = await loadRunbookSource(command.file, project);
  const drill = entry && (await loadDrill(entry));

  const { diagnostics: backup, env } = loadBackupCode(drill, context);

  const editor = new PlanEditor(source, drill, env, project);
  if (command.write) editor.complete(command.choices);
  return { editor, drill, env, backup };
}

async function readUnasked(reading: Reading, context: ReadContext): Promise<number> {
  const { editor } = reading;
  if (editor.source.planText === null) return printWithoutPlan(reading, context);

  const confirmed = context.command.accept === true ? await acceptUnasked(editor, context.project) : [];
  return printPlan({ ...reading, confirmed }, "all", context);
}

/** @returns the exit code, or undefined if the user leaves without confirming the plan. */
async function readInTerminal(prompts: Prompts, context: ReadContext): Promise<number | undefined> {
  const { command, project } = context;

  // The user may have left the editor with an error in the plan.
  const planFile = /\.ya?ml$/.test(command.file) ? command.file : defaultPlanPath(command.file);
  const hasPlan = existsSync(resolve(project.cwd, planFile));
  if (hasPlan && !(await editUntilValid(planFile, context))) return undefined;

  const reading = await loadPlan(context);
  const { editor } = reading;
  if (!needsReview(editor, command)) return readUnasked(reading, context);

  await followTextChanges(editor, project);
  editor.complete();

  const showPlan = async (): Promise<void> => void (await printPlan(reading, "plan", context));
  const isConfirmed = await reviewInTerminal(editor, { prompts, context, showPlan });
  return isConfirmed ? printPlan(reading, "conclusion", context) : undefined;
}

/** `--accept` is confirmation enough for a new plan that the user has completed by hand. */
function needsReview(editor: PlanEditor, { accept }: ReadArguments): boolean {
  const { source } = editor;
  if (source.planText === null) return false;
  if (accept !== true) return true;

  const plan = editor.planOf();
  return needsAnswers(plan) || (source.plan.reviewed !== undefined && plan.unreviewed.length > 0);
}

async function followTextChanges(editor: PlanEditor, project: Project): Promise<void> {
  if (!needsAnswers(editor.planOf())) return;

  const { source } = editor;
  const base = await lastCommitOf(source.planFile, project.cwd);
  editor.followTextChanges(base === undefined ? null : await loadOldSource({ base }, source, project));
}

/** @returns the lines that say what was confirmed, and what must be answered again. */
async function acceptUnasked(editor: PlanEditor, project: Project): Promise<readonly string[]> {
  const { source } = editor;
  await followTextChanges(editor, project);

  const plan = editor.planOf();
  if (needsAnswers(plan)) return [];

  // The new text is recorded together with the `?`, so that the next --accept keeps the user's answer.
  const changedSteps = editor.changedSteps();
  editor.accept();
  editor.resetMachines(changedSteps);

  const { questions, unreviewed } = plan;
  const changed = source.plan.reviewed === undefined ? [] : unreviewed;
  const texts = changed.map(({ line, text }) => ({ ...UNCONFIRMED, file: source.file, line, message: text }));
  const renamed = Object.entries(editor.source.plan.skip ?? {}).filter(
    ([name, reason]) => source.plan.skip?.[name] !== reason,
  );

  return [
    ...[...questions, ...texts].map(formatConfirmed),
    ...renamed.map(([name]) => `The section "${name}" stays skipped, because only its heading has changed.`),
    ...changedSteps.map(
      ({ block }) => `${source.file}:${block.line}: The text of this step has changed, so its "on" is "?" again.`,
    ),
  ];
}

interface Reading {
  readonly editor: PlanEditor;
  readonly drill: Drill | null;
  readonly env: RunEnv | null;
  /** The findings about a backup that is code. */
  readonly backup: readonly Diagnostic[];
  readonly confirmed?: readonly string[];
}

/** A runbook without a plan can still be linted. @returns the exit code. */
async function printWithoutPlan({ drill, editor }: Reading, context: ReadContext): Promise<number> {
  const { command } = context;
  const { source } = editor;
  const { file, planFile } = source;

  const found = await findMistakesInMarkdown(source, [], drill, etcdFinderFor(context));
  const { checkedWith, mistakes } = found;
  const changes = await changesOf(editor, context);

  const { read } = await commandLinesFor(context);
  const message = "The runbook has no plan yet. A plan says where each code block runs.";
  const fix = `To create ${planFile}: ${read} --write`;
  const noPlan = { rule: "no-plan", severity: "question", file, line: 1, message, fix } as const;

  const unchecked = uncheckedList({ ...found, drill, warnings: [], commandCount: 0 });
  const paragraphs = [changes ?? [], mistakes.map(formatMistake), unchecked, [formatDiagnostic(noPlan)]];
  const json = { runbook: file, plannedCommands: [], unreviewed: [], changes, checkedWith };
  await print({ diagnostics: [...mistakes, noPlan], paragraphs, json }, context);

  if (failsOn(mistakes, command)) return EXIT_MISTAKES;

  const isOnlyLinted = command.failOn !== undefined && command.accept !== true;
  return isOnlyLinted ? 0 : EXIT_OPEN_QUESTIONS;
}

/** @returns the exit code. */
async function printPlan(reading: Reading, part: "all" | "conclusion" | "plan", context: ReadContext): Promise<number> {
  const { backup, confirmed = [], drill, editor, env } = reading;
  const { command } = context;

  const { source } = editor;
  const { file } = source;
  const plan = editor.planOf();
  const warnings = [...todosOfDrill(context), ...withSeverity(backup, "warning"), ...plan.warnings];
  const questions = [...withSeverity(backup, "question"), ...plan.questions];
  const status = statusOf(plan, backup);

  const changes = await changesOf(editor, context);

  const found = await findMistakesInMarkdown(source, plan.plannedCommands, drill, etcdFinderFor(context));
  const { checkedWith, mistakes } = found;
  const commands = writtenCommandsOf(plan.plannedCommands.filter((planned) => isInVariant(planned, env)));
  const findings = {
    ...found,
    warnings,
    drill,
    commandCount: commands.length,
    skippedCount: commands.filter(({ how }) => how === "skipped").length,
  };

  const commandLines = await commandLinesFor(context);
  const listing = [...backupRunsOf(drill), file, ...withinLimits(file, () => planListing(plan, source, drill, env))];
  const body = [
    changes?.length === 0 ? ["No command and no paragraph has changed."] : (changes ?? listing),
    departuresOf(commands, source),
    mistakes.map(formatMistake),
    confirmed,
    unconfirmedList(plan, source),
    warningList(warnings),
    uncheckedList(findings),
    questions.length === 0 ? [] : [`${plural(questions.length, "question")}:`, ...listDiagnostics(questions)],
  ];
  const end = status === "ready" ? conclusionOf(findings, commandLines.run) : [nextStep(status, source, commandLines)];
  const paragraphs = { all: [...body, end], conclusion: [end], plan: body }[part];

  const diagnostics = [...mistakes, ...warnings, ...questions, ...unconfirmedDiagnostics(plan, source, commandLines)];
  const json = {
    runbook: file,
    plannedCommands: plan.plannedCommands,
    unreviewed: plan.unreviewed,
    changes,
    checkedWith,
  };
  await print({ diagnostics, paragraphs, json }, context);

  return failsOn(mistakes, command) ? EXIT_MISTAKES : exitCodeOf(status);
}

/** What differs from the version that the command line names. Null if it names none. */
async function changesOf(editor: PlanEditor, { command, project }: ReadContext): Promise<readonly string[] | null> {
  const { source } = editor;
  const old = await loadOldSource(command, source, project);
  if (old === null) return null;

  const contentOfVersion = (version: RunbookSource) => contentOf(version, editor.planOf(version));
  return withinLimits(source.file, () => diffItems(contentOfVersion(old), contentOfVersion(source)));
}

/** The drill of a Markdown runbook may take its backup with a script or a playbook. */
function loadBackupCode(
  drill: Drill | null,
  { command, entry, project }: ReadContext,
): { readonly diagnostics: readonly Diagnostic[]; readonly env: RunEnv | null } {
  if (drill === null || entry === null) return { diagnostics: [], env: null };

  const paths = { drillFile: entry.file, formatPath: (path: string) => project.nameOf(path) };
  const runbook = resolve(project.cwd, command.file);
  return withinLimits(command.file, () =>
    loadDrillCode(drill, runbook, runEnvOf(withSiteFiles(drill, runbook, paths.formatPath)), paths),
  );
}

function statusOf(plan: Plan, backup: readonly Diagnostic[]): Status {
  if (plan.questions.some(({ topic }) => topic === "mistake")) return "mistaken";
  if (needsAnswers(plan)) return "unanswered";
  if (withSeverity(backup, "question").length > 0) return "backup-unanswered";
  return plan.questions.length + plan.unreviewed.length > 0 ? "unconfirmed" : "ready";
}

function exitCodeOf(status: Status): number {
  if (status === "mistaken") return EXIT_USAGE;
  return status === "ready" ? 0 : EXIT_OPEN_QUESTIONS;
}

/** What the user types to read the runbook again, and to run it. */
interface CommandLines {
  readonly read: string;
  readonly run?: string;
}

async function commandLinesFor({ command, entry, terminal }: ReadContext): Promise<CommandLines> {
  const file = shellJoin([command.file]);
  const read = `${PROGRAM} read ${file}`;
  if (entry === null) return { read };

  const name = shellJoin([command.drill ?? entry.id]);
  const run = `${PROGRAM} run ${name}`;
  const isOwnDrill = await drillUsesRunbook(entry, resolve(terminal.cwd, command.file));
  return isOwnDrill ? { read, run } : { read: `${read} --drill ${name}`, run: `${run} --runbook ${file}` };
}

function nextStep(status: Exclude<Status, "ready">, { planFile }: RunbookSource, { read }: CommandLines): string {
  switch (status) {
    case "mistaken":
    case "unanswered":
      return `Answer these questions in ${planFile}. --write adds missing entries to it. Then confirm the plan: ${read} --accept`;
    case "backup-unanswered":
      return `Edit "backup" in drill.ts to answer these questions. Then run: ${read}`;
    case "unconfirmed":
      return `If the plan in ${planFile} covers every step of your runbook, confirm it: ${read} --accept`;
  }
}

function formatConfirmed(question: Diagnostic): string {
  return `Confirmed: ${formatDiagnostic({ ...question, fix: undefined })}`;
}

function unconfirmedList({ unreviewed }: Plan, { file, plan }: RunbookSource): readonly string[] {
  const isNewPlan = plan.reviewed === undefined;
  const status = isNewPlan
    ? "You have not confirmed the plan yet."
    : "The runbook has changed since you confirmed the plan.";
  const texts = isNewPlan ? unreviewed.slice(1) : unreviewed;
  if (texts.length === 0) return isNewPlan ? [status] : [];

  const items = listDiagnostics(texts.map(({ line, text }) => ({ ...UNCONFIRMED, file, line, message: text })));
  return [`${status} If any of this text describes a step, check that the plan includes that step:`, ...items];
}

function unconfirmedDiagnostics(
  { unreviewed }: Plan,
  { file }: RunbookSource,
  { read }: CommandLines,
): readonly Diagnostic[] {
  const fix = `If it does, run: ${read} --accept`;
  return unreviewed.map(({ line }) => ({
    ...UNCONFIRMED,
    file,
    line,
    message: "You have not confirmed that the plan covers this text.",
    fix,
  }));
}

/** Loads the version to compare with. If it has no plan of its own, the current plan applies. */
async function loadOldSource(
  { base, old }: Pick<ReadArguments, "base" | "old">,
  source: RunbookSource,
  project: Project,
): Promise<RunbookSource | null> {
  if (old !== undefined) {
    const version = await loadRunbookSource(old, project);
    return version.planText === null ? { ...source, text: version.text } : version;
  }
  if (base === undefined) return null;

  const [planText, text] = await textsAt(base, [source.planFile, source.file], project.cwd);
  return { ...source, text: text ?? "", ...(planText && parsePlan(source.planFile, planText)) };
}
