/** Applies a plan to its runbook. Anything that the plan does not cover becomes a question for the user. */
import type { Snippet } from "../commands/snippet.ts";
import { shellsAfter } from "../commands/shells.ts";
import type { Command } from "../commands/split.ts";
import { isAddress } from "../markdown/hosts.ts";
import { excerpt, hasQuote, headingOf, isSampleOutput, sentencesOf, type Block } from "../markdown/blocks.ts";
import { WORKSTATION_ROLE } from "../run-env.ts";
import { checkOrder } from "./check-order.ts";
import { locateEntries, quoteIn, type LocatedEntry, type PlacedEntry } from "./locate-entries.ts";
import { UNANSWERED, type Entry, type PlanFile, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { review, type Review } from "./review.ts";
import type { PlannedCommand, WrittenText } from "./planned-command.ts";
import { shortQuote } from "./quotes.ts";
import { checkRootPrompts } from "./root-prompts.ts";
import { checkShiftedAnchors, checkSkippedSections, unskippedBlocks } from "./skipped-text.ts";

/** What a drill will do with a runbook, and what the user must still answer or confirm. */
export interface Plan extends Review {
  readonly plannedCommands: readonly PlannedCommand[];
  readonly questions: readonly Question[];
  /** What may keep it from running, though only a run can tell. */
  readonly warnings: readonly Question[];
  /** The commands that run in the drill's variant, as the checker takes them. */
  readonly snippets: readonly Snippet[];
}

/** As `on`: the machines of the command before, and the shell that it has opened or runs in. */
export const SAME_SHELL = "same shell";

interface Context {
  readonly source: RunbookSource;
  readonly blocks: readonly Block[];
  readonly plannedCommands: PlannedCommand[];
  readonly questions: Question[];
}

/** A plan before its values are put in. */
interface BuiltPlan extends Omit<Plan, "warnings" | "snippets"> {
  readonly entries: readonly LocatedEntry[];
}

/** Lists the plan's commands in the order of its entries. Never throws. */
export function buildPlan(source: RunbookSource): BuiltPlan {
  const blocks = unskippedBlocks(source);
  const context: Context = { source, blocks, plannedCommands: [], questions: checkSkippedSections(source) };

  const entries = locateEntries(context);
  for (const located of entries) planEntry(located, context);

  const placed = entries.filter((located): located is PlacedEntry => located.block !== undefined);
  for (const list of Map.groupBy(placed, ({ path }) => path[0]).values()) {
    context.questions.push(...checkOrder(list, source));
  }
  checkBlocks(placed, context);
  context.questions.push(...checkRootPrompts(placed, source));

  const { questions, ...reviewed } = review(blocks, context.plannedCommands, source);
  const shiftedAnchors = checkShiftedAnchors(source, reviewed.newSections, context.plannedCommands);
  return {
    ...reviewed,
    questions: [...context.questions, ...shiftedAnchors, ...questions],
    entries,
    plannedCommands: context.plannedCommands.map((planned) => withWorkingDirectory(planned, source)),
  };
}

/** Adds the plan's `workingDirectory` to the options of a command that runs on the workstation. */
function withWorkingDirectory(planned: PlannedCommand, { plan }: RunbookSource): PlannedCommand {
  const { workingDirectory } = plan;
  const isOnWorkstation = planned.on?.split(", ").includes(WORKSTATION_ROLE) === true;
  if (workingDirectory === undefined || !isOnWorkstation) return planned;

  return { ...planned, entry: { ...planned.entry, workingDirectory } };
}

/** Asks about each block that has no entry, or that would run without a closing fence. */
function checkBlocks(entries: readonly PlacedEntry[], { blocks, questions, source }: Context): void {
  const entriesByBlock = Map.groupBy(entries, ({ block }) => block);

  for (const block of blocks.filter(({ kind }) => kind === "code")) {
    const { line, text, unclosedAt } = block;
    const ownEntries = entriesByBlock.get(block) ?? [];
    const runsAsWritten = ownEntries.some(({ entry }) => entry.run === undefined && entry.skip === undefined);

    if (unclosedAt !== undefined && runsAsWritten) questions.push(ask("unclosed-fence", locationIn(source, line)));
    if (ownEntries.length > 0) continue;

    const above = entries.findLast((placed) => placed.block.line < line && placed.entry.reason === undefined);
    const after = (above?.parts.at(-1) ?? above)?.path;
    const details = {
      quote: excerpt(text),
      words: shortQuote(block.commands[0]?.text ?? text) || "(empty)",
      entry: after && `${source.planFile}:${source.lineOf(after)}`,
    };
    questions.push(ask("unplanned-block", { ...locationIn(source, line), after }, details));
  }
}

function planEntry(located: LocatedEntry, context: Context): void {
  const { block, entry, path } = located;

  if (block === undefined) {
    // A quote that selects nothing is a question already.
    if (quoteIn(entry) === undefined) planOwnCommand(located, context);
  } else if (entry.text !== undefined) {
    planParagraph(block, located, context);
  } else if (entry.run !== undefined) {
    const command = replacementFor(block, entry.run);
    addPlannedCommand({ block, path, entry, line: block.line, command, written: wholeTextOf(block) }, context);
  } else if (block.commands.length === 0 && entry.skip !== undefined) {
    // It may be a step in another language, such as SQL, so `read` and the verdict must show that it is skipped.
    const written = isSampleOutput(block) ? { text: block.text, lines: [] } : wholeTextOf(block);
    addPlannedCommand({ block, path, entry, line: block.line, command: block.text, written }, context);
  } else if (block.commands.length === 0 && block.rootPrompt?.isPlausible === true && !hasCommentStep(located)) {
    planCommentsOnly(block, located, context);
  } else if (block.commands.length === 0 && located.parts.length === 0) {
    // A `?` is a question already, and its answer is usually to skip the block.
    if (entry.on === UNANSWERED) return;
    context.questions.push(ask("block-without-command", locationIn(context.source, path), { blockLine: block.line }));
  } else {
    planCommands(block, located, context);
  }
}

function hasCommentStep({ parts }: LocatedEntry): boolean {
  return parts.some(({ entry }) => entry.text !== undefined);
}

/** Nothing of such a block runs. Its comments look like commands, so `read` and the verdict show it as skipped. */
function planCommentsOnly(block: Block, located: LocatedEntry, context: Context): void {
  const { entry, path } = located;
  // Until the user has answered, an entry below the block's may be meant for a command after root's prompt.
  if (entry.rootPrompt === false) pairWithCommands(block, located, context);

  const skipped = { ...entry, skip: "the block has only comments" };
  const written = wholeTextOf(block);
  addPlannedCommand({ block, path, entry: skipped, line: block.line, command: block.text, written }, context);
}

function wholeTextOf({ commands, line, text }: Block): WrittenText {
  return { text, lines: commands.length === 0 ? [line] : commands.map((command) => command.line) };
}

/** A block of settings or SQL is the command's input, so that it follows the runbook. */
function replacementFor({ commands, text }: Block, run: string): string {
  return commands.length > 0 || run === UNANSWERED ? run : `{ ${run}\n} <<'END_OF_BLOCK'\n${text}\nEND_OF_BLOCK`;
}

function planCommands(block: Block, located: LocatedEntry, context: Context): void {
  const overrides = pairWithCommands(block, located, context);
  const quotedLines = [...block.output, ...block.comments].filter((line) => overrides.has(line));
  const commands = [...block.commands, ...quotedLines].sort((a, b) => a.line - b.line);
  const lastCommand = commands.findLast((command) => !block.comments.includes(command));

  // These fields are about the block's last command.
  const { expect: _expect, namesCluster: _namesCluster, saveOutput: _saveOutput, ...sharedFields } = located.entry;
  let { on } = located.entry;

  for (const command of commands) {
    const override = overrides.get(command);
    const blockFields = command === (lastCommand ?? commands.at(-1)) ? located.entry : sharedFields;
    const entry: Entry = { ...blockFields, on, ...override?.entry };
    // Until the user answers, the command is checked as it is written. That tells why it cannot stay.
    if (entry.run === UNANSWERED && !isCommentStep(entry)) delete entry.run;

    const location = { block, line: command.line, path: located.path, commandPath: override?.path };
    const written = { text: command.text, lines: [command.line] };
    addPlannedCommand({ ...location, entry, written, command: entry.run ?? command.text }, context);

    // A command's `on` holds for the rest of its block.
    if (!isCommentStep(entry)) on = entry.skip === undefined ? SAME_SHELL : entry.on;
  }
}

/** Whether the merged entry is for a step that a comment in a code block describes. */
function isCommentStep({ block, text }: Entry): boolean {
  return block !== undefined && text !== undefined;
}

/** Finds the line that each entry below the block's quotes. Entries with the same quote take its lines in order. */
function pairWithCommands(
  block: Block,
  located: LocatedEntry,
  { questions, source }: Context,
): ReadonlyMap<Command, LocatedEntry> {
  const overrides = new Map<Command, LocatedEntry>();

  for (const entries of Map.groupBy(located.parts, ({ entry }) =>
    JSON.stringify([entry.command, entry.text]),
  ).values()) {
    const { entry, path } = entries[0] ?? located;
    const quote = quoteIn(entry) ?? "";
    const hits =
      entry.text === undefined
        ? commandsWithQuote(block, quote)
        : block.comments.filter(({ text }) => hasQuote(text, quote));

    if (hits.length !== entries.length || hits.some((hit) => overrides.has(hit))) {
      questions.push(
        ask("ambiguous-command", locationIn(source, path), { quote, count: hits.length, blockLine: block.line }),
      );
    } else if (entries.some((part) => lacksAction(part.entry))) {
      questions.push(ask("paragraph-without-action", locationIn(source, path)));
    } else {
      for (const [index, hit] of hits.entries()) overrides.set(hit, entries[index] as LocatedEntry);
    }
  }
  return overrides;
}

function commandsWithQuote({ commands, output }: Block, quote: string): readonly Command[] {
  const candidates = [...commands, ...output];
  const exact = candidates.filter(({ text }) => text === quote);
  return exact.length > 0 ? exact : candidates.filter(({ comment, text }) => hasQuote(`${comment}\n${text}`, quote));
}

function lacksAction({ run, skip, text }: Entry): boolean {
  return text !== undefined && run === undefined && skip === undefined;
}

function planParagraph(paragraph: Block, { entry, path }: LocatedEntry, context: Context): void {
  if (lacksAction(entry)) {
    context.questions.push(ask("paragraph-without-action", locationIn(context.source, path)));
    return;
  }

  const command = entry.run ?? "";
  const written = { text: isInlineCode(entry, paragraph) ? command : (entry.text ?? ""), lines: [paragraph.line] };
  addPlannedCommand({ block: paragraph, path, entry, line: paragraph.line, command, written }, context);
}

function isInlineCode({ run }: Entry, { kind, text }: Block): boolean {
  return kind === "text" && text.includes(`\`${run}\``);
}

/** Plans what the runbook presumes and does not say, such as its backup. */
function planOwnCommand({ entry, path }: LocatedEntry, context: Context): void {
  const on = machinesOf(entry.on, context);
  if (entry.on === undefined) {
    context.questions.push(ask("preparation-without-machine", locationIn(context.source, path)));
  }

  context.plannedCommands.push({
    line: 1,
    block: 0,
    path,
    name: entry.name ?? "Before the fault",
    part: "preparation",
    on,
    shells: [],
    entry,
    command: entry.run ?? `etcdctl snapshot save ${entry.snapshot}`,
    how: "replaced",
    isOwnText: false,
    quote: "before",
    planLine: context.source.lineOf(path),
  });
}

interface NewPlannedCommand extends Pick<PlannedCommand, "command" | "entry" | "line" | "path"> {
  readonly block: Block;
  readonly written: WrittenText;
  readonly commandPath?: PlanPath | undefined;
}

function addPlannedCommand(
  { command, entry, line, block, path, commandPath = path, written }: NewPlannedCommand,
  context: Context,
): void {
  const { questions, plannedCommands, source } = context;
  const part = path[0] === "before" ? "preparation" : "recovery";
  const quote = quoteIn(entry) ?? "";
  const name = entry.name ?? nameOf(block, context);
  const paths = commandPath === path ? { path } : { path, commandPath };
  const location = { line, block: block.line, ...paths, part, entry, name, written } as const;

  if (entry.skip !== undefined) {
    plannedCommands.push({
      ...location,
      on: null,
      shells: [],
      command: entry.skip,
      how: "skipped",
      isOwnText: false,
      quote,
    });
    return;
  }

  const previous = plannedCommands.findLast(
    (planned) => planned.how !== "skipped" && planned.part === part && !isCommentStep(planned.entry),
  );
  const staysInShell = entry.on === SAME_SHELL && previous !== undefined;
  if (entry.on === undefined || (entry.on === SAME_SHELL && !staysInShell)) {
    questions.push(ask("step-without-machine", locationIn(source, commandPath), { quote }));
  }

  const planned = {
    ...location,
    on: staysInShell ? previous.on : machinesOf(entry.on, context),
    shells: staysInShell ? shellsAfter(previous) : [],
    command,
    isOwnText: entry.run === undefined,
  };

  if (planned.isOwnText || isInlineCode(entry, block)) {
    plannedCommands.push({ ...planned, how: "as written" });
  } else if (entry.expect === undefined) {
    plannedCommands.push({ ...planned, how: "replaced", quote, planLine: source.lineOf(commandPath) });
  } else {
    plannedCommands.push({ ...planned, how: "replaced", quote });
  }
}

/** The plan's `machines`. An address that refers to a host, as in `10.0.0.1: etcd-a`, gets that host's machine. */
export function machineMapOf({ machines = {} }: PlanFile): ReadonlyMap<string, string> {
  const written = new Map(Object.entries(machines));
  const machineOf = (words: string, target: string): string =>
    isAddress(words) ? (written.get(target) ?? target) : target;

  return new Map([...written].map(([words, target]) => [words, machineOf(words, target)]));
}

/** Translates the runbook's words for machines into the drill's. */
function machinesOf(on: string | undefined, { source }: Context): string | null {
  if (on === undefined) return null;
  const machines = machineMapOf(source.plan);
  const names = (machines.has(on) ? [on] : on.split(/,\s*/)).map((word) => machines.get(word) ?? word);
  return names.includes(UNANSWERED) ? null : names.join(", ");
}

/** The list items that hold the block, and a paragraph itself. */
function itemsAround({ items, kind, text }: Block): readonly string[] {
  return kind === "text" ? [...items, text] : items;
}

function nameOf(block: Block, { source }: Context): string {
  const item = itemsAround(block).findLast((text) => /^\d+[.)] /.test(text));
  const [firstSentence = ""] = sentencesOf(item ?? "");
  return excerpt(firstSentence) || headingOf(block) || source.file;
}

/** Returns a pattern that matches the phrase only as whole words, so that `etcd-1` does not match in `etcd-10`. */
export function wholeWord(phrase: string): string {
  const start = /^\w/.test(phrase) ? String.raw`(?<![\w$-])` : "";
  const end = /\w$/.test(phrase) ? String.raw`(?![\w-])` : "";
  return start + RegExp.escape(phrase) + end;
}
