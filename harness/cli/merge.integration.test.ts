import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { commitChange } from "../../fixtures/helpers/git-project.ts";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";

const { drillbook, terminal } = setUpCommandLine(["passes", "heals-by-itself", "fails", "is-skipped"]);
const at = (path: string): string => join(terminal().cwd, path);

beforeEach(skipWithoutMachines);

test.for([
  ["before its drill ended", "heals-by-itself", "*", 4],
  ["after its drill passed", "heals-by-itself", "suite-*", 4],
  ["after its drill failed", "fails", "suite-*", 1],
] as const)("does not pass, and names the shard, when one dies %s", async ([, drill, lost, exitCode]) => {
  for (const shard of ["1", "2"]) await drillbook("run", "passes", drill, "--shard", `${shard}/2`, "--out", shard);
  for (const path of globSync(at(`2/${lost}`))) rmSync(path, { recursive: true });
  expect(await drillbook("merge", "1", "2", "--out", "night")).toBe(exitCode);
  const suite =
    globSync(at("night/suite-*/summary.md")).find((file) => !readFileSync(file, "utf8").includes("shard 1/2")) ?? "";
  expect(readFileSync(suite, "utf8")).toContain("Shard 2/2 died or never started");
  expect(terminal().out()).not.toMatch(/seed 0\b/);
  expect(await drillbook("report", join(suite, ".."))).toBe(exitCode);
});

test.for([
  { flags: [], exitCode: 4 },
  { flags: ["--allow-skips"], exitCode: 0 },
])("exits with $exitCode for a skipped shard and its merge with $flags", async ({ exitCode, flags }) => {
  const command = ["run", "passes", "is-skipped", ...flags];

  expect(await drillbook(...command, "--shard", "1/2", "--out", "1")).toBe(0);
  expect(await drillbook(...command, "--shard", "2/2", "--out", "2")).toBe(exitCode);
  expect(await drillbook("merge", "1", "2", "--out", "night")).toBe(exitCode);
});

test("merge refuses a pass whose run is missing", async () => {
  await drillbook("run", "passes", "--shard", "1/1", "--out", "1");
  for (const path of globSync(at("1/*-passes-*"))) rmSync(path, { recursive: true });
  expect(await drillbook("merge", "1", "--out", "night")).toBe(3);
  expect(terminal().err()).toMatch(/1\/\S+-passes-\S+ has no ledger/);
});

test("merge refuses an earlier suite in the folder of a shard that died", async () => {
  await drillbook("run", "passes", "--shard", "1/1", "--out", "1");
  mkdirSync(at("1/20991231T000000Z-passes-a1b2"));
  expect(await drillbook("merge", "1", "--out", "night")).toBe(2);
  expect(terminal().err()).toContain("20991231T000000Z-passes-a1b2 started after its suite");
});

test("merge refuses a shard of another night, and finds a runbook that differs between shards", async () => {
  for (const shard of ["1", "2"]) await drillbook("run", "passes", "fails", "--shard", `${shard}/2`, "--out", shard);
  const edit = (shard: string, from: RegExp, to: string): void =>
    globSync(at(`${shard}/suite-*/suite.json`)).forEach((file) =>
      writeFileSync(file, readFileSync(file, "utf8").replace(from, to)),
    );
  for (const shard of ["1", "2"]) edit(shard, /"file": ".*",\s+"sha256": ".*"/, `"file": "r.md", "sha256": "${shard}"`);
  await drillbook("merge", "1", "2", "--out", "night");
  expect(terminal().out()).toMatch(/passes +broken.*\n +The runbook was changed/);
  edit("1", /"startedAt": "\d+/, '"startedAt": "2001');
  expect(await drillbook("merge", "1", "2", "--out", "other")).toBe(2);
  expect(terminal().err()).toContain("started too far apart");
});

test("merge refuses a missing folder, and folders in which no shard has finished", async () => {
  mkdirSync(at("dead"));
  for (const folder of ["dead", "typo"]) expect(await drillbook("merge", folder, "--out", "night")).toBe(2);
});

test.for([
  { option: "--rate=7", exitCode: 2, message: "different values of --rate" },
  { option: "--jobs=2", exitCode: 0, message: "did not check that all results come from the same commit" },
])("exits with $exitCode if only one shard has $option", async ({ exitCode, message, option }) => {
  await drillbook("run", "passes", "heals-by-itself", "--shard=1/2", "--out=1");
  await drillbook("run", "passes", "heals-by-itself", "--shard=2/2", "--out=2", option);

  expect(await drillbook("merge", "1", "2", "--out=night")).toBe(exitCode);
  expect(terminal().out() + terminal().err()).toContain(message);
});

const RTO = ["rto", "passes", "--objective=15m", "--reaction=10m", "--percentile=50", "--seed=7", "--jobs=1"];

test("merges two shards of rto into the statement of an unsharded test", async () => {
  commitChange(terminal().cwd);
  expect(await drillbook(...RTO, "--out=whole")).toBe(0);
  for (const shard of ["1", "2"]) expect(await drillbook(...RTO, "--shard", `${shard}/2`, "--out", shard)).toBe(0);
  expect(await drillbook("merge", "2", "1", "--out=merged")).toBe(0);

  const [mergedFile = "", wholeFile = ""] = globSync(at("*/rto-*/statement.html")).sort();
  const withoutRunIds = (file: string): string =>
    readFileSync(file, "utf8").replaceAll(/\d{8}T\d{6}Z-passes-\w{4}/g, "");
  expect(withoutRunIds(mergedFile)).toBe(withoutRunIds(wholeFile));

  const links = readFileSync(mergedFile, "utf8").match(/(?<=href=")\.\.[^"]+/g) ?? [];
  expect(links.map((link) => join(mergedFile, "..", link)).sort()).toEqual(globSync(at("merged/*/report.html")).sort());
});

test("writes no RTO statement if a shard is missing, given twice, or from another command", async () => {
  await drillbook(...RTO, "--shard=1/5", "--out=1");
  await drillbook(...RTO, "--shard=2/5", "--out=2", "--objective=1h");

  expect(await drillbook("merge", "1", "--out=merged")).toBe(4);
  expect(terminal().out()).toContain("Shard 2/5 did not finish");
  expect(await drillbook("merge", "1", "1", "--out=merged")).toBe(2);
  expect(await drillbook("merge", "1", "2", "--out=merged")).toBe(2);
  expect(globSync(at("**/statement.html"))).toEqual([]);
});
