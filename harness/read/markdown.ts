/** `read` for a runbook that has a plan, or needs one. */
import { basename, resolve } from "node:path";
import {
  doubtList,
  EXIT_USAGE,
  formatDiagnostic,
  listDiagnostics,
  PROGRAM,
  withSeverity,
  type Diagnostic,
} from "../core/index.ts";
import { drillPlan, loadDrillCode, runEnvOf, withSiteFiles, type Drill } from "../drill/index.ts";
import {
  acceptPlan,
  draftPlan,
  lintMachines,
  Questioner,
  type Ask,
  type DraftChoices,
} from "../runbook/draft/index.ts";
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
} from "../runbook/index.ts";
import type { CatalogueEntry } from "../runner/load/catalogue.ts";
import { drillUsesRunbook, loadDrill } from "../runner/load/load-scenario.ts";
import { withinLimits } from "../runner/load/within-limits.ts";
import type { Project } from "./project.ts";
import { diffItems, textsAt } from "./changes.ts";
import {
  EXIT_MISTAKES,
  EXIT_OPEN_QUESTIONS,
  failsOn,
  invitationToRun,
  print,
  type ReadArguments,
  type ReadContext,
} from "./command.ts";
import { formatMistake } from "./formats.ts";
import { findMistakesInMarkdown, pinnedStoreVersion } from "./mistakes.ts";
import { backupRunsOf, contentOf, leewayNotes, planSummary, planTable } from "./table.ts";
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
    const { file } = this.source;
    return withinLimits(file, () =>
      draftPlan(this.source, basename(file), this.#env, (source) => this.planOf(source), choices),
    );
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
      this.save(await questioner.answer(this.source, this.planOf()));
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
  const doubts = [...todosOfDrill(context), ...withSeverity(backup, "doubt"), ...plan.doubts];
  const questions = [...withSeverity(backup, "question"), ...plan.questions];
  const status = hasPlan ? statusOf(plan, backup) : "no-plan";

  const old = await loadOldSource(command, source, project);
  const changes =
    old && withinLimits(file, () => diffItems(contentOf(old, editor.planOf(old)), contentOf(source, plan)));

  const version = pinnedStoreVersion(drill?.platform);
  const { callsEtcd, checkedWith, mistakes: inText } = await findMistakesInMarkdown(source, plan.rows, version);
  const mistakes = [...inText, ...withinLimits(file, () => lintMachines(source, plan))];

  const summary = [planSummary(plan, source), ...leewayNotes(plan, drill), drillNote(entry, drill)];
  if (callsEtcd) summary.push(flagsNote(checkedWith, version));

  const commandLines = await commandLinesFor(context);
  const listing = [...backupRunsOf(drill), file, ...planTable(plan.rows, drill)];
  const paragraphs = [
    changes?.length === 0 ? ["No command and no paragraph has changed."] : (changes ?? listing),
    summary,
    mistakes.map(formatMistake),
    confirmed.map(formatConfirmed),
    unconfirmedList(plan, source),
    doubtList(doubts),
    questions.length === 0 ? [] : [`${questions.length} open:`, ...listDiagnostics(questions)],
    [nextStep(status, source, commandLines, doubts)],
  ];
  const diagnostics = [...mistakes, ...doubts, ...questions, ...unconfirmedDiagnostics(plan, source, commandLines)];
  const json = { runbook: file, rows: plan.rows, unreviewed: plan.unreviewed, changes, checkedWith };
  await print({ diagnostics, paragraphs, json }, context);

  return failsOn(mistakes, command) ? EXIT_MISTAKES : exitCodeOf(status, command);
}

/** The drill of a Markdown runbook may take its backup with a script or a playbook. */
function loadBackupCode(
  drill: Drill | null,
  { command, entry, project }: ReadContext,
): { readonly diagnostics: readonly Diagnostic[]; readonly env: RunEnv | null } {
  if (drill === null || entry === null) return { diagnostics: [], env: null };

  const places = { drillFile: entry.file, formatPath: (path: string) => project.nameOf(path) };
  const runbook = resolve(project.cwd, command.file);
  return withinLimits(command.file, () =>
    loadDrillCode(drill, runbook, runEnvOf(withSiteFiles(drill, runbook, places.formatPath)), places),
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

/** What a person types to read the runbook again, and to run it. */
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

function nextStep(
  status: Status,
  { planFile }: RunbookSource,
  { read, run }: CommandLines,
  doubts: readonly Diagnostic[],
): string {
  switch (status) {
    case "no-plan":
      return `This is a guess: the runbook has no plan. To write it to ${planFile}: ${read} --write`;
    case "mistaken":
    case "unanswered":
      return `Answer in ${planFile}; --write adds what it lacks. Then: ${read} --accept`;
    case "backup-unanswered":
      return `Answer in the drill's "backup". Then: ${read}`;
    case "unconfirmed":
      return `If the plan in ${planFile} does all that the text says, confirm it: ${read} --accept`;
    case "ready":
      return run === undefined
        ? "The plan is complete. Only a drill can tell whether it runs."
        : invitationToRun(run, doubts);
  }
}

function drillNote(entry: CatalogueEntry | null, drill: Drill | null): string {
  if (entry === null) return "Machines, paths and programs were not checked: name a drill with --drill.";

  const limit = drill?.platform.files === undefined ? ", except for hosts, files and services" : "";
  return `Checked against the drill ${entry.id}${limit}.`;
}

function flagsNote(checkedWith: string | null, pinnedVersion: string | undefined): string {
  if (checkedWith !== null) return `Flags were checked against etcd ${checkedWith}.`;

  const program = pinnedVersion === undefined ? "etcd" : `etcd ${pinnedVersion}`;
  return `Flags were not checked: ${program} is not installed yet. The first drill installs it.`;
}

function formatConfirmed(question: Question): string {
  return `Confirmed: ${formatDiagnostic({ ...question, fix: undefined })}`;
}

function unconfirmedList({ unreviewed }: Plan, { file }: RunbookSource): readonly string[] {
  const items = listDiagnostics(unreviewed.map(({ line, text }) => ({ ...UNCONFIRMED, file, line, message: text })));
  return items.length === 0 ? [] : ["Not confirmed. Does this text ask for a step?", ...items];
}

function unconfirmedDiagnostics(
  { unreviewed }: Plan,
  { file }: RunbookSource,
  { read }: CommandLines,
): readonly Diagnostic[] {
  const fix = `If this text asks for no further step: ${read} --accept`;
  return unreviewed.map(({ line }) => ({ ...UNCONFIRMED, file, line, message: "Not confirmed.", fix }));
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
