import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { skipWithoutMachines } from "../../fixtures/live/hosts.ts";
import { capturedTerminal, type CapturedTerminal } from "../../fixtures/workers/captured-terminal.ts";
import { systemClock } from "../core/index.ts";
import { SUBSTRATES } from "../machine/index.ts";
import type { ProgressEntry } from "./messages.ts";
import { openProgress } from "../cli/progress.ts";
import type { RunRequest } from "./request.ts";
import { runInWorker, type FinishedRun, type SupervisorDependencies } from "./supervisor.ts";

const FAKE_WORKER = { file: fileURLToPath(new URL("../../fixtures/workers/fake-worker.ts", import.meta.url)) };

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

function supervision(): SupervisorDependencies {
  const never = new AbortController().signal;
  return {
    hostSupport: SUBSTRATES.process.find(),
    progress: openProgress(terminal.stdout, { mode: "lines" }),
    interrupts: { graceful: never, forced: never, [Symbol.dispose]: () => {} },
  };
}

beforeEach(skipWithoutMachines);

test.each([
  [{}, "skipped"],
  [{ runbook: "mine.drill.yaml" }, "environment"],
])("a runbook that cannot be downloaded skips the drill, unless the user named it: %o", async (options, code) => {
  await expect(runInWorker({ ...requestOf("is-offline"), ...options }, supervision())).rejects.toMatchObject({
    code,
    message: expect.stringContaining("Without a network, copy it to"),
  });
});

/** Runs the fake drill that waits, and interrupts it as soon as its first phase is shown. */
async function interrupted(how: "soft" | "soft, then hard"): Promise<FinishedRun> {
  const soft = new AbortController();
  const hard = new AbortController();
  const plain = openProgress(terminal.stdout, { mode: "lines" });
  const progress = {
    ...plain,
    entry: (entry: ProgressEntry) => {
      plain.entry(entry);
      if (how === "soft, then hard") hard.abort(new Error("twice"));
      else soft.abort(new Error("once"));
    },
  };
  return runInWorker(requestOf("waits"), {
    ...supervision(),
    progress,
    interrupts: { graceful: soft.signal, forced: hard.signal, [Symbol.dispose]: () => {} },
  });
}

test("the first interrupt is passed on: the worker ends the drill in order, and it is judged", async () => {
  const { result, ledger, runDir } = await interrupted("soft");
  expect(result.outcome).toBe("interrupted");
  expect(ledger.entries.map((entry) => entry.kind)).toEqual(["phase", "run-error", "end", "residue"]);
  // The audit is recorded before the run is judged.
  expect(ledger.entries.at(-1)).toMatchObject({ kind: "residue", audited: true, processes: [], folders: [] });
  expect(readFileSync(join(runDir, "result.json"), "utf8")).toContain("no-leftovers");
  expect(existsSync(join(runDir, "report.html"))).toBe(true);
  expect(readdirSync(join(stateDir, "drillbook", "runs"))).toEqual([]);
});

test("the second interrupt kills the worker; no run is left on record", async () => {
  await expect(interrupted("soft, then hard")).rejects.toThrow("no ledger");
  expect(readdirSync(join(stateDir, "drillbook", "runs"))).toEqual([]);
});

test("an interrupt before the start leaves nothing at all", async () => {
  const soft = AbortSignal.abort(new Error("at once"));
  const run = runInWorker(requestOf("passes"), {
    ...supervision(),
    interrupts: { graceful: soft, forced: new AbortController().signal, [Symbol.dispose]: () => {} },
  });
  await expect(run).rejects.toThrow("at once");
  expectNothingLeft();
});

test("a scenario that is never loaded is given up and named, and leaves nothing", async () => {
  const clock = { ...systemClock(), sleep: async () => {} };
  const run = runInWorker(requestOf("hangs"), { ...supervision(), clock });
  await expect(run).rejects.toThrow("/hangs/drill.ts was not loaded within 60 s");
  expectNothingLeft();
});

function expectNothingLeft(): void {
  expect(existsSync(join(terminal.cwd, "reports"))).toBe(false);
  expect(existsSync(join(stateDir, "drillbook", "runs"))).toBe(false);
}
