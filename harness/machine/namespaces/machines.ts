/** Creates, boots, deletes and replaces a run's machines. */
import { existsSync, globSync, mkdirSync, readFileSync, readlinkSync } from "node:fs";
import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  DrillError,
  exec,
  messageOf,
  RUN_LABEL_VARIABLE,
  runSecrets,
  tryOr,
  waitUntil,
  type RunContext,
} from "../../core/index.ts";
import type { Actor, Recorder } from "../../ledger/index.ts";
import { moveBetween, openDisk } from "../disk/open-disk.ts";
import { folderRoot, processRoot, resolve, type Root } from "../disk/resolve.ts";
import { sendSignal, waitUntilSuspended } from "../process/labelled-processes.ts";
import { SYSTEM_PATH } from "../process/paths.ts";
import { redactLogs, readLogFrom, serviceLogPath } from "../process/process-log.ts";
import { bashrcOf, shellDriver } from "../shell-driver.ts";
import { shellSession, type ShellConnection } from "../shell-session.ts";
import type { MachineDriver, MachineOptions, NodeDriver, NodeDisk, NodeOptions, Substrate } from "../substrate.ts";
import type { BootedMachine, BootOptions } from "./boot.ts";
import { emptyTmp, populateDisk, SESSIONS_CGROUP, type SshKey } from "./disk.ts";
import { sessionPrefix, startRootShell, enterMachinePrefix } from "./enter.ts";
import { rebootRequested } from "./journal.ts";
import type { SwitchPort } from "./network.ts";
import { linkPrograms, SAFE_NAME_PATTERN } from "./programs.ts";
import { pidsInCgroup, watchServices, type Services } from "./services.ts";

/** The backend that runs the machines, in either Linux namespaces or containers. */
export interface MachineBackend extends AsyncDisposable {
  newSlot(options: MachineOptions): Slot;
  readonly network?: Substrate["network"];
}

/** A place for one machine, with a fixed address. A replacement machine reuses it. */
export interface Slot extends Pick<SwitchPort, "address" | "network"> {
  /** Boots a machine. `features` lists the mount points of its separate disks and says whether it runs Docker. */
  boot(
    options: Omit<BootOptions, "attach">,
    features: { readonly mountPoints: readonly string[]; readonly hasDocker: boolean },
  ): Promise<BootedMachine>;
}

export interface OpenMachinesOptions {
  readonly run: RunContext;
  readonly recorder: Recorder;
  readonly host: MachineBackend;
  /** The parent cgroup of all machines. */
  readonly group: string;
}

/** A run's machines. Disposing powers them all off and removes their disks. */
export interface Machines extends AsyncDisposable {
  createNode(options: NodeOptions): Promise<NodeDriver>;
  createWorkstation(options: MachineOptions): Promise<MachineDriver>;
  leftRunning(): readonly string[];
}

const SERVICE_START_TIMEOUT_MS = 10_000;

interface RunningMachine extends BootedMachine {
  readonly services: Services;
}

/** Prepares the SSH key and folders that a run's machines share. No machine is created yet. */
export async function openMachines({ group, recorder, run, host }: OpenMachinesOptions): Promise<Machines> {
  const key = await generateSshKey(run.workDir);
  const folder = join(run.workDir, "machines");
  const fifoDir = join(run.workDir, "control");
  await mkdir(fifoDir, { recursive: true });
  const addressByHost = new Map<string, string>();
  const managedMachines: ManagedMachine[] = [];
  const managedNodes: ManagedMachine[] = [];
  let isClosed = false;

  const createMachine = async (options: NodeOptions): Promise<ManagedMachine> => {
    const { name } = options;
    if (isClosed) throw new DrillError("harness", "provision", "the run is being ended");
    if (!SAFE_NAME_PATTERN.test(name) || addressByHost.has(name))
      throw new DrillError(
        "harness",
        "provision",
        `"${name}" cannot be the name of a machine, or is that of another one`,
      );
    const slot = host.newSlot(options);
    addressByHost.set(name, slot.address);
    // Add the new machine to /etc/hosts on every existing machine.
    await Promise.all(
      managedMachines.map(async ({ node }) => node.disk.append("/etc/hosts", `${slot.address} ${name}\n`)),
    );
    const machine = openMachine({
      options,
      slot,
      folder: join(folder, name),
      addressByHost,
      key,
      run,
      group,
      fifoDir,
      recorder,
    });
    managedMachines.push(machine);
    await machine.install();
    return machine;
  };
  return {
    createNode: async (options) => {
      const machine = await createMachine(options);
      managedNodes.push(machine);
      return machine.node;
    },
    createWorkstation: async (options) => (await createMachine(options)).node,
    leftRunning: () => managedNodes.flatMap(({ leftRunning }) => leftRunning()),
    [Symbol.asyncDispose]: async () => {
      isClosed = true;
      await Promise.all(managedMachines.map(async (machine) => machine[Symbol.asyncDispose]()));
    },
  };
}

