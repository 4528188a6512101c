/** Notices changes in what a plan does not run: prose, comments, sample output, and replaced or skipped commands. */
import { hash } from "node:crypto";
import { diff } from "node:util";
import { BULLET, sectionOf, type Block } from "../markdown/blocks.ts";
import type { RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";
import type { PlannedCommand } from "./planned-command.ts";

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
  const sections = Map.groupBy(
    blocks.flatMap((block) => itemsOf(block, plannedCommands)),
    ({ block }) => sectionOf(block),
  );
  const known = new Map(Object.entries(reviewed ?? {}));
  const questions: Question[] = [];
  const unreviewed: Unreviewed[] = [];

  for (const [section, items] of sections) {
    const line = items[0]?.line ?? 1;
    if (reviewed !== undefined && !known.has(section)) {
      questions.push(ask("new-section", locationIn(source, line), { name: section }));
    }

    const { added, removedCount } = compare(known.get(section)?.split(" ") ?? [], items);
    for (const item of added) {
      if (item.digest.startsWith(OUTPUT_MARK)) {
        questions.push(ask("new-output", locationIn(source, item.line), { output: item.text }));
      }
      const needsReview = reviewed !== undefined || isProseOnly(item, blocks, plannedCommands);
      if (needsReview && !isNavigationOrImage(item.block)) unreviewed.push(item);
    }
    if (removedCount > added.length) unreviewed.push({ line, text: `Text was removed from "${section}".` });
  }

  for (const section of known.keys().filter((name) => !sections.has(name))) {
    unreviewed.push({ line: 1, text: `The section "${section}" is gone or skipped.` });
  }
  if (reviewed === undefined) unreviewed.unshift({ line: 1, text: "You have not confirmed the plan yet." });

  return {
    questions,
    digests: Object.fromEntries([...sections].map(([section, items]) => [section, digestsOf(items).join(" ")])),
    unreviewed: unreviewed.map(({ line, text }) => ({ line, text })),
  };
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
  const known = new Map(Object.entries(reviewed));
  const sections = Object.groupBy(blocks, sectionOf);
  const current = new Map<Block, string>();

  for (const block of Object.values(sections).flatMap((sectionBlocks = []) => sectionBlocks)) {
    const digest = itemsOf(block, plannedCommands)[0]?.digest ?? "";
    const confirmed = known.get(sectionOf(block))?.split(" ") ?? [];
    const candidates = [digest, ...digestsUnderOtherEntries(block)];
    current.set(block, candidates.find((candidate) => confirmed.includes(candidate)) ?? digest);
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

function compare(oldDigests: string[], items: readonly Item[]): { added: readonly Item[]; removedCount: number } {
  // `diff` gives 1 for what was removed, 0 for what stayed, and -1 for what was added.
  const signs = diff(oldDigests, digestsOf(items)).map(([sign]) => sign);
  const signsOfItems = signs.filter((sign) => sign <= 0);

  return {
    added: items.filter((_, index) => signsOfItems[index] === -1),
    removedCount: signs.length - signsOfItems.length,
  };
}

function digestsOf(items: readonly Item[]): string[] {
  return items.map(({ digest }) => digest);
}

/** Whether it is a paragraph or a comment that neither is a step nor introduces a command. A step may hide there. */
function isProseOnly({ block }: Item, blocks: readonly Block[], plannedCommands: readonly PlannedCommand[]): boolean {
  if (block.kind === "code") return block.commands.length > 0 && /^\s*#.*(?:\n\s*\n|(?![^]))/m.test(block.text);

  const isLeadIn = blocks[blocks.indexOf(block) + 1]?.kind === "code";
  return block.kind === "text" && !isLeadIn && !isStep(block, plannedCommands);
}

function isStep({ line }: Block, plannedCommands: readonly PlannedCommand[]): boolean {
  return plannedCommands.some(({ block }) => block === line);
}

function itemsOf(block: Block, plannedCommands: readonly PlannedCommand[]): readonly Item[] {
  const { info = "", kind, line, text } = block;
  if (kind !== "code") {
    // A paragraph that loses its entry must be confirmed again.
    return [{ block, line, text, digest: digestOf(text, isStep(block, plannedCommands) ? "step" : "") }];
  }

  const runningLines = new Set(
    plannedCommands.filter((planned) => planned.block === line && planned.isOwnText).map((planned) => planned.line),
  );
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
