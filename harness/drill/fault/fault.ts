/** The types that describe a fault, and what its functions are given. */
import type { Cluster, PlatformFeature } from "../../sandbox/cluster/index.ts";
import type { RunContext } from "../../core/index.ts";
import type { MemberStatus, RecoveryPointSpec, SymptomProbeEntry } from "../../ledger/index.ts";
import type { Capability, Machine } from "../../sandbox/machine/index.ts";
import type { ClusterNode, RoleBinder } from "../../sandbox/store/index.ts";

/** A way to break the cluster, with the symptoms that confirm that the fault took effect. */
export interface Fault {
  /** The name in reports, e.g. `quorum-loss`. */
  readonly id: string;
  /** The name of the function that created the fault, for error messages. Default: `id`. */
  readonly name?: string;
  /** What the platform must provide. A drill on another platform is refused when it is loaded. Default: nothing. */
  readonly requires?: readonly PlatformFeature[];
  /** The option without which the fault would require less. @internal */
  readonly restrictingOption?: string;
  /** Returns the fault as it works on this platform. Default: it works the same everywhere. */
  on?(platform: FaultPlatform): Fault;
  /** One sentence: what is broken, for the report. */
  readonly effect: string;
  /** The names of the fault's observable effects. Each must be absent before the injection and present after it. */
  readonly symptoms: readonly string[];
  /** Whether the fault leaves damage that does not stop the cluster from serving. It is probed after the recovery. */
  readonly hasDamageProbe?: boolean;
  /** The capabilities that the test environment must have, or else the drill is skipped. Default: none. */
  readonly needs?: readonly Capability[];
  /** Why the stopped members cannot simply be restarted, if so. `--controls` then skips its `restart-only` run. */
  readonly noRestartReason?: string;
  /**
   * Set this if no member has usable data after the fault. `drillbook read` then flags a runbook that saves a snapshot
   * during the recovery.
   */
  readonly destroysAllData?: boolean;
  /** Set if the members that the fault does not hit are a majority. Only built-in faults with `targets` say so. @internal */
  readonly sparesQuorum?: boolean;
  /** How many of the members the fault hits. Only built-in faults with `targets` say so. @internal */
  readonly extent?: "all" | "majority" | "minority";
  /** Set if the fault makes a new cluster, so that nothing of the old one is checked. @internal */
  readonly replacesCluster?: true;
  /** Injects the fault again, so that `--debug` can try an edited runbook on the same cluster. @internal */
  readonly repeat?: (context: ClusterRun) => Promise<void>;
  /** The nodes that the fault hits, if the user chose them by name. They are validated before the cluster starts. */
  readonly nodes?: readonly string[];
  /** Set for the selector `one`, so that `--member` and `--each-member` apply. @internal */
  readonly choosesAnyMember?: true;
  /** Makes the runbook wait until all symptoms are confirmed. Set it if they can appear after the outage alert. */
  readonly hasSlowSymptoms?: boolean;
  /** Set if the injection takes a while to cause an outage. The recovery time then counts from the first failure. */
  readonly isGradual?: boolean;
  /**
   * Set this if the result depends on which member is the leader. Drillbook then picks etcd's leader from the seed, so
   * that runs are reproducible. Default: inferred from `targets`.
   */
  readonly dependsOnLeader?: boolean;
  /** Default: the roles `failed` and `healthy`, and the alert `not-steady`. */
  readonly drillDefaults?: DrillDefaults;
  /** Predicts roles such as `survivor` before the fault, so that a backup runs on the right node. */
  readonly predictedRoles?: RoleBinder;
  /** An opaque value that Drillbook uses to inject the fault. */
  readonly handle: object;
}

/** Default settings for drills that use this fault. A drill can override them. */
export interface DrillDefaults {
  readonly roles: RoleBinder;
  readonly detection:
    | { readonly kind: "no-member-serves" | "not-steady" }
    | { readonly kind: "none"; readonly reason: string };
  readonly recoveryPoint?: RecoveryPointSpec;
}

/** The information about the platform that is passed to `Fault.on`. */
export interface FaultPlatform {
  readonly features: readonly PlatformFeature[];
  readonly memberNames: readonly string[];
  readonly workerNames: readonly string[];
}

/** The cluster and run that a fault acts on. */
export interface FaultContext {
  readonly cluster: Cluster;
  /** The operator's machine, with the cluster's client tools and credentials. */
  readonly workstation: Machine;
  /** The cluster's election timeout. Default: etcd's 1 s. */
  readonly electionTimeoutMs?: number;
  /** How long a service probe waits for its answer. Undefined if none runs. @internal */
  readonly probeTimeoutMs?: number;
  readonly run: RunContext;
  /** Starts to count the workload's acknowledged puts, for timing the injection. */
  readonly countWrites: () => WorkloadWriteCounter;
  /** The current status of each node. */
  readonly statuses: readonly MemberStatus[];
  /** The member that the selector `one` must choose. Default: the seed decides. @internal */
  readonly chosenMember?: string | undefined;
  /** What the steps before the fault have written, apart from settings and certificates. @internal */
  readonly backupPaths?: readonly MachinePath[];
}

/** A file or folder on a node, or on the `workstation`. */
export interface MachinePath {
  readonly node: string;
  readonly path: string;
}

export type ClusterRun = Pick<FaultContext, "cluster" | "run">;

/**
 * The data of lost members. After the recovery, Drillbook restarts them with this data to check that they cannot
 * rejoin.
 */
