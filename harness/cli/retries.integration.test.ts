import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { parseSuite } from "../analysis/judge/index.ts";

const ONE_RETRY = ["--retries", "1"];
const CASES = [
  { drill: "is-starved", flags: [], runCount: 1, exitCode: 4 },
  { drill: "is-starved", flags: ["--retries", "2"], runCount: 3, exitCode: 4 },
  { drill: "never-starts", flags: ONE_RETRY, runCount: 2, exitCode: 3 },
  { drill: "is-never-healthy", flags: ONE_RETRY, runCount: 2, exitCode: 3 },
  { drill: "breaks-when-healthy", flags: ONE_RETRY, runCount: 2, exitCode: 3 },
  { drill: "fails", flags: ONE_RETRY, runCount: 1, exitCode: 1 },
  { drill: "is-a-recording", flags: ONE_RETRY, runCount: 1, exitCode: 4 },
  { drill: "is-starved-outside", flags: ONE_RETRY, runCount: 1, exitCode: 4 },
  { drill: "is-starved-once", flags: [...ONE_RETRY, "--repeat", "2"], runCount: 2, exitCode: 4 },
];

const { drillbook, reportDir, reports, terminal } = setUpCommandLine(CASES.map(({ drill }) => drill));
const readSuiteFile = (name: string): string => readFileSync(join(reportDir("suite-"), name), "utf8");

beforeEach(skipWithoutMachines);

test.for(CASES)("makes $runCount runs of $drill with $flags", async ({ drill, exitCode, flags, runCount }) => {
  expect(await drillbook("run", drill, ...flags)).toBe(exitCode);

  const runFolders = reports().filter((name) => name.includes(drill));
  const output = terminal().out() + terminal().err();
  expect(runFolders, output).toHaveLength(runCount);
});

test("passes after a retry, and shows both attempts and the excused step", async () => {
  expect(await drillbook("run", "is-starved-once", "--retries", "2", "--seed", "7")).toBe(0);

  const [drill] = parseSuite(readSuiteFile("suite.json")).drills;
  expect(drill?.recovery.runs).toBe(1);
  expect(drill?.runs).toMatchObject([
    { seed: 7, outcome: "inconclusive" },
    { seed: 7, outcome: "passed", earlierAttempts: [drill?.runs[0]?.runId] },
  ]);

  expect(terminal().out()).toMatch(/^PASSED {2}1 drill: 1 passed; 1 retried\nAttempt 1 .*every-step-ran/m);
  expect(readSuiteFile("summary.md")).toMatch(/^## PASSED.*\n\nAttempt 1 /);
  expect(readSuiteFile("report.html")).toMatch(/attempt 1: inconclusive[^]*attempt 2: passed/);

  expect(await drillbook("report", reportDir("suite-"))).toBe(0);
  expect(await drillbook("merge", "reports", "--out", "night")).toBe(0);

  await drillbook("history");
  const historyPage = readFileSync(reportDir("history.html"), "utf8");
  expect(historyPage).toContain("inconclusive (attempt 1)");
  expect(historyPage).toContain("passed (attempt 2)");
});
