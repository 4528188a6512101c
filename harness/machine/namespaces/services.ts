/** Controls a machine's services through systemd, and records every process start, signal and exit. */
import { type ChildProcess } from "node:child_process";
import { fstatSync, readdirSync, readFileSync } from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Disk } from "../disk/disk.ts";
import type { Root } from "../disk/resolve.ts";
import { DrillError, messageOf, runSecrets, tryOr, waitUntil } from "../../core/index.ts";
import { redactVariable, type Actor } from "../../ledger/index.ts";
import {
  identityOf,
  isAlive,
  readProc,
  readProcList,
  sendSignal,
  type ProcessIdentity,
} from "../process/labelled-processes.ts";
import {
  openLogWithStartLine,
  readLogFrom,
  serviceLogPath,
  trackProcess,
  type NodeContext,
  type TrackedProcess,
} from "../process/process-log.ts";
import { isSystemService } from "./disk.ts";
import { awaitServiceExit, followJournal, readServiceExit, type ServiceExit } from "./journal.ts";
import { BootError } from "../boot-error.ts";

interface ServicesOptions extends NodeContext {
  /** The machine's cgroup. systemd creates a child cgroup in it for each service. */
  readonly group: string;
  readonly disk: Disk;
  /** The root without the machine's mounts, where the journal outlasts a shutdown. */
  readonly storedRoot: Root;
  /** A time before the boot. */
  readonly bootedAtUnixMs: number;
  /** Runs a program on the machine as root. @returns its output. @throws Error when it fails. */
  readonly runAsRoot: (command: readonly string[]) => Promise<string>;
}

/** A machine's systemd services. Dispose after poweroff, to stop polling and rethrow any ledger error. */
export interface Services extends AsyncDisposable {
  /** Starts a service. @throws DrillError `harness` if the service is already running or fails to start. */
  start(name: string, actor: Actor): Promise<void>;
  /** Stops a service as a shutdown does, and waits until its log is complete. */
  stop(name: string): Promise<void>;
  /** Waits until systemd has started these services. @throws DrillError `environment` if the boot ends without one. */
  awaitBoot(names: readonly string[]): Promise<void>;
  /** Signals all processes of a service. Does nothing if the service is not running. */
  signal(name: string, signal: NodeJS.Signals, actor: Actor): void;
  /** The service's main pid in this process's PID namespace, or null if it is not running. */
  pidOf(name: string): number | null;
  /** The names of the running services. */
  names(): readonly string[];
  exited(name: string): Promise<void>;
  readLog(name: string, fromByte: number): Promise<Uint8Array>;
  /** Until disposed, service starts and stops from a shell are recorded as caused by `actor`, not by the runbook. */
  attributeShellsTo(actor: Actor): AsyncDisposable;
  /** Notes who powered the machine off, so that the resulting service exits are attributed to them. */
  markPoweredOff(actor: Actor): void;
}

/** A process gets these from its own errors (signal(7)), as a dqlite leader does on a full disk. */
const CRASH_SIGNALS = new Set(["SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGSEGV", "SIGTRAP"]);

/** How often to poll the services. It must be short, because a member with bad flags exits after about 20 ms. */
const POLL_INTERVAL_MS = 10;
const EXEC_TIMEOUT_MS = 1000;
const START_TIMEOUT_MS = 10_000;
/** systemd's default timeout for a start or a stop, plus a margin. */
const STOP_TIMEOUT_MS = 100_000;
/** How long to wait for log lines after an exit. journald notifies readers about 250 ms late (journal-file.c). */
const JOURNAL_DELAY_MS = 2000;
/** Matches the message that systemd logs after a service has exited. */
const EXIT_MESSAGE_PATTERN = /: (Deactivated successfully|Failed with result)/g;

interface RunningService extends TrackedProcess {
  readonly main: ProcessIdentity;
  /** systemd's INVOCATION_ID, which identifies one run of the service in the journal. */
  readonly invocation: string;
}

