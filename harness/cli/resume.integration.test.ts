import { appendFileSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { beforeEach, expect, test } from "vitest";
import { commitChange } from "../../fixtures/helpers/git-project.ts";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { parseSuite } from "../analysis/judge/index.ts";

const { drillbook, terminal } = setUpCommandLine(["passes", "fails", "is-starved-outside"]);
const find = (pattern: string): string[] => globSync(join(terminal().cwd, pattern)).sort();
const resume = async (...args: string[]): Promise<number> => drillbook(...args, "--shard=1/1", "--out=1", "--resume");

beforeEach(skipWithoutMachines);

/** Leaves the folder `1` as if the shard was killed just before the end of its last run. */
function cutOffLastRun(): void {
  const journalFile = join(terminal().cwd, "1/journal.json");
  const journal = JSON.parse(readFileSync(journalFile, "utf8"));
  const entry = journal.entries.at(-1);
  entry.isComplete = false;
  writeFileSync(journalFile, JSON.stringify(journal));

  const ledgerFile = join(terminal().cwd, "1", entry.runId, "ledger.ndjson");
  const ledger = gunzipSync(readFileSync(`${ledgerFile}.gz`)).toString();
  for (const path of [...find("1/suite-*"), ...find(`1/${entry.runId}/*`)]) rmSync(path, { recursive: true });
  writeFileSync(ledgerFile, ledger.slice(0, ledger.indexOf('"kind":"end"')));
}

function outcomesOfRuns(): readonly string[] {
  const suites = find("1/suite-*/suite.json").map((file) => parseSuite(readFileSync(file, "utf8")));
  return suites.flatMap(({ drills }) => drills.flatMap(({ runs }) => runs.map(({ outcome }) => outcome)));
}

test.for([
  { title: "repeats a run that was cut off", drills: ["passes"], outcomes: ["interrupted", "passed"], exitCode: 0 },
  {
    title: "keeps a drill that had failed",
    drills: ["fails", "passes"],
    outcomes: ["failed", "interrupted", "passed"],
    exitCode: 1,
  },
  { title: "keeps the failure of a cut-off run", drills: ["fails"], outcomes: ["failed"], exitCode: 1 },
  {
    title: "repeats no drill with allowOutside",
    drills: ["is-starved-outside"],
    outcomes: ["interrupted"],
    exitCode: 130,
  },
])("$title", async ({ drills, exitCode, outcomes }) => {
  await resume("run", ...drills);
  cutOffLastRun();

  expect(await resume("run", ...drills)).toBe(exitCode);
  expect(outcomesOfRuns()).toEqual(outcomes);
  expect(find("1/2*/report.html")).toHaveLength(outcomes.length);
  expect(await drillbook("merge", "1", "--out=night")).toBe(exitCode);
});

test("runs nothing again if the shard had finished", async () => {
  await resume("run", "passes");

  expect(await resume("run", "passes")).toBe(0);
  expect(outcomesOfRuns()).toEqual(["passed"]);
  expect(find("1/2*")).toHaveLength(1);
  expect(terminal().err()).toContain("did not check that all results come from the same commit");
});

test("refuses to resume with other options or another runbook", async () => {
  const runbook = join(terminal().cwd, "own.md");
  writeFileSync(runbook, "Restore.");
  await resume("run", "passes", "--runbook=own.md");
  expect(await resume("run", "passes", "--runbook=own.md", "--rate=7")).toBe(2);

  appendFileSync(runbook, " Then restart.");
  expect(await resume("run", "passes", "--runbook=own.md")).toBe(2);
  expect(terminal().err()).toContain("different drills, files or versions");
});

test.for([
  { change: "a new commit", isCommitted: true, message: "different commits" },
  { change: "an uncommitted edit", isCommitted: false, message: "different uncommitted changes" },
])("refuses to resume or merge after $change", async ({ isCommitted, message }) => {
  const { cwd } = terminal();
  const runShard = async (shard: string) =>
    drillbook("run", "passes", "fails", `--shard=${shard}/2`, `--out=${shard}`, "--resume");
  commitChange(cwd, "echo true >lib.sh");
  await runShard("1");
  expect(await runShard("1")).toBe(0);
  expect(terminal().out() + terminal().err()).not.toContain("did not check");

  writeFileSync(join(cwd, "lib.sh"), "false");
  if (isCommitted) commitChange(cwd);
  await runShard("2");

  expect(await runShard("1")).toBe(2);
  expect(await drillbook("merge", "1", "2", "--out=night")).toBe(2);
  expect(terminal().err()).toMatch(new RegExp(`Cannot resume .*${message}[^]*cannot be merged.*${message}`));
});

test("refuses to resume in a folder with the results of another command", async () => {
  await drillbook("run", "passes", "--out=1");

  expect(await resume("run", "passes")).toBe(2);
});

test("counts the failure of a killed run in the merge, even if its shard never returns", async () => {
  await drillbook("run", "fails", "passes", "--shard=1/2", "--out=1", "--resume");
  await drillbook("run", "fails", "passes", "--shard=2/2", "--out=2");
  cutOffLastRun();

  expect(await drillbook("merge", "1", "2", "--out=night")).toBe(1);
  expect(terminal().out()).toContain("Shard 1/2 died");
});

test("counts a run of rto once if it was cut off and repeated", async () => {
  const command = ["rto", "passes", "--objective=15m", "--percentile=50"];
  await resume(...command);
  cutOffLastRun();
  await resume(...command);

  expect(await drillbook("merge", "1", "--out=night")).toBe(0);
  expect(find("night/2*")).toHaveLength(6);
  expect(terminal().out()).toContain("All 5 test recoveries met the RTO of 15 min.");
});
