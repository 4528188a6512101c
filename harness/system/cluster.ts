/**
 * The face of a system under recovery: a cluster, its clients and what can be seen of it.
 * No method throws because a member cannot be reached (law 5), and none retries.
 */
import type { RunContext } from "../core/index.ts";
import type {
  CommandLineStyle,
  HeldKey,
  MemberView,
  OperationOutcome,
  Recorder,
  RoleEntry,
  StateHash,
  UnsupportedFeatures,
} from "../ledger/index.ts";
import type { Capability, Machine, Node, Substrate } from "../substrate/index.ts";
import type { Watches } from "./watches.ts";

/** A kind of system: knows how to make a cluster of it. */
export interface System {
  /** E.g. `etcd`. */
  readonly id: string;
  /** Names of the programs it needs from tools/, and `NAME@next` where its members can be upgraded (`Cluster.startNext`). */
  readonly programs: readonly string[];
  /** The version that the drill is about, by the name of its family, e.g. `{ etcd: "3.5.0" }`; empty when any will do. */
  readonly versions: Readonly<Record<string, string>>;
  /** The container image that programs come from, by the name of their family. */
  readonly programImages?: Readonly<Record<string, string>>;
  /** Flags of the server that the scenario has set. They are held against its help before it starts. */
  readonly flags?: readonly string[];
  /** The paths of its settings, certificates and scripts on a member's machine, against which a runbook is checked. Left out: none is. */
  readonly files?: readonly string[] | undefined;
  readonly commandLines: CommandLines;
  /** What it takes of the substrate that not every one can do. */
  readonly needs: readonly Capability[];
  /** Images of containers that it makes itself (`containers`); pulled where the engine lacks them. Left out: none. */
  readonly images?: readonly string[];
  /** All nodes, spares too. */
  readonly nodeNames: readonly string[];
  /** The nodes that have a member at the start. */
  readonly memberNames: readonly string[];
  /** How long a member waits for its leader before it stands for election; at least 1 s, etcd's default, since no wait is to get shorter by it. */
  readonly electionTimeoutMs: number;
  /** A second cluster beside it, which no fault touches; null: there is none. */
  readonly secondCluster: (Pick<System, "memberNames"> & Pick<Cluster, "name">) | null;
  /** Words of a member's log by which it says that the others refuse it, because it was removed or is of another cluster. */
  readonly oldDataRefusals: readonly string[];
  /** Features that the store does not support, each with the reason. */
  readonly unsupported: UnsupportedFeatures;
  /** What a drill on this system needs otherwise than by default; the reasons stand where they are declared. */
  readonly settings: Readonly<Partial<SystemSettings>>;
  /** Makes nodes on the substrate, and starts a member on each. Does not wait for steady state. */
  provision(options: ProvisionOptions): Promise<Cluster>;
}

/** The settings of a drill that may depend on the system; the others are the scenario's alone. All in milliseconds unless named otherwise. */
export interface SystemSettings {
  readonly writesPerSecond: number;
  readonly readsPerSecond: number;
  readonly operationTimeoutMs: number;
  readonly serviceProbePeriodMs: number;
  readonly serviceProbeTimeoutMs: number;
  readonly clusterProbePeriodMs: number;
  readonly clusterProbeTimeoutMs: number;
  /** Steady state before the fault is awaited at most this long. */
  readonly steadyWithinMs: number;
  /** Detection: how long no member must have served, or the cluster must have been seen not to be steady. */
  readonly unavailableForMs: number;
  readonly holdForMs: number;
  /** Convergence is awaited at most this long after the runbook's end. */
  readonly convergeWithinMs: number;
  /** Steady state after the rolling restart is awaited at most this long for each member. */
  readonly restartWithinMs: number;
}

/** The system's programs that a runbook may call, and how each takes its arguments, so that a runbook can be checked before it is followed. */
export interface CommandLines {
  readonly programs: Readonly<Record<string, CommandLineStyle>>;
}

