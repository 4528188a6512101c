/**
 * Splits a runbook into paragraphs and code blocks. It parses line by line instead of using CommonMark, because MDX,
 * MkDocs and MyST allow code fences at any indentation.
 */
import { FRONT_MATTER } from "../ledger/index.ts";
import { commandsOf, isUnfinished, STARTS_WITH_PROGRAM, type BlockContent } from "./commands/split.ts";

/** A paragraph or a code block. */
export interface Passage extends BlockContent {
  /** `markup` is a heading, a tab, an HTML comment or the like. */
  readonly kind: "text" | "code" | "markup";
  /** What follows the opening fence of a code block. */
  readonly info?: string;
  /** The number of the first line, from 1. For a code block, that is the line of its opening fence. */
  readonly line: number;
  readonly text: string;
  /** The headings and tab titles above the passage, outermost first. */
  readonly headings: readonly string[];
  readonly tab: string | null;
  /** The list items that contain the passage, outermost first. */
  readonly items: readonly string[];
  /** Set only if the block has no closing fence: the line number of the next fence, or of the file's last line. */
  readonly unclosedAt?: number;
}

const NO_COMMANDS: BlockContent = { commands: [], output: [] };
const FENCE = /^([\s>]*(?:(?:[-+*]|\d+[.)])\s+)?)(`{3,}|~{3,})([^`]*)$/;
const BULLET = /^(?:[-+*]|\d+[.)]|[a-z][.)])\s+/;
/** Matches the start of a tab in Docusaurus, Hugo, MkDocs or MyST. */
const TAB_START =
  /^(?:(?:<Tab(?:Item)?|\{\{[<%]\s*tab)\s(?:.*?\b(?:value|label|title|name|header)=)?|===\+? )"([^"]+)"|^[`:]{3,}\{(?:tab-item|group-tab|tab)\}\s*(.+)/;
