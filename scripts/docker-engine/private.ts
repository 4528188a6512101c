/** Starts, stops and inspects the private Docker engine. */
import { spawn } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { identityOf, isAlive, type ProcessIdentity } from "../../harness/machine/process/labelled-processes.ts";
import { runCommand } from "../../harness/tools/command.ts";
import { dockerCommand, findEngine, PRIVATE_HOST, type DockerEngine } from "../../harness/tools/docker.ts";
import { localHost } from "../../harness/tools/program.ts";
import { CONTAINERS_GROUP, KERNEL, killGroup, makeGroup, processesOf, removeGroup, thaw, tryOr } from "./group.ts";
import { ADDRESS_POOL, BRIDGE, tearDownNetwork, setUpNetwork, type Run } from "./network.ts";
import { environmentOf, fetchPrograms } from "./programs.ts";

/** The timeout for the engine's start, which usually takes up to 6 s. */
const READY_WITHIN_MS = 60_000;
const EXIT_TIMEOUT_MS = 15_000;
/** The timeout for `docker rm`. After it, the remaining processes are killed through the cgroup. */
const DELETE_WITHIN_MS = 30_000;
const POLL_MS = 200;

/** containerd hard-codes this path for shim sockets, so the engine mounts a private tmpfs over it. */
const SHIM_FOLDER = "/run/containerd";

/** Contains the engine's socket, state and log. */
const runFolder = join(PRIVATE_HOST.replace("unix://", ""), "..");
/** Identifies the process that is starting the engine. Removed once the engine is up. */
const starterFile = join(runFolder, "starter.json");
const stateFile = join(runFolder, "state.json");
const logFile = join(runFolder, "dockerd.log");

/** The contents of state.json. */
interface State extends ProcessIdentity {
  readonly dataFolder: string;
}

/** The engine's status. `starting`: another process is starting it. `left`: it died and needs cleanup. */
export type Status =
  | { readonly kind: "stopped" | "starting" }
  | { readonly kind: "running" | "left"; readonly state: State | undefined };

export function status(): Status {
  const state = readJson(stateFile) as State | undefined;
  const starterProcess = readJson(starterFile) as ProcessIdentity | undefined;
  if (starterProcess !== undefined && starterProcess.pid !== process.pid && isAlive(starterProcess))
    return { kind: "starting" };
  const processes = processesOf(KERNEL);
  if (state !== undefined && isAlive(state) && processes.includes(state.pid)) return { kind: "running", state };
  return existsSync(runFolder) || processes.length > 0 ? { kind: "left", state } : { kind: "stopped" };
}

/** Starts the engine, which must be fully stopped. Cleans up and throws on failure or abort. */
export async function start(options: {
  progress(line: string): void;
  readonly signal: AbortSignal;
}): Promise<DockerEngine> {
  await fetchPrograms(localHost(), options);
  mkdirSync(defaultDataRoot(), { recursive: true });
  mkdirSync(runFolder, { mode: 0o700 });
  writeFileSync(starterFile, JSON.stringify(identityOf(process.pid)));
  try {
    await setUpNetwork(commandRunner());
    const engine = await launch(options.signal);
    await pruneEngine(engine);
    options.signal.throwIfAborted();
    rmSync(starterFile);
    return engine;
  } catch (error) {
    await stop();
    throw error;
  }
}

async function launch(signal: AbortSignal): Promise<DockerEngine> {
  const dataFolder = defaultDataRoot();
  const settings = join(runFolder, "daemon.json");
  writeFileSync(settings, JSON.stringify(daemonSettings(dataFolder), null, 2));
  mkdirSync(SHIM_FOLDER, { recursive: true });
  const log = openSync(logFile, "a");
  // A separate mount namespace cleans up the engine's mounts, even after a crash.
  const script = `echo $$ >'${makeGroup(KERNEL)}' && mount -t tmpfs none ${SHIM_FOLDER} && exec dockerd --config-file '${settings}'`;
  const child = spawn("unshare", ["--mount", "--propagation", "slave", "sh", "-c", script], {
    cwd: "/",
    detached: true,
    stdio: ["ignore", log, log],
    env: { ...process.env, ...environmentOf(localHost()) },
  });
  child.on("error", () => {
    // Ignore the error event. A failed spawn has no pid, which is reported below.
  });
  closeSync(log);
  child.unref();
  const identity = child.pid === undefined ? null : identityOf(child.pid);
  if (identity === null) throw new Error("unshare, of util-linux, could not be started.");
  const state: State = { ...identity, dataFolder };
  writeFileSync(stateFile, JSON.stringify(state));
  const until = performance.now() + READY_WITHIN_MS;
  for (;;) {
    const engine = await findPrivateEngine();
    if (engine !== undefined) return engine;
    signal.throwIfAborted();
    if (!isAlive(identity) || performance.now() >= until) break;
    await delay(POLL_MS);
  }
  const logTail = readFileSync(logFile, "utf8").trim().split("\n").slice(-8).join("\n");
  throw new Error(`dockerd did not come up. End of its log:\n${logTail}`);
}