export interface ProvisionOptions {
  readonly substrate: Substrate;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** Path of each program that the system named. */
  readonly programs: Readonly<Record<string, string>>;
}

/** A running cluster. The substrate owns its processes and folders; disposing the cluster closes clients only. */
export interface Cluster extends AsyncDisposable {
  /** What people call it, e.g. `main`. */
  readonly name: string;
  /** The second cluster, with nodes of its own and the same workstation; disposed with this one. Null: there is none. */
  readonly secondCluster: Cluster | null;
  readonly nodes: readonly ClusterNode[];
  /** The operator's machine, with the system's tools and credentials. */
  readonly workstation: Machine;
  /** A client that talks to one member only, or to one server beside it, on connections of its own. */
  openClient(node: string, options: { readonly timeoutMs: number }): StoreClient;
  /**
   * Opens a client of the node's member itself, where those of `openClient` ask a server beside it that may ask other members, too.
   * Null: they ask the member.
   */
  readonly openMemberClient: ((node: string, options: { readonly timeoutMs: number }) => StoreClient) | null;
  /** How another thread can write to one member; null when only this one can (a cluster in memory). */
  probeAccess(node: string): ProbeAccess | null;
  /** Null: the system has no watches. */
  readonly watches: Watches | null;
  /** What one member says of itself and of the cluster; with `hashAtRevision`, also the hash of its data at that revision. */
  view(node: string, options: ViewOptions): Promise<MemberView>;
  /**
   * All keys below `prefix` that this member itself holds, in parts. Reads from that member alone, without asking the others:
   * for etcd serializable ranges at the marker's revision; where the store does not support `revisions`, what it holds when it holds the
   * marker itself, for which it is asked until the time is over; the end tells what it holds under the marker's key.
   */
  held(node: string, options: HeldOptions): AsyncGenerator<readonly HeldKey[], HeldEnd>;
  /** Restarts the node's member in an orderly way, for the rolling restart. Does not wait until it serves. */
  restart(node: string): Promise<void>;
  /**
   * Starts the node's member, which was stopped, by the next minor version of its program, on the same data. Does not wait until it serves.
   * Left out: that version is not here, or the system has no upgrades.
   * @returns false, and nothing is started, when the member's own program is of another version than the drill's.
   */
  startNext?: ((node: string) => Promise<boolean>) | undefined;
  /** Whether a line of a member's log says that the process cannot go on: a fatal error or a panic. */
  isFatalLogLine(line: string): boolean;
  /**
   * The id of the member's cluster, where a line of its log says that a peer is in another one; null for any other line. Left out where
   * clusters have no ids.
   */
  clusterUnlikePeers?: ((line: string) => string | null) | undefined;
  /** The variables that a runbook may use for a role, e.g. `SURVIVOR_CLIENT_URL`; for the sessions of the runbook. */
  roleEnvironment(bindings: readonly RoleBinding[]): Readonly<Record<string, string>>;
}

/** What another thread needs to probe a member: data only, since it crosses to that thread as a copy. */
export type ProbeAccess =
  | ({ readonly kind: "etcd" } & SecureAccess)
  /** By the API server of the member's host. */
  | ({ readonly kind: "kubernetes" } & SecureAccess)
  | {
      readonly kind: "dqlite";
      readonly clientUrl: string;
      /** By which the writers of all threads take turns. */
      readonly turns: SharedArrayBuffer;
    };

/** Where somebody serves clients, and as whom it is asked. */
export interface SecureAccess {
  readonly clientUrl: string;
  /** Certificate of the run's authority, the client's certificate and its private key: PEM. */
  readonly authority: string;
  readonly certificate: string;
  readonly privateKey: string;
}

/** One node of the cluster. */
export interface ClusterNode {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** A spare has no member at the start; what it has of what one needs is the system's to say, and programs at least. */
  readonly startsAs: "member" | "spare";
  /** The folder of the member's data on its machine, without the first slash. */
  readonly dataDir: string;
  /** The file that the member starts with, likewise. */
  readonly configuration: string;
  /** The member's service. */
  readonly process: string;
  /** What the kernel shows of its process and of no other: an argument, or its control group. By this witnesses find it without the harness's help. */
  readonly mark: string;
  readonly machine: Node;
}

