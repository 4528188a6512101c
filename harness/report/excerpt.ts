/** Picks the lines of the runbook that a report shows with a failure. */
import type { Finding, Place } from "../judge/index.ts";
import type { Ledger, StepEntry } from "../ledger/index.ts";
import type { FailedStep } from "./steps.ts";

type RecordedRunbook = NonNullable<Ledger["header"]["runbook"]>;

export interface Excerpt {
  readonly at: string;
  readonly lines: readonly string[];
  /** The surrounding lines, if the ledger has the file. */
  readonly before?: readonly string[];
  readonly after?: readonly string[];
}

const CONTEXT_LINES = 3;

const CLOSING_FENCE = /^\s*(`{3,}|~{3,})\s*$/;

/** Returns the line that the cause points to, or else the failed step, or the line of a failed check. */
export function excerptOf(
  { header: { runbook } }: Ledger,
  failure: FailedStep | null,
  problems: readonly Finding[],
  cause: Place | undefined,
): Excerpt | null {
  if (runbook === null) return null;

  const isCauseElsewhere = cause?.file === runbook.file && `${cause.file}:${cause.line}` !== failure?.at;
  if (failure !== null && !isCauseElsewhere) {
    const { at, step } = failure;
    const isInOtherFile = step.planLine !== undefined || step.file !== undefined;
    if (isInOtherFile) return { at, lines: step.command?.split("\n") ?? [] };
    return withContext(runbook, step.line, sourceOfStep(runbook, step));
  }

  const line = cause?.line ?? problems.find((problem) => problem.line !== undefined)?.line;
  if (line === undefined || (cause !== undefined && cause.file !== runbook.file)) return null;
  return withContext(runbook, line, linesOf(runbook).slice(line - 1, line));
}

function sourceOfStep(runbook: RecordedRunbook, step: StepEntry): readonly string[] {
  const remainingLines = linesOf(runbook).slice(step.line - 1);

  // The command of a task or a function is put together from its parts, and is not what the line says.
  const isExpanded = step.number !== undefined && runbook.form !== "script";
  if (isExpanded) return remainingLines.slice(0, 1);
  if (step.command !== undefined) return step.command.split("\n");

  const fenceEndIndex = remainingLines.findIndex((line, index) => index > 0 && CLOSING_FENCE.test(line));
  return remainingLines.slice(0, Math.max(1, fenceEndIndex));
}

function withContext(runbook: RecordedRunbook, firstLine: number, lines: readonly string[]): Excerpt {
  const numberedLines = numbered(1, linesOf(runbook));
  const start = firstLine - 1;
  const end = start + lines.length;

  return {
    at: `${runbook.file}:${firstLine}`,
    lines: numbered(firstLine, lines),
    before: numberedLines.slice(Math.max(0, start - CONTEXT_LINES), start),
    after: numberedLines.slice(end, end + CONTEXT_LINES),
  };
}

function linesOf({ text }: RecordedRunbook): readonly string[] {
  return text.trimEnd().split(/\r?\n/);
}

function numbered(firstLine: number, lines: readonly string[]): readonly string[] {
  return lines.map((line, index) => `${firstLine + index} | ${line}`);
}
