/** Runs the CLI on runbooks with a planted defect, and checks the outcome and the findings. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { describe, expect, test as anyTest } from "vitest";
import { startDrillbook } from "../../../fixtures/live/drillbook-process.ts";
import { programsOrSkip } from "../../../fixtures/live/programs.ts";
import { PLANTED_RUNBOOKS } from "../../../fixtures/runbooks/etcd-quorum-loss/expected.ts";
import { exitCodeOf } from "../../../harness/core/index.ts";
import { parseResult, type DrillResult } from "../../../harness/judge/index.ts";

const PROJECT = fileURLToPath(new URL("../../../", import.meta.url));
const RUNBOOKS = join(PROJECT, "fixtures/runbooks/etcd-quorum-loss");

/** Two at a time: each is a command of its own, in a folder of its own. */
const test = anyTest.extend<{ readonly dir: string }>({
  dir: async ({ task }, use) => {
    await programsOrSkip(task.context, "etcd", "etcdctl", "etcdutl");
    const dir = mkdtempSync(join(tmpdir(), "drillbook-runbooks-"));
    await use(dir);
    rmSync(dir, { recursive: true, force: true });
  },
}).concurrent;

/** Runs the drill with these arguments. */
async function follow(
  dir: string,
  ...argv: readonly string[]
): Promise<{ readonly exitCode: number | null; readonly out: string; readonly err: string }> {
  // Two drills at the full rate would overload two cores.
  await using run = startDrillbook(["run", "etcd-quorum-loss", "--seed", "5", "--rate", "50", ...argv], {
    cwd: dir,
    stateDir: join(dir, "state"),
  });

  const { exitCode } = await run.ended;
  return { exitCode, out: run.out(), err: run.err() };
}

describe.concurrent.each(PLANTED_RUNBOOKS)("$file, which $defect", (runbook) => {
  test(`ends as ${runbook.outcome}`, async ({ dir }) => {
    const { exitCode, out } = await follow(dir, "--json", "--runbook", join(RUNBOOKS, runbook.file));
    const result: DrillResult = parseResult(out);
    const outcomes = Object.fromEntries(result.findings.map((finding) => [finding.checkId, finding.outcome]));

    expect([result.outcome, exitCode]).toEqual([runbook.outcome, exitCodeOf(runbook.outcome)]);
    expect(outcomes).toMatchObject({
      ...Object.fromEntries(runbook.failed.map((id) => [id, "failed"])),
      ...Object.fromEntries(runbook.passed.map((id) => [id, "passed"])),
      "fault-confirmed": "passed",
    });

    const settings = result.findings.find(({ checkId }) => checkId === "configuration-kept")?.summary ?? "";
    const namesFlag = settings.startsWith("`--force-new-cluster` is still in ");
    const namesLine = /^\S+ is still in n\d's settings \(\S+\.md:\d+\)/.test(settings);

    expect(namesFlag && namesLine).toBe(runbook.failed.includes("configuration-kept"));
    // The verdict depends only on the ledger, so it is identical in another folder and without scenarios/.
    expect(await judgedElsewhere(dir)).toBe(out);
  });
});

/** What `report` writes for the only run in `dir` after that was moved, by a copy of the harness without scenarios/. */
async function judgedElsewhere(dir: string): Promise<string> {
  const [runId = ""] = readdirSync(join(dir, "reports"));
  const moved = join(dir, "elsewhere");
  renameSync(join(dir, "reports", runId), moved);
  rmSync(join(moved, "result.json"));

  const bare = join(dir, "bare");
  for (const part of ["harness", "package.json"]) cpSync(join(PROJECT, part), join(bare, part), { recursive: true });
  symlinkSync(join(PROJECT, "node_modules"), join(bare, "node_modules"));
  await execa(process.execPath, [join(bare, "harness/cli/drillbook.js"), "report", moved], { reject: false });

  return readFileSync(join(moved, "result.json"), "utf8");
}
