/** The interface of a cluster under test. Methods never retry, and never throw for an unreachable member. */
import { statSync } from "node:fs";
import type { RunContext } from "../core/index.ts";
import type {
  CommandLineStyle,
  StoredKey,
  MemberStatus,
  OperationOutcome,
  Recorder,
  RoleEntry,
  StateHash,
  UnsupportedFeatures,
} from "../ledger/index.ts";
import type { Capability, Machine, Node, Substrate } from "../machine/index.ts";
import type { OwnProgram } from "../tools/index.ts";
import type { Watches } from "./watches.ts";

/** What a platform may offer and a fault may require, each with its description. */
export const PLATFORM_FEATURES = {
  etcd: "etcd",
  dqlite: "dqlite",
  keys: 'a workload of keys (workloadKind: "keys")',
  machines: "a machine for each member",
  power: "machines that can be switched off",
  services: "members that run as services or containers",
  containers: "members that run as Docker containers",
  pods: "members that run as pods",
  kubeadm: "a kubeadm control plane",
  "small-disk": "a small data disk (diskBytes)",
} as const;
/** Something that a fault needs from its platform. It follows from the platform's `store` and `member`. */
export type PlatformFeature = keyof typeof PLATFORM_FEATURES;

/** A platform, joined with its store (cluster/system.ts). */
export interface System {
  /** The system's name, e.g. `etcd`. */
  readonly id: string;
  /** The programs to install (see tools/). `etcd@next` means etcd's next minor version, for `run --upgrade`. */
  readonly programs: readonly string[];
  /** The program versions that this system requires, e.g. `{ etcd: "3.5.0" }`. */
  readonly versions: Readonly<Record<string, string>>;
  /** The programs that the platform brings itself, by name. */
  readonly ownPrograms?: Readonly<Record<string, OwnProgram>>;
  /** What the platform offers to faults. */
  readonly features: readonly PlatformFeature[];
  /** The server flags that the drill sets. They are checked against the server's `--help` before it starts. */
  readonly flags?: readonly string[];
  /** The paths of configuration files, certificates and scripts on a member. Runbook paths are checked against them. */
  readonly files?: readonly string[] | undefined;
  /** The addresses that the platform gives its machines, by name. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** The members' data folder, if they have machines. */
  readonly dataDir?: string | undefined;
  /** Whether a drill ends with a reboot of each member's machine. Otherwise it restarts only the member. */
  readonly isRebooted?: boolean;
  readonly cliSyntax: CliSyntax;
  /** The optional host features that this kind of cluster requires, e.g. `containers`. */
  readonly needs: readonly Capability[];
  /** Container images to pull if they are missing. Default: none. */
  readonly images?: readonly string[];
  /** The names of all nodes, including spare machines that run no member at first. */
  readonly nodeNames: readonly string[];
  /** The names of the nodes that run a cluster member when the drill starts. */
  readonly memberNames: readonly string[];
  /** The names of Kubernetes' worker nodes. They are not among `nodeNames`. Default: none. */
  readonly workerNames?: readonly string[];
  /** The election timeout, from which other timeouts are derived. It is at least 1 s, which is etcd's default. */
  readonly electionTimeoutMs: number;
  /** An extra cluster, e.g. `etcd-events`, that neither the fault nor the runbook should harm. Null if none. */
  readonly secondCluster: (Pick<System, "memberNames"> & Pick<Cluster, "name">) | null;
  /** Messages that a member logs when its peers reject it as removed or as part of another cluster. */
  readonly rejectionMessages: readonly string[];
  /** Features that the store does not support, each with the reason. */
  readonly unsupported: UnsupportedFeatures;
  /** The drill settings for which this system needs other values than the defaults. */
  readonly settings: Readonly<Partial<SystemSettings>>;
  /** The start data, with how much the members can hold. Undefined if the platform takes none. */
  readonly data?:
    | (StartData & { readonly machines: number; readonly limit?: { bytes: number; setting: string } | undefined })
    | undefined;
  /** Returns the same system with other start data. Undefined if the platform takes none. */
  readonly withData?: ((data: StartData) => System) | undefined;
  /** Creates the nodes and starts a member on each. Does not wait until the cluster is healthy. */
  provision(options: ProvisionOptions): Promise<Cluster>;
}

