import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { parseSuite, type SuiteResult } from "../analysis/judge/index.ts";

const { drillbook, reports, reportDir, terminal } = setUpCommandLine(["passes", "refuses", "is-killed"]);
const suiteDir = (): string => reportDir("suite-");
const readSuite = (): SuiteResult => parseSuite(readFileSync(join(suiteDir(), "suite.json"), "utf8"));

beforeEach(skipWithoutMachines);

test("gives repeated runs consecutive seeds and a folder each", async () => {
  expect(await drillbook("run", "passes", "--repeat", "3", "--seed", "4294967294", "--json")).toBe(0);
  expect(reports()).toHaveLength(4);
  expect(terminal().out()).toBe(readFileSync(join(suiteDir(), "suite.json"), "utf8"));
  const runs = readSuite().drills.flatMap((drill) => drill.runs);
  expect(runs.map(({ seed }) => seed)).toEqual([4_294_967_294, 4_294_967_295, 0]);
  const html = readFileSync(join(suiteDir(), "report.html"), "utf8");
  for (const { runId } of runs) expect(html).toContain(`href="../${runId}/report.html"`);
});

test("counts interrupted runs, and gives no median or bound for them", async () => {
  expect(await drillbook("run", "is-killed", "--repeat", "2")).toBe(130);
  expect(readSuite().drills).toMatchObject([{ recovery: { runs: 2, medianMs: null, bound: null } }]);
});

test("writes the same reports again for a suite that was moved", async () => {
  await drillbook("run", "passes", "--repeat", "2");
  const moved = join(terminal().cwd, "moved");
  cpSync(join(terminal().cwd, "reports"), moved, { recursive: true });
  const there = join(moved, reports().find((name) => name.startsWith("suite-")) ?? "none");
  expect(await drillbook("report", there, "--json")).toBe(0);
  expect(terminal().out()).toContain(readFileSync(join(suiteDir(), "suite.json"), "utf8"));
  for (const name of ["report.html", "junit.xml", "summary.md", "allure-results"]) {
    rmSync(join(there, name), { recursive: true });
  }
  expect(await drillbook("report", there)).toBe(0);
  for (const name of ["suite.json", "report.html", "junit.xml", "summary.md"]) {
    expect(readFileSync(join(there, name)), name).toEqual(readFileSync(join(suiteDir(), name)));
  }
});

test("keeps a stored suite if one of its runs gets another outcome", async () => {
  await drillbook("run", "passes", "--repeat", "2");
  const storedFiles = [join(suiteDir(), "suite.json"), join(reportDir("passes"), "result.json")];
  for (const file of storedFiles) {
    writeFileSync(file, readFileSync(file, "utf8").replace('"outcome": "passed"', '"outcome": "failed"'));
  }

  expect(await drillbook("report", suiteDir())).toBe(0);

  expect(terminal().out()).toMatch(/evaluates it as passed[^]*The suite was stored as failed/);
  for (const file of storedFiles) expect(JSON.parse(readFileSync(file, "utf8"))).toMatchObject({ outcome: "failed" });
});

test("prints the verdict and exits with 3 if a report cannot be written", async () => {
  await drillbook("run", "passes");
  const reportFile = join(reportDir("passes"), "report.html");
  rmSync(reportFile);
  mkdirSync(join(reportFile, "in-the-way"), { recursive: true });

  expect(await drillbook("report", reportDir("passes"), "--json")).toBe(3);
  expect(terminal().err()).toMatch(/PASSED[^]*not all reports were written/);
});

test("refuses to judge a suite whose runs are missing or swapped", async () => {
  await drillbook("run", "passes", "--repeat", "2");
  const [first = "none", second = "none"] = readSuite().drills.flatMap(({ runs }) =>
    runs.map(({ runId }) => reportDir(runId ?? "none")),
  );
  for (const name of ["ledger.ndjson.gz", "result.json"]) cpSync(join(first, name), join(second, name));
  expect(await drillbook("report", suiteDir())).toBe(3);
  expect(terminal().err()).toContain("ledger of another run");
  rmSync(second, { recursive: true });
  expect(await drillbook("report", suiteDir())).toBe(3);
});

test("leaves no folder when a repeated drill is refused", async () => {
  expect(await drillbook("run", "refuses", "--repeat", "2")).toBe(2);
  expect(reports()).toEqual([]);
});

test.each([
  [["--repeat", "1"], "a number of runs"],
  [["--repeat", "2", "--keep"], "cannot be used with"],
  [["--matrix", "etcd=3.5.21,3.6.14", "--with", "etcd=3.5.21"], "both give versions"],
])("rejects %j", async (flags, said) => {
  expect(await drillbook("run", "passes", ...flags)).toBe(2);
  expect(terminal().err()).toContain(said);
  expect(reports()).toEqual([]);
});
