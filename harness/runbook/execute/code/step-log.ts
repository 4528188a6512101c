/** Records the steps of a script, a playbook or a function. These steps are only discovered while it runs. */
import { basename, posix } from "node:path";
import { redact, runSecrets, type RunContext } from "../../../core/index.ts";
import type { StepEntry } from "../../../ledger/index.ts";
import type { ExecutedCommand } from "../../dependencies/dependency.ts";
import { attemptSuffix, type StartOptions } from "../execute-options.ts";
import { openStepOutput, stepOutputPath, TAIL_CHARACTERS, type StepOutput } from "../step-output.ts";
import type { Code } from "../../code/code.ts";

/** What runs, and where. Steps with the same `unit` belong to one top-level command, task or `step()`; "" is none. */
export interface StepStart extends Pick<StepEntry, "exitGuard" | "id" | "line"> {
  /** The path for messages. Default: the code's own file. */
  readonly file?: string | undefined;
  readonly command?: string | undefined;
  /** Set if `command` hides values. This is not recorded. */
  readonly executed?: ExecutedCommand | undefined;
  readonly callers?: readonly number[];
  readonly awaitsJobs?: true;
  readonly waitingSinceMs?: number;
  readonly node: string;
  /** Default: the first role that the node has. */
  readonly role?: string | undefined;
  readonly unit: string;
}

/** Where a chunk of output comes from. All that a terminal shows counts as `stdout`. */
export type Stream = "stderr" | "stdout";

/** A step that has started and is not recorded yet. */
export interface Step {
  start: StepStart;
  /** The end of its output, one character for each byte. */
  tail: string;
  /** The same for what is known to be stderr. */
  stderrTail: string;
  startMs: number;
  exitCode?: number | null;
  endMs?: number;
  /** Set if Drillbook itself knows what the step has missed. */
  hint?: string;
  write(chunk: Uint8Array | string, stream: Stream): void;
  /** Ends the step. A failure is recorded once it is known whether the code goes on after it. */
  end(exitCode: number | null, isHandled?: boolean): void;
  /** Leaves the step out of the ledger. */
  drop(): void;
}

/** How the code has ended. `failed` has the steps that stopped it, and is empty after a success. */
export interface Ending extends Pick<StepEntry, "exitCode"> {
  readonly status: "ran" | "session-ended" | "timed-out";
  readonly failed: readonly Step[];
}

/** What only the log knows about a step. */
interface StepState {
  readonly number: number;
  readonly unit: number;
  /** Whether its line has run more than `MAX_REPEATS` times. */
  readonly isRepeat: boolean;
  readonly outputName: string;
  /** Opened with the first output. */
  output?: StepOutput;
}

/** A line in a loop is recorded this often. After that, only if it stops the code or is its last step. */
const MAX_REPEATS = 100;

export class StepLog {
  /** The number of recorded steps. */
  count = 0;
  readonly #options: StartOptions;
  readonly #code: Code;
  readonly #pending = new Map<Step, StepState>();
  readonly #repeats = new Map<string, number>();
  readonly #units = new Map([["", 0]]);
  readonly #cancelledNodes = new Set<string>();
  #started = 0;
  #lastUnit = 0;
  /** The step that has begun since the last `reach`. */
  #newStep: Step | undefined;
  #settling: Promise<number> | undefined;
  #rebootLookup: Promise<void> | undefined;
  #lastRepeat: Step | undefined;
  #recording: Promise<unknown> = Promise.resolve();

  constructor(code: Code, options: StartOptions) {
    this.#code = code;
    this.#options = options;
    runSecrets.addVariables(options.cluster.workstation.environment);
  }

  /** The steps that have not ended, oldest first. */
  get running(): readonly Step[] {
    return [...this.#pending.keys()].filter(({ endMs }) => endMs === undefined);
  }

  /** Whether only the stderr of a failed step is stored. */
  get hidesOutput(): boolean {
    return this.#options.run.hidesOutput === true;
  }

  /** Names a step by about the first 60 characters of its command. */
  nameOf(command: string): string {
    const line = redact(command.replaceAll(/\s*\\\n\s*/g, " ")).replaceAll(/\s+/g, " ");
    // Cuts neither a word nor the brackets that stand for a secret.
    return line.trim().replace(/^(.{60}(?:[\w :]*\])?\S*).*/, "$1");
  }