interface ManagedMachine extends AsyncDisposable {
  readonly node: NodeDriver;
  install(): Promise<void>;
  leftRunning(): readonly string[];
}

interface OpenOptions extends Omit<OpenMachinesOptions, "host"> {
  readonly options: NodeOptions;
  readonly slot: Slot;
  readonly folder: string;
  readonly addressByHost: ReadonlyMap<string, string>;
  readonly key: SshKey;
  readonly fifoDir: string;
}

function openMachine({
  fifoDir,
  folder,
  group,
  addressByHost,
  key,
  options,
  slot,
  recorder,
  run,
}: OpenOptions): ManagedMachine {
  const { name, programs } = options;
  const diskFolder = join(folder, "disk");
  const setAsideFolder = join(run.workDir, "set-aside", name);
  const cgroup = join(group, name);
  const shells = new Set<ShellConnection>();
  const mountedDisks = new AsyncDisposableStack();
  const environment: Record<string, string> = {};
  runSecrets.addVariables(environment);
  let liveMachine: RunningMachine | null = null;
  const requireRunning = (): RunningMachine => {
    if (liveMachine === null) throw new DrillError("harness", "machine", `${name} is switched off`);
    return liveMachine;
  };

  // A running machine may have mounts that the host does not see in its folder.
  const runningRoot = processRoot(() => requireRunning().initPid);
  const storedRoot = folderRoot(diskFolder);
  const disk = openDisk(() => tryOr(runningRoot, undefined) ?? storedRoot());

  const writeBashrc = async (): Promise<void> => disk.write("/root/.bashrc", bashrcOf(environment));
  const programsDir = join(folder, "programs");
  const local = join(folder, "local");
  let smallDisk: MountedDisk | undefined;
  let libraries: readonly string[] = [];
  let isClosed = false;

  const boot = async (): Promise<void> => {
    // Recreate the sessions cgroup on each boot: systemd removes empty cgroups at shutdown.
    await mkdir(join(cgroup, SESSIONS_CGROUP), { recursive: true });
    await emptyTmp(disk);
    const bootOptions = { name, runId: run.runId, diskFolder, group: cgroup, libraries, local, programs: programsDir };
    const mountPoints = smallDisk === undefined ? [] : [smallDisk.currentFolder()];
    const bootedAtUnixMs = Date.now();
    const bootedMachine = await slot.boot(bootOptions, { mountPoints, hasDocker: options.hasDocker === true });
    const runAsRoot = async (command: readonly string[]): Promise<string> => {
      const [nsenter, ...nsenterArgs] = enterMachinePrefix(bootedMachine.initPid);
      return exec(nsenter, [...nsenterArgs, ...command], { env: { PATH: SYSTEM_PATH } });
    };
    const watchOptions = {
      node: name,
      run,
      recorder: options.recorder ?? recorder,
      group: cgroup,
      disk,
      storedRoot,
      runAsRoot,
    };
    liveMachine = { ...bootedMachine, services: watchServices({ ...watchOptions, bootedAtUnixMs }) };
    void bootedMachine.ended.then(async () => {
      // Nothing to do if the harness itself powered the machine off.
      if (isClosed || liveMachine?.initPid !== bootedMachine.initPid) return;
      await switchOff("runbook");
      if (await rebootRequested(storedRoot)) await boot();
    });
  };
  const install = async (): Promise<void> => {
    if (liveMachine !== null)
      throw new DrillError("harness", "install", `${name} stands in the place of the new machine`);
    const folders = [diskFolder, setAsideFolder, join(local, "upper"), join(local, "work")];
    // Synchronous, because the next machine adds itself to this one's /etc/hosts at once.
    for (const path of folders) mkdirSync(path, { recursive: true });
    await populateDisk(disk, name, run.runId, key);
    const hostLines = [...addressByHost].map(([host, address]) => `${address} ${host}\n`);
    await disk.write("/etc/hosts", `127.0.0.1 localhost\n${hostLines.join("")}`);
    await writeBashrc();
    if (options.disk !== undefined) smallDisk = mountedDisks.use(await mountDisk(storedRoot, options.disk));
    libraries = await linkPrograms(programsDir, programs);
    const unpacked = (file: string): string | undefined =>
      libraries.map((library) => join(library, "libraries", file)).find(existsSync);
    // Since OpenSSH 9.8, sshd runs helper programs. Those of an unpacked sshd are not in their usual place.
    for (const [keyword, file] of Object.entries({ SshdSessionPath: "sshd-session", SshdAuthPath: "sshd-auth" }))
      if (unpacked(file)) await disk.append("/etc/ssh/sshd_config", `${keyword} ${unpacked(file)}\n`);
    const plugin = unpacked("sudoers.so") ?? "sudoers.so";
    // Declare mode 0400 for sudoers. With 0440, sudo switches to uid 1 to read it, and rootless machines lack that uid.
    const pluginLines = ["policy", "io", "audit"].map((kind) => `Plugin sudoers_${kind} ${plugin} sudoers_mode=0400\n`);
    await disk.write("/etc/sudo.conf", pluginLines.join(""));
    await boot();
  };
  const switchOff = async (actor: Actor): Promise<void> => {
    const oldMachine = liveMachine;
    liveMachine = null;
    if (oldMachine === null) return;
    oldMachine.services.markPoweredOff(actor);
    await oldMachine[Symbol.asyncDispose]();
    await oldMachine.services[Symbol.asyncDispose]();
    await Promise.all([...shells].map(async ({ ended }) => ended));
  };
  /** The services that ran when the machine was switched off. */
  let stoppedServices: readonly string[] = [];
  const setPower: NodeDriver["setPower"] = async (state, actor) => {
    if (state === "off") {
      stoppedServices = liveMachine?.services.names() ?? stoppedServices;
      for (const service of stoppedServices) liveMachine?.services.signal(service, "SIGKILL", actor);
      return switchOff(actor);
    }
    if (liveMachine !== null) {
      const signal = state === "paused" ? "SIGSTOP" : "SIGCONT";
      for (const service of liveMachine.services.names()) await node.signal(service, signal, actor);
      const groups = globSync(join(cgroup, "**/cgroup.procs")).map((file) => dirname(file));
      for (const pid of groups.flatMap(pidsInCgroup)) sendSignal(pid, signal);
      return;
    }
    await boot();
    await using _attribution = requireRunning().services.attributeShellsTo(actor);
    await waitUntil(run, SERVICE_START_TIMEOUT_MS, () => stoppedServices.every(node.isRunning));
  };
  const reboot: NodeDriver["reboot"] = async (services) => {
    // This lasts until the machine is off.
    requireRunning().services.attributeShellsTo("harness");
    for (const service of services) await requireRunning().services.stop(service);
    await switchOff("harness");
    await boot();
    await using _starts = requireRunning().services.attributeShellsTo("harness");
    await requireRunning().services.awaitBoot(services);
  };
  const removeFolder = async (): Promise<void> =>
    rm(folder, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 });

  const baseEnv = {
    PATH: SYSTEM_PATH,
    HOME: "/root",
    USER: "root",
    LANG: "C.UTF-8",
    TERM: "dumb",
    [RUN_LABEL_VARIABLE]: run.runId,
  };
  const shellTarget = () => ({ initPid: requireRunning().initPid, group: join(cgroup, SESSIONS_CGROUP), fifoDir });
  const node: NodeDriver = {
    name,
    disk,
    address: slot.address,
    network: slot.network,
    engine: () => liveMachine?.engine ?? null,
    setAside: async (path, stashName) => moveBetween(storedRoot, path, folderRoot(setAsideFolder), `/${stashName}`),
    moveBack: async (stashName, path) => moveBetween(folderRoot(setAsideFolder), `/${stashName}`, storedRoot, path),
    environment,
    enter: () => enterMachinePrefix(requireRunning().initPid),
    export: async (variables) => {
      Object.assign(environment, variables);
      await writeBashrc();
    },
    commandPrefix: (extraEnv) => sessionPrefix(shellTarget(), { ...baseEnv, ...environment, ...extraEnv }),
    openSession: async (extraEnv) => {
      const shell = await startRootShell(shellTarget(), { ...baseEnv, ...environment, ...extraEnv });
      shells.add(shell);
      void shell.ended.then(() => shells.delete(shell));
      return shellSession(shell);
    },
    deleteMachine: async (actor) => {
      await switchOff(actor);
      await removeFolder();
    },
    installMachine: install,
    setPower,
    reboot,
    start: async (service, actor) => requireRunning().services.start(service, actor),
    signal: async (service, signal, actor) => {
      const { services } = requireRunning();
      services.signal(service, signal, actor);
      const pid = services.pidOf(service);
      if (signal === "SIGSTOP" && pid !== null) await waitUntilSuspended(pid);
    },
    attributeShellsTo: (actor) => liveMachine?.services.attributeShellsTo(actor),
    isRunning: (service) => liveMachine !== null && liveMachine.services.pidOf(service) !== null,
    exited: async (service) => liveMachine?.services.exited(service),
    readLog: async (service, fromByte) =>
      liveMachine?.services.readLog(service, fromByte) ?? readLogFrom(serviceLogPath(run, name, service), fromByte),
  };
  return {
    node,
    install,
    // Also look in ssh.service's cgroup, which holds the processes that were started over ssh.
    leftRunning: () =>
      [join(cgroup, SESSIONS_CGROUP), join(cgroup, "system.slice/ssh.service")]
        .flatMap(listNonSshdProcesses)
        .map((program) => `${name}: ${program}`),
    [Symbol.asyncDispose]: async () => {
      isClosed = true;
      await switchOff("harness");
      await mountedDisks.disposeAsync();
      await redactLogs(join(run.evidenceDir, "nodes", name), runSecrets);
      await removeFolder();
    },
  };
}

