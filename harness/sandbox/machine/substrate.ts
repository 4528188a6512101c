/** The interface of a substrate, the backend that provides a drill's machines (Linux namespaces or Docker). */
import type { RunContext } from "../../core/index.ts";
import type { Actor, Recorder } from "../../ledger/index.ts";
import type { AbsentCapability } from "./capabilities.ts";
import type { DockerNetwork, EngineAddress } from "./containers/engine.ts";
import type { Disk } from "./disk/disk.ts";
import type { DownloadAccess } from "./external-network/download-access.ts";
import type { StartListener } from "./process/process-start.ts";

/** Where the machines run: in Linux namespaces on the host (`process`) or in Docker containers. */
export type SubstrateKind = "process" | "docker";

/** Creates machines. Disposing stops and removes all of them, even after a partial failure. */
export interface Substrate extends AsyncDisposable {
  /** The Docker engine, for clusters that create their own containers (kind). Null if the drill runs without Docker. */
  readonly engine: EngineAddress | null;
  /** The machines' network in Docker, which kind's nodes join. */
  readonly network?: DockerNetwork | undefined;
  readonly absentCapabilities: readonly AbsentCapability[];
  /** Creates and boots a machine that can run a cluster member. No member runs on it yet. */
  createNode(options: NodeOptions): Promise<NodeDriver>;
  /** Creates the machine of the operator who executes the runbook. It has client tools but no cluster member. */
  createWorkstation(options: MachineOptions): Promise<MachineDriver>;
  /** Lists processes that were started from a shell and are still running, also on the workstation. */
  leftRunning(): readonly ShellProcess[];
  /**
   * Shuts all machines down cleanly, and saves their disks and the SSH key in a new folder, from which later runs can
   * boot (`savedDisks`). The machines cannot be used afterwards. Only for machines from a `baseImage`.
   */
  saveDisks(folder: string): Promise<void>;
}

/** What a substrate needs to know about its run. */
export interface SubstrateOptions {
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** Lets machines reach the host and its networks (capability `outside-network`). Default: false. */
  readonly allowOutside?: boolean | undefined;
  /** The image from which all machines boot. Default: none, and they use the host's /usr. */
  readonly baseImage?: BaseImage | undefined;
  /** A folder that `saveDisks` wrote. Each machine boots from a copy of its disk there, but a replacement is blank. */
  readonly savedDisks?: string | undefined;
  /** Lets the machines download through the command's proxy. Each new disk needs `trustDownloadProxy`. Default: no downloads. */
  readonly downloads?: DownloadAccess | undefined;
}

/** The image from which a run's machines get their operating system. */
export interface BaseImage {
  /** As the site names it, such as `debian:13`. */
  readonly name: string;
  /** The SHA-256 that identifies the image after Drillbook has added what a machine needs. */
  readonly id: string;
  /** The folder of the host that holds the image's unpacked root. Nothing may change it. */
  readonly folder: string;
  /** The distribution's name, as in os-release(5). */
  readonly os: string;
  /** The version of its `python3`, such as `3.13`. */
  readonly pythonVersion: string;
  /** The URLs of the image's own package repositories. */
  readonly repositories: readonly string[];
}

/** A process that was started from a shell. `pid` is its id on the host. */
export interface ShellProcess {
  readonly node: string;
  readonly pid: number;
  readonly command: string;
}

export interface MachineOptions {
  readonly name: string;
  /** The programs to install in /usr/local/bin. Maps each program's name to its path on the host. */
  readonly programs: Readonly<Record<string, string>>;
  /** The IPv4 addresses of those machines that have a given one, by name (capability `own-addresses`). Default: none. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** The paths of files that the machine will get. If one is below /usr, that becomes the machine's own. Default: none. */
  readonly files?: readonly string[] | undefined;
  /** The directories of its member's data, which the host must also reach while the machine is off. Default: none. */
  readonly dataDirs?: readonly string[] | undefined;
  /** Folders of the host that the machine can read, by their mount point. Default: none. */
  readonly readOnlyFolders?: Readonly<Record<string, string>> | undefined;
}

export interface NodeOptions extends MachineOptions {
  /** Mounts a small separate disk (capability `own-disks`). The machine then cannot be deleted. Default: none. */
  readonly disk?: NodeDisk | undefined;
  /** Directories that are mount points. They take their space from the machine's own disk. Default: none. */
  readonly mounts?: readonly string[] | undefined;
  /** Whether the machine runs its own Docker engine (capability `own-engines`). Default: false. */
  readonly hasDocker?: boolean;
  /** Records this node's process events. Default: the run's ledger. */
  readonly recorder?: Recorder;
  /** Learns of each start of a service. Default: nobody. */
  readonly onStart?: StartListener;
}

