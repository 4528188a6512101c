/** Reads and writes suites: several runs with one verdict. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { z } from "zod";
import { badInput, DrillError, messageOf, printableLines } from "../../core/index.ts";
import {
  isReplaced,
  judgeSuite,
  parseSuite,
  serializeSuite,
  type DrillResult,
  type RunRecord,
  type SuiteResult,
} from "../../analysis/judge/index.ts";
import { renderSuiteVerdict, writeSuiteReports } from "../../analysis/report/index.ts";
import { formatIssues } from "../../ledger/index.ts";
import type { Events } from "../events.ts";
import type { Summary } from "../reporter.ts";
import { makeRunFolder, SUITE_FILE, writeAtomically } from "./run-folder.ts";
import { judgeStoredRun, type JudgedRun } from "./stored-run.ts";
import { recordOf } from "./record.ts";

/**
 * Writes a new suite's folder next to those of its runs. A write error only warns.
 * @param shardSuiteIds the suite ids of the shards that were merged into this suite.
 */
export async function saveSuite(
  suite: SuiteResult,
  outDir: string,
  warn: Events["warn"],
  shardSuiteIds: readonly string[] = [],
): Promise<NonNullable<Summary["suite"]>> {
  const verdict = suiteVerdictOf(suite);

  try {
    const { runDir } = makeRunFolder(outDir, suite.suiteId);
    await writeSuiteFiles(runDir, suite, shardSuiteIds);
    return { verdict, reportDir: runDir };
  } catch (error) {
    warn(`${messageOf(error)}\nThe verdicts are still valid.`);
    return { verdict, reportDir: undefined };
  }
}

/** Writes suite.json and all report formats. */
export async function writeSuiteFiles(
  suiteDir: string,
  suite: SuiteResult,
  shardSuiteIds: readonly string[] = [],
): Promise<void> {
  writeAtomically(join(suiteDir, SUITE_FILE), serializeSuite(suite));
  await writeSuiteReports(suite, suiteDir, shardSuiteIds);
}

export function suiteVerdictOf(suite: SuiteResult): string {
  return printableLines(renderSuiteVerdict(suite));
}

/** Judges a stored suite (several runs with one verdict) again from the ledgers of its runs. */
export async function judgeStoredSuite(
  suiteDir: string,
  onRunJudged: (runDir: string, run: JudgedRun) => Promise<void>,
): Promise<SuiteResult> {
  const storedSuite = readSuite(join(suiteDir, SUITE_FILE));
  const storedRuns = storedSuite.drills.flatMap((drill) => drill.runs);
  const runs: RunRecord[] = [];
  let previousResult: DrillResult | null = null;
  for (const run of storedRuns) {
    if (run.runId === null) {
      runs.push(run);
      continue;
    }

    const runDir = join(dirname(suiteDir), run.runId);
    const judgedRun = await judgeStoredRun(runDir);
    const { result } = judgedRun;
    if (result.runId !== run.runId) {
      throw new DrillError("environment", "judge", `${runDir} holds the ledger of another run, ${result.runId}.`);
    }

    await onRunJudged(runDir, judgedRun);
    runs.push(recordOf(judgedRun, { ...run, before: previousResult }));
    if (!isReplaced(run, storedRuns)) previousResult = result;
  }

  return judgeSuite(storedSuite, runs);
}

/** Reads a suite.json. @throws DrillError `usage` if it is damaged. */
export function readSuite(file: string): SuiteResult {
  try {
    return parseSuite(readFileSync(file, "utf8"));
  } catch (error) {
    const reason = error instanceof z.ZodError ? formatIssues(error) : messageOf(error);
    throw badInput(`${file} cannot be read: ${reason}. To report on one of its runs, pass that run's directory.`);
  }
}
