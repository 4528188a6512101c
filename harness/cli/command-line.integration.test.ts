import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestResult } from "allure-js-commons";
import { gunzipSync, gzipSync } from "node:zlib";
import { beforeEach, describe, expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { schemaErrors } from "../../fixtures/helpers/published-schema.ts";
import { capturedTerminal } from "../../fixtures/fakes/workers/captured-terminal.ts";
import { setUpCommandLine, FAKE_WORKER } from "../../fixtures/fakes/workers/command-line.ts";
import { parseSuite } from "../analysis/judge/index.ts";
import { runCommandLine } from "./command-line.ts";

const { drillbook, reports, reportDir, stateDir, terminal } = setUpCommandLine([
  "passes",
  "heals-by-itself",
  "refuses",
  "has-cases",
  "is-skipped",
  "crashes-early",
  "is-killed",
  "disk-full",
]);
const onlyRun = (): string => reportDir("");

/** The tests that Allure's generator finds in a folder, by name. */
function allureTests(runDir: string): readonly TestResult[] {
  const dir = join(runDir, "allure-results");
  const names = readdirSync(dir).filter((name) => name.endsWith("-result.json"));
  const tests = names.map((name) => JSON.parse(readFileSync(join(dir, name), "utf8")) as TestResult);
  return tests.toSorted((a, b) => (a.name ?? "").localeCompare(b.name ?? ""));
}

beforeEach(skipWithoutMachines);

describe("a wrong command line", () => {
  test.each([
    [["run", "pases"], "Did you mean passes?"],
    [["run"], "Which drill?"],
    [["run", "zz-*"], "zz-*"],
    [["run", "passes", "pases"], "Did you mean passes?"],
    [["run", "passes", "--sed", "1"], "--seed"],
    [["rnu"], "run"],
    [["run", "passes", "--debug"], "--debug needs a terminal"],
    [["run", "passes", "--debug", "--shard", "1/1"], "cannot be used with"],
    [["run", "passes", "--keep", "--retries", "1"], "cannot be used with"],
    [["practice", "passes"], "practice needs a terminal"],
    [["shell"], "shell needs a terminal"],
    [["run", "passes", "--seed", "1.5"], "a seed"],
    [["run", "passes", "--seed", "4294967296"], "a seed"],
    [["run", "passes", "--rate", "0"], "a rate"],
    [["run", "passes", "--reaction", "5"], "a duration"],
    [["run", "passes", "--runbook", "nothing.md"], "nothing.md"],
    [["run", "passes", "refuses", "--runbook", "nothing.md"], "one drill"],
    [["report"], "run folder"],
    [["report", "reports/nothing"], "reports/nothing"],
    [["clean", "20261121T160501Z-passes-a1b2"], "20261121T160501Z-passes-a1b2"],
    [["list", "pases"], "Did you mean passes?"],
  ])("exits with 2 and starts nothing for %j", async (argv, expectedText) => {
    expect(await drillbook(...argv)).toBe(2);
    expect(terminal().err()).toContain(expectedText);
    expect(terminal().out()).toBe("");
    expect(reports()).toEqual([]);
  });
});

test.each([[["--help"]], [["help", "run"]], [["--version"]]])("exits with 0 for %j", async (argv) => {
  expect(await drillbook(...argv)).toBe(0);
  expect(terminal().out()).not.toBe("");
});

test("prints phases, verdict and seed, and exits with 0, when a drill passes", async () => {
  expect(await drillbook("run", "passes", "--seed", "7")).toBe(0);
  for (const expectedText of ["Starting the cluster ...", "seed 7", "PASSED", "report.html"]) {
    expect(terminal().out()).toContain(expectedText);
  }
  expect(readdirSync(onlyRun())).toEqual(
    expect.arrayContaining(["ledger.ndjson.gz", "result.json", "report.html", "junit.xml", "summary.md"]),
  );
});

test.each([[[]], [["--controls"]], [["--repeat", "2"]]])(
  "reports a skip and exits with 4 when a prerequisite is missing: %j",
  async (flags) => {
    expect(await drillbook("run", "is-skipped", ...flags)).toBe(4);
    expect(terminal().out()).toContain("SKIPPED  is-skipped: missing prerequisites: network-faults (no bridge)");
    expect(reports()).toHaveLength(1);
    expect(readFileSync(join(onlyRun(), "junit.xml"), "utf8")).toContain("<skipped/>");
  },
);

test("exits with 4 when one drill passes and another is skipped", async () => {
  expect(await drillbook("run", "passes", "is-skipped")).toBe(4);
  expect(terminal().out()).toMatch(/^INCONCLUSIVE {2}2 drills.*\nis-skipped did not run.*--allow-skips/m);
});

test("runs each seed of --repeat, and writes one suite", async () => {
  expect(await drillbook("run", "passes", "--seed", "4", "--repeat", "2")).toBe(0);
  const [suite = "", ...others] = reports().filter((name) => name.startsWith("suite-"));
  expect(others).toEqual([]);
  expect(parseSuite(readFileSync(join(reportDir(suite), "suite.json"), "utf8"))).toMatchObject({
    outcome: "passed",
    request: { seeds: 2 },
    drills: [{ outcome: "passed", runs: [{ seed: 4 }, { seed: 5 }] }],
  });
  const [passes, ...more] = allureTests(reportDir(suite));
  expect(more).toEqual([]);
  expect(passes).toMatchObject({
    name: "passes",
    status: "passed",
    steps: [{ steps: [{}, {}, {}, {}, {}, {}, {}] }, {}],
  });
});

test.each([
  ["refuses", 2],
  ["is-skipped", 4],
])("keeps the exit code of the drill %s under --repeat", async (drill, exitCode) => {
  expect(await drillbook("run", drill, "--seed", "4", "--repeat", "2")).toBe(exitCode);
});

test("prints only result.json to stdout with --json", async () => {
  expect(await drillbook("run", "passes", "--json")).toBe(0);
  expect(terminal().out()).toBe(readFileSync(join(onlyRun(), "result.json"), "utf8"));
  expect(terminal().err()).toContain("Starting the cluster ...");
});

test("prints suite.json for several drills with --json, including refused ones", async () => {
  expect(await drillbook("run", "passes", "refuses", "--json")).toBe(3);
  expect(terminal().out()).toBe(readFileSync(join(reportDir("suite-"), "suite.json"), "utf8"));
  const { drills } = parseSuite(terminal().out());
  expect(drills.map(({ drillId, outcome }) => `${drillId} ${outcome}`)).toEqual(["passes passed", "refuses broken"]);
  expect(drills[1]?.runs).toMatchObject([{ runId: null, outcome: "refused" }]);
});

test("collects the Allure results and attachments of several drills in the suite's folder", async () => {
  expect(await drillbook("run", "passes", "is-skipped", "refuses", "heals-by-itself")).toBe(3);
  const folders = reports().filter((name) => !name.includes("is-skipped"));
  expect(folders.filter((name) => existsSync(join(reportDir(name), "allure-results")))).toEqual([folders.at(-1)]);
  const suite = reportDir("suite-");
  const tests = allureTests(suite);
  expect(tests.map(({ name, status }) => `${name} ${status}`)).toEqual([
    "heals-by-itself passed",
    "is-skipped skipped",
    "passes passed",
    "refuses broken",
  ]);
  const sources = tests.flatMap((result) => [result, ...result.steps]).flatMap(({ attachments }) => attachments);
  expect(sources.length).toBeGreaterThan(2);
  for (const { source } of sources) expect(existsSync(join(suite, "allure-results", source)), source).toBe(true);
});

test("runs all cases of a scenario that is selected by name", async () => {
  expect(await drillbook("run", "has-cases")).toBe(0);
  const names = ["has-cases.passes", "has-cases.too"];
  const drillOf = (name: string): string => name.split("-").slice(1, -1).join("-");
  const [suite = "", ...others] = reports().filter((name) => name.startsWith("suite-"));
  expect(others).toEqual([]);
  expect(
    reports()
      .filter((name) => name !== suite)
      .map(drillOf),
  ).toEqual(names);
  const text = readFileSync(join(reportDir(suite), "suite.json"), "utf8");
  expect(schemaErrors("suite", text)).toBeNull();
  const { request: asked, outcome, startedAt } = parseSuite(text);
  expect({ drills: asked.drills, outcome }).toEqual({ drills: names, outcome: "passed" });
  const firstWritten = statSync(join(reportDir("has-cases.passes"), "ledger.ndjson.gz")).mtimeMs;
  expect(Date.parse(startedAt)).toBeLessThan(firstWritten);
});

test("merges shards, and is inconclusive if one is missing", async () => {
  const all = ["passes", "heals-by-itself"];
  expect(await drillbook("run", ...all, "--shard", "1/2", "--out", "first")).toBe(0);
  expect(await drillbook("merge", "first", "--out", "half")).toBe(4);
  const [, reason] = /heals-by-itself +inconclusive .*\n +(.*)/.exec(terminal().out()) ?? [];
  expect(reason).toMatch(/^Shard 2\/2 died or never started/);
  expect(await drillbook("merge", "first", "first", "--out", "twice")).toBe(2);
  expect(await drillbook("run", ...all, "--shard", "2/2", "--jobs", "2", "--out", "second")).toBe(0);
  expect(await drillbook("merge", "first", "second", "--out", "whole")).toBe(0);
  const whole = join(terminal().cwd, "whole");
  for (const name of readdirSync(whole)) expect(statSync(join(whole, name)).mode & 0o077, name).toBe(0);
  expect(readdirSync(join(terminal().cwd, "whole")).filter((name) => !name.startsWith("suite-"))).toHaveLength(2);
  const [merged, ...more] = readdirSync(whole).filter((name) => existsSync(join(whole, name, "allure-results")));
  expect(more).toEqual([]);
  expect(allureTests(join(whole, merged ?? "")).map(({ name }) => name)).toEqual(["heals-by-itself", "passes"]);
  expect(await drillbook("run", "passes", "--shard", "2/2")).toBe(2);
  expect(terminal().err()).toContain("more shards than selected drills (1)");
});

test.for([["itself"], ["HEALS"], ["itself", "heals"]])("lists the drills that contain the words %s", async (words) => {
  expect(await drillbook("list", ...words)).toBe(0);
  expect(terminal().out()).toMatch(/^DRILL .*\nheals-by-itself .*\n$/);
});

test("lists a scenario's load error, and runs the other drills", async () => {
  const dir = terminal().scenarios(["passes", "torn"]);
  writeFileSync(join(dir, "torn", "drill.ts"), "export default {");
  const others = { workerModule: FAKE_WORKER, scenariosDir: dir };
  expect(await runCommandLine(["list"], terminal(), others)).toBe(3);
  expect(terminal().out()).toMatch(/^passes .*\ntorn +BROKEN: see below\n\n.*torn\/drill\.ts:1/m);
  expect(await runCommandLine(["run", "*", "--controls"], terminal(), others)).toBe(3);
  expect(terminal().out()).toMatch(/^PASSED {2}passes: /m);
  expect(terminal().err()).toMatch(/torn: .*torn\/drill\.ts:1/);
});

test("exits with 2, names the line and leaves no folder when a runbook is refused", async () => {
  expect(await drillbook("run", "refuses", "--json")).toBe(2);
  expect(terminal().err()).toContain("runbook.md:12:");
  expect(terminal().out()).toBe("");
  expect(existsSync(join(terminal().cwd, "reports"))).toBe(false);
});

test("exits with 3 and prints the worker's error when it crashes while loading", async () => {
  expect(await drillbook("run", "crashes-early")).toBe(3);
  expect(terminal().err()).toContain("cannot find module");
  expect(existsSync(join(terminal().cwd, "reports"))).toBe(false);
});

test("judges a run as interrupted and unregisters it when its worker is killed", async () => {
  expect(await drillbook("run", "is-killed")).toBe(130);
  expect(terminal().out()).toContain("ended unexpectedly");
  expect(JSON.parse(readFileSync(join(onlyRun(), "result.json"), "utf8"))).toMatchObject({ outcome: "interrupted" });
  expect(readdirSync(join(stateDir(), "drillbook", "runs"))).toEqual([]);
});

test("exits with 3 when the disk is full", async () => {
  expect(await drillbook("run", "disk-full")).toBe(3);
  expect(terminal().err()).toContain("no space left on device");
});

test("exits with 3 before starting when --out is not writable", async () => {
  writeFileSync(join(terminal().cwd, "file"), "");
  expect(await drillbook("run", "passes", "--out", "file/reports")).toBe(3);
  expect(terminal().err()).toContain("--out");
  expect(terminal().out()).not.toContain("Starting");
});

test("writes the same result.json for a ledger that was moved and decompressed", async () => {
  await drillbook("run", "passes");
  const first = readFileSync(join(onlyRun(), "result.json"), "utf8");
  const moved = join(terminal().cwd, "moved");
  mkdirSync(moved);
  writeFileSync(join(moved, "ledger.ndjson"), gunzipSync(readFileSync(join(onlyRun(), "ledger.ndjson.gz"))));
  using other = capturedTerminal();
  expect(await runCommandLine(["report", moved, "--json"], other)).toBe(0);
  expect(other.out()).toBe(first);
  expect(readFileSync(join(moved, "result.json"), "utf8")).toBe(first);
  expect(existsSync(join(moved, "report.html"))).toBe(true);
  // A mistyped folder gets a suggestion.
  expect(await drillbook("report", `${onlyRun().slice(0, -1)}x`)).toBe(2);
  expect(terminal().err()).toContain(`Did you mean ${reports()[0]}?`);
});

test("refuses to report or merge a run whose ledger was changed", async () => {
  await drillbook("run", "passes", "heals-by-itself");
  const ledger = join(reportDir("passes"), "ledger.ndjson.gz");
  const written = gunzipSync(readFileSync(ledger)).toString();
  writeFileSync(ledger, gzipSync(written.replace('"rpoMs":0', '"rpoMs":9')));
  const again = [
    ["report", reportDir("passes")],
    ["merge", "reports", "--out", "whole"],
  ];
  for (const [index, argv] of again.entries()) {
    expect(await drillbook(...argv)).toBe(3);
    expect(terminal().err().split(`${ledger} was changed after the run`)).toHaveLength(index + 2);
  }
  expect(existsSync(join(terminal().cwd, "whole"))).toBe(false);
});

describe("controls", () => {
  test("runs only the named control, and explains its pass", async () => {
    expect(await drillbook("run", "passes", "--controls", "no-fault")).toBe(0);
    expect(terminal().out()).toContain("control no-fault of passes");
    expect(terminal().out()).toContain("this run injects no fault, and passes if the cluster stays healthy");
  });

  test("rejects an unknown control, one control with --load, and all controls with --keep", async () => {
    expect(await drillbook("run", "passes", "--controls", "no-folt")).toBe(2);
    expect(await drillbook("run", "passes", "--controls", "no-fault", "--load", "load.js")).toBe(2);
    expect(terminal().err()).toContain("leave out --load");
    expect(await drillbook("run", "passes", "--controls", "--keep")).toBe(2);
    expect(reports()).toEqual([]);
  });

  test("passes when all controls pass, and lists them in the suite", async () => {
    expect(await drillbook("run", "passes", "--controls")).toBe(0);
    const { drills } = parseSuite(readFileSync(join(reportDir("suite-"), "suite.json"), "utf8"));
    expect(drills.flatMap(({ runs }) => runs.map(({ control, outcome }) => `${control} ${outcome}`))).toEqual(
      ["none", "no-fault", "no-recovery", "restart-only", "recovery-only"].map((control) => `${control} passed`),
    );
  });

  test("exits with 1 when the cluster heals without the runbook", async () => {
    expect(await drillbook("run", "heals-by-itself", "--controls")).toBe(1);
    expect(terminal().out()).toContain("The control run no-recovery did not give its expected result");
  });
});
