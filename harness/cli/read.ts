/** `read`: prints a runbook's plan, mistakes, open questions and unconfirmed text, without starting a cluster. */
import { existsSync } from "node:fs";
import { basename, dirname, relative, resolve } from "node:path";
import { pinnedVersions, type Platform } from "../cluster/index.ts";
import { badInput, exec, EXIT_USAGE, messageOf, PROGRAM, readTextFile, tryOr } from "../core/index.ts";
import { drillPlan, loadDrillCode, runEnvOf } from "../drill/index.ts";
import {
  acceptPlan,
  answerQuestions,
  draftPlan,
  lintMachines,
  whyNotDrillable,
  type Lint,
} from "../runbook/draft/index.ts";
import {
  defaultPlanPath,
  describeQuestion,
  download,
  formatAt,
  questionAsJson,
  topicOf,
  formatQuestion,
  NotCachedError,
  parsePlan,
  partsOf,
  passagesOf,
  formOf,
  loadCode,
  passageOf,
  readSource,
  resolvePlan,
  type Code,
  type Plan,
  type Row,
  type RunbookSource,
} from "../runbook/index.ts";
import { storeOf } from "../store/index.ts";
import { availableDrills, SCENARIOS_DIR, selectDrills, type CatalogueEntry } from "../runner/catalogue.ts";
import { drillUsesRunbook, loadDrill } from "../runner/load-scenario.ts";
import { Project, SAFE_GIT_OPTIONS } from "./project.ts";
import {
  diffItems,
  findMistakes,
  formatFinding,
  hasFindings,
  toAnnotations,
  toSarif,
  type Numbered,
} from "./read-findings.ts";
import { readScenarios } from "../runner/read-scenarios.ts";
import { printableJson, printableLines, writeText, type Terminal } from "./terminal.ts";
import { withinLimits } from "../runner/within-limits.ts";

export interface ReadArguments {
  readonly file: string;
  /** The path of an earlier version of the runbook, to compare with. */
  readonly old?: string;
  /** A git revision with an earlier version of the runbook and its plan. */
  readonly base?: string;
  readonly drill?: string;
  readonly format: "text" | "json" | "sarif" | "github";
  /** Exit with 1 if a lint finding has this level or a worse one. */
  readonly failOn?: Lint["level"];
  readonly write: boolean;
  readonly accept?: boolean;
  /** With `write`: asks a person, whose reply starts as the suggestion. */
  readonly ask?: ((question: string, suggestion: string) => Promise<string>) | undefined;
}

const EXIT_LINT_FINDINGS = 1;
const EXIT_OPEN_QUESTIONS = 3;

