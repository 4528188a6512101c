import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { FAKE_WORKER } from "../../../fixtures/fakes/workers/command-line.ts";
import { skipWithoutMachines } from "../../../fixtures/helpers/live/hosts.ts";
import { capturedTerminal, type CapturedTerminal } from "../../../fixtures/fakes/workers/captured-terminal.ts";
import { systemClock } from "../../core/index.ts";
import type { FinishedRun } from "./finish-run.ts";
import type { Interrupts } from "../interrupts.ts";
import type { Reporter } from "../reporter.ts";
import type { RunRequest } from "../request.ts";
import { newRunId } from "../results/run-folder.ts";
import { Session } from "../session.ts";
import { runInWorker } from "./supervisor.ts";

let stateDir: string;
let terminal: CapturedTerminal;
beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), "drillbook-state-"));
  vi.stubEnv("XDG_STATE_HOME", stateDir);
  terminal = capturedTerminal();
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(stateDir, { recursive: true, force: true });
  terminal[Symbol.dispose]();
});

function requestOf(drillId: string): RunRequest {
  return {
    runId: newRunId(drillId),
    drill: { id: drillId, file: `/${drillId}/drill.ts` },
    control: "none",
    runbookKind: "as-written",
    pastRecovery: null,
    seed: 1,
    out: join(terminal.cwd, "reports"),
    substrate: "process",
    keep: false,
    workerModule: FAKE_WORKER,
  };
}

function openSession(signals: Partial<Interrupts> = {}, reporters: readonly Reporter[] = []): Session {
  const neverAborted = new AbortController().signal;
  const interrupts = { graceful: neverAborted, forced: neverAborted, ...signals };
  return new Session({ out: "reports" }, { cwd: terminal.cwd, reporters, interrupts });
}

beforeEach(skipWithoutMachines);

test.each([
  [{}, "skipped"],
  [{ runbook: "mine.drill.yaml" }, "environment"],
])("skips a drill whose runbook cannot be downloaded, unless --runbook names it: %o", async (options, code) => {
  await expect(runInWorker({ ...requestOf("is-offline"), ...options }, openSession())).rejects.toMatchObject({
    code,
    message: expect.stringContaining("Without a network, copy it to"),
  });
});

/** Runs the fake drill that waits, and interrupts it as soon as its first phase is shown. */
async function interrupted(how: keyof Interrupts): Promise<FinishedRun> {
  const stop = new AbortController();
  const reporter = { onProgress: () => stop.abort() };
  return runInWorker(requestOf("waits"), openSession({ [how]: stop.signal }, [reporter]));
}

test("stops the worker gracefully and judges the run on the first interrupt", async () => {
  const { result, ledger, runDir } = await interrupted("graceful");
  expect(result.outcome).toBe("interrupted");
  expect(ledger.entries.map((entry) => entry.kind)).toEqual(["phase", "run-error", "end", "residue"]);
  // The audit is recorded before the run is judged.
  expect(ledger.entries.at(-1)).toMatchObject({ kind: "residue", audited: true, processes: [], folders: [] });
  expect(readFileSync(join(runDir, "result.json"), "utf8")).toContain("no-leftovers");
  expect(existsSync(join(runDir, "report.html"))).toBe(true);
  expect(readdirSync(join(stateDir, "drillbook", "runs"))).toEqual([]);
});

test("kills the worker and unregisters the run on the second interrupt", async () => {
  await expect(interrupted("forced")).rejects.toThrow("no ledger");
  expect(readdirSync(join(stateDir, "drillbook", "runs"))).toEqual([]);
});

test("leaves nothing when interrupted before the start", async () => {
  const graceful = AbortSignal.abort(new Error("at once"));
  const run = runInWorker(requestOf("passes"), openSession({ graceful }));
  await expect(run).rejects.toThrow("at once");
  expectNothingLeft();
});

test("times out on a scenario that never loads, and leaves nothing", async () => {
  const clock = { ...systemClock(), sleep: async () => {} };
  const run = runInWorker(requestOf("hangs"), openSession(), clock);
  await expect(run).rejects.toThrow("/hangs/drill.ts was not loaded within 60 s");
  expectNothingLeft();
});

function expectNothingLeft(): void {
  expect(existsSync(join(terminal.cwd, "reports"))).toBe(false);
  expect(existsSync(join(stateDir, "drillbook", "runs"))).toBe(false);
}

test("bypasses the user's proxy for the drill's own addresses", async () => {
  vi.stubEnv("NODE_USE_ENV_PROXY", "1");
  vi.stubEnv("http_proxy", "http://127.0.0.1:2");
  vi.stubEnv("no_proxy", "example.org");

  const run = await runInWorker(requestOf("asks-its-own-address"), openSession());

  expect(run).toMatchObject({ result: { outcome: "passed" } });
});
