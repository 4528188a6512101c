/** Types of a parsed runbook: steps, prose blocks and validation errors. */

import type { RunbookPart, RunbookRecord, Variant, StepCondition } from "../ledger/index.ts";

/** A parsed runbook. */
export interface Runbook extends Pick<RunbookRecord, "binding" | "changes"> {
  /** The runbook's name in the ledger and in messages. It is not used to open the file. */
  readonly file: string;
  /** Hex digest of `text` in UTF-8. */
  readonly sha256: string;
  readonly text: string;
  /** The first level-1 heading, or else the file name. */
  readonly title: string;
  /** All code blocks, fenced or indented, in document order. */
  readonly blocks: readonly RunbookBlock[];
  /** Validation errors in document order. Any error prevents a run. */
  readonly problems: readonly RunbookProblem[];
}

/** A code block of the runbook. */
export type RunbookBlock = RunbookStep | ProseBlock;

/** A code block that the drill runs as one step. */
export interface RunbookStep {
  readonly kind: "step";
  /** The line of the step's opening fence (1-based). */
  readonly line: number;
  /** The step's commands, with LF line endings. */
  readonly text: string;
  /** Only for runbooks without fence attributes: the one command that this step runs. `line` is then its line. */
  readonly command?: string;
  readonly id: string;
  /** `preparation` steps (`when=before`) come first and run before the fault. */
  readonly part: RunbookPart;
  /** Where the step runs: a role such as `survivor`, which the drill assigns to a node, or `workstation`. */
  readonly role: string;
  readonly timeoutMs: number;
  /** Whether the step may change the cluster. False only for `effect=none`. */
  readonly mutates: boolean;
  /** `names=cluster`: the step's last output line is the name of the cluster that later steps run on. */
  readonly namesCluster: boolean;
  /** `if=CHOICE:VALUE` runs the step only if the drill selects that value. Null if it always runs. */
  readonly onlyIf: StepCondition | null;
}

/** A block that never runs: documentation, or one with invalid attributes. */
export interface ProseBlock {
  readonly kind: "prose";
  /** The block's first line (1-based). */
  readonly line: number;
  readonly text: string;
}

/** The name by which a step runs on the operator's own machine, which is not a node of the cluster. */
export const WORKSTATION_ROLE = "workstation";

/** A validation error in a runbook. */
export interface RunbookProblem {
  readonly code: RunbookProblemCode;
  readonly file: string;
  readonly line: number;
  /** The error and its fix in one line, without the location. */
  readonly message: string;
}

/** Identifies the kind of validation error in a runbook. */
export type RunbookProblemCode =
  | "not-a-shell"
  | "malformed-attribute"
  | "unknown-attribute"
  | "repeated-attribute"
  | "missing-step"
  | "missing-on"
  | "bad-step-id"
  | "bad-role"
  | "bad-timeout"
  | "bad-effect"
  | "bad-when"
  | "bad-names"
  | "bad-if"
  | "unknown-choice"
  | "repeated-naming"
  | "late-preparation"
  | "repeated-step"
  | "empty-step"
  | "unclosed-fence"
  | "hidden-step"
  | "bad-front-matter"
  | "unreadable";

/** Formats a problem as `file:line: message`. */
export function formatProblem(problem: RunbookProblem): string {
  return `${problem.file}:${problem.line}: ${problem.message}`;
}

/** The runbook's steps in order, optionally only those before the fault or only those of the recovery. */
export function stepsOf(runbook: Pick<Runbook, "blocks">, part: RunbookPart | null = null): readonly RunbookStep[] {
  return runbook.blocks.filter((block) => block.kind === "step").filter((step) => part === null || step.part === part);
}

/** Whether a step runs: it has no `if=CHOICE:VALUE`, or `variant` selects that value. */
export function runsInVariant({ onlyIf }: Pick<RunbookStep, "onlyIf">, variant: Variant | null): boolean {
  return onlyIf === null || onlyIf.values.includes(variant?.[onlyIf.choice] ?? "");
}
