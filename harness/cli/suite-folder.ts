/** Writes, re-judges and merges suites on disk. */
import { cpSync, existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { DrillError, exitCodeOf, messageOf } from "../core/index.ts";
import {
  judgeSuite,
  parseSuite,
  serializeSuite,
  suiteRun,
  type DrillResult,
  type SuiteResult,
  type SuiteRun,
} from "../integrity/index.ts";
import { renderSuiteVerdict, writeSuiteReports } from "../report/index.ts";
import { judgeStoredRun, refuseChanged, writeAllReports, writeResult, type Judged } from "./conclude.ts";
import { printableLines, shownFolder, writeText, type Terminal } from "./terminal.ts";
import { makeRunFolder, SUITE_FILE, writeAtomically } from "./run-folder.ts";
import { newSuiteId } from "./run-id.ts";

/**
 * Prints a suite's verdict and writes its files next to its runs. A write error only causes a warning.
 * @param parts names of the suites that it was made of.
 * @returns the content of suite.json.
 */
export async function showSuite(
  suite: SuiteResult,
  outDir: string,
  shown: Terminal["stdout"],
  terminal: Terminal,
  parts: readonly string[] = [],
): Promise<string> {
  const document = serializeSuite(suite);
  await writeText(shown, verdictText(suite));
  try {
    const { runDir } = makeRunFolder(outDir, suite.suiteId);
    writeAtomically(join(runDir, SUITE_FILE), document);
    await writeSuiteReports(suite, runDir, parts);
    await writeText(shown, `  report  ${shownFolder(join(runDir, "report.html"), terminal.cwd)}\n`);
  } catch (error) {
    terminal.stderr.write(`drillbook: ${printableLines(messageOf(error))}\nThe verdicts of the drills stand.\n`);
  }
  return document;
}

function verdictText(suite: SuiteResult): string {
  return `\n${printableLines(renderSuiteVerdict(suite))}\n`;
}

/**
 * Re-judges a stored suite from its ledgers, writes suite.json if possible and prints the verdict.
 * @returns the verdict's exit code.
 * @throws DrillError if a run is missing, modified or unreadable.
 */
export async function judgeSuiteAgain(
  suiteDir: string,
  { json }: { readonly json: boolean },
  terminal: Terminal,
): Promise<number> {
  const suite = await judgeStored(suiteDir, () => undefined);
  const document = serializeSuite(suite);
  await writeText(json ? terminal.stderr : terminal.stdout, verdictText(suite));
  try {
    writeAtomically(join(suiteDir, SUITE_FILE), document);
  } catch (error) {
    terminal.stderr.write(`${printableLines(messageOf(error))}\nThe verdict stands; only the file is as it was.\n`);
  }
  if (json) await writeText(terminal.stdout, document);
  return exitCodeOf(suite.outcome);
}

/**
 * The same, and writes all reports of the suite and of its runs.
 * @returns 0 when they are written, whatever the verdict.
 * @throws DrillError as `judgeSuiteAgain`, or when they cannot be written.
 */
export async function reportSuiteAgain(suiteDir: string, terminal: Terminal): Promise<number> {
  const suite = await judgeStored(suiteDir, async (runDir, judged) => {
    writeResult(runDir, judged);
    await writeAllReports(runDir, judged);
  });
  writeAtomically(join(suiteDir, SUITE_FILE), serializeSuite(suite));
  await writeSuiteReports(suite, suiteDir, []);
  await writeText(terminal.stdout, verdictText(suite));
  return 0;
}

async function judgeStored(
  suiteDir: string,
  withRun: (runDir: string, judged: Judged) => Promise<void> | undefined,
): Promise<SuiteResult> {
  const stored = readSuite(join(suiteDir, SUITE_FILE));
  const runs: SuiteRun[] = [];
  let before: DrillResult | null = null;
  for (const run of stored.drills.flatMap((drill) => drill.runs)) {
    if (run.runId === null) {
      runs.push(run);
      continue;
    }
    const runDir = join(dirname(suiteDir), run.runId);
    const judged = await judgeStoredRun(runDir);
    const { result } = judged;
    if (result.runId !== run.runId)
      throw new DrillError("environment", "judge", `${runDir} holds the ledger of another run, ${result.runId}.`);
    await withRun(runDir, judged);
    runs.push(suiteRun(result, { ...run, before }));
    before = result;
  }
  return judgeSuite(stored, runs);
}

/**
 * `merge`: copies the runs of all folders into `out` and judges them together.
 * @returns the exit code of the verdict; a shard that is missing leaves it inconclusive.
 * @throws DrillError `usage` when the folders do not hold one suite each, of one whole, and `environment` when the ledger of a run was changed;
 * then nothing is written.
 */
export async function merge(
  { folders, out }: { readonly folders: readonly string[]; readonly out: string },
  terminal: Terminal,
): Promise<number> {
  const places = folders.map((folder) => resolve(terminal.cwd, folder));
  const parts = places.map((path, index) => partIn(path, folders[index] ?? path));
  const [first] = parts;
  if (first === undefined) throw usage("No folder was given.");
  const wholes = parts.map(({ asked }) => JSON.stringify({ ...asked, shard: asked.shard?.of }));
  const shards = parts.map(({ asked }) => asked.shard?.index);
  if (new Set(wholes).size > 1 || new Set(shards).size < parts.length)
    throw usage("These are not the parts of one whole: expected the same drills and options, and each shard once.");
  for (const path of places) for (const name of readdirSync(path)) await refuseChanged(join(path, name));
  const outDir = resolve(terminal.cwd, out);
  for (const path of places) if (path !== outDir) copyRuns(path, outDir);
  const suite = judgeSuite(
    {
      ...first,
      suiteId: newSuiteId(),
      interrupted: parts.some(({ interrupted }) => interrupted),
      asked: { ...first.asked, shard: null },
    },
    parts.flatMap(({ drills }) => drills.flatMap(({ runs }) => runs)),
  );
  const names = parts.map(({ suiteId }) => suiteId);
  await showSuite(suite, outDir, terminal.stdout, terminal, names);
  return exitCodeOf(suite.outcome);
}

function partIn(path: string, folder: string): SuiteResult {
  const names = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true ? readdirSync(path) : [];
  const suites = names.filter((name) => existsSync(join(path, name, SUITE_FILE)));
  const [name, ...more] = suites;
  if (name !== undefined && more.length === 0) return readSuite(join(path, name, SUITE_FILE));
  const seen = name === undefined ? "no suite" : `${suites.length} suites (${suites.join(", ")})`;
  throw usage(`${folder} holds ${seen}: expected the folder that --out of one sharded \`run\` wrote into.`);
}

function readSuite(file: string): SuiteResult {
  try {
    return parseSuite(readFileSync(file, "utf8"));
  } catch (error) {
    throw usage(`${file} cannot be read: ${messageOf(error)}`);
  }
}

/** Run ids are unique across shards, so nothing is overwritten. */
function copyRuns(from: string, to: string): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const { name } = entry;
    if (!entry.isDirectory()) continue;
    if (existsSync(join(to, name))) throw usage(`${join(to, name)} is there already: give an --out of its own.`);
    cpSync(join(from, name), makeRunFolder(to, name).runDir, { recursive: true });
  }
}

function usage(message: string): DrillError {
  return new DrillError("usage", "suite", message);
}
