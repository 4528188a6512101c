/** `clean` where a run cannot be removed: something is mounted in its folder. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { registerRun } from "../sandbox/machine/index.ts";

const LAUNCHER = fileURLToPath(new URL("drillbook.js", import.meta.url));
const runs = ["run-a", "run-b"] as const;

let state: string;
beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), "drillbook-clean-"));
  vi.stubEnv("DRILLBOOK_STATE_DIR", state);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(state, { recursive: true, force: true });
});

/** A run whose supervisor has died. */
async function crash(runId: string): Promise<void> {
  await registerRun({ runId, workerPid: process.pid, engine: null });
  const record = join(state, "runs", runId, "run.json");
  const entry = JSON.parse(readFileSync(record, "utf8")) as object;
  writeFileSync(record, JSON.stringify({ ...entry, owner: { pid: 2 ** 22 - 1, startTime: "0" } }));
  mkdirSync(join(state, "runs", runId, "work", "nodes"), { recursive: true });
}

test("exits with 3 if a run cannot be removed, cleans the others, and finishes on a second try", async (context) => {
  await skipWithoutMachines(context);
  for (const runId of runs) await crash(runId);
  const nodes = join(state, "runs", "run-a", "work", "nodes");
  const clean = [process.execPath, LAUNCHER, "clean"];
  const mounted = ["--mount", "--map-root-user", "bash", "-c", 'mount -t tmpfs none "$0" && "$@"', nodes];
  const first = spawnSync("unshare", [...mounted, ...clean], { encoding: "utf8" });
  expect(first).toMatchObject({ status: 3, stdout: expect.stringMatching(/^run-b:\n {2}removed folder .*run-b\n$/) });
  expect(first.stderr).toMatch(/not cleaned: run-a: .*EBUSY/);
  const second = spawnSync(process.execPath, [LAUNCHER, "clean"], { encoding: "utf8" });
  expect(second).toMatchObject({ status: 0, stdout: expect.stringMatching(/^run-a:\n {2}removed folder .*run-a\n$/) });
});