/** What a cluster holds before the drill begins. */
export interface StartData {
  /** The absolute path of a backup of etcd. */
  readonly snapshot?: string | undefined;
  /** How much random data Drillbook writes after the start. */
  readonly gigabytes?: number | undefined;
}

/** The size of the start data. A missing backup counts as empty. */
export function startDataBytes({ gigabytes = 0, snapshot }: StartData = {}): number {
  return gigabytes * 1e9 + (snapshot === undefined ? 0 : (statSync(snapshot, { throwIfNoEntry: false })?.size ?? 0));
}

/** The drill settings whose defaults depend on the kind of cluster (etcd, dqlite, ...). */
export interface SystemSettings {
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  readonly operationTimeoutMs: number;
  readonly serviceProbePeriodMs: number;
  readonly serviceProbeTimeoutMs: number;
  readonly clusterProbePeriodMs: number;
  readonly clusterProbeTimeoutMs: number;
  /** How long the cluster may take to become healthy before the fault is injected. */
  readonly steadyWithinMs: number;
  /** How long the cluster must be unavailable or unhealthy before the fault counts as detected. */
  readonly unavailableForMs: number;
  readonly holdForMs: number;
  /** How long the members may take to agree with each other after the runbook ends. */
  readonly convergeWithinMs: number;
  /** How long the cluster may take to become healthy again after each member's restart. */
  readonly restartWithinMs: number;
}

/** The names of all `SystemSettings`. */
export const SYSTEM_SETTINGS = [
  ...["writesPerSecond", "readsPerSecond", "operationTimeoutMs", "serviceProbePeriodMs", "serviceProbeTimeoutMs"],
  ...["clusterProbePeriodMs", "clusterProbeTimeoutMs", "steadyWithinMs", "unavailableForMs", "holdForMs"],
  ...["convergeWithinMs", "restartWithinMs"],
] as const;

/** Describes the command-line syntax of each program, so that a runbook can be checked before it runs. */
export interface CliSyntax {
  readonly programs: Readonly<Record<string, CommandLineStyle>>;
}

export interface ProvisionOptions {
  readonly substrate: Substrate;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** Paths of the required programs, by name. */
  readonly programs: Readonly<Record<string, string>>;
}

