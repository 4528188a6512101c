/** The life of one machine: it is installed, boots, is switched off, and may be deleted and replaced. */
import { globSync, mkdirSync, readFileSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  DrillError,
  exec,
  formatMs,
  RUN_LABEL_VARIABLE,
  runSecrets,
  tryOr,
  waitUntil,
  type RunContext,
} from "../../../core/index.ts";
import type { Actor, Recorder } from "../../../ledger/index.ts";
import { confinementFolderOf } from "../confinement/confinement.ts";
import type { Disk } from "../disk/disk.ts";
import { folderDisk, moveBetween, moveContentsBetween, openDisk } from "../disk/open-disk.ts";
import { folderRoot, processRoot, type Root } from "../disk/resolve.ts";
import type { DownloadAccess } from "../external-network/download-access.ts";
import { trustDownloadProxy } from "../external-network/trust-download-proxy.ts";
import { identityOf, sendSignal, waitUntilSuspended } from "../process/labelled-processes.ts";
import { SYSTEM_PATH } from "../process/paths.ts";
import { readLogFrom, serviceLogPath } from "../process/process-log.ts";
import { shellDriver } from "../shell-driver.ts";
import { shellSession, type ShellConnection } from "../shell-session.ts";
import { Shutdowns } from "../shutdowns.ts";
import type { NodeDriver, NodeOptions, SessionOptions, ShellProcess, ShellSession } from "../substrate.ts";
import type { BootedMachine, BootOptions } from "./boot.ts";
import { emptyTmp, joinRun, SESSIONS_CGROUP, type SshKey } from "./disk.ts";
import { enterMachinePrefix, sessionPrefix, startRootShell, type ShellTarget } from "./enter.ts";
import { pidsInCgroup } from "./group.ts";
import { rebootRequested } from "./journal.ts";
import type { FilledDisk, MachineFolders, MachineSystem } from "./machine-system.ts";
import type { SwitchPort } from "./network.ts";
import { copyMissingPrograms } from "./programs.ts";
import { Services } from "./services.ts";
import { mountDisk, type MountedDisk } from "./small-disk.ts";

/** A place for one machine, with a fixed address. A replacement machine reuses it. */
export interface Slot extends Pick<SwitchPort, "address" | "network"> {
  /** Boots a machine. `features` lists the mount points of its separate disks and says whether it runs Docker. */
  boot(
    options: Omit<BootOptions, "attach">,
    features: { readonly mountPoints: readonly string[]; readonly hasDocker: boolean },
  ): Promise<BootedMachine>;
}

/** What all machines of a run share. */
interface Shared {
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** The parent of their cgroups. */
  readonly group: string;
  /** The parent of their folders. */
  readonly folder: string;
  /** The same folder, on a mount that follows no link. */
  readonly folderWithoutLinks: string;
  readonly addressByHost: ReadonlyMap<string, string>;
  readonly key: SshKey;
  readonly system: MachineSystem;
  readonly downloads: DownloadAccess | undefined;
}

interface RunningMachine extends BootedMachine {
  readonly services: Services;
}

type Variables = Readonly<Record<string, string>>;

const SERVICE_START_TIMEOUT_MS = 10_000;
/** systemd's default timeout for a stop, twice. */
const SHUTDOWN_TIMEOUT_MS = 180_000;
const SHELL_ENVIRONMENT = { PATH: SYSTEM_PATH, HOME: "/root", USER: "root", LANG: "C.UTF-8", TERM: "dumb" };

/** Disposing powers the machine off, cleans its logs and removes its disk. */
export class ManagedMachine implements AsyncDisposable {
  readonly driver: NodeDriver;

  readonly #options: NodeOptions;
  readonly #slot: Slot;
  readonly #shared: Shared;
  readonly #cgroup: string;
  readonly #folders: MachineFolders & { readonly setAside: string };
  /** The root without the machine's mounts. */
  readonly #storedRoot: Root;
  /** The same for the host's journalctl, which would follow a link in the journal's folder to the host. */
  readonly #journalRoot: Root;
  readonly #disk: Disk;
  readonly #environment: Record<string, string> = {};
  readonly #shells = new Set<ShellConnection>();
  readonly #mounts = new AsyncDisposableStack();
  readonly #shutdowns = new Shutdowns(() => this.#running?.initPid);

  #running: RunningMachine | undefined;
  #ownReboot: Promise<void> | undefined;
  #smallDisk: MountedDisk | undefined;
  #filledDisk: FilledDisk = { programs: {}, readOnlyFolders: {} };
  #usrLayers: readonly Disk[] = [];
  #servicesAtPowerCut: readonly string[] = [];
  #isClosed = false;

