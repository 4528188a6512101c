/** `read`: prints a runbook's plan, mistakes, open questions and unconfirmed text, without starting a cluster. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, relative, resolve } from "node:path";
import { badInput, exec, EXIT_USAGE, messageOf, PROGRAM } from "../core/index.ts";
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
  download,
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
  type Plan,
  type Row,
  type RunbookSource,
} from "../runbook/index.ts";
import { availableDrills, SCENARIOS_DIR, selectDrills, type CatalogueEntry } from "./catalogue.ts";
import { drillUsesRunbook, loadDrill } from "./load-scenario.ts";
import {
  diffItems,
  findMistakes,
  formatFinding,
  hasFindings,
  toAnnotations,
  toSarif,
  type Numbered,
} from "./read-findings.ts";
import { readScenarios } from "./read-scenarios.ts";
import { printableLines, writeText, type Terminal } from "./terminal.ts";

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
  if (!command.file.endsWith(".plan.yaml")) refuseOtherForms(command.file, cwd, true);
  const entry =
    command.drill === undefined ? await findOwnDrill(command.file, cwd) : await findDrill(command.drill, cwd);
  if (formOf(resolve(cwd, command.file)) !== null) return readCode(command, entry, terminal);
  let source = await loadRunbookSource(command.file, cwd);
  const drill = entry && (await loadDrill(entry));
  const env = drill && runEnvOf(drill, process.platform === "linux");
  const planOf = (version: RunbookSource): Plan =>
    drill && env ? drillPlan(drill, version, env) : resolvePlan(version, null);
  const save = (planText: string): void => {
    source = { ...source, ...parsePlan(source.planFile, planText) };
    writeFileSync(resolve(cwd, source.planFile), planText);
  };
  const draft = (): string => draftPlan(source, basename(source.file), env, planOf);
  if (command.write) save(draft());
  for (let [asked, count] = [new Set<string>(), -1]; command.ask !== undefined && asked.size > count; save(draft())) {
    count = asked.size;
    save(await answerQuestions(source, planOf(source), asked, command.ask));
  }
  const hasPlan = source.planText !== null;
  // Without a plan, show what the draft would be.
  if (!hasPlan) source = { ...source, ...parsePlan(source.planFile, draft()) };
  const canAccept = hasPlan && planOf(source).questions.every(({ about }) => about === "review");
  const confirmed = command.accept === true && canAccept ? planOf(source) : null;
  if (confirmed !== null) save(acceptPlan(source.planText ?? "", confirmed));
  const plan = planOf(source);
  const old = await loadOldSource(command, source, cwd);
  const changes = old && diffItems(contentOf(old, planOf(old)), contentOf(source, plan));
  const version = drill?.system.versions["etcd"];
  const { checkedWith, findings: mistakes } = await findMistakes(source, version);
  const findings = [...mistakes, ...lintMachines(source, plan)];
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
      (question) =>
        `Confirmed:${formatQuestion({ ...question, message: question.message.replace(/ Confirm it.*/, "") }, source).slice(1)}`,
    ),
    unreviewed.length === 0
      ? []
      : [
          "Not confirmed. Does this text ask for a step?",
          ...unreviewed.map(({ line, text }) => formatQuestion({ line, message: text }, source)),
        ],
    questions.length === 0
      ? []
      : [`${questions.length} open:`, ...questions.map((question) => formatQuestion(question, source))],
    [nextStep],
  ];
  const json =
    command.format === "sarif"
      ? toSarif(source.file, findings)
      : { runbook: source.file, ...plan, changes, findings, checkedWith };
  const text = paragraphs.flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n"))).join("\n\n");
  const open = [
    ...questions,
    ...unreviewed.map(({ line }) => ({
      line,
      message: `Not confirmed. If this text asks for no further step: ${again} --accept`,
    })),
  ];
  const github = toAnnotations(
    source.file,
    findings,
    open.map((question) => formatQuestion(question, source)),
  );
  await print(command, { text, github, json }, terminal);
  if (hasFindings(findings, command.failOn)) return EXIT_LINT_FINDINGS;
  // A runbook without a plan can be linted.
  if (!hasPlan) return command.failOn === undefined || command.accept === true ? EXIT_OPEN_QUESTIONS : 0;
  if (questions.some(({ about }) => about === undefined)) return EXIT_USAGE;
  return isOpen ? EXIT_OPEN_QUESTIONS : 0;
}

/** Code needs no plan: lists the commands that its text shows, their mistakes, and what the drill lacks. */
async function readCode(command: ReadArguments, entry: CatalogueEntry | null, terminal: Terminal): Promise<number> {
  const { cwd } = terminal;
  const { base, file, format, old } = command;
  if (command.write || command.accept === true) throw badInput(`${file} is code, which runs as it is and has no plan.`);
  const drill = entry && (await loadDrill(entry));
  const code = loadCode(resolve(cwd, file), file, drill?.code);
  const places = { drillFile: entry?.file ?? "", formatPath: (path: string) => relative(cwd, path) };
  const env = drill && runEnvOf(drill, process.platform === "linux");
  const questions = drill && env ? loadDrillCode(drill, code.path, env, places).questions : [];
  const passage = passageOf(code);
  const { checkedWith, findings } = await findMistakes(code, drill?.system.versions["etcd"], [passage]);
  const oldCode = old === undefined ? null : loadCode(resolve(cwd, old), old, drill?.code);
  const oldParts = oldCode && partsOf(oldCode);
  const parts = partsOf(code, oldParts?.keys().toArray() ?? (base ? await deletedSince(base, code.root) : []));
  const [names, texts] = [[...parts.keys()], [code.text, ...parts.values()]];
  const oldTexts = oldCode
    ? [oldCode.text, ...names.map((name) => oldParts?.get(name))]
    : base && (await textsAt(base, [file, ...names.map((name) => resolve(code.root, name))], cwd));
  const linesOf = (text: string): Numbered[] =>
    text.split("\n").map((line, index) => ({ line: index + 1, text: line }));
  const changesOf = (text: string, index: number): readonly string[] => {
    const lines = diffItems(linesOf(oldTexts?.[index] ?? ""), linesOf(text));
    return index === 0 || lines.length === 0 ? lines : [`${names[index - 1]}:`, ...lines];
  };
  const changes = oldTexts ? texts.flatMap(changesOf) : null;
  const rows = passage.commands.map(({ line, text }) => ({ line, command: text }));
  const list = rows.map((row) => `${String(row.line).padStart(5)}  ${row.command.replaceAll("\n", "\n       ")}`);
  const flag = command.drill === undefined ? "" : ` --runbook ${file}`;
  const paragraphs = [
    changes === null ? [`${file} (${code.form})`, ...list] : changes.length === 0 ? ["Nothing has changed."] : changes,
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
    format === "sarif" ? toSarif(file, findings) : { runbook: file, rows, questions, changes, findings, checkedWith };
  await print(command, { text, github: toAnnotations(file, findings, questions), json }, terminal);
  return hasFindings(findings, command.failOn) ? EXIT_LINT_FINDINGS : questions.length > 0 ? EXIT_OPEN_QUESTIONS : 0;
}

async function print(
  { format }: ReadArguments,
  output: { text: string; github: string; json: object },
  { stdout }: Terminal,
): Promise<void> {
  const isText = format === "text" || format === "github";
  await writeText(stdout, `${isText ? printableLines(output[format]) : JSON.stringify(output.json, null, 2)}\n`);
}

/** @throws DrillError `usage` if the file is missing, is in another markup, or is for a platform that Drillbook lacks. */
export function refuseOtherForms(file: string, cwd: string, hasPlatform: boolean): void {
  if (!existsSync(resolve(cwd, file))) throw badInput(`There is no runbook ${file}.`);
  const reason = whyNotDrillable(file, readFileSync(resolve(cwd, file), "utf8"), hasPlatform);
  if (reason !== undefined) throw badInput(`${file} ${reason}`);
}

/** The project's first drill that follows the runbook. */
async function findOwnDrill(file: string, cwd: string): Promise<CatalogueEntry | null> {
  for (const entry of availableDrills(cwd).filter((known) => !known.file.startsWith(SCENARIOS_DIR)))
    if (await drillUsesRunbook(entry, resolve(cwd, file)).catch(() => false)) return entry;
  return null;
}

/** Loads the version to compare with. If it has no plan of its own, the current plan applies. */
async function loadOldSource(
  { base, old }: ReadArguments,
  source: RunbookSource,
  cwd: string,
): Promise<RunbookSource | null> {
  if (old !== undefined) {
    const version = await loadRunbookSource(old, cwd);
    return version.planText === null ? { ...source, text: version.text } : version;
  }
  if (base === undefined) return null;
  const [planText, text] = await textsAt(base, [source.planFile, source.file], cwd);
  return { ...source, text: text ?? "", ...(planText && parsePlan(source.planFile, planText)) };
}

/** The content of each file in a git revision, or null where it has none. The first file decides the repository. */
async function textsAt(base: string, files: readonly string[], cwd: string): Promise<(string | null)[]> {
  const folder = dirname(resolve(cwd, files[0] ?? ""));
  const git = async (...args: string[]): Promise<string> => exec("git", ["-C", folder, ...args]);
  await git("rev-parse", "--verify", "--end-of-options", `${base}^{commit}`).catch((error: unknown) => {
    throw badInput(`--base ${base} is no revision of this repository. Fetch it first. ${messageOf(error)}`);
  });
  const paths = files.map((file) => relative(folder, resolve(cwd, file)));
  return Promise.all(paths.map(async (path) => git("show", `${base}:./${path}`).catch(() => null)));
}

/** The paths below a folder that a git revision has, and the folder no longer has. */
async function deletedSince(base: string, folder: string): Promise<string[]> {
  const args = ["diff", "-z", "--name-only", "--no-renames", "--diff-filter=D", "--relative", "--end-of-options", base];
  return (await exec("git", ["-C", folder, ...args, "--"]).catch(() => "")).split("\0");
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

async function loadRunbookSource(file: string, cwd: string): Promise<RunbookSource> {
  try {
    return readSource(resolve(cwd, file), (path) => relative(cwd, path));
  } catch (error) {
    if (!(error instanceof NotCachedError)) throw error;
    await download(error.address);
    return loadRunbookSource(file, cwd);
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
