/** A runbook as a drill executes it: a list of steps. */
import type { RunbookPart, RunbookRecord } from "../../ledger/index.ts";
import type { BoundCode, OpenCode } from "./code/runner.ts";
import type { Snippet } from "../commands/snippet.ts";
import type { PartOptions, StepListener } from "./execute-options.ts";
import type { LocatedDependency } from "../dependencies/dependency.ts";
import type { PlanFile } from "../plan/plan-file.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";

/** A runbook with its steps. */
export interface Runbook extends Omit<RunbookRecord, "redactions">, StepListener {
  /** The steps before the fault, then those of the recovery. */
  readonly steps: readonly RunbookStep[];
  /** The machines' variables that the runbook's shells must not have. */
  readonly unset: readonly string[];
  /** The folder in which the workstation's shell starts. Default: root's home. */
  readonly workstationFolder?: string | undefined;
  /** The names of the variables that the site gives to all shells, also to those of code. */
  readonly siteVariables?: readonly string[] | undefined;
  /** The parts that are code. Their steps are known only as they run. */
  readonly code?: readonly BoundCode[];
  /** What its text expects on the machines. */
  readonly dependencies?: readonly LocatedDependency[];
  /** Its commands, as far as its text shows them. */
  readonly snippets?: readonly Snippet[];
  /** Set by `openRunbook`. */
  readonly runners?: Partial<Record<RunbookPart, OpenCode>>;
  /**
   * Executes a part in place of `executeUnattended`, with manual intervention. Returns whether the drill may count on
   * its steps.
   */
  readonly execute?: ((options: PartOptions & { readonly runbook: Runbook }) => Promise<boolean>) | undefined;
  /** The content of the plan, which tells what is secret. */
  readonly decisions?: PlanFile;
}

/** The runbook's steps in order, optionally only those before the fault or only those of the recovery. */
export function stepsOf({ steps }: Pick<Runbook, "steps">, part: RunbookPart | null = null): readonly RunbookStep[] {
  return steps.filter((step) => part === null || step.part === part);
}
