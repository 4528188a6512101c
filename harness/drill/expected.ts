import type { ExpectedFailurePlan, RunbookKind } from "../ledger/index.ts";
import type { Drill } from "./drill.ts";

/** A pass, unless the runbook is known to fail as written. */
export type Expected = { readonly kind: "passed" } | ExpectedFailure;

/** A runbook that fails as written, and what makes it pass. */
export interface ExpectedFailure extends Omit<ExpectedFailurePlan, "alsoPossible" | "stopsAt"> {
  /** See ExpectedFailurePlan. Default: none. */
  readonly alsoPossible?: ExpectedFailurePlan["alsoPossible"];
  /** See ExpectedFailurePlan. Set exactly when `every-step-ran` may fail. */
  readonly stopsAt?: readonly string[];
  readonly corrected: Corrected;
}

/** The corrected runbook and its overrides. The fault and the system stay the same. */
export type Corrected = { readonly runbook: string } & Partial<
  Omit<Drill, "id" | "case" | "system" | "fault" | "expected" | "runbook">
>;

/** Selects the original runbook or, after an expected failure, the corrected one. */
export type WantedRunbook = "as-written" | "that-must-pass";

/** The runbook of a run. `isGiven`: another runbook was named on the command line. */
export function runbookKindOf({ expected }: Drill, wanted: WantedRunbook, isGiven: boolean): RunbookKind {
  if (isGiven) return "given";
  return wanted === "that-must-pass" && expected.kind === "failed" ? "corrected" : "as-written";
}

/** Applies the chosen runbook. A corrected or user-supplied one must pass, and meet the corrected runbook's promises. */
export function drillWithRunbook(drill: Drill, runbookKind: RunbookKind): Drill {
  if (runbookKind === "as-written" || drill.expected.kind === "passed") return drill;
  return { ...drill, ...drill.expected.corrected, expected: { kind: "passed" } };
}
