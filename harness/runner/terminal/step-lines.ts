/** Turns the ledger's steps, one for each command and machine, into the lines that a terminal shows. */
import { basename } from "node:path";
import { formatMs } from "../../core/index.ts";
import { hasExitedWithError, hasSucceeded, isAddedByPlan, type StepEntry } from "../../ledger/index.ts";
import { truncate } from "./terminal.ts";

const MAX_COMMAND_CHARACTERS = 100;

/** Names a machine as the user knows it. */
export type LabelOf = (node: string) => string;

type Commands = [StepEntry, ...StepEntry[]];

/**
 * Prints one line for each step as its author counts them: a heading or numbered item, a top-level command of a script,
 * a task, or a `step()`. Its commands follow if it has failed.
 */
export class StepLines {
  readonly #print: (line: string) => void;
  readonly #isVerbose: boolean;
  readonly #labelOf: LabelOf;
  /** Several are open only while they run side by side. */
  readonly #openSteps = new Map<string | number, Commands>();
  readonly #printedUnits = new Set<string | number>();

  constructor(print: (line: string) => void, isVerbose: boolean, labelOf: LabelOf) {
    this.#print = print;
    this.#isVerbose = isVerbose;
    this.#labelOf = labelOf;
  }

  /** In Markdown, a command with another name shows that the step before it is over. */
  noteStart(id: string): void {
    const commands = [...this.#openSteps.values()].flat();
    const isOver = commands.every((command) => keyOf(command) === command.id && command.parallel === undefined);
    if (isOver && !this.#openSteps.has(id)) this.#printOpenSteps();
  }

  add(command: StepEntry): void {
    if (command.startMs === null) return;

    // Code reports a failure that it has handled only at its end.
    const key = keyOf(command);
    if (this.#printedUnits.has(key) && hasSucceeded(command) && !this.#isVerbose) return;

    const commands = this.#openSteps.get(key);
    if (commands !== undefined) {
      commands.push(command);
      return;
    }

    const runsBeside = (other: StepEntry): boolean =>
      other.parallel !== undefined && other.parallel === command.parallel;
    if (!this.#openSteps.values().some((others) => others.some(runsBeside))) this.#printOpenSteps();
    this.#openSteps.set(key, [command]);
  }

  /** Call it when the runbook has ended or paused. */
  flush(): void {
    this.#printOpenSteps();
    this.#printedUnits.clear();
  }

  #printOpenSteps(): void {
    for (const [key, commands] of this.#openSteps) {
      this.#print(stepLine(commands));
      if (typeof key === "number") this.#printedUnits.add(key);

      if (this.#isVerbose || !commands.every(hasSucceeded)) {
        for (const command of commands) this.#print(`  ${commandLine(command, this.#labelOf)}`);
      }
    }
    this.#openSteps.clear();
  }
}

/** Only the steps of code have a `number`. */
function keyOf({ id, number, unit = 0 }: StepEntry): string | number {
  return number === undefined ? id : unit;
}

export function locationOf({ file, line }: Pick<StepEntry, "file" | "line">): string {
  return file === undefined ? `line ${line}` : `${basename(file)}:${line}`;
}

function sourceOf(step: StepEntry): string {
  return isAddedByPlan(step) ? "from the plan" : locationOf(step);
}

function stepLine(commands: Commands): string {
  const [first] = commands;
  const sign = commands.every(hasSucceeded) ? "✓" : "✗";
  const text = `${sign} ${first.id} (${sourceOf(first)})  ${durationOf(commands)}`;

  const tolerated = commands.filter((command) => hasSucceeded(command) && hasExitedWithError(command));
  return tolerated.length === 0 ? text : `${text}, ${tolerated.length} failed and tolerated`;
}

function commandLine(step: StepEntry, labelOf: LabelOf): string {
  const command = truncate((step.command ?? step.id).replaceAll(/\s*\\?\n\s*/g, " "), MAX_COMMAND_CHARACTERS);
  const text = `${sourceOf(step)} on ${labelOf(step.node ?? step.role)}: ${command}  ${durationOf([step])}`;

  if (!hasSucceeded(step)) return `✗ ${text}, ${describeEnding(step)}`;
  return hasExitedWithError(step) ? `✓ ${text}, ${describeEnding(step)} (tolerated)` : `✓ ${text}`;
}

function durationOf(commands: readonly StepEntry[]): string {
  const startMs = Math.min(...commands.map((command) => command.startMs ?? 0));
  const endMs = Math.max(...commands.map((command) => command.endMs ?? 0));
  return formatMs(endMs - startMs);
}

function describeEnding({ exitCode, status }: StepEntry): string {
  if (status === "timed-out") return "timed out";
  if (status === "cancelled") return "cancelled while it waited for a quorum";
  return status === "ran" ? `exit ${exitCode}` : "its shell ended";
}
