/** `read`: prints a runbook's plan, open questions and lint findings without starting a cluster. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, relative, resolve } from "node:path";
import { diff } from "node:util";
import { Document, isScalar, parseDocument } from "yaml";
import { badInput, EXIT_USAGE, PROGRAM } from "../core/index.ts";
import { fetchHelpTexts, drillPlan, runEnvOf } from "../drill/index.ts";
import { checkCommands } from "../measure/index.ts";
import {
  defaultBindingPath,
  download,
  findEtcdCalls,
  resolvePlan,
  formatQuestion,
  lint,
  machineNames,
  NotCachedError,
  passagesOf,
  readCommands,
  readSource,
  UNANSWERED,
  type Lint,
  type Plan,
  type Row,
  type RunEnv,
  type RunbookSource,
} from "../runbook/index.ts";
import { STORES } from "../store/index.ts";
import { installedPrograms } from "../tools/index.ts";
import { availableDrills, selectDrills, type CatalogueEntry } from "./catalogue.ts";
import { drillUsesRunbook, loadDrill } from "./load-scenario.ts";
import { readScenarios } from "./read-scenarios.ts";
import { printableLines, writeText, type Terminal } from "./terminal.ts";

export interface ReadArguments {
  readonly file: string;
  /** The path of an earlier version of the runbook, whose plan is compared with the current plan. */
  readonly old?: string;
  readonly drill?: string;
  readonly format: "text" | "json" | "sarif";
  /** Exit with 1 if a lint finding has this level or a worse one. Open questions then do not cause exit code 3. */
  readonly failOn?: Lint["level"];
  readonly write: boolean;
}

const EXIT_LINT_FINDINGS = 1;
const EXIT_OPEN_QUESTIONS = 3;