  begin(start: StepStart): Step {
    const { part, runbook } = this.#options;
    const { command = "", file = this.#code.file, id, line, node } = start;
    runSecrets.addFrom(command);

    const number = ++this.#started;
    const isRepeat = this.#countTurn(start) > MAX_REPEATS;
    const unit = this.#unitNumberOf(start);

    if (!isRepeat && start.unit !== "") runbook.onStepStart?.({ file, line, node, id: redact(id) });

    const runName = this.#options.isRepetition ? "repeated" : part;
    const outputName = `${runName}-${String(number).padStart(3, "0")}-line-${line}${attemptSuffix(this.#options)}.txt`;
    const state = { number, unit, isRepeat, outputName };
    const step = this.#createStep(start, state);
    this.#pending.set(step, state);
    this.#newStep = step;
    return step;
  }

  /** Call this while the code waits at its gate (gate.ts). */
  async reach(): Promise<void> {
    const { run } = this.#options;
    const step = this.#newStep;
    this.#newStep = undefined;

    // Jobs share the gate, so even a command that begins no step waits for a scan that is under way.
    if (step !== undefined) this.#settling = this.#options.changeLog?.settle();
    const [settledAtMs] = await Promise.all([this.#settling, this.#rebootLookup]);

    if (step !== undefined) step.startMs = settledAtMs ?? run.clock.nowMs();
  }

  /** Notes that the node's current step waits for a quorum, so that the code begins on the next machine meanwhile. */
  markWaiting(node: string): void {
    const step = this.running.findLast(({ start }) => start.node === node);
    if (step !== undefined) step.start = { ...step.start, waitingSinceMs: this.#options.run.clock.nowMs() };
  }

  /** Notes that the node's running steps were ended because the code has failed on another machine. */
  cancel(node: string): void {
    this.#cancelledNodes.add(node);
  }

  /** Records the remaining steps. @throws the run's abort reason. */
  async close(ending: Ending | null): Promise<void> {
    const { changeLog, reboots, run } = this.#options;
    await changeLog?.settle();
    await this.#rebootLookup;
    for (const { start } of this.running) await reboots?.noteStepEnd(start.node, run.clock.nowMs());

    for (const step of ending?.failed ?? []) {
      step.exitCode ??= ending?.exitCode ?? null;
    }

    if (!run.signal.aborted) this.#recordPending(ending);
    await this.#recording;
    run.signal.throwIfAborted();
  }

  /** @returns how often this line has now begun on this machine. */
  #countTurn({ file, line, node }: StepStart): number {
    const location = `${file} ${line} ${node}`;
    const turns = (this.#repeats.get(location) ?? 0) + 1;
    this.#repeats.set(location, turns);
    return turns;
  }

  #unitNumberOf({ unit }: StepStart): number {
    const known = this.#units.get(unit);
    if (known !== undefined) return known;

    // Steps that run side by side share one line of the progress display, unless they only wait for a quorum.
    const isAlone = this.running.every(({ start }) => start.unit === "" || start.waitingSinceMs !== undefined);
    if (isAlone) this.#lastUnit++;

    this.#units.set(unit, this.#lastUnit);
    return this.#lastUnit;
  }

  #createStep(start: StepStart, state: StepState): Step {
    const { clock } = this.#options.run;

    const step: Step = {
      start,
      startMs: clock.nowMs(),
      tail: "",
      stderrTail: "",
      write: (chunk, stream) => {
        const bytes = Buffer.from(chunk);
        step.tail = (step.tail + bytes.toString("latin1")).slice(-TAIL_CHARACTERS);
        if (stream === "stderr") step.stderrTail = (step.stderrTail + bytes.toString("latin1")).slice(-TAIL_CHARACTERS);
        if (!state.isRepeat && bytes.length > 0) this.#keepOutput(state, bytes, stream);
      },
      end: (exitCode, isHandled = false) => {
        step.exitCode = exitCode;
        step.endMs = clock.nowMs();
        if (!state.isRepeat) void this.#options.changeLog?.settle(step.endMs);
        this.#rebootLookup = this.#options.reboots?.noteStepEnd(start.node, step.endMs);
        if (exitCode !== 0 && !isHandled) return;

        if (state.isRepeat) {
          this.#lastRepeat?.drop();
          this.#lastRepeat = step;
        } else {
          this.#record(step, state, "ran", false);
        }
      },
      drop: () => {
        const wasPending = this.#pending.delete(step);
        if (wasPending) void state.output?.close();
      },
    };
    return step;
  }

  #keepOutput(state: StepState, bytes: Uint8Array, stream: Stream): void {
    state.output ??= openStepOutput(stepOutputPath(this.#options.run, state.outputName), runSecrets);
    const write = stream === "stderr" ? state.output.writeStderr : state.output.write;
    write(bytes);
  }

  #recordPending(ending: Ending | null): void {
    const isCancelled = (step: Step): boolean => step.endMs === undefined && this.#cancelledNodes.has(step.start.node);

    for (const [step, state] of this.#pending) {
      const isFailure = ending !== null && ending.failed.includes(step);
      const isOpenGroup = step.endMs === undefined && step.start.command === undefined;
      if ((isOpenGroup && !isFailure) || isCancelled(step)) continue;

      const statusWithoutExit = isFailure ? ending.status : "session-ended";
      this.#record(step, state, typeof step.exitCode === "number" ? "ran" : statusWithoutExit, isFailure);
    }

    // These come last, so that the first unsuccessful step in the ledger is the one that stopped the code.
    for (const [step, state] of this.#pending) {
      if (isCancelled(step)) this.#record(step, state, "cancelled", true);
    }
  }

  #record(step: Step, state: StepState, status: StepEntry["status"], isFailure: boolean): void {
    const { bindings, part, reboots, recorder, run } = this.#options;
    const { endMs = run.clock.nowMs(), exitCode = null, start, startMs, tail } = step;
    const { id, line, node } = start;
    const role = start.role ?? bindings.find((binding) => binding.node === node)?.role ?? node;
    const isCutOff = status === "session-ended" && reboots?.wasDownSince(node, startMs) === true;

    this.#pending.delete(step);
    this.count++;
    // A tail that was cut may begin inside a secret.
    if (state.isRepeat && tail.length < TAIL_CHARACTERS) {
      const { stream, text } = replayOf(step, run);
      this.#keepOutput(state, Buffer.from(text, "latin1"), stream);
    }

    this.#recording = this.#recording.then(async () => {
      const outputFields = await this.#closeOutput(state);
      if (start.executed !== undefined) this.#options.onExecuted?.(start.executed);
      recorder.record({
        kind: "step",
        atMs: run.clock.nowMs(),
        part,
        number: state.number,
        unit: state.unit,
        line,
        node,
        role,
        startMs,
        endMs,
        id: redact(id),
        status,
        exitCode,
        mutates: true,
        onlyIf: null,
        ...this.#optionalFields(start, !isFailure && exitCode !== 0),
        ...(start.waitingSinceMs !== undefined && { waitingSinceMs: start.waitingSinceMs }),
        ...(isCutOff && { isCutOff }),
        ...(start.exitGuard !== undefined && { exitGuard: start.exitGuard }),
        ...(step.hint !== undefined && { hint: step.hint }),
        ...outputFields,
      });
    });
  }

  #optionalFields({ awaitsJobs, callers = [], command, file = this.#code.file }: StepStart, isHandled: boolean) {
    const { part, runbook } = this.#options;
    const fields: { -readonly [Field in keyof StepEntry]?: StepEntry[Field] } = {};

    if (command !== undefined) fields.command = redact(command);
    if (file !== runbook.file) fields.file = file;
    if (callers.length > 0) fields.callers = callers;
    if (awaitsJobs) fields.awaitsJobs = true;
    if (part === "preparation") fields.backup = true;
    if (isHandled) fields.expect = "handled";
    return fields;
  }

  async #closeOutput(state: StepState) {
    const { output } = state;
    if (output === undefined) return { outputTail: "", outputBytes: 0, redactions: 0, outputFile: null };

    const { evidenceDir, hidesOutput } = this.#options.run;
    const { bytes, error, redactions, stderrTail, tail } = await output.close();
    const path = posix.join(basename(evidenceDir), "steps", state.outputName);

    const fields = { outputTail: tail, outputBytes: bytes, redactions, outputFile: error === null ? path : null };
    return hidesOutput ? { ...fields, stderrTail } : fields;
  }
}

/** The end of a step's output, to write it later. If only stderr may be stored, that is preferred. */
export function replayOf(
  { stderrTail, tail }: Pick<Step, "stderrTail" | "tail">,
  { hidesOutput }: Pick<RunContext, "hidesOutput">,
): { readonly stream: Stream; readonly text: string } {
  return hidesOutput && stderrTail !== "" ? { stream: "stderr", text: stderrTail } : { stream: "stdout", text: tail };
}
