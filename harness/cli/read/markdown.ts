/** `read` for a runbook that has a plan, or needs one. */
import { resolve } from "node:path";
import {
  warningList,
  EXIT_USAGE,
  formatDiagnostic,
  listDiagnostics,
  plural,
  PROGRAM,
  withSeverity,
  type Diagnostic,
} from "../../core/index.ts";
import { loadDrillCode, runEnvOf, withSiteFiles, type Drill } from "../../drill/phases/index.ts";
import {
  download,
  isInVariant,
  NotCachedError,
  parsePlan,
  readSource,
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
import { findMistakesInMarkdown } from "./mistakes.ts";
import { backupRunsOf, contentOf, departuresOf, planListing } from "./listing.ts";
import { conclusionOf, uncheckedList } from "./conclusion.ts";
import { needsAnswers, PlanEditor } from "./plan-editor.ts";
import { reviewInTerminal } from "./review.ts";
import { todosOfDrill } from "./todos.ts";

const UNCONFIRMED = { rule: "unconfirmed", severity: "question" } as const;

/** How far a plan is from running. */
type Status = "no-plan" | "mistaken" | "unanswered" | "backup-unanswered" | "unconfirmed" | "ready";

/** Edits the plan as the flags say, and prints it with its findings and questions. @returns the exit code. */
export async function readMarkdown(context: ReadContext): Promise<number> {
  const { command, entry, project } = context;
  const loaded = await loadRunbookSource(command.file, project);
  const drill = entry && (await loadDrill(entry));

  const { diagnostics: backup, env } = loadBackupCode(drill, context);

  const editor = new PlanEditor(loaded, drill, env, project);
  if (command.write) editor.save(editor.draft(command.choices));

  const reading = { editor, drill, env, backup };
  const { choices, prompts } = command;
  if (prompts === undefined || env === null || !needsReview(editor, command)) {
    const confirmed = command.accept === true ? await acceptUnasked(editor, project) : [];
    return printPlan({ ...reading, confirmed }, "all", context);
  }

  const showPlan = async (): Promise<void> => void (await printPlan(reading, "plan", context));
  await reviewInTerminal(editor, { prompts, env, choices, showPlan });
  return printPlan(reading, "conclusion", context);
}

/** `--accept` is confirmation enough for a new plan that the user has completed by hand. */
function needsReview(editor: PlanEditor, { accept }: ReadArguments): boolean {
  const { source } = editor;
  if (source.planText === null) return false;
  if (accept !== true) return true;

  const plan = editor.planOf();
  return needsAnswers(plan) || (source.plan.reviewed !== undefined && plan.unreviewed.length > 0);
}

/** @returns the lines that say what was confirmed. */
async function acceptUnasked(editor: PlanEditor, project: Project): Promise<readonly string[]> {
  const { source } = editor;

  if (source.planText !== null && needsAnswers(editor.planOf())) {
    const base = await lastCommitOf(source.planFile, project.cwd);
    editor.followTextChanges(base === undefined ? null : await loadOldSource({ base }, source, project));
  }

  const { questions = [], unreviewed = [] } = editor.accept() ?? {};
  const changed = source.plan.reviewed === undefined ? [] : unreviewed;
  const texts = changed.map(({ line, text }) => ({ ...UNCONFIRMED, file: source.file, line, message: text }));
  const renamed = Object.entries(editor.source.plan.skip ?? {}).filter(
    ([name, reason]) => source.plan.skip?.[name] !== reason,
  );

  return [
    ...[...questions, ...texts].map(formatConfirmed),
    ...renamed.map(([name]) => `The section "${name}" stays skipped, because only its heading has changed.`),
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

/** @returns the exit code. */
async function printPlan(reading: Reading, part: "all" | "conclusion" | "plan", context: ReadContext): Promise<number> {
  const { backup, confirmed = [], drill, editor, env } = reading;
  const { command, project } = context;

  const hasPlan = editor.source.planText !== null;
  if (!hasPlan) editor.preview(editor.draft());

  const { source } = editor;
  const { file } = source;
  const plan = editor.planOf();
  const warnings = [...todosOfDrill(context), ...withSeverity(backup, "warning"), ...plan.warnings];
  const questions = [...withSeverity(backup, "question"), ...plan.questions];
  const status = hasPlan ? statusOf(plan, backup) : "no-plan";

  const old = await loadOldSource(command, source, project);
  const changes =
    old && withinLimits(file, () => diffItems(contentOf(old, editor.planOf(old)), contentOf(source, plan)));

  const found = await findMistakesInMarkdown(source, plan.plannedCommands, drill);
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
    [...departuresOf(commands, source), ...skippedSectionHint(command, source)],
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

  return failsOn(mistakes, command) ? EXIT_MISTAKES : exitCodeOf(status, command);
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

function exitCodeOf(status: Status, { accept, failOn }: ReadArguments): number {
  if (status === "mistaken") return EXIT_USAGE;

  // A runbook without a plan can be linted.
  const isOnlyLinted = status === "no-plan" && failOn !== undefined && accept !== true;
  return status === "ready" || isOnlyLinted ? 0 : EXIT_OPEN_QUESTIONS;
}

/** What the user types to read the runbook again, and to run it. */
interface CommandLines {
  readonly read: string;
  readonly run?: string;
}

async function commandLinesFor({ command, entry, terminal }: ReadContext): Promise<CommandLines> {
  const read = `${PROGRAM} read ${command.file}`;
  if (entry === null) return { read };

  const name = command.drill ?? entry.id;
  const run = `${PROGRAM} run ${name}`;
  const isOwnDrill = await drillUsesRunbook(entry, resolve(terminal.cwd, command.file));
  return isOwnDrill ? { read, run } : { read: `${read} --drill ${name}`, run: `${run} --runbook ${command.file}` };
}

function nextStep(status: Exclude<Status, "ready">, { planFile }: RunbookSource, { read }: CommandLines): string {
  switch (status) {
    case "no-plan":
      return `This is a guess, because the runbook has no plan yet. A plan says where each code block runs. To save this draft as ${planFile}: ${read} --write`;
    case "mistaken":
    case "unanswered":
      return `To answer these questions, run this in a terminal: ${read} --accept\nYou can also edit ${planFile} first. --write adds missing entries to it.`;
    case "backup-unanswered":
      return `Edit "backup" in drill.ts to answer these questions. Then run: ${read}`;
    case "unconfirmed":
      return `If the plan in ${planFile} covers every step of your runbook, confirm it: ${read} --accept`;
  }
}

function formatConfirmed(question: Diagnostic): string {
  return `Confirmed: ${formatDiagnostic({ ...question, fix: undefined })}`;
}

/** `init` has guessed which sections are the recovery, unless the user has named one. */
function skippedSectionHint({ choices }: ReadArguments, { file, plan }: RunbookSource): readonly string[] {
  const isGuessed = choices !== undefined && choices.section === undefined;
  if (!isGuessed || plan.skip === undefined) return [];

  return [`To drill a skipped section instead: ${PROGRAM} init "${file}#HEADING"`];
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

async function loadRunbookSource(file: string, project: Project): Promise<RunbookSource> {
  const nameOf = (path: string): string => project.nameOf(path);
  const load = (path: string): string => project.read(path);

  try {
    return withinLimits(file, () => readSource(resolve(project.cwd, file), nameOf, load));
  } catch (error) {
    if (!(error instanceof NotCachedError)) throw error;
    await download(error.address);
    return loadRunbookSource(file, project);
  }
}
