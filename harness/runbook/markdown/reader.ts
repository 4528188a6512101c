/**
 * Gives each paragraph and code block of a page its headings, list items and tab. All code comes from the parser. The
 * rest is read line by line, because CommonMark does not know the tabs and admonitions of documentation sites.
 */
import { dedent, startsWithProgram } from "../commands/lines.ts";
import { BULLET, languageOf, stripMarkup, type Block, type ParsedCode } from "./blocks.ts";
import { codeBlock, NO_COMMANDS, type UnplacedBlock } from "./code-block.ts";
import {
  directiveFenceOf,
  indentsItsBody,
  isMarkupOnly,
  TAB_END,
  tabNameOf,
  withoutDirectiveOptions,
} from "./dialects.ts";
import { parseCode, parseCodeAtAnyIndent } from "./parse-code.ts";

const FENCE = /^[\s>]*(?:(?:[-+*]|\d+[.)])\s+)?(`{3,}|~{3,})[^`]*$/;

/** The first line of a block. */
interface Start {
  readonly index: number;
  readonly raw: string;
  /** The line without its indentation and the marks of a quotation. */
  readonly content: string;
  readonly indent: number;
}

/** A list item, or a line of markup with text below it. */
interface Item {
  readonly indent: number;
  /** Empty for markup. */
  readonly text: string;
  /** Set if its indented body is Markdown, although CommonMark takes it for code. */
  readonly hasIndentedBody?: boolean;
}

/** Each `#read` method returns the index of the line after what it has read, or undefined if that does not start here. */
export class MarkdownReader {
  readonly #lines: readonly string[];
  readonly #blocks: Block[] = [];
  /** The fences of the MyST directives that are open. */
  readonly #directives: string[] = [];
  /** For the index of a line, the parser's code on it. A line of HTML can have several blocks. */
  readonly #codeByIndex = new Map<number, readonly ParsedCode[]>();
  #headings: { readonly depth: number; readonly text: string }[] = [];
  #items: Item[] = [];
  #tab: { readonly name: string; readonly indent: number; readonly directiveCount: number } | undefined;

  constructor(lines: readonly string[]) {
    this.#lines = lines;
  }

  read(): readonly Block[] {
    this.#parseFrom(0);

    let index = 0;
    while (index < this.#lines.length) index = this.#readBlock(index);
    return this.#blocks;
  }

  #parseFrom(firstIndex: number): void {
    this.#codeByIndex.clear();

    for (const code of parseCode(this.#lines.slice(firstIndex), firstIndex + 1)) {
      for (let index = code.line - 1; index < code.lastLine; index++) {
        this.#codeByIndex.set(index, [...this.#codeAt(index), code]);
      }
    }
  }

  #codeAt(index: number): readonly ParsedCode[] {
    return this.#codeByIndex.get(index) ?? [];
  }

  #readBlock(index: number): number {
    // CommonMark misses a fence directly below an HTML tag, and may then take its closing fence for an opening one.
    const isOutOfStep = this.#codeAt(index).some(({ form, line }) => form !== "indented" && line <= index);
    if (isOutOfStep) this.#parseFrom(index);

    const raw = this.#lines[index] ?? "";
    const start = { index, raw, content: trimLine(raw), indent: indentOf(raw) };
    if (start.content === "" && !this.#startsCode(index)) return index + 1;

    this.#leaveContainers(start);
    return (
      this.#readFencedCode(start) ??
      this.#readPreElements(start) ??
      this.#readIndentedCode(start) ??
      this.#readDirectiveEnd(start) ??
      this.#readComment(start) ??
      this.#readNestedCode(start) ??
      this.#readMarkup(start) ??
      this.#readIndentedCommands(start) ??
      this.#readHeading(start) ??
      this.#readParagraph(start)
    );
  }

