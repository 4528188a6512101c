/** The events of the runner. */
import type { Outcome } from "../core/index.ts";
import type { DrillResult } from "../analysis/judge/index.ts";
import type { ProgressEntry } from "./progress-entry.ts";

/**
 * Receives the events of drills, e.g. to post to a chat. Secrets are redacted from events, as they are from reports.
 *
 * A hook may return a promise: the reporter's next hook and the next run wait for it, but a running drill does not. A
 * hook that throws is reported, and changes no verdict. If one takes over a minute, its reporter gets no more events.
 */
export interface Reporter {
  /** A drill and its runbook are valid, and the run begins. `onRunEnd` or `onRunError` follows. */
  onRunBegin?(run: RunBegin): unknown;
  /** A run has entered a phase, injected its fault, started or ended a step, and so on. */
  onProgress?(progress: RunProgress): unknown;
  /** A run has been cleaned up and judged. */
  onRunEnd?(run: RunEnd): unknown;
  /** A run has no verdict: it was skipped, could not start, or left no ledger. */
  onRunError?(run: RunError): unknown;
  /** A message for people, such as about a download. */
  onNote?(note: Note): unknown;
  /** All runs have ended. */
  onEnd?(summary: Summary): unknown;
}

interface RunIdentity {
  readonly runId: string;
  readonly drillId: string;
}

/** The event of `onRunBegin`. */
export interface RunBegin extends RunIdentity {
  readonly seed: number;
  /** The control experiment, or `none` for the drill itself. */
  readonly control: DrillResult["control"];
  readonly runbookKind: DrillResult["runbookKind"];
  /** The pinned versions of programs. */
  readonly versions: Readonly<Record<string, string>>;
  /** How many runs the command may have under way at once, as set by `--jobs`. */
  readonly jobs: number;
  /** How long earlier runs of this drill took. */
  readonly usualDurationMs: number | undefined;
}

/** The event of `onProgress`. */
export interface RunProgress extends RunIdentity {
  readonly entry: ProgressEntry;
}

/** The event of `onRunEnd`. */
export interface RunEnd extends RunIdentity {
  /**
   * The run's final outcome. Unlike `result.outcome`, it is `passed` for an expected failure, and takes `problems` into
   * account.
   */
  readonly outcome: Outcome;
  /** The content of result.json. */
  readonly result: DrillResult;
  /** The verdict as plain text. */
  readonly verdict: string;
  /** The same with ANSI colours. */
  readonly coloredVerdict: string;
  /** The absolute path of the run's directory. */
  readonly reportDir: string;
  /** Errors that are not recorded in the run's ledger, such as a full disk. */
  readonly problems: readonly string[];
  /** With `--keep`: lines that say how to reach the cluster. */
  readonly connectionHelp: readonly string[];
}

/** The event of `onRunError`. */
export interface RunError extends RunIdentity {
  /** `refused` means that the input was invalid. `skipped` means that the host cannot run the drill. */
  readonly outcome: "skipped" | "refused" | "broken" | "interrupted";
  readonly message: string;
}

/** The event of `onNote`. */
export interface Note {
  /** A `status` note, such as download progress, replaces the previous one. You may receive many per second. */
  readonly level: "status" | "info" | "warning";
  readonly text: string;
}

/** The event of `onEnd`. */
export interface Summary {
  /** The outcome of all runs together. It is only `skipped` or `refused` if that applies to every drill. */
  readonly outcome: Outcome | "skipped" | "refused";
  /** All verdicts as plain text. */
  readonly verdict: string;
  /** The runs that have a verdict, in the order in which they ended. */
  readonly runs: readonly RunEnd[];
  /** The combined verdict of several runs, and its directory if that could be written. Undefined for a single run. */
  readonly suite: { readonly verdict: string; readonly reportDir: string | undefined } | undefined;
}
