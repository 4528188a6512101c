import { execSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";

const { drillbook, reports, reportDir, terminal } = setUpCommandLine(["passes", "fails"]);
const RUNBOOK = "scenarios/passes/runbook.md";

beforeEach(() => {
  terminal().scenarios(["passes"]);
  const commit = "git -c user.name=test -c user.email=test@localhost commit -qm runbook";
  execSync(`echo old >${RUNBOOK} && git init -q && git add . && ${commit}`, { cwd: terminal().cwd });
});

beforeEach(skipWithoutMachines);

test("compare finds the runbook's drill, and runs both versions with one seed", async () => {
  expect(await drillbook("compare", "--base=HEAD", "--runbook", RUNBOOK, "--seed=1", "--fail-on=worse")).toBe(0);
  expect(terminal().out()).toMatch(/^### .*: still works\n/);
  const runs = [
    ...terminal()
      .err()
      .matchAll(/^Pair .*: (\w+)\n.*seed (\d+)/gm),
  ].map(([, side, seed]) => `${side} ${seed}`);
  expect(runs).toEqual(["base 1", "head 1"]);
  expect(await drillbook("history")).toBe(2);
});

test("compare runs one pair of the drill's own runbook by default", async () => {
  expect(await drillbook("compare", "passes", "--base=HEAD", "--fail-on=worse")).toBe(0);
  expect(terminal().out()).toMatch(/^### scenarios\/passes\/runbook.md: still works\n/);
  expect(
    terminal()
      .err()
      .match(/^Pair .*/gm),
  ).toEqual(["Pair 1: base", "Pair 1: head"]);
});

test("rto stops when the objective is refuted, and writes the statement", async () => {
  expect(await drillbook("rto", "fails", "--objective=1h", "--percentile=50")).toBe(1);
  expect(readFileSync(join(reportDir("rto-"), "statement.html"), "utf8")).toContain(
    "fewer than 50% of such recoveries meet the RTO",
  );
});

test.for([
  [`compare --base=nowhere --runbook=${RUNBOOK}`, "git cannot read nowhere"],
  ["compare passes --base=HEAD --runbook=new.md", "There is no new.md in HEAD"],
  ["compare --base=HEAD", "Name a drill"],
  ["compare --base=HEAD~ --head=HEAD", "omit --head"],
  ["rto passes --objective=5m --runs=58", "Use at least 59 runs"],
  ["rto passes --objective=5m --shard=1/60", "at most one shard per run"],
  ["rto passes --objective=5m --resume", "Add --shard"],
  ["rto * --objective=5m", "Name one of these drills: fails, passes"],
] as const)("rejects %s", async ([command, message]) => {
  expect([await drillbook(...command.split(" ")), reports()]).toEqual([2, []]);
  expect(terminal().err()).toContain(message);
});
