/** Records the steps of a script, a playbook or a function, as they turn out while it runs. */
import { basename, join, posix } from "node:path";
import { DrillError, redact, runSecrets } from "../../core/index.ts";
import type { StepEntry } from "../../ledger/index.ts";
import { isInterruptedAt, type StartOptions } from "../follow-options.ts";
import { openStepOutput, TAIL_CHARACTERS, type StepOutput } from "../step-output.ts";
import type { Code } from "./code.ts";

/** What runs, and where. Steps with the same `unit` belong to one top-level command, task or `step()`; "" is none. */
export interface StepStart extends Pick<StepEntry, "id" | "line"> {
  /** The path for messages. Default: the code's own file. */
  readonly file?: string | undefined;
  readonly command?: string | undefined;
  readonly node: string;
  readonly unit: string;
}

/** A step that has started and is not recorded yet. */
export interface Step {
  start: StepStart;
  /** The end of its output, one character for each byte. */
  tail: string;
  startMs: number;
  exitCode?: number | null;
  endMs?: number;
  write(chunk: Uint8Array | string): void;
  /** Ends the step. A failure is recorded once it is known whether the code goes on after it. */
  end(exitCode: number, isHandled?: boolean): void;
  /** Leaves the step out of the ledger. */
  drop(): void;
}

/** How the code has ended. `failed` has the steps that stopped it, and is empty after a success. */
export interface Ending extends Pick<StepEntry, "exitCode"> {
  readonly status: "ran" | "session-ended" | "timed-out";
  readonly failed: readonly Step[];
}

/** Output which shows that the drill lacks a program, a host or a variable, whatever the code does next. */
const LACKING =
  /(?<=(?:line \d+|sh: \d+|^sudo): )\S+: (?:command )?not found|Could not resolve host(?:name [\w.-]+|: [\w-]+\s*?$)|lookup [\w.-]+(?= on \S+:53)|(?<=connect to host )\S+ port \d+: Network is unreachable|(?<=\[Errno 2\] )No such file or directory: b'[\w.-]+'|Failed to (?:import the required Python library|find required executable) \S+/m;

/** The same, if the step stops the code. */
const LACKING_AT_FAILURE =
  /\/(?:etc|opt|usr|root\/runbook)\/[\w./-]+'?: [Nn]o such file or directory|(?<=line \d+: )\.\.?\/\S+: No such file or directory|Unit \S+ not (?:found|loaded)|Could not find the requested service \S+|'\w+' is undefined|(?<=(?:line|sh:) \d+: )(?:\$?\d: .+|[A-Z_]+: (?:unbound variable|parameter n.+))|couldn't resolve module\/action '.*?'|the role '.*?' was not found|Could not find or access '.*?'/;

/** A line in a loop is recorded this often. After that, only if it stops the code or is its last step. */
const MAX_REPEATS = 100;

export class StepLog {
  /** The number of recorded steps. */
  count = 0;
  /** Set once the code has reached the first unit that must not run. */
  isInterrupted = false;
  /** Aborts when the run does, or when the drill lacks something. */
  readonly signal: AbortSignal;
  readonly #lack = new AbortController();
  readonly #options: StartOptions;
  readonly #code: Code;
  readonly #pending = new Map<Step, (status: Ending["status"], isFailure: boolean) => void>();
  readonly #repeats = new Map<string, number>();
  readonly #units = new Map([["", 0]]);
  #started = 0;
  #lastUnit = 0;
  /** The step that has begun since the last `reach`. */
  #newStep: Step | undefined;
  #looking: Promise<void> | undefined;
  #lastRepeat: Step | undefined;
  #recording: Promise<unknown> = Promise.resolve();

