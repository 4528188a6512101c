/** Drills that end at a random instant. Each nightly run draws new instants. */
import { randomInt } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test, type TestContext } from "vitest";
import { $ } from "zx";
import { startDrillbook } from "../fixtures/helpers/live/drillbook-process.ts";
import { programsOrSkip } from "../fixtures/helpers/live/programs.ts";
import { judge } from "../harness/analysis/judge/index.ts";
import { readLedger, resolveLedgerFile } from "../harness/ledger/index.ts";
import { labelledProcesses, sendSignal } from "../harness/sandbox/machine/process/labelled-processes.ts";

const ROOT = join(import.meta.dirname, "..");

async function folderFor(context: TestContext): Promise<string> {
  await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
  const folder = mkdtempSync(join(tmpdir(), "drillbook-endings-"));
  context.onTestFinished(() => rmSync(folder, { recursive: true }));

  return folder;
}

/** Before a release, set ENDINGS=100. */
const ENDINGS = Array.from({ length: Number(process.env["ENDINGS"] ?? 6) }, (_, index) => ({
  how: ["SIGINT", "SIGKILL", "SIGKILL of every process"][index % 3] ?? "",
  afterMs: (index % 2) * 30_000 + randomInt(500, 30_000),
}));

test.concurrent.for(ENDINGS)(
  "blames no runbook and leaves nothing behind on $how after $afterMs ms",
  async (ending, context) => {
    const cwd = await folderFor(context);
    const stateDir = join(cwd, "state");
    await using run = startDrillbook(["run", "etcd-quorum-loss", "--rate", "20", "--out", "."], { cwd, stateDir });

    await Promise.race([delay(ending.afterMs), run.ended]);
    const runId = (): string => readdirSync(cwd).find((name) => name.includes("quorum-loss")) ?? "none";
    run.kill(ending.how === "SIGINT" ? "SIGINT" : "SIGKILL");
    if (ending.how.includes("every")) for (const { pid } of labelledProcesses(runId())) sendSignal(pid, "SIGKILL");
    await run.ended;
    await context.expect.poll(() => labelledProcesses(runId()), { timeout: 120_000 }).toEqual([]);

    const env = { ...process.env, XDG_STATE_HOME: stateDir };
    await $({ cwd, env, quiet: true })`${process.execPath} ${ROOT}/harness/cli/drillbook.js clean`;

    const file = resolveLedgerFile(join(cwd, runId(), "ledger.ndjson"));
    if (!existsSync(file)) return;

    const ledger = await readLedger(file);
    const { findings, notes, outcome } = judge(ledger);
    const broken = findings.filter((finding) => finding.outcome === "broken");

    // The `residue` entry follows the teardown, so the drill may have finished before the signal.
    const isFinished = ledger.entries.some(({ kind }) => kind === "residue");
    expect(outcome, JSON.stringify([notes, broken])).toBeOneOf(
      isFinished ? ["interrupted", "passed"] : ["interrupted"],
    );
    expect(broken).toEqual([]);
  },
);
