/** Turns a shell's traces into steps: one for each line that runs. */
import { basename } from "node:path";
import { TAIL_CHARACTERS } from "../step-output.ts";
import type { Code } from "./code.ts";
import { linesOf, scriptLines, topLevelOf, type Lines } from "./outline.ts";
import type { Trace } from "./script-tracer.ts";
import type { Step, StepLog } from "./step-log.ts";
import { fileOf, pathOnMachine } from "./terminal.ts";

export class ScriptSteps {
  /** The step that runs now. Until the first trace, it stands for the whole script. */
  current: Step;

  readonly #code: Code;
  readonly #log: StepLog;
  readonly #lines: readonly Lines[];
  readonly #topLevel: readonly Lines[];
  #isTraced = false;
  #isExiting = false;
  #lastOutput = "";
  #subshellDepth = 0;
  /** The command of the current step. It may come from `eval` or a sourced file, so it is never recorded. */
  #command = "";

  constructor(code: Code, log: StepLog, node: string) {
    this.#code = code;
    this.#log = log;
    this.#lines = scriptLines(code.text);
    this.#topLevel = topLevelOf(code).map((statement) => linesOf(code.text, statement));
    this.current = log.begin({ id: basename(code.path), line: 1, node, unit: "" });
  }

  /** @returns the step, if it now reads a reply. */
  onTrace(trace: Trace): Step | undefined {
    this.#isExiting = /^exit\b/.test(trace.command);

    const file = fileOf(this.#code, trace.source);
    if (file !== undefined && !this.#isSubstitution(trace)) this.#moveTo(file, trace);

    return trace.readsTerminal && waitsForReply(trace.command) ? this.current : undefined;
  }

  /** Completes the step at which the script has failed, and returns it. */
  fail(): Step {
    const step = this.current;

    // The reason for an `exit` is what the script printed last. A tail that was cut may begin inside a secret.
    if (this.#isExiting && step.tail === "" && this.#lastOutput.length < TAIL_CHARACTERS) {
      step.write(Buffer.from(this.#lastOutput, "latin1"));
    }

    const path = RegExp.escape(pathOnMachine(this.#code));
    const errorLine = new RegExp(`${path}: (?:line )?(\\d+): [Ss]yntax error`).exec(step.tail)?.[1];
    if (errorLine !== undefined) {
      const { node, unit } = step.start;
      step.start = { id: "Syntax error", line: Number(errorLine), node, unit };
    }
    return step;
  }

  /** What runs in `$(...)` belongs to the command around it, which runs afterwards without another trap. */
  #isSubstitution({ callers, line, subshellDepth }: Trace): boolean {
    const firstLine = this.current.start.line;
    const endLine = firstLine + this.#command.split("\n").length;
    const isInside = [line, ...callers].some((number) => number >= firstLine && number < endLine);

    return subshellDepth > this.#subshellDepth && isInside && /[$<>]\(|`/.test(this.#command);
  }

  /** Begins a new step, unless the command is on the line of the current one. */
  #moveTo(file: string, trace: Trace): void {
    const written = this.#writtenCommand(file, trace.line);
    const line = Math.max(1, written?.line ?? trace.line);
    const { start } = this.current;
    if (this.#isTraced && file === start.file && line === start.line) return;

    this.#endCurrent(trace.lastExitCode);
    this.#isTraced = true;
    this.#subshellDepth = trace.subshellDepth;
    this.#command = written?.text ?? trace.command;

    const command = written?.text ?? this.#writtenLine(file, line);
    const excerpt = command === undefined ? "A command" : this.#log.nameOf(command);
    const outermostLine = trace.callers.at(-1) ?? trace.line;
    const unit = String(this.#topLevel.findLastIndex((statement) => statement.line <= outermostLine));
    this.current = this.#log.begin({
      id: excerpt + describeCaller(trace),
      line,
      file,
      command,
      node: start.node,
      unit,
    });
  }

  #endCurrent(exitCode: number): void {
    if (this.#isTraced) {
      this.current.end(exitCode, true);
    } else {
      this.current.drop();
    }

    if (this.current.tail !== "") this.#lastOutput = this.current.tail;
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
