/** `read` for a runbook that has a plan, or needs one. */
import { basename, dirname, resolve } from "node:path";
import {
  warningList,
  EXIT_USAGE,
  formatDiagnostic,
  listDiagnostics,
  plural,
  PROGRAM,
  schemaComment,
  withSeverity,
  type Diagnostic,
} from "../../core/index.ts";
import { drillPlan, loadDrillCode, runEnvOf, withSiteFiles, type Drill } from "../../drill/phases/index.ts";
import { acceptPlan, draftPlan, Questioner, type Ask, type DraftChoices } from "../../runbook/draft/index.ts";
import {
  download,
  NotCachedError,
  parsePlan,
  readSource,
  resolvePlan,
  type Plan,
  type Question,
  type RunbookSource,
  type RunEnv,
} from "../../runbook/index.ts";
import { drillUsesRunbook, loadDrill } from "../../runner/load/load-scenario.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import type { Project } from "./project.ts";
import { diffItems, textsAt } from "./changes.ts";
import { EXIT_MISTAKES, EXIT_OPEN_QUESTIONS, failsOn, print, type ReadArguments, type ReadContext } from "./command.ts";
import { formatMistake } from "./formats.ts";
import { findMistakesInMarkdown } from "./mistakes.ts";
import { backupRunsOf, contentOf, departuresOf, planListing } from "./listing.ts";
import { conclusionOf, uncheckedList } from "./conclusion.ts";
import { todosOfDrill } from "./todos.ts";

const UNCONFIRMED = { rule: "unconfirmed", severity: "question" } as const;

/** A runbook, whose plan is drafted, answered and confirmed. */
class PlanEditor {
  readonly #drill: Drill | null;
  readonly #env: RunEnv | null;
  readonly #project: Project;
  source: RunbookSource;

  constructor(source: RunbookSource, drill: Drill | null, env: RunEnv | null, project: Project) {
    this.source = source;
    this.#drill = drill;
    this.#env = env;
    this.#project = project;
  }

  planOf(source: RunbookSource = this.source): Plan {
    return withinLimits(source.file, () =>
      this.#drill && this.#env ? drillPlan(this.#drill, source, this.#env) : resolvePlan(source, null),
    );
  }

  /** Returns the plan's text with what it lacks. */
  draft(choices?: DraftChoices): string {
    const { file, planFile } = this.source;
    const planText = withinLimits(file, () =>
      draftPlan(this.source, basename(file), this.#env, (source) => this.planOf(source), choices),
    );

    if (this.source.plan.steps !== undefined) return planText;

    const comment = `#${schemaComment("plan", dirname(resolve(this.#project.cwd, planFile)))}\n`;
    return planText.includes(comment) ? planText : comment + planText;
  }

  /** Goes on with this plan, without writing it. */
  preview(planText: string): void {
    this.source = { ...this.source, ...parsePlan(this.source.planFile, planText) };
  }

  save(planText: string): void {
    this.preview(planText);
    this.#project.write(this.source.planFile, planText);
  }

  async askUntilDone(ask: Ask, earlier: RunbookSource, choices?: DraftChoices): Promise<void> {
    const questioner = new Questioner(ask, this.#env, earlier.plan);
    let askedBefore: number;

    // An answer can raise a new question.
    do {
      askedBefore = questioner.askedCount;
      for await (const planText of questioner.answer(this.source, this.planOf())) this.save(planText);
      this.save(this.draft(choices));
    } while (questioner.askedCount > askedBefore);
  }

  /** Confirms the text, unless a question needs an answer first. @returns the questions that this has settled. */
  accept(): readonly Question[] {
    const plan = this.planOf();
    if (this.source.planText === null || needsAnswers(plan)) return [];

    this.save(acceptPlan(this.source.planText, plan));
    return plan.questions;
  }
}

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
  if (command.ask !== undefined) await editor.askUntilDone(command.ask, loaded, command.choices);
  const confirmed = command.accept === true ? editor.accept() : [];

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
  const findings = {
    ...found,
    warnings,
    drill,
    commandCount: plan.plannedCommands.filter(({ how }) => how !== "skipped").length,
  };

  const commandLines = await commandLinesFor(context);
  const listing = [...backupRunsOf(drill), file, ...withinLimits(file, () => planListing(plan, source, drill, env))];
  const paragraphs = [
    changes?.length === 0 ? ["No command and no paragraph has changed."] : (changes ?? listing),
    [...departuresOf(plan, source), ...skippedSectionHint(command, source)],
    mistakes.map(formatMistake),
    confirmed.map(formatConfirmed),
    unconfirmedList(plan, source),
    warningList(warnings),
    uncheckedList(findings),
    questions.length === 0 ? [] : [`${plural(questions.length, "question")}:`, ...listDiagnostics(questions)],
    status === "ready" ? conclusionOf(findings, commandLines.run) : [nextStep(status, source, commandLines)],
  ];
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

function needsAnswers({ questions }: Plan): boolean {
  return questions.some(({ topic }) => topic !== "review");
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
      return `Edit ${planFile} to answer these questions. You can add missing entries with --write. Then run: ${read} --accept`;
    case "backup-unanswered":
      return `Edit "backup" in drill.ts to answer these questions. Then run: ${read}`;
    case "unconfirmed":
      return `If the plan in ${planFile} covers every step of your runbook, confirm it: ${read} --accept`;
  }
}

function formatConfirmed(question: Question): string {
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
  { base, old }: ReadArguments,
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
