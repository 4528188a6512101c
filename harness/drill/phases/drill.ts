/** The types that describe a drill. A drill holds only data and stateless functions. */
import type { Platform } from "../../sandbox/cluster/index.ts";
import type { Duration } from "../../core/index.ts";
import type { Fault } from "../fault/index.ts";
import type {
  Choices,
  ExpectedFailureSpec,
  ExpectedSideEffects,
  PromisedService,
  Variant,
  RecoveryPointSpec,
  RunbookKind,
} from "../../ledger/index.ts";
import type { Capability } from "../../sandbox/machine/index.ts";
import type { Application } from "../observe/application/application.ts";
import type { UserCheck } from "../observe/user-checks/user-check.ts";
import type { BoundCode, Code, CodeCall, RunbookFunction, TrackedFiles } from "../../runbook/index.ts";
import type { RoleBinder, ClusterSettings } from "../../sandbox/store/index.ts";

/** The input of `defineDrill`: one disaster and its recovery. */
export interface DrillDefinition {
  /** The disaster in a few words, e.g. `Two of three members are lost`. */
  readonly title: string;
  /** The platform of the cluster that is started, e.g. `etcd({ members: 3 })`. */
  readonly cluster: Platform;
  /** How Drillbook breaks the cluster, e.g. `loseData({ targets: "all" })`. */
  readonly fault: Fault;
  /**
   * A file relative to the drill's directory (Markdown or its plan, a script, a playbook, or a module that exports a
   * function), a call of `script()` or `playbook()`, or a function. Default: `runbook.md`. Null for no runbook.
   */
  readonly runbook?: string | CodeCall | RunbookFunction | null;
  /**
   * A script, playbook or function that takes the backup before the fault. Later writes may be lost. Default: none.
   */
  readonly backup?: string | CodeCall | RunbookFunction;
  /** The recovery time and recovery point objectives. Default: `{ rto: "5m", rpo: "0s" }`. */
  readonly objectives?: {
    /** Recovery time objective: how long it may take from the fault until the cluster is healthy again, e.g. `2m`. */
    readonly rto?: Duration;
    /**
     * Recovery point objective: how far before the fault acknowledged writes may be lost. `0s` allows no loss. Use null
     * only if `recoveryPoint.kind` is `nothing`, which allows any loss and requires null.
     */
    readonly rpo?: Duration | null;
  };
  /** Your own checks. Each must pass before the fault and again after the recovery. Default: none. */
  readonly verify?: readonly UserCheck[] | Extract<UserCheck["run"], object>;
  /**
   * Your application, in pods on `kind()` or as services on the machines of `etcd()`. Drillbook writes to it during the
   * drill, and checks that it recovers with its data. Default: none.
   */
  readonly application?: Application;
  /** The user's own load, which runs through the whole disaster, e.g. `k6("checkout.ts")`. Default: none. */
  readonly load?: Load;
  /**
   * Prefixes of existing keys that the recovery is allowed to delete. The verdict reports how many were deleted.
   * Default: none.
   */
  readonly mayDelete?: readonly string[];
  /**
   * Prefixes of the keys that other clients own, e.g. `/service/` for Patroni. These keys may change, and their leases
   * may end, without counting as data loss or recovery time. A missing key without a lease still needs `mayDelete`.
   * Default: none.
   */
  readonly clientPrefixes?: readonly string[];
  /** Side effects that you accept, as the verdict names them, e.g. `pre-vote` or `/var/tmp/*.db`. Default: none. */
  readonly mayChange?: readonly string[];
  /** The expected membership after recovery. Default: the same member count, any cluster id, and no revision rollback. */
  readonly membership?: {
    readonly voters?: number;
    readonly clusterId?: "kept" | "changed" | "any";
    readonly revisionMayGoBack?: boolean;
    /** Whether the recovery should leave etcd's backend quota unchanged or raise it. Default: `kept`. */
    readonly quota?: "kept" | "raised";
  };
  /** Whether the drill should pass, or fail in a known way because its runbook has a known defect. */
  readonly expected?: ExpectedOutcome;
  /** What a pass of this drill proves, in one sentence; `list` shows it. */
  readonly proves?: string;
  /** The case name if the directory defines several drills, else null. */
  readonly case?: string | null;
  /** Host capabilities that the runbook needs, in addition to those that the fault needs. Default: none. */
  readonly needs?: readonly Capability[];
  /** Lets machines and pods reach the host and the external network. Requires Docker. Default: false. */
  readonly allowOutside?: boolean;
  /**
   * Takes two backups a few seconds apart, to check that your runbook restores the newer one. If the backup steps fail
   * only the second time, the drill is inconclusive. Default: false.
   */
  readonly earlierBackup?: boolean;
  /**
   * Checks that the recovered cluster starts on etcd's next minor version, which Drillbook installs. `run --upgrade` does
   * the same for one run. Default: false, unless the drill expects `can-be-upgraded` to fail.
   */
  readonly checkUpgrade?: boolean;
  /** Decisions that the runbook leaves to the operator, each with its possible values. Default: none. */
  readonly choices?: Choices;
  /**
   * The value selected for each of the `choices`. An entry of the plan with `if: CHOICE:VALUE` runs only if that value is
   * selected.
   */
  readonly variant?: Variant;
  /**
   * Chooses the nodes for the steps that run before the fault, such as taking a backup. A role is the runbook's name
   * for a machine, e.g. `backed-up`. The nodes keep their roles during the recovery. Null if there are no such steps,
   * or they all run on the operator's workstation.
   */
  readonly preparation?: RoleBinder | null;
  /** Picks a node for each role (machine name) in the runbook. Default: the fault's roles, or `failedAndHealthy`. */
  readonly roles?: RoleBinder;
  /**
   * The cluster that the operator believes is broken. Set it to simulate recovering the wrong cluster. Ignored if a
   * runbook step selects the cluster (`namesCluster`). Default: the cluster that gets the fault.
   */
  readonly suspectedCluster?: string;
  /**
   * The simulated alert that starts the runbook. Default: set by the fault, or else `not-steady` (the cluster is
   * unhealthy).
   */
  readonly detection?: Detection;
  /** Which writes the recovery must preserve. Default: set by the fault, else all acknowledged writes. */
  readonly recoveryPoint?: RecoveryPointSpec;
  /** For the fault `loseOneByOne`: which requests must still succeed after each member is lost. Default: none. */
  readonly service?: readonly PromisedService[];
  /** What to expect of the control runs, which omit the fault or the recovery. */
  readonly controls?: Partial<DeclaredControls>;
  /** Overrides the default request rates and timeouts. */
  readonly settings?: Partial<DrillSettings>;
}

