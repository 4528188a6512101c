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
  /**
   * The steps that made the mistake. For an omission, the steps whose result should have been changed. Empty if
   * unknown.
   */
  readonly steps: readonly StepEntry[];
  /** What `steps` did, in the past tense. It is printed below their line, so it must make sense without the summary. */
  readonly action: string;
  /**
   * How to fix the mistake, printed after "help:". It must work as written. `{line}` becomes the location of `steps`.
   */
  readonly fix?: string | undefined;
  /** Why the drill shows a problem that the team may never have seen, in full sentences. */
  readonly background?: string | undefined;
  /** The check whose failure this diagnosis explains. Set only if a promise in the plan can allow that failure. */
  readonly checkId?: CheckId;
  /** The side effects that this diagnosis explains. Every other side effect is reported as a separate cause. */
  readonly sideEffects?: readonly Difference[];
}

/** The steps that led to a problem, and what they did. */
export type Blame = Omit<Diagnosis, "fix" | "summary">;