/** A separate, size-limited file system. */
export interface NodeDisk {
  /** The absolute path of the mount point. */
  readonly path: string;
  readonly sizeBytes: number;
}

/**
 * Controls a machine from outside. Only the harness has it; the user's code gets a `Machine`.
 * The machine has its own disk, users, processes, address, systemd and sshd. Root can `ssh` to any other by name.
 */
export interface MachineDriver {
  readonly name: string;
  /** The machine's IP address. A replacement machine gets the same address. */
  readonly address: string;
  /** The machine's files. Those of a pod are its volume's. */
  readonly disk: Disk;
  /** If its /usr is writable: a disk on which /usr has only what differs from the host's, or from `usrLayers`. */
  readonly ownUsr?: Disk | undefined;
  /** On a machine from an image: the disks whose /usr it has inherited, topmost first. They never change. */
  readonly usrLayers?: (() => readonly Disk[]) | undefined;
  /** Environment variables of every shell on this machine. */
  readonly environment: Readonly<Record<string, string>>;
  /** Adds environment variables for all new shells, including ssh sessions and those on a replacement machine. */
  export(variables: Readonly<Record<string, string>>): Promise<void>;
  /**
   * Returns the command prefix that runs a program with the variables of a session and these. Absent without a shell.
   * @throws DrillError `harness` if the machine is switched off.
   */
  commandPrefix?(environment: Readonly<Record<string, string>>): readonly string[];
  /** Follows `commandPrefix` to add the variables of root's profile. Only a machine from an image has a profile. */
  readonly loginPrefix?: readonly string[] | undefined;
  /**
   * Returns the command prefix that runs a program of the host in the machine's network, unseen by the machine's processes.
   * Absent on kind's nodes.
   * @throws DrillError `harness` if the machine is switched off.
   */
  networkPrefix?(): readonly string[];
  /** Opens a root shell that keeps its working directory and variables from one block of commands to the next. */
  openSession(environment: Readonly<Record<string, string>>, options?: SessionOptions): Promise<ShellSession>;
  /**
   * The latest shutdown that a command on the machine has asked for. It is known as soon as that command has returned,
   * and is the same object at each call. Absent without a shell.
   */
  lastShutdown?(): Promise<Shutdown | undefined>;
}

/** A shutdown by a command such as `reboot` or `poweroff`. It ends all shells on the machine. */
export interface Shutdown {
  /** Resolves with true once the machine starts its services again, sshd among them, or with false if it stays off. */
  readonly isBack: Promise<boolean>;
  /** Resolves once those services have started, but waits only ten seconds for a slow one. */
  readonly booted: Promise<void>;
}

export interface SessionOptions {
  /** The folder in which the shell starts. Default: /root. */
  readonly folder?: string | undefined;
  /** Whether it runs the user's commands, and so starts through `loginPrefix`. Default: false. */
  readonly isLogin?: boolean | undefined;
  /** Receives stderr, which is complete once the session is disposed. Default: stderr is part of each block's output. */
  readonly onStderr?: (chunk: Uint8Array) => void;
}

/** The driver of a machine that can run a member. It also controls its power, network and services. */
export interface NodeDriver extends MachineDriver {
  readonly network: NodeNetwork;
  /** Returns how the host reaches the machine's Docker engine. Null if there is no engine or the machine is deleted. */
  engine(): EngineAddress | null;
  /** Moves what an absolute path leads to off the machine and stores it under the given name until the run ends. A mount point stays, empty. */
  setAside(path: string, name: string): Promise<void>;
  /** Restores an item stored by `setAside`. The path must not exist, or be an empty mount point. */
  moveBack(name: string, path: string): Promise<void>;
  /** Powers the machine off immediately and deletes its disk. A replacement can then take its address. */
  deleteMachine(actor: Actor): Promise<void>;
  /**
   * Replaces a deleted machine with an empty one that has the same name, address and programs. One from a `baseImage`
   * gets no programs. Throws a `harness` error if the machine is still running.
   */
  installMachine(): Promise<void>;
  /** Powers the machine off, freezes all its processes, or brings it back. Pods do not support this. */
  setPower?(state: "off" | "paused" | "on", actor: Actor): Promise<void>;
  /**
   * Stops these services in turn, reboots, and waits until they run again. /tmp and /run are empty then. Pods do not
   * support this.
   * @throws BootError if a service does not start at boot.
   */
  reboot?(services: readonly string[]): Promise<void>;
  /**
   * Starts a systemd service and records the start. Does not wait for readiness. Throws a `harness` error if the
   * service is already running or fails to start.
   */
  start(service: string, actor: Actor): Promise<void>;
  /** Signals all processes of a running service and records the signal. The unit's restart policy applies. */
  signal(service: string, signal: "SIGCONT" | "SIGKILL" | "SIGSTOP" | "SIGTERM", actor: Actor): Promise<void>;
  /** Delays what a service's `Restart=` does. Undefined if it has none. Pods do not support this. */
  holdRestarts?(service: string): Promise<RestartHold | undefined>;
  /** The running services with a process that a signal has stopped. Quick enough to ask after every step. */
  frozenServices?(): readonly string[];
  /** Until disposed, service starts and stops from a shell are recorded as caused by `actor`, not by the runbook. */
  attributeShellsTo?(actor: Actor): AsyncDisposable | undefined;
  isRunning(service: string): boolean;
  /** Reads the next chunk of a service's log from a byte offset; empty at the end. A `===` line marks each start. */
  readLog(service: string, fromByte: number): Promise<Uint8Array>;
  /** Resolves when the service exits, or immediately if it is not running. */
  exited(service: string): Promise<void>;
}

