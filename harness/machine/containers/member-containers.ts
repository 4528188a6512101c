/** Records the starts and exits of etcd's containers on one machine, from Docker's events. */
import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { DrillError } from "../../core/index.ts";
import { redactVariable, type Actor } from "../../ledger/index.ts";
import {
  openLogWithStartLine,
  readLogFrom,
  serviceLogPath,
  trackProcess,
  type NodeContext,
  type TrackedProcess,
} from "../process/process-log.ts";
import type { NodeDriver } from "../substrate.ts";
import { engineEnvironment, runDocker, type EngineAddress } from "./engine.ts";

/** Starts and tracks the members' containers. Disposing it leaves them running. */
export interface MemberContainers extends AsyncDisposable {
  start(name: string, actor: Actor): Promise<void>;
  signal(name: string, signal: NodeJS.Signals, actor: Actor): Promise<void>;
  attributeShellsTo(actor: Actor): AsyncDisposable;
  isRunning(name: string): boolean;
  exited(name: string): Promise<void>;
  /** Records the exit of every container. Call after the machine was deleted. */
  recordAllExits(actor: Actor): void;
}

/** A Docker event (https://docs.docker.com/reference/cli/docker/system/events). */
interface EngineEvent {
  readonly Action: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
  readonly timeNano: number;
}

const INSPECT_FORMAT =
  "[{{.RestartCount}}, {{.State.Restarting}}, {{.State.Pid}}, {{json .Path}}, {{json .Args}}, {{json .Config.Env}}]";
type StringList = readonly string[] | null;
type Inspection = readonly [number, boolean, number, path: string | null, args: StringList, environment: StringList];
const FALLBACK_DOCKER_INSPECT_JSON = "[0, false, 0, null, null, null]";

interface WatchOptions extends NodeContext {
  /** The member's containers have the label `label` with this value. */
  readonly container: string;
  readonly label: string;
}

/** Controls a machine's member through Docker. Dispose of the result before the machine is removed. */
export function withMemberContainers(
  machine: NodeDriver,
  options: Omit<WatchOptions, "node">,
): NodeDriver & AsyncDisposable {
  const watch = (): MemberContainers => {
    const engine = machine.engine();
    if (engine === null) throw new DrillError("harness", "provision", `${machine.name} has no Docker engine`);
    return watchMemberContainers({ ...options, node: machine.name, engine });
  };
  let containers = watch();
  return {
    ...machine,
    start: async (process, actor) => containers.start(process, actor),
    signal: async (process, signal, actor) => containers.signal(process, signal, actor),
    attributeShellsTo: (actor) => containers.attributeShellsTo(actor),
    isRunning: (process) => containers.isRunning(process),
    exited: async (process) => containers.exited(process),
    readLog: async (process, fromByte) => readLogFrom(serviceLogPath(options.run, machine.name, process), fromByte),
    deleteMachine: async (actor) => {
      await machine.deleteMachine(actor);
      containers.recordAllExits(actor);
      await containers[Symbol.asyncDispose]();
    },
    installMachine: async () => {
      await machine.installMachine();
      containers = watch();
    },
    [Symbol.asyncDispose]: async () => containers[Symbol.asyncDispose](),
  };
}

