/** Writes a suite's Allure results, one test per drill. It moves the runs' results, or Allure would count them twice. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestResult } from "allure-js-commons";
import { md5 } from "allure-js-commons/sdk/reporter";
import type { SuiteDrill, SuiteResult } from "../../judge/index.ts";
import { ALLURE_FOLDER, allureVerdict, writeAllure } from "../allure.ts";
import { OUTCOME_MEANING } from "../format.ts";
import { nameOf, outcomeReasons } from "./suite.ts";

/**
 * Writes the results to the suite's folder, a sibling of its run and shard folders.
 * @throws DrillError `environment` if writing fails.
 */
export function writeSuiteAllure({ drills }: SuiteResult, dir: string, shardFolders: readonly string[]): void {
  const names = [...shardFolders, ...drills.flatMap(({ runs }) => runs.flatMap(({ runId }) => runId ?? []))];
  writeAllure(dir, (writer) => {
    const runTests = names.flatMap((name) => moveResults(join(dirname(dir), name), dir));
    for (const drill of drills) writer.writeResult(drillTest(drill, runTests));
  });
}

/** Moves the Allure attachments of a run or shard to the suite's folder, and returns its test results. */
function moveResults(fromDir: string, toDir: string): readonly TestResult[] {
  const [sourceDir, targetDir] = [join(fromDir, ALLURE_FOLDER), join(toDir, ALLURE_FOLDER)];
  if (!existsSync(sourceDir)) return [];
  mkdirSync(targetDir, { recursive: true });
  const files = readdirSync(sourceDir, { withFileTypes: true }).filter((entry) => entry.isFile());
  const tests = files.flatMap(({ name }) => {
    if (name.endsWith("-result.json")) return [JSON.parse(readFileSync(join(sourceDir, name), "utf8")) as TestResult];
    renameSync(join(sourceDir, name), join(targetDir, name));
    return [];
  });
  rmSync(sourceDir, { recursive: true });
  return tests;
}

/** A drill's Allure test. With several runs, each run is a step. */
function drillTest(drill: SuiteDrill, runTests: readonly TestResult[]): TestResult {
  const { outcome, runs } = drill;
  const tests = runs.flatMap(({ runId }) => runTests.filter(({ uuid }) => runId !== null && uuid === md5(runId)));
  const [firstTest] = tests;
  const isSingleRun = tests.length === 1;
  if (isSingleRun && firstTest?.statusDetails.message?.startsWith(`${outcome}:`) === true) return firstTest;
  const name = nameOf(drill);
  const verdict = allureVerdict({ id: runs[0]?.runId ?? name, name }, outcome, [
    OUTCOME_MEANING[outcome],
    ...outcomeReasons(drill),
  ]);
  if (firstTest === undefined) return verdict;
  const { attachments, labels, parameters, steps } = firstTest;
  return { ...firstTest, ...verdict, labels, parameters, ...(isSingleRun ? { attachments, steps } : { steps: tests }) };
}
