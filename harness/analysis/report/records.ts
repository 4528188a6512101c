/** The figures of a run's record in words, for the history and for the reports on several runs. */
import { formatProbedRange } from "../../core/index.ts";
import { recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { formatLost } from "./objectives.ts";

/** The recovery time, or why the record has none. */
export function describeRecordedRecovery(run: RunRecord): string {
  const timeMs = recoveryMsOf(run);
  if (timeMs !== null) return formatProbedRange(timeMs.low, timeMs.high);

  // The records of releases before 0.8.0 have no state.
  const olderState = run.recoveryTimeMs?.censored ? "not recovered" : "not measured";
  const state = run.recovery ?? (run.isTimeDisturbed ? "recovered" : olderState);
  if (state !== "recovered") return state;

  return run.isTimeDisturbed ? "unreliable" : "not counted";
}

/** How many acknowledged writes are lost. */
export function describeRecordedLoss({ lostWrites }: Pick<RunRecord, "lostWrites">): string {
  return formatLost({ lost: lostWrites?.low, isLowerBound: lostWrites?.isLowerBound ?? false });
}