/** The contents of daemon.json. */
function daemonSettings(dataFolder: string): object {
  return {
    "data-root": dataFolder,
    "exec-root": join(runFolder, "exec"),
    pidfile: join(runFolder, "docker.pid"),
    hosts: [PRIVATE_HOST],
    bridge: BRIDGE,
    "default-address-pools": [ADDRESS_POOL],
    iptables: false,
    ip6tables: false,
    "ip-forward": false,
    "ip-masq": false,
    "exec-opts": ["native.cgroupdriver=cgroupfs"],
    "cgroup-parent": CONTAINERS_GROUP,
    "shutdown-timeout": 3,
  };
}

/**
 * Stops the engine and removes everything but its images. Idempotent, and works after a crash.
 * @throws with a list of any leftovers.
 */
export async function stop(): Promise<void> {
  const before = status();
  const dataFolder = ("state" in before ? before.state?.dataFolder : undefined) ?? defaultDataRoot();
  if (before.kind === "running" && before.state !== undefined) {
    const thawTimer = setInterval(() => thaw(KERNEL), POLL_MS);
    await pruneEngine(await findPrivateEngine());
    if (isAlive(before.state)) process.kill(before.state.pid, "SIGTERM");
    const until = performance.now() + EXIT_TIMEOUT_MS;
    while (processesOf(KERNEL).length > 0 && performance.now() < until) await delay(POLL_MS);
    clearInterval(thawTimer);
  }
  const processes = await killGroup(KERNEL, EXIT_TIMEOUT_MS);
  const groups = removeGroup(KERNEL);
  const interfaces = await tearDownNetwork(commandRunner(), dataFolder);
  const mounts = readFileSync("/proc/self/mounts", "utf8").split("\n");
  const left = [
    ...processes.map((pid) => `process ${pid}`),
    ...groups,
    ...interfaces,
    ...mounts
      .map((line) => line.split(" ")[1] ?? "")
      .filter((point) => point.startsWith(`${dataFolder}/`) || point.startsWith(`${runFolder}/`)),
  ];
  if (left.length > 0) {
    throw new Error(`The private engine left behind: ${left.join(", ")}. Run stop again.`);
  }
  // Delete Docker's network database, or the next start would recreate the old bridges.
  rmSync(join(dataFolder, "network"), { recursive: true, force: true });
  rmSync(runFolder, { recursive: true, force: true });
  // Fails harmlessly if another containerd uses the folder.
  tryOr(() => rmdirSync(SHIM_FOLDER), undefined);
}

/** Docker's data root for a new start. A running engine's is in state.json, since the cache path can change. */
function defaultDataRoot(): string {
  return join(localHost().cacheDir, "docker-engine", "data");
}

/** Returns a function that runs commands. It prefers the downloaded iptables to the host's. */
function commandRunner(): Run {
  const machine = localHost();
  const environment = environmentOf(machine);
  return (file, ...args) => runCommand(machine, file, args, { environment, timeoutMs: 20_000 });
}

/** The private engine, if it answers. */
async function findPrivateEngine(): Promise<DockerEngine | undefined> {
  const machine = localHost();
  const engine = await findEngine({ ...machine, environment: { ...machine.environment, DOCKER_HOST: PRIVATE_HOST } });
  return "version" in engine ? engine : undefined;
}

/** Removes all containers, networks and volumes, but no images. Ignores errors, since `stop` checks for leftovers. */
async function pruneEngine(engine: DockerEngine | undefined): Promise<void> {
  if (engine === undefined) return;
  const docker = (...args: readonly string[]) => dockerCommand(engine, args, { timeoutMs: DELETE_WITHIN_MS });
  const containers = (await docker("ps", "--all", "--quiet")).stdout.split("\n").filter(Boolean);
  if (containers.length > 0) await docker("rm", "--force", "--volumes", ...containers);
  await docker("network", "prune", "--force");
  await docker("volume", "prune", "--all", "--force");
}

/** Reads a JSON file. Returns undefined if it is missing or truncated. */
function readJson(file: string): unknown {
  return tryOr(() => JSON.parse(readFileSync(file, "utf8")) as unknown, undefined);
}
