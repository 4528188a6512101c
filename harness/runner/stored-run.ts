/** `report`: judges stored runs and suites (groups of runs) by their ledgers, and writes their reports. */
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { badInput, didYouMean, DrillError, exitCodeOf, messageOf, type Outcome } from "../core/index.ts";
import {
  judge,
  judgeSuite,
  lostKeysText,
  parseSuite,
  serializeResult,
  serializeSuite,
  runRecord,
  type DrillResult,
  type SuiteResult,
  type RunRecord,
} from "../judge/index.ts";
import { ledgerDigest, readLedger, resolveLedgerFile, type Ledger, type LedgerEntry } from "../ledger/index.ts";
import { renderSuiteVerdict, renderVerdict, runReport, writeReports, writeSuiteReports } from "../report/index.ts";
import { pastRuns, readJsonOrNull } from "./past-runs.ts";
import {
  LEDGER_FILE,
  LOST_KEYS_FILE,
  makeRunFolder,
  RECORD_FILE,
  RESULT_FILE,
  SUITE_FILE,
  writeAtomically,
} from "./run-folder.ts";
import { printableLines, pathForDisplay, wantsColor, writeText, type Terminal } from "../cli/terminal.ts";

/** The flags of `drillbook report`. */
export interface ReportFlags {
  readonly allure: boolean;
  readonly json: boolean;
}

interface Reported {
  readonly outcome: Outcome;
  /** The content of result.json or suite.json. */
  readonly jsonText: string;
  /** Collected and not thrown, so that a read-only archive still gets its verdict. */
  readonly writeErrors: readonly unknown[];
}

/**
 * Judges a stored run or suite again, writes its result and reports, and prints the verdict.
 * @returns the verdict's exit code.
 * @throws DrillError if the ledger is missing or unreadable; after the verdict, if a report cannot be written.
 */
export async function reportCommand(path: string, { allure, json }: ReportFlags, terminal: Terminal): Promise<number> {
  const { folder, isSuite } = findRunOrSuite(path, terminal.cwd);
  const textTerminal = json ? { ...terminal, stdout: terminal.stderr } : terminal;

  const report = isSuite ? reportSuite : reportRun;
  const { jsonText, outcome, writeErrors } = await report(folder, textTerminal);
  if (json) await writeText(terminal.stdout, jsonText);

  if (writeErrors.length > 0) {
    const message = `${messageOf(writeErrors[0])}\nThe verdict is valid, but not all reports were written.`;
    throw new DrillError("environment", "report", message);
  }

  if (allure) {
    const { buildAllureSite } = await import("../cli/allure.ts");
    await buildAllureSite(folder, textTerminal);
  }

  return exitCodeOf(outcome);
}

async function reportRun(runDir: string, terminal: Terminal): Promise<Reported> {
  const writeErrors: unknown[] = [];
  const judgedRun = await judgeStoredRun(runDir);
  await writeRunFiles(runDir, judgedRun).catch((error: unknown) => writeErrors.push(error));

  await showVerdict(judgedRun, runDir, terminal.stdout, terminal);
  return { outcome: judgedRun.result.outcome, jsonText: judgedRun.resultText, writeErrors };
}

async function reportSuite(suiteDir: string, terminal: Terminal): Promise<Reported> {
  const writeErrors: unknown[] = [];
  const suite = await judgeStoredSuite(suiteDir, async (runDir, judgedRun) => {
    await writeRunFiles(runDir, judgedRun).catch((error: unknown) => writeErrors.push(error));
  });

  const jsonText = serializeSuite(suite);
  try {
    writeAtomically(join(suiteDir, SUITE_FILE), jsonText);
    await writeSuiteReports(suite, suiteDir, []);
  } catch (error) {
    writeErrors.push(error);
  }

  await writeText(terminal.stdout, suiteVerdictText(suite));
  return { outcome: suite.outcome, jsonText, writeErrors };
}

/**
 * Finds a stored run or suite (several runs with one verdict) by the path of its folder, ledger or suite.json.
 * @throws DrillError `usage` if there is none; `environment` if the folder is unreadable.
 */
export function findRunOrSuite(path: string, cwd: string): { readonly folder: string; readonly isSuite: boolean } {
  const fullPath = resolve(cwd, path);
  const folder = [LEDGER_FILE, SUITE_FILE].includes(basename(fullPath, ".gz")) ? dirname(fullPath) : fullPath;
  const isSuite = isFile(join(folder, SUITE_FILE));
  if (isSuite || isFile(resolveLedgerFile(join(folder, LEDGER_FILE)))) return { folder, isSuite };
  const reason = existsSync(folder) ? `it has no file ${LEDGER_FILE}` : "there is no such folder";
  const runIds = pastRuns(dirname(folder)).map(({ runId }) => runId);
  throw badInput(`${path} is not the folder of a run: ${reason}.${didYouMean(basename(folder), runIds)}`);
}

function isFile(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return false;
    throw new DrillError("environment", "find run", `Cannot read ${path}: ${messageOf(error)}`);
  }
}

/** Shows the short verdict of a run, and returns it. */
export async function showVerdict(
  { ledger, result }: JudgedRun,
  runDir: string,
  stream: Terminal["stdout"],
  terminal: Terminal,
): Promise<string> {
  const reportFile = join(runDir, "report.html");
  const text = renderVerdict(runReport(ledger, result), {
    color: wantsColor(stream, terminal.environment),
    reportFile: existsSync(reportFile) ? pathForDisplay(reportFile, terminal.cwd) : null,
  });
  await writeText(stream, text.endsWith("\n") ? text : `${text}\n`);
  return text;
}