  #startsCode(index: number): boolean {
    return this.#codeAt(index).some(({ line }) => line === index + 1);
  }

  /** Closes the list items and the tab that do not hold this line. */
  #leaveContainers({ content, indent }: Start): void {
    this.#items = this.#items.filter((item) => item.indent < indent);
    if (this.#tab === undefined) return;

    const hasDirectiveEnded = this.#directives.length < this.#tab.directiveCount;
    if (indent <= this.#tab.indent || TAB_END.test(content) || hasDirectiveEnded) this.#tab = undefined;
  }

  #readFencedCode({ index }: Start): number | undefined {
    const [code] = this.#codeAt(index);
    return code?.form === "fenced" ? this.#addCode(code) : undefined;
  }

  /** Also reads the text that shares their lines, such as the other cells of a table's row. */
  #readPreElements(start: Start): number | undefined {
    const { index } = start;
    if (this.#codeAt(index)[0]?.form !== "html") return undefined;

    const elements = new Set<ParsedCode>();
    let end = index + 1;
    for (let current = index; current < end; current++) {
      for (const element of this.#codeAt(current)) {
        elements.add(element);
        end = Math.max(end, element.lastLine);
      }
    }

    const textAround = this.#textOf(index, end).replaceAll(/<pre\b.*?(?:<\/pre>|$)/gi, "");
    if (/\p{L}/u.test(textAround.replaceAll(/<[^<>]*>/g, ""))) this.#addParagraph(start, textAround.trim());

    for (const element of elements) this.#addCode(element);
    return end;
  }

  #readIndentedCode({ content, index }: Start): number | undefined {
    const [code] = this.#codeAt(index);
    if (code?.form !== "indented" || this.#isInIndentedBody()) return undefined;

    // A fence that is indented too far for CommonMark still starts a block of its own, unless commands lead to it.
    const lines = code.text.split("\n").slice(index + 1 - code.line);
    const fenceIndex = startsWithProgram(content) ? -1 : lines.findIndex((line) => FENCE.test(line));
    if (fenceIndex === 0) return undefined;

    const ownLines = fenceIndex === -1 ? lines : lines.slice(0, fenceIndex);
    this.#add(index, codeBlock(ownLines.join("\n"), index + 1, ""));
    return index + ownLines.length;
  }

  #isInIndentedBody(): boolean {
    return this.#items.some(({ hasIndentedBody }) => hasIndentedBody === true);
  }

  #readDirectiveEnd({ content, index }: Start): number | undefined {
    if (content !== this.#directives.at(-1)) return undefined;

    this.#directives.pop();
    return index + 1;
  }

  #readComment({ content, index }: Start): number | undefined {
    if (!content.startsWith("<!--")) return undefined;

    const end = this.#findLine(index, (line) => line.includes("-->")) + 1;
    this.#addMarkup(index, end);
    return end;
  }

  /** MDX and MkDocs show a fenced block or a `<pre>` at any indentation, and directly below an HTML tag. */
  #readNestedCode({ content, index, raw }: Start): number | undefined {
    const fence = FENCE.exec(raw)?.[1];
    const isCode = fence === undefined ? /^<pre\b/i.test(content) : directiveFenceOf(content) === undefined;
    if (!isCode) return undefined;

    const lastIndex =
      fence === undefined
        ? this.#findLine(index, (line) => /<\/pre>/i.test(line))
        : this.#findLine(index + 1, (line) => closesFence(trimLine(line), fence));

    const [code] = parseCodeAtAnyIndent(this.#lines.slice(index, lastIndex + 1), index + 1);
    return code && this.#addCode(code);
  }

  /** Reads the start of a directive or tab, or another line that has only markup. */
  #readMarkup({ content, indent, index }: Start): number | undefined {
    const directive = directiveFenceOf(content);
    const name = tabNameOf(content);
    if (directive === undefined && name === undefined && !isMarkupOnly(content)) return undefined;

    if (directive !== undefined) this.#directives.push(directive);
    if (name !== undefined) {
      // Only a tab of MkDocs ends with its indentation.
      this.#tab = { name, indent: content.startsWith("=") ? indent : -1, directiveCount: this.#directives.length };
      if (/^\{\{<.* lang="/.test(content)) return this.#readCodeTab(index, content);
    }

    this.#addMarkup(index, index + 1);
    this.#items.push({ indent, text: "", hasIndentedBody: indentsItsBody(content) });
    return index + 1;
  }

  /** In Hugo's Docsy, the body of a tab with a language is code without a fence. */
  #readCodeTab(index: number, shortcode: string): number {
    const end = this.#findLine(index + 1, (line) => TAB_END.test(trimLine(line)));
    const language = /lang="(\w+)/.exec(shortcode)?.[1] ?? "";
    this.#add(index, codeBlock(dedent(this.#lines.slice(index + 1, end)).join("\n"), index + 2, language));
    return end;
  }

  /**
   * Reads indented text that continues a list item or an admonition, if it starts with a command. In an admonition or
   * a tab, text that is indented further than the body is code in any case.
   */
  #readIndentedCommands({ content, indent, index }: Start): number | undefined {
    const depth = indent - (this.#items.at(-1)?.indent ?? 0);
    const isBelowBody = this.#isInIndentedBody() && depth >= 6 && !BULLET.test(content);
    if (depth < 4 || !(isBelowBody || startsWithProgram(content))) return undefined;

    const end = this.#findLine(index + 1, (line) => trimLine(line) !== "" && indentOf(line) < indent);
    const [code] = parseCode(this.#lines.slice(index, end), index + 1);
    if (code?.line !== index + 1) return undefined;

    // Without the lines above, the parser cannot know how much of the indentation belongs to the item.
    return this.#addCode({ ...code, text: dedent(code.text.split("\n")).join("\n") });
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

  #readParagraph(start: Start): number {
    const { index } = start;
    const end = this.#findLine(index + 1, (line, other) => endsParagraph(trimLine(line)) || this.#startsCode(other));

    this.#addParagraph(start, this.#textOf(index, end));
    return end;
  }

  #textOf(index: number, end: number): string {
    return this.#lines.slice(index, end).map(trimLine).join(" ");
  }

  #addParagraph({ indent, index }: Start, text: string): void {
    this.#add(index, { ...NO_COMMANDS, kind: "text", text });
    if (BULLET.test(text)) this.#items.push({ indent, text });
  }

  /** @returns the index of the line after the block. */
  #addCode({ form: _form, lastLine, line, text, textLine, ...fence }: ParsedCode): number {
    const { info = "" } = fence;
    this.#add(line - 1, { ...codeBlock(withoutDirectiveOptions(text, info), textLine, languageOf(info)), ...fence });
    return lastLine;
  }

  #addHeading(index: number, depth: number, title: string): void {
    this.#headings = this.#headings.filter((heading) => heading.depth < depth);
    this.#headings.push({ depth, text: stripMarkup(title) });
    this.#add(index, { ...NO_COMMANDS, kind: "markup", isHeading: true, text: this.#lines[index] ?? "" });
  }

  #addMarkup(index: number, end: number): void {
    this.#add(index, { ...NO_COMMANDS, kind: "markup", text: this.#lines.slice(index, end).join("\n") });
  }

  #add(index: number, block: UnplacedBlock): void {
    const tab = this.#tab?.name ?? null;
    const headings = this.#headings.map(({ text }) => text);
    if (tab !== null) headings.push(tab);

    this.#blocks.push({ ...block, line: index + 1, headings, tab, items: this.#items.map(({ text }) => text) });
  }

  /** The index of the first matching line from `start` on, or the number of lines. */
  #findLine(start: number, isMatch: (line: string, index: number) => boolean): number {
    let index = start;
    while (index < this.#lines.length && !isMatch(this.#lines[index] ?? "", index)) index++;
    return index;
  }
}

function closesFence(content: string, fence: string): boolean {
  return content.startsWith(fence) && /^[`~]+$/.test(content);
}

function endsParagraph(content: string): boolean {
  const startsBlock = /^#+ |^<!--|^\|/.test(content) || FENCE.test(content) || BULLET.test(content);
  return content === "" || startsBlock || isMarkupOnly(content) || tabNameOf(content) !== undefined;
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
