/** Shows progress: one line per event, plus a status line (redrawn on a terminal, repeated in a log). */
import { formatMs } from "../core/index.ts";
import { hasSucceeded, type Phase, type StepEntry } from "../ledger/index.ts";
import type { ProgressEntry, StepLocation } from "./messages.ts";
import { printable, printableLines, type OutputStream } from "./terminal.ts";

/** The progress display of one run. Disposing it stops the status line and leaves the printed lines in place. */
export interface Progress extends AsyncDisposable {
  /** Prints a message without a timestamp. */
  note(text: string): void;
  /** Redraws the line that shows how long work is going. Prints nothing in a log. */
  status(text: string): void;
  /** Starts showing the status line. `nowMs` returns the time since the run began. */
  begin(steps: readonly StepLocation[], nowMs: () => number): void;
  entry(entry: ProgressEntry): void;
}

/** `live` redraws the status line, `lines` repeats it for a log, and `notes` (for parallel drills) omits events. */
export type ProgressMode = "live" | "lines" | "notes";

const STATUS_INTERVAL_MS = { live: 200, lines: 10_000, notes: 30_000 };

const WAITING_TEXT_BY_PHASE: Readonly<Record<Phase, string>> = {
  preflight: "the check of the runbook's commands",
  provision: "the machines to boot",
  "steady-state": "a healthy cluster",
  workload: "the workload to warm up",
  preparation: "the preparation",
  fault: "proof of the fault",
  detection: "the alert",
  runbook: "the runbook",
  convergence: "the cluster to stay healthy",
  "read-back": "every member's keys",
  watches: "the watchers to catch up",
  "rolling-restart": "each member to restart",
  rejoin: "a lost member to be refused",
  upgrade: "the next version to start",
  teardown: "the machines to stop",
};

interface ProgressOptions {
  readonly mode: ProgressMode;
  readonly drillId?: string;
  /** How long earlier runs of this drill took. */
  readonly typicalMs?: number | undefined;
}

/** Opens a progress display on `stream`. Timestamps are in UTC, like run ids and members' logs. */
export function openProgress(stream: OutputStream, { drillId, mode, typicalMs }: ProgressOptions): Progress {
  const isUpByNode = new Map<string, boolean>();
  let phase: Phase | undefined;
  let remainingSteps: readonly StepLocation[] = [];
  let inRunbook = false;
  let statusTimer: NodeJS.Timeout | undefined;
  const ansiClearLine = mode === "live" ? "\r\u001b[K" : "";
  const print = (line: string): void =>
    void stream.write(`${ansiClearLine}${new Date().toISOString().slice(11, 19)} ${printable(line)}\n`);

  const status = (text: string): void => {
    if (mode === "live") stream.write(ansiClearLine + printable(text).slice(0, (stream.columns ?? 80) - 1));
  };

  const showStatus = (nowMs: number): void => {
    if (phase === undefined) return;
    const step = inRunbook ? remainingSteps[0] : undefined;
    const servingCount = [...isUpByNode.values()].filter(Boolean).length;
    const parts = [`waiting for ${step ? `${step.id} (line ${step.line})` : WAITING_TEXT_BY_PHASE[phase]}`];
    if (isUpByNode.size > 0)
      parts.push(servingCount === 0 ? "service down" : `service up on ${servingCount} of ${isUpByNode.size}`);
    if (typicalMs === undefined) parts.push(`${Math.round(nowMs / 1000)} s so far`);
    else if (nowMs < typicalMs) parts.push(`about ${Math.ceil((typicalMs - nowMs) / 1000)} s left`);
    else parts.push(`${Math.ceil((nowMs - typicalMs) / 1000)} s longer than usual`);
    if (mode === "live") status(parts.join("; "));
    else print(`${mode === "notes" ? `${drillId}:` : " "} ${parts.join("; ")}`);
  };
  return {
    note: (text) => void stream.write(`${ansiClearLine}${printableLines(text)}\n`),
    status,
    begin: (steps, nowMs) => {
      remainingSteps = steps;
      statusTimer ??= setInterval(() => showStatus(nowMs()), STATUS_INTERVAL_MS[mode]).unref();
    },
    entry: (entry) => {
      if (entry.kind === "phase") phase = entry.phase;
      if (entry.kind === "end") phase = undefined;
      if (entry.kind === "runbook") inRunbook = entry.event === "started";
      if (entry.kind === "step") {
        const done = remainingSteps.find(({ id, line }) => id === entry.id && line === entry.line);
        remainingSteps = remainingSteps.filter((step) => step !== done);
      }
      if (entry.kind === "service-probe" && entry.ok !== null) isUpByNode.set(entry.node, entry.ok);
      // The members are not probed in these phases, so their last up/down state is stale.
      if (phase === "rejoin" || phase === "upgrade" || phase === "teardown") isUpByNode.clear();
      if (mode !== "notes") for (const line of progressLines(entry)) print(entry.kind === "phase" ? line : `  ${line}`);
    },
    [Symbol.asyncDispose]: async () => {
      clearInterval(statusTimer);
      stream.write(ansiClearLine);
    },
  };
}

function progressLines(entry: ProgressEntry): readonly string[] {
  switch (entry.kind) {
    case "phase":
      return [`${entry.phase} ...`];
    case "step":
      return entry.status === "not-chosen" ? [] : [stepLine(entry)];
    case "fault":
      if (entry.event === "injecting" || entry.event === "lifting") return [];
      if (entry.event !== "armed") return [`${entry.fault} ${entry.event}`];
      return [
        `${entry.fault} on ${entry.targets.join(", ")} (${entry.rationale})`,
        ...entry.blastRadius.map((line) => `  ${line}`),
      ];
    case "detection":
      return [entry.rule];
    case "role":
      return [`${entry.role} is ${entry.node ?? "nobody"}: ${entry.reason}`];
    case "restart":
      if (entry.event === "all-restarted" || entry.event === "steady-again") return [];
      return [
        `${entry.node ?? "the cluster"} ${entry.detail === "rebooted" ? "rebooted" : entry.event}${entry.event === "restarted" ? "" : `: ${entry.detail}`}`,
      ];
    case "run-error":
      return [`${entry.outcome}: ${entry.message}`];
    case "runbook":
    case "service-probe":
    case "end":
      return [];
  }
}

function stepLine(step: StepEntry): string {
  const { endMs, exitCode, file, id, line, node, startMs, status } = step;
  const textByStatus = {
    ran: hasSucceeded(step)
      ? exitCode === 0
        ? ""
        : `exit ${exitCode}, tolerated`
      : `FAILED, exit ${exitCode ?? "not known"}`,
    "timed-out": "TIMED OUT",
    "session-ended": "ENDED ITS SHELL",
    skipped: status,
    "not-chosen": status,
  };
  const durationText = startMs === null || endMs === null ? "" : formatMs(endMs - startMs);
  return [
    `${id} (${file === undefined ? "line " : `${file}:`}${line}${node === null ? "" : `, ${node}`})`,
    durationText,
    textByStatus[status],
  ]
    .filter(Boolean)
    .join("  ");
}