const TAB_END = /^(?:<\/Tab(?:Item)?>|\{\{[<%]\s*\/tab\b)/;
/** A MyST directive whose body is Markdown. */
const MYST_DIRECTIVE = /^(`{3,}|:{3,})\{(?!code|sourcecode|terminal)[\w-]+\}/;
const MARKUP_ONLY_LINE = /^(?::{3}|!!!|\?{3}|\{\{[<%]|<\/?(?!pre)[A-Za-z][^>]*>$|[-*_]{3,}$)/;
const NON_SHELL_LANGUAGE =
  /^(?:ya?ml|jsonc?|log|output|toml|ini|env|properties|conf|systemd|mermaid|diff|python|go|ruby|sql|xml|hcl|promql)$/i;
/** Matches the content of etcd's environment file. These lines would have no effect if run as commands. */
const ETCD_ENV_FILE_CONTENT =
  /^(?=[^]*ETCD_(?:INITIAL_CLUSTER_STATE|FORCE))(?:(?:ETCD_(?:INITIAL|FORCE|LISTEN|ADVERTISE|NAME|DATA_DIR)\w*=.*|#.*)(?:\n+|$))+$/;
const SHELL_LANGUAGE = /^(?:(?:ba|z)?sh|shell)$/i;

/** Splits a runbook into passages. A `.txt` file, or one without blocks and headings, is read as plain text. */
export function passagesOf(text: string, file: string): readonly Passage[] {
  const blankOutLines = (part: string): string => part.replaceAll(/.+/g, "");
  const lines = text.replace(FRONT_MATTER, blankOutLines).split(/\r\n|\r|\n/);
  if (file.endsWith(".txt")) return splitPlainText(lines);
  const frontMatter = (FRONT_MATTER.exec(text)?.slice(0, 1) ?? []).map((part): Passage => ({
    ...NO_COMMANDS,
    kind: "markup",
    line: 1,
    text: part,
    headings: [],
    items: [],
    tab: null,
  }));
  const passages = [...frontMatter, ...splitMarkdown(lines)];
  return passages.some(({ kind }) => kind === "code") || /^#+ /m.test(text) ? passages : splitPlainText(lines);
}

function splitMarkdown(lines: readonly string[]): readonly Passage[] {
  const passages: Passage[] = [];
  const openDirectives: string[] = [];
  let enclosingHeadings: readonly { readonly depth: number; readonly text: string }[] = [];
  let items: readonly { readonly indent: number; readonly text: string }[] = [];
  let tab: { readonly name: string; readonly indent: number; readonly nestingLevel: number } | null = null;
  const addPassage = (passage: Omit<Passage, "headings" | "items" | "tab">): void => {
    const headings = [...enclosingHeadings.map(({ text }) => text), ...(tab === null ? [] : [tab.name])];
    passages.push({ ...passage, headings, tab: tab?.name ?? null, items: items.map(({ text }) => text) });
  };
  const findLineIndex = (startIndex: number, isMatch: (line: string) => boolean): number => {
    let end = startIndex;
    while (end < lines.length && !isMatch(lines[end] ?? "")) end++;
    return end;
  };

  for (let index = 0; index < lines.length; index++) {
    const rawLine = lines[index] ?? "";
    const [content, indent, line] = [trimLine(rawLine), indentOf(rawLine), index + 1];
    if (content === "") continue;
    items = items.filter((item) => item.indent < indent);
    if (tab !== null && (indent <= tab.indent || TAB_END.test(content) || openDirectives.length < tab.nestingLevel))
      tab = null;
    const directive = MYST_DIRECTIVE.exec(content)?.[1];
    if (directive !== undefined) openDirectives.push(directive);
    const tabName = TAB_START.exec(content)?.slice(1).join("");
    if (tabName !== undefined)
      tab = { name: tabName, indent: content.startsWith("=") ? indent : -1, nestingLevel: openDirectives.length };
    const [, margin = "", fence, fenceInfo = ""] = FENCE.exec(rawLine) ?? [];
    const underline = /^(=+|-{2,})\s*$/.exec(lines[index + 1] ?? "")?.[1];
    const heading = /^(#{1,6})\s+(.*?)(?:\s+#+|\s*\{#.*\})?$/.exec(content);

    const addMarkup = (): void =>
      addPassage({ ...NO_COMMANDS, kind: "markup", line, text: lines.slice(line - 1, index + 1).join("\n") });
    if (content === openDirectives.at(-1)) openDirectives.pop();
    else if (content.startsWith("<!--")) {
      index = findLineIndex(index, (row) => row.includes("-->"));
      addMarkup();
    } else if (tabName !== undefined && /^\{\{<.* lang="/.test(content)) {
      // The body of such a tab in Hugo's Docsy is code, without a fence.
      index = findLineIndex(line, (row) => TAB_END.test(trimLine(row))) - 1;
      addPassage({
        ...codePassage(lines.slice(line, index + 1), line + 1, /lang="(\w+)/.exec(content)?.[1] ?? ""),
        line,
      });
    } else if (directive !== undefined || tabName !== undefined || MARKUP_ONLY_LINE.test(content)) {
      addMarkup();
      items = [...items, { indent, text: "" }];
    } else if (fence !== undefined) {
      const end = findLineIndex(line, (row) => trimLine(row).startsWith(fence));
      const isClosed = /^[`~]+\s*$/.test(trimLine(lines[end] ?? ""));
      const rawBody = lines.slice(line, end).map((row) => (margin.includes(">") ? row.replace(/^(?:\s*>)+/, "") : row));
      const body = rawBody.map((row) =>
        fenceInfo.startsWith("{") ? row.replace(/^(\s*):input:/, "$1$$").replace(/^\s*:[\w-]+:.*/, "") : row,
      );
      const language = /[\w-]+/.exec(fenceInfo.replace(/^\{[\w-]+\}/, ""))?.[0] ?? "";
      addPassage({
        ...codePassage(body, line + 1, language),
        info: fenceInfo.trim(),
        line,
        ...(isClosed ? {} : { unclosedAt: Math.min(end + 1, lines.length) }),
      });
      index = isClosed ? end : end - 1;
    } else if (isIndentedCode(content, indent, items.at(-1)?.indent)) {
      index = findLineIndex(line, (row) => trimLine(row) !== "" && indentOf(row) < indent) - 1;
      addPassage({ ...codePassage(lines.slice(line - 1, index + 1), line, ""), line });
    } else if (heading !== null || (underline !== undefined && !BULLET.test(content))) {
      const depth = heading?.[1]?.length ?? (underline?.startsWith("=") === true ? 1 : 2);
      enclosingHeadings = [
        ...enclosingHeadings.filter((title) => title.depth < depth),
        { depth, text: stripMarkup(heading?.[2] ?? content) },
      ];
      addMarkup();
      if (heading === null) index++;
    } else {
      index =
        findLineIndex(line, (row) =>
          [/^$|^#+ |^<!--|^\|/, FENCE, BULLET, MARKUP_ONLY_LINE, TAB_START].some((start) => start.test(trimLine(row))),
        ) - 1;
      const text = lines
        .slice(line - 1, index + 1)
        .map(trimLine)
        .join(" ");
      addPassage({ ...NO_COMMANDS, kind: "text", line, text });
      if (BULLET.test(content)) items = [...items, { indent, text }];
    }
  }
  return passages;
}

