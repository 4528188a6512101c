/** Notices changes in what a plan does not run: prose, comments, sample output, and replaced or skipped commands. */
import { hash } from "node:crypto";
import { diff } from "node:util";
import { BULLET, type Block } from "../markdown/blocks.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { groupBySection, type Section } from "../markdown/sections.ts";
import { introductionLinesOf } from "./introductions.ts";
import type { RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { TOP_NAME } from "./section-names.ts";

/** Text that nobody has confirmed. */
export interface Unreviewed {
  readonly line: number;
  readonly text: string;
}

export interface Review {
  /** What `read --accept` writes under `reviewed`. */
  readonly digests: Readonly<Record<string, string>>;
  /** For a plan without `reviewed`, the first item stands for the plan itself. */
  readonly unreviewed: readonly Unreviewed[];
  readonly newSections: readonly NewSection[];
}

/** A section whose heading was not there when the plan was confirmed. */
interface NewSection extends Section {
  /** Whether its text was confirmed under a heading that is gone. */
  readonly isRenamed: boolean;
}

/** The planned commands by the first line of their block or paragraph. */
type CommandsByBlock = ReadonlyMap<number, readonly PlannedCommand[]>;

/** How the text of one section, or of one of its tabs, differs from what was confirmed. */
interface Change {
  readonly section: Section;
  /** Its key under `reviewed`. */
  readonly label: string;
  readonly items: readonly Item[];
  readonly added: readonly Item[];
  readonly removedCount: number;
}

interface Item extends Unreviewed {
  readonly digest: string;
  readonly block: Block;
}

/** Marks the digest of lines that may be output. */
const OUTPUT_MARK = "~";

/** Stands for a block that has only commands that run. */
const NO_TEXT = "A code block is new here, or has moved.";

/** Text that cannot describe a step: an image, a link within the page, its target, and a generated table of contents. */
const NAVIGATION_AND_IMAGES = [
  /\[!\[[^\]]*\]\([^)]*\)\]\([^)]*\)/g,
  /!\[[^\]]*\](?:\([^)]*\)|\[[^\]]*\])|<img\s[^<>]*>/gi,
  /\[[^\]]*\]\(#[^)]*\)/g,
  /<a\s[^<>]*>\s*(?:<\/a>)?/gi,
  /\[+_?toc_?\]+/gi,
];

/** Compares the unskipped blocks with the plan's `reviewed`. A new section and new output are questions. */
export function review(
  blocks: readonly Block[],
  plannedCommands: readonly PlannedCommand[],
  source: RunbookSource,
): Review & { readonly questions: readonly Question[] } {
  const { reviewed } = source.plan;
  const known = new Map(Object.entries(reviewed ?? {}).map(([label, digests]) => [label, digests.split(" ")]));
  const commands = Map.groupBy(plannedCommands, ({ block }) => block);
  const allItems = blocks.flatMap((block) => itemsOf(block, commands));
  const itemsByLabel = Map.groupBy(allItems, ({ block }) => labelOf(block));

  const page = blocksOf(source.text, source.file);
  const introductionLines = introductionLinesOf(page, blocks, plannedCommands);
  const changes = changesOf(itemsByLabel, known, page).map((change) =>
    reviewed !== undefined && introductionLines.has(change.section.line) ? withoutProse(change, known) : change,
  );

  const leadIns = new Set(blocks.filter((_, index) => blocks[index + 1]?.kind === "code"));
  const needsReview = ({ block }: Item): boolean =>
    (reviewed !== undefined || isProseOnly(block, leadIns, commands)) && !isNavigationOrImage(block);
  const unreviewed = changes.flatMap((change) => [...change.added.filter(needsReview), ...removalOf(change)]);

  const gone = [...known].filter(([label]) => !itemsByLabel.has(label));
  for (const [label] of gone) unreviewed.push({ line: 1, text: `The section "${label}" is gone or skipped.` });
  if (reviewed === undefined) unreviewed.unshift({ line: 1, text: "You have not confirmed the plan yet." });

  const isNew = (change: Change): boolean =>
    reviewed !== undefined && (hasNewHeading(change) || (!known.has(change.label) && change.added.length > 0));

  // A section's first digest is that of its heading.
  const goneBodies = new Set(gone.map(([, digests]) => digests.slice(1).join()));
  const newSections = changes
    .filter((change) => isNew(change) && hasNewHeading(change))
    .map(({ items, section }) => ({ ...section, isRenamed: goneBodies.has(digestsOf(items).slice(1).join()) }));

  return {
    questions: changes.flatMap((change) => questionsAbout(change, isNew(change), source)),
    digests: Object.fromEntries([...itemsByLabel].map(([label, items]) => [label, digestsOf(items).join(" ")])),
    unreviewed: unreviewed.map(({ line, text }) => ({ line, text })),
    newSections,
  };
}

