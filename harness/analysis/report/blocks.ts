/** Splits a failure into blocks, one for each cause. */
import type { SourceLocation } from "../judge/index.ts";

/** One cause of a failure, with its own lines, fix and waiver. A stop and the cause that led to it are one block. */
export interface FailureBlock {
  /** What went wrong, in one sentence. Undefined if the headline already says it. */
  readonly title: string | undefined;
  /** The marked lines, the decisive one first. Empty if no line is known. */
  readonly locations: readonly SourceLocation[];
  /** The lines of the code frame. */
  readonly frame: readonly string[];
  /** What the title and the frame leave out. */
  readonly explanation: readonly string[];
  /** The fix, and then the waiver. Text between backticks is code. */
  readonly help: readonly string[];
}
