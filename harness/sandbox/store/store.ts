/** The interface of a store. It is private, because a store decides what counts as acknowledged. */
import type { FolderView } from "../data-files/index.ts";
import type { RunContext } from "../../core/index.ts";
import type {
  Item,
  CommandLineStyle,
  DataDirectory,
  DataPart,
  EntryOf,
  KeyComparison,
  StoredKey,
  MemberStatus,
  OperationOutcome,
  RoleEntry,
  StateHash,
  TlsFile,
  UnsupportedFeatures,
} from "../../ledger/index.ts";
import type { Disk, Machine, NodeDriver, ProcessStart } from "../machine/index.ts";
import type { Credentials } from "./authority.ts";
import type { Watches, WatchOptions } from "./watches.ts";

/** What the drill's clients write to. Every store passes fixtures/contracts/store.ts. */
export interface Store {
  /** What a message calls the datastore, such as `dqlite`. */
  readonly name: string;
  /** The program or library that implements a member, as tools/ names it. */
  readonly program: string;
  readonly defaults: StoreDefaults;
  /** What the store cannot do, each with the reason. The ledger records it, and the checks decide on it. */
  readonly unsupported: UnsupportedFeatures;
  readonly cliSyntax: CliSyntax;
  /** Whether Drillbook can watch a member that runs in a container or a pod. */
  readonly runsInContainers: boolean;
  /** Whether a drill checks that a member that joins later gets the data. See `compareWithNewMember`. */
  readonly checksNewMember: boolean;
  /** Whether a new member becomes a voter without a command. */
  readonly promotesLearners: boolean;
  /** Which of the names in a folder are the store's own files. None, unless it is a data directory or a copy of one. */
  readonly dataFilesIn: (folderName: string, names: readonly string[]) => readonly string[];
  /** What one of those files holds, by its path. Undefined for a lock, a vote or a temporary file. */
  readonly dataPartOf: (path: string) => DataPart | undefined;
  urlsOf(host: string, ports: Ports, tls?: TlsUse): Pick<ClusterNode, "clientUrl" | "peerUrl">;
  /** Prepares the clients of one cluster. Does not wait for its members. */
  connect(options: ConnectOptions): Promise<StoreConnection>;
}

/** A store that holds data itself, and can hold it for Kubernetes' API servers. */
export interface BackingStore extends Store {
  readonly behindApiServer: {
    /** What the store lacks even then. */
    readonly unsupported: UnsupportedFeatures;
    /** Whether clients can still reach a member directly. */
    readonly hasClientPort: boolean;
  };
}

/** What applies unless the platform says otherwise. */
export interface StoreDefaults {
  readonly ports: Omit<Ports, "api">;
  readonly electionTimeoutMs: number;
  readonly settings: Partial<ClusterSettings>;
}

export interface Ports {
  readonly client: number;
  readonly peer: number;
  readonly api: number;
}

/** Whether a member uses TLS on each of its ports. */
interface TlsUse {
  readonly client: boolean;
  readonly peer: boolean;
}

export interface ConnectOptions {
  readonly nodes: readonly ClusterNode[];
  readonly run: RunContext;
  /** If false, no member is asked for the hash of its data. */
  readonly mayHash: boolean;
  /** Opens the way to the members, or to their API servers. @throws if the platform gave no credentials for them. */
  reach(servers: "members" | "api"): Promise<Endpoints>;
}

/** Where the harness reaches a server of each node, and as whom. */
export interface Endpoints {
  readonly credentials: Credentials;
  urlOf(node: string): string;
}

/** The drill settings whose defaults depend on the kind of cluster (etcd, dqlite, ...). */
export interface ClusterSettings {
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  readonly operationTimeoutMs: number;
  readonly serviceProbePeriodMs: number;
  readonly serviceProbeTimeoutMs: number;
  readonly clusterProbePeriodMs: number;
  readonly clusterProbeTimeoutMs: number;
  /** How long the cluster may take to become healthy before the fault. Unless the drill sets it, it gets the RTO if that is longer. */
  readonly steadyWithinMs: number;
  /** How long the cluster must be unavailable or unhealthy before the fault counts as detected. */
  readonly unavailableForMs: number;
  /** How long the cluster must stay healthy before it counts as stable. */
  readonly holdForMs: number;
  /** How long the cluster may take to become healthy after the runbook. Unless the drill sets it, it also gets until the RTO. */
  readonly convergeWithinMs: number;
  /** How long the cluster may take to become healthy again after each member's restart. Unless the drill sets it, it gets the RTO if that is longer. */
  readonly restartWithinMs: number;
}

