/** Controls a machine's services through systemd, and records every process start, signal and exit. */
import { DrillError, messageOf, runSecrets, runTimeOf, tryOr, waitUntil } from "../../../core/index.ts";
import { redactVariable, type Actor, type EntryOf } from "../../../ledger/index.ts";
import { BootError } from "../reboot-errors.ts";
import type { Disk } from "../disk/disk.ts";
import { isAlive, isStopped, sendSignal, type ProcessIdentity } from "../process/labelled-processes.ts";
import { trackProcess, type TrackedProcess } from "../process/process-log.ts";
import type { ProcessStart } from "../process/process-start.ts";
import type { RestartHold } from "../substrate.ts";
import { awaitServiceExit, readServiceExit, type ServiceExit } from "./journal.ts";
import { holdRestarts } from "./restart-hold.ts";
import { ServiceLog, type ServiceLogOptions } from "./service-log.ts";
import { FAST_POLL_MS, ServicePoller } from "./service-poller.ts";
import {
  firstProcess,
  invocationOf,
  isOld,
  nonSystemServicesIn,
  pidOnMachine,
  pidsOfService,
  startOf,
  watchExecs,
  type ServiceStart,
} from "./service-processes.ts";
import { ServiceRequests } from "./service-requests.ts";
import { definitionOf, endsWithFirstProcess, hasHelperCommands, readEndedRun, readQuietKill } from "./unit.ts";

interface ServicesOptions extends ServiceLogOptions {
  /** The machine's cgroup. systemd creates a child cgroup in it for each service. */
  readonly group: string;
  readonly disk: Disk;
  /** Runs a program on the machine as root. @returns its output. @throws Error when it fails. */
  readonly runAsRoot: (command: readonly string[]) => Promise<string>;
}

interface RunningService extends TrackedProcess {
  readonly main: ProcessIdentity;
  /** systemd's INVOCATION_ID, which identifies one run of the service in the journal. */
  readonly invocation: string;
}

/** A process as it was first seen. It may have exited by the time systemd has said whether it is the main process. */
interface NewProcess {
  readonly identity: ProcessIdentity;
  readonly firstSeen: ServiceStart;
  readonly invocation: string;
  /** The service that asked for the start, if one did. */
  readonly requestedBy: string | undefined;
}

/** A start that the harness has asked for. It resolves once it is recorded. */
interface PendingStart extends PromiseWithResolvers<void> {
  readonly actor: Actor;
}

/** A process gets these from its own errors (signal(7)), as a dqlite leader does on a full disk. */
const CRASH_SIGNALS = new Set(["SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGSEGV", "SIGTRAP"]);

const LOG_POLL_MS = 20;
const BOOT_POLL_MS = 100;
/** How long after the end of a boot a new process may still be unseen. */
const LAST_START_WITHIN_MS = 1000;
const START_TIMEOUT_MS = 10_000;
/** systemd's default timeout for a start or a stop, plus a margin. */
const STOP_TIMEOUT_MS = 100_000;

/** A machine's systemd services during one boot. Dispose after poweroff, to stop polling and rethrow any ledger error. */
export class Services implements AsyncDisposable {
  readonly #options: ServicesOptions;
  readonly #poller: ServicePoller;
  readonly #requests: ServiceRequests;

  // All by the service's name.
  readonly #running = new Map<string, RunningService>();
  readonly #pendingStarts = new Map<string, PendingStart>();
  readonly #logs = new Map<string, ServiceLog>();
  readonly #lastInvocations = new Map<string, string>();
  readonly #endedInvocations = new Map<string, string>();
  readonly #reportedInvocations = new Map<string, string>();
  readonly #lastCheckedPids = new Map<string, number>();
  readonly #heldServices = new Set<string>();

  #isDisposed = false;
  #shellActor: Actor = "runbook";
  #poweredOffBy: Actor | null = null;
  #mainProcessChecks = Promise.resolve();
  #eventQueue = Promise.resolve();
  #recorderError: Error | undefined;