/** The fields that `defineDrill` fills in if the definition omits them. */
type DefaultedField = "case" | "detection" | "expected" | "preparation" | "proves" | "recoveryPoint" | "roles";

/** A drill's definition with its defaults, as the harness uses it. */
export interface Drill
  extends Omit<DrillDefinition, DefaultedField | "cluster">, Required<Pick<DrillDefinition, DefaultedField>> {
  /** The name of the directory that contains the drill's drill.ts. */
  readonly id: string;
  readonly platform: Platform;
  /** The runbook or its `.plan.yaml`, relative to the drill's directory. Default: `runbook.md`. Null for no runbook. */
  readonly runbook: string | null;
  /** The arguments and options of a script or playbook. They also apply if you replace it with `--runbook`. */
  readonly code?: CodeCall;
  /** Code that runs before the fault. */
  readonly backup?: CodeCall;
  readonly objectives: Required<NonNullable<DrillDefinition["objectives"]>>;
  readonly membership: {
    readonly voters: number;
    readonly clusterId: "kept" | "changed" | "any";
    readonly revisionMayGoBack: boolean;
    readonly quota?: "kept" | "raised";
  };
  readonly verify?: readonly UserCheck[];
  readonly controls: DeclaredControls;
  /** The drill's own file, from which the application's process loads it. Set when a run is prepared. @internal */
  readonly file?: string;
  /** The member that the fault must choose. Set when a run is prepared. @internal */
  readonly chosenMember?: string;
  /** What the workstation gets of the user's repository. Set when a run is prepared. @internal */
  readonly trackedFiles?: TrackedFiles | undefined;
  /** The `setup` of the user's site, loaded. @internal */
  readonly siteSetup?: Code | undefined;
  /** The `install` of the user's site, loaded. @internal */
  readonly installers?: readonly BoundCode[] | undefined;
}

/** A k6 script, created with `k6()`. */
export interface Load {
  /** The script's path, relative to the drill's directory. */
  readonly k6: string;
}

/** Declares a k6 script, relative to the drill's directory. Pass the result as the drill's `load`. */
export function k6(file: string): Load {
  return { k6: file };
}

/** The outage that triggers the runbook, once it has lasted for the setting `unavailableForMs`. */
export type Detection =
  | { readonly kind: "no-member-serves" | "not-steady" }
  | { readonly kind: "none"; readonly reason: string };

