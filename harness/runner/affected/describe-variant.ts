/** Describes a drill and its plan as data, for the comparison of two versions. */
import type { DescribedCommand, DescribedVariant } from "../../analysis/compare/index.ts";
import { runSecrets } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import {
  blocksOf,
  buildPlan,
  entryAt,
  pageOf,
  SAME_SHELL,
  unskippedBlocks,
  type Block,
  type PlannedCommand,
  type RunbookSource,
} from "../../runbook/index.ts";
import type { Flattener } from "./flatten.ts";

/** @param source undefined unless the runbook is Markdown. */
export function describeVariant(
  drill: Drill,
  source: RunbookSource | undefined,
  flattener: Flattener,
): DescribedVariant {
  const { platform, ...options } = drill;
  const { code, expected, fault, objectives } = drill;
  const { before = [], promises = {}, reviewed: _reviewed, runbook, steps = [], ...plan } = source?.plan ?? {};

  // These promises replace the drill's own values.
  const { deletes = drill.mayDelete, rpo = objectives.rpo, rto = objectives.rto, ...otherPromises } = promises;

  const fields = flattener.fieldsOf({
    ...options,
    cluster: platform,
    // `on` has fitted the fault to the platform, and leads to the call that made it.
    fault: fault.on ?? fault,
    // A function is the runbook itself, and the corrected runbook is a variant of its own.
    code: code?.run === undefined ? code : undefined,
    expected: { ...expected, corrected: undefined },
    objectives: { ...objectives, rto, rpo },
    mayDelete: deletes,
    // A new address is how you edit a runbook that is on the web.
    "plan.runbook": typeof runbook === "object" ? "on the web" : runbook,
    ...withPrefix("plan.", plan),
    ...withPrefix("plan.promises.", otherPromises),
  });
  if (source === undefined) return { fields, commands: [], entries: [], texts: [], skippedTexts: [] };

  runSecrets.addFrom(source.text);
  const blocks = blocksOf(source.text, source.file);
  const parts = blocks.flatMap((block) => [
    block,
    ...block.commands,
    ...block.comments,
    ...block.output,
    ...(block.rootPrompt?.content.commands ?? []),
  ]);

  const { plannedCommands } = buildPlan(source);
  const commands = plannedCommands.map((planned) => describeCommand(planned, source, blocks, flattener));
  const drilled = new Set(unskippedBlocks(source));
  const skippedTexts = pageOf(source).flatMap((block) =>
    drilled.has(block) ? [] : block.commands.map(({ text }) => text),
  );
  return { fields, commands, entries: { before, steps }, texts: parts.map(({ text }) => text), skippedTexts };
}

/** Leaves out empty records and lists, which mean nothing in a plan. */
function withPrefix(prefix: string, record: object): object {
  const entries = Object.entries(record).filter(
    ([, value]) => typeof value !== "object" || Object.keys(value).length > 0,
  );
  return Object.fromEntries(entries.map(([name, value]) => [prefix + name, value]));
}

function describeCommand(
  { block, command, commandPath, entry, line, on, part, path, shells, written }: PlannedCommand,
  { plan }: RunbookSource,
  blocks: readonly Block[],
  flattener: Flattener,
): DescribedCommand {
  const { block: blockQuote, command: _commandQuote, text: proseQuote, ...options } = entry;
  const paragraph = blocks.find((candidate) => candidate.kind === "text" && candidate.line === block);
  const kindInRunbook = paragraph === undefined ? "code" : "prose";

  // After `ssh n2`, a command that stays in that shell runs on n2, although its entry's machine is n1.
  const writtenOn = entryAt(plan, commandPath ?? path).on ?? entryAt(plan, path).on;
  const isInSameShell = shells.length > 0 || writtenOn === SAME_SHELL;
  const machines = isInSameShell ? `${on} (${SAME_SHELL})` : on;

  return {
    kind: written === undefined ? "own" : kindInRunbook,
    text: (paragraph ?? written)?.text ?? command,
    line: written === undefined ? 0 : line,
    entryPath: path.join("."),
    quote: blockQuote ?? proseQuote ?? "",
    hasOwnEntry: commandPath !== undefined,
    isBeforeFault: part === "preparation",
    options: flattener.fieldsOf({ ...options, on: machines ?? undefined }),
  };
}
