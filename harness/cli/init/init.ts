/** `init`: creates a config file, a drill and its runbook. Never overwrites a file. */
import { existsSync, rmSync } from "node:fs";
import { basename, dirname, join, parse, relative, resolve } from "node:path";
import {
  CONFIG_FILE,
  badInput,
  docsPath,
  exitCodeOf,
  PROGRAM,
  printable,
  schemaComment,
  shellJoin,
} from "../../core/index.ts";
import { defaultPlanPath, isRole, type Section } from "../../runbook/index.ts";
import {
  listScenariosIn,
  projectDrillsDir,
  readProjectConfig,
  type CatalogueEntry,
} from "../../runner/load/catalogue.ts";
import { drillUsesRunbook } from "../../runner/load/load-scenario.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import { chooseDrill, type ChoiceFlags } from "./choices.ts";
import { chooseName, describeNameProblem } from "./choose-name.ts";
import { chooseHeadings, findSections, hasOtherPlan, splitLink } from "./choose-section.ts";
import type { DataFlags } from "./choose-ci-data.ts";
import { readTemplate, renderCiJob, type CiSystem } from "./ci-job.ts";
import { Interview } from "./interview.ts";
import { isCode, renderDrillModule, type DrillChoice } from "./drill-module.ts";
import { promptsFor, untilCancelled, type Prompts } from "../read/prompts.ts";
import { withSavedAnswers } from "./saved-answers.ts";
import { todosIn } from "../read/todos.ts";
import { emptyPlanFor } from "../read/plan-editor.ts";
import { Project } from "../read/project.ts";
import { EXIT_OPEN_QUESTIONS } from "../read/command.ts";
import { loadOutline, type OutlinedRunbook } from "../read/outline.ts";
import { findOwnDrill, read, readRunbookText } from "../read/read.ts";

/** The options of `init`. */
export interface InitFlags extends ChoiceFlags, DataFlags {
  /** The headings of the sections to drill. */
  readonly section?: readonly string[];
  /** The drill's name. */
  readonly name?: string;
  readonly ci?: CiSystem;
  readonly shards?: number;
}

/** The options that only apply to the CI job. */
const CI_FLAGS = ["shards", "size", "data"] as const;

/** Runs a drill with `--debug`. @returns the exit code. */
type RunDrill = (name: string) => Promise<number>;

/** Creates a drill for `runbook`, or else an example. `ci` adds a CI job, and omits the example if drills exist. */
export async function init(
  runbook: string | undefined,
  flags: InitFlags,
  terminal: Terminal,
  runDrill: RunDrill,
): Promise<number> {
  const ciFlag = CI_FLAGS.find((name) => flags[name] !== undefined);
  if (ciFlag !== undefined && flags.ci === undefined) throw badInput(`--${ciFlag} needs --ci.`);

  const { fault } = flags;
  const start = async (): Promise<number> => {
    if (runbook !== undefined) return initDrill(runbook, flags, terminal, runDrill);
    return fault === undefined ? initExample(flags, terminal) : initDisaster(fault, flags, terminal, runDrill);
  };

  return untilCancelled(start, terminal, "Your answers so far are saved. To continue, run the same command again.");
}

async function initExample({ ci, data, shards, size, ...flags }: InitFlags, terminal: Terminal): Promise<number> {
  if (Object.keys(flags).length > 0) {
    throw badInput("These options need a runbook or --fault. Otherwise, init accepts only --ci and its options.");
  }

  const project = new Project(terminal.cwd, []);
  const context = {
    project,
    terminal,
    scenarioDir: folderOfDrill("quorum-loss", project),
    prompts: promptsFor(terminal),
  };
  addProjectFiles(context);

  if (ci === undefined || listScenariosIn(dirname(context.scenarioDir)).length === 0) addExample(context);
  if (ci !== undefined) await addCiJob(ci, { data, shards, size }, context);
  return 0;
}