/** While it lasts, systemd does not restart a service by itself. */
export interface RestartHold {
  /** Ends the hold, and waits at most this long for a restart that is due. @returns whether there was one. */
  release(withinMs: number): Promise<boolean>;
  /** Whether the service is down again after that restart. */
  hasExitedAgain(): Promise<boolean>;
  /**
   * Lets a service in a fast crash loop reach its start limit, and then resets the count instead of waiting for
   * `StartLimitIntervalSec=`. It leaves a limit of over a minute in place, since an operator could run into that one.
   * @returns whether it has reset the count.
   */
  expireStartLimit(): Promise<boolean>;
}

/**
 * `refuse` fails new connections with "no route to host"; `drop` discards packets silently. Open connections stall and may
 * resume after healing.
 */
export type PartitionMode = "refuse" | "drop";

/** `lossy` drops a random share (0 to 1) of inbound packets. `slow` limits outbound bits per second. */
export type Impairment =
  | { readonly kind: "lossy"; readonly share: number }
  | { readonly kind: "slow"; readonly bitsPerSecond: number };

/** A node's network. Partitions and impairments persist when its machine is replaced. */
export interface NodeNetwork {
  /** The IP address from which the harness connects to the node. */
  readonly harnessAddress: string;
  /**
   * Looks whether the machine has given up its address for another in the run's network, which it then keeps at a reboot.
   * @returns the new address, once.
   */
  followMove?(): Promise<string | undefined>;
  /** Gives a machine that is off another address in the harness's subnet. Pods do not support this. */
  setAddress?(address: string): Promise<void>;
  /** Lets machines connect to a TCP port at that address, until the result is disposed. Unset if they always can. */
  readonly openHarnessPort?: ((port: number) => Promise<AsyncDisposable>) | undefined;
  /**
   * Blocks outbound packets to an address, replacing any earlier rule. Inbound packets still arrive, but TCP cannot connect
   * either way.
   */
  cut(address: string, mode: PartitionMode): Promise<void>;
  /** Unblocks an address. Idempotent. */
  heal(address: string): Promise<void>;
  /**
   * Sets packet loss or a bandwidth limit, replacing the current one. Null clears it.
   * @throws DrillError `environment` if the host lacks the `packet-loss` or `bandwidth` capability.
   */
  impair(impairment: Impairment | null): Promise<void>;
}

/** A persistent shell on one machine. */
export interface ShellSession extends AsyncDisposable {
  /**
   * Runs one block of commands and stops at the first command that fails. Standard input is empty. A failing block is
   * reported in the result and does not throw.
   */
  run(block: string, options: RunBlockOptions): Promise<BlockResult>;
}

export interface RunBlockOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Receives stdout and stderr, interleaved in their original order. Only stdout if the session has `onStderr`. */
  readonly output: (chunk: Uint8Array) => void;
  /** Receives the process ids of the shell's background jobs that still run at the block's end. */
  readonly onJobs?: (pids: readonly number[]) => void;
}

export interface BlockResult {
  /** `session-ended`: the block ended the shell itself, e.g. by `exit`. After `timed-out` the session is gone too. */
  readonly status: "ran" | "timed-out" | "session-ended";
  /** The exit code of the first failed command, or 0. Null unless the status is `ran`. */
  readonly exitCode: number | null;
}
