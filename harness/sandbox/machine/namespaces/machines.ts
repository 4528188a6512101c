/** Creates a run's machines, and removes them at its end. */
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, exec } from "../../../core/index.ts";
import { openImageSystem } from "../base-image/image-system.ts";
import { readSavedAddresses, restoreSshKey, saveMachines } from "../base-image/saved-disks.ts";
import { runOnHost } from "../process/paths.ts";
import { programText } from "../program-text.ts";
import type {
  MachineDriver,
  MachineOptions,
  NodeDriver,
  NodeOptions,
  ShellProcess,
  Substrate,
  SubstrateOptions,
} from "../substrate.ts";
import type { SshKey } from "./disk.ts";
import { HOST_SYSTEM } from "./host-system.ts";
import { ManagedMachine, type Slot } from "./managed-machine.ts";
import { SAFE_NAME_PATTERN } from "./programs.ts";

/** The backend that runs the machines, in either Linux namespaces or containers. */
export interface MachineBackend extends AsyncDisposable {
  newSlot(options: MachineOptions): Slot;
  readonly network?: Substrate["network"];
}

export interface OpenMachinesOptions extends SubstrateOptions {
  readonly host: MachineBackend;
  /** The parent cgroup of all machines. */
  readonly group: string;
}

/** A run's machines. Disposing powers them all off and removes their disks. */
export interface Machines extends AsyncDisposable {
  createNode(options: NodeOptions): Promise<NodeDriver>;
  createWorkstation(options: MachineOptions): Promise<MachineDriver>;
  leftRunning(): readonly ShellProcess[];
  saveDisks(folder: string): Promise<void>;
}

/** Prepares the SSH key and folders that a run's machines share. No machine is created yet. */
export async function openMachines(options: OpenMachinesOptions): Promise<Machines> {
  const { baseImage, downloads, group, host, recorder, run, savedDisks } = options;
  const key = await provideSshKey(run.workDir, savedDisks);
  const savedAddresses = savedDisks === undefined ? {} : await readSavedAddresses(savedDisks);
  const system = baseImage === undefined ? HOST_SYSTEM : await openImageSystem(baseImage, run.workDir, savedDisks);

  const folder = join(run.workDir, "machines");

  const folderWithoutLinks = join(run.workDir, "machines-without-links");
  const mount = await mountWithoutLinks(folder, folderWithoutLinks);

  const addressByHost = new Map<string, string>();
  const shared = { addressByHost, downloads, folder, folderWithoutLinks, group, key, recorder, run, system };
  const managedMachines: ManagedMachine[] = [];
  let isClosed = false;

  const createMachine = async (machineOptions: NodeOptions): Promise<ManagedMachine> => {
    const { addresses, name } = machineOptions;
    if (isClosed) throw new DrillError("harness", "provision", "the run is being ended");
    if (!SAFE_NAME_PATTERN.test(name) || addressByHost.has(name)) {
      const message = `"${name}" cannot be the name of a machine, or is that of another one`;
      throw new DrillError("harness", "provision", message);
    }

    const slot = host.newSlot({ ...machineOptions, addresses: { ...savedAddresses, ...addresses } });
    addressByHost.set(name, slot.address);

    // Saved machines know each other already, and their installer may have rewritten /etc/hosts.
    const strangers = system.hasSavedDisk(name) ? [] : managedMachines;
    await Promise.all(
      strangers.map(async ({ driver }) => driver.disk.append("/etc/hosts", `${slot.address} ${name}\n`)),
    );

    const machine = new ManagedMachine(machineOptions, slot, shared);
    managedMachines.push(machine);
    await machine.install();
    return machine;
  };

  return {
    createNode: async (nodeOptions) => (await createMachine(nodeOptions)).driver,
    createWorkstation: async (machineOptions) => (await createMachine(machineOptions)).driver,
    leftRunning: () => managedMachines.flatMap((machine) => machine.leftRunning()),
    saveDisks: async (target) => {
      if (baseImage === undefined || savedDisks !== undefined) {
        throw new DrillError("harness", "install", "only machines that booted from a blank image can be saved");
      }

      isClosed = true;
      const stopped = managedMachines.map(async (machine) => {
        const { address, name } = machine.driver;
        return { name, address, diskFolder: await machine.shutDown() };
      });
      await saveMachines(target, await Promise.all(stopped), run.workDir);
    },
    [Symbol.asyncDispose]: async () => {
      await using _mount = mount;
      isClosed = true;
      await Promise.all(managedMachines.map(async (machine) => machine[Symbol.asyncDispose]()));
    },
  };
}

/** Generates the run's SSH key pair, or takes the one that saved disks know. */
async function provideSshKey(workDir: string, savedDisks: string | undefined): Promise<SshKey> {
  const file = join(workDir, "ssh-key");
  if (savedDisks === undefined) {
    await exec("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "drillbook", "-f", file]);
  } else {
    await restoreSshKey(savedDisks, workDir);
  }

  return { secret: await readFile(file, "utf8"), public: await readFile(`${file}.pub`, "utf8") };
}

/** Shows a folder at a second path, below which the kernel follows no link. */
async function mountWithoutLinks(folder: string, mountPoint: string): Promise<AsyncDisposable> {
  await mkdir(folder);
  await mkdir(mountPoint);

  await using mount = new AsyncDisposableStack();
  await runOnHost("cannot mount the machines' folder", ["mount", "--bind", folder, mountPoint]);
  mount.defer(async () => runOnHost("cannot unmount the machines' folder", ["umount", "--lazy", mountPoint]));

  const followNoLinks = programText(new URL("follow-no-links.pl", import.meta.url));
  await runOnHost("cannot mount the machines' folder", ["perl", "-e", followNoLinks, process.arch, mountPoint]);
  return mount.move();
}
