/** Applies a plan to its runbook. Anything that the plan does not cover becomes a question for the user. */
import type { Snippet } from "../commands/snippet.ts";
import { alignBlocks } from "./align.ts";
import { shellsAfter } from "../commands/shells.ts";
import type { Command } from "../commands/split.ts";
import { isAddress } from "../markdown/hosts.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { excerpt, hasQuote, headingOf, isUnder, sentencesOf, type Block } from "../markdown/blocks.ts";
import { UNANSWERED, type Entry, type PlanFile, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { review, type Review } from "./review.ts";
import type { PlannedCommand, WrittenText } from "./planned-command.ts";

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

/** The blocks outside the sections that the plan skips. */
export function unskippedBlocks({ file, plan, text }: RunbookSource): readonly Block[] {
  const skipped = Object.keys(plan.skip ?? {});
  return blocksOf(text, file).filter((block) => !skipped.some((section) => isUnder(section, block)));
}

/** An entry with its path in the plan. */
interface LocatedEntry {
  readonly entry: Entry;
  readonly path: PlanPath;
  /** The `command` entries below a `block` entry. */
  readonly commands: LocatedEntry[];
}

interface Context {
  readonly source: RunbookSource;
  readonly blocks: readonly Block[];
  readonly plannedCommands: PlannedCommand[];
  /** For each planned command that is a copy, the section whose repeat made it. */
  readonly repeatedSections: Map<PlannedCommand, string>;
  readonly questions: Question[];
}

/** Lists the plan's commands, before values are put in. Never throws. */
export function buildPlan(source: RunbookSource): Omit<Plan, "warnings" | "snippets"> {
  const blocks = unskippedBlocks(source);
  const context: Context = {
    source,
    blocks,
    plannedCommands: [],
    repeatedSections: new Map(),
    questions: checkSkippedSections(source),
  };

  const before = locateEntries("before", context);
  const steps = locateEntries("steps", context);
  const blockByEntry = pairWithBlocks(before, steps, context);
  for (const located of [...before, ...steps]) planEntry(located, blockByEntry.get(located), context);
  checkBlocks([...before, ...steps], blockByEntry, context);

  const { digests, questions, unreviewed } = review(blocks, context.plannedCommands, source);
  return {
    questions: [...context.questions, ...questions],
    digests,
    unreviewed,
    plannedCommands: context.plannedCommands,
  };
}

/** Checks that each name under `skip` fits exactly one section. */
function checkSkippedSections(source: RunbookSource): Question[] {
  const { file, plan, text } = source;
  const blocks = blocksOf(text, file);
  const known = blocks.flatMap(({ headings }) => headings);

  return Object.keys(plan.skip ?? {}).flatMap((name): Question[] => {
    const line = ["skip", name];
    const section = blocks.filter((block) => isUnder(name, block));
    if (section.length === 0) return [ask("unknown-section", locationIn(source, line), { name, known })];

    const lines = section.filter((block) => isHeadingOf(name, block)).map((heading) => heading.line);
    return lines.length > 1 ? [ask("ambiguous-section", locationIn(source, line), { name, lines })] : [];
  });
}

function isHeadingOf(section: string, { headings, kind, tab, text }: Block): boolean {
  const isHeading = kind === "markup" && tab === null && text.startsWith("#");
  return isHeading && headings.at(-1) === section.split(" > ").at(-1);
}

/** Puts each `command` entry below its block's, and refuses the entries that are misplaced. */
function locateEntries(list: "before" | "steps", { questions, source }: Context): readonly LocatedEntry[] {
  const entries: LocatedEntry[] = [];

  for (const [index, entry] of (source.plan[list] ?? []).entries()) {
    const path = [list, index];
    const located = { entry, path, commands: [] };
    const parent = entries.at(-1);

    if (list === "steps" && (quoteIn(entry) === undefined || entry.backup === true)) {
      questions.push(ask("belongs-before", locationIn(source, path)));
    } else if (entry.namesCluster === true && (list === "before" || entry.on !== "workstation")) {
      questions.push(ask("cannot-name-cluster", locationIn(source, path)));
    } else if (entry.command === undefined) {
      entries.push(located);
    } else if (parent?.entry.block !== undefined && parent.entry.skip === undefined && parent.entry.run === undefined) {
      parent.commands.push(located);
    } else {
      questions.push(ask("command-without-block", locationIn(source, path)));
    }
  }
  return entries;
}

function quoteIn({ block, command, text }: Entry): string | undefined {
  return command ?? block ?? text;
}

type BlockByEntry = ReadonlyMap<LocatedEntry, Block | undefined>;

function pairWithBlocks(
  before: readonly LocatedEntry[],
  steps: readonly LocatedEntry[],
  { blocks, source }: Context,
): BlockByEntry {
  const codeBlocks = blocks.filter(({ kind }) => kind === "code");
  const quotesOf = (list: readonly LocatedEntry[]): string[] => list.flatMap(({ entry }) => entry.block ?? []);
  const aligned = alignBlocks(quotesOf(before), quotesOf(steps), codeBlocks, source.plan.reviewed !== undefined);

  const blockEntries = [...before, ...steps].filter(({ entry }) => entry.block !== undefined);
  return new Map(blockEntries.map((located, index) => [located, aligned[index]]));
}

/** Asks about each block that has no closing fence, or no entry. */
function checkBlocks(entries: readonly LocatedEntry[], blockByEntry: BlockByEntry, context: Context): void {
  const { blocks, questions, source } = context;
  const plannedBlocks = new Set(blockByEntry.values());

  for (const block of blocks.filter(({ kind }) => kind === "code")) {
    const { line, text, unclosedAt } = block;
    if (unclosedAt !== undefined) questions.push(ask("unclosed-fence", locationIn(source, line)));
    if (plannedBlocks.has(block)) continue;

    const entryAbove = findEntryAbove(line, entries, blockByEntry, blocks);
    const location = { ...locationIn(source, line), after: entryAbove?.path };
    questions.push(ask("unplanned-block", location, { quote: excerpt(text) }));
  }
}

/** The entry after which a new block belongs: that of the block above it, or of a step in prose between the two. */
function findEntryAbove(
  line: number,
  entries: readonly LocatedEntry[],
  blockByEntry: BlockByEntry,
  blocks: readonly Block[],
): LocatedEntry | undefined {
  const blockAbove = entries.findLast((located) => (blockByEntry.get(located)?.line ?? Infinity) < line);
  const following =
    blockAbove === undefined
      ? entries.filter(({ path }) => path[0] === "steps")
      : entries.slice(entries.indexOf(blockAbove) + 1);
  let entryAbove: LocatedEntry | undefined = blockAbove?.commands.at(-1) ?? blockAbove;

  for (const located of following) {
    if (blockByEntry.get(located) !== undefined) break;
    if (located.entry.text === undefined) continue;

    const [paragraph] = paragraphsWithQuote(blocks, located.entry.text);
    if (paragraph !== undefined && paragraph.line < line) entryAbove = located;
  }
  return entryAbove;
}

function paragraphsWithQuote(blocks: readonly Block[], quote: string): readonly Block[] {
  return blocks.filter(({ kind, text }) => kind === "text" && hasQuote(text, quote));
}

function planEntry(located: LocatedEntry, block: Block | undefined, context: Context): void {
  const { entry, path } = located;

  if (entry.text !== undefined) {
    planParagraph(located, context);
  } else if (entry.block === undefined) {
    planOwnCommand(located, context);
  } else if (block === undefined) {
    context.questions.push(ask("unknown-block", locationIn(context.source, path), { quote: entry.block }));
  } else if (entry.run !== undefined) {
    const command = replacementFor(block, entry.run);
    addPlannedCommand({ block, path, entry, line: block.line, command, written: wholeTextOf(block) }, context);
  } else if (block.commands.length === 0 && entry.skip !== undefined) {
    // It may be a step in another language, such as SQL, so `read` and the verdict must show that it is skipped.
    addPlannedCommand(
      { block, path, entry, line: block.line, command: block.text, written: wholeTextOf(block) },
      context,
    );
  } else if (block.commands.length === 0 && located.commands.length === 0) {
    context.questions.push(ask("block-without-command", locationIn(context.source, path), { blockLine: block.line }));
  } else {
    planCommands(block, located, context);
  }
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
  const quotedOutput = block.output.filter((line) => overrides.has(line));
  const commands = [...block.commands, ...quotedOutput].sort((a, b) => a.line - b.line);

  // These fields are about the block's last command.
  const { expect: _expect, namesCluster: _namesCluster, saveOutput: _saveOutput, ...sharedFields } = located.entry;
  let { on } = located.entry;

  for (const command of commands) {
    const override = overrides.get(command);
    // A command's `on` holds for the rest of its block.
    on = override?.entry.on ?? on;

    const blockFields = command === commands.at(-1) ? located.entry : sharedFields;
    const entry: Entry = { ...blockFields, ...override?.entry, on };
    // Until the user answers, the command is checked as it is written. That tells why it cannot stay.
    if (entry.run === UNANSWERED) delete entry.run;

    const location = { block, line: command.line, path: located.path, commandPath: override?.path };
    const written = { text: command.text, lines: [command.line] };
    addPlannedCommand({ ...location, entry, written, command: entry.run ?? command.text }, context);

    if (entry.skip === undefined) on = SAME_SHELL;
  }
}

/** Finds the line that each `command` entry quotes. Entries with the same quote take its lines in order. */
function pairWithCommands(
  block: Block,
  located: LocatedEntry,
  { questions, source }: Context,
): ReadonlyMap<Command, LocatedEntry> {
  const overrides = new Map<Command, LocatedEntry>();

  for (const [quote = "", entries] of Map.groupBy(located.commands, ({ entry }) => entry.command)) {
    const hits = commandsWithQuote(block, quote);
    if (hits.length !== entries.length || hits.some((hit) => overrides.has(hit))) {
      const location = { ...locationIn(source, entries[0]?.path ?? located.path), runbookLine: block.line };
      questions.push(ask("ambiguous-command", location, { quote, count: hits.length, blockLine: block.line }));
      continue;
    }

    for (const [index, hit] of hits.entries()) overrides.set(hit, entries[index] as LocatedEntry);
  }
  return overrides;
}

function commandsWithQuote({ commands, output }: Block, quote: string): readonly Command[] {
  const candidates = [...commands, ...output];
  const exact = candidates.filter(({ text }) => text === quote);
  return exact.length > 0 ? exact : candidates.filter(({ comment, text }) => hasQuote(`${comment}\n${text}`, quote));
}

function planParagraph(located: LocatedEntry, context: Context): void {
  const { entry, path } = located;
  const { blocks, questions, source } = context;
  const quote = entry.text ?? "";
  const hits = paragraphsWithQuote(blocks, quote);
  const [paragraph] = hits;

  if (paragraph === undefined) {
    questions.push(ask("unknown-paragraph", locationIn(source, path), { quote }));
  } else if (hits.length > 1) {
    const lines = hits.map(({ line }) => line);
    questions.push(ask("ambiguous-paragraph", locationIn(source, path), { quote, lines }));
  } else if (entry.repeat !== undefined) {
    planRepeat(entry.repeat, paragraph, located, context);
  } else if (entry.run === undefined && entry.skip === undefined) {
    questions.push(ask("paragraph-without-action", locationIn(source, path)));
  } else {
    const command = entry.run ?? "";
    const written = { text: isInlineCode(entry, paragraph) ? command : quote, lines: [paragraph.line] };
    addPlannedCommand({ block: paragraph, path, entry, line: paragraph.line, command, written }, context);
  }
}

function isInlineCode({ run }: Entry, { kind, text }: Block): boolean {
  return kind === "text" && text.includes(`\`${run}\``);
}

/** A repeated section may hold repeats of its own, so a few entries can multiply the plan. */
const MAX_PLANNED_COMMANDS = 500;

function planRepeat(section: string, paragraph: Block, { entry, path }: LocatedEntry, context: Context): void {
  const plannedCommands = commandsToRepeat(section, context);
  if (plannedCommands.length === 0) {
    context.questions.push(ask("nothing-to-repeat", locationIn(context.source, path), { quote: section }));
    return;
  }
  if (context.plannedCommands.length + plannedCommands.length > MAX_PLANNED_COMMANDS) {
    context.questions.push(ask("too-many-commands", locationIn(context.source, path), { limit: MAX_PLANNED_COMMANDS }));
    return;
  }

  const renames = entry.with ?? {};
  const machines = new Map(
    Object.entries(renames).map(([from, to]) => [machinesOf(from, context), machinesOf(to, context)]),
  );
  for (const planned of plannedCommands) {
    const copy = {
      ...planned,
      command: exchangeWords(planned.command, renames),
      shells: planned.shells.map((shell) => exchangeWords(shell, renames)),
      on: machines.get(planned.on) ?? planned.on,
      name: entry.name ?? nameOf(paragraph, context),
      repeatedAt: paragraph.line,
      path: [...planned.path, ...path],
    };
    context.plannedCommands.push(copy);
    context.repeatedSections.set(copy, section);
  }
}

/** The steps of a heading or list item. They include what its paragraphs repeat, unless that is the section itself. */
function commandsToRepeat(
  section: string,
  { blocks, repeatedSections, plannedCommands }: Context,
): readonly PlannedCommand[] {
  const sectionBlocks = blocks.filter(
    (block) => isUnder(section, block) || itemsAround(block).some((item) => hasQuote(item, section)),
  );
  const lines = new Set(sectionBlocks.map(({ line }) => line));
  return plannedCommands.filter(
    (planned) => lines.has(planned.repeatedAt ?? planned.block) && repeatedSections.get(planned) !== section,
  );
}

function exchangeWords(text: string, renames: Readonly<Record<string, string>>): string {
  const longestFirst = Object.keys(renames).sort((a, b) => b.length - a.length);
  if (longestFirst.length === 0) return text;

  const anyWord = new RegExp(longestFirst.map(wholeWord).join("|"), "g");
  return text.replaceAll(anyWord, (word) => renames[word] ?? word);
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

  const previous = plannedCommands.findLast((planned) => planned.how !== "skipped" && planned.part === part);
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
