/** Combines several runs' Allure results into one test per drill. Removes the originals, so none is counted twice. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestResult } from "allure-js-commons";
import { md5 } from "allure-js-commons/sdk/reporter";
import type { SuiteDrill, SuiteResult } from "../../judge/index.ts";
import { ALLURE_FOLDER, allureTestWithOutcome, OUTCOME_LABEL, writeAllure } from "../allure.ts";
import { OUTCOME_MEANING } from "../format.ts";
import { drillLabel, outcomeReasons } from "./describe.ts";

/**
 * Writes the combined results to `dir`, a sibling of the folders of the runs and shards.
 * @throws DrillError `environment` if writing fails.
 */
export function writeSuiteAllure({ drills }: SuiteResult, dir: string, shardFolders: readonly string[]): void {
  const shardAndRunFolders = [
    ...shardFolders,
    ...drills.flatMap(({ runs }) => runs.flatMap(({ runId }) => runId ?? [])),
  ];
  writeAllure(dir, (writer) => {
    const testsOfRuns = shardAndRunFolders.flatMap((name) => extractAllureResults(join(dirname(dir), name), dir));
    for (const drill of drills) writer.writeResult(allureTestOfDrill(drill, testsOfRuns));
  });
}

/** Returns the Allure tests in `fromDir`, moves their attachments to `toDir`, and deletes the original results. */
function extractAllureResults(fromDir: string, toDir: string): readonly TestResult[] {
  const sourceDir = join(fromDir, ALLURE_FOLDER);
  if (!existsSync(sourceDir)) return [];

  const targetDir = join(toDir, ALLURE_FOLDER);
  mkdirSync(targetDir, { recursive: true });

  const tests: TestResult[] = [];
  const files = readdirSync(sourceDir, { withFileTypes: true }).filter((entry) => entry.isFile());
  for (const { name } of files) {
    const path = join(sourceDir, name);
    if (name.endsWith("-result.json")) {
      tests.push(JSON.parse(readFileSync(path, "utf8")) as TestResult);
    } else {
      renameSync(path, join(targetDir, name));
    }
  }

  rmSync(sourceDir, { recursive: true });
  return tests;
}

/** Builds a drill's Allure test. If the drill has several runs, each run becomes a step of that test. */
function allureTestOfDrill(drill: SuiteDrill, testsOfRuns: readonly TestResult[]): TestResult {
  const { outcome, runs } = drill;
  const tests = runs.flatMap(({ runId }) => testsOfRuns.filter(({ uuid }) => runId !== null && uuid === md5(runId)));
  const [firstTest] = tests;
  const isSingleRun = tests.length === 1;
  const hasSameOutcome = firstTest?.labels.some(({ name, value }) => name === OUTCOME_LABEL && value === outcome);
  if (isSingleRun && firstTest !== undefined && hasSameOutcome) return firstTest;

  const name = drillLabel(drill);
  const verdict = allureTestWithOutcome({ id: runs[0]?.runId ?? name, name }, outcome, [
    OUTCOME_MEANING[outcome],
    ...outcomeReasons(drill),
  ]);
  if (firstTest === undefined) return verdict;

  const { attachments, parameters, steps } = firstTest;
  const labels = [...verdict.labels, ...firstTest.labels.filter((label) => label.name !== OUTCOME_LABEL)];
  const test = { ...firstTest, ...verdict, labels, parameters };
  return isSingleRun ? { ...test, attachments, steps } : { ...test, steps: tests };
}