/** Describes the command-line syntax of each program, so that a runbook can be checked before it runs. */
export interface CliSyntax {
  readonly programs: Readonly<Record<string, CommandLineStyle>>;
}

/** The clients of one cluster. Methods do not retry by default, and never throw for an unreachable member. */
export interface StoreConnection extends AsyncDisposable {
  readonly nodes: readonly ClusterNode[];
  /** Calls the API server on this node as an administrator. Undefined unless the workload writes objects. */
  readonly callApi?: ((node: string, request: ApiRequest) => Promise<ApiReply>) | undefined;
  /** Opens a client with its own connections to one member, or to the API server on that member's host. */
  openClient(node: string, options: ClientOptions): StoreClient;
  /** Opens a client straight to a member. Null unless there is a Kubernetes API server that can be bypassed. */
  readonly openMemberClient: ((node: string, options: ClientOptions) => StoreClient) | null;
  /** Returns what the thread that probes availability needs to connect to a node. Null for the tests' fake cluster. */
  probeAccess(node: string): ProbeAccess | null;
  /** The watch API, or null if the store has none. */
  readonly watches: Watches | null;
  /** Fetches a member's status. It includes a hash of the member's data if `hashAtRevision` is set. */
  status(node: string, options: StatusOptions): Promise<MemberStatus>;
  /**
   * Reads all keys under `prefix` from this member only, in pages. For etcd, reads at the revision of the final write,
   * `options.marker`. A store without revisions is polled until it has that write or the timeout expires.
   */
  scan(node: string, options: ScanOptions): AsyncGenerator<readonly StoredKey[], ScanResult>;
  /** What the servers on a node report. One that does not answer is left out. Undefined for dqlite, which reports none. @internal */
  versions?(node: string): Promise<readonly ServerVersion[]>;
  /** Access to the data that the workload did not write. Undefined if the store cannot list it. */
  readonly contents?: Contents | undefined;
  /** Asks the leader to hand over to this member. Only etcd has this. */
  moveLeader?: ((leader: string, memberId: string) => Promise<unknown>) | undefined;
  /**
   * Lets a temporary member join, compares its keys with those of an existing member, and removes it. Only etcd has this.
   * @throws if the new member cannot join or be read.
   * @internal
   */
  compareWithNewMember?(options: NewMemberOptions): Promise<KeyComparison>;
  /** Undefined for the tests' fake cluster. @internal */
  readonly files?: MemberFiles;
  /** Reads a log line if it is a warning or worse. @internal */
  warningIn?(line: string): LogWarning | undefined;
  /** Whether a log line is a fatal error or a panic. */
  isFatalLogLine(line: string): boolean;
  /** Returns the member's own cluster id if the log line reports an id mismatch, else null. Only etcd has this. */
  parseMismatchedClusterId?: ((line: string) => string | null) | undefined;
  /** Whether a log line says that the member's peers reject it. Undefined if the store does not log that. */
  isRejectionLogLine?: ((line: string) => boolean) | undefined;
  /** Whether the line shows a crash at a leader's message that refers to entries which the member lacks. */
  isBehindLeaderLogLine?: ((line: string) => boolean) | undefined;
}

/** @internal */
export interface NewMemberOptions {
  /** The member on whose machine the new one runs. */
  readonly node: ClusterNode;
  /** That member's start, which gives the new one its program, settings and certificates. */
  readonly start: ProcessStart;
  /** How long the cluster may take to accept the new member, and that member to catch up. */
  readonly withinMs: number;
  /** Asks every node for its status. */
  readonly statuses: () => Promise<readonly MemberStatus[]>;
}

export type ServerVersion = Pick<EntryOf<"server-version">, "name" | "version">;

export type LogWarning = Pick<EntryOf<"trouble">, "error" | "level" | "message">;