/** Prints the runbook's plan, lint findings and open questions. @returns the exit code; see `read --help`. */
export async function read(command: ReadArguments, terminal: Terminal): Promise<number> {
  const { cwd } = terminal;
  if (command.write && command.accept === true)
    throw badInput("Review what --write drafts before you confirm it with --accept.");

  const project = new Project(cwd, [command.file, command.old]);
  readRunbookText(command.file, project, true);
  if (command.old !== undefined) readRunbookText(command.old, project, true);

  const form = withinLimits(command.file, () => formOf(resolve(cwd, command.file)));
  const entry =
    command.drill === undefined ? await findOwnDrill(command.file, project) : await findDrill(command.drill, cwd);
  if (form !== null) return readCode(command, entry, project, terminal);

  let source = await loadRunbookSource(command.file, project);
  const drill = entry && (await loadDrill(entry));
  const env = drill && runEnvOf(drill, process.platform === "linux");
  const planOf = (version: RunbookSource): Plan =>
    withinLimits(version.file, () => (drill && env ? drillPlan(drill, version, env) : resolvePlan(version, null)));
  const save = (planText: string): void => {
    source = { ...source, ...parsePlan(source.planFile, planText) };
    project.write(source.planFile, planText);
  };
  const draft = (): string => withinLimits(source.file, () => draftPlan(source, basename(source.file), env, planOf));
  if (command.write) save(draft());
  for (let [asked, count] = [new Set<string>(), -1]; command.ask !== undefined && asked.size > count; save(draft())) {
    count = asked.size;
    save(await answerQuestions(source, planOf(source), asked, command.ask));
  }
  const hasPlan = source.planText !== null;
  // Without a plan, show what the draft would be.
  if (!hasPlan) source = { ...source, ...parsePlan(source.planFile, draft()) };
  const canAccept = hasPlan && planOf(source).questions.every((question) => topicOf(question) === "review");
  const confirmed = command.accept === true && canAccept ? planOf(source) : null;
  if (confirmed !== null) save(acceptPlan(source.planText ?? "", confirmed));
  const plan = planOf(source);
  const old = await loadOldSource(command, source, project);
  const changes =
    old && withinLimits(source.file, () => diffItems(contentOf(old, planOf(old)), contentOf(source, plan)));
  const version = pinnedStoreVersion(drill?.platform);
  const { checkedWith, findings: mistakes } = await findMistakes(source, version);
  const findings = [...mistakes, ...withinLimits(source.file, () => lintMachines(source, plan))];
  const { questions, unreviewed } = plan;
  const isOwnDrill = entry !== null && (await drillUsesRunbook(entry, resolve(cwd, command.file)));
  const name = command.drill ?? entry?.id;
  const again = `${PROGRAM} read ${command.file}${entry === null || isOwnDrill ? "" : ` --drill ${name}`}`;
  const isOpen = !hasPlan || questions.length + unreviewed.length > 0;
  const run = entry === null ? "" : ` Run it: ${PROGRAM} run ${name}${isOwnDrill ? "" : ` --runbook ${command.file}`}`;
  const nextStep =
    [
      [!hasPlan, `This is a guess: the runbook has no plan. To write it to ${source.planFile}: ${again} --write`],
      [!canAccept, `Answer in ${source.planFile}; --write adds what it lacks. Then: ${again} --accept`],
      [isOpen, `If the plan in ${source.planFile} does all that the text says, confirm it: ${again} --accept`],
    ].find(([applies]) => applies)?.[1] ?? `Nothing is open.${run}`;
  const paragraphs = [
    changes === null
      ? [source.file, ...table(plan.rows)]
      : changes.length === 0
        ? ["No command and no paragraph has changed."]
        : changes,
    [
      planSummary(plan, source),
      entry === null
        ? "Machines, paths and programs were not checked: name a drill with --drill."
        : `Checked against the drill ${entry.id}.`,
      checkedWith === null
        ? `Flags were not checked: etcd${version === undefined ? "" : ` ${version}`} is not installed yet. The first drill installs it.`
        : `Flags were checked against etcd ${checkedWith}.`,
    ],
    findings.map((finding) => formatFinding(source.file, finding)),
    (confirmed?.questions ?? []).map(
      (question) => `Confirmed: ${formatAt(question.line, describeQuestion(question, { withAdvice: false }), source)}`,
    ),
    unreviewed.length === 0
      ? []
      : [
          "Not confirmed. Does this text ask for a step?",
          ...unreviewed.map(({ line, text }) => `  ${formatAt(line, text, source)}`),
        ],
    questions.length === 0
      ? []
      : [`${questions.length} open:`, ...questions.map((question) => formatQuestion(question, source))],
    [nextStep],
  ];
  const json =
    command.format === "sarif"
      ? toSarif(source.file, findings)
      : { runbook: source.file, ...plan, questions: questions.map(questionAsJson), changes, findings, checkedWith };
  const text = paragraphs.flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n"))).join("\n\n");
  const open = [
    ...questions.map((question) => ({ line: question.line, message: describeQuestion(question) })),
    ...unreviewed.map(({ line }) => ({
      line,
      message: `Not confirmed. If this text asks for no further step: ${again} --accept`,
    })),
  ];
  const github = toAnnotations(
    source.file,
    findings,
    open.map(({ line, message }) => formatAt(line, message, source)),
  );
  await print(command, { text, github, json }, terminal);
  if (hasFindings(findings, command.failOn)) return EXIT_LINT_FINDINGS;
  // A runbook without a plan can be linted.
  if (!hasPlan) return command.failOn === undefined || command.accept === true ? EXIT_OPEN_QUESTIONS : 0;
  if (questions.some((question) => topicOf(question) === "mistake")) return EXIT_USAGE;
  return isOpen ? EXIT_OPEN_QUESTIONS : 0;
}

