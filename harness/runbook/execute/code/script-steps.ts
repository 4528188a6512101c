/** Turns a shell's traces into steps: one for each line that runs. */
import { basename, posix } from "node:path";
import { tryOr } from "../../../core/index.ts";
import type { MachineDriver } from "../../../sandbox/machine/index.ts";
import { isAlive, POLL_JOBS_EVERY_MS } from "../background-jobs.ts";
import type { NamedMachine } from "../execute-options.ts";
import { TAIL_CHARACTERS } from "../step-output.ts";
import type { Code } from "../../code/code.ts";
import { exitGuardOf } from "./exit-guard.ts";
import { linesOf, scriptLines, topLevelOf, type Lines } from "../../code/outline.ts";
import { backgroundStatementsOf, isForSh, type Trace } from "./script-tracer.ts";
import { replayOf, type Step, type StepLog, type Stream } from "./step-log.ts";
import { fileOf, folderOf, pathOnMachine } from "./terminal.ts";

/** The script itself or one of its background jobs, with the subshells that it waits for. */
interface Lane {
  /** The statement that made it a job. */
  readonly statement?: Lines;
  /** The step that runs now. */
  step?: Step | undefined;
  /** The command of that step. It may come from `eval` or a sourced file, so it is never recorded. */
  command: string;
  subshellDepth: number;
}

export interface ScriptMachine extends NamedMachine {
  /** The name or role by which the drill has chosen it. */
  readonly role: string;
}

export class ScriptSteps implements Disposable {
  readonly #code: Code;
  readonly #log: StepLog;
  readonly #machine: MachineDriver;
  readonly #lines: readonly Lines[];
  readonly #topLevel: readonly Lines[];
  /** By file: the script, and those that it has sourced so far. */
  readonly #backgroundStatements = new Map<string | undefined, readonly Lines[]>();
  /** Stands for the whole script until the first trace. */
  readonly #wholeScript: Step;
  readonly #main: Lane = { command: "", subshellDepth: 0 };
  readonly #laneByPid = new Map<number, Lane>();
  readonly #runningJobs = new Map<number, Lane>();
  /** Each value that `$!` has had. */
  readonly #launchedPids = new Set([0]);
  readonly #poll = setInterval(() => this.#endFinishedJobs(), POLL_JOBS_EVERY_MS);
  #lastLane = this.#main;
  #isExiting = false;
  #lastOutput: Pick<Step, "stderrTail" | "tail"> = { stderrTail: "", tail: "" };

  constructor(code: Code, log: StepLog, { machine, name: node, role }: ScriptMachine) {
    this.#code = code;
    this.#log = log;
    this.#machine = machine;
    this.#lines = scriptLines(code.text);
    this.#topLevel = topLevelOf(code).map((statement) => linesOf(code.text, statement));
    this.#backgroundStatements.set(code.file, backgroundStatementsOf(code.text));
    this.#wholeScript = log.begin({ id: basename(code.path), line: 1, node, role, unit: "" });
  }