export type OldData = SetAsideData | DataInPlace;

/** A lost member's data and configuration, hidden until the drill restarts that member after the recovery. */
export interface SetAsideData {
  readonly kind: "set-aside";
  readonly node: string;
  /** The name under which the data was moved aside (see `Node.setAside`). */
  readonly setAsideAs: string;
  /** The member's configuration before the fault. */
  readonly configuration: string;
}

/** Machines that stay powered off until after the recovery, then boot together with their old data. */
export interface DataInPlace {
  readonly kind: "in-place";
  readonly nodes: readonly string[];
}

/** A probe's result. `seen` says whether the symptom is present, and is null if the probe could not tell. */
export interface Observation {
  readonly seen: boolean | null;
  readonly detail: string;
}

export interface ProbeContext extends FaultContext {
  readonly when: SymptomProbeEntry["when"];
  /** When the fault chose its targets. A file or process from before that time has outlasted the fault. */
  readonly armedAtUnixMs: number;
}

/** Checks for one symptom without relying on the code that injected the fault. May throw if the check cannot run. */
export type Probe<T = Pick<ChosenTargets, "nodes">> = (targets: T, context: ProbeContext) => Promise<Observation>;

/** A function that checks whether a symptom is present. It returns a boolean, or an `Observation` with details. */
export type Symptom<T = ChosenTargets> = (targets: T, context: ProbeContext) => Promise<Observation | boolean>;

/** What a fault affects. For an item with a `node`, reports put the user's host name before its `effect`. */
export type BlastRadius = readonly (string | { readonly node: string; readonly effect: string })[];

/** The input of `defineFault`. `T` is what `choose` returns. */
export interface FaultDefinition<T extends ChosenTargets = ChosenTargets> extends Omit<
  Fault,
  | "choosesAnyMember"
  | "restrictingOption"
  | "handle"
  | "hasDamageProbe"
  | "name"
  | "nodes"
  | "extent"
  | "on"
  | "repeat"
  | "replacesCluster"
  | "sparesQuorum"
  | "symptoms"
> {
  /** The members to hit. Give either this or `choose`. */
  readonly targets?: Targets;
  /** Chooses the target nodes, and gathers any state that the injection and the probes need. Must not break anything. */
  readonly choose?: (context: FaultContext) => T | Promise<T>;
  /** Affected resources, one per line, printed before the injection. Default: `effect` for each target. */
  readonly blastRadius?: (targets: T) => BlastRadius;
  /**
   * Waits for the right moment to inject. If the workload's writes stall at that moment, Drillbook calls it again, up
   * to twice. Default: no wait.
   */
  readonly waitToInject?: (targets: T, context: FaultContext) => Promise<unknown>;
  /**
   * Sets the scene just before `inject`, for example by filling the log or by letting a member fall behind. It may
   * disturb the cluster, and does not count as recovery time. Default: nothing.
   */
  readonly prepare?: ((targets: T, context: FaultContext) => Promise<unknown>) | undefined;
  /** Breaks the cluster. If it throws, the run is broken. */
  readonly inject: (targets: T, context: FaultContext) => Promise<unknown>;
  /** How long the fault lasts before `lift` ends it. Default: the fault is permanent. */
  readonly temporary?: { readonly forMs: number } | null;
  /** Ends a temporary fault. */
  readonly lift?: (targets: T) => Promise<unknown>;
  /** If true, teardown also calls `lift`. Needed for changes that would outlive the machines. */
  readonly liftOnDispose?: boolean;
  readonly oldData?: (targets: T) => OldData;
  /** Probes by symptom name. Each symptom must be absent before the injection and present after it. */
  readonly symptoms: Readonly<Record<string, Symptom<T>>>;
  /** Looks for damage that the runbook must repair even though the cluster looks healthy. Default: none. */
  readonly damage?: Symptom<T> | undefined;
}

/**
 * - `one`: any member. `all`: every member.
 * - `leader`, `a-follower`, `followers` (all of them): based on the leader that the members report.
 * - `minority`: the most members that can fail without losing quorum. `majority`: more than half of the members.
 */
export type TargetSelector = (typeof TARGET_SELECTORS)[number];
export const TARGET_SELECTORS = ["one", "leader", "a-follower", "followers", "minority", "majority", "all"] as const;

/**
 * The members that a fault hits: a selector such as `leader`, or a list of node names. To target workers, list their
 * names.
 */
export type Targets = TargetSelector | { readonly nodes: readonly string[] };

/** A selector for one member, or a node name. */
export type SingleTarget = Exclude<Targets, "followers" | "minority" | "majority" | "all">;

/** The nodes that a fault targets. */
export interface ChosenTargets {
  readonly nodes: readonly ClusterNode[];
  /** How the nodes were chosen, for the ledger. */
  readonly rationale: string;
  /** True if the drill lists the nodes by name, so that they were not chosen at random. */
  readonly isByName?: true;
  /** Set if the target was chosen as leader or follower. That role is checked again just before the injection. */
  readonly role?: { readonly node: ClusterNode; readonly selector: "leader" | "a-follower" } | undefined;
}

/** Counts the workload's acknowledged puts until disposed. */
export interface WorkloadWriteCounter extends Disposable {
  readonly hasWorkload: boolean;
  /** Counts the puts whose revision is higher than `revision`. */
  readonly putsAfter: (revision: bigint) => number;
  /** Counts the puts sent at or after `atMs` on the run's clock. */
  readonly putsSentSince: (atMs: number) => number;
}
