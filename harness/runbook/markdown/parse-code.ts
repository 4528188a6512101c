/** Finds the code that a renderer shows, with a CommonMark parser. */
import type { Code, Nodes, RootContent } from "mdast";
import { fromMarkdown } from "mdast-util-from-markdown";
import type { ParsedCode } from "./blocks.ts";
import { opensMarkdownDirective } from "./dialects.ts";
import { preElementsAt } from "./pre-elements.ts";

/** The text of each fence, by the offsets of its start and its end. */
type Fences = ReadonlyMap<number | undefined, string>;

/** Links and emphasis hold no code block, and some texts make them very slow to parse. */
const UNUSED_CONSTRUCTS = ["attention", "labelStartImage", "labelStartLink", "labelEnd"];

/** Lists the code blocks of some lines of Markdown, from the top. */
export function parseCode(lines: readonly string[], firstLine: number): readonly ParsedCode[] {
  return parse(lines, firstLine, UNUSED_CONSTRUCTS);
}

/** Parses as MDX does, in which a fence or an HTML element may have any indentation. */
export function parseCodeAtAnyIndent(lines: readonly string[], firstLine: number): readonly ParsedCode[] {
  return parse(lines, firstLine, [...UNUSED_CONSTRUCTS, "codeIndented"]);
}

function parse(lines: readonly string[], firstLine: number, disabled: string[]): readonly ParsedCode[] {
  // The tree does not say whether a block has fences, so they are taken from the tokens.
  const fences = new Map<number, string>();
  const tree = fromMarkdown(lines.join("\n"), {
    extensions: [{ disable: { null: disabled } }],
    mdastExtensions: [
      {
        enter: {
          codeFencedFence(token) {
            const fence = this.sliceSerialize(token);
            fences.set(token.start.offset, fence);
            fences.set(token.end.offset, fence);
          },
        },
      },
    ],
  });

  return codeBelow(tree, fences).map((code) => movedDown(code, firstLine - 1));
}

function codeBelow(parent: Nodes, fences: Fences): readonly ParsedCode[] {
  const children: readonly RootContent[] = "children" in parent ? parent.children : [];
  const found: ParsedCode[] = [];

  for (const [index, node] of children.entries()) {
    const isInsidePrevious = (node.position?.end.line ?? 0) <= (found.at(-1)?.lastLine ?? 0);
    if (isInsidePrevious) continue;

    if (node.type === "code") {
      found.push(...codeOf(node, fences));
    } else if (["html", "paragraph", "heading"].includes(node.type)) {
      found.push(...preElementsAt(children, index));
    } else {
      found.push(...codeBelow(node, fences));
    }
  }
  return found;
}

function codeOf({ position, value: text }: Code, fences: Fences): readonly ParsedCode[] {
  const line = position?.start.line ?? 1;
  const lines = text === "" ? [] : text.split("\n");

  const opening = fences.get(position?.start.offset);
  if (opening === undefined) {
    return [{ form: "indented", line, lastLine: line + lines.length - 1, text, textLine: line }];
  }

  const textLine = line + 1;
  if (opensMarkdownDirective(opening)) return parseCode(lines, textLine);

  const [, marker = "", info = ""] = /^(`+|~+)(.*)/s.exec(opening) ?? [];
  const endLine = position?.end.line ?? line;
  const isClosed = endLine > line && fences.has(position?.end.offset) && position?.end.column !== 1;
  const lastLine = isClosed ? endLine : line + lines.length;
  const code = { form: "fenced", line, lastLine, text, textLine, info: info.trim() } as const;

  // If its own closing fence is missing, a block ends with that of the next block.
  const innerFenceIndex = lines.findIndex((content) => content.trimStart().startsWith(marker));
  if (innerFenceIndex !== -1) return [{ ...code, unclosedAt: textLine + innerFenceIndex }];
  return [isClosed ? code : { ...code, unclosedAt: lastLine }];
}

function movedDown(code: ParsedCode, lineCount: number): ParsedCode {
  const { lastLine, line, textLine, unclosedAt } = code;
  const moved = { ...code, line: line + lineCount, lastLine: lastLine + lineCount, textLine: textLine + lineCount };
  return unclosedAt === undefined ? moved : { ...moved, unclosedAt: unclosedAt + lineCount };
}