/** Generates the run's SSH key pair. */
async function generateSshKey(workDir: string): Promise<SshKey> {
  const file = join(workDir, "ssh-key");
  await exec("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "drillbook", "-f", file]);
  return { secret: await readFile(file, "utf8"), public: await readFile(`${file}.pub`, "utf8") };
}

function listNonSshdProcesses(group: string): readonly string[] {
  return pidsInCgroup(group).flatMap((pid) => {
    const command = readFileSync(`/proc/${pid}/cmdline`, "latin1")
      .replaceAll("\0", " ")
      .trim()
      .replace(shellDriver(), "...");
    return /(^|\/)sshd[ :]/.test(command) ? [] : [`${pid} ${command}`];
  });
}

/** A tmpfs disk. Disposing unmounts it and discards its contents. */
interface MountedDisk extends AsyncDisposable {
  /** The host path of the mount point. The machine can move its parents, so use it only while the machine is off. */
  currentFolder(): string;
}

/** Mounts a tmpfs as a separate disk. @throws DrillError `environment` if mounting is not permitted. */
async function mountDisk(root: Root, { path, sizeBytes }: NodeDisk): Promise<MountedDisk> {
  using held = new DisposableStack();
  const mountPoint = held.use(resolve(root, path, mkdirSync));
  const currentFolder = (): string => readlinkSync(mountPoint.handle);

  try {
    await exec("mount", ["-t", "tmpfs", "-o", `size=${sizeBytes},mode=755`, "tmpfs", currentFolder()]);
  } catch (error) {
    const message = `a disk of its own could not be mounted at ${path}: ${messageOf(error)}`;
    throw new DrillError("environment", "provision", message, { cause: error });
  }

  const descriptors = held.move();
  return {
    currentFolder,
    [Symbol.asyncDispose]: async () => {
      using _descriptors = descriptors;
      // Unmount lazily, in case a shell still has its working directory on the disk.
      await exec("umount", ["-l", currentFolder()]);
    },
  };
}