  constructor(options: ServicesOptions) {
    this.#options = options;
    this.#requests = new ServiceRequests(options.group);
    this.#poller = new ServicePoller({
      group: options.group,
      poll: (names) => this.#poll(names),
      isSettled: (name) => this.#isSettled(name),
      onRemoved: (name) => void this.#reportMissedStart(name),
    });
  }

  /** Starts a service. @throws DrillError `harness` if the service is already running or fails to start. */
  async start(name: string, actor: Actor): Promise<void> {
    const { disk, node, runAsRoot } = this.#options;
    const startError = (reason: string): DrillError =>
      new DrillError("harness", "start", `cannot start ${name} on ${node}: ${reason}`);
    if (this.#running.has(name) || this.#pendingStarts.has(name)) throw startError("it is running already");

    const pendingStart = { ...Promise.withResolvers<void>(), actor };
    this.#pendingStarts.set(name, pendingStart);
    const timeoutMs = hasHelperCommands(name, disk) ? STOP_TIMEOUT_MS : START_TIMEOUT_MS;
    const onTimeout = (): void => pendingStart.reject(startError(`nothing runs after ${timeoutMs} ms`));
    using _deadline = setTimeout(onTimeout, timeoutMs);

    try {
      // Reload the unit in case the runbook changed it. The first start does not need that.
      if (this.#lastInvocations.has(name)) await runAsRoot(["systemctl", "daemon-reload"]);
      // `start` would wait for the `RestartSec=` of a service that has exited.
      await runAsRoot(["systemctl", this.#heldServices.has(name) ? "restart" : "start", "--no-block", name]);
      await pendingStart.promise;
    } catch (error) {
      throw error instanceof DrillError ? error : startError(messageOf(error));
    } finally {
      this.#pendingStarts.delete(name);
    }
  }

  /** Stops a service as a shutdown does, and waits until its log is complete. */
  async stop(name: string): Promise<void> {
    const { run, runAsRoot } = this.#options;

    await runAsRoot(["systemctl", "stop", "--no-block", name]);
    await waitUntil(run, STOP_TIMEOUT_MS, () => !this.#running.has(name), FAST_POLL_MS);
    // If the machine went off before the exit is recorded, the record would not show the stop.
    await this.#eventQueue;
    await this.awaitLog(name);
  }

  /** Delays what a service's `Restart=` does. Undefined if it has none. */
  async holdRestarts(name: string): Promise<RestartHold | undefined> {
    const hold = await holdRestarts(name, {
      ...this.#options,
      isSameBoot: () => !this.#isDisposed,
      eventsRecorded: async () => this.#eventsRecorded(),
    });
    if (hold !== undefined) this.#heldServices.add(name);
    return hold;
  }

  /**
   * Waits until systemd has started these services. A unit with a long `TimeoutStartSec=` may still be starting afterwards.
   * @throws BootError if the boot ends without one.
   */
  async awaitBoot(names: readonly string[]): Promise<void> {
    const { run } = this.#options;
    const findMissing = (): string | undefined => names.find((name) => !this.hasStarted(name));
    const haveAllStarted = (): boolean => findMissing() === undefined;

    const hasEnded = async (): Promise<boolean> => haveAllStarted() || this.#hasBooted();
    if (!(await waitUntil(run, STOP_TIMEOUT_MS, hasEnded, BOOT_POLL_MS))) return;

    await waitUntil(run, LAST_START_WITHIN_MS, haveAllStarted);

    const missing = findMissing();
    if (missing !== undefined) throw new BootError(missing);
  }

  /** Waits until the boot has no more job for these units. A member that lacks its quorum can hold one up, so not for long. */
  async awaitUnits(units: readonly string[]): Promise<void> {
    const { run, runAsRoot } = this.#options;
    const listJobs = ["systemctl", "list-jobs", "--no-legend", ...units];

    // The command fails while systemd is still loading its units.
    const areStarted = async (): Promise<boolean> => (await runAsRoot(listJobs).catch(() => "unknown")).trim() === "";
    await waitUntil(run, START_TIMEOUT_MS, areStarted, BOOT_POLL_MS);
  }

  /** Signals all processes of a service. Does nothing if the service is not running. */
  signal(name: string, signal: NodeJS.Signals, actor: Actor): void {
    const service = this.#running.get(name);
    if (service === undefined) return;

    service.record("signalled", { actor, signal });
    for (const pid of pidsOfService(this.#options.group, name)) {
      sendSignal(pid, signal);
    }
  }

  /** Does not wait for the next poll, so it is false as soon as `systemctl stop` has returned. */
  isRunning(name: string): boolean {
    this.#findExits();
    return this.#running.has(name);
  }

  /** The running services with a process that a signal has stopped. */
  frozenNames(): readonly string[] {
    return this.names().filter((name) => pidsOfService(this.#options.group, name).some(isStopped));
  }

  /** A running service's main pid, in this process's PID namespace. */
  pidOf(name: string): number | undefined {
    return this.#running.get(name)?.main.pid;
  }

  /** Whether the service has started since the boot. It may have exited at once. */
  hasStarted(name: string): boolean {
    return this.#lastInvocations.has(name);
  }

  /** The names of the running services. */
  names(): readonly string[] {
    return [...this.#running.keys()];
  }

  async exited(name: string): Promise<void> {
    await this.#running.get(name)?.exited;
    await this.#eventQueue;
  }

  /** If the service has just exited, waits until its log file is complete. */
  async awaitLog(name: string): Promise<void> {
    const log = this.#logs.get(name);
    if (log === undefined) return;

    while (!this.#running.has(name) && (await log.isBehind())) {
      await this.#options.run.clock.sleep(LOG_POLL_MS);
    }
  }

  /** Until disposed, service starts and stops from a shell are recorded as caused by `actor`, not by the runbook. */
  attributeShellsTo(actor: Actor): AsyncDisposable {
    this.#shellActor = actor;
    return {
      [Symbol.asyncDispose]: async () => {
        await this.#eventsRecorded();
        this.#shellActor = "runbook";
      },
    };
  }

  /** Notes who powered the machine off, so that the resulting service exits are attributed to them. */
  markPoweredOff(actor: Actor): void {
    this.#poweredOffBy ??= actor;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#poll();
    this.#isDisposed = true;
    this.#poller[Symbol.dispose]();
    for (const log of this.#logs.values()) {
      await log[Symbol.asyncDispose]();
    }

    await this.#eventQueue;
    if (this.#recorderError !== undefined) throw this.#recorderError;
  }

  async #eventsRecorded(): Promise<void> {
    this.#poll();
    await this.#mainProcessChecks;
    await this.#eventQueue;
  }

  async #hasBooted(): Promise<boolean> {
    // The command fails in every state but `running`.
    const state = await this.#options.runAsRoot(["sh", "-c", "systemctl is-system-running || true"]);
    return !["", "initializing", "starting"].includes(state.trim());
  }

  /** Whether the service's cgroup holds its main process and nothing else. */
  #isSettled(name: string): boolean {
    const [firstPid, ...otherPids] = pidsOfService(this.#options.group, name);
    return firstPid === this.pidOf(name) && otherPids.length === 0;
  }

  #poll(names = nonSystemServicesIn(this.#options.group)): void {
    const { group } = this.#options;

    this.#requests.poll(names);
    this.#findExits();

    for (const name of names) {
      if (this.#running.has(name)) continue;

      const first = firstProcess(group, name, this.#endedInvocations.get(name));
      if (first !== null && first.pid !== this.#lastCheckedPids.get(name)) this.#onNewProcess(name, first);
    }
  }

  #findExits(): void {
    for (const service of this.#running.values()) {
      if (!isAlive(service.main)) this.#onExit(service);
    }
  }

  #onNewProcess(name: string, identity: ProcessIdentity): void {
    const { disk } = this.#options;
    const firstSeen = startOf(identity.pid, disk);
    if (firstSeen === null) return;

    const invocationLink = `/run/systemd/units/invocation:${name}.service`;
    const invocation = invocationOf(identity.pid) || tryOr(() => disk.readLink(invocationLink), "");
    const found = { identity, firstSeen, invocation, requestedBy: this.#requests.requesterOf(name) };

    // After a crash, the main process's children stay in the cgroup until systemd has killed them.
    const mayBeLeftover = invocation === this.#lastInvocations.get(name) && endsWithFirstProcess(name, disk);
    if (!mayBeLeftover && !hasHelperCommands(name, disk)) return this.#onStart(name, found);

    const pid = pidOnMachine(identity.pid);
    this.#lastCheckedPids.set(name, identity.pid);
    this.#mainProcessChecks = this.#mainProcessChecks.then(async () => this.#startIfMain(name, found, pid));
  }

  /** @param pid the process's pid on the machine. */
  async #startIfMain(name: string, found: NewProcess, pid: string | undefined): Promise<void> {
    // Unlike MainPID, this property outlasts the process.
    const showMainPid = ["systemctl", "show", "--value", "--property=ExecMainPID", name];
    const mainPid = await this.#options.runAsRoot(showMainPid).catch(() => undefined);
    if (mainPid === undefined) {
      // systemd does not answer during a daemon-reexec. The next poll asks again.
      this.#lastCheckedPids.delete(name);
      return;
    }
    if (this.#isDisposed || mainPid.trim() !== pid || this.isRunning(name)) return;

    this.#onStart(name, found);
    this.#findExits();
  }

  #onStart(name: string, { firstSeen, identity: main, invocation, requestedBy }: NewProcess): void {
    this.#reportStart(name, { ...firstSeen, ...definitionOf(name, this.#options) });

    const pendingStart = this.#pendingStarts.get(name);
    this.#pendingStarts.delete(name);

    const previousInvocation = this.#lastInvocations.get(name);
    this.#lastInvocations.set(name, invocation);

    const service = { ...trackProcess(this.#options, name, main.pid), main, invocation };
    this.#running.set(name, service);

    this.#reportedInvocations.set(name, invocation);
    this.#logOf(name).noteStart(firstSeen.command);

    this.#enqueue(async () => {
      const actor = pendingStart?.actor ?? (await this.#whoStartedAfter(name, previousInvocation));
      const startedAtMs = runTimeOf(this.#options.run.clock, firstSeen.startedAtUnixMs);
      // The time is unknown if the process exited while it was being read.
      const origin = Number.isNaN(startedAtMs) ? { actor } : { actor, startedAtMs };

      service.record("started", {
        ...origin,
        ...(requestedBy !== undefined && { requestedBy }),
        ...commandFieldsOf(firstSeen),
      });
      pendingStart?.resolve();
    });
    void this.#recordExecs(service, firstSeen);
  }

  async #recordExecs({ main, name, pid }: RunningService, firstSeen: ServiceStart): Promise<void> {
    const { node, recorder, run } = this.#options;

    for await (const start of watchExecs(main, firstSeen)) {
      if (this.#isDisposed) return;

      this.#reportStart(name, { ...start, ...definitionOf(name, this.#options) });
      this.#enqueue(async () => {
        recorder.record({ kind: "exec", atMs: run.clock.nowMs(), node, process: name, pid, ...commandFieldsOf(start) });
      });
    }
  }

  #logOf(name: string): ServiceLog {
    const log = this.#logs.get(name) ?? new ServiceLog(this.#options, name);
    this.#logs.set(name, log);
    return log;
  }

  #reportStart(name: string, start: ProcessStart): void {
    const namesAndValues = start.variables.map((variable) => variable.split(/=(.*)/s, 2));
    runSecrets.addVariables(Object.fromEntries(namesAndValues));
    this.#options.onStart?.(this.#options.node, name, start);
  }

  /** A process can come and go between two polls. systemd then removes its cgroup, and still knows how it was started. */
  async #reportMissedStart(name: string): Promise<void> {
    if (this.#running.has(name)) return;

    // This fails if the machine is shutting down.
    const ended = await readEndedRun(name, this.#reportedInvocations.get(name), this.#options).catch(() => undefined);
    if (ended === undefined || this.#isDisposed || ended.invocation === this.#reportedInvocations.get(name)) return;

    this.#reportedInvocations.set(name, ended.invocation);
    this.#reportStart(name, ended.start);
    this.#logOf(name).noteStart(ended.start.command);
    this.#logOf(name).noteExit();
  }

  /** Who caused a start that the harness did not ask for. Null if systemd restarted the service. */
  async #whoStartedAfter(name: string, previousInvocation: string | undefined): Promise<Actor | null> {
    if (previousInvocation === undefined) return this.#shellActor;

    const previousExit = await this.#syncAndReadExit(previousInvocation);
    if (previousExit?.willRestart !== true) return this.#shellActor;

    // The restart may have run into the start limit. A start by hand then resets the count.
    const showCount = ["systemctl", "show", "--value", "--property=NRestarts", name];
    const restartCount = await this.#options.runAsRoot(showCount).catch(() => "");
    return restartCount.trim() === "0" ? this.#shellActor : null;
  }

  #onExit(service: RunningService): void {
    const { invocation, name } = service;
    this.#running.delete(name);

    // Old children that outlive the main process are no new start. A young one may be a daemon that it has forked.
    if (invocation !== "" && pidsOfService(this.#options.group, name).some(isOld)) {
      this.#endedInvocations.set(name, invocation);
    }

    this.#logs.get(name)?.noteExit();
    const requestedBy = this.#requests.requesterOf(name);
    this.#enqueue(async () => this.#recordExit(service, requestedBy));
  }

  async #recordExit(service: RunningService, requestedBy: string | undefined): Promise<void> {
    const requester = requestedBy !== undefined && { requestedBy };
    const exit = this.#poweredOffBy === null ? await this.#awaitExit(service.invocation) : null;
    const signalIfUnknown = this.#poweredOffBy === null ? null : "SIGKILL";
    const { exitCode = null, signal = signalIfUnknown, stoppingAtUnixMs } = exit ?? {};
    const wasKilled = signal !== null && !CRASH_SIGNALS.has(signal);

    let actor = service.killedBy() ?? this.#poweredOffBy;
    // If the harness did not stop or kill the service, a shell command did.
    if (actor === null && stoppingAtUnixMs !== undefined) {
      actor = this.#shellActor;
      const requestedAtMs = runTimeOf(this.#options.run.clock, stoppingAtUnixMs);
      service.record("signalled", { actor, signal: "SIGTERM", requestedAtMs, ...requester });
    } else if (actor === null && wasKilled) {
      actor = this.#shellActor;
      service.record("signalled", { actor, signal });
    } else if (actor === null && exitCode === null && signal === null) {
      return this.#recordCleanExit(service);
    }

    service.record("exited", { actor, exitCode, signal, ...requester });
  }

  /** The journal has the same message for an exit with status 0 and for a plain `kill`. */
  async #recordCleanExit({ invocation, name, record }: RunningService): Promise<void> {
    const { run, runAsRoot } = this.#options;
    const actor = this.#shellActor;
    const kill = await readQuietKill(name, invocation, runAsRoot);
    if (kill === undefined) return record("exited", { actor: null });

    const { atUnixMs, signal } = kill;
    record("signalled", { actor, signal, requestedAtMs: runTimeOf(run.clock, atUnixMs) });
    record("exited", { actor, signal });
  }

  async #awaitExit(invocation: string): Promise<ServiceExit | null> {
    const exit = await awaitServiceExit(this.#options.journalRoot, invocation);
    return exit ?? this.#syncAndReadExit(invocation);
  }

  /** Waits for journald to write its pending messages, which can take seconds on a busy host. */
  async #syncAndReadExit(invocation: string): Promise<ServiceExit | null> {
    await this.#options.runAsRoot(["journalctl", "--sync"]).catch(() => {});
    return readServiceExit(this.#options.journalRoot, invocation);
  }

  /** Records events one at a time, so that the ledger keeps their order. */
  #enqueue(recordEvent: () => Promise<void>): void {
    this.#eventQueue = this.#eventQueue.then(recordEvent).catch((error: unknown) => {
      this.#recorderError ??= error as Error;
    });
  }
}

function commandFieldsOf(start: ServiceStart): Pick<EntryOf<"exec">, "command" | "configuration" | "variables"> {
  const { command, configuration, variables } = start;
  return { command, variables: variables.map(redactVariable), ...(configuration !== undefined && { configuration }) };
}