/** Starts polling the machine's services. */
export function watchServices(options: ServicesOptions): Services {
  const { disk, group, node, run, runAsRoot, storedRoot } = options;
  const runningServices = new Map<string, RunningService>();
  const pendingStarts = new Map<string, PromiseWithResolvers<Actor> & { readonly actor: Actor }>();
  const logFollowers = new Map<string, ChildProcess>();
  const lastInvocationByService = new Map<string, string>();
  const endedInvocationByService = new Map<string, string>();
  /** How often each service has exited, and how many of those exits already appear in its log file. */
  const exitsByService = new Map<string, { readonly atMs: number; readonly count: number }>();
  const loggedExitsByService = new Map<string, { readonly toByte: number; readonly count: number }>();
  let shellActor: Actor = "runbook";
  let poweredOffBy: Actor | null = null;
  /** The journal also has the earlier boots, whose lines are in the log files already. */
  const sinceFlag = `--since=@${options.bootedAtUnixMs / 1000}`;
  const logFileOf = (name: string): string => serviceLogPath(run, node, name);

  /** Records events one at a time, so that the ledger keeps their order. */
  let eventQueue = Promise.resolve();
  let recorderError: Error | undefined;
  const enqueue = (recordEvent: () => Promise<void>): void =>
    void (eventQueue = eventQueue.then(recordEvent).catch((error: unknown) => void (recorderError ??= error as Error)));

  /** Waits for journald to write its pending messages, which can take seconds on a busy host. */
  const syncAndReadExit = async (invocation: string): Promise<ServiceExit | null> => {
    await runAsRoot(["journalctl", "--sync"]).catch(() => {});
    return readServiceExit(storedRoot, invocation);
  };
  const wasRestartedBySystemd = async (invocation: string): Promise<boolean> =>
    (await syncAndReadExit(invocation))?.willRestart === true;
  const onStart = (name: string, main: ProcessIdentity): void => {
    const firstSeen = startOf(main.pid, disk);
    if (firstSeen === null) return;
    const settledStart = afterExec(main, firstSeen, disk);
    const pendingStart = pendingStarts.get(name);
    pendingStarts.delete(name);
    const previousInvocation = lastInvocationByService.get(name);
    const invocation =
      invocationOf(main.pid) || tryOr(() => disk.readLink(`/run/systemd/units/invocation:${name}.service`), "");
    lastInvocationByService.set(name, invocation);
    const trackedProcess = trackProcess(options, name, main.pid);
    runningServices.set(name, { ...trackedProcess, main, invocation });
    using log = openLogWithStartLine(options, name, firstSeen.command);
    if (previousInvocation === undefined) loggedExitsByService.set(name, { count: 0, toByte: fstatSync(log.fd).size });
    const journalArgs = ["--lines=all", sinceFlag, "--output=cat", `--unit=${name}.service`];
    const follower = logFollowers.get(name) ?? followJournal(storedRoot, journalArgs, log.fd);
    if (follower !== undefined) logFollowers.set(name, follower);
    enqueue(async () => {
      const actor =
        pendingStart?.actor ??
        (previousInvocation !== undefined && (await wasRestartedBySystemd(previousInvocation)) ? null : shellActor);
      const { isScript: _isScript, ...start } = await settledStart;
      runSecrets.addVariables(Object.fromEntries(start.variables.map((variable) => variable.split(/=(.*)/s, 2))));
      trackedProcess.record("started", { actor, ...start, variables: start.variables.map(redactVariable) });
      pendingStart?.resolve(pendingStart.actor);
    });
  };
  const onExit = (name: string, service: RunningService): void => {
    const { invocation } = service;
    runningServices.delete(name);
    // Old children that outlive the main process are no new start. A young one may be a daemon that it has forked.
    if (invocation !== "" && pidsOfService(group, name).some(isOld)) endedInvocationByService.set(name, invocation);
    exitsByService.set(name, { atMs: performance.now(), count: (exitsByService.get(name)?.count ?? 0) + 1 });
    enqueue(async () => {
      const exit =
        poweredOffBy === null
          ? ((await awaitServiceExit(storedRoot, invocation)) ?? (await syncAndReadExit(invocation)))
          : null;
      const { exitCode = null, wasStopped = false, signal = poweredOffBy === null ? null : "SIGKILL" } = exit ?? {};
      const actor = service.killedBy() ?? poweredOffBy;
      // If the service was stopped or killed and the harness did not do it, attribute that to a shell command.
      const isEndedByShell = actor === null && (wasStopped || (signal !== null && !CRASH_SIGNALS.has(signal)));
      if (isEndedByShell) service.record("signalled", { actor: shellActor, signal: wasStopped ? "SIGTERM" : signal });
      service.record("exited", { actor: isEndedByShell ? shellActor : actor, exitCode, signal });
    });
  };
  const poll = (): void => {
    for (const [name, service] of runningServices) if (!isAlive(service.main)) onExit(name, service);
    for (const name of nonSystemServicesIn(group)) {
      const main = runningServices.has(name) ? null : mainProcess(group, name, endedInvocationByService.get(name));
      if (main !== null) onStart(name, main);
    }
  };

  const countLoggedExits = async (name: string): Promise<number> => {
    const { count, toByte } = loggedExitsByService.get(name) ?? { count: 0, toByte: 0 };
    const text = Buffer.from(await readLogFrom(logFileOf(name), toByte)).toString("latin1");
    const lines = text.slice(0, text.lastIndexOf("\n") + 1);
    const progress = { toByte: toByte + lines.length, count: count + (lines.match(EXIT_MESSAGE_PATTERN)?.length ?? 0) };
    loggedExitsByService.set(name, progress);
    return progress.count;
  };

  const timer = setInterval(poll, POLL_INTERVAL_MS);
  const services: Services = {
    stop: async (name) => {
      await runAsRoot(["systemctl", "stop", "--no-block", name]);
      await waitUntil(run, STOP_TIMEOUT_MS, () => !runningServices.has(name), POLL_INTERVAL_MS);
      await services.readLog(name, Number.MAX_SAFE_INTEGER);
    },
    awaitBoot: async (names) => {
      const findMissing = (): string | undefined => names.find((name) => !lastInvocationByService.has(name));
      // The command fails in every state but `running`.
      const isBooting = async (): Promise<boolean> =>
        /^(?:initializing|starting|)$/.test(
          (await runAsRoot(["sh", "-c", "systemctl is-system-running || true"])).trim(),
        );
      await waitUntil(run, STOP_TIMEOUT_MS, async () => findMissing() === undefined || !(await isBooting()), 100);
      await waitUntil(run, EXEC_TIMEOUT_MS, () => findMissing() === undefined);

      const missing = findMissing();
      if (missing !== undefined) throw new BootError(missing);
    },
    start: async (name, actor) => {
      const startError = (reason: string): DrillError =>
        new DrillError("harness", "start", `cannot start ${name} on ${node}: ${reason}`);
      if (runningServices.has(name) || pendingStarts.has(name)) throw startError("it is running already");
      const pendingStart = { ...Promise.withResolvers<Actor>(), actor };
      pendingStarts.set(name, pendingStart);
      const onStartTimeout = (): void => pendingStart.reject(startError(`nothing runs after ${START_TIMEOUT_MS} ms`));
      using _deadline = setTimeout(onStartTimeout, START_TIMEOUT_MS);
      try {
        // Reload the unit in case the runbook changed it. The first start does not need that.
        if (lastInvocationByService.has(name)) await runAsRoot(["systemctl", "daemon-reload"]);
        await runAsRoot(["systemctl", "start", "--no-block", name]);
        await pendingStart.promise;
      } catch (error) {
        throw error instanceof DrillError ? error : startError(messageOf(error));
      } finally {
        pendingStarts.delete(name);
      }
    },
    signal: (name, signal, actor) => {
      const service = runningServices.get(name);
      if (service === undefined) return;
      service.record("signalled", { actor, signal });
      for (const pid of pidsOfService(group, name)) sendSignal(pid, signal);
    },
    pidOf: (name) => runningServices.get(name)?.main.pid ?? null,
    names: () => [...runningServices.keys()],
    exited: async (name) => {
      await runningServices.get(name)?.exited;
      await eventQueue;
    },
    readLog: async (name, fromByte) => {
      const file = logFileOf(name);
      const { atMs, count } = exitsByService.get(name) ?? { atMs: -Infinity, count: 0 };
      const deadlineMs = atMs + JOURNAL_DELAY_MS;
      while (!runningServices.has(name) && performance.now() < deadlineMs && (await countLoggedExits(name)) < count)
        await run.clock.sleep(20);
      return readLogFrom(file, fromByte);
    },
    attributeShellsTo: (actor) => {
      shellActor = actor;
      return {
        [Symbol.asyncDispose]: async () => {
          poll();
          await eventQueue;
          shellActor = "runbook";
        },
      };
    },
    markPoweredOff: (actor) => void (poweredOffBy ??= actor),
    [Symbol.asyncDispose]: async () => {
      poll();
      clearInterval(timer);
      for (const log of logFollowers.values()) log.kill("SIGKILL");
      await eventQueue;
      if (recorderError !== undefined) throw recorderError;
    },
  };
  return services;
}