/** Expectations for control runs (`--controls`), which omit the fault or the recovery. */
export interface DeclaredControls {
  /** Why the fault ends by itself, so that the cluster converges without a runbook; null when it does not. */
  readonly selfHealing: string | null;
  /**
   * What to expect when the runbook runs on a healthy cluster, or why it cannot run on one. `roles` assigns the nodes
   * for that run (default: the drill's `roles`).
   */
  readonly recoveryOnly:
    | (ExpectedSideEffects & { readonly roles?: RoleBinder })
    | { readonly kind: "not-applicable"; readonly reason: string };
}

/** Rates and timeouts, in milliseconds unless named otherwise. */
export interface DrillSettings extends ClusterSettings {
  readonly clients: number;
  /** The workload runs for this long, plus one election timeout, before the backup steps, so that the backup has data. */
  readonly beforePreparationMs: number;
  /**
   * Minimum workload time before the fault is injected. The drill also waits for steady state, and then for a random
   * delay of up to `injectionJitterMs`.
   */
  readonly warmUpMs: number;
  readonly injectionJitterMs: number;
  /** Timeout for the alert to fire. */
  readonly detectWithinMs: number;
  /** On kubeadm: how long after the runbook's end the nodes, pods and Services may take to work again. Unless the drill sets it, they also get until the RTO. */
  readonly kubernetesWithinMs: number;
  /**
   * On `etcd()`: how long the application may take to work at the start, after the runbook and after the reboot. After
   * the runbook, it also gets until the RTO. In pods, it gets `kubernetesWithinMs` instead.
   */
  readonly applicationWithinMs: number;
  /** The operator's assumed reaction time. Only used in the report; the drill does not wait for it. */
  readonly assumedReactionMs: number | null;
}

/** Returns the drill's full name: its id (the folder name), followed by `.CASE` if it is one of several cases. */
export function drillName({ id, case: caseName }: Pick<Drill, "id" | "case">): string {
  return caseName === null ? id : `${id}.${caseName}`;
}

/** The members among which `--member` can choose. Empty unless the fault has the selector `one`. */
export function selectableMembersOf({ fault, platform }: Drill): readonly string[] {
  return fault.choosesAnyMember ? platform.members : [];
}

/** The expected outcome: a pass, unless the runbook is known to fail as written. */
type ExpectedOutcome = { readonly kind: "passed" } | ExpectedFailure;

/** Describes how a runbook fails as written, and names the corrected runbook that passes. */
export interface ExpectedFailure extends Omit<ExpectedFailureSpec, "mayAlsoFail" | "mayAlsoFailBecause" | "stopsAt"> {
  /**
   * Other checks that may fail as a consequence of the expected failure. Give a reason for each, e.g.
   * `{ "no-stale-values": "a lost overwrite brings the older value back" }`. The verdict quotes it. Default: none.
   */
  readonly mayAlsoFail?: Readonly<Partial<Record<ExpectedFailureSpec["findings"][number], string>>>;
  /** The names of the steps where the runbook may stop. Set this if and only if the check `every-step-ran` may fail. */
  readonly stopsAt?: readonly string[];
  readonly corrected: CorrectedRunbook;
}

/**
 * The fix for a runbook that is known to fail, and the drill fields that change with it. You cannot change the fault or
 * the cluster.
 */
type CorrectedRunbook = { readonly runbook: string } & Partial<
  Omit<Drill, "id" | "case" | "platform" | "fault" | "application" | "expected" | "runbook">
>;

/** Which runbook to run: the original, or the corrected version of a runbook that is expected to fail. */
export type WantedRunbook = "as-written" | "that-must-pass";

/** Selects the runbook to run. A runbook that the user passed on the command line takes precedence. */
export function runbookKindOf({ expected }: Drill, wantedRunbook: WantedRunbook, isUserSupplied: boolean): RunbookKind {
  if (isUserSupplied) return "given";
  return wantedRunbook === "that-must-pass" && expected.kind === "failed" ? "corrected" : "as-written";
}

/** Adapts a drill that expects a failure to a corrected or user-supplied runbook, which is expected to pass. */
export function drillWithRunbook(drill: Drill, runbookKind: RunbookKind): Drill {
  if (runbookKind === "as-written") return drill;
  const adapted = { ...drill, ...(drill.expected.kind === "failed" && drill.expected.corrected) };
  // Whether the cluster id changes depends on the runbook. For one of the user's own, only its plan promises that.
  const membership = { ...adapted.membership, ...(runbookKind === "given" && { clusterId: "any" as const }) };
  return { ...adapted, membership, expected: { kind: "passed" } };
}
