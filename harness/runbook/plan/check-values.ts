/** Refuses the `values` that match nothing, because their author expects a command to change. */
import { blocksOf } from "../markdown/markdown.ts";
import { UNANSWERED, type RunbookSource } from "./plan-file.ts";
import { wholeWord } from "./plan.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";

/**
 * A key may match a block that the plan skips, since it has no typo then.
 * @param plannedCommands the commands before values are put in.
 */
export function checkValues(plannedCommands: readonly PlannedCommand[], source: RunbookSource): readonly Question[] {
  const answered = Object.entries(source.plan.values ?? {}).filter(([, value]) => value !== UNANSWERED);
  if (answered.length === 0) return [];

  const codeBlocks = blocksOf(source.text, source.file).filter(({ kind }) => kind === "code");
  const running = plannedCommands.filter(({ how }) => how !== "skipped");
  const script = [
    ...codeBlocks.map(({ text }) => text),
    ...running.flatMap(({ command, entry }) => [command, ...Object.values(entry.with ?? {})]),
  ].join("\n");

  const unmatched = answered.filter(([key]) => {
    const asVariable = new RegExp(String.raw`\$\{?[#!]?${RegExp.escape(key)}\b`);
    const isReadByValue = answered.some(([other, value]) => other !== key && asVariable.test(value));
    return !new RegExp(wholeWord(key)).test(script) && !asVariable.test(script) && !isReadByValue;
  });

  return unmatched.map(([name]) => {
    const word = script.split(/[^\w.-]+/).find((candidate) => candidate.includes(name));
    return ask("value-without-effect", locationIn(source, ["values", name]), { name, word });
  });
}
