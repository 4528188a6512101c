/** What a runbook is once it has been read: its code blocks in order, each a step or prose, and what is wrong with it. */

import type { RunbookPart, RunbookRecord, Reading, StepCondition } from "../ledger/index.ts";

/** A runbook that people read and that is followed. */
export interface Runbook extends Pick<RunbookRecord, "binding" | "changes"> {
  /** Where it came from, as it shall stand in the record; used for messages only, never opened. */
  readonly file: string;
  /** Of `text` in UTF-8, in hex. */
  readonly sha256: string;
  readonly text: string;
  /** Its first heading of the first level, else its file name. */
  readonly title: string;
  /** Every code block of the runbook, fenced or indented, in the order of the runbook. Steps and prose add up to it. */
  readonly blocks: readonly RunbookBlock[];
  /** What keeps the runbook from being followed; empty for a sound runbook. In the order of the runbook. */
  readonly problems: readonly RunbookProblem[];
}

/** A code block of the runbook. */
export type RunbookBlock = RunbookStep | ProseBlock;

/** A block that is run. */
export interface RunbookStep {
  readonly kind: "step";
  /** The line of its opening fence, from 1. */
  readonly line: number;
  /** The commands, with line feeds only. */
  readonly text: string;
  /** Of a runbook without attributes: the command as a person types it. Then `line` is that of the command. */
  readonly command?: string;
  readonly id: string;
  /** `preparation` (`when=before`): run while all is well, before the disaster. The preparation stands before the rest. */
  readonly part: RunbookPart;
  /** Who runs it: a role that diagnosis binds to a node, or `workstation`. */
  readonly role: string;
  readonly timeoutMs: number;
  /** False only for `effect=none`: a step is taken to act on the cluster unless the runbook says that it only looks. */
  readonly acts: boolean;
  /** `names=cluster`: the last line that it prints names the cluster that the runbook is about; the roles after it are of that one. */
  readonly namesCluster: boolean;
  /** `if=CHOICE:VALUE`: one way of reading a runbook that leaves a choice open; null: it is run in every reading. */
  readonly onlyIf: StepCondition | null;
}

/** A block that is for reading and never run; also one whose attributes cannot be understood, which is a problem too. */
export interface ProseBlock {
  readonly kind: "prose";
  /** The line it begins on, from 1. */
  readonly line: number;
  readonly text: string;
}

/** The role of the operator's own machine; it is always there and needs no diagnosis. */
export const WORKSTATION_ROLE = "workstation";

/** What is wrong with a runbook, where, and what to do about it. */
export interface RunbookProblem {
  readonly code: RunbookProblemCode;
  readonly file: string;
  readonly line: number;
  /** What is wrong and what would put it right, in one line, without the place. */
  readonly message: string;
}

/** The kinds of problems. */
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

/** A problem as a person reads it: `file:line: message`. */
export function formatProblem(problem: RunbookProblem): string {
  return `${problem.file}:${problem.line}: ${problem.message}`;
}

/** The blocks of a runbook that are run, in order; those of one part, or all. */
export function stepsOf(runbook: Pick<Runbook, "blocks">, part: RunbookPart | null = null): readonly RunbookStep[] {
  return runbook.blocks.filter((block) => block.kind === "step").filter((step) => part === null || step.part === part);
}

/** Whether a step belongs to this way of reading the runbook. */
export function isChosen({ onlyIf }: Pick<RunbookStep, "onlyIf">, reading: Reading | null): boolean {
  return onlyIf === null || onlyIf.values.includes(reading?.[onlyIf.choice] ?? "");
}
