/**
 * The face of a substrate: where nodes live. A node is a machine with an address, a home folder, processes that are
 * started from files, and shells. Not its business: what runs on it (system/).
 */
import type { Actor, EnvironmentRecord, Recorder } from "../ledger/index.ts";
import type { EngineAddress } from "./docker/engine.ts";

/** What a drill may need and not every substrate can do. */
export type Capability =
  /** To keep packets of one node from another (`Node.network`). */
  | "network-faults"
  /** To delay packets. */
  | "packet-delay"
  /** To lose some of the packets that a node is sent (`Impairment`, lossy). */
  | "packet-loss"
  /** To slow down what a node sends (`Impairment`, slow). */
  | "bandwidth"
  /** To set the clock of one node. */
  | "clock-faults"
  /** To issue certificates on a machine, with the system's own `openssl`. */
  | "openssl"
  /** To give a folder of a node a disk of its own (`NodeOptions.disk`). */
  | "own-disks"
  /** A Docker engine in which a system makes its own containers (`Substrate.engine`). */
  | "containers"
  /** A machine with a Docker engine of its own, as a virtual machine has it (`NodeOptions.ownEngine`). */
  | "own-engines"
  /** The same addresses every run. */
  | "same-addresses"
  /** That everything ends with the worker, also when that is killed. */
  | "ends-with-worker";

/** Something that cannot be done here, why, and what would make it possible, if anything. */
export interface AbsentCapability {
  readonly capability: Capability;
  readonly reason: string;
}

/** Where nodes live: plain processes of this computer, or containers of an engine on it. */
export type SubstrateKind = "process" | "docker";

/** How the nodes are kept apart from this computer and from other runs. */
export type SubstrateIsolation = EnvironmentRecord["isolation"];

/** A place for nodes. Disposing it stops and removes all that it started, also after a failure half-way. */
export interface Substrate extends AsyncDisposable {
  readonly kind: SubstrateKind;
  /** The engine whose containers the nodes are, for systems that make containers of their own (`containers`); null: nodes are processes. */
  readonly engine: EngineAddress | null;
  readonly isolation: SubstrateIsolation;
  readonly absentCapabilities: readonly AbsentCapability[];
  /** A new machine. Nothing runs on it yet. */
  createNode(options: NodeOptions): Promise<Node>;
  /** The machine of the person who follows the runbook: no processes of the cluster, only tools. */
  createWorkstation(options: MachineOptions): Promise<Machine>;
  /** What runs on the nodes that a shell has started, as `NODE: PID COMMAND`; of shells that are closed, what they have left behind. */
  leftRunning(): readonly string[];
}

export interface MachineOptions {
  readonly name: string;
  /** Programs to put into its /usr/local/bin: name to the path of the executable here. */
  readonly programs: Readonly<Record<string, string>>;
}

export interface NodeOptions extends MachineOptions {
  /** A small disk of its own (`own-disks`) for one of its folders. Such a machine cannot be deleted. Default: none. */
  readonly disk?: NodeDisk;
  /** Whether its services include a Docker engine (`own-engines`); its images and containers go with the machine. Default: no. */
  readonly ownEngine?: boolean;
  /** Where its processes are recorded, when that is not the run's ledger itself. */
  readonly recorder?: Recorder;
}

/** A disk of its own. */
export interface NodeDisk {
  /** The folder that it is mounted at, without the first slash. */
  readonly path: string;
  readonly sizeBytes: number;
}

/**
 * A machine with a disk, users, processes, an address, systemd and sshd of its own. All others know it by its name, and root of each reaches root
 * of each by `ssh`.
 */
export interface Machine {
  readonly name: string;
  /** The IP address; the same for a new machine that replaces this one. */
  readonly address: string;
  /**
   * Where its disk is seen from here: what is `/etc/hosts` there is `<disk>/etc/hosts` here. Faults damage its files by that path, and witnesses look at them, without the
   * machine's help. A link on it must not be followed: it would lead into this computer's files.
   */
  readonly disk: string;
  /** Variables of every shell on it. */
  readonly environment: Readonly<Record<string, string>>;
  /** Sets such variables, for shells that `ssh` opens too, also on a machine that takes its place. */
  export(variables: Readonly<Record<string, string>>): Promise<void>;
  /** What to put before a command so that it runs there, from where this process is. @throws DrillError `harness` when it is switched off. */
  enter(): readonly string[];
  /** A shell of root's that keeps its folder and variables from one block to the next. */
  openSession(environment: Readonly<Record<string, string>>): Promise<ShellSession>;
  /** Writes a file, with the folders on the way. @param mode default: 0644. @throws DrillError `harness` where a link is on the way. */
  writeFile(path: string, content: string, mode?: number): Promise<void>;
}