  /** @returns the step, if it now reads a reply. */
  onTrace(trace: Trace): Step | undefined {
    const file = fileOf(this.#code, trace.source);
    if (file !== undefined && !this.#backgroundStatements.has(file)) this.#readSourcedFile(file, trace.source);

    const lane = this.#laneByPid.get(trace.pid) ?? this.#laneOfNewProcess(trace);
    if (lane === undefined) return undefined;

    this.#laneByPid.set(trace.pid, lane);
    this.#lastLane = lane;
    if (lane === this.#main) this.#isExiting = /^exit\b/.test(trace.command);

    if (file !== undefined && !isSubstitution(lane, trace)) {
      this.#handOverToJob(lane, trace.lastJobPid);
      this.#endFinishedJobs(lane);
      this.#moveTo(lane, file, trace);
    }

    const step = lane.step ?? this.#wholeScript;
    if (trace.command.split(" ", 1)[0] === "wait") step.start = { ...step.start, awaitsJobs: true };
    return trace.readsTerminal && waitsForReply(trace.command) ? step : undefined;
  }

  /** All jobs share the terminal, so output goes to the step that was traced last. */
  write(chunk: Uint8Array, stream: Stream): void {
    (this.#lastLane.step ?? this.#main.step ?? this.#wholeScript).write(chunk, stream);
  }

  succeed(): void {
    (this.#main.step ?? this.#wholeScript).end(0);
  }

  /** Completes the step at which the script has failed, and returns it. */
  fail(exitCode: number | null): Step {
    const step = this.#main.step ?? this.#wholeScript;
    step.exitCode ??= exitCode;

    // The reason for an `exit` is what the script printed last. A tail that was cut may begin inside a secret.
    if (this.#isExiting && step.tail === "" && this.#lastOutput.tail.length < TAIL_CHARACTERS) {
      const { stream, text } = replayOf(this.#lastOutput, this.#log);
      step.write(Buffer.from(text, "latin1"), stream);
    }

    if (this.#isExiting) this.#noteExitGuard(step);

    const path = RegExp.escape(pathOnMachine(this.#code));
    const errorLine = new RegExp(`${path}: (?:line )?(\\d+): [Ss]yntax error`).exec(step.tail)?.[1];
    if (errorLine !== undefined) {
      const { node, role, unit } = step.start;
      step.start = { id: "Syntax error", line: Number(errorLine), node, role, unit };
    }
    return step;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#poll);
    for (const job of this.#runningJobs.values()) this.#endStep(job, null);
  }

  #noteExitGuard(step: Step): void {
    const { callers = [], file, line } = step.start;
    const exitGuard = exitGuardOf(this.#code.text, file === this.#code.file ? [line, ...callers] : callers);
    if (exitGuard !== undefined) step.start = { ...step.start, exitGuard };
  }

  #readSourcedFile(file: string, source: string): void {
    const text = tryOr(() => this.#machine.disk.readText(posix.resolve(folderOf(this.#code), source)), "");
    this.#backgroundStatements.set(file, backgroundStatementsOf(text));
  }

  /** Undefined for a process substitution that outlasts its line, as in `exec > >(tee log)`. */
  #laneOfNewProcess({ callers, line, pid, previousPid, source, subshellDepth }: Trace): Lane | undefined {
    if (previousPid === 0 && subshellDepth === 0) return this.#main;

    const parent = this.#laneByPid.get(previousPid) ?? this.#main;
    const [ofCaller] = callers.flatMap((caller) => this.#backgroundStatementAt(this.#code.file, caller) ?? []);
    const innermost = this.#backgroundStatementAt(fileOf(this.#code, source), line) ?? ofCaller;
    // sh has no call stack. There, the parent is still at the line that has started the job.
    const statement = innermost ?? this.#backgroundStatementOf(parent);
    if (statement === undefined || statement === parent.statement) {
      return this.#launchedPids.has(pid) ? undefined : parent;
    }

    const job = { statement, command: "", subshellDepth };
    this.#runningJobs.set(pid, job);
    return job;
  }

  /** The shell reports `command &` before it forks. That step goes on as long as the job does. */
  #handOverToJob(lane: Lane, pid: number): void {
    const isNew = !this.#launchedPids.has(pid) && !this.#laneByPid.has(pid);
    this.#launchedPids.add(pid);

    if (!isNew || lane.step === undefined) return;

    // sh does not trace a sourced file. But it has no process substitution either, so only a job changes its `$!`.
    const call = isForSh(this.#code) ? this.#writtenCommand(this.#code.file, lane.step.start.line) : undefined;
    const statement = this.#backgroundStatementOf(lane) ?? call;
    if (statement === undefined || statement === lane.statement) return;

    const job = { ...lane, statement, command: "" };
    lane.step = undefined;
    this.#laneByPid.set(pid, job);
    this.#runningJobs.set(pid, job);
  }

  #backgroundStatementOf({ step }: Lane): Lines | undefined {
    return step && this.#backgroundStatementAt(step.start.file, step.start.line);
  }

  #backgroundStatementAt(file: string | undefined, line: number): Lines | undefined {
    return this.#backgroundStatements
      .get(file)
      ?.findLast((statement) => statement.line <= line && line <= statement.lastLine);
  }

  #endFinishedJobs(tracedLane?: Lane): void {
    for (const [pid, job] of this.#runningJobs) {
      if (job === tracedLane || isAlive(this.#machine, pid)) continue;

      this.#endStep(job, null);
      this.#runningJobs.delete(pid);
    }
  }

  /** Begins a new step, unless the command is on the line of the current one. */
  #moveTo(lane: Lane, file: string, trace: Trace): void {
    const written = this.#writtenCommand(file, trace.line);
    const line = Math.max(1, written?.line ?? trace.line);
    if (file === lane.step?.start.file && line === lane.step.start.line) return;

    if (lane === this.#main) this.#wholeScript.drop();
    this.#endStep(lane, trace.lastExitCode);
    lane.subshellDepth = trace.subshellDepth;
    lane.command = written?.text ?? trace.command;

    const command = written?.text ?? this.#writtenLine(file, line);
    const excerpt = command === undefined ? "A command" : this.#log.nameOf(command);
    const outermostLine = trace.callers.at(-1) ?? trace.line;
    const statementIndex = this.#topLevel.findLastIndex((statement) => statement.line <= outermostLine);
    const { node, role } = this.#wholeScript.start;
    lane.step = this.#log.begin({
      id: excerpt + describeCaller(trace),
      line,
      callers: trace.callers,
      file,
      command,
      node,
      role,
      unit: `${node} ${statementIndex}`,
    });
  }

  #endStep(lane: Lane, exitCode: number | null): void {
    const { step } = lane;
    if (step === undefined) return;

    lane.step = undefined;
    step.end(exitCode, true);
    if (step.tail !== "") this.#lastOutput = step;
  }

  #writtenCommand(file: string, line: number): Lines | undefined {
    if (file !== this.#code.file) return undefined;
    return this.#lines.find((command) => command.line <= line && line <= command.lastLine);
  }

  /** A line of the script itself. A sourced file often holds credentials, so its lines are not shown. */
  #writtenLine(file: string, line: number): string | undefined {
    if (file !== this.#code.file) return undefined;
    return this.#code.text.split("\n")[line - 1]?.trim() || undefined;
  }
}

/** What runs in `$(...)` belongs to the command around it, which runs afterwards without another trap. */
function isSubstitution(lane: Lane, { callers, line, subshellDepth }: Trace): boolean {
  if (lane.step === undefined) return false;

  const firstLine = lane.step.start.line;
  const endLine = firstLine + lane.command.split("\n").length;
  const isInside = [line, ...callers].some((number) => number >= firstLine && number < endLine);

  return subshellDepth > lane.subshellDepth && isInside && /[$<>]\(|`/.test(lane.command);
}

function describeCaller({ callers, functionName }: Trace): string {
  const isInFunction = functionName !== "" && functionName !== "source" && callers.length > 0;
  return isInFunction ? ` (in ${functionName}, from line ${callers[0]})` : "";
}

/** Whether the command reads from the terminal without a timeout. A trace may cut it, so it cannot be parsed. */
function waitsForReply(command: string): boolean {
  const args = /^(?:\w+=\S* )*(?:read|select)\b(.*)/.exec(command)?.[1];
  if (args === undefined) return false;

  const isRedirected = /<(?! ?\/dev\/tty)/.test(args);
  const hasTimeoutOrDescriptor = / -\w*[tu]/.test(args);
  return !isRedirected && !hasTimeoutOrDescriptor;
}
