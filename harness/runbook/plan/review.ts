/** Notices changes in what a plan does not run: prose, comments, sample output, and replaced or skipped commands. */
import { hash } from "node:crypto";
import { diff } from "node:util";
import { sectionOf, type Block } from "../markdown/blocks.ts";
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

/** The target of a link, which shows no text. */
const HTML_ANCHOR = /^<a\s[^<>]*>\s*(?:<\/a>)?$/i;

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
      if (reviewed !== undefined || isProseOnly(item, blocks, plannedCommands)) unreviewed.push(item);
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
  if (HTML_ANCHOR.test(block.text)) return false;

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

  const rest = textAroundCommands(block, runningLines) || "A code block is new here, or has moved.";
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
