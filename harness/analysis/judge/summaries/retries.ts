/** `--retries`: which runs get another attempt, and which attempts count. */
import { entriesOf, installFailureOf, type Ledger } from "../../../ledger/index.ts";
import { evidenceOf } from "../evidence.ts";
import { wasStoppedBySandbox } from "../outcome.ts";
import type { DrillResult } from "../result/result.ts";
import type { RunRecord } from "./run-record.ts";
import { mayDiscard } from "./summary-outcome.ts";

/** Whether a run has no verdict because it lacks evidence, or because the harness failed. */
export function mayRetry(record: RunRecord, result: DrillResult, ledger: Ledger): boolean {
  // With `allowOutside`, the runbook may have changed external systems, so it must not run twice.
  if (result.allowOutside) return false;

  const hasNoVerdict = record.outcome === "inconclusive" || record.outcome === "broken";
  if (!hasNoVerdict || record.problems.length > 0) return false;

  // A retry would hit the same unmet prerequisite.
  if (ledger.header.isRecording || entriesOf(ledger, "missing-dependency").length > 0) return false;

  // A site is installed once for each command.
  if (installFailureOf(ledger) !== undefined) return false;

  if (record.outcome === "broken") return !wasStoppedBySandbox(evidenceOf(ledger));
  if (needsOtherHost(result)) return false;

  // If every check has its evidence, the user has to act, for example by reviewing the runbook's text.
  return result.findings.some(({ outcome }) => outcome === "inconclusive");
}

/** Whether the run has no verdict for lack of scheduler statistics. Then a retry can hide a failure, but never prove it. */
export function needsOtherHost({ findings, outcome }: DrillResult): boolean {
  return outcome === "inconclusive" && findings.some(({ reason }) => reason === "no-statistics");
}

/** Whether `--resume` repeats a run that was cut off. A failure that the run had already recorded is a verdict. */
export function mayRestart({ outcome }: RunRecord, { allowOutside }: DrillResult): boolean {
  return !allowOutside && mayDiscard({ outcome }) && outcome !== "passed";
}

/** Whether a later attempt among `runs` counts in place of this one. */
export function isReplaced({ outcome, runId }: RunRecord, runs: readonly RunRecord[]): boolean {
  // A later release may judge a stored attempt as failed, and no retry undoes a failure.
  if (runId === null || !mayDiscard({ outcome })) return false;

  return runs.some(({ earlierAttempts }) => earlierAttempts?.includes(runId));
}

/** The run's number among the attempts in `runs`, from 1. Undefined if it is the only attempt. */
export function attemptNumberOf(run: RunRecord, runs: readonly RunRecord[]): number | undefined {
  if (run.earlierAttempts !== undefined) return run.earlierAttempts.length + 1;
  return isReplaced(run, runs) ? 1 : undefined;
}
