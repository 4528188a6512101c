/** Escapes control characters in untrusted text such as keys and command output. Each renderer adds its own format's escaping. */
import { stripVTControlCharacters } from "node:util";

/** Controls, characters that are invisible or can disguise text, and unassigned ones, some of which XML forbids. */
const UNSAFE_CHARACTER = /(?![\t\n])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Cn}]/gu;

/** Escapes invisible and control characters as `\u{1b}`, except tabs and newlines. */
export function escapeControls(text: string): string {
  return text.replace(UNSAFE_CHARACTER, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}

/** Like `escapeControls`, but also escapes tabs and newlines as `\t` and `\n`. */
export function escapeLine(text: string): string {
  return escapeControls(text).replaceAll("\n", "\\n").replaceAll("\t", "\\t");
}

/** Escapes a command's output, without its colours and cursor movements. Carriage returns become newlines. */
export function escapeOutput(output: string): string {
  return escapeControls(stripVTControlCharacters(output).replace(/\r+\n?/g, "\n"));
}

/** Truncates to the last `maxChars` characters, where errors usually appear, and notes how many were omitted. */
export function keepLastChars(text: string, maxChars: number): string {
  const omittedCount = text.length - maxChars;
  return omittedCount <= 0 ? text : `[${omittedCount} characters left out]\n${text.slice(omittedCount)}`;
}

/** Truncates to the first `maxChars` characters and notes how many were omitted. */
export function keepFirstChars(text: string, maxChars: number): string {
  const omittedCount = text.length - maxChars;
  return omittedCount <= 0 ? text : `${text.slice(0, maxChars)} [${omittedCount} characters left out]`;
}

/** Truncates a list to its first `maxItems` items and notes how many were omitted. */
export function keepFirstItems(items: readonly string[], maxItems: number): readonly string[] {
  return items.length <= maxItems ? items : [...items.slice(0, maxItems), `and ${items.length - maxItems} more`];
}
