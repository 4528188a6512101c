/** Prepares text for a terminal or a CI log. */
import { relative } from "node:path";

/** A path for display: relative if below the working directory, else absolute. */
export function pathForDisplay(absolutePath: string, cwd: string): string {
  const relativePath = relative(cwd, absolutePath);
  return relativePath.startsWith("..") ? absolutePath : relativePath || ".";
}

const INVISIBLE_CHARACTER = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;
/** GitHub's runner obeys `::` at the start of a line, also after blanks, and `##[` anywhere (its ActionCommand.cs). */
const WORKFLOW_COMMAND_START = /:(?=:)(?<=^\s*:)|#(?=#\[)/g;

/** Makes untrusted text safe to print on one line: escapes control and invisible characters, and workflow commands. */
export function printable(text: string): string {
  const escape = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`;
  return text
    .replaceAll("\n", "\\n")
    .replaceAll("\t", " ")
    .replace(INVISIBLE_CHARACTER, escape)
    .replace(WORKFLOW_COMMAND_START, escape);
}

/** Formats JSON that is as safe to print as `printable` text, and parses to the same value. */
export function printableJson(value: object): string {
  const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  const escape = (character: string): string => character.split("").map(escapeUnit).join("");
  return JSON.stringify(value, null, 2)
    .split("\n")
    .map((line) => line.replace(INVISIBLE_CHARACTER, escape).replace(WORKFLOW_COMMAND_START, escape))
    .join("\n");
}

/** Like `printable`, but keeps newlines. */
export function printableLines(text: string): string {
  return text.split(/\r?\n/).map(printable).join("\n");
}
