/** Explains why a page has no commands, if its author has not marked any as code. */
import type { Diagnostic } from "../../core/index.ts";
import { startsWithProgram } from "../commands/lines.ts";
import type { Block } from "../markdown/blocks.ts";
import type { RunbookSource } from "../plan/plan-file.ts";
import type { PlannedCommand } from "../plan/planned-command.ts";

const FIX =
  'Put each command between two lines of "```". To leave the page as it is, add { text: WORDS, on: MACHINE, run: COMMAND } for each step under "steps" in the plan.';

/** Returns a note for a page without code blocks, unless its plan already runs steps that are written as prose. */
export function hintAtMissingFences(
  { file, text }: Pick<RunbookSource, "file" | "text">,
  blocks: readonly Block[],
  plannedCommands: readonly PlannedCommand[],
): readonly Diagnostic[] {
  const hasCode = blocks.some(({ kind }) => kind === "code");
  if (hasCode || plannedCommands.some(({ part }) => part === "recovery")) return [];

  const commandIndex = text.split("\n").findIndex((line) => startsWithProgram(line.trim()));
  const message =
    commandIndex === -1
      ? "The page has no code blocks, so Drillbook finds no commands in it."
      : "This line looks like a command, but the page has no code blocks, so Drillbook reads it as prose.";
  return [{ file, line: Math.max(commandIndex + 1, 1), rule: "no-code-blocks", severity: "note", message, fix: FIX }];
}