  constructor(options: NodeOptions, slot: Slot, shared: Shared) {
    this.#options = options;
    this.#slot = slot;
    this.#shared = shared;
    this.#cgroup = join(shared.group, options.name);

    const own = join(shared.folder, options.name);
    this.#folders = {
      own,
      disk: join(own, "disk"),
      programs: join(own, "programs"),
      local: join(own, "local"),
      setAside: join(shared.run.workDir, "set-aside", options.name),
    };

    // A running machine may have mounts that the host does not see in its folder.
    const runningRoot = processRoot(() => this.#requireRunning().initPid);
    this.#storedRoot = folderRoot(this.#folders.disk);
    this.#journalRoot = folderRoot(join(shared.folderWithoutLinks, options.name, "disk"));
    this.#disk = openDisk(() => tryOr(runningRoot, undefined) ?? this.#storedRoot());

    runSecrets.addVariables(this.#environment);
    this.driver = this.#createDriver();
  }

  /** Creates a new disk and boots from it. */
  async install({ isReplacement } = { isReplacement: false }): Promise<void> {
    const { disk: smallDisk, name } = this.#options;
    const { addressByHost, downloads, key, run, system } = this.#shared;
    if (this.#running !== undefined) {
      throw new DrillError("harness", "install", `${name} stands in the place of the new machine`);
    }

    // Synchronous, because the next machine adds itself to this one's /etc/hosts at once.
    const folders = this.#folders;
    for (const folder of [folders.disk, folders.setAside, join(folders.local, "work")]) {
      mkdirSync(folder, { recursive: true });
    }

    // This comes first, so that it does not hide the data of a saved disk.
    if (smallDisk !== undefined) {
      this.#smallDisk = this.#mounts.use(await mountDisk(this.#storedRoot, smallDisk));
    }
    this.#filledDisk = await system.fillDisk({ ...this.#options, folders, disk: this.#disk, key, isReplacement });
    this.#usrLayers = this.#filledDisk.usrLayers?.map(folderDisk) ?? [];

    const isSaved = !isReplacement && system.hasSavedDisk(name);
    if (!isSaved) {
      const hostLines = [...addressByHost].map(([host, address]) => `${address} ${host}\n`);
      await this.#disk.write("/etc/hosts", `127.0.0.1 localhost\n${hostLines.join("")}`);
    }
    await joinRun(this.#disk, run.runId);
    await system.writeVariables(this.#disk, this.#environment);

    // Only a fault replaces a machine. A saved disk starts its own services, and no runbook has caused that.
    await this.#bootForLogin(isReplacement ? "fault" : "harness", isSaved ? ["multi-user.target"] : []);
    await copyMissingPrograms(this.#disk, this.#filledDisk.programs);
    if (downloads !== undefined && !isSaved) await trustDownloadProxy(this.#disk, downloads);
  }

  /**
   * Stops the machine as `poweroff` does, for good.
   * @returns the folder of its disk.
   * @throws DrillError `environment` if it does not get that far.
   */
  async shutDown(): Promise<string> {
    await this.#ownReboot;
    this.#isClosed = true;

    if (this.#running !== undefined) {
      const { initPid, services } = this.#running;
      services.attributeShellsTo("harness");
      // The command may be killed before it can report its success.
      await runAsRoot(initPid, ["systemctl", "start", "--no-block", "poweroff.target"]).catch(() => {});

      const isOff = (): boolean => identityOf(initPid) === null;
      if (!(await waitUntil(this.#shared.run, SHUTDOWN_TIMEOUT_MS, isOff))) {
        const message = `${this.#options.name} had not shut down after ${formatMs(SHUTDOWN_TIMEOUT_MS)}`;
        throw new DrillError("environment", "install", message);
      }
    }

    await this.#switchOff("harness");
    return this.#folders.disk;
  }

  /** Lists what was started from a shell or over ssh and still runs, as `NODE: PID COMMAND`. */
  leftRunning(): readonly ShellProcess[] {
    const groups = [join(this.#cgroup, SESSIONS_CGROUP), join(this.#cgroup, "system.slice/ssh.service")];

    return groups.flatMap(pidsInCgroup).flatMap((pid) => {
      const commandLine = tryOr(() => readFileSync(`/proc/${pid}/cmdline`, "latin1").replaceAll("\0", " "), undefined);
      // The process has ended meanwhile.
      if (commandLine === undefined) return [];

      const command = commandLine.trim().replace(shellDriver(), "...");
      const isSshd = /(^|\/)sshd[ :]/.test(command);
      return isSshd ? [] : { node: this.#options.name, pid, command };
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([this.#ownReboot]);
    this.#shutdowns[Symbol.dispose]();

    await this.#switchOff("harness");
    await this.#mounts.disposeAsync();
    await this.#removeFolder();
  }

  /** The driver is a plain object, since callers extend it by spreading. */
  #createDriver(): NodeDriver {
    const { name } = this.#options;
    const { system } = this.#shared;

    return {
      name,
      address: this.#slot.address,
      network: this.#slot.network,
      networkPrefix: () => ["nsenter", `--target=${this.#requireRunning().initPid}`, "--net", "--"],
      engine: () => this.#running?.engine ?? null,

      disk: this.#disk,
      ownUsr: system.hasWritableUsr(this.#options) ? openDisk(this.#storedRoot) : undefined,
      usrLayers: () => this.#usrLayers,
      setAside: async (path, stashName) => this.#setAside(path, `/${stashName}`),
      moveBack: async (stashName, path) => this.#moveBack(`/${stashName}`, path),

      environment: this.#environment,
      export: async (variables) => {
        Object.assign(this.#environment, variables);
        await system.writeVariables(this.#disk, this.#environment);
      },
      commandPrefix: (variables) => sessionPrefix(this.#shellTarget(), this.#shellEnvironment(variables)),
      loginPrefix: system.loginPrefix,
      openSession: async (variables, options) => this.#openSession(variables, options),
      lastShutdown: async () => this.#shutdowns.last(),

      deleteMachine: async (actor) => {
        await this.#switchOff(actor);
        await this.#removeFolder();
      },
      installMachine: async () => this.install({ isReplacement: true }),
      setPower: async (state, actor) => {
        if (state === "off") return this.#cutPower(actor);
        if (this.#running === undefined) return this.#restorePower(actor);
        return this.#signalAll(state === "paused" ? "SIGSTOP" : "SIGCONT", actor);
      },
      reboot: async (services) => this.#reboot(services),

      start: async (service, actor) => this.#requireRunning().services.start(service, actor),
      signal: async (service, signal, actor) => this.#signal(service, signal, actor),
      holdRestarts: async (service) => this.#running?.services.holdRestarts(service),
      frozenServices: () => this.#running?.services.frozenNames() ?? [],
      attributeShellsTo: (actor) => this.#running?.services.attributeShellsTo(actor),
      isRunning: (service) => this.#running?.services.isRunning(service) ?? false,
      exited: async (service) => this.#running?.services.exited(service),
      readLog: async (service, fromByte) => {
        await this.#running?.services.awaitLog(service);
        return readLogFrom(serviceLogPath(this.#shared.run, name, service), fromByte);
      },
    };
  }

  async #setAside(path: string, stash: string): Promise<void> {
    const move = this.#isMountPoint(path) ? moveContentsBetween : moveBetween;
    await move(this.#storedRoot, path, folderRoot(this.#folders.setAside), stash);
  }

  async #moveBack(stash: string, path: string): Promise<void> {
    const move = this.#isMountPoint(path) ? moveContentsBetween : moveBetween;
    await move(folderRoot(this.#folders.setAside), stash, this.#storedRoot, path);
  }

  /** The kernel would let the host rename such a directory, and the machine would lose its mount. */
  #isMountPoint(path: string): boolean {
    const { mounts = [] } = this.#options;
    return mounts.includes(tryOr(() => this.#disk.realPath(path), path));
  }

  #requireRunning(): RunningMachine {
    if (this.#running === undefined) {
      throw new DrillError("harness", "machine", `${this.#options.name} is switched off`);
    }
    return this.#running;
  }

  /**
   * Boots, and waits until a user can log in.
   * @param actor counts as the cause of the services' starts meanwhile.
   * @param furtherUnits are waited for, too.
   */
  async #bootForLogin(actor: Actor, furtherUnits: readonly string[] = []): Promise<void> {
    await this.#boot();

    const units = [...this.#shared.system.awaitedUnits, ...furtherUnits];
    if (units.length === 0) return;

    const { services } = this.#requireRunning();
    await using _starts = services.attributeShellsTo(actor);
    await services.awaitUnits(units);
  }

  async #boot(): Promise<void> {
    const { hasDocker = false, mounts = [], name, recorder = this.#shared.recorder } = this.#options;
    const { disk: diskFolder, local, programs } = this.#folders;
    const { run } = this.#shared;
    const group = this.#cgroup;

    // Recreate the sessions cgroup on each boot: systemd removes empty cgroups at shutdown.
    await mkdir(join(group, SESSIONS_CGROUP), { recursive: true });
    await emptyTmp(this.#disk);

    const { readOnlyFolders, usrLayers } = this.#filledDisk;
    const bootOptions = {
      name,
      runId: run.runId,
      confinementFolder: confinementFolderOf(run),
      diskFolder,
      group,
      readOnlyFolders: { ...readOnlyFolders, ...this.#options.readOnlyFolders },
      usrLayers,
      local,
      mounts,
      programs,
    };
    const mountPoints = this.#smallDisk === undefined ? [] : [this.#smallDisk.currentFolder()];
    const bootedAtUnixMs = Date.now();
    const booted = await this.#slot.boot(bootOptions, { mountPoints, hasDocker });

    const services = new Services({
      node: name,
      run,
      recorder,
      group,
      bootedAtUnixMs,
      onStart: this.#options.onStart,
      disk: this.#disk,
      journalRoot: this.#journalRoot,
      runAsRoot: async (command) => runAsRoot(booted.initPid, command),
    });
    this.#running = { ...booted, services };
    void this.#handleShutdown(booted);
  }

  /** Acts on a `poweroff` or `reboot` from inside the machine. */
  async #handleShutdown({ ended, initPid }: BootedMachine): Promise<void> {
    await ended;
    const wasEndedByHarness = this.#isClosed || this.#running?.initPid !== initPid;
    if (wasEndedByHarness) return;

    this.#ownReboot = this.#shutdowns.follow(initPid, async () => {
      await this.#switchOff("runbook");
      if (await rebootRequested(this.#journalRoot)) await this.#boot();
    });
    await this.#ownReboot;
  }

  async #switchOff(actor: Actor): Promise<void> {
    const machine = this.#running;
    if (machine === undefined) return;
    this.#running = undefined;

    machine.services.markPoweredOff(actor);
    await machine[Symbol.asyncDispose]();
    await machine.services[Symbol.asyncDispose]();
    await Promise.all([...this.#shells].map(async ({ ended }) => ended));
  }

  async #cutPower(actor: Actor): Promise<void> {
    const services = this.#running?.services;
    if (services === undefined) return;

    this.#servicesAtPowerCut = services.names();
    for (const service of this.#servicesAtPowerCut) {
      services.signal(service, "SIGKILL", actor);
    }
    await this.#switchOff(actor);
  }

  async #restorePower(actor: Actor): Promise<void> {
    await this.#bootForLogin(actor);

    const { services } = this.#requireRunning();
    await using _starts = services.attributeShellsTo(actor);
    const areServicesBack = (): boolean => this.#servicesAtPowerCut.every((name) => services.hasStarted(name));
    await waitUntil(this.#shared.run, SERVICE_START_TIMEOUT_MS, areServicesBack);
  }

  async #reboot(services: readonly string[]): Promise<void> {
    // This lasts until the machine is off.
    this.#requireRunning().services.attributeShellsTo("harness");
    for (const service of services) {
      await this.#requireRunning().services.stop(service);
    }
    await this.#switchOff("harness");

    await this.#bootForLogin("harness");
    await using _starts = this.#requireRunning().services.attributeShellsTo("harness");
    await this.#requireRunning().services.awaitBoot(services);
  }

  async #signal(service: string, signal: NodeJS.Signals, actor: Actor): Promise<void> {
    const { services } = this.#requireRunning();
    services.signal(service, signal, actor);

    const pid = services.pidOf(service);
    if (signal === "SIGSTOP" && pid !== undefined) await waitUntilSuspended(pid);
  }

  /** Signals the services, which is recorded, and then every process. */
  async #signalAll(signal: NodeJS.Signals, actor: Actor): Promise<void> {
    for (const service of this.#requireRunning().services.names()) {
      await this.#signal(service, signal, actor);
    }

    const groups = globSync(join(this.#cgroup, "**/cgroup.procs")).map((file) => dirname(file));
    for (const pid of groups.flatMap(pidsInCgroup)) {
      sendSignal(pid, signal);
    }
  }

  async #openSession(variables: Variables, options?: SessionOptions): Promise<ShellSession> {
    const prefix = options?.isLogin === true ? this.#shared.system.loginPrefix : undefined;
    const shell = await startRootShell(this.#shellTarget(), this.#shellEnvironment(variables), { ...options, prefix });
    this.#shells.add(shell);
    void shell.ended.then(() => this.#shells.delete(shell));
    return shellSession(shell);
  }

  #shellTarget(): ShellTarget {
    const { initPid } = this.#requireRunning();
    const confinementFolder = confinementFolderOf(this.#shared.run);
    return { initPid, confinementFolder, group: join(this.#cgroup, SESSIONS_CGROUP) };
  }

  #shellEnvironment(variables: Variables): Variables {
    return { ...SHELL_ENVIRONMENT, [RUN_LABEL_VARIABLE]: this.#shared.run.runId, ...this.#environment, ...variables };
  }

  async #removeFolder(): Promise<void> {
    await rm(this.#folders.own, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });
  }
}

async function runAsRoot(initPid: number, command: readonly string[]): Promise<string> {
  const [nsenter, ...nsenterArgs] = enterMachinePrefix(initPid);
  return exec(nsenter, [...nsenterArgs, ...command], { env: { PATH: SYSTEM_PATH } });
}
