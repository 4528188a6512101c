/** Decides what can still be judged after a manual intervention in a run. */
import type { Outcome } from "../../core/index.ts";
import type { CheckId } from "../../ledger/index.ts";
import { isFailedStep, type Evidence } from "./evidence.ts";
import { isRepeatedAfterChecks } from "./writes/recovery-point.ts";
import type { DrillResult } from "./result/result.ts";

/** Keeps the run from passing, whatever its checks say. */
export const MANUAL_INTERVENTION = {
  outcome: "inconclusive",
  text: "A person took part in this run, so it cannot pass, and is excluded from RTO statements.",
} as const;

/** Whether the drill has waited for a person, who may or may not have done anything. */
export function wasPaused({ all, ledger }: Evidence): boolean {
  return ledger.header.isPractice === true || all("paused").length > 0;
}

/**
 * Whether a person may have influenced the outcome. One who only stops a drill that has failed has not. In any other run,
 * the pause alone counts: the cluster had more time, and some checks are skipped.
 */
export function hasManualIntervention(evidence: Evidence, checkOutcomes: readonly Outcome[]): boolean {
  if (!wasPaused(evidence)) return false;

  const hasFailed = checkOutcomes.includes("failed") && evidence.spec.expected.kind === "passed";
  return !hasFailed || hasPersonActed(evidence);
}

function hasPersonActed({ all, ledger }: Evidence): boolean {
  const hasContinued = all("resumed").some(({ choice }) => choice !== "stop");
  const hasChangedAnything = all("shell-opened").length > 0 || all("runbook-edited").length > 0;

  return ledger.header.isPractice === true || hasContinued || hasChangedAnything;
}

export function manualInterventionOf(
  checkOutcomes: readonly Outcome[],
  reasons: readonly object[],
): Pick<DrillResult, "person"> {
  if (!reasons.includes(MANUAL_INTERVENTION)) return {};

  const hasRecovered = reasons.length === 1 && checkOutcomes.every((outcome) => outcome === "passed");
  return { person: { hasRecovered } };
}

/** Why a check means nothing after a pause, or undefined if it applies as usual. */
export function whySkippedForIntervention(id: CheckId, { all, ledger }: Evidence): string | undefined {
  const pauses = all("paused").filter(({ at }) => at !== "cleanup");
  if (pauses.length === 0) return undefined;

  if (id === "timing-reliable" || id === "recovery-time-within-objective") {
    return "Not evaluated, because the drill waited for a person.";
  }
  if (id === "loss-within-objective" && pauses.some(({ at }) => at === "preparation")) {
    return "Not evaluated, because the backup aged during a pause.";
  }
  if ((id === "watches-complete" || id === "loss-within-objective") && isRepeatedAfterChecks(ledger)) {
    return "Not evaluated, because it would count the runbook's failed attempt and the pause after it.";
  }
  if (id === "every-step-ran" && !all("step").some(isFailedStep)) {
    return "Not evaluated, because a person chose the steps.";
  }
  if (ledger.header.isPractice && (id === "commands-known" || id === "roles-bound")) {
    return "Not evaluated, because no runbook was followed.";
  }
  return undefined;
}
