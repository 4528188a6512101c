/** Shows a run's phases and steps: as a live list in a terminal, and as one line each in a log. */
import { basename } from "node:path";
import { formatMs } from "../core/index.ts";
import { hasSucceeded, type Phase, type StepEntry } from "../ledger/index.ts";
import type { ProgressEntry } from "../runner/messages.ts";
import { printable, printableLines, truncate, type OutputStream } from "./terminal.ts";

/** The progress display of one run. Disposing it stops the status line and leaves the printed lines in place. */
export interface Progress extends AsyncDisposable {
  /** Prints a message without a timestamp. */
  note(text: string): void;
  /** Redraws the line that shows how long work is going. Prints nothing in a log. */
  status(text: string): void;
  /** Starts showing the status line. `nowMs` returns the time since the run began. */
  begin(nowMs: () => number): void;
  entry(entry: ProgressEntry): void;
}

/** `live` redraws the last line, `lines` is for a log, and `notes` (for parallel drills) omits phases and steps. */
export type ProgressMode = "live" | "lines" | "notes";

const REDRAW_EVERY_MS = 100;
/** A log gets the status after this much silence, since CI systems end jobs that print nothing. */
const MAX_SILENCE_MS = 30_000;
const SPINNER = "⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏";

/** A phase without a label is shown as part of the one before. */
const LABEL_BY_PHASE: Readonly<Record<Phase, string | null>> = {
  preflight: "Checking the runbook",
  provision: "Starting the cluster",
  "steady-state": null,
  workload: "Starting the workload",
  preparation: "Running the steps before the fault",
  fault: "Injecting the fault",
  detection: "Waiting for the alert",
  runbook: "Following the runbook",
  convergence: "Waiting for a healthy cluster",
  "read-back": "Reading every member's data",
  watches: null,
  "rolling-restart": "Restarting each member",
  rejoin: "Starting lost members on their old data",
  upgrade: "Upgrading to the next version",
  teardown: "Removing the cluster",
};

interface ProgressOptions {
  readonly mode: ProgressMode;
  readonly drillId?: string;
  /** How long earlier runs of this drill took. */
  readonly typicalMs?: number | undefined;
}

