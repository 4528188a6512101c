/** Checks each command against the known mistakes, and returns a note for each match. */
import { unique, type Diagnostic } from "../../core/index.ts";
import { MISTAKES, type DrillFacts, type WrittenCommand } from "../../analysis/explain/index.ts";
import { callsIn, commandLinesOf } from "../commands/list-calls.ts";
import { hasUnknownRestoreArguments, usesSnapshot } from "../commands/snapshots.ts";
import type { Command } from "../commands/split.ts";
import type { Block } from "../markdown/blocks.ts";
import type { PlannedCommand } from "../plan/planned-command.ts";
import { runsUnknownProgram } from "./known-programs.ts";

export function noteMistakes(
  blocks: readonly Block[],
  file: string,
  plannedCommands: readonly PlannedCommand[],
  drill: DrillFacts | undefined,
): readonly Diagnostic[] {
  const plannedByBlock = Map.groupBy(plannedCommands, ({ block }) => block);
  const commands = blocks.flatMap((codeBlock, blockIndex) =>
    codeBlock.commands.flatMap(unfold).map((command) => ({
      ...command,
      codeBlock,
      blockIndex,
      headings: codeBlock.headings,
      part: plannedByBlock.get(codeBlock.line)?.find(({ how }) => how !== "skipped")?.part,
      savesSnapshot: usesSnapshot("save", command.text),
      restoresSnapshot: usesSnapshot("restore", command.text),
      hasUnknownEffects: runsUnknownProgram(command),
    })),
  );

  const script = joinTexts(commands);
  const page = joinTexts(blocks);

  return commands.flatMap(({ blockIndex, comment, line, codeBlock, ...own }, index) => {
    if (hasUnknownRestoreArguments(own.text)) return [];

    const later = commands.slice(index + 1);
    const earlier = commands.slice(0, index);
    const textAbove = blocks[blockIndex - 1]?.text ?? "";
    const leadIns = [...codeBlock.items, textAbove, comment, ...codeBlock.headings];
    const plannedMachines = unique(plannedByBlock.get(codeBlock.line)?.flatMap(({ on }) => on ?? []) ?? []);

    const command: WrittenCommand = {
      ...own,
      drill,
      earlier,
      later,
      before: script.before(index),
      after: script.after(index),
      leadIn: leadIns.join(" "),
      machines: plannedMachines.join(", "),
      laterText: page.after(blockIndex),
    };

    return MISTAKES.flatMap((mistake): Diagnostic[] => {
      const note = mistake.note?.(command);
      if (note === undefined) return [];

      return [{ ...note, rule: mistake.id, file, line, fix: `${note.fix} See ${mistake.source}` }];
    });
  });
}

/** Splits a command such as `ssh n1 <<EOF` into itself and the commands of its here-document. */
function unfold(command: Command): readonly Command[] {
  const calls = callsIn(command);
  const [outer, ...inner] = calls;
  const runsAllOthers = outer?.node.type === "Command" && inner.every(({ parents }) => parents.includes(outer.node));
  if (!runsAllOthers || calls.some(({ data }) => data !== "")) return [command];

  const lines = commandLinesOf(command, calls);
  return lines.length > 1 ? lines.map((line) => ({ ...command, ...line })) : [command];
}

/** The texts of the parts before or after the one at an index, each on its own line. */
interface JoinedTexts {
  readonly before: (index: number) => string;
  readonly after: (index: number) => string;
}

/** Joins the parts only once. A slice of a string copies nothing, so a long runbook stays quick. */
function joinTexts(parts: readonly { readonly text: string }[]): JoinedTexts {
  const whole = parts.map(({ text }) => text).join("\n");
  const starts = [0];
  for (const { text } of parts) starts.push((starts.at(-1) ?? 0) + text.length + 1);

  return {
    before: (index) => whole.slice(0, Math.max((starts[index] ?? 0) - 1, 0)),
    after: (index) => whole.slice(starts[index + 1]),
  };
}
