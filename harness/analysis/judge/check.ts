/** Types and result helpers for the checks in checks/. fixtures/suites/mutants plants a bug for each check to catch. */
import type { CheckId, CheckSpec, ControlSpec, PromisedService, StoreFeature } from "../../ledger/index.ts";
import type { Span } from "../measure/index.ts";
import type { Evidence } from "./evidence.ts";
import type { EvidenceGap, DataGap } from "./failure/gaps.ts";
import type { Finding } from "./result/result.ts";

export type CheckResult = Omit<Finding, "checkId"> & {
  /** The kinds of missing data that made the check inconclusive or made it fail, if known. */
  readonly gaps?: readonly EvidenceGap[];
  /** When a slow host could have caused this result. If it was slow then, the result is inconclusive for that reason. */
  readonly period?: Span;
  /** Set if the failure counts even on an overloaded host or a cluster that was unhealthy before the fault. */
  readonly isProven?: true;
};

export type SpecOf<K extends CheckId> = Extract<CheckSpec, { readonly id: K }>;

/** Lets a check run other checks, as `harm-as-expected` does. */
export interface CheckRunner {
  readonly checks: Checks;
  apply(spec: CheckSpec, evidence: Evidence): CheckResult;
}

/** The kinds of run. `none` is a normal run, and `harm` is a run of the runbook on a healthy cluster. */
export type RunKind = ControlSpec["kind"] | "harm";

export const ALL_RUN_KINDS: readonly RunKind[] = ["none", "no-fault", "no-recovery", "restart-only", "recovery-only"];
/** The kinds of run that end by reading all keys back and checking the cluster's state. */
export const FULL_RUNS: readonly RunKind[] = ["none", "no-fault", "harm"];

/** The drill's settings that checks depend on. */
export interface DrillFacts {
  readonly control: ControlSpec["kind"];
  readonly hasRunbook: boolean;
  /** Whether the recovery point is a backup. */
  readonly hasBackup?: boolean;
  readonly symptoms: readonly string[];
  readonly hasDamageProbe: boolean;
  /** Why the cluster should recover without a runbook. Null if it should stay down. */
  readonly selfHealing: string | null;
  /** The runbook's expected effect on a healthy cluster; null if the runbook needs the fault in order to run. */
  readonly sideEffects: SpecOf<"harm-as-expected">["expected"] | null;
  readonly membership: {
    readonly voters: number;
    readonly clusterId: "kept" | "changed" | "any";
    readonly quota?: "kept" | "raised";
    readonly revisionMayGoBack: boolean;
  };
  readonly service: readonly PromisedService[] | null;
  readonly userChecks?: readonly string[];
  /** Set if the drill has an application: the least time that it gets after the runbook. */
  readonly applicationWithinMs?: number | undefined;
  /** Set on a kubeadm control plane. */
  readonly kubernetesWithinMs?: number | undefined;
  /** Set where the shop has objects and no pods. */
  readonly objectsWithinMs?: number | undefined;
  /** Set where controllers run, but no pods. */
  readonly controllersWithinMs?: number | undefined;
  /** The deadline for an open watch to deliver an acknowledged write. */
  readonly deliverWithinMs: number;
  readonly triesUpgrade: boolean;
  /** Whether the store's new members can be checked. */
  readonly checksNewMember?: boolean;
  readonly secondCluster: SpecOf<"second-cluster-unharmed"> | null;
  readonly load: Omit<SpecOf<"load-within-thresholds">, "id"> | null;
}

export interface Check<K extends CheckId = CheckId> {
  /** What a pass proves, in one sentence. */
  readonly proves: string;
  /** The rationale for this check. */
  readonly reason: string;
  /** Link to a public document or issue, or to this project's docs. */
  readonly source: string;
  /** The kinds of run that the check applies to. Default: normal runs only, not the extra runs of `--controls`. */
  readonly appliesTo?: readonly RunKind[];
  /** Returns the check's parameters for a drill, or null if the check does not apply. Default: always applies. */
  parameters?(settings: DrillFacts, checksOf: (runKind: RunKind) => readonly CheckSpec[]): Omit<SpecOf<K>, "id"> | null;
  /** The datastore feature that the check needs, e.g. `watches`. Without it, the check is skipped. */
  readonly needs?: StoreFeature;
  /** Set if it checks the etcd, objects, credentials or machines from before the fault. `loseCluster` skips it. */
  readonly needsOldCluster?: true;
  /** The kinds of missing data that a failure of this check is expected to cause in other checks. */
  readonly explainsGaps?: readonly EvidenceGap[];
  /** Other checks that can fail because this one failed. Reports show them nested below it. */
  readonly causes?: readonly CheckId[];
  /** Set if the check ignores writes that got no reply. A pass then says nothing about those writes. */
  readonly ignoresUnansweredWrites?: true;
  /** Evaluates the check. It must return `inconclusive`, and not pass, when data is missing. */
  judge(evidence: Evidence, spec: SpecOf<K>, runner: CheckRunner): CheckResult;
}

export type Checks = { readonly [Id in CheckId]: Check<Id> };

export function passed(summary: string, details: readonly string[] = [], period?: Span): CheckResult {
  return makeResult("passed", summary, details, period);
}

/** A failed check. Becomes inconclusive if the run itself was unsound or the host was slow in `period`. */
export function failed(summary: string, details: readonly string[] = [], period?: Span): CheckResult {
  return makeResult("failed", summary, details, period);
}

/** A failure that counts even on an overloaded host, because stored data or program output proves it. */
export function proven(summary: string, details: readonly string[] = []): CheckResult {
  return { ...makeResult("failed", summary, details), isProven: true };
}

/** The result of a check when the harness or its environment has failed. */
export function broken(summary: string, details: readonly string[] = []): CheckResult {
  return makeResult("broken", summary, details);
}

/** The result of a check that does not apply. It does not count as a pass. */
export function skipped(summary: string, details: readonly string[] = []): CheckResult {
  return makeResult("skipped", summary, details);
}

/** The result of a check that cannot decide. Give `gaps` (why evidence is missing) only if nothing else is wrong. */
export function inconclusive(
  summary: string,
  details: readonly string[] = [],
  gaps: readonly EvidenceGap[] = [],
): CheckResult {
  return { ...makeResult("inconclusive", summary, details), gaps };
}

export function inconclusiveDueTo(summary: string, dataGaps: readonly DataGap[]): CheckResult {
  const details = dataGaps.map(({ description }) => description);
  return { ...makeResult("inconclusive", summary, details), gaps: dataGaps.map(({ gap }) => gap) };
}

export function notRecoveredResult(): CheckResult {
  const summary = "Drillbook did not see the cluster recover, so this was not checked.";
  return inconclusive(summary, [], ["never-steady-again"]);
}

/** Limits the detail lines per check, to keep reports readable. lost-keys.txt lists all lost keys. */
const MAX_DETAILS = 50;

function makeResult(
  outcome: CheckResult["outcome"],
  summary: string,
  allDetails: readonly string[],
  period?: Span,
): CheckResult {
  const omittedCount = allDetails.length - MAX_DETAILS;
  const details = allDetails.slice(0, MAX_DETAILS);
  if (omittedCount > 0) details.push(`and ${omittedCount} more (any lost keys are in lost-keys.txt)`);

  return period === undefined ? { outcome, summary, details } : { outcome, summary, details, period };
}
