/** The syntax of systemd's files: systemd.syntax(7), and `EnvironmentFile=` in systemd.exec(5). */

/** One `Key=value` of a unit or a drop-in. */
export interface Directive {
  readonly key: string;
  readonly value: string;
  readonly file: string;
  readonly line: number;
}

/** Lists the directives of a unit or a drop-in. A line that ends with a backslash goes on below. */
export function parseUnit(file: string, text: string): readonly Directive[] {
  const directives: Directive[] = [];

  for (const { content, line } of joinContinuedLines(text)) {
    const [, key, value = ""] = /^([\w-]+)\s*=\s*(.*)$/.exec(content) ?? [];
    if (key !== undefined) directives.push({ key, value, file, line });
  }
  return directives;
}

function joinContinuedLines(text: string): readonly { readonly content: string; readonly line: number }[] {
  const lines: { content: string; line: number }[] = [];

  for (const [index, rawLine] of text.split("\n").entries()) {
    const content = rawLine.trim();
    if (/^[#;]/.test(content)) continue;

    const previous = lines.at(-1);
    if (previous?.content.endsWith("\\")) {
      previous.content = `${previous.content.slice(0, -1)} ${content}`.trim();
    } else {
      lines.push({ content, line: index + 1 });
    }
  }
  return lines;
}

const DOUBLE_QUOTED = String.raw`"((?:[^"\\]|\\.)*)"`;
const SINGLE_QUOTED = `'([^']*)'`;
const WORD = new RegExp(String.raw`(?:${DOUBLE_QUOTED}|${SINGLE_QUOTED}|\\.|\S)+`, "gs");
const QUOTED_PART = new RegExp(String.raw`${DOUBLE_QUOTED}|${SINGLE_QUOTED}|\\(.)`, "gs");

/** Splits a value at the spaces outside quotes, and removes the quotes. */
export function splitWords(value: string): readonly string[] {
  return (value.match(WORD) ?? []).map(unquote);
}

function unquote(word: string): string {
  return word.replaceAll(
    QUOTED_PART,
    (_, inDoubleQuotes?: string, inSingleQuotes?: string, escaped?: string) =>
      inDoubleQuotes?.replaceAll(/\\(["\\$`])/g, "$1") ?? inSingleQuotes ?? escaped ?? "",
  );
}

/** Only a value that starts with a quote is quoted. A `#` after a value belongs to it. */
const ASSIGNMENT = new RegExp(
  String.raw`^[ \t]*(\w+)[ \t]*=[ \t]*((?:${DOUBLE_QUOTED}|${SINGLE_QUOTED})?[^\n]*)`,
  "gms",
);

/** The variables of an environment file. Like systemd, it skips any other line, such as one with `export`. */
export function parseEnvironmentFile(text: string): Readonly<Record<string, string>> {
  const joined = text.replaceAll(/^[ \t]*[#;].*/gm, "").replaceAll("\\\n", "");
  const variables: Record<string, string> = {};

  for (const [, name = "", rawValue = ""] of joined.matchAll(ASSIGNMENT)) {
    const value = rawValue.trim();
    variables[name] = /^["']/.test(value) ? unquote(value) : value.replaceAll(/\\(.)/g, "$1");
  }
  return variables;
}
