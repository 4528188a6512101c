/** Creates a run's machines, and removes them at its end. */
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, exec, type RunContext } from "../../../core/index.ts";
import type { Recorder } from "../../../ledger/index.ts";
import { runOnHost } from "../process/paths.ts";
import { programText } from "../program-text.ts";
import type { MachineDriver, MachineOptions, NodeDriver, NodeOptions, ShellProcess, Substrate } from "../substrate.ts";
import type { SshKey } from "./disk.ts";
import { ManagedMachine, type Slot } from "./managed-machine.ts";
import { SAFE_NAME_PATTERN } from "./programs.ts";

/** The backend that runs the machines, in either Linux namespaces or containers. */
export interface MachineBackend extends AsyncDisposable {
  newSlot(options: MachineOptions): Slot;
  readonly network?: Substrate["network"];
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
  leftRunning(): readonly ShellProcess[];
  saveDisks(folder: string): Promise<void>;
}

/** Prepares the SSH key and folders that a run's machines share. No machine is created yet. */
export async function openMachines({ group, recorder, run, host }: OpenMachinesOptions): Promise<Machines> {
  const key = await generateSshKey(run.workDir);
  const folder = join(run.workDir, "machines");

  const folderWithoutLinks = join(run.workDir, "machines-without-links");
  const mount = await mountWithoutLinks(folder, folderWithoutLinks);

  const addressByHost = new Map<string, string>();
  const shared = { addressByHost, folder, folderWithoutLinks, group, key, recorder, run };
  const managedMachines: ManagedMachine[] = [];
  let isClosed = false;

  const createMachine = async (options: NodeOptions): Promise<ManagedMachine> => {
    const { name } = options;
    if (isClosed) throw new DrillError("harness", "provision", "the run is being ended");
    if (!SAFE_NAME_PATTERN.test(name) || addressByHost.has(name)) {
      const message = `"${name}" cannot be the name of a machine, or is that of another one`;
      throw new DrillError("harness", "provision", message);
    }

    const slot = host.newSlot(options);
    addressByHost.set(name, slot.address);
    // Add the new machine to /etc/hosts on every existing machine.
    await Promise.all(
      managedMachines.map(async ({ driver }) => driver.disk.append("/etc/hosts", `${slot.address} ${name}\n`)),
    );

    const machine = new ManagedMachine(options, slot, shared);
    managedMachines.push(machine);
    await machine.install();
    return machine;
  };

  return {
    createNode: async (options) => (await createMachine(options)).driver,
    createWorkstation: async (options) => (await createMachine(options)).driver,
    leftRunning: () => managedMachines.flatMap((machine) => machine.leftRunning()),
    saveDisks: async () => {
      throw new DrillError("harness", "install", "disks cannot be saved yet");
    },
    [Symbol.asyncDispose]: async () => {
      await using _mount = mount;
      isClosed = true;
      await Promise.all(managedMachines.map(async (machine) => machine[Symbol.asyncDispose]()));
    },
  };
}

/** Generates the run's SSH key pair. */
async function generateSshKey(workDir: string): Promise<SshKey> {
  const file = join(workDir, "ssh-key");
  await exec("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "drillbook", "-f", file]);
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
