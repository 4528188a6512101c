/** The project `drills` as Vitest really runs it, on fake workers. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { stripVTControlCharacters } from "node:util";
import { execa } from "execa";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { capturedTerminal } from "../../fixtures/fakes/workers/captured-terminal.ts";

const VITEST = fileURLToPath(new URL("../../node_modules/vitest/vitest.mjs", import.meta.url));
const CONFIG = fileURLToPath(new URL("../../fixtures/fakes/workers/vitest.config.ts", import.meta.url));
const GREEN = "\u001B[32m✓";
const RED = "\u001B[31m×";
const SKIPPED = "\u001B[2m\u001B[90m↓";
const REPORTER =
  "export default { onRunEnd: (run) => process.stderr.write(`chat: ${run.drillId} ${run.outcome}\\n`) };";

beforeEach(skipWithoutMachines);

async function runVitest(project: { readonly cwd: string }, variables: Readonly<Record<string, string>> = {}) {
  writeFileSync(join(project.cwd, "reporter.mjs"), REPORTER);

  const { NO_COLOR: _, ...environment } = process.env;
  const env = { ...environment, ...variables, FORCE_COLOR: "1", XDG_STATE_HOME: join(project.cwd, "state") };
  const args = [VITEST, "run", "--root", project.cwd, "--config", CONFIG, "--reporter=verbose"];
  const { exitCode, stderr, stdout } = await execa(process.execPath, args, {
    cwd: project.cwd,
    env,
    extendEnv: false,
    reject: false,
  });

  const mark = (drill: string): string | undefined =>
    stdout
      .split("\n")
      .find((line) => line.includes(`scenarios/${drill}/`))
      ?.split("\u001B[39m", 1)[0]
      ?.trim();
  return { exitCode, mark, stderr, stdout };
}

test("skips the test of a drill that cannot run with allowSkips", async () => {
  using project = capturedTerminal();
  project.scenarios(["is-skipped"]);

  const { exitCode, mark, stdout } = await runVitest(project, { ALLOW_SKIPS: "1" });

  expect(mark("is-skipped")).toBe(SKIPPED);
  expect(stdout).toContain("[missing prerequisites: network-faults (no bridge)]");
  expect(exitCode).toBe(0);
});

test("passes a Vitest test only if its drill passes or fails as expected", async () => {
  using project = capturedTerminal();
  project.scenarios(["passes", "fails-as-expected", "fails", "is-inconclusive", "refuses", "is-skipped"]);

  const { exitCode, mark, stderr } = await runVitest(project);

  expect(mark("passes")).toBe(GREEN);
  expect(mark("fails-as-expected")).toBe(GREEN);
  expect(mark("fails")).toBe(RED);
  expect(mark("is-inconclusive")).toBe(RED);
  expect(mark("refuses")).toBe(RED);
  expect(mark("is-skipped")).toBe(RED);
  expect(exitCode).toBe(1);

  const errors = stripVTControlCharacters(stderr);
  expect(errors).toContain("runbook.md:12: this step names no machine; add on=\n");
  expect(errors).toContain("chat: fails failed");
  const [, report] = /^Verdict: INCONCLUSIVE [^]*?^ +Report +(.*)$/m.exec(errors) ?? [];
  expect(existsSync(join(project.cwd, report ?? "none"))).toBe(true);
});
