/** Progress display: a live timer per phase on a terminal, plain lines elsewhere. */
import { formatMs } from "../core/index.ts";
import type { Phase, StepEntry } from "../ledger/index.ts";
import type { ShownEntry, StepName } from "./messages.ts";
import { printable, printableLines, type OutputStream } from "./terminal.ts";

/** Disposing keeps the output and releases the stream. */
export interface Progress extends AsyncDisposable {
  /** Prints a message outside the phases. */
  note(text: string): void;
  /** A run begins. `nowMs` is its clock. */
  begin(steps: readonly StepName[], nowMs: () => number): void;
  entry(entry: ShownEntry): void;
}

const NAME_WIDTH = "rolling-restart".length + 2;

const REDRAW_EVERY_MS = 100;

/** `live` redraws, `lines` appends, `notes` omits the phases. */
export type ShownProgress = "live" | "lines" | "notes";

/** A display on `stream`. */
export function openProgress(stream: OutputStream, { show }: { readonly show: ShownProgress }): Progress {
  if (show === "notes") return notesOnly(stream);
  return show === "live" ? liveProgress(stream) : plainProgress(stream);
}

function notesOnly(stream: OutputStream): Progress {
  return {
    note: (text) => void stream.write(`${printableLines(text)}\n`),
    begin: () => undefined,
    entry: () => undefined,
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}

function plainProgress(stream: OutputStream): Progress {
  let state: ProgressState = initialProgress([]);
  const print = (line: string): void => void stream.write(`${line}\n`);
  return {
    note: (text) => print(printableLines(text)),
    begin: (steps) => void (state = initialProgress(steps)),
    entry: (entry) => {
      const change = observeEntry(state, entry);
      state = change.state;
      if (change.ended !== null) print(phaseLine(change.ended, 0));
      if (entry.kind === "phase") print(`${entry.phase} ...`);
      for (const line of change.lines) print(`  ${line}`);
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}

function liveProgress(stream: OutputStream): Progress {
  let state: ProgressState = initialProgress([]);
  let nowMs = (): number => 0;
  let timer: NodeJS.Timeout | undefined;
  // The slowest import, so it loads while the worker starts.
  const updating = import("log-update").then(({ createLogUpdate }) => createLogUpdate(stream));
  let queue: Promise<unknown> = updating;
  const enqueue = (act: (log: Awaited<typeof updating>) => void): void => {
    queue = queue.then(async () => act(await updating));
  };
  const draw = (): void => {
    const block = state.current;
    if (block === null) return enqueue((log) => log.clear());
    const running = runningStepLine(state);
    const text = blockText(running === null ? block : { ...block, lines: [...block.lines, running] }, nowMs());
    enqueue((log) => log(text));
  };
  const keep = (text: string): void => {
    enqueue((log) => {
      log.clear();
      stream.write(`${text}\n`);
    });
    draw();
  };
  return {
    note: (text) => keep(printableLines(text)),
    begin: (steps, clock) => {
      state = initialProgress(steps);
      nowMs = clock;
      timer ??= setInterval(draw, REDRAW_EVERY_MS).unref();
    },
    entry: (entry) => {
      const change = observeEntry(state, entry);
      state = change.state;
      if (change.ended !== null) keep(blockText(change.ended, 0));
      else if (state.current === null && change.lines.length > 0) keep(change.lines.join("\n"));
      else draw();
    },
    [Symbol.asyncDispose]: async () => {
      clearInterval(timer);
      if (state.current !== null) {
        const cut = blockText(state.current, nowMs());
        state = { ...state, current: null };
        enqueue((log) => {
          log.clear();
          stream.write(`${cut}\n`);
        });
      }
      enqueue((log) => {
        log.clear();
        log.done();
      });
      await queue;
    },
  };
}

function blockText(block: PhaseBlock, nowMs: number): string {
  return [phaseLine(block, nowMs), ...block.lines.map((line) => `  ${line}`)].join("\n");
}

function phaseLine(block: PhaseBlock, nowMs: number): string {
  return `${block.phase.padEnd(NAME_WIDTH)}${formatMs((block.endedAtMs ?? Math.max(nowMs, block.startedAtMs)) - block.startedAtMs)}`;
}

/** A phase's heading and detail lines. */
interface PhaseBlock {
  readonly phase: Phase;
  readonly startedAtMs: number;
  /** Null while running. */
  readonly endedAtMs: number | null;
  /** Safe to print. */
  readonly lines: readonly string[];
}

/** Display state, reduced from ledger entries. */
interface ProgressState {
  /** Null before the first phase and after the last. */
  readonly current: PhaseBlock | null;
  /** The runbook's steps that have not been reached. */
  readonly stepsToGo: readonly StepName[];
  readonly steps: number;
  readonly inRunbook: boolean;
}

/** What changes with one entry. */
interface ProgressChange {
  readonly state: ProgressState;
  /** The phase that ended with this entry. */
  readonly ended: PhaseBlock | null;
  /** New detail lines. */
  readonly lines: readonly string[];
}

function initialProgress(steps: readonly StepName[]): ProgressState {
  return { current: null, stepsToGo: steps, steps: steps.length, inRunbook: false };
}

function observeEntry(state: ProgressState, entry: ShownEntry): ProgressChange {
  switch (entry.kind) {
    case "phase": {
      const current = { phase: entry.phase, startedAtMs: entry.atMs, endedAtMs: null, lines: [] };
      return { state: { ...state, current, inRunbook: false }, ended: endedAt(state.current, entry.atMs), lines: [] };
    }
    case "end":
      return {
        state: { ...state, current: null, inRunbook: false },
        ended: endedAt(state.current, entry.atMs),
        lines: [],
      };
    case "runbook":
      return { state: { ...state, inRunbook: entry.event === "started" }, ended: null, lines: [] };
    case "step":
      if (entry.status === "not-chosen") return { state, ended: null, lines: [] };
      return withLines({ ...state, stepsToGo: state.stepsToGo.filter((step) => step.id !== entry.id) }, [
        stepLine(entry),
      ]);
    case "fault":
      return withLines(state, faultLines(entry));
    case "detection":
      return withLines(state, [printable(entry.rule)]);
    case "role":
      return withLines(state, [printable(`${entry.role} is ${entry.node ?? "nobody"}: ${entry.because}`)]);
    case "restart":
      return withLines(state, restartLines(entry));
    case "trouble":
      return withLines(state, [printable(`${entry.outcome}: ${entry.message}`)]);
  }
}

/** The line of the step that runs now, if one does. */
function runningStepLine(state: ProgressState): string | null {
  const step = state.stepsToGo[0];
  if (!state.inRunbook || step === undefined) return null;
  return printable(
    `${step.id} (line ${step.line}), step ${state.steps - state.stepsToGo.length + 1} of ${state.steps} ...`,
  );
}

function withLines(state: ProgressState, lines: readonly string[]): ProgressChange {
  const current = state.current === null ? null : { ...state.current, lines: [...state.current.lines, ...lines] };
  return { state: { ...state, current }, ended: null, lines };
}

function endedAt(block: PhaseBlock | null, atMs: number): PhaseBlock | null {
  return block === null ? null : { ...block, endedAtMs: atMs };
}

function stepLine(entry: StepEntry): string {
  const where = `${entry.id} (line ${entry.line}${entry.node === null ? "" : `, ${entry.node}`})`;
  const took = entry.startMs === null || entry.endMs === null ? "" : `  ${formatMs(entry.endMs - entry.startMs)}`;
  switch (entry.status) {
    case "ran":
      return printable(
        entry.exitCode === 0 ? `${where}${took}` : `${where}${took}  FAILED, exit ${entry.exitCode ?? "not known"}`,
      );
    case "timed-out":
      return printable(`${where}${took}  TIMED OUT`);
    case "session-ended":
      return printable(`${where}${took}  ENDED ITS SHELL`);
    case "skipped":
    case "not-chosen":
      return printable(`${where}  ${entry.status}`);
  }
}

/** Shows the affected nodes before the injection. */
function faultLines(entry: Extract<ShownEntry, { kind: "fault" }>): readonly string[] {
  switch (entry.event) {
    case "armed":
      return [
        `${entry.fault} on ${entry.targets.join(", ")} (${entry.chosen})`,
        ...entry.blastRadius.map((line) => `  ${line}`),
      ].map(printable);
    case "injecting":
    case "lifting":
      return [];
    case "injected":
    case "lifted":
      return [printable(`${entry.fault} ${entry.event}`)];
  }
}

function restartLines(entry: Extract<ShownEntry, { kind: "restart" }>): readonly string[] {
  switch (entry.event) {
    case "restarted":
      return [printable(`${entry.node ?? "?"} restarted`)];
    case "failed":
    case "not-steady":
      return [printable(`${entry.node ?? "the cluster"} ${entry.event}: ${entry.detail}`)];
    case "all-restarted":
    case "steady-again":
      return [];
  }
}