/** Opens a progress display on `stream`. A log's timestamps are in UTC, like run ids and members' logs. */
export function openProgress(stream: OutputStream, { drillId, mode, typicalMs }: ProgressOptions): Progress {
  const isLive = mode === "live";
  const isUpByNode = new Map<string, boolean>();
  let phase: { readonly label: string; readonly startMs: number; isPrinted: boolean } | undefined;
  let runningStep: string | undefined;
  /** In a terminal, successful commands under one heading share a line. It is printed when the next line is. */
  let group: StepEntry | undefined;
  let statusTimer: NodeJS.Timeout | undefined;
  let frame = 0;
  const clearLine = isLive ? "\r\u001b[K" : "";
  const print = (line: string): void => {
    stream.write(`${isLive ? clearLine : `${new Date().toISOString().slice(11, 19)} `}${printable(line)}\n`);
    if (!isLive) statusTimer?.refresh();
  };
  /** A bullet and no tick, because a phase also ends when it has waited in vain. */
  const printPhase = (endMs?: number): void => {
    if (phase === undefined || phase.isPrinted || mode === "notes") return;
    phase.isPrinted = true;
    const duration = endMs === undefined ? "" : `  ${formatMs(endMs - phase.startMs)}`;
    print(isLive ? `• ${phase.label}${duration}` : `${phase.label}${duration || " ..."}`);
  };
  const printDetails = (...lines: readonly string[]): void => {
    for (const line of mode === "notes" ? [] : [...(group ? [stepLine(group)] : []), ...lines]) {
      printPhase();
      print(`  ${line}`);
    }
    group = undefined;
  };
  const status = (text: string): void => {
    if (isLive) stream.write(clearLine + truncate(printable(text), (stream.columns ?? 80) - 1));
  };
  const showStatus = (nowMs: number): void => {
    if (phase === undefined) return;
    const upCount = [...isUpByNode.values()].filter(Boolean).length;
    const parts = [runningStep ?? phase.label];
    if (isUpByNode.size > 0) parts.push(`${upCount} of ${isUpByNode.size} members up`);
    if (typicalMs === undefined) parts.push(`${Math.round(nowMs / 1000)} s so far`);
    else if (nowMs < typicalMs) parts.push(`about ${Math.ceil((typicalMs - nowMs) / 1000)} s left`);
    else parts.push(`${Math.ceil((nowMs - typicalMs) / 1000)} s longer than usual`);
    if (isLive) status(`${runningStep ? "  " : ""}${SPINNER[frame++ % SPINNER.length]} ${parts.join(" · ")}`);
    else print(`${mode === "notes" ? `${drillId}:` : "  still running:"} ${parts.join(" · ")}`);
  };
  const enterPhase = (name: Phase | undefined, atMs: number): void => {
    const label = name && LABEL_BY_PHASE[name];
    if (label === null) return;
    printDetails();
    printPhase(atMs);
    [phase, runningStep] = [label === undefined ? undefined : { label, startMs: atMs, isPrinted: false }, undefined];
    // The members are not probed in these phases, and the first two may turn out to be skipped.
    if (name === "rejoin" || name === "upgrade" || name === "teardown") isUpByNode.clear();
    if (!isLive && name !== "rejoin" && name !== "upgrade") printPhase();
  };
  const endStep = (step: StepEntry): void => {
    if (step.startMs === null) return;
    const isPlain = isLive && step.exitCode === 0 && hasSucceeded(step);
    if (isPlain && group?.id === step.id)
      group = { ...group, endMs: step.endMs, node: group.node === step.node ? step.node : null };
    else {
      printDetails(...(isPlain ? [] : [stepLine(step)]));
      if (isPlain) group = step;
    }
  };
  return {
    note: (text) => void stream.write(`${clearLine}${printableLines(text)}\n`),
    status,
    begin: (nowMs) => {
      statusTimer ??= setInterval(() => showStatus(nowMs()), isLive ? REDRAW_EVERY_MS : MAX_SILENCE_MS).unref();
    },
    entry: (entry) => {
      if (entry.kind === "phase") enterPhase(entry.phase, entry.atMs);
      else if (entry.kind === "end") enterPhase(undefined, entry.atMs);
      else if (entry.kind === "step") endStep(entry);
      else if (entry.kind === "step-started") {
        runningStep = stepLabel(entry);
        printPhase();
        if (group?.id !== entry.id) printDetails();
      } else if (entry.kind === "runbook") runningStep = undefined;
      else if (entry.kind === "service-probe" && entry.ok !== null) isUpByNode.set(entry.node, entry.ok);
      else if (entry.kind === "old-data" && entry.event === "none") phase = undefined;
      else if (entry.kind === "upgrade" && entry.skipReason !== null) phase = undefined;
      else for (const line of detailsOf(entry)) printDetails(line);
    },
    [Symbol.asyncDispose]: async () => {
      clearInterval(statusTimer);
      printDetails();
      stream.write(clearLine);
    },
  };
}

function detailsOf(entry: ProgressEntry): readonly string[] {
  if (entry.kind === "fault" && entry.event === "armed")
    return entry.blastRadius.length > 0 ? entry.blastRadius : [`${entry.fault} on ${entry.targets.join(", ")}`];
  if (entry.kind === "fault" && entry.event === "lifted") return ["the fault has ended"];
  if (entry.kind === "detection") return [entry.rule];
  if (entry.kind === "role") return [`${entry.role} is ${entry.node ?? "nobody"}: ${entry.reason}`];
  if (entry.kind === "restart" && (entry.event === "failed" || entry.event === "not-steady"))
    return [`✗ ${entry.node ?? "the cluster"}: ${entry.detail}`];
  return entry.kind === "run-error" && entry.outcome === "broken" ? [`✗ ${entry.message}`] : [];
}

function stepLabel({ file, id, line, node }: Pick<StepEntry, "file" | "id" | "line" | "node">): string {
  return `${id} (${file === undefined ? "line " : `${basename(file)}:`}${line})${node === null ? "" : ` on ${node}`}`;
}

function stepLine(step: StepEntry): string {
  const { endMs, exitCode, startMs, status } = step;
  const ending = status === "timed-out" ? "timed out" : status === "ran" ? `exit ${exitCode}` : "its shell ended";
  const note = !hasSucceeded(step) ? `, ${ending}` : exitCode === 0 ? "" : `, ${ending} (tolerated)`;
  return `${hasSucceeded(step) ? "✓" : "✗"} ${stepLabel(step)}  ${formatMs((endMs ?? 0) - (startMs ?? 0))}${note}`;
}
