/** The types for explaining a failure: the failed run as input, and the diagnosis as output. */
import type { Difference, RecordedRun } from "../changes/index.ts";
import type { CheckId, EntryOf, StepEntry } from "../../ledger/index.ts";
import type { Timeline } from "../measure/index.ts";

/** A run in which a check has failed. */
export interface FailedRun extends RecordedRun {
  readonly timeline: Timeline;
  /** The members' program, e.g. `etcd`. */
  readonly program: string;
  /** The step at which the runbook stopped. A later step might have done what seems to be missing. */
  readonly failedStep: StepEntry | undefined;
  /** The acknowledged writes that had to survive, and did not. */
  readonly lostWrites: readonly EntryOf<"operation">[];
  /** The harmful differences from before the fault that the plan does not allow. */
  readonly sideEffects: readonly Difference[];
  /** Whether any of these checks has failed. */
  hasFailed(...checkIds: readonly CheckId[]): boolean;
  /** The finding of the first of these checks that has failed. */
  summaryOf(...checkIds: readonly CheckId[]): string | undefined;
}

/** What went wrong in one run, with its real paths and names. */
export interface Diagnosis {
  /** What went wrong, in one sentence. */
  readonly summary: string;
  /** The steps that did it. For an omission, those whose result should have been changed. Empty if that is not known. */
  readonly steps: readonly StepEntry[];
  /** What they did, in the past tense. It stands below their line, so it must make sense without the summary. */
  readonly action: string;
  /** The verdict prints it after "help:". It must work as it stands. `{line}` becomes the place of `steps`. */
  readonly fix?: string | undefined;
  /** Why the drill shows a problem that the team may never have seen, in full sentences. */
  readonly background?: string | undefined;
  /** The check that it explains, if a promise can allow that check's failure. */
  readonly checkId?: CheckId;
  /** The harms that it explains. Any other gets a cause of its own. */
  readonly sideEffects?: readonly Difference[];
}