/** A run's ledger, and the result (verdict and measurements) computed from it. */
export interface JudgedRun {
  readonly ledger: Ledger;
  readonly result: DrillResult;
  /** The content of result.json, byte for byte. */
  readonly resultText: string;
}

/**
 * Judges a run's ledger, plus any entries that could not be appended (e.g. on a full disk). Writes nothing.
 * @throws DrillError `environment` or `usage` when the ledger cannot be read; the message names the line.
 */
export async function judgeRun(runDir: string, unwrittenEntries: readonly LedgerEntry[] = []): Promise<JudgedRun> {
  const file = join(runDir, LEDGER_FILE);
  const storedLedger = await readLedger(file);
  const ledger = { ...storedLedger, entries: [...storedLedger.entries, ...unwrittenEntries] };
  const result = judge(ledger, await ledgerDigest(file));
  return { ledger, result, resultText: serializeResult(result) };
}

/**
 * Judges a stored run again.
 * @throws DrillError `environment` if the ledger was changed after the run, and any error of `judgeRun`.
 */
export async function judgeStoredRun(runDir: string): Promise<JudgedRun> {
  await assertLedgerUnchanged(runDir);
  return judgeRun(runDir);
}

/** Checks the ledger against the digest in result.json. @throws DrillError `environment` if they differ. */
export async function assertLedgerUnchanged(runDir: string): Promise<void> {
  const file = resolveLedgerFile(join(runDir, LEDGER_FILE));
  // There is no digest if result.json is unreadable or too old to have one.
  const sha256 = readJsonOrNull<DrillResult>(join(runDir, RESULT_FILE))?.ledgerSha256 ?? null;
  if (sha256 === null || !existsSync(file) || (await ledgerDigest(file).catch(() => "unreadable")) === sha256) return;
  const message = `${file} was changed after the run: its SHA-256 is not the one in ${RESULT_FILE} (${sha256}). It proves nothing and is not judged; put the original back.`;
  throw new DrillError("environment", "judge", message);
}

/**
 * Writes result.json, record.json and, if keys were lost, lost-keys.txt. Skips unchanged files.
 * @throws DrillError `environment` if writing fails.
 */
function writeResult(runDir: string, { ledger, result, resultText }: JudgedRun): void {
  const lostKeysFileText = lostKeysText(ledger);
  writeIfChanged(join(runDir, RESULT_FILE), resultText);
  writeIfChanged(join(runDir, RECORD_FILE), `${JSON.stringify(runRecord(result, ledger), null, 2)}\n`);
  if (lostKeysFileText === "") rmSync(join(runDir, LOST_KEYS_FILE), { force: true });
  else writeIfChanged(join(runDir, LOST_KEYS_FILE), lostKeysFileText);
}

/** Writes the result and all report formats. @throws file system errors. */
export async function writeRunFiles(runDir: string, judgedRun: JudgedRun): Promise<void> {
  writeResult(runDir, judgedRun);
  await writeReports({ ledger: judgedRun.ledger, result: judgedRun.result, runDir });
}

function writeIfChanged(file: string, text: string): void {
  if (!existsSync(file) || readFileSync(file, "utf8") !== text) writeAtomically(file, text);
}

/**
 * Prints the combined verdict of several runs (a suite) and writes its files next to them. A write error only warns.
 * @param shardSuiteIds the suite ids of the shards that were merged into this suite.
 * @returns the content of suite.json.
 */
export async function printAndWriteSuite(
  suite: SuiteResult,
  outDir: string,
  stream: Terminal["stdout"],
  terminal: Terminal,
  shardSuiteIds: readonly string[] = [],
): Promise<string> {
  const jsonText = serializeSuite(suite);
  await writeText(stream, suiteVerdictText(suite));
  try {
    const { runDir } = makeRunFolder(outDir, suite.suiteId);
    writeAtomically(join(runDir, SUITE_FILE), jsonText);
    await writeSuiteReports(suite, runDir, shardSuiteIds);
    await writeText(stream, `  report  ${pathForDisplay(join(runDir, "report.html"), terminal.cwd)}\n`);
  } catch (error) {
    terminal.stderr.write(`drillbook: ${printableLines(messageOf(error))}\nThe verdicts are still valid.\n`);
  }
  return jsonText;
}

function suiteVerdictText(suite: SuiteResult): string {
  return `\n${printableLines(renderSuiteVerdict(suite))}\n`;
}

/** Judges a stored suite (several runs with one verdict) again from the ledgers of its runs. */
async function judgeStoredSuite(suiteDir: string, onRunJudged: typeof writeRunFiles): Promise<SuiteResult> {
  const storedSuite = readSuite(join(suiteDir, SUITE_FILE));
  const runs: RunRecord[] = [];
  let previousResult: DrillResult | null = null;
  for (const run of storedSuite.drills.flatMap((drill) => drill.runs)) {
    if (run.runId === null) {
      runs.push(run);
      continue;
    }
    const runDir = join(dirname(suiteDir), run.runId);
    const judgedRun = await judgeStoredRun(runDir);
    const { result } = judgedRun;
    if (result.runId !== run.runId)
      throw new DrillError("environment", "judge", `${runDir} holds the ledger of another run, ${result.runId}.`);
    await onRunJudged(runDir, judgedRun);
    runs.push(runRecord(result, { ...run, header: judgedRun.ledger.header, before: previousResult }));
    previousResult = result;
  }
  return judgeSuite(storedSuite, runs);
}

/** Reads a suite.json. @throws DrillError `usage` if it is damaged. */
export function readSuite(file: string): SuiteResult {
  try {
    return parseSuite(readFileSync(file, "utf8"));
  } catch (error) {
    throw badInput(`${file} cannot be read: ${messageOf(error)}`);
  }
}