/** Indented text under a list item continues the item, unless it starts with a command. */
function isIndentedCode(content: string, indent: number, itemIndent: number | undefined): boolean {
  if (BULLET.test(content) || indent < (itemIndent ?? 0) + 4) return false;
  return itemIndent === undefined || indent >= itemIndent + 6 || STARTS_WITH_PROGRAM.test(content);
}

function codePassage(
  body: readonly string[],
  firstLine: number,
  language: string,
): Pick<Passage, "commands" | "kind" | "output" | "text"> {
  const margin = body.reduce(
    (minIndent, row) => (row.trim() === "" ? minIndent : Math.min(minIndent, row.search(/\S/))),
    Infinity,
  );
  const text = body.map((row) => row.slice(margin)).join("\n");
  return {
    kind: "code",
    text,
    ...(NON_SHELL_LANGUAGE.test(language) || ETCD_ENV_FILE_CONTENT.test(text)
      ? NO_COMMANDS
      : commandsOf(text, firstLine, SHELL_LANGUAGE.test(language))),
  };
}

/** Plain text has no fences or headings, so a line counts as code if it begins with a known program. */
function splitPlainText(lines: readonly string[]): readonly Passage[] {
  const passages: Passage[] = [];
  const emptyContext = { headings: [], items: [], tab: null };
  for (let index = 0; index < lines.length; index++) {
    const line = index + 1;
    const text = (lines[index] ?? "").trim().replace(/^(?:\[.*?\])?[$#] /, (prompt) => (prompt === "# " ? "" : prompt));
    if (!STARTS_WITH_PROGRAM.test(text)) {
      if (/\w/.test(text))
        passages.push({ ...emptyContext, ...NO_COMMANDS, kind: "text", line, text: lines[index]?.trim() ?? "" });
      continue;
    }
    const body = [text];
    // Append lines until the command parses. Skip a loop flattened to one line (ending in ` done`): it never would.
    while (!text.endsWith(" done") && index + 1 < lines.length && isUnfinished(body.join("\n")))
      body.push(lines[++index] ?? "");
    passages.push({ ...emptyContext, ...codePassage(body, line, "sh"), line });
  }
  return passages;
}

function trimLine(line: string): string {
  return line.replace(/^[\s>]+/, "").trimEnd();
}

function indentOf(line: string): number {
  return line
    .replace(/^(?:> ?)+/, "")
    .replaceAll("\t", "    ")
    .search(/\S|$/);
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
  return stripMarkup(text).toLowerCase().includes(stripMarkup(quote).toLowerCase());
}

/** The nearest heading above the passage. A tab's title is none. */
export function headingOf({ headings, tab }: Passage): string | undefined {
  return headings.at(tab === null ? -1 : -2);
}

/** The name of the passage's section: its heading, or `Heading > Tab`. */
export function sectionOf({ headings, tab }: Passage): string {
  return headings.slice(tab === null ? -1 : -2).join(" > ") || "(top)";
}

/** Whether the passage is in the section `Heading` or `Heading > Heading`, or in one below it. */
export function isUnder(path: string, { headings }: Passage): boolean {
  const normalize = (heading: string): string =>
    stripMarkup(heading)
      .replace(/^[\d.]+ /, "")
      .toLowerCase();
  const parts = new Set(
    (headings.length === 0 ? ["(top)"] : headings).flatMap((heading) => heading.split(" > ")).map(normalize),
  );
  return path.split(" > ").every((part) => parts.has(normalize(part)));
}
