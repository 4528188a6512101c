/**
 * Splits a runbook into paragraphs and code blocks. It parses line by line instead of using CommonMark, because MDX,
 * MkDocs and MyST allow code fences at any indentation.
 */
import { FRONT_MATTER } from "../../ledger/index.ts";
import { startsWithProgram } from "../commands/lines.ts";
import { commandsOf, isUnfinished, type BlockContent } from "../commands/split.ts";
import { BULLET, languageOf, stripMarkup, type Block } from "./blocks.ts";

const NO_COMMANDS: BlockContent = { commands: [], output: [], comments: [] };
const TOP_LEVEL = { headings: [], items: [], tab: null } as const;

const FENCE = /^([\s>]*(?:(?:[-+*]|\d+[.)])\s+)?)(`{3,}|~{3,})([^`]*)$/;
const TAB_END = /^(?:<\/Tab(?:Item)?>|\{\{[<%]\s*\/tab\b)/;
/** A MyST directive whose body is Markdown. */
const MYST_DIRECTIVE = /^(`{3,}|:{3,})\{(?!code|sourcecode|terminal)[\w-]+\}/;

const SHELL_LANGUAGES = new Set(["sh", "bash", "zsh", "shell"]);
const OTHER_LANGUAGES = new Set(
  "yaml yml json jsonc log output toml ini env properties conf systemd mermaid diff python go ruby sql xml hcl promql".split(
    " ",
  ),
);

/** Splits a runbook into blocks. A `.txt` file, or one without blocks and headings, is read as plain text. */
export function blocksOf(text: string, file: string): readonly Block[] {
  const blankOutLines = (part: string): string => part.replaceAll(/.+/g, "");
  const lines = text.replace(FRONT_MATTER, blankOutLines).split(/\r\n|\r|\n/);
  if (file.endsWith(".txt")) return splitPlainText(lines);

  const blocks = new MarkdownReader(lines).read();
  const isMarkdown = blocks.some(({ kind }) => kind === "code") || /^#+ /m.test(text);
  if (!isMarkdown) return splitPlainText(lines);

  const frontMatter = FRONT_MATTER.exec(text)?.[0];
  if (frontMatter === undefined) return blocks;
  return [{ ...TOP_LEVEL, ...NO_COMMANDS, kind: "markup", line: 1, text: frontMatter }, ...blocks];
}

/** The first line of a block. */
interface Start {
  readonly index: number;
  readonly raw: string;
  /** The line without its indentation and the marks of a quotation. */
  readonly content: string;
  readonly indent: number;
}

/** Each `#read` method returns the index of the line after what it has read, or undefined if that does not start here. */
class MarkdownReader {
  readonly #lines: readonly string[];
  readonly #blocks: Block[] = [];
  /** The fences of the MyST directives that are open. */
  readonly #directives: string[] = [];
  #headings: { readonly depth: number; readonly text: string }[] = [];
  #items: { readonly indent: number; readonly text: string }[] = [];
  #tab: { readonly name: string; readonly indent: number; readonly directiveCount: number } | undefined;

  constructor(lines: readonly string[]) {
    this.#lines = lines;
  }

  read(): readonly Block[] {
    let index = 0;
    while (index < this.#lines.length) index = this.#readBlock(index);
    return this.#blocks;
  }

  #readBlock(index: number): number {
    const raw = this.#lines[index] ?? "";
    const start = { index, raw, content: trimLine(raw), indent: indentOf(raw) };
    if (start.content === "") return index + 1;

    this.#leaveContainers(start);
    if (start.content === this.#directives.at(-1)) {
      this.#directives.pop();
      return index + 1;
    }

    return (
      this.#readComment(start) ??
      this.#readMarkup(start) ??
      this.#readFencedCode(start) ??
      this.#readIndentedCode(start) ??
      this.#readHeading(start) ??
      this.#readParagraph(start)
    );
  }

  /** Closes the list items and the tab that do not hold this line. */
  #leaveContainers({ content, indent }: Start): void {
    this.#items = this.#items.filter((item) => item.indent < indent);
    if (this.#tab === undefined) return;

    const hasDirectiveEnded = this.#directives.length < this.#tab.directiveCount;
    if (indent <= this.#tab.indent || TAB_END.test(content) || hasDirectiveEnded) this.#tab = undefined;
  }

  #readComment({ content, index }: Start): number | undefined {
    if (!content.startsWith("<!--")) return undefined;

    const end = this.#findLine(index, (line) => line.includes("-->")) + 1;
    this.#addMarkup(index, end);
    return end;
  }

  /** Reads the start of a directive or tab, or another line that has only markup. */
  #readMarkup({ content, indent, index }: Start): number | undefined {
    const directive = MYST_DIRECTIVE.exec(content)?.[1];
    const name = tabNameOf(content);
    if (directive === undefined && name === undefined && !isMarkupOnly(content)) return undefined;

    if (directive !== undefined) this.#directives.push(directive);
    if (name !== undefined) {
      // Only a tab of MkDocs ends with its indentation.
      this.#tab = { name, indent: content.startsWith("=") ? indent : -1, directiveCount: this.#directives.length };
      if (/^\{\{<.* lang="/.test(content)) return this.#readCodeTab(index, content);
    }

    this.#addMarkup(index, index + 1);
    this.#items.push({ indent, text: "" });
    return index + 1;
  }

  /** In Hugo's Docsy, the body of a tab with a language is code without a fence. */
  #readCodeTab(index: number, shortcode: string): number {
    const end = this.#findLine(index + 1, (line) => TAB_END.test(trimLine(line)));
    const language = /lang="(\w+)/.exec(shortcode)?.[1] ?? "";
    this.#add(index, codeBlock(this.#lines.slice(index + 1, end), index + 2, language));
    return end;
  }

  #readFencedCode({ index, raw }: Start): number | undefined {
    const [, margin = "", fence, info = ""] = FENCE.exec(raw) ?? [];
    if (fence === undefined) return undefined;

    const end = this.#findLine(index + 1, (line) => trimLine(line).startsWith(fence));
    let body = this.#lines.slice(index + 1, end);
    if (margin.includes(">")) body = body.map((line) => line.replace(/^(?:\s*>)+/, ""));
    if (info.startsWith("{")) body = body.map(withoutMystOption);

    const block = { ...codeBlock(body, index + 2, languageOf(info)), info: info.trim() };

    const isClosed = /^[`~]+\s*$/.test(trimLine(this.#lines[end] ?? ""));
    if (isClosed) {
      this.#add(index, block);
      return end + 1;
    }
    this.#add(index, { ...block, unclosedAt: Math.min(end + 1, this.#lines.length) });
    return end;
  }

  #readIndentedCode({ content, indent, index }: Start): number | undefined {
    if (!isIndentedCode(content, indent, this.#items.at(-1)?.indent)) return undefined;

    const end = this.#findLine(index + 1, (line) => trimLine(line) !== "" && indentOf(line) < indent);
    this.#add(index, codeBlock(this.#lines.slice(index, end), index + 1, ""));
    return end;
  }

  #readHeading({ content, index }: Start): number | undefined {
    const [, hashes, title = ""] = /^(#{1,6})\s+(.*?)(?:\s+#+|\s*\{#.*\})?$/.exec(content) ?? [];
    if (hashes !== undefined) {
      this.#addHeading(index, hashes.length, title);
      return index + 1;
    }

    const nextLine = this.#lines[index + 1] ?? "";
    const isUnderlined = /^(?:=+|-{2,})\s*$/.test(nextLine);
    if (!isUnderlined || BULLET.test(content)) return undefined;

    this.#addHeading(index, nextLine.startsWith("=") ? 1 : 2, content);
    return index + 2;
  }

  #readParagraph({ content, indent, index }: Start): number {
    const end = this.#findLine(index + 1, (line) => endsParagraph(trimLine(line)));
    const text = this.#lines.slice(index, end).map(trimLine).join(" ");

    this.#add(index, { ...NO_COMMANDS, kind: "text", text });
    if (BULLET.test(content)) this.#items.push({ indent, text });
    return end;
  }

  #addHeading(index: number, depth: number, title: string): void {
    this.#headings = this.#headings.filter((heading) => heading.depth < depth);
    this.#headings.push({ depth, text: stripMarkup(title) });
    this.#add(index, { ...NO_COMMANDS, kind: "markup", isHeading: true, text: this.#lines[index] ?? "" });
  }

  #addMarkup(index: number, end: number): void {
    this.#add(index, { ...NO_COMMANDS, kind: "markup", text: this.#lines.slice(index, end).join("\n") });
  }

  #add(index: number, block: Omit<Block, "headings" | "items" | "line" | "tab">): void {
    const tab = this.#tab?.name ?? null;
    const headings = this.#headings.map(({ text }) => text);
    if (tab !== null) headings.push(tab);

    this.#blocks.push({ ...block, line: index + 1, headings, tab, items: this.#items.map(({ text }) => text) });
  }

  /** The index of the first matching line from `start` on, or the number of lines. */
  #findLine(start: number, isMatch: (line: string) => boolean): number {
    let index = start;
    while (index < this.#lines.length && !isMatch(this.#lines[index] ?? "")) index++;
    return index;
  }
}

/** The title of the tab that the line starts in Docusaurus, Hugo, MkDocs or MyST. */
function tabNameOf(content: string): string | undefined {
  const attributes = /^(?:<Tab(?:Item)?|\{\{[<%]\s*tab)\s(.*)/.exec(content)?.[1];
  if (attributes !== undefined) {
    const named = /\b(?:value|label|title|name|header)="([^"]+)"/.exec(attributes);
    const positional = /^"([^"]+)"/.exec(attributes);
    return (named ?? positional)?.[1];
  }

  const mkDocs = /^===\+? "([^"]+)"/.exec(content);
  const myst = /^[`:]{3,}\{(?:tab-item|group-tab|tab)\}\s*(.+)/.exec(content);
  return (mkDocs ?? myst)?.[1];
}

function isMarkupOnly(content: string): boolean {
  const isAdmonitionOrShortcode = [":::", "!!!", "???", "{{<", "{{%"].some((mark) => content.startsWith(mark));
  const isHtmlTag = /^<\/?(?!pre)[A-Za-z][^>]*>$/.test(content);
  const isRule = /^[-*_]{3,}$/.test(content);
  return isAdmonitionOrShortcode || isHtmlTag || isRule;
}

function endsParagraph(content: string): boolean {
  const startsBlock = /^#+ |^<!--|^\|/.test(content) || FENCE.test(content) || BULLET.test(content);
  return content === "" || startsBlock || isMarkupOnly(content) || tabNameOf(content) !== undefined;
}

/** Turns `:input:` into a prompt, and blanks out any other option. */
function withoutMystOption(line: string): string {
  return line.replace(/^(\s*):input:/, "$1$$").replace(/^\s*:[\w-]+:.*/, "");
}

/** Indented text under a list item continues the item, unless it starts with a command. */
function isIndentedCode(content: string, indent: number, itemIndent: number | undefined): boolean {
  if (BULLET.test(content) || indent < (itemIndent ?? 0) + 4) return false;
  return itemIndent === undefined || indent >= itemIndent + 6 || startsWithProgram(content);
}

function codeBlock(
  body: readonly string[],
  firstLine: number,
  language: string,
): Pick<Block, "commands" | "comments" | "kind" | "output" | "text"> {
  const indents = body.filter((line) => line.trim() !== "").map((line) => line.search(/\S/));
  const margin = indents.reduce((smallest, indent) => Math.min(smallest, indent), Infinity);
  const text = body.map((line) => line.slice(margin)).join("\n");

  if (OTHER_LANGUAGES.has(language.toLowerCase()) || isEtcdEnvironmentFile(text)) {
    return { kind: "code", text, ...NO_COMMANDS };
  }
  return { kind: "code", text, ...commandsOf(text, firstLine, SHELL_LANGUAGES.has(language.toLowerCase())) };
}

/** The lines of such a file would have no effect if they ran as commands. */
function isEtcdEnvironmentFile(text: string): boolean {
  if (!/ETCD_(?:INITIAL_CLUSTER_STATE|FORCE)/.test(text)) return false;

  const settings = text
    .trimEnd()
    .split(/\n+/)
    .filter((line) => !line.startsWith("#"));
  return settings.every((line) => /^ETCD_(?:INITIAL|FORCE|LISTEN|ADVERTISE|NAME|DATA_DIR)\w*=/.test(line));
}

/** Plain text has no fences or headings, so a line counts as code if it begins with a known program. */
function splitPlainText(lines: readonly string[]): readonly Block[] {
  const blocks: Block[] = [];

  for (let index = 0; index < lines.length; index++) {
    const line = index + 1;
    const text = (lines[index] ?? "").trim();
    const command = text.replace(/^# /, "");

    if (!startsWithProgram(command)) {
      if (/\w/.test(text)) blocks.push({ ...TOP_LEVEL, ...NO_COMMANDS, kind: "text", line, text });
      continue;
    }

    // Append lines until the command parses. A loop that was flattened to one line never would.
    const isFlattenedLoop = command.endsWith(" done");
    const body = [command];
    while (index + 1 < lines.length && isUnfinished(body.join("\n"))) {
      if (isFlattenedLoop) break;
      index++;
      body.push(lines[index] ?? "");
    }
    blocks.push({ ...TOP_LEVEL, ...codeBlock(body, line, "sh"), line });
  }
  return blocks;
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
