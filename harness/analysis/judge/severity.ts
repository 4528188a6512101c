/** Ranks failed checks by severity. Lost data and an unavailable service come before a changed setting. */
import type { CheckId } from "../../ledger/index.ts";
import type { DrillResult, Finding } from "./result.ts";

const LOST_DATA: readonly CheckId[] = [
  "application-data-kept",
  "acknowledged-writes-kept",
  "loss-within-objective",
  "read-back-complete",
  "objects-intact",
];

const DEAD_SERVICE: readonly CheckId[] = [
  "credentials-accepted",
  "converged",
  "new-pods-run",
  "services-routed",
  "application-answers",
  "survives-rolling-restart",
  "every-member-writes",
];

const WRONG_DATA: readonly CheckId[] = [
  "members-agree",
  "restart-keeps-data",
  "no-stale-values",
  "transactions-atomic",
  "no-duplicate-writes",
  "no-duplicate-rows",
  "linearizable",
];

/** Any other check comes after these, in the order of the checks. */
const MOST_SEVERE_FIRST: readonly CheckId[] = [
  ...LOST_DATA,
  ...DEAD_SERVICE,
  "second-cluster-unharmed",
  ...WRONG_DATA,
  "damage-repaired",
  "every-step-ran",
  "watches-complete",
  "revision-monotonic",
];

export function sortBySeverity(findings: readonly Finding[]): readonly Finding[] {
  const rankOf = ({ checkId }: Finding): number =>
    MOST_SEVERE_FIRST.includes(checkId) ? MOST_SEVERE_FIRST.indexOf(checkId) : MOST_SEVERE_FIRST.length;
  return findings.toSorted((first, second) => rankOf(first) - rankOf(second));
}

export function isAboutLostData({ checkId }: Finding): boolean {
  return LOST_DATA.includes(checkId);
}

export function isAboutDeadService({ checkId }: Finding): boolean {
  return DEAD_SERVICE.includes(checkId);
}

type Defect = "lost-data" | "dead-service" | "new-volume";

/**
 * Why a cluster that became healthy again has not recovered all the same, so that its time is no recovery time.
 * Undefined if it has recovered, or never became healthy.
 */
export function defectOfRecovery({ findings, measurements }: DrillResult): Defect | undefined {
  if (measurements.recoveryTimeMs.high === null) return undefined;

  const failures = findings.filter(({ isExcused, outcome }) => outcome === "failed" || isExcused);
  if (failures.some(isAboutLostData)) return "lost-data";
  if (failures.some(isAboutDeadService) || findings.some(({ reason }) => reason === "stays-down")) {
    return "dead-service";
  }
  return findings.some(({ reason }) => reason === "new-volume") ? "new-volume" : undefined;
}