/** Asks for the disaster's runbook. If there is none yet, the drill gets an outline for the user to fill in. */
async function initDisaster(fault: string, flags: InitFlags, terminal: Terminal, runDrill: RunDrill): Promise<number> {
  const { cwd, stdout } = terminal;
  const prompts = promptsFor(terminal);
  const findProblem = (link: string): string | undefined =>
    link === "" || existsSync(resolve(cwd, splitLink(link, cwd).file)) ? undefined : `There is no file ${link}.`;

  const question = "Which runbook recovers from this disaster? Leave it empty to start a new one.";
  const link = await prompts?.askUntilValid(question, "", findProblem);
  if (link) return initDrill(link, flags, terminal, runDrill);

  const file = join("runbooks", `${fault.replaceAll(/[^\w-]/g, "")}.md`);
  const path = resolve(cwd, file);
  if (existsSync(path)) return initDrill(file, flags, terminal, runDrill);

  new Project(cwd, []).write(path, readTemplate("outline.md").replace("__FAULT__", parse(file).name));
  try {
    // An outline has no command that could take a backup, or need one.
    return await initDrill(file, { ...(!prompts && { backup: "none" }), ...flags }, terminal, runDrill);
  } finally {
    const hasDrill = existsSync(defaultPlanPath(path));
    const nextStep = `Write your steps into ${file}, and run: ${PROGRAM} init ${file}`;

    if (hasDrill) stdout.write(`\n${nextStep}\n`);
    else rmSync(path);
  }
}

async function initDrill(
  link: string,
  { ci, data, name: givenName, section = [], shards, size, ...flags }: InitFlags,
  terminal: Terminal,
  runDrill: RunDrill,
): Promise<number> {
  const { cwd } = terminal;
  const { file, headings } = splitLink(link, cwd);
  const project = new Project(cwd, [file, flags.backup, flags.install, flags.inventory]);
  const page = loadOutline(file, readRunbookText(file, project), cwd);

  const prompts = promptsFor(terminal);
  const savingPrompts = prompts && (await withSavedAnswers(prompts, link, terminal));
  const runbook = await selectProcedure(page, [...headings, ...section], { project, terminal, prompts: savingPrompts });
  if (runbook === undefined) return EXIT_OPEN_QUESTIONS;

  const existing = await findExistingDrill(runbook, givenName, project);
  if (existing !== null && Object.keys(flags).length > 0) await refuseToChooseAgain(existing, project, prompts);

  const choice = existing === null ? await chooseDrill(runbook, flags, project, terminal, savingPrompts) : undefined;
  if (existing === null && choice === undefined) return EXIT_OPEN_QUESTIONS;

  const interview = new Interview(terminal, savingPrompts);
  const name = existing?.id ?? givenName ?? (await chooseName(titlesOf(runbook), cwd, interview));
  const scenarioDir = existing === null ? folderOfDrill(name, project) : dirname(existing.file);
  const context = { project, terminal, scenarioDir, prompts };

  addProjectFiles(context);
  addDrill(runbook, choice, context);
  savingPrompts?.forget();

  const exitCode = await completeDrill(runbook, choice, givenName, context);
  if (exitCode === exitCodeOf("interrupted")) return exitCode;

  if (ci !== undefined) await addCiJob(ci, { data, shards, size }, context);

  const isReady = exitCode === 0 && todosIn(join(context.scenarioDir, "drill.ts"), cwd).length === 0;
  const runsNow = isReady && (await prompts?.confirm("Run the drill now? With --debug, it pauses if a step fails."));
  return runsNow ? runDrill(name) : 0;
}

const DEFAULT_CONFIG = { scenarios: "drills", builtIn: true };

/** @throws DrillError `usage` if it is outside the project. */
function folderOfDrill(name: string, project: Project): string {
  const { scenarios } = readProjectConfig(project.cwd) ?? DEFAULT_CONFIG;
  const folder = resolve(project.cwd, scenarios, name);

  project.locate(folder);
  return folder;
}

