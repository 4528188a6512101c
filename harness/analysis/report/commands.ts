/** Compares what the runbook says with what a step has executed. */
import { isAddedByPlan, type StepEntry } from "../../ledger/index.ts";

/** Both texts come from the ledger, so they have passed its filter. */
interface StepCommands {
  /** The runbook's text. Undefined for a step that Drillbook or the plan adds, and for a line of a sourced file. */
  readonly written: string | undefined;
  /** Undefined if it equals `written`, or if the step did not run. */
  readonly executed: string | undefined;
  /** Whether literal text was replaced. Filling in a placeholder or a mapped host is not an adaptation. */
  readonly isAdapted: boolean;
  /** Whether the step takes or copies Drillbook's own snapshot. Ledgers of 0.6.0 and earlier do not say. */
  readonly isOwn: boolean;
}

/** In older ledgers, a step's line is the fence that opens its block. */
const CONTINUED_LINE = /(?:\\|\||&&)$|^\s*```\w/;

/** Returns a step's command as it is written, and as it ran. */
export function commandsOf(step: StepEntry): StepCommands {
  const { command, isOwn = false, replaced = false } = step;
  if (isAddedByPlan(step)) return { written: undefined, executed: command, isAdapted: false, isOwn };

  // Code records its commands as written, because its variables may hold secrets.
  const written = step.written ?? command;
  return { written, executed: command === written ? undefined : command, isAdapted: replaced, isOwn };
}

/** The command that begins at the first line, with its continuation lines, and without its indentation. */
export function firstCommandOf(lines: readonly string[]): readonly string[] {
  const lastIndex = lines.findIndex((line) => !CONTINUED_LINE.test(line));
  const command = lastIndex < 0 ? lines : lines.slice(0, lastIndex + 1);

  const indentation = /^\s*/.exec(command[0] ?? "")?.[0] ?? "";
  return command.map((line) => (line.startsWith(indentation) ? line.slice(indentation.length) : line));
}
