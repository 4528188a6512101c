/** `--jobs` with repeats, `rto` and `compare`. The fake worker takes each run's outcome from the name of its drill. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { commitChange, drillSource } from "../../fixtures/helpers/git-project.ts";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { writeFilesIn } from "../../fixtures/helpers/sites/write-files.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";
import { parseResult, parseSuite } from "../analysis/judge/index.ts";

const DRILLS = ["passes", "fails", "refuses", "waits", "is-inconclusive-for-even-seeds"];
const { drillbook, terminal } = setUpCommandLine(DRILLS);
const RTO_FLAGS = ["--objective=15m", "--percentile=50", "--seed=1"];

beforeEach(skipWithoutMachines);

function readAll(pattern: string): readonly string[] {
  return globSync(join(terminal().cwd, pattern)).map((file) => readFileSync(file, "utf8"));
}

function seedsIn(folder: string): readonly number[] {
  return readAll(`${folder}/2*/result.json`)
    .map((text) => parseResult(text).seed)
    .toSorted((a, b) => a - b);
}

async function interruptAfter(isDue: () => boolean): Promise<void> {
  await vi.waitUntil(isDue, { timeout: 60_000 });
  process.emit("SIGHUP", "SIGHUP");
}

/** Commits a drill and a change to its script, and compares the two with two jobs. */
async function compareInParallel(id: string): Promise<number> {
  const { cwd } = terminal();
  writeFilesIn(cwd, {
    [`drills/${id}/drill.ts`]: drillSource('runbook: api.script("start.sh", { on: "n1" })'),
    [`drills/${id}/start.sh`]: "systemctl start etcd\n",
  });
  commitChange(cwd, "echo {} >drillbook.config.json");
  commitChange(cwd, `echo true >>drills/${id}/start.sh`);

  return drillbook("compare", "--base=HEAD~", "--fail-on=worse", "--jobs=2");
}

test("records parallel repeats in the order of their seeds", async () => {
  expect(await drillbook("run", "passes", "--repeat=3", "--seed=7", "--jobs=3")).toBe(0);

  const runs = readAll("reports/suite-*/suite.json").flatMap((text) => parseSuite(text).drills[0]?.runs ?? []);
  expect(runs.map(({ seed }) => seed)).toEqual([7, 8, 9]);
});

test("refuses a drill once, however many repeats may run in parallel", async () => {
  expect(await drillbook("run", "refuses", "--repeat=3", "--jobs=3")).toBe(2);

  expect(
    terminal()
      .err()
      .match(/this step names no machine/g),
  ).toHaveLength(1);
});

test.for([
  ["run", "waits", "--repeat=3"],
  ["rto", "waits", ...RTO_FLAGS],
])("stops both runs of %s at a signal, and starts no third", async (command) => {
  const running = drillbook(...command, "--jobs=2");
  await interruptAfter(() => (terminal().out() + terminal().err()).match(/^drill waits/gm)?.length === 2);

  expect(await running).toBe(130);
  expect((terminal().out() + terminal().err()).match(/^drill waits/gm)).toHaveLength(2);
});

test("replaces unreliable runs of rto without exceeding the planned sample", async () => {
  const exitCode = await drillbook("rto", "is-inconclusive-for-even-seeds", ...RTO_FLAGS, "--jobs=3");

  expect(exitCode).toBe(0);
  expect(seedsIn("reports")).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
  expect(terminal().out()).toMatch(/All 5 test recoveries[^]*Runs at once +up to 3 per host\n/);
});

test("keeps the runs that were under way when the objective was refuted, also after --resume", async () => {
  const command = ["rto", "fails", "--objective=15m", "--shard=1/1", "--out=1", "--resume"];
  await drillbook(...command, "--jobs=2");
  expect(seedsIn("1")).toHaveLength(8);

  await drillbook(...command, "--jobs=1");

  expect(await drillbook("merge", "1", "--out=night")).toBe(1);
  expect(terminal().out()).toMatch(/0 of 8 test recoveries[^]*Runs at once +up to 2 per host\n/);
});

test("states how many ran at once in each of the merged shards", async () => {
  await drillbook("rto", "passes", ...RTO_FLAGS, "--shard=1/2", "--out=1", "--jobs=1");
  await drillbook("rto", "passes", ...RTO_FLAGS, "--shard=2/2", "--out=2", "--jobs=4");

  expect(await drillbook("merge", "1", "2", "--out=night")).toBe(0);
  expect(seedsIn("night")).toEqual([1, 2, 3, 4, 5]);
  expect(terminal().out()).toContain("1 per host (3 runs); up to 2 per host (2 runs)");
});

test("reports a failed head if a signal ends the base that runs beside it", async () => {
  const running = compareInParallel("fails-while-base-waits");
  await interruptAfter(() => terminal().err().includes("Pair 1: head has ended"));

  expect(await running).toBe(130);
  expect(terminal().out()).toContain("| outcome | interrupted | failed |");
});

test("reports a failed head if the base that runs beside it has no result", async () => {
  expect(await compareInParallel("fails-while-base-leaves-no-record")).toBe(3);

  expect(terminal().out()).toContain("The head failed in compare-");
});