function addProjectFiles(context: Context): void {
  const { cwd } = context.project;
  const config = readProjectConfig(cwd) ?? DEFAULT_CONFIG;

  addFile(join(cwd, CONFIG_FILE), `${JSON.stringify(config, null, 2)}\n`, context);
  addFile(join(cwd, ".gitignore"), "node_modules/\nreports/\ndrill-history/\nshards/\n", context);
}

/**
 * The drill with which the user continues. Null if `init` creates one.
 * @throws DrillError `usage` if a new drill cannot have the given name.
 */
async function findExistingDrill(
  { file, ownPlan = file }: Procedure,
  givenName: string | undefined,
  project: Project,
): Promise<CatalogueEntry | null> {
  const drillsDir = projectDrillsDir(project.cwd);
  project.locate(drillsDir);
  if (givenName === undefined) return findOwnDrill(ownPlan, project);

  const named = listScenariosIn(drillsDir).find(({ id }) => id === givenName);
  if (named !== undefined && (await drillUsesRunbook(named, resolve(project.cwd, ownPlan)))) return named;

  const problem = describeNameProblem(givenName, project.cwd);
  if (problem !== undefined) throw badInput(`--name: ${problem}`);
  return null;
}

/** In a terminal, the user may only be repeating a command that was interrupted, and can go on. */
async function refuseToChooseAgain(
  { file }: CatalogueEntry,
  project: Project,
  prompts: Prompts | undefined,
): Promise<void> {
  const refusal = `${project.nameOf(dirname(file))} has a drill already. To choose again, delete it and the runbook's plan. To add another drill, pass --name.`;
  const continues = await prompts?.confirm(`${printable(refusal)} Continue with that drill, and ignore the options?`);
  if (continues !== true) throw badInput(refusal);
}

interface Context {
  readonly project: Project;
  readonly terminal: Terminal;
  /** Undefined if nobody sits at the terminal. */
  readonly prompts: Prompts | undefined;
  /** The folder of the new drill. */
  readonly scenarioDir: string;
}

/** A runbook, or some sections of it. */
interface Procedure extends OutlinedRunbook {
  readonly sections?: readonly Section[];
  /** Set if the page has a plan for something else. The drill then names this one in place of the page. */
  readonly ownPlan?: string;
}

/** @returns undefined if the sections stay open. */
async function selectProcedure(
  page: OutlinedRunbook,
  givenHeadings: readonly string[],
  { project, prompts, terminal }: Omit<Context, "scenarioDir">,
): Promise<Procedure | undefined> {
  const isSettled = page.code !== undefined || existsSync(resolve(terminal.cwd, defaultPlanPath(page.file)));
  if (givenHeadings.length === 0 && isSettled) return page;

  const interview = new Interview(terminal, prompts);
  const headings = givenHeadings.length > 0 ? givenHeadings : await chooseHeadings(page, interview);
  if (headings === undefined) {
    interview.say("", "Nothing was written. Pass some of the sections above, or run init in an interactive terminal.");
    return undefined;
  }

  const sections = findSections(page, headings);
  if (sections === undefined) return page;
  if (!hasOtherPlan(page, sections, project)) return { ...page, sections };

  const { dir, name } = parse(page.file);
  const anchors = sections.map(({ anchor }) => anchor).join(".");
  return { ...page, sections, ownPlan: join(dir, `${name}.${anchors}.plan.yaml`) };
}

/** What the drill may be named after, the best first. */
function titlesOf({ code, file, ownPlan, sections = [] }: Procedure): readonly string[] {
  if (ownPlan !== undefined) return [basename(ownPlan, ".plan.yaml"), sections.map(({ anchor }) => anchor).join(" ")];

  const { name } = parse(file);
  const isMainOfRole = code !== undefined && isRole(code) && name === "main";
  return [isMainOfRole ? basename(dirname(dirname(code.path))) : name];
}

