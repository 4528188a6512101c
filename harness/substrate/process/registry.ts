/**
 * The runs on record: who runs what, so that what a crashed run left can be found and ended (law 9), and nothing else is.
 * Used by the front; not its business: what a run does.
 */
import { existsSync, readlinkSync } from "node:fs";
import { lstat, mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { DrillError, messageOf } from "../../core/index.ts";
import type { ResidueEntry } from "../../ledger/index.ts";
import type { EngineAddress } from "../docker/engine.ts";
import { labelledInEngine, removeFromEngine } from "../docker/labelled.ts";
import { groupsOfRun, removeGroup } from "../machine/group.ts";
import { childrenOf, identityOf, isAlive, killLabelled, labelledProcesses, showProcess } from "./labelled-processes.ts";
import type { RunEntry } from "./run-entry.ts";
import { isRunId, runFolder, runsFolder, workDirOf } from "./state-folder.ts";

const ENTRY_FILE = "run.json";
/** How long `cleanRun` keeps killing what is left of a run. */
const KILL_WITHIN_MS = 5_000;

/** What a run left that nobody looks after any more, or what was kept up on request. */
export interface Leftover {
  readonly runId: string;
  /**
   * `kept`: its cluster was left up on request and still is. `damaged`, its record, and `elsewhere`, on another machine or in another
   * container with the same home folder: it may still be going on.
   */
  readonly state: "crashed" | "kept" | "damaged" | "elsewhere";
  /** `PID COMMAND` of each living process with the run's label. */
  readonly processes: readonly string[];
  /** Its folder, with its record and its nodes' files. */
  readonly folder: string;
  /** What the files in it take on the disk. */
  readonly bytes: number;
  /** Its containers and networks in a Docker engine, or why they cannot be seen. */
  readonly inEngine: readonly string[];
}

/**
 * Puts a run on record. The caller is the front; the worker may live in namespaces: `workerPid` is its (outermost) process as
 * seen from here.
 * @throws DrillError `harness` when the run is on record already.
 */
export async function registerRun(run: {
  readonly runId: string;
  readonly workerPid: number;
  /** The Docker engine that its nodes are in; null: they are in namespaces. */
  readonly engine: EngineAddress | null;
}): Promise<void> {
  const { engine, runId, workerPid } = run;
  const front = identityOf(process.pid);
  if (front === null) throw new DrillError("environment", "registry", "this process cannot find itself in /proc");
  const folder = runFolder(runId);
  await mkdir(runsFolder(), { recursive: true, mode: 0o700 });
  try {
    await mkdir(folder, { mode: 0o700 });
  } catch (error) {
    throw new DrillError("harness", "registry", `run ${runId} cannot be put on record: ${messageOf(error)}`, {
      cause: error,
    });
  }
  await writeEntry({
    runId,
    machine: thisMachine(),
    front,
    worker: identityOf(workerPid),
    kept: false,
    engine: engine === null ? null : { host: engine.host },
  });
}

/** Removes a run's folder. Nothing happens when there is none. */
export async function unregisterRun(runId: string): Promise<void> {
  const folder = runFolder(runId);
  const removal = { recursive: true, force: true, maxRetries: 5, retryDelay: 20 };
  // Its record last: where something cannot be removed, the next `clean` still finds the run and its engine.
  for (const name of existsSync(folder) ? await readdir(folder) : [])
    if (name !== ENTRY_FILE) await rm(join(folder, name), removal);
  await rm(folder, removal);
}

/** Notes that a run's worker stays, with its cluster, after the front has ended (`--keep`). */
export async function markKept(runId: string): Promise<void> {
  await change(runId, (entry) => ({ ...entry, kept: true }));
}

/** The entry of a run, or null. */
export async function readEntry(runId: string): Promise<RunEntry | null> {
  try {
    const text = await readFile(join(runFolder(runId), ENTRY_FILE), "utf8");
    // Loaded when there is something to read: the schema library would take a part of every command's start.
    const entry = (await import("./run-entry.ts")).parseRunEntry(text);
    return entry?.runId === runId ? entry : null;
  } catch {
    return null;
  }
}

/** Every run on record without a living front, and what was kept on request. Looks only. */
export async function leftovers(): Promise<readonly Leftover[]> {
  const found: Leftover[] = [];
  for (const runId of await runIds()) {
    const state = stateOf(await readEntry(runId));
    if (state === "going on") continue;
    const folder = runFolder(runId);
    found.push({
      runId,
      state,
      processes: labelledProcesses(runId).map(showProcess),
      folder,
      bytes: await bytesBelow(folder),
      inEngine: await seenInEngine(runId),
    });
  }
  return found;
}

function stateOf(entry: RunEntry | null): Leftover["state"] | "going on" {
  if (entry === null) return "damaged";
  if (entry.machine !== thisMachine()) return "elsewhere";
  if (isAlive(entry.front)) return "going on";
  return entry.kept && entry.worker !== null && isAlive(entry.worker) ? "kept" : "crashed";
}

/** A process id means something on one machine, and in one pid namespace of it. */
function thisMachine(): string {
  return [hostname(), process.platform === "linux" ? readlinkSync("/proc/self/ns/pid") : ""].join(" ");
}

/**
 * Ends every process that carries the run's label, removes its containers, networks and work folder, and takes it off the
 * record. Its reports stay.
 * @returns what was ended and removed, a line each.
 * @throws DrillError `usage` when the run is not on record, or its front still runs; `environment` when something cannot be
 * ended or removed: then it stays on record.
 */
export async function cleanRun(runId: string): Promise<readonly string[]> {
  const folder = runFolder(runId);
  if (!existsSync(folder)) throw new DrillError("usage", "clean", `there is no run ${runId} on record`);
  const entry = await readEntry(runId);
  if (entry !== null && entry.front.pid !== process.pid && stateOf(entry) === "going on") {
    throw new DrillError("usage", "clean", `run ${runId} is still going on; end its process ${entry.front.pid}`);
  }
  const processes = labelledProcesses(runId);
  const left = await killLabelled(runId, KILL_WITHIN_MS);
  if (left.length > 0) {
    throw new DrillError(
      "environment",
      "clean",
      `processes of run ${runId} could not be killed: ${left.map(showProcess).join(", ")}`,
    );
  }
  const removed = processes.map((process) => `process ${showProcess(process)}`);
  for (const group of groupsOfRun(runId)) {
    await removeGroup(group);
    removed.push(`control group ${group}`);
  }
  const engine = await engineOf(runId);
  if (engine !== null) removed.push(...(await removeFromEngine(engine, runId)));
  try {
    await unregisterRun(runId);
  } catch (error) {
    throw new DrillError("environment", "clean", `${folder} cannot be removed: ${messageOf(error)}`, { cause: error });
  }
  return [...removed, `folder ${folder}`];
}

/**
 * The command that puts a person where the nodes of a kept run are: into its namespaces. Add a command, or nothing for
 * a shell. Empty when nothing has to be entered. Null when the run is gone.
 */
export async function howToEnter(runId: string): Promise<readonly string[] | null> {
  const entry = await readEntry(runId);
  const worker = entry?.worker ?? null;
  if (worker === null || !isAlive(worker)) return null;
  const [command = ""] = (await readFile(`/proc/${worker.pid}/cmdline`, "utf8").catch(() => "")).split("\0");
  if (command !== "unshare") return [];
  const [init] = childrenOf(worker.pid);
  if (init === undefined) return null;
  const user = process.getuid?.() === 0 ? [] : ["--user", "--preserve-credentials"];
  return ["nsenter", "--target", String(init), ...user, "--pid", "--net", "--mount"];
}

/** What the engine has of a run; where it cannot be asked, that alone. Looks only. */
async function seenInEngine(runId: string): Promise<readonly string[]> {
  const engine = await engineOf(runId);
  if (engine === null) return [];
  try {
    const { containers, networks } = await labelledInEngine(engine, runId);
    return [...containers.map((name) => `container ${name}`), ...networks.map((name) => `network ${name}`)];
  } catch (error) {
    return [`containers may be left: ${messageOf(error)}`];
  }
}

/**
 * The engine of a run's nodes: for a run whose record is damaged the one that answers now, if any. The client is looked up
 * anew, since no program is run that a record names.
 */
async function engineOf(runId: string): Promise<EngineAddress | null> {
  const entry = await readEntry(runId);
  if (entry?.engine === null || !existsSync(runFolder(runId))) return null;
  const { dockerClient, findEngine } = await import("../../tools/index.ts");
  if (entry !== null) return { client: dockerClient() ?? "docker", host: entry.engine.host };
  const found = await findEngine();
  return "version" in found ? { client: found.client, host: found.host } : null;
}

async function change(runId: string, to: (entry: RunEntry) => RunEntry): Promise<void> {
  const entry = await readEntry(runId);
  if (entry !== null) await writeEntry(to(entry));
}

/** Whole or not at all. */
async function writeEntry(entry: RunEntry): Promise<void> {
  const file = join(runFolder(entry.runId), ENTRY_FILE);
  const draft = `${file}.${process.pid}`;
  await writeFile(draft, `${JSON.stringify(entry, null, 2)}\n`, { mode: 0o600 });
  await rename(draft, file);
}

async function bytesBelow(folder: string): Promise<number> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => []);
  const sizes = entries
    .filter((entry) => entry.isFile())
    .map(async ({ name, parentPath }) =>
      lstat(join(parentPath, name)).then(
        ({ blocks }) => blocks * 512,
        () => 0, // it has just been removed
      ),
    );
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

async function runIds(): Promise<readonly string[]> {
  const folder = runsFolder();
  return existsSync(folder) ? (await readdir(folder)).filter(isRunId).toSorted() : [];
}

// What is left of a run, seen from outside its worker (law 9). Looks only.

/** Audits one run. Call it after the run's worker has ended and before its record is removed. */
export async function auditResidue(runId: string): Promise<Omit<ResidueEntry, "kind" | "atMs">> {
  return {
    audited: true,
    processes: [...labelledProcesses(runId).map(showProcess), ...(await seenInEngine(runId))],
    folders: [workDirOf(runId), ...groupsOfRun(runId)].filter((path) => existsSync(path)),
  };
}