/** Prints the runbook's plan, lint findings and open questions. @returns the exit code; see `read --help`. */
export async function read(command: ReadArguments, terminal: Terminal): Promise<number> {
  const { cwd } = terminal;
  const entry = command.drill === undefined ? null : await findDrill(command.drill, cwd);
  const drill = entry && (await loadDrill(entry));
  const env = drill && runEnvOf(drill, process.platform === "linux");
  const planOfSource = (version: RunbookSource): Plan =>
    drill && env ? drillPlan(drill, version, env) : resolvePlan(version, null);
  const initialSource = await loadRunbookSource(command.file, cwd);
  const questionsWithSuggestion = command.write
    ? planOfSource(initialSource).questions.filter(({ suggestion }) => suggestion !== undefined)
    : [];
  const draftPath = command.write ? writeBindingDraft(initialSource, questionsWithSuggestion, env, cwd) : null;
  const source = draftPath === null ? initialSource : await loadRunbookSource(command.file, cwd);
  const plan = planOfSource(source);
  // Write the open questions last, because the suggested answers can settle them or raise new ones.
  if (draftPath !== null) writeBindingDraft(source, plan.questions, env, cwd);
  const suggestionLines = questionsWithSuggestion.map(
    ({ answer = [], suggestion }) =>
      `  ${answer.join(": ")} -> ${[suggestion].flat().join("\n").replaceAll("\n", "\n      ")}`,
  );
  const oldSource = command.old === undefined ? null : await loadRunbookSource(command.old, cwd);
  // If the old version has no binding file (e.g. it was exported from git), use the current binding.
  const changes =
    oldSource &&
    diffPlans(planOfSource(oldSource.bindingFile === null ? { ...source, text: oldSource.text } : oldSource), plan);
  const { checkedWith: etcdVersion, unknown } = await findUnknownEtcdCommands(source);
  const findings = [...lint(source.text, source.file), ...unknown].sort((a, b) => a.line - b.line);

  const { questions } = plan;
  const drillFlag = command.drill === undefined ? "" : ` --drill ${command.drill}`;
  const runbookFlag =
    entry && (await drillUsesRunbook(entry, resolve(cwd, command.file))) ? "" : ` --runbook ${command.file}`;
  const nextStepHint =
    questions.length === 0
      ? `Nothing is open.${entry === null ? "" : ` Run it: ${PROGRAM} run ${command.drill}${runbookFlag}`}`
      : draftPath === null
        ? `To draft the answers: ${PROGRAM} read ${command.file}${drillFlag} --write`
        : `Check the answers in ${draftPath} and replace any "${UNANSWERED}", then: ${PROGRAM} read ${draftPath}${drillFlag}`;
  const paragraphs = [
    changes === null ? [source.file, ...table(plan.rows)] : changes.length === 0 ? ["The plan is unchanged."] : changes,
    [
      planSummary(plan),
      etcdVersion === null
        ? "Flags were not checked: etcd is not installed yet. The first drill installs it."
        : `Flags were checked against etcd ${etcdVersion}.`,
    ],
    findings.map(({ level, line, message, rule }) => `${source.file}:${line}: ${level}: ${message} [${rule}]`),
    suggestionLines.length === 0 ? [] : [`Answered for you in ${draftPath}; check these:`, ...suggestionLines],
    questions.length === 0
      ? []
      : [`${questions.length} open:`, ...questions.map((question) => formatQuestion(question, source))],
    [nextStepHint],
  ];
  const jsonOutput =
    command.format === "sarif"
      ? toSarif(source, findings)
      : { runbook: source.file, ...plan, changes, findings, checkedWith: etcdVersion };
  const text = paragraphs.flatMap((lines) => (lines.length === 0 ? [] : lines.join("\n"))).join("\n\n");
  await writeText(
    terminal.stdout,
    `${command.format === "text" ? printableLines(text) : JSON.stringify(jsonOutput, null, 2)}\n`,
  );

  if (command.failOn !== undefined && findings.some(({ level }) => level === "error" || command.failOn === "note"))
    return EXIT_LINT_FINDINGS;
  if (source.bindingFile !== null && questions.some(({ answer }) => answer === undefined)) return EXIT_USAGE;
  return command.failOn === undefined && questions.length > 0 ? EXIT_OPEN_QUESTIONS : 0;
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

async function findUnknownEtcdCommands({
  file,
  text,
}: RunbookSource): Promise<{ readonly checkedWith: string | null; readonly unknown: readonly Lint[] }> {
  const etcdPrograms = await installedPrograms("etcd");
  const { cliSyntax } = STORES.etcd;
  const commands = findEtcdCalls(text, file).flatMap((call) =>
    readCommands({ id: call.level, line: call.line, text: call.text }, cliSyntax),
  );
  const programs = Object.fromEntries(etcdPrograms.map(({ name, path }) => [name, path]));
  const helpEntries = await fetchHelpTexts({ commands, steps: 0 }, cliSyntax, programs, {
    nowMs: () => 0,
    signal: new AbortController().signal,
  });
  const unknownCommands = checkCommands(helpEntries).unknown.map(
    ({ command: { line, step }, text: message }): Lint => ({
      line,
      rule: "unknown-command",
      level: step === "note" ? "note" : "error",
      message: `${message}.`,
    }),
  );
  return { checkedWith: etcdPrograms[0]?.version ?? null, unknown: unknownCommands };
}

function machineLabelOf({ how, shells, on, part }: Row): string {
  const machine = [on ?? "?", ...shells.map((shell) => shell.replace(/^(\S+) .* /, "$1 "))].join(" > ");
  return how === "skipped" ? "skipped" : `${part === "preparation" ? "before: " : ""}${machine}`;
}

function table(rows: readonly Row[]): readonly string[] {
  const width = Math.max(7, ...rows.map((row) => machineLabelOf(row).length));
  const formatRow = (line: string, machine: string, command: string): string =>
    `${line.padStart(5)}  ${machine.padEnd(width)}  ${command.replaceAll("\n", `\n${" ".repeat(width + 9)}`)}`;
  const commandOf = ({ command, quote }: Row): string => (quote === undefined ? command : `${command}   <- "${quote}"`);
  return [
    formatRow("line", "machine", "command"),
    ...rows.map((row) => formatRow(String(row.line), machineLabelOf(row), commandOf(row))),
  ];
}

function planSummary({ unusedLines, rows, sampleLines }: Plan): string {
  const countRows = (status: Row["how"]): number => rows.filter((row) => row.how === status).length;
  const lines = sampleLines.length === 0 ? "" : ` (line ${sampleLines.join(", ")})`;
  return `Commands: ${countRows("as written")} as written, ${countRows("replaced")} replaced, ${countRows("skipped")} skipped. Other blocks: ${sampleLines.length} of output or settings${lines}, ${unusedLines.length} in sections that are not followed.`;
}

/** Lists the plan's removed (`-`) and added (`+`) commands. Ignores changed line numbers. */
function diffPlans(oldPlan: Plan, newPlan: Plan): readonly string[] {
  const comparableRowTexts = ({ rows }: Plan): string[] =>
    rows.map((row) => `${machineLabelOf(row)}: ${row.command.replaceAll(/\s*\\\n\s*/g, " ")}`);
  const [oldRows, newRows] = [[...oldPlan.rows], [...newPlan.rows]];
  if (oldRows.length + newRows.length === 0) return [];
  return diff(comparableRowTexts(oldPlan), comparableRowTexts(newPlan)).flatMap(([diffSign, key]) => {
    const [oldRow, newRow] = [diffSign >= 0 ? oldRows.shift() : null, diffSign <= 0 ? newRows.shift() : null];
    const sign = diffSign > 0 ? "-" : "+";
    return diffSign === 0 ? [] : `${sign} line ${(oldRow ?? newRow)?.line}, ${key.replaceAll("\n", `\n${sign}   `)}`;
  });
}

/** Converts lint findings to SARIF (https://docs.oasis-open.org/sarif/sarif/v2.1.0/). */
function toSarif({ file }: RunbookSource, findings: readonly Lint[]): object {
  const results = findings.map(({ level, line, message, rule }) => ({
    ruleId: rule,
    level,
    message: { text: message },
    locations: [{ physicalLocation: { artifactLocation: { uri: encodeURI(file) }, region: { startLine: line } } }],
  }));
  const rules = [...new Set(findings.map(({ rule }) => rule))].map((id) => ({ id }));
  return { version: "2.1.0", runs: [{ tool: { driver: { name: "Drillbook", rules } }, results }] };
}

/** Adds unanswered questions to the `.drill.yaml`, keeping existing answers and comments. Returns the file's path. */
function writeBindingDraft(
  { bindingFile, file, text }: RunbookSource,
  questions: Plan["questions"],
  env: RunEnv | null,
  cwd: string,
): string {
  const name = bindingFile ?? defaultBindingPath(file);
  const path = resolve(cwd, name);
  const bindingDraft: Document = existsSync(path)
    ? parseDocument(readFileSync(path, "utf8"), { schema: "failsafe" })
    : new Document({ runbook: basename(file) });
  if (!existsSync(path)) {
    const headings = new Set(passagesOf(text, file).flatMap((passage) => passage.headings));
    const hints = [
      ...(env === null ? [] : [`Machines: ${machineNames(env, "recovery").join(", ")}.`]),
      "Values may use each machine's variables: $N1_NAME, $SURVIVOR_ADDRESS, $REPLACEMENT_1_PEER_URL, $N2_CLIENT_URL.",
      "`on: MACHINE` answers for all blocks that name no machine.",
      "To leave a step out, put its quote and your reason under `skip:` instead of `do:`.",
      "To run some sections only, add `follow: [HEADING, ...]`. To run the backup before the fault, add `before: HEADING` and `promises: { rpo: 1h }`.",
      ...[...headings].map((heading) => `  ${heading}`),
    ];
    bindingDraft.commentBefore = hints.map((hint) => ` ${hint}`).join("\n");
  }
  for (const { answer, line, message, suggestion = UNANSWERED } of questions) {
    if (answer === undefined || bindingDraft.hasIn(answer)) continue;
    if (isScalar(bindingDraft.get(answer[0], true))) bindingDraft.delete(answer[0]);
    bindingDraft.setIn(
      answer,
      Object.assign(bindingDraft.createNode(suggestion), {
        comment: `${line === null ? "" : ` line ${line}:`} ${suggestion === UNANSWERED ? message : `suggested, because: ${message.replace(/\. (?:Say|List) .*/, ".")}`}`,
      }),
    );
  }
  writeFileSync(path, bindingDraft.toString({ lineWidth: 0 }));
  return name;
}
