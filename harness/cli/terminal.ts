/** Terminal input and output. */
import { createRequire } from "node:module";
import { relative } from "node:path";

/** A command's streams and environment, replaceable in tests. */
export interface Terminal {
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** A writable stream, which may be a terminal. */
export type OutputStream = NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number };

/** The terminal of this process. */
export function currentTerminal(): Terminal {
  return { stdout: process.stdout, stderr: process.stderr, cwd: process.cwd(), environment: process.env };
}

/** Whether the stream supports redrawing lines. */
export function canRedrawLines(stream: OutputStream, environment: Terminal["environment"]): boolean {
  // Redrawing needs a known terminal size.
  return stream.isTTY === true && stream.columns !== 0 && environment["TERM"] !== "dumb";
}

/** Whether colour may be used on this stream (https://no-color.org). */
export function wantsColor(stream: OutputStream, environment: Terminal["environment"]): boolean {
  return stream.isTTY === true && environment["TERM"] !== "dumb" && (environment["NO_COLOR"] ?? "") === "";
}

/** Resolves once the text is flushed. Ignores a closed pipe. */
export function writeText(stream: OutputStream, text: string): Promise<void> {
  return new Promise((resolve) => void stream.write(text, () => resolve()));
}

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

/** The version of this package. */
export function drillbookVersion(): string {
  return (createRequire(import.meta.url)("../../package.json") as { readonly version: string }).version;
}

/** Cuts text to `width` characters, the last of which is then an ellipsis. */
export function truncate(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1)).toWellFormed()}…`;
}
