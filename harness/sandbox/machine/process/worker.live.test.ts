/** What a worker in namespaces leaves behind when it exits, is killed or is kept. */
// Not execa: this checks that Node's plain IPC channel passes through `unshare`.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { PROGRAMS } from "../../../../fixtures/contracts/machine/under-test.ts";
import { RUN_LABEL_VARIABLE } from "../../../core/index.ts";
import { detectIsolation, isolationCommand } from "./isolation.ts";
import { labelledProcesses } from "./labelled-processes.ts";
import { findResidue, cleanRun, leftovers, markKept, readEntry, registerRun } from "./registry.ts";
import { runStateFolder, STATE_FOLDER_VARIABLE, workDirOf } from "./paths.ts";

const WORKER = join(import.meta.dirname, "../../../../fixtures/helpers/machine/worker.ts");
const isolation = await detectIsolation();
const NO_RESIDUE = { audited: true, processes: [], folders: [] };

let scratch: string;
let runId: string;
let worker: ChildProcess;

beforeEach(async () => {
  scratch = await mkdtemp(join(tmpdir(), "drillbook-test-"));
  process.env[STATE_FOLDER_VARIABLE] = join(scratch, "state");
  runId = `run-${scratch.slice(-6)}`;
  const [program, ...args] = isolationCommand(isolation, [
    process.execPath,
    WORKER,
    runId,
    scratch,
    JSON.stringify(PROGRAMS),
  ]);
  const env = { ...process.env, [RUN_LABEL_VARIABLE]: runId };
  worker = spawn(program, args, { detached: true, stdio: ["ignore", "inherit", "inherit", "ipc"], env });
  await registerRun({ runId, workerPid: worker.pid ?? 0, engine: null });
  await once(worker, "message");
});
afterEach(async () => {
  worker.kill("SIGKILL");
  if (existsSync(runStateFolder(runId))) await markOwnerCrashed();
  if (existsSync(runStateFolder(runId))) await cleanRun(runId);
  delete process.env[STATE_FOLDER_VARIABLE];
  await rm(scratch, { recursive: true });
});

async function markOwnerCrashed(): Promise<void> {
  const entry = { ...(await readEntry(runId)), owner: { pid: 2 ** 22 - 1, startTime: "0" } };
  await writeFile(join(runStateFolder(runId), "run.json"), JSON.stringify(entry));
}

test("passes on the worker's exit code, and leaves no residue", async () => {
  expect((await findResidue(runId)).folders).toHaveLength(2);
  expect(await leftovers()).toEqual([]); // Its owner, this process, is alive.
  const exited = once(worker, "exit");
  worker.send("end");
  expect(await exited).toEqual([7, null]);
  expect(await findResidue(runId)).toEqual(NO_RESIDUE);
});

test("cleans up after a killed worker, and spares another run's process", async () => {
  using otherRunsProcess = spawn("sleep", ["100000"], {
    env: { ...process.env, [RUN_LABEL_VARIABLE]: `${runId}-other` },
  });
  worker.kill("SIGKILL");
  await expect.poll(() => labelledProcesses(runId)).toEqual([]);

  const { folders } = await findResidue(runId);
  expect(folders).toEqual([workDirOf(runId), expect.stringContaining(`drillbook-${runId}`)]);

  await markOwnerCrashed();
  expect(await leftovers()).toMatchObject([{ runId, state: "crashed", folder: runStateFolder(runId) }]);
  expect(await cleanRun(runId)).toEqual([`control group ${folders[1]}`, `folder ${runStateFolder(runId)}`]);
  expect(await leftovers()).toEqual([]);
  expect(await findResidue(runId)).toEqual(NO_RESIDUE);
  expect(otherRunsProcess.exitCode).toBeNull();
});

test("keeps the machines with --keep until `clean` removes them", async () => {
  await markKept(runId);
  await markOwnerCrashed();
  expect(await leftovers()).toMatchObject([{ runId, state: "kept" }]);

  expect(labelledProcesses(runId)).not.toEqual([]);

  await cleanRun(runId);
  expect(labelledProcesses(runId)).toEqual([]);
});