/** The key of a block's digests under `reviewed`: `Heading` or `Heading > Tab`. Equal headings share one. */
function labelOf({ headings, tab }: Block): string {
  return headings.slice(tab === null ? -1 : -2).join(" > ") || TOP_NAME;
}

function changesOf(
  itemsByLabel: ReadonlyMap<string, readonly Item[]>,
  known: ReadonlyMap<string, string[]>,
  page: readonly Block[],
): readonly Change[] {
  const sectionByLine = new Map(
    [...groupBySection(page)].flatMap(([section, blocks]) => blocks.map(({ line }) => [line, section] as const)),
  );
  const sectionOf = ({ block }: Item): Section => sectionByLine.get(block.line) as Section;

  return [...itemsByLabel].flatMap(([label, labelledItems]) => {
    const { aboveRemovals, added } = compare(known.get(label) ?? [], labelledItems);
    const removals = Map.groupBy(aboveRemovals, sectionOf);

    return [...Map.groupBy(labelledItems, sectionOf)].map(([section, items]) => ({
      section,
      label,
      items,
      added: items.filter((item) => added.has(item)),
      removedCount: removals.get(section)?.length ?? 0,
    }));
  });
}

/** Leaves out the changes to an introduction's prose. A paragraph that was a step, and has lost its entry, stays. */
function withoutProse(change: Change, known: ReadonlyMap<string, readonly string[]>): Change {
  const wasStep = (text: string): boolean => known.get(change.label)?.includes(digestOf(text, "step")) === true;
  const added = change.added.filter(({ block }) => block.kind === "code" || block.isHeading || wasStep(block.text));
  return { ...change, added, removedCount: 0 };
}

function hasNewHeading({ added, section }: Change): boolean {
  return added.some(({ block }) => block.isHeading === true && block.line === section.line);
}

function removalOf({ added, items, label, removedCount }: Change): readonly Unreviewed[] {
  if (removedCount <= added.length) return [];
  return [{ line: items[0]?.line ?? 1, text: `Text was removed from "${label}".` }];
}

function questionsAbout({ added, items, label }: Change, isNew: boolean, source: RunbookSource): readonly Question[] {
  const outputs = added.filter(({ digest }) => digest.startsWith(OUTPUT_MARK));
  const ofOutputs = outputs.map(({ line, text }) => ask("new-output", locationIn(source, line), { output: text }));
  if (!isNew) return ofOutputs;

  return [ask("new-section", locationIn(source, items[0]?.line ?? 1), { name: label }), ...ofOutputs];
}

/** Whether the block has nothing but images or the entries of a table of contents. */
export function isNavigationOrImage({ kind, text }: Block): boolean {
  const content = text.replace(BULLET, "");
  const rest = NAVIGATION_AND_IMAGES.reduce((remaining, pattern) => remaining.replaceAll(pattern, ""), content);
  return kind !== "code" && rest !== content && !/\p{L}/u.test(rest);
}

/**
 * The confirmed digests of the whole page, and the current digest of each block, both without sample output. A digest
 * also depends on the block's entry. If only that has changed, the block gets its confirmed digest.
 */
export function digestsToCompare(
  blocks: readonly Block[],
  plannedCommands: readonly PlannedCommand[],
  reviewed: Readonly<Record<string, string>>,
): { readonly old: readonly string[]; readonly current: ReadonlyMap<Block, string> } {
  const known = new Map(Object.entries(reviewed).map(([label, digests]) => [label, new Set(digests.split(" "))]));
  const commands = Map.groupBy(plannedCommands, ({ block }) => block);
  const sections = Object.groupBy(blocks, labelOf);
  const current = new Map<Block, string>();

  for (const block of Object.values(sections).flatMap((sectionBlocks = []) => sectionBlocks)) {
    const digest = itemsOf(block, commands)[0]?.digest ?? "";
    const confirmed = known.get(labelOf(block));
    const candidates = [digest, ...digestsUnderOtherEntries(block)];
    current.set(block, candidates.find((candidate) => confirmed?.has(candidate)) ?? digest);
  }

  const old = Object.values(reviewed).flatMap((digests) => digests.split(" "));
  return { old: old.filter((digest) => !digest.startsWith(OUTPUT_MARK)), current };
}