  constructor(code: Code, options: StartOptions) {
    [this.#code, this.#options] = [code, options];
    this.signal = AbortSignal.any([options.run.signal, this.#lack.signal]);
    runSecrets.addVariables(options.cluster.workstation.environment);
  }

  /** The steps that have not ended, oldest first. */
  get running(): readonly Step[] {
    return [...this.#pending.keys()].filter(({ endMs }) => endMs === undefined);
  }

  /** Names a step by about the first 60 characters of its command. */
  nameOf(command: string): string {
    const line = redact(command.replaceAll(/\s*\\\n\s*/g, " ")).replaceAll(/\s+/g, " ");
    // Cuts neither a word nor the brackets that stand for a secret.
    return line.trim().replace(/^(.{60}(?:[\w :]*\])?\S*).*/, "$1");
  }

  begin(start: StepStart): Step {
    runSecrets.addFrom(start.command ?? "");
    const { isSecondStart, part, recorder, run, runbook } = this.#options;
    const [number, key] = [++this.#started, `${start.file} ${start.line} ${start.node}`];
    const isRepeat = (this.#repeats.set(key, (this.#repeats.get(key) ?? 0) + 1).get(key) ?? 0) > MAX_REPEATS;
    // What runs side by side cannot be interrupted in between.
    const isAlone = this.running.every((other) => other.start.unit === "");
    if (!this.#units.has(start.unit)) this.#units.set(start.unit, isAlone ? ++this.#lastUnit : this.#lastUnit);
    const unit = this.#units.get(start.unit) ?? 0;
    this.isInterrupted ||= isInterruptedAt(unit, this.#options);
    if (this.isInterrupted) return { start, startMs: 0, tail: "", write: () => {}, end: () => {}, drop: () => {} };
    const name = `${isSecondStart ? "again" : part}-${String(number).padStart(3, "0")}-line-${start.line}.txt`;
    const place = { file: start.file ?? this.#code.file, line: start.line, node: start.node };
    if (!isRepeat && start.unit !== "") runbook.onStepStart?.({ ...place, id: redact(start.id) });
    let output: Promise<StepOutput> | undefined;
    const keep = (chunk: Uint8Array): unknown =>
      (output ??= openStepOutput(join(run.evidenceDir, "steps", name), runSecrets)).then((to) => to.write(chunk));
    const record = (status: Ending["status"], isFailure: boolean): void => {
      this.#pending.delete(step);
      // A tail that was cut may begin inside a secret.
      if (isRepeat && step.tail.length < TAIL_CHARACTERS) keep(Buffer.from(step.tail, "latin1"));
      const { command, file = this.#code.file, id, line, node } = step.start;
      const [startMs, endMs, exitCode] = [step.startMs, step.endMs ?? run.clock.nowMs(), step.exitCode ?? null];
      const role = this.#code.on ?? this.#options.bindings.find((binding) => binding.node === node)?.role ?? node;
      this.count++;
      this.#recording = this.#recording.then(async () => {
        const { bytes = 0, error, redactions = 0, tail = "" } = (await (await output)?.close()) ?? {};
        recorder.record({
          ...{ kind: "step", atMs: run.clock.nowMs(), part, number, unit, line, node, role, startMs, endMs },
          ...{ id: redact(id), status, exitCode, mutates: true, onlyIf: null },
          ...(command !== undefined && { command: redact(command) }),
          ...(file !== runbook.file && { file }),
          ...(part === "preparation" && { backup: true }),
          ...(isSecondStart && { again: true }),
          ...(!isFailure && exitCode !== 0 && { expect: "handled" }),
          ...{ outputTail: tail, outputBytes: bytes, redactions },
          outputFile: error === null ? posix.join(basename(run.evidenceDir), "steps", name) : null,
        });
      });
    };
    const step: Step = {
      start,
      startMs: run.clock.nowMs(),
      tail: "",
      write: (chunk) => {
        step.tail = (step.tail + Buffer.from(chunk).toString("latin1")).slice(-TAIL_CHARACTERS);
        if (!isRepeat && chunk.length > 0) keep(Buffer.from(chunk));
      },
      end: (exitCode, isHandled = false) => {
        Object.assign(step, { exitCode, endMs: run.clock.nowMs() });
        this.#checkOutput(step, LACKING);
        if (exitCode !== 0 && !isHandled) return;
        if (!isRepeat) return record("ran", false);
        this.#lastRepeat?.drop();
        this.#lastRepeat = step;
      },
      drop: () => void (this.#pending.delete(step) && output?.then(async (to) => to.close())),
    };
    this.#pending.set(step, record);
    this.#newStep = step;
    return step;
  }

  /** Call this while the code waits at its gate (gate.ts). @returns whether it may go on. */
  async reach(): Promise<boolean> {
    const [{ interruption, isSecondStart, run }, step, { isInterrupted }] = [this.#options, this.#newStep, this];
    this.#newStep = undefined;
    // The same task on a further host needs no search of its own.
    const isFirstHost = this.running.filter(({ start }) => start.line === step?.start.line).length === 1;
    if (isInterrupted) this.#looking ??= interruption?.look();
    else if (isSecondStart && isFirstHost) this.#looking = interruption?.look();
    await this.#looking;
    if (step !== undefined) step.startMs = run.clock.nowMs();
    return !isInterrupted;
  }

  /** Ends the run as broken, since the runbook is not to blame for what the drill lacks. */
  lacks({ file = this.#code.file, line, node }: StepStart, what: string): void {
    const message = `${file}:${line} needs what the drill does not give it on ${node}: ${what}.${what.includes("resolve host") ? ' Map the name in "hosts".' : ""} See docs/how-to/drill-a-script.md`;
    this.#lack.abort(new DrillError("environment", "runbook", redact(message)));
  }

  /** Records the remaining steps. @throws DrillError `environment` if the drill lacks something; the abort reason. */
  async close(ending: Ending | null): Promise<void> {
    for (const step of ending?.failed ?? []) {
      step.exitCode ??= ending?.exitCode ?? null;
      this.#checkOutput(step, LACKING);
      // What a second start misses, the first may have moved.
      if (!this.#options.isSecondStart) this.#checkOutput(step, LACKING_AT_FAILURE);
    }
    for (const [step, record] of this.#options.run.signal.aborted ? [] : this.#pending) {
      const isFailure = ending !== null && ending.failed.includes(step) && !this.signal.aborted;
      if (!isFailure && step.endMs === undefined && step.start.command === undefined) continue;
      record(typeof step.exitCode === "number" ? "ran" : isFailure ? ending.status : "session-ended", isFailure);
    }
    await this.#recording;
    this.signal.throwIfAborted();
  }

  #checkOutput({ start, tail }: Step, pattern: RegExp): void {
    // A member's certificate has only the names that its platform knows.
    const alias = Object.keys(this.#code.hosts ?? {}).find((host) => tail.includes(`, not ${host}`));

    if (pattern.test(tail)) {
      const [what = "something whose name is a secret"] =
        pattern.exec(redact(Buffer.from(tail, "latin1").toString())) ?? [];
      this.lacks(start, what);
    } else if (alias !== undefined) {
      this.lacks(start, `a certificate for ${alias}`);
    }
  }
}