/** A member's settings, by the names of their flags. */
export type Settings = ReadonlyMap<string, string>;

/** The settings that name a certificate, its key, and the CA that goes with it. */
export type TlsSettings = Readonly<Record<TlsFile["holds"], string>>;

/** How to find and read a member's files. */
export interface MemberFiles {
  readonly tlsSettings: readonly TlsSettings[];
  /** Undefined if the settings do not tell. */
  dataDirOf(settings: Settings): string | undefined;
  /** The folders in the data directory that the member uses. */
  readonly subfolders: readonly string[];
  /** The setting that moves one of `subfolders` elsewhere, by that subfolder. Default: none. */
  readonly settingBySubfolder?: Readonly<Record<string, string>>;
  /** Whether a member that finds these files continues from them. */
  hasData(names: readonly string[]): boolean;
  /** The part that a folder lacks, if it has only some of what a member needs. */
  missingPart(names: readonly string[]): DataPart | undefined;
  /** Reads only a few pages. */
  identify(folder: FolderView): Pick<DataDirectory, "clusterId" | "memberId" | "peerUrls" | "revision">;
}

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
  /** Writes this many generated keys to a running cluster. */
  readonly writeGenerated?: (node: string, count: number) => Promise<void>;
  /** Compares this many generated keys, which `list` leaves out, with their values. Yields once for each page. */
  readonly checkGenerated?: (node: string, count: number) => AsyncGenerator<readonly DamagedKey[]>;
  readonly authentication?: (node: string) => Promise<Authentication>;
  /** Watches for changes to the keys that `list` returns. Ignores the deletion of keys that have a lease. */
  readonly watch?: (node: string, options: ContentsWatchOptions) => ReturnType<Watches["open"]>;
}

export interface DamagedKey {
  readonly name: string;
  readonly change: "changed" | "gone";
}

export interface Authentication {
  readonly isEnabled: boolean;
  /** Changes with every user and role. Undefined if the member does not tell. */
  readonly revision: string | undefined;
}

export interface ContentsWatchOptions extends Pick<WatchOptions, "openWithinMs" | "signal"> {
  /** Watches only the keys that `write` has added. */
  readonly onlyStartData: boolean;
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

/** A `Machine` as the target of a fault, with what is known about its member. A StatefulSet's pod runs no commands. */
export interface ClusterNode extends Machine {
  /** The URL at which clients reach its member. */
  readonly clientUrl: string;
  /** Additional names that resolve to this host. @internal */
  readonly aliases?: readonly string[] | undefined;
  /** Its address on the site, if it has another in the drill. @internal */
  readonly siteAddress?: string | undefined;
  /** A spare has the programs installed but runs no member at first. */
  readonly initialRole: "member" | "spare";
  /** The data directory, as an absolute path on the machine. */
  readonly dataDir: string;
  /** etcd's `--wal-dir`, as an absolute path on the machine. Default: `member/wal` in `dataDir`. */
  readonly walDir?: string | undefined;
  /** The mount point of its small disk, as an absolute path on the machine. Default: none. */
  readonly diskDir?: string | undefined;
  /** The configuration file, as an absolute path on the machine. */
  readonly configuration: string;
  /** The name of the service that runs the member. */
  readonly process: string;
  /** A command-line argument or cgroup path that identifies the member's process in /proc. */
  readonly processTag: string;
  /** Direct access to the node's files from the host, e.g. to corrupt a byte or to read a file without a shell. */
  readonly disk: Disk;
  /** @internal */
  readonly machine: NodeDriver;
}

export interface ClientOptions {
  /** The timeout for each request. */
  readonly timeoutMs: number;
  /**
   * Sends a write again, within its timeout, if another write of Drillbook's has locked it out, which only happens on
   * dqlite. Use it only for probes: a collision says nothing about the cluster, and nobody counts their writes.
   * Default: false.
   */
  readonly resendsAfterCollision?: boolean;
}

export interface StatusOptions {
  readonly timeoutMs: number;
  readonly hashAtRevision?: string;
  /** Whether to read the Raft log in the data directory too, to fill `MemberStatus.stored`. Default: false. */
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

/** A client of the store, pinned to one member. It retries nothing, unless `resendsAfterCollision` is set. */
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