interface Start {
  readonly command: readonly string[];
  readonly variables: readonly string[];
  readonly configuration?: string;
  readonly isScript: boolean;
}

/** What a process was started with. Null while it calls exec: cmdline and environ then read as empty. */
function startOf(pid: number, disk: Disk): Start | null {
  const [argv, variables] = [readProcList(pid, "cmdline"), readProcList(pid, "environ")];
  if (argv.length === 0 || readProcList(pid, "cmdline").join() !== argv.join()) return null;
  const isScript = /(^|\/)(ba|da)?sh$/.test(argv[0] ?? "");
  // The kernel prepends the interpreter to a script.
  const command = isScript && argv[1]?.startsWith("/") === true ? argv.slice(1) : argv;
  const configuration = readConfigFileOf(command, disk);
  return { command, variables, isScript, ...(configuration !== null && { configuration }) };
}

/** A wrapper script may `exec` the program. Waits for that, so that the record does not depend on the time of a poll. */
async function afterExec(main: ProcessIdentity, firstSeen: Start, disk: Disk): Promise<Start> {
  let start = firstSeen;
  for (const deadlineMs = performance.now() + EXEC_TIMEOUT_MS; start.isScript && performance.now() < deadlineMs;) {
    await delay(POLL_INTERVAL_MS);
    if (!isAlive(main)) break;
    start = startOf(main.pid, disk) ?? start;
  }
  return start;
}