/** A machine of the cluster. Paths are absolute ones of the machine, without the first slash. */
export interface Node extends Machine {
  readonly network: NodeNetwork;
  /** The machine's own Docker engine, as it is told what to do from this computer; null: it has none, or the machine is gone. */
  engine(): EngineAddress | null;
  readFile(path: string): Promise<string>;
  exists(path: string): Promise<boolean>;
  /** Removes a file or a folder with all in it. */
  remove(path: string): Promise<void>;
  /** Takes a file or a folder off the machine, under a name. It is removed with the run. */
  setAside(path: string, as: string): Promise<void>;
  /** Puts what was set aside under a name at a path where nothing is. */
  bringBack(as: string, path: string): Promise<void>;
  /** Switches the machine off at once, and removes all of its disk. Its address is free. */
  deleteMachine(actor: Actor): Promise<void>;
  /**
   * Puts a new machine in the place of one that was deleted: the same name and address, the programs, and nothing else.
   * @throws DrillError `harness` when none was deleted.
   */
  installMachine(): Promise<void>;
  /**
   * Has systemd start a service, and records it. Does not wait until it serves.
   * @throws DrillError `harness` when it runs already or does not start.
   */
  start(service: string, actor: Actor): Promise<void>;
  /** Signals all processes of a service, if it runs, and records it. systemd does then what its unit says. */
  signal(service: string, signal: "SIGCONT" | "SIGKILL" | "SIGSTOP" | "SIGTERM", actor: Actor): Promise<void>;
  /** Until disposed, what shells do to services is recorded as this actor's doing, and not as the runbook's. */
  shellsActAs?(actor: Actor): AsyncDisposable;
  isRunning(service: string): boolean;
  /**
   * What the journal has of a service from a byte on, over all its starts, a part at a time; none when there is no more. A line that
   * begins with `===` marks each start.
   */
  readLog(service: string, fromByte: number): Promise<Uint8Array>;
  /** Resolves when the service does not run (any more). */
  exited(service: string): Promise<void>;
}

/**
 * How packets are kept back. `refuse`: a new connection fails at once, for there is no route to the host. `drop`: silence.
 * A connection that is open is not reset by either: it starves, and goes on when the cut is healed, if nobody has given it up.
 */
export type CutManner = "refuse" | "drop";

/**
 * What is bad about a network that works. `lossy`: of the packets that the node is sent, by whomever, this share (0 to 1) is lost, each by
 * chance. `slow`: whatever it sends, to whomever, leaves it at so many bits a second at the most.
 */
export type Impairment =
  | { readonly kind: "lossy"; readonly share: number }
  | { readonly kind: "slow"; readonly bitsPerSecond: number };

/** The network of one node. What is cut or impaired stays so when the node's machine is replaced. */
export interface NodeNetwork {
  /** The address that the clients of the harness and the workstation come from. */
  readonly harnessAddress: string;
  /**
   * Keeps back all that this node sends to an address, and nothing that it is sent. TCP needs both ways: over a cut one way
   * no connection is made in either direction, but what the other sends does arrive. A cut that is there gets the new manner.
   */
  cut(address: string, manner: CutManner): Promise<void>;
  /** Takes the cut to an address away; nothing happens when there is none. */
  heal(address: string): Promise<void>;
  /**
   * Impairs it, in place of what impaired it before; null: nothing impairs it any more.
   * @throws DrillError `environment` where that is absent (`packet-loss`, `bandwidth`).
   */
  impair(impairment: Impairment | null): Promise<void>;
}

/** A kept shell on one machine. */
export interface ShellSession extends AsyncDisposable {
  /**
   * Runs one block of commands and stops at the first command that fails. Standard input is empty.
   * Never throws for what the block does: that is in the result.
   */
  run(block: string, options: BlockOptions): Promise<BlockResult>;
}

export interface BlockOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Where standard output and error go, in the order in which they come. */
  readonly output: (chunk: Uint8Array) => void;
}

export interface BlockResult {
  /** `session-ended`: the block ended the shell itself, e.g. by `exit`. After `timed-out` the session is gone too. */
  readonly status: "ran" | "timed-out" | "session-ended";
  /** Of the first command that failed, or 0; null unless it ran. */
  readonly exitCode: number | null;
}
