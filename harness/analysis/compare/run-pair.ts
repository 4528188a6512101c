/** The runs that `drillbook compare` compares. */
import { hasVerdict, type Concession, type DrillResult } from "../judge/index.ts";

export interface ComparedRun {
  readonly result: DrillResult;
  /** The first line of the run's verdict. */
  readonly summary: string;
  /** The line that is at fault and its fix, if they are known. */
  readonly advice?: readonly string[];
  readonly concessions?: readonly Concession[];
}

/** One run of each runbook version, with the same fault and seed. */
export type RunPair = Readonly<Record<"base" | "head", ComparedRun>>;

/** A run of the head. If `--each-member` has added it, the base runs only after the head has failed. */
export type PartialPair = Pick<RunPair, "head"> & Partial<RunPair>;

/** Whether each of the two runs ended as `passed` or `failed`, so that they can be compared. */
export function bothHaveVerdict({ base, head }: RunPair): boolean {
  return hasVerdict(base.result) && hasVerdict(head.result);
}
