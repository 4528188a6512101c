/** Parses a service's unit as systemd does (systemd.syntax(7), and src/shared/conf-parser.c). */
import { didYouMean } from "../../core/index.ts";
import { KEYS_BY_SECTION } from "./unit-keys.ts";

/** One `Key=value` of a unit or a drop-in. */
export interface Directive {
  readonly key: string;
  readonly value: string;
  readonly file: string;
  readonly line: number;
}

/** A unit or a drop-in. */
export interface UnitFile {
  readonly directives: readonly Directive[];
  /** The lines that systemd skips with a warning. `problem` says why. */
  readonly skipped: readonly { readonly line: number; readonly problem: string }[];
}

/** systemd leaves sections and keys with this prefix to other programs. */
const EXTENSION_PREFIX = "X-";

/** @param file its name in messages. */
export function parseUnit(file: string, text: string): UnitFile {
  const directives: Directive[] = [];
  const skipped: { line: number; problem: string }[] = [];
  let section: string | undefined;

  for (const { content, line } of logicalLinesOf(text)) {
    if (content.startsWith("[")) {
      section = content.endsWith("]") ? content.slice(1, -1) : content;
      const isKnown = KEYS_BY_SECTION.has(section) || section.startsWith(EXTENSION_PREFIX);
      if (!isKnown) skipped.push({ line, problem: "systemd knows only the sections [Unit], [Service] and [Install]." });
      continue;
    }

    const isInOtherSection = section !== undefined && !KEYS_BY_SECTION.has(section);
    if (isInOtherSection || content.startsWith(EXTENSION_PREFIX)) continue;

    const [key = "", value] = content.split(/=(.*)/s, 2).map(trim);
    const problem = directiveProblem(section, key, value);
    if (problem === undefined) {
      directives.push({ key, value: value ?? "", file, line });
    } else {
      skipped.push({ line, problem: `systemd skips this line, because ${problem}` });
    }
  }
  return { directives, skipped };
}

/** Lists the lines that are neither empty nor comments. A line whose last character is a backslash goes on below. */
export function logicalLinesOf(text: string): readonly { readonly content: string; readonly line: number }[] {
  const lines: { content: string; line: number }[] = [];
  let isContinued = false;

  for (const [index, rawLine] of text.split(/\r\n|\r|\n/).entries()) {
    if (/^[ \t]*[#;]/.test(rawLine)) continue;

    const start: { content: string; line: number } | undefined = isContinued ? lines.pop() : undefined;
    isContinued = /(?<!\\)(?:\\\\)*\\$/.test(rawLine);
    const content = isContinued ? `${rawLine.slice(0, -1)} ` : rawLine;
    lines.push({ content: (start?.content ?? "") + content, line: start?.line ?? index + 1 });
  }

  return lines.map(({ content, line }) => ({ content: trim(content), line })).filter(({ content }) => content !== "");
}

/** Unlike `String.trim`, systemd leaves a no-break space. */
function trim(text: string): string {
  return text.replaceAll(/^[ \t]+|[ \t]+$/g, "");
}

function directiveProblem(section: string | undefined, key: string, value: string | undefined): string | undefined {
  if (section === undefined) return "no section starts above it. Put it below [Unit], [Service] or [Install].";
  if (value === undefined || key.startsWith("-")) {
    return "it is not Key=value. If it continues the line above, end that line with a backslash, and no space after it.";
  }

  const keys = KEYS_BY_SECTION.get(section) ?? [];
  if (keys.includes(key)) return valueProblem(key, value);

  const [ownSection] = KEYS_BY_SECTION.entries().find(([, otherKeys]) => otherKeys.includes(key)) ?? [];
  if (ownSection !== undefined) return `${key}= is in [${section}]. Move it to [${ownSection}].`;
  return `[${section}] has no such key.${didYouMean(key, keys)}`;
}

/** Checks only the values that decide how a member starts. An empty value resets its key. */
function valueProblem(key: string, value: string): string | undefined {
  if (value === "") return undefined;

  if (key === "EnvironmentFile" && !/^-?[/%]/.test(value)) return "it needs an absolute path, without quotes.";
  if (key === "Type" && !/^(?:simple|exec|forking|oneshot|dbus|notify|notify-reload|idle)$/.test(value)) {
    return "its value is not a type of service, such as notify.";
  }

  const hasOpenQuote = /["']/.test(value.replaceAll(QUOTED_PART, ""));
  return key === "ExecStart" && hasOpenQuote ? "a quote is not closed." : undefined;
}

const DOUBLE_QUOTED = String.raw`"((?:[^"\\]|\\.)*)"`;
const SINGLE_QUOTED = String.raw`'((?:[^'\\]|\\.)*)'`;
const WORD = new RegExp(String.raw`(?:${DOUBLE_QUOTED}|${SINGLE_QUOTED}|\\.|[^ \t\r\n])+`, "gs");
const QUOTED_PART = new RegExp(String.raw`${DOUBLE_QUOTED}|${SINGLE_QUOTED}|\\(.)`, "gs");

/** Splits a value at the spaces outside quotes, and removes the quotes. */
export function splitWords(value: string): readonly string[] {
  return (value.match(WORD) ?? []).map(unquote);
}

function unquote(word: string): string {
  return word.replaceAll(
    QUOTED_PART,
    (_, inDoubleQuotes?: string, inSingleQuotes?: string, escaped?: string) =>
      (inDoubleQuotes ?? inSingleQuotes)?.replaceAll(/\\(["'\\])/g, "$1") ?? escaped ?? "",
  );
}
