/** What a scenario declares. A scenario reads like a sentence; everything here is data or a function without state. */
import type { Duration } from "../core/index.ts";
import type { Fault } from "../fault/index.ts";
import type { Choices, ExpectedHarm, PromisedService, Reading, RecoveryPointPlan } from "../ledger/index.ts";
import type { Capability } from "../substrate/index.ts";
import type { RoleBinder, System, SystemSettings } from "../system/index.ts";
import type { Expected } from "./expected.ts";
import type { Load } from "./load.ts";

/** One disaster and its recovery, end to end. */
export interface Drill {
  /** The folder's name below scenarios/. */
  readonly id: string;
  /** The case's name, where the folder holds several drills of one runbook or disaster; null where it holds one drill. */
  readonly case: string | null;
  readonly title: string;
  /** What a pass of this drill proves, in one sentence; `list` shows it. */
  readonly proves: string;
  readonly system: System;
  readonly fault: Fault;
  /** What the runbook needs of the machines that not every system has, besides what the fault needs; left out: nothing. */
  readonly needs?: readonly Capability[];
  /** The runbook: a Markdown file or its `.drill.yaml`, relative to the scenario's folder. Default: `runbook.md`. Null: nobody acts, since the fault heals by itself. */
  readonly runbook: string | null;
  /** The choices that the runbook leaves open, each with its values; left out: it leaves none. */
  readonly choices?: Choices;
  /**
   * How the runbook is read in this drill: a value for each of `choices`. Steps with another one (`if=CHOICE:VALUE`) are not run. A choice
   * that is no step (which node is taken for the good one, say) is a parameter of the fault or of the roles, and stands here as well.
   */
  readonly reading?: Reading;
  /**
   * How the roles of the runbook's preparation are found (its steps with `when=before`); they stay bound for the recovery. Null:
   * the runbook prepares nothing, or only on the workstation.
   */
  readonly preparation: RoleBinder | null;
  /** How the runbook's roles are found, besides those of the preparation. Default: the fault's, else `failed` and `healthy`. */
  readonly roles: RoleBinder;
  /**
   * The cluster that the operator takes for the ill one, by its name, where there are several and the runbook does not find out
   * itself (`names=cluster`). A human error is data of the scenario. Default: the cluster that the drill is about.
   */
  readonly takenForIll?: string;
  /** What tells somebody to begin with the runbook. Default: the fault's, else `not-steady`. */
  readonly detection: Detection;
  /** Which loss is excused. Default: the fault's, else none. */
  readonly recoveryPoint: RecoveryPointPlan;
  readonly objectives: {
    /** Recovery time objective: how long it may take from the fault until the cluster is steady again, e.g. `2m`. */
    readonly rto: Duration;
    /**
     * Recovery point objective: from how long before the fault acknowledged writes may be lost. `0s`: none may be. Null where the recovery point is
     * `nothing`, and only there.
     */
    readonly rpo: Duration | null;
  };
  /** What the runbook promises about the members, their cluster's id and the store's revisions. */
  readonly membership: {
    readonly voters: number;
    readonly clusterId: "kept" | "changed" | "any";
    readonly revisionMayGoBack: boolean;
    /** How far each member lets its database grow afterwards. Default: as far as before, since few runbooks touch it. */
    readonly quota?: "kept" | "raised";
  };
  /** What must come of it. */
  readonly expected: Expected;
  /** What must be left of the service while the fault takes members one after another (`loseOneByOne`); left out: nothing is promised. */
  readonly service?: readonly PromisedService[];
  /** The user's own load, which runs through the whole disaster, e.g. `k6("checkout.ts")`; left out: none. */
  readonly load?: Load;
  /** What its controls must show, where that is not the same for every drill. */
  readonly controls: DeclaredControls;
  /** What differs from the defaults (`settings.ts`). */
  readonly settings?: Partial<DrillSettings>;
}

/**
 * How the disaster is detected; what each kind means stands at DetectionPlan. How long something must be wrong is a setting
 * (`unavailableForMs`).
 */
export type Detection =
  | { readonly kind: "no-member-serves" | "not-steady" }
  | { readonly kind: "none"; readonly because: string };

/** What a scenario knows of its controls. The kinds: ControlPlan. */
export interface DeclaredControls {
  /** Why the fault ends by itself, so that the cluster converges without a runbook; null when it does not. */
  readonly selfHealing: string | null;
  /**
   * What the runbook does to a healthy cluster, or why it cannot be followed there. `roles` binds the runbook's roles as
   * somebody would who takes the healthy cluster for a broken one; the drill's own binder when it is left out.
   */
  readonly recoveryOnly:
    | (ExpectedHarm & { readonly roles?: RoleBinder })
    | { readonly kind: "not-applicable"; readonly because: string };
}

/** The numbers of a drill that are not its subject. All in milliseconds unless named otherwise. */
export interface DrillSettings extends SystemSettings {
  readonly clients: number;
  /** The workload runs this long, and an election time-out, before the runbook's preparation, where there is one: a backup must hold something. */
  readonly beforePreparationMs: number;
  /**
   * The workload runs at least this long before the injection, and after the preparation, and until the cluster has been steady for the
   * hold; a seeded part of `injectionJitterMs` comes on top.
   */
  readonly warmUpMs: number;
  readonly injectionJitterMs: number;
  /** Detection is awaited at most this long. */
  readonly detectWithinMs: number;
  /** See JudgementPlan: a parameter of the report, not waited for. */
  readonly assumedReactionMs: number | null;
}