/** The contents of the command's `--config-file`, or null if there is none. */
function readConfigFileOf(command: readonly string[], disk: Disk): string | null {
  const [, path] = /(?:^| )--?config-file[= ](\S+)/.exec(command.join(" ")) ?? [];
  // A service starts in the root folder.
  return path === undefined ? null : tryOr(() => disk.readText(`/${path}`), null);
}

function nonSystemServicesIn(group: string): readonly string[] {
  return tryOr(() => readdirSync(join(group, "system.slice")), []).flatMap((entry) => {
    const [, name] = /^(.+)\.service$/.exec(entry) ?? [];
    return name === undefined || isSystemService(name) ? [] : [name];
  });
}

/** The `INVOCATION_ID` that a process has inherited, or "". */
function invocationOf(pid: number): string {
  const variable = readProcList(pid, "environ").find((text) => text.startsWith("INVOCATION_ID="));
  return variable?.slice("INVOCATION_ID=".length) ?? "";
}

/** Whether a process is older than a second. /proc counts 100 ticks a second (USER_HZ). */
function isOld(pid: number): boolean {
  return Number(identityOf(pid)?.startTime) / 100 < uptime() - 1;
}

/**
 * Returns the service's first process, or null while systemd has forked it but not yet run the program. It ignores
 * what is left of the run `endedInvocation`.
 */
function mainProcess(group: string, name: string, endedInvocation: string | undefined): ProcessIdentity | null {
  const pid = pidsOfService(group, name).find((candidate) => invocationOf(candidate) !== endedInvocation);
  if (pid === undefined || readProc(pid, "comm").startsWith("(")) return null;
  const [program = ""] = readProcList(pid, "cmdline");
  return /^$|^\(|\/systemd(-executor)?$/.test(program) ? null : identityOf(pid);
}

function pidsOfService(group: string, name: string): readonly number[] {
  return pidsInCgroup(join(group, "system.slice", `${name}.service`));
}

/** The pids in a cgroup. Empty if the cgroup is gone. */
export function pidsInCgroup(group: string): readonly number[] {
  return tryOr(() => readFileSync(join(group, "cgroup.procs"), "latin1").split("\n").filter(Boolean).map(Number), []);
}