export interface ViewOptions {
  readonly timeoutMs: number;
  readonly hashAtRevision?: string;
  /** Whether to look into the member's data folder too (`MemberView.stored`), of a system whose members tell little. Default: no. */
  readonly withStored?: boolean;
}

export interface HeldOptions {
  readonly prefix: string;
  /** Behind which is read; null: as it is now, which only a store that lacks `revisions` can be asked. */
  readonly marker: Marker | null;
  /** Of each call; where the store does not support `revisions`, of all of it, the wait for the marker included. */
  readonly timeoutMs: number;
}

/** A write that was acknowledged when all that is looked for had been written. */
export interface Marker {
  readonly key: string;
  readonly value: string;
  /** At which it was acknowledged; null where the store does not support `revisions`. A member that numbers writes otherwise holds it at another one. */
  readonly revision: string | null;
}

/** How a `held` read ended. */
export interface HeldEnd {
  /** Whether every key below the prefix was read. */
  readonly complete: boolean;
  /** At which the keys were read: that at which the member itself holds the marker. Null when it does not, and where the store does not support `revisions`. */
  readonly revision: string | null;
  /** The hash of what the member itself holds under the marker's key; null when it holds nothing there. */
  readonly markerValueHash: string | null;
  readonly reason: string | null;
  readonly stateHash: StateHash | null;
}

/** A client of the store, pinned to one member. One operation, one attempt. */
export interface StoreClient extends AsyncDisposable {
  put(key: string, value: string): Promise<Attempt>;
  /** Not called where the store does not support `deletes`. Of what is not there acknowledged, or refused for the reason `not-there`. */
  delete(key: string): Promise<Attempt>;
  /** A linearizable read. */
  get(key: string): Promise<Attempt>;
  /** A read of what this member itself holds, without asking the others (for etcd: serializable). It may be old. As `get` where the store does not support `local-reads`. */
  getLocal(key: string): Promise<Attempt>;
  /** Writes to different keys, all or none of them, at one revision. Not called where the store does not support `transactions`. */
  transact(transaction: Transaction): Promise<TransactionAttempt>;
}

/** Writes that belong together, each to a key of its own. */
export interface Transaction {
  readonly writes: readonly StoreWrite[];
  /** Nothing is written unless the last change of this key was at this revision (`0`: it is absent). Null: no condition. */
  readonly onlyIf: { readonly key: string; readonly revision: string } | null;
}

/** One write of a transaction; a null value deletes. */
export interface StoreWrite {
  readonly key: string;
  readonly value: string | null;
}

/** What came of a transaction. */
export interface TransactionAttempt {
  /** Of all its writes; `refused` for the reason `compare-failed` when the store said that the condition did not hold. */
  readonly attempt: Attempt;
  /** What the key of the condition was found to hold in that case; else null. */
  readonly found: Attempt | null;
}

/** What came of one operation. */
export interface Attempt {
  readonly outcome: OperationOutcome;
  /**
   * For an acknowledged write its revision; for an acknowledged read the key's modification revision, null when absent. Null of all
   * where the store does not support `revisions`.
   */
  readonly revision: string | null;
  /** The value read; null for writes and when absent. */
  readonly value: string | null;
  /** The row of the outcome table; null when acknowledged. */
  readonly reason: string | null;
}

/** A role of a runbook, bound to a node or not. */
export type RoleBinding = Pick<RoleEntry, "role" | "node" | "because">;

/**
 * Binds the roles of a runbook from what diagnosis saw, and from what the runbook's preparation has bound (nothing, while that is being
 * bound itself); never from what the injector did (law 8). Pure.
 */
export type RoleBinder = (views: readonly MemberView[], prepared?: readonly RoleBinding[]) => readonly RoleBinding[];