/** A running cluster. Disposing it only closes its clients; its machines and processes are removed separately. */
export interface Cluster extends AsyncDisposable {
  /** The cluster's name, e.g. `main`. */
  readonly name: string;
  /** An extra cluster that the runbook should not harm, or null. Disposing this cluster disposes both. */
  readonly secondCluster: Cluster | null;
  readonly nodes: readonly ClusterNode[];
  /** Kubernetes' worker nodes. Steps can run on them, but they get no role and no probe. */
  readonly workers?: readonly ClusterNode[];
  /** Calls the API server on this node as an administrator. Undefined unless the workload writes objects. */
  readonly callApi?: ((node: string, request: ApiRequest) => Promise<ApiReply>) | undefined;
  /** The machine of the person who follows the runbook. It has the cluster's client tools and credentials. */
  readonly workstation: Machine;
  /** Opens a client with its own connections to one member, or to the API server on that member's host. */
  openClient(node: string, options: { readonly timeoutMs: number }): StoreClient;
  /** Opens a client straight to a member. Null unless there is a Kubernetes API server that can be bypassed. */
  readonly openMemberClient: ((node: string, options: { readonly timeoutMs: number }) => StoreClient) | null;
  /** Returns what the thread that probes availability needs to connect to a node. Null for the tests' fake cluster. */
  probeAccess(node: string): ProbeAccess | null;
  /** The watch API, or null if the system has none. */
  readonly watches: Watches | null;
  /** Fetches a member's status. It includes a hash of the member's data if `hashAtRevision` is set. */
  status(node: string, options: StatusOptions): Promise<MemberStatus>;
  /**
   * Reads all keys under `prefix` from this member only, in pages. For etcd, reads at the revision of the final write,
   * `options.marker`. A store without revisions is polled until it has that write or the timeout expires.
   */
  scan(node: string, options: ScanOptions): AsyncGenerator<readonly StoredKey[], ScanResult>;
  /** What the store holds beside the workload's keys. Undefined for the tests' fake cluster. */
  readonly contents?: Contents | undefined;
  /** Reboots the member's machine, or else restarts the member. Does not wait until it accepts requests again. */
  restart(node: string): Promise<void>;
  /** Asks the leader to hand over to this member. Only etcd has this. */
  moveLeader?: ((leader: string, memberId: string) => Promise<unknown>) | undefined;
  /**
   * Starts a stopped member with the next minor version, and does not wait. Undefined if that version is unavailable.
   * @returns false, and starts nothing, if the member no longer runs the drill's original version.
   */
  startUpgraded?: ((node: string) => Promise<boolean>) | undefined;
  /** Lists processes that a shell left running on nodes that this cluster created itself, such as kind's nodes. */
  leftRunning?(): readonly string[];
  /** Lists what a recovery must leave in place around the store. Call it only while the member on `node` serves. */
  inventory?: ((node: string) => Promise<readonly string[]>) | undefined;
  /** Whether a log line is a fatal error or a panic. */
  isFatalLogLine(line: string): boolean;
  /** Returns the member's own cluster id if the log line reports an id mismatch, else null. Only etcd has this. */
  parseMismatchedClusterId?: ((line: string) => string | null) | undefined;
  /** Environment variables for the runbook's shells, e.g. `SURVIVOR_CLIENT_URL`. */
  roleEnvironment(bindings: readonly RoleBinding[]): Readonly<Record<string, string>>;
}

/** A cluster as its store knows it. How a member restarts depends on the platform. */
export type StoreCluster = Omit<Cluster, "restart" | "roleEnvironment">;

/** A request to the Kubernetes API. A `PATCH` is a JSON merge patch. */
export interface ApiRequest {
  readonly method?: "GET" | "POST" | "PATCH" | "DELETE";
  readonly path: string;
  readonly body?: object;
}

/** The status and the parsed body; or, without a reply, a null status and the error's code. */
export interface ApiReply {
  readonly status: number | null;
  readonly body: unknown;
}

/** A store's start data. Unlike a cluster's methods, these throw if a call fails. */
export interface Contents {
  /** Adds some keys, a lease, a user and a role. */
  write(node: string): Promise<void>;
  /** Lists what this member holds, a page at a time. */
  list(node: string): AsyncGenerator<Item>;
}

/** Something that a store holds. */
export interface Item {
  readonly kind: "key" | "lease" | "user" | "role" | "setting";
  readonly name: string;
  /** Equal for two items exactly if they have the same value, lease or permissions. */
  readonly state: string;
  /** How long the item's lease still lasts. Undefined without one. */
  readonly ttlMs?: number;
}

/** How the thread that probes availability connects to a member. Plain data only, since it is sent to that thread. */
export type ProbeAccess =
  | ({ readonly kind: "etcd" } & TlsAccess)
  /** Probes go through the Kubernetes API server on the member's host. */
  | ({ readonly kind: "kubernetes" } & TlsAccess)
  | {
      readonly kind: "dqlite";
      readonly clientUrl: string;
      /** The shared memory of the lock that lets only one thread write to dqlite at a time. */
      readonly lock: SharedArrayBuffer;
    };

/** A TLS endpoint and client credentials. */
export interface TlsAccess {
  readonly clientUrl: string;
  /** CA certificate, client certificate and private key, as PEM. */
  readonly authority: string;
  readonly certificate: string;
  readonly privateKey: string;
}