/** Code needs no plan: lists the commands that its text shows, their mistakes, and what the drill lacks. */
async function readCode(
  command: ReadArguments,
  entry: CatalogueEntry | null,
  project: Project,
  terminal: Terminal,
): Promise<number> {
  const { cwd } = terminal;
  const { file, format, old } = command;
  if (command.write || command.accept === true) throw badInput(`${file} is code, which runs as it is and has no plan.`);
  const drill = entry && (await loadDrill(entry));
  const code = withinLimits(file, () => loadCode(resolve(cwd, file), file, drill?.code));
  const places = { drillFile: entry?.file ?? "", formatPath: (path: string) => relative(cwd, path) };
  const env = drill && runEnvOf(drill, process.platform === "linux");
  const questions =
    drill && env ? withinLimits(file, () => loadDrillCode(drill, code.path, env, places)).questions : [];
  const passage = withinLimits(file, () => passageOf(code));
  const { checkedWith, findings } = await findMistakes(code, pinnedStoreVersion(drill?.platform), [passage]);
  const oldCode =
    old === undefined ? undefined : withinLimits(old, () => loadCode(resolve(cwd, old), old, drill?.code));
  const { changes, notCompared } = await compareCode(code, oldCode ?? command.base, project);
  const rows = passage.commands.map(({ line, text }) => ({ line, command: text }));
  const list = rows.map((row) => `${String(row.line).padStart(5)}  ${row.command.replaceAll("\n", "\n       ")}`);
  const flag = command.drill === undefined ? "" : ` --runbook ${file}`;
  const paragraphs = [
    changes === null ? [`${file} (${code.form})`, ...list] : changes.length === 0 ? ["Nothing has changed."] : changes,
    notCompared.map((name) => `Not compared: ${name} is outside the project, or git ignores it.`),
    findings.map((finding) => formatFinding(file, finding)),
    questions.length > 0
      ? [`${questions.length} open. Answer in ${relative(cwd, places.drillFile)}:`, ...questions]
      : [
          entry
            ? `Nothing is open. Run it: ${PROGRAM} run ${entry.id}${flag}`
            : "Machines and programs were not checked: name a drill with --drill.",
        ],
  ];
  const text = paragraphs.flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n"))).join("\n\n");
  const json =
    format === "sarif"
      ? toSarif(file, findings)
      : { runbook: file, rows, questions, changes, notCompared, findings, checkedWith };
  await print(command, { text, github: toAnnotations(file, findings, questions), json }, terminal);
  return hasFindings(findings, command.failOn) ? EXIT_LINT_FINDINGS : questions.length > 0 ? EXIT_OPEN_QUESTIONS : 0;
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
  const linesOf = (text: string): Numbered[] =>
    text.split("\n").map((line, index) => ({ line: index + 1, text: line }));
  return withinLimits(file, () => diffItems(linesOf(oldText), linesOf(newText)));
}

async function print(
  { format }: ReadArguments,
  output: { text: string; github: string; json: object },
  { stdout }: Terminal,
): Promise<void> {
  if (format === "github") await writeText(stdout, `${output.github}\n`);
  else if (format === "text") await writeText(stdout, `${printableLines(output.text)}\n`);
  else await writeText(stdout, `${printableJson(output.json)}\n`);
}

/** @throws DrillError `usage` if the file is unreadable, in another markup, or for a platform that Drillbook lacks. */
export function readRunbookText(file: string, project: Project, hasPlatform: boolean): string {
  if (!existsSync(resolve(project.cwd, file))) throw badInput(`There is no runbook ${file}.`);

  const text = project.read(file);
  const reason = whyNotDrillable(file, text, hasPlatform);
  if (reason !== undefined) throw badInput(`${file} ${reason}`);
  return text;
}

/** The project's first drill that follows the runbook. */
async function findOwnDrill(file: string, project: Project): Promise<CatalogueEntry | null> {
  const runbook = resolve(project.cwd, file);
  for (const entry of availableDrills(project.cwd)) {
    if (entry.file.startsWith(SCENARIOS_DIR) || !mayFollow(entry.file, runbook, project)) continue;
    if (await drillUsesRunbook(entry, runbook).catch(() => false)) return entry;
  }
  return null;
}

