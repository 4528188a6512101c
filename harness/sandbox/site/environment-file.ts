/** Parses the files of `EnvironmentFile=` as systemd does (systemd.exec(5), and src/basic/env-file.c). */
import { BYTE_ORDER_MARK } from "../../core/index.ts";

/** A line that is neither empty nor a comment. Quotes and backslashes can continue it on further lines. */
export interface EnvironmentEntry {
  readonly line: number;
  /** The text before the `=`, which need not be a valid name. */
  readonly name: string;
  /** Undefined if the line has no `=`. */
  readonly value: string | undefined;
  /** Why systemd skips the line, or reads it differently than a shell would, with the fix. */
  readonly problem: string | undefined;
}

const NAME = /^[A-Za-z_]\w*$/;

/** Quotes count only at the start of a value, and after other quotes. One that is not closed runs to the end of the file. */
const QUOTED = String.raw`[ \t]*(?:'(?<single>[^']*)(?<singleEnd>')?|"(?<double>(?:[^"\\]|\\[^]?)*)(?<doubleEnd>")?)`;
const QUOTED_PARTS = new RegExp(QUOTED, "g");
const UNQUOTED = String.raw`(?:[^\\\r\n]|\\[^]?)*`;
const ASSIGNMENT = String.raw`(?<key>[^ \t\r\n][^=\r\n]*)(?:=(?<quoted>(?:${QUOTED})*)(?<unquoted>${UNQUOTED}))?`;
const ENTRIES = new RegExp(String.raw`[ \t\r\n]+|[#;][^\r\n]*|${ASSIGNMENT}`, "gy");

/** The variables that systemd takes from an environment file. */
export function parseEnvironmentFile(text: string): Readonly<Record<string, string>> {
  const assignments = environmentEntriesOf(text).filter(({ name, value }) => NAME.test(name) && value !== undefined);
  return Object.fromEntries(assignments.map(({ name, value = "" }) => [name, value]));
}

/** @param text has the file's byte order mark, if there is one, because systemd takes that for text. */
export function environmentEntriesOf(text: string): readonly EnvironmentEntry[] {
  const entries: EnvironmentEntry[] = [];
  let line = 1;

  for (const match of text.matchAll(ENTRIES)) {
    const { key, quoted, unquoted = "" } = match.groups ?? {};
    if (key !== undefined) {
      const name = key.replace(/[ \t]+$/, "");
      const value = quoted === undefined ? undefined : unquote(quoted) + unescape(unquoted);
      const problem = quoted === undefined ? lineProblem(name) : (nameProblem(name) ?? valueProblem(quoted, unquoted));
      entries.push({ line, name, value, problem });
    }

    line += match[0].split("\n").length - 1;
  }
  return entries;
}

function unquote(quoted: string): string {
  const texts = quoted.matchAll(QUOTED_PARTS).map(({ groups = {} }) => {
    // As in a shell, a backslash stays before any other character.
    return groups["single"] ?? groups["double"]?.replaceAll(/\\(?:(["\\`$])|\n|$)/g, "$1");
  });
  return texts.toArray().join("");
}

/** Removes backslashes, the line breaks after them, and the spaces around the text. */
function unescape(unquoted: string): string {
  return unquoted.replaceAll(/^[ \t]+|\\(?:[\r\n]|$)|\\([^])|[ \t]+$/g, "$1");
}

/** With a byte order mark, systemd does not recognize an empty line or a comment, but it skips them all the same. */
function isBlankAfterMark(name: string): boolean {
  return /^\ufeff[ \t]*(?:[#;]|$)/.test(name);
}

function lineProblem(text: string): string | undefined {
  return isBlankAfterMark(text) ? undefined : "systemd skips this line, because it has no =. Write NAME=value.";
}

function nameProblem(name: string): string | undefined {
  if (NAME.test(name) || isBlankAfterMark(name)) return undefined;

  if (name.startsWith(BYTE_ORDER_MARK)) {
    return "systemd skips this line, because the file starts with a byte order mark (BOM). Save it as UTF-8 without a BOM.";
  }
  if (/^export\s/.test(name)) return "systemd skips a line that starts with export. Remove that word.";
  return "systemd skips this line, because the text before = is not the name of a variable.";
}

function valueProblem(quoted: string, unquoted: string): string | undefined {
  const lastPart = quoted.matchAll(QUOTED_PARTS).toArray().at(-1)?.groups;
  if (lastPart !== undefined && (lastPart["singleEnd"] ?? lastPart["doubleEnd"]) === undefined) {
    return "systemd takes the rest of the file for this value, because its quote is not closed. Close it.";
  }

  if ((quoted + unquoted).includes("\\\r")) {
    return "systemd does not join lines at a backslash that is followed by CRLF. Save the file with LF line endings.";
  }
  if (/(?<!\\)[ \t]#/.test(unquoted)) {
    return "systemd takes the comment after this value for a part of it. Move the comment to a line of its own.";
  }
  return undefined;
}