/** The digests of the block if nothing of it runs, and if all of it runs. */
function digestsUnderOtherEntries(block: Block): readonly string[] {
  const { commands, info, kind, text } = block;
  if (kind !== "code") return [digestOf(text), digestOf(text, "step")];

  const allLines = new Set(commands.map(({ line }) => line));
  return [digestOf(text, info), digestOf(textAroundCommands(block, allLines) || NO_TEXT, info)];
}

/** @returns the new or edited items, and the item above each digest that is gone. */
function compare(
  oldDigests: string[],
  items: readonly Item[],
): { readonly added: ReadonlySet<Item>; readonly aboveRemovals: readonly Item[] } {
  if (oldDigests.length === 0) return { added: new Set(items), aboveRemovals: [] };

  const added = new Set<Item>();
  const aboveRemovals: Item[] = [];
  let index = 0;

  // `diff` gives 1 for what was removed, 0 for what stayed, and -1 for what was added.
  for (const [sign] of diff(oldDigests, digestsOf(items))) {
    if (sign > 0) aboveRemovals.push(items[Math.max(index - 1, 0)] as Item);
    if (sign < 0) added.add(items[index] as Item);
    if (sign <= 0) index++;
  }
  return { added, aboveRemovals };
}

function digestsOf(items: readonly Item[]): string[] {
  return items.map(({ digest }) => digest);
}

/** Whether it is a paragraph or a comment that neither is a step nor introduces a command. A step may hide there. */
function isProseOnly(block: Block, leadIns: ReadonlySet<Block>, commands: CommandsByBlock): boolean {
  if (block.kind === "code") return block.commands.length > 0 && /^\s*#.*(?:\n\s*\n|(?![^]))/m.test(block.text);

  return block.kind === "text" && !leadIns.has(block) && !commands.has(block.line);
}

function itemsOf(block: Block, commands: CommandsByBlock): readonly Item[] {
  const { info = "", kind, line, text } = block;
  if (kind !== "code") {
    // A paragraph that loses its entry must be confirmed again.
    return [{ block, line, text, digest: digestOf(text, commands.has(line) ? "step" : "") }];
  }

  const running = commands.get(line)?.filter(({ isOwnText }) => isOwnText) ?? [];
  const runningLines = new Set(running.map((planned) => planned.line));
  if (runningLines.size === 0) return [{ block, line, text, digest: digestOf(text, info) }];

  const rest = textAroundCommands(block, runningLines) || NO_TEXT;
  const blockItem = { block, line, text: rest, digest: digestOf(rest, info) };

  const outputLines = block.output.filter((output) => !runningLines.has(output.line));
  if (outputLines[0] === undefined) return [blockItem];

  const output = outputLines.map((outputLine) => outputLine.text).join("\n");
  return [blockItem, { block, line: outputLines[0].line, text: output, digest: OUTPUT_MARK + digestOf(output) }];
}

/** A block's comments, the hosts in its prompts, and its commands that do not run. */
function textAroundCommands(block: Block, runningLines: ReadonlySet<number>): string {
  const { commands } = block;
  const isRootPrompt = (comment: string): boolean =>
    commands.some(({ text }) => text.startsWith(comment.replace(/^\s*# /, "")));

  const comments = block.text.match(/(?:^|[ \t])#(?! *$).*/gm) ?? [];
  const hostChanges = commands.filter(({ host }, index) => host !== (commands[index - 1]?.host ?? null));
  const notRun = commands.filter(({ line }) => !runningLines.has(line));

  return [
    ...comments.filter((comment) => !isRootPrompt(comment)),
    ...hostChanges.map(({ host }) => `${host}$`),
    ...notRun.map(({ text }) => text),
  ].join("\n");
}

/** @param context what is not shown, but must be confirmed again if it changes. */
function digestOf(text: string, context = ""): string {
  return hash("sha256", context + text.replaceAll(/\s+/g, " ").trim()).slice(0, 6);
}