/** Whether a drill.ts lies beside the runbook, or quotes its path or its plan's. Loading it to ask would run it. */
function mayFollow(drillFile: string, runbook: string, project: Project): boolean {
  const text = tryOr(() => readTextFile(project.locate(drillFile)), undefined);
  if (text === undefined) return false;

  const folder = dirname(drillFile);
  if (folder === dirname(runbook)) return true;

  const quotedTexts = ['"', "'", "`"].flatMap((quote) => text.split(quote));
  return quotedTexts
    .map((quoted) => resolve(folder, quoted))
    .some((path) => path === runbook || path === defaultPlanPath(runbook) || defaultPlanPath(path) === runbook);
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

/** The content of each file in a git revision, or null where it has none. The first file decides the repository. */
async function textsAt(base: string, files: readonly string[], cwd: string): Promise<(string | null)[]> {
  const folder = dirname(resolve(cwd, files[0] ?? ""));
  const git = async (...args: string[]): Promise<string> => exec("git", [...SAFE_GIT_OPTIONS, "-C", folder, ...args]);
  await git("rev-parse", "--verify", "--end-of-options", `${base}^{commit}`).catch((error: unknown) => {
    throw badInput(`--base ${base} is no revision of this repository. Fetch it first. ${messageOf(error)}`);
  });
  const paths = files.map((file) => relative(folder, resolve(cwd, file)));
  return Promise.all(paths.map(async (path) => git("show", `${base}:./${path}`).catch(() => null)));
}

/** The paths below a folder that a git revision has, and the folder no longer has. */
async function deletedSince(base: string, folder: string): Promise<string[]> {
  const args = ["diff", "-z", "--name-only", "--no-renames", "--diff-filter=D", "--relative", "--end-of-options", base];
  return (await exec("git", [...SAFE_GIT_OPTIONS, "-C", folder, ...args, "--"]).catch(() => "")).split("\0");
}

async function findDrill(name: string, cwd: string): Promise<CatalogueEntry> {
  const [entry, secondMatch] = await selectDrills([name], {
    known: availableDrills(cwd),
    cwd,
    expandCases: true,
    loadDrills: readScenarios,
  });
  if (entry === undefined || secondMatch !== undefined)
    throw badInput(`--drill ${name} fits several drills. Name one, such as ${entry?.id}.`);
  return entry;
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

function machineLabelOf({ how, shells, on, part }: Row): string {
  const machine = [on ?? "?", ...shells.map((shell) => shell.replace(/^(\S+) .* /, "$1 "))].join(" > ");
  return how === "skipped" ? "skipped" : `${part === "preparation" ? "before: " : ""}${machine}`;
}

/** The command, with each departure from the text. */
function commandOf({ command, entry, how, quote }: Row): string {
  const marks = [
    quote !== undefined && `${how === "skipped" ? "" : "for "}"${quote}"`,
    ...(["parallel", "expect", "if", "timeout"] as const).map(
      (field) => entry[field] !== undefined && `${field}: ${entry[field]}`,
    ),
    entry.mayFail === true && "may fail",
    entry.readOnly === true && "read-only",
  ].filter(Boolean);
  return marks.length === 0 ? command : `${command}   [${marks.join("; ")}]`;
}

function table(rows: readonly Row[]): readonly string[] {
  const width = Math.max(7, ...rows.map((row) => machineLabelOf(row).length));
  const formatRow = (line: string, machine: string, command: string): string =>
    `${line.padStart(5)}  ${machine.padEnd(width)}  ${command.replaceAll("\n", `\n${" ".repeat(width + 9)}`)}`;
  return [
    formatRow("line", "machine", "command"),
    ...rows.map((row) => formatRow(String(row.line), machineLabelOf(row), commandOf(row))),
  ];
}

function planSummary({ rows }: Plan, { plan }: RunbookSource): string {
  const count = (status: Row["how"]): number => rows.filter((row) => row.how === status).length;
  const sections = Object.keys(plan.skip ?? {}).map((section) => `"${section}"`);
  return `Commands: ${count("as written")} as written, ${count("replaced")} from the plan, ${count("skipped")} skipped.${sections.length === 0 ? "" : ` Skipped sections: ${sections.join(", ")}.`}`;
}

/** The plan's commands with their machines, and all other text of the runbook. */
function contentOf({ file, text }: RunbookSource, { rows }: Plan): readonly Numbered[] {
  const running = new Set(rows.filter(({ isOwnText }) => isOwnText).map(({ line }) => line));
  const prose = passagesOf(text, file).flatMap((passage) => {
    const planned = passage.commands.filter(({ line }) => running.has(line));
    const rest = planned
      .reduce((block, command) => block.replace(command.text, ""), passage.text)
      .replaceAll(/\s+/g, " ")
      .trim();
    return /\p{L}/u.test(rest) ? [{ line: passage.line, text: `text: ${rest}` }] : [];
  });
  const commands = rows.map((row) => ({
    line: row.line,
    text: `${machineLabelOf(row)}: ${commandOf(row).replaceAll(/\s*\\\n\s*/g, " ")}`,
  }));
  return [...commands, ...prose];
}

function pinnedStoreVersion(platform: Platform | undefined): string | undefined {
  return platform && pinnedVersions(platform)[storeOf(platform).program];
}
