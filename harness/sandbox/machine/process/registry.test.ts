import { execa } from "execa";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { skipWithoutMachines } from "../../../../fixtures/helpers/live/hosts.ts";
import { identityOf } from "./labelled-processes.ts";
import { findResidue, cleanRun, leftovers, readEntry, registerRun, unregisterRun, type Leftover } from "./registry.ts";
import { runStateFolder, STATE_FOLDER_VARIABLE, workDirOf } from "./paths.ts";

let scratch: string;
let runId: string;

beforeEach(async () => {
  scratch = await mkdtemp(join(tmpdir(), "drillbook-test-"));
  process.env[STATE_FOLDER_VARIABLE] = join(scratch, "state");
  runId = `run-${scratch.slice(-6)}`;
});
afterEach(async () => {
  if ((await readEntry(runId)) !== null) {
    await setOwner(process.pid);
    await cleanRun(runId);
  }
  delete process.env[STATE_FOLDER_VARIABLE];
  await rm(scratch, { recursive: true });
});

/** Rewrites the run's owner. Null stands for one that has crashed. */
async function setOwner(pid: number | null): Promise<void> {
  const entry = await readEntry(runId);
  const owner = pid === null ? { pid: 2 ** 22 - 1, startTime: "0" } : identityOf(pid);
  await writeFile(join(runStateFolder(runId), "run.json"), JSON.stringify({ ...entry, owner }));
}

beforeEach(skipWithoutMachines);

describe("the registry", () => {
  it("refuses to clean a run that is unknown, or whose owner is alive", async () => {
    const owner = execa("sleep", ["100000"], { reject: false });
    onTestFinished(() => void owner.kill("SIGKILL"));
    await registerRun({ runId, workerPid: owner.pid ?? 0, engine: null });
    await setOwner(owner.pid ?? 0);
    await expect(cleanRun(runId)).rejects.toThrow(/still running/);
    expect(existsSync(runStateFolder(runId))).toBe(true);
    await expect(cleanRun("run-unknown")).rejects.toThrow(/no run run-unknown/);
    await expect(cleanRun("../state")).rejects.toThrow(/run/);
  });

  it("refuses to register a run twice, and keeps its folder", async () => {
    await registerRun({ runId, workerPid: process.pid, engine: null });
    await mkdir(workDirOf(runId));
    await writeFile(join(workDirOf(runId), "data"), "1");
    await expect(registerRun({ runId, workerPid: process.pid, engine: null })).rejects.toThrow(/EEXIST/);
    expect(await readFile(join(workDirOf(runId), "data"), "utf8")).toBe("1");
    expect(await readdir(join(scratch, "state", "runs"))).toEqual([runId]);
  });

  it("lists a run as left over when its owner's pid was reused", async () => {
    await registerRun({ runId, workerPid: process.pid, engine: null });
    expect(await leftovers()).toEqual([]);

    const entry = await readEntry(runId);
    const reused = { ...entry, owner: { pid: process.pid, startTime: "1" } };
    await writeFile(join(runStateFolder(runId), "run.json"), JSON.stringify(reused));
    expect(await leftovers()).toMatchObject([{ runId }]);
  });

  it.each<[string, Leftover["state"], (text: string) => string | null]>([
    ["is empty", "damaged", () => ""],
    ["is truncated", "damaged", (text) => text.slice(0, 40)],
    ["is another run's", "damaged", (text) => text.replaceAll(runId, "run-else")],
    ["is missing", "damaged", () => null],
    ["is of another machine", "elsewhere", (text) => text.replace(hostname(), "another")],
  ])("lists and cleans a run whose run.json %s", async (_how, state, damage) => {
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

  it("keeps a run on record while its engine does not answer", async () => {
    const engine = { client: "docker", host: `unix://${scratch}/no-engine.sock` };
    await registerRun({ runId, workerPid: process.pid, engine });
    const warning = expect.stringMatching(/containers may be left/);
    expect((await findResidue(runId)).processes).toEqual([warning]);
    await expect(cleanRun(runId)).rejects.toThrow(/docker/);

    await setOwner(null);
    expect(await leftovers()).toMatchObject([{ runId, dockerLeftovers: [warning] }]);

    await unregisterRun(runId);
  });
});