/** One node of the cluster. */
export interface ClusterNode {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** A spare has the programs installed but runs no member at first. */
  readonly initialRole: "member" | "spare";
  /** The data directory, as an absolute path on the machine. */
  readonly dataDir: string;
  /** The mount point of its small disk, as an absolute path on the machine. Default: none. */
  readonly diskDir?: string | undefined;
  /** The configuration file, as an absolute path on the machine. */
  readonly configuration: string;
  /** The name of the service that runs the member. */
  readonly process: string;
  /** A command-line argument or cgroup path that identifies the member's process in /proc. */
  readonly processTag: string;
  readonly machine: Node;
  /** Runs a script in a new bash, as root. @returns stdout and stderr. @throws if it fails or takes over two minutes. */
  run(script: string): Promise<string>;
}

export interface StatusOptions {
  readonly timeoutMs: number;
  readonly hashAtRevision?: string;
  /** Whether to read the Raft log in the data folder too, to fill `MemberStatus.stored`. Default: false. */
  readonly includeStoredLog?: boolean;
}

export interface ScanOptions {
  readonly prefix: string;
  /** The drill's final write. The scan waits until the member has it. May be null only for stores without revisions. */
  readonly marker: Marker | null;
  /** The timeout for each request. For a store without revisions, it is the timeout for the whole scan. */
  readonly timeoutMs: number;
}

/** A final write, made after all other writes. A member that has it should have all earlier writes too. */
export interface Marker {
  readonly key: string;
  readonly value: string;
  /** The write's revision, or null if the store has none. On a diverged member, the revision may differ. */
  readonly revision: string | null;
}

/** The result of reading all keys from a member. */
export interface ScanResult {
  /** Whether every key below the prefix was read. */
  readonly complete: boolean;
  /** The revision of the read. Null if the store has no revisions, or the member lacks the drill's final write. */
  readonly revision: string | null;
  /** The hash of the value that this member has for the drill's final write, or null if it lacks that key. */
  readonly markerValueHash: string | null;
  readonly reason: string | null;
  readonly stateHash: StateHash | null;
}

/** A client of the store, pinned to one member. It never retries an operation. */
export interface StoreClient extends AsyncDisposable {
  put(key: string, value: string): Promise<Attempt>;
  /** Deletes a key, if the store supports that. Deleting a missing key is acknowledged, or refused as `not-there`. */
  delete(key: string): Promise<Attempt>;
  /** A linearizable read. */
  get(key: string): Promise<Attempt>;
  /** A local, possibly stale read (serializable in etcd). Same as `get` if the store has no local reads. */
  getLocal(key: string): Promise<Attempt>;
  /** Writes several keys atomically, at one revision. Only for stores that support transactions. */
  transact(transaction: Transaction): Promise<TransactionAttempt>;
}

/** Atomic writes to distinct keys. */
export interface Transaction {
  readonly writes: readonly StoreWrite[];
  /** If set, the transaction writes only if this key has this mod revision (`0` means that the key is absent). */
  readonly onlyIf: { readonly key: string; readonly revision: string } | null;
}

/** One write of a transaction; a null value deletes. */
export interface StoreWrite {
  readonly key: string;
  readonly value: string | null;
}

/** The outcome of a transaction, and what it read if its condition was false. */
export interface TransactionAttempt {
  /** The shared outcome of all writes: `refused` with reason `compare-failed` if the condition was false. */
  readonly attempt: Attempt;
  /** The result of reading the key in `onlyIf`, if the condition was false. Otherwise null. */
  readonly found: Attempt | null;
}

/** The result of sending one read or write to the store. */
export interface Attempt {
  readonly outcome: OperationOutcome;
  /** The write's revision, or the read key's mod revision. Null for a missing key or a store without revisions. */
  readonly revision: string | null;
  /** The value that was read. Null for a write or a missing key. */
  readonly value: string | null;
  /** The failure reason, e.g. `deadline`. Null when acknowledged. */
  readonly reason: string | null;
}

/** A name by which a runbook refers to a machine, such as `survivor`, and the node assigned to it, if any. */
export type RoleBinding = Pick<RoleEntry, "role" | "node" | "reason">;

/** Assigns the runbook's roles (e.g. `survivor`) to nodes. It sees member status, but not which fault was injected. */
export type RoleBinder = (
  statuses: readonly MemberStatus[],
  earlierBindings?: readonly RoleBinding[],
) => readonly RoleBinding[];
