import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { capturedTerminal } from "../../fixtures/fakes/workers/captured-terminal.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { EXPECTED_FAILURE_DRILLS } from "../../fixtures/fakes/workers/expected-failure.ts";
import { parseSuite, type SuiteDrill } from "../analysis/judge/index.ts";
import { runCommandLine } from "./command-line.ts";

const { drillbook, reports, reportDir, terminal } = setUpCommandLine(EXPECTED_FAILURE_DRILLS);
const verdict = (): SuiteDrill => {
  const [drill] = parseSuite(readFileSync(join(reportDir("suite-"), "suite.json"), "utf8")).drills;
  if (drill === undefined) throw new Error("no drill");
  return drill;
};

beforeEach(skipWithoutMachines);

test("passes an expected failure in every output if its corrected runbook passes", async () => {
  expect(await drillbook("run", "fails-as-expected", "--seed", "7")).toBe(0);
  expect(terminal().out()).toContain(
    "seed 7: failed as expected: The drill expects these checks to fail: every-step-ran.",
  );
  expect(verdict()).toMatchObject({
    outcome: "passed",
    runs: [
      { seed: 7, expectsFailure: true, runbook: { kind: "as-written" } },
      { seed: 7, expectsFailure: false, runbook: { kind: "corrected" } },
    ],
  });

  // No JUnit file is red.
  const xmlOf = (name: string): string => readFileSync(join(reportDir(name), "junit.xml"), "utf8");
  for (const name of reports()) expect(xmlOf(name)).not.toMatch(/<(failure|error)\b/);
  expect(xmlOf("suite-")).not.toContain("<skipped");
  expect(xmlOf(verdict().runs[0]?.runId ?? "none")).toContain("<skipped");

  // `list` says so, too.
  using other = capturedTerminal();
  const scenariosDir = terminal().scenarios(EXPECTED_FAILURE_DRILLS);
  await runCommandLine(["list", "--out", join(terminal().cwd, "reports")], other, { scenariosDir });
  expect(other.err()).toBe("");
  expect(other.out()).toMatch(/^fails-as-expected +failed as expected /m);

  // Each stored run keeps its true outcome.
  const [asWritten = "none", corrected = "none"] = verdict().runs.map(({ runId }) => runId ?? "none");
  expect(await drillbook("report", join("reports", asWritten))).toBe(1);
  expect(terminal().out()).toContain("FAILED AS EXPECTED");
  expect(await drillbook("report", join("reports", corrected))).toBe(0);
  expect(terminal().out()).toContain("This run used the corrected version of the runbook, not the original.");
});

test.each([
  ["fails-otherwise", 1, "which is not expected"],
  ["passes-though-failure-expected", 1, "was expected to fail, but passed"],
  ["corrected-runbook-fails", 1, "corrected runbook: failed"],
  ["corrected-runbook-is-killed", 130, "ended unexpectedly"],
  ["corrected-runbook-is-refused", 3, "this step names no machine"],
])("ends the drill %s with exit code %i", async (drill, exitCode, said) => {
  expect(await drillbook("run", drill)).toBe(exitCode);
  expect(verdict().outcome).not.toBe("passed");
  expect(terminal().out()).toContain(said);
});

test("expects no failure of a runbook given with --runbook", async () => {
  writeFileSync(join(terminal().cwd, "runbook.md"), "");
  expect(await drillbook("run", "fails-as-expected", "--runbook", "runbook.md")).toBe(1);
  expect(reports()).toHaveLength(1);
});

test("runs the controls with the corrected runbook", async () => {
  expect(await drillbook("run", "fails-as-expected", "--controls")).toBe(0);
  expect(verdict().runs).toHaveLength(6);
});

test("skips the controls if the corrected runbook fails", async () => {
  expect(await drillbook("run", "corrected-runbook-fails", "--controls")).toBe(1);
  expect(verdict().runs).toHaveLength(2);
});

test("repeats both runbooks, and times only the corrected one", async () => {
  expect(await drillbook("run", "fails-as-expected", "--repeat", "2")).toBe(0);
  expect(verdict()).toMatchObject({ recovery: { runs: 2 }, runs: [{}, {}, {}, {}] });
});
