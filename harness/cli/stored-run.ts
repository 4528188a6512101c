/** `judge` and `report`: a stored run judged again, from its ledger alone. Needs no scenario, no program and no cluster. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { exitCodeOf, messageOf } from "../core/index.ts";
import { renderVerdict, runReport } from "../report/index.ts";
import { judgeStoredRun, writeAllReports, writeResult, type Judged } from "./conclude.ts";
import { printableLines, shownFolder, wantsColor, writeText, type Terminal } from "./terminal.ts";
import { storedRunFolder, storedSuiteFolder } from "./run-folder.ts";

/**
 * Judges a stored run or suite, writes result.json and prints the verdict. A read-only folder only causes a warning.
 * @returns the verdict's exit code.
 * @throws DrillError if the ledger is missing or unreadable.
 */
export async function judgeAgain(
  path: string,
  options: { readonly json: boolean },
  terminal: Terminal,
): Promise<number> {
  const suiteDir = storedSuiteFolder(path, terminal.cwd);
  if (suiteDir !== null) return (await import("./suite-folder.ts")).judgeSuiteAgain(suiteDir, options, terminal);
  const runDir = storedRunFolder(path, terminal.cwd);
  const judged = await judgeStoredRun(runDir);
  try {
    writeResult(runDir, judged);
  } catch (error) {
    terminal.stderr.write(`${printableLines(messageOf(error))}\nThe verdict stands; only the file is as it was.\n`);
  }
  await showVerdict(judged, runDir, options.json ? terminal.stderr : terminal.stdout, terminal);
  if (options.json) await writeText(terminal.stdout, judged.resultText);
  return exitCodeOf(judged.result.outcome);
}

/**
 * Writes the result and all reports of a stored run or suite again.
 * @returns 0 when they are written, whatever the verdict.
 * @throws DrillError when there is no ledger, it cannot be read, or the reports cannot be written.
 */
export async function reportAgain(path: string, terminal: Terminal): Promise<number> {
  const suiteDir = storedSuiteFolder(path, terminal.cwd);
  if (suiteDir !== null) return (await import("./suite-folder.ts")).reportSuiteAgain(suiteDir, terminal);
  const runDir = storedRunFolder(path, terminal.cwd);
  const judged = await judgeStoredRun(runDir);
  writeResult(runDir, judged);
  await writeAllReports(runDir, judged);
  await showVerdict(judged, runDir, terminal.stdout, terminal);
  return 0;
}

/** Shows the short verdict of a run. */
export async function showVerdict(
  { ledger, result }: Judged,
  runDir: string,
  stream: Terminal["stdout"],
  terminal: Terminal,
): Promise<void> {
  const reportFile = join(runDir, "report.html");
  const text = renderVerdict(runReport(ledger, result), {
    color: wantsColor(stream, terminal.environment),
    reportFile: existsSync(reportFile) ? shownFolder(reportFile, terminal.cwd) : null,
  });
  await writeText(stream, text.endsWith("\n") ? text : `${text}\n`);
}