function addFile(path: string, content: string, { project, terminal }: Context): void {
  const exists = existsSync(path);
  if (!exists) project.write(path, content);
  terminal.stdout.write(`${exists ? "kept   " : "created"} ${printable(project.nameOf(path))}\n`);
}

/** @param choice undefined if the drill exists. */
function addDrill({ code, file, ownPlan }: Procedure, choice: DrillChoice | undefined, context: Context): void {
  const { project, scenarioDir, terminal } = context;

  const pathFromDrill = (path: string): string => relative(scenarioDir, resolve(terminal.cwd, path));
  const drillModule = choice && renderDrillModule(ownPlan ?? file, choice, pathFromDrill);
  addFile(join(scenarioDir, "drill.ts"), drillModule ?? "", context);

  if (code === undefined) {
    const planFile = ownPlan ?? defaultPlanPath(file);
    addFile(resolve(terminal.cwd, planFile), emptyPlanFor(file, planFile, project), context);

    const guide = docsPath("skills/drillbook-plan/SKILL.md");
    terminal.stdout.write(`\nA guide to filling in the plan, for you or your coding assistant: ${guide}\n`);
  }
  terminal.stdout.write("\n");
}

/** Writes the skeleton of a Markdown runbook's plan, and lets the user fill it in. @returns the exit code of `read`. */
async function completeDrill(
  runbook: Procedure,
  choice: DrillChoice | undefined,
  givenName: string | undefined,
  context: Context,
): Promise<number> {
  const { project, prompts, scenarioDir, terminal } = context;
  const { code, file, ownPlan = file, sections } = runbook;

  const backup = isCode(choice?.backup) ? undefined : choice?.backup;
  const choices = { backup, sections };
  const continueCommand = continueCommandFor(runbook, givenName);

  // By itself, `read` takes the first drill that has this runbook.
  const isFirstDrill =
    givenName === undefined || dirname((await findOwnDrill(ownPlan, project))?.file ?? "") === scenarioDir;
  const drill = isFirstDrill ? {} : { drill: givenName };

  const write = code === undefined;
  return read({ file: ownPlan, ...drill, format: "text", write, choices, prompts, continueCommand }, terminal);
}

/** The page alone leads to its first plan. A further plan is found by its sections. */
function continueCommandFor({ file, ownPlan, sections = [] }: Procedure, givenName: string | undefined): string {
  const sectionFlags = ownPlan === undefined ? [] : sections.map(({ anchor }) => `--section=${anchor}`);
  const nameFlag = givenName === undefined ? [] : [`--name=${givenName}`];
  return `${PROGRAM} init ${shellJoin([file, ...sectionFlags, ...nameFlag])}`;
}

function addExample(context: Context): void {
  const { scenarioDir, terminal } = context;

  addFile(join(scenarioDir, "drill.ts"), readTemplate("drill.ts.txt"), context);
  addFile(join(scenarioDir, "runbook.md"), readTemplate("runbook.md"), context);

  const plan = `#${schemaComment("plan", scenarioDir)}\n${readTemplate("runbook.plan.yaml")}`;
  addFile(join(scenarioDir, "runbook.plan.yaml"), plan, context);
  terminal.stdout.write(`\nRun it: ${PROGRAM} run ${basename(scenarioDir)}\n`);
}

async function addCiJob(
  system: CiSystem,
  flags: DataFlags & { readonly shards: number | undefined },
  context: Context,
): Promise<void> {
  const { cwd, stdout } = context.terminal;
  const interview = new Interview(context.terminal, context.prompts);
  const { advice, files } = await renderCiJob(system, { ...flags, cwd, drillsDir: projectDrillsDir(cwd), interview });

  for (const { content, path } of files) addFile(path, content, context);
  stdout.write(`\n${advice.join("\n")}\n`);
}