/** Starts tracking etcd's containers. Containers that are already running are not seen. */
export function watchMemberContainers(options: WatchOptions & { readonly engine: EngineAddress }): MemberContainers {
  const { container: memberName, engine, label } = options;
  /** The running containers by id. Their names come from their label, which `docker rename` does not change. */
  const runningContainers = new Map<string, TrackedProcess>();
  /** Who asked to start each container. A start without an entry here came from the runbook or the restart policy. */
  const pendingStarts = new Map<string, Actor>();
  let shellActor: Actor = "runbook";
  const restarts = automaticRestartDetector();
  const dockerProcesses = new Set<ChildProcess>();

  const spawnDocker = (args: readonly string[], output: number | "pipe"): ChildProcess => {
    const env = { ...process.env, ...engineEnvironment(engine) };
    const child = spawn(engine.client, args, { env, stdio: ["ignore", output, output === "pipe" ? "ignore" : output] });
    child.on("error", () => {}); // Without this listener, a failed spawn would crash the drill.
    dockerProcesses.add(child);
    child.once("exit", () => dockerProcesses.delete(child));
    return child;
  };

  const recordStart = async (id: string, name: string, startedAtUnixNs: number): Promise<void> => {
    const inspectionJson = await runDocker(engine, ["inspect", "--format", INSPECT_FORMAT, id]).catch(
      () => FALLBACK_DOCKER_INSPECT_JSON,
    );
    const [restartCount, isRestarting, pid, path, args, environment] = JSON.parse(inspectionJson) as Inspection;
    const isAutomatic = restarts.isAutomatic(id, { restarts: restartCount, isRestarting });
    const actor = isAutomatic ? null : (pendingStarts.get(name) ?? shellActor);
    if (!isAutomatic) pendingStarts.delete(name);
    const command = [path, ...(args ?? [])].filter((word) => word !== null);
    const variables = (environment ?? []).map(redactVariable);
    const trackedProcess = trackProcess(options, name, pid);
    runningContainers.set(id, trackedProcess);
    trackedProcess.record("started", { actor, command, variables });
    using log = openLogWithStartLine(options, name, command);
    spawnDocker(["logs", "--follow", "--since", formatUnixSeconds(startedAtUnixNs), id], log.fd);
  };
  const recordExit = (id: string, exitCode: number | null, actor: Actor | null): void => {
    const trackedProcess = runningContainers.get(id);
    runningContainers.delete(id);
    trackedProcess?.record("exited", { actor: actor ?? trackedProcess.killedBy(), exitCode });
  };
  const onEvent = async ({ Action, Actor: { Attributes, ID }, timeNano }: EngineEvent): Promise<void> => {
    const name = Attributes[label] ?? "";
    if (Action === "start") await recordStart(ID, name, timeNano);
    if (Action === "die") recordExit(ID, Number(Attributes["exitCode"]), null);
  };

  const eventArgs = ["events", "--filter", "type=container", "--filter", `label=${label}=${memberName}`];
  const eventsProcess = spawnDocker([...eventArgs, "--format", "{{json .}}"], "pipe");
  /** Handle the events one at a time, so that they are recorded in order. */
  let eventQueue = Promise.resolve();
  if (eventsProcess.stdout !== null)
    createInterface({ input: eventsProcess.stdout }).on("line", (line) => {
      eventQueue = eventQueue.then(async () => onEvent(JSON.parse(line) as EngineEvent));
    });

  const findContainer = (name: string): readonly [string, TrackedProcess] | undefined =>
    [...runningContainers].find(([, container]) => container.name === name);
  return {
    start: async (name, actor) => {
      pendingStarts.set(name, actor);
      try {
        await runDocker(engine, ["start", name]);
      } catch (error) {
        pendingStarts.delete(name); // So that a later start is not attributed to this actor.
        throw error;
      }
    },
    attributeShellsTo: (actor) => {
      shellActor = actor;
      return { [Symbol.asyncDispose]: async () => eventQueue.finally(() => (shellActor = "runbook")) };
    },
    signal: async (name, signal, actor) => {
      const containerEntry = findContainer(name);
      if (containerEntry === undefined) return;
      const [id, trackedProcess] = containerEntry;
      trackedProcess.record("signalled", { actor, signal });
      await runDocker(engine, ["kill", `--signal=${signal}`, id]);
    },
    isRunning: (name) => findContainer(name) !== undefined,
    exited: async (name) => findContainer(name)?.[1].exited,
    recordAllExits: (actor) => {
      for (const id of runningContainers.keys()) recordExit(id, null, actor);
    },
    [Symbol.asyncDispose]: async () => {
      for (const child of dockerProcesses) child.kill("SIGKILL");
      await eventQueue.catch(() => {});
    },
  };
}

/** Formats a time for `docker logs --since`. As a floating-point number, `unixNs` is off by under a microsecond. */
function formatUnixSeconds(unixNs: number): string {
  const digits = BigInt(unixNs).toString().padStart(10, "0");
  return `${digits.slice(0, -9)}.${digits.slice(-9)}`;
}

// Docker's events do not say whether the restart policy caused a start, so this uses the container's RestartCount.
// Docker raises it before each automatic restart and resets it on a manual start (Docker 26, daemon/monitor.go).

export interface RestartState {
  /** `.RestartCount` from `docker inspect`. */
  readonly restarts: number;
  /** `.State.Restarting` from `docker inspect`. If true, `restarts` already includes the next restart. */
  readonly isRestarting: boolean;
}

/** Detects starts caused by Docker's restart policy. Call `isAutomatic` for every start, in order. */
export function automaticRestartDetector(): { isAutomatic(id: string, state: RestartState): boolean } {
  /** Automatic restarts handled so far, by container id. Docker's count may be ahead, since it is read later. */
  const restartCounts = new Map<string, number>();
  return {
    isAutomatic: (id, { isRestarting, restarts }) => {
      const previousCount = restartCounts.get(id);
      const isAutomatic = previousCount !== undefined && restarts - (isRestarting ? 1 : 0) > previousCount;
      restartCounts.set(id, isAutomatic ? previousCount + 1 : 0);
      return isAutomatic;
    },
  };
}
