/** What a check is. All that is to be known of one stands where it is written (checks/); its planted bug is in fixtures/mutants. */
import type {
  SecondClusterCheckPlan,
  CheckId,
  CheckPlan,
  ControlPlan,
  ExpectedHarm,
  LoadCheckPlan,
  PromisedService,
  StoreFeature,
} from "../ledger/index.ts";
import type { Span } from "../measure/index.ts";
import type { Evidence } from "./evidence.ts";
import type { Gap, OpenPoint } from "./gaps.ts";
import type { Finding } from "./result.ts";

/** What a check found, without its id. */
export type Judged = Omit<Finding, "checkId"> & {
  /** Of an undecided one what keeps it so, where that is all that does. */
  readonly gaps?: readonly Gap[];
  /** When a slow machine could have brought it about: had it no time for the members then, this proves nothing. */
  readonly during?: Span;
  /** It stands whatever else was broken. */
  readonly isProven?: true;
};

/** The plan of the check with this id. */
export type PlanOf<K extends CheckId> = Extract<CheckPlan, { readonly id: K }>;

/** All checks, for one that is made of others. */
export interface Others {
  readonly checks: Checks;
  apply(plan: CheckPlan, evidence: Evidence): Judged;
}

/** What a check may judge: the drill (`none`), a control, or what the runbook did to a healthy cluster (`harm`). */
export type Judgeable = ControlPlan["kind"] | "harm";

/** Every run. */
export const EVERY_RUN: readonly Judgeable[] = ["none", "no-fault", "no-recovery", "restart-only", "recovery-only"];
/** Wherever the cluster and its data are looked at in the end. */
export const THE_END: readonly Judgeable[] = ["none", "no-fault", "harm"];

/** What a run goes through and promises, as far as checks depend on it. */
export interface Course {
  readonly control: ControlPlan["kind"];
  readonly hasRunbook: boolean;
  /** The symptoms that prove the fault. */
  readonly symptoms: readonly string[];
  /** Why the fault ends by itself; null when it does not. */
  readonly selfHealing: string | null;
  /** What the runbook does to a healthy cluster; null where it cannot be followed there. */
  readonly harm: ExpectedHarm | null;
  readonly membership: {
    readonly voters: number;
    readonly clusterId: "kept" | "changed" | "any";
    readonly quota?: "kept" | "raised";
    readonly revisionMayGoBack: boolean;
  };
  readonly service: readonly PromisedService[] | null;
  /** How late an open watch may deliver. */
  readonly deliverWithinMs: number;
  readonly triesUpgrade: boolean;
  readonly secondCluster: SecondClusterCheckPlan | null;
  readonly load: Omit<LoadCheckPlan, "id"> | null;
}

/** One check. */
export interface Check<K extends CheckId = CheckId> {
  /** What a pass of it proves, in one sentence. */
  readonly proves: string;
  /** Why this must hold: a fact, in our own words. */
  readonly because: string;
  /** Where that is found: a public document or issue; for what only concerns the harness's own honesty, a runbook of this project. */
  readonly source: string;
  /** What it judges. Left out: the drill itself. */
  readonly judges?: readonly Judgeable[];
  /** Its parameters, as the run declares them; null where it does not apply. Left out: it has none, and always applies. */
  parameters?(course: Course, checksOf: (what: Judgeable) => readonly CheckPlan[]): Omit<PlanOf<K>, "id"> | null;
  /** What the store must have: else it is skipped. */
  readonly needs?: StoreFeature;
  /** The gaps in other checks that its failure explains, since a drill goes on only as far as the cluster does. */
  readonly explains?: readonly Gap[];
  /** The checks whose failure follows from its own. Reports fold them beneath it. */
  readonly causes?: readonly CheckId[];
  /** It accuses by acknowledged writes only. While any write got no reply, its pass does not prove that there was no harm (law 6). */
  readonly restsOnReplies?: true;
  /** Without data it is inconclusive, never passed (law 4). */
  judge(evidence: Evidence, plan: PlanOf<K>, others: Others): Judged;
}

/** Checks by their ids. */
export type Checks<K extends CheckId = CheckId> = { readonly [Id in K]: Check<Id> };

/** The evidence is there and it is good. */
export function passed(summary: string, details: readonly string[] = [], during?: Span): Judged {
  return judged("passed", summary, details, during);
}

/**
 * The runbook is to blame, unless the drill's own ground did not hold, or the machine was overloaded (blame.ts).
 * @param during when a slow machine could have brought it about; left out: no delay can.
 */
export function failed(summary: string, details: readonly string[] = [], during?: Span): Judged {
  return judged("failed", summary, details, during);
}

/** A failure that nothing excuses: what members hold, or programs say of themselves, proves it. */
export function proven(summary: string, details: readonly string[] = []): Judged {
  return { ...judged("failed", summary, details), isProven: true };
}

/** The harness or its environment failed. */
export function broken(summary: string, details: readonly string[] = [], during?: Span): Judged {
  return judged("broken", summary, details, during);
}

/** There is nothing to judge, which never counts as a pass. */
export function skipped(summary: string, details: readonly string[] = []): Judged {
  return judged("skipped", summary, details);
}

/**
 * Not enough evidence.
 * @param gaps what keeps it undecided, all of it; none where that is anything else than data which the cluster did not give.
 */
export function inconclusive(summary: string, details: readonly string[] = [], gaps: readonly Gap[] = []): Judged {
  return gaps.length === 0
    ? judged("inconclusive", summary, details)
    : { ...judged("inconclusive", summary, details), gaps };
}

/** Not enough evidence, for these points and nothing else. */
export function inconclusiveAt(summary: string, points: readonly OpenPoint[]): Judged {
  return inconclusive(
    summary,
    points.map(({ what }) => what),
    points.map(({ gap }) => gap),
  );
}

/** Its data comes only once the cluster is steady again. */
export function neverSteadyAgain(): Judged {
  return inconclusive(
    "The cluster was never steady again, so there is nothing to judge after it.",
    [],
    ["never-steady-again"],
  );
}

/** Details that one finding lists. A report with a hundred thousand keys in it helps nobody; lost-keys.txt has them all. */
const MOST_DETAILS = 50;

function judged(outcome: Judged["outcome"], summary: string, all: readonly string[], during?: Span): Judged {
  const more = all.length - MOST_DETAILS;
  const details =
    more <= 0 ? all : [...all.slice(0, MOST_DETAILS), `and ${more} more (lost keys are all in lost-keys.txt)`];
  return { outcome, summary, details, ...(during === undefined ? {} : { during }) };
}
