/** The paragraphs and code blocks of a runbook, and how a plan quotes them. */
import type { RootPromptReading } from "../commands/root-prompt.ts";
import type { BlockContent } from "../commands/split.ts";
import { CODE_DIRECTIVE } from "./dialects.ts";

/** A paragraph or a code block. */
export interface Block extends BlockContent {
  /** `markup` is a heading, a tab, an HTML comment or the like. */
  readonly kind: "text" | "code" | "markup";
  readonly isHeading?: true;
  /** What follows the opening fence of a code block. */
  readonly info?: string;
  /** The number of the first line, from 1. For a code block, that is the line of its opening fence. */
  readonly line: number;
  readonly text: string;
  /** For a code block, the line on which its text begins. */
  readonly textLine?: number;
  /** The headings and tab titles above the block, outermost first. */
  readonly headings: readonly string[];
  readonly tab: string | null;
  /** The list items that contain the block, outermost first. */
  readonly items: readonly string[];
  /** Set only if the block is not closed: the line of the next opening fence, or its own last line. */
  readonly unclosedAt?: number;
  /** Set if some of its comments would be commands, were `#` root's prompt. */
  readonly rootPrompt?: RootPromptReading | undefined;
}

/** A code block as the parser gives it. Lines count from 1. */
export interface ParsedCode {
  readonly form: "fenced" | "indented" | "html";
  readonly line: number;
  readonly lastLine: number;
  readonly text: string;
  /** The line on which `text` begins. */
  readonly textLine: number;
  /** What follows the opening fence. */
  readonly info?: string;
  /** Set if the block is not closed: the line of the fence that was meant to open the next block, or its last line. */
  readonly unclosedAt?: number;
}

/** Matches the marker of a list item. */
export const BULLET: RegExp = /^(?:[-+*]|\d+[.)]|[a-z][.)])\s+/;

/** The language that follows an opening fence, or its MyST directive. Empty if there is none. */
export function languageOf(info: string): string {
  return /[\w-]+/.exec(info.replace(CODE_DIRECTIVE, ""))?.[0] ?? "";
}

const OUTPUT_LANGUAGES = new Set(["", ..."text txt plain plaintext console output log json".split(" ")]);

/** The block with all that may be a command, before a plan has said what `#` means. Never use it to decide what runs. */
export function withPossibleCommands(block: Block): Block {
  return block.rootPrompt?.isPlausible === true ? { ...block, ...block.rootPrompt.content } : block;
}

/** Whether a code block has no commands, and its fence names no language in which a step could be written. */
export function isSampleOutput(block: Block): boolean {
  const { commands, info = "" } = withPossibleCommands(block);
  return commands.length === 0 && OUTPUT_LANGUAGES.has(languageOf(info).toLowerCase());
}

/** The text as a reader sees it: on one line, without emphasis, link targets and line continuations. */
export function stripMarkup(text: string): string {
  return text
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .replaceAll(/[`*\\]/g, "")
    .replaceAll(/\s+/g, " ")
    .trim();
}

/** The sentences of a paragraph, without its list marker. */
export function sentencesOf(text: string): readonly string[] {
  return stripMarkup(text.replace(BULLET, "")).split(/(?<=[.!?])\s+(?=[A-Z])/);
}

/** The first 60 characters or so of a sentence or command, up to the end of a word. */
export function excerpt(text: string): string {
  return stripMarkup(text)
    .replace(/^(.{60}\S*).*/, "$1")
    .replace(/[:.]$/, "");
}

/** Whether a text has the quote, whatever their markup, case and line breaks. */
export function hasQuote(text: string, quote: string): boolean {
  return comparableTextOf(text).includes(comparableTextOf(quote));
}

/** The form in which a text and a quote are compared. */
export function comparableTextOf(text: string): string {
  return stripMarkup(text).toLowerCase();
}

/** The nearest heading above the block. A tab's title is none. */
export function headingOf({ headings, tab }: Block): string | undefined {
  return headings.at(tab === null ? -1 : -2);
}
