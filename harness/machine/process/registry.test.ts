import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { skipWithoutMachines } from "../../../fixtures/live/hosts.ts";
import { identityOf } from "./labelled-processes.ts";
import { findResidue, cleanRun, leftovers, readEntry, registerRun, unregisterRun, type Leftover } from "./registry.ts";
import { runStateFolder, STATE_FOLDER_VARIABLE, workDirOf } from "./paths.ts";

let scratch: string;
let runId: string;
const workers: ChildProcess[] = [];

beforeEach(async () => {
  scratch = await mkdtemp(join(tmpdir(), "drillbook-test-"));
  process.env[STATE_FOLDER_VARIABLE] = join(scratch, "state");
  runId = `run-${scratch.slice(-6)}`;
});
afterEach(async () => {
  for (const worker of workers.splice(0)) worker.kill("SIGKILL");
  if ((await readEntry(runId)) !== null) {
    await pretendFrontIs(process.pid);
    await cleanRun(runId);
  }
  delete process.env[STATE_FOLDER_VARIABLE];
  await rm(scratch, { recursive: true });
});

/** Rewrites who the front is: as if that front had crashed, or another one were alive. */
async function pretendFrontIs(pid: number | null): Promise<void> {
  const entry = await readEntry(runId);
  const owner = pid === null ? { pid: 2 ** 22 - 1, startTime: "0" } : identityOf(pid);
  await writeFile(join(runStateFolder(runId), "run.json"), JSON.stringify({ ...entry, owner }));
}

beforeEach(skipWithoutMachines);

describe("the registry", () => {
  it("refuse to clean a run whose front is alive, and a run they do not know", async () => {
    const owner = spawn("sleep", ["100000"]);
    workers.push(owner);
    await once(owner, "spawn");
    await registerRun({ runId, workerPid: owner.pid ?? 0, engine: null });
    await pretendFrontIs(owner.pid ?? 0);
    await expect(cleanRun(runId)).rejects.toThrow(/still going on/);
    expect(existsSync(runStateFolder(runId))).toBe(true);
    await expect(cleanRun("run-unknown")).rejects.toThrow(/no run run-unknown/);
    await expect(cleanRun("../state")).rejects.toThrow(/run/);
  });

  it("refuse the same run twice, and keep the first one's folder", async () => {
    await registerRun({ runId, workerPid: process.pid, engine: null });
    await mkdir(workDirOf(runId));
    await writeFile(join(workDirOf(runId), "data"), "1");
    await expect(registerRun({ runId, workerPid: process.pid, engine: null })).rejects.toThrow(/EEXIST/);
    expect(await readFile(join(workDirOf(runId), "data"), "utf8")).toBe("1");
    expect(await readdir(join(scratch, "state", "runs"))).toEqual([runId]);
  });

  it("tell a living owner from another process that got its id", async () => {
    await registerRun({ runId, workerPid: process.pid, engine: null });
    expect(await leftovers()).toEqual([]);
    const entry = await readEntry(runId);
    const reused = { ...entry, owner: { pid: process.pid, startTime: "1" } };
    await writeFile(join(runStateFolder(runId), "run.json"), JSON.stringify(reused));
    expect(await leftovers()).toMatchObject([{ runId }]);
  });

  it.each<[string, Leftover["state"], (text: string) => string | null]>([
    ["is empty", "damaged", () => ""],
    ["is cut", "damaged", (text) => text.slice(0, 40)],
    ["is another run's", "damaged", (text) => text.replaceAll(runId, "run-else")],
    ["is missing", "damaged", () => null],
    ["is of another machine", "elsewhere", (text) => text.replace(hostname(), "another")],
  ])("find a run whose record %s, and remove it by its name alone", async (_how, state, damage) => {
    await registerRun({ runId, workerPid: process.pid, engine: null });
    const file = join(runStateFolder(runId), "run.json");
    const text = damage(await readFile(file, "utf8"));
    await (text === null ? rm(file) : writeFile(file, text));
    await mkdir(workDirOf(runId));
    await writeFile(join(workDirOf(runId), "data"), "x".repeat(100_000));
    const [leftover] = await leftovers();
    expect(leftover).toMatchObject({ runId, state });
    expect(leftover?.bytes).toBeGreaterThanOrEqual(100_000);
    expect(await cleanRun(runId)).toEqual([`folder ${runStateFolder(runId)}`]);
    expect(await leftovers()).toEqual([]);
  });

  it("keep a run whose engine does not answer, since nobody can say what it left there", async () => {
    const engine = { client: "docker", host: `unix://${scratch}/no-engine.sock` };
    await registerRun({ runId, workerPid: process.pid, engine });
    const cannotSay = expect.stringMatching(/containers may be left/);
    expect((await findResidue(runId)).processes).toEqual([cannotSay]);
    await expect(cleanRun(runId)).rejects.toThrow(/docker/);
    await pretendFrontIs(null);
    expect(await leftovers()).toMatchObject([{ runId, dockerLeftovers: [cannotSay] }]);
    await unregisterRun(runId);
  });
});
