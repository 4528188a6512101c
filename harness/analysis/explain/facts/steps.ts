/** What the steps have reported, and which of them did nothing. */
import { stripVTControlCharacters } from "node:util";
import {
  clusterChanges,
  fileChanges,
  lineOf,
  stepsAt,
  stepsOf,
  type FileChange,
  type MemberState,
} from "../../changes/index.ts";
import { tryOr } from "../../../core/index.ts";
import {
  confirmationsOf,
  entriesOf,
  type Confirmation,
  hasExitedWithError,
  type StepEntry,
} from "../../../ledger/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import { shorten } from "./member-problems.ts";

/** The step's error, or else the last line of its output. */
export function lastWordsOf({ outputTail }: Pick<StepEntry, "outputTail">): string | undefined {
  const lines = stripVTControlCharacters(outputTail)
    .split("\n")
    .filter((line) => line.trim() !== "");
  const line =
    crashReasonIn(lines) ??
    listedErrorsIn(lines)[0] ??
    lines.findLast((text) => /^error\b/i.test(text)) ??
    lines.at(-1);
  return line && shorten(messageIn(line));
}

/** An item of an indented list of errors, with or without brackets around its level. */
const LISTED_ERROR = /^\s+\[?(?:error|fatal)\b/i;
/** A program's summary and advice follow its list of errors. After more lines, it has gone on to other work. */
const MAX_LINES_AFTER_LIST = 3;

/**
 * The causes that a program has listed at the end of its output. kubeadm, for example, lists each failed preflight check,
 * and its last error says only that the checks failed.
 */
export function listedErrorsIn(lines: readonly string[]): readonly string[] {
  const end = lines.findLastIndex((line) => LISTED_ERROR.test(line)) + 1;
  if (end === 0 || lines.length - end > MAX_LINES_AFTER_LIST) return [];

  const start = lines.slice(0, end).findLastIndex((line) => !LISTED_ERROR.test(line)) + 1;
  return lines.slice(start, end).map((line) => line.trim());
}

/**
 * Finds the reason for a crash in the output of Go's runtime. A C library such as dqlite prints its failed assertion
 * before it aborts.
 */
function crashReasonIn(lines: readonly string[]): string | undefined {
  const index = lines.findLastIndex((line) => /^(?:panic|fatal error|SIG[A-Z]+): /.test(line));
  const report = lines[index];

  return report?.startsWith("SIGABRT") ? (lines[index - 1] ?? report) : report;
}

/** etcd's tools log JSON, in which the time and a stack trace would crowd out the message. */
function messageIn(line: string): string {
  const { error, msg } = tryOr(() => JSON.parse(line) as Record<string, unknown> | null, null) ?? {};
  if (typeof msg !== "string") return line;
  return typeof error === "string" ? `${msg}: ${error}` : msg;
}

/** The steps that failed with an error message but did not stop the runbook. Omits a line that succeeded later. */
export function ignoredFailures({ failedStep, ledger }: FailedRun): readonly StepEntry[] {
  // The failed tries of a wait are recorded after the one that succeeded.
  const steps = entriesOf(ledger, "step")
    .filter(({ part, startMs }) => part === "recovery" && startMs !== null)
    .toSorted((first, second) => (first.startMs ?? 0) - (second.startMs ?? 0));
  const lastRuns = new Map(steps.map((step) => [`${lineOf(step)} ${step.node}`, step]));

  return (
    [...lastRuns.values()]
      .filter(({ expect }) => expect === "any" || expect === "handled")
      .filter((step) => hasExitedWithError(step) && step.outputBytes > 0)
      // If a wait timed out, its failed attempts stopped the runbook, so they don't count as ignored.
      .filter((step) => failedStep === undefined || lineOf(step) !== lineOf(failedStep))
  );
}

/** The steps of the recovery in which a program has confirmed something. */
export function stepsThatConfirmed({ ledger }: FailedRun, ...wanted: readonly Confirmation[]): readonly StepEntry[] {
  return entriesOf(ledger, "step").filter(
    (step) => step.part === "recovery" && confirmationsOf(step).some((name) => wanted.includes(name)),
  );
}

/** The steps on a member's machine before its start that printed nothing and changed nothing, as `rm -f` of a wrong path. */
export function idleStepsBefore(run: FailedRun, start: MemberState): readonly StepEntry[] {
  const { ledger } = run;
  const unitChanges = entriesOf(ledger, "unit-change")
    .filter(({ isAutomatic }) => !isAutomatic)
    .map(({ changedAtMs: atMs, unit }) => ({ atMs, subject: unit, steps: stepsAt(ledger, { atMs }) }));
  const pathChanges = fileChanges(ledger).map((change) => ({ ...change, subject: change.path }));

  const changes = [...withoutBackground(run, [...unitChanges, ...pathChanges]), ...clusterChanges(run, "member")];
  const busyLines = new Set(stepsOf(changes).map(({ line }) => line));

  return entriesOf(ledger, "step")
    .filter(
      ({ endMs, node, part }) => part === "recovery" && node === start.node && (endMs ?? Infinity) < start.startedAtMs,
    )
    .filter(({ line, mutates, outputBytes }) => mutates && outputBytes === 0 && !busyLines.has(line));
}

interface ChangedSubject extends Pick<FileChange, "atMs" | "steps"> {
  /** A unit or a path. */
  readonly subject: string;
}

/**
 * Drops units and paths that also changed before the fault while no step ran, such as a timer's job and its backup
 * file.
 */
function withoutBackground({ timeline }: FailedRun, changes: readonly ChangedSubject[]): readonly ChangedSubject[] {
  const background = changes.filter(({ atMs, steps }) => atMs < (timeline.injectedAtMs ?? 0) && steps.length === 0);
  const backgroundSubjects = new Set(background.map(({ subject }) => subject));

  return changes.filter(({ subject }) => !backgroundSubjects.has(subject));
}
