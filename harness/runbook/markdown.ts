/** Extracts the code blocks of a Markdown text with a CommonMark parser (see docs/decisions/README.md). */
import { runInNewContext } from "node:vm";
import { fromMarkdown } from "mdast-util-from-markdown";
import type { Code, Nodes } from "mdast";

/** A Markdown code block. */
export interface CodeBlock {
  /** The first word after the opening fence, or an empty string. */
  readonly language: string;
  /** The text that follows the language on the opening fence. */
  readonly meta: string;
  readonly text: string;
  /** The block's first line (1-based). */
  readonly line: number;
  readonly lastLine: number;
  readonly fence: "closed" | "unclosed" | "indented";
}

export interface MarkdownRunbook {
  /** The first level-1 heading, or null. */
  readonly title: string | null;
  readonly blocks: readonly CodeBlock[];
}

/** The parse timeout. A 20 KB runbook takes 30 ms, but some input is quadratic: 100 KB of quote marks takes minutes. */
const PARSE_TIMEOUT_MS = 10_000;

/**
 * Extracts the title and the code blocks from Markdown.
 * @throws Error when the text nests too deeply for the parser, or parsing takes longer than `timeoutMs`.
 */
export function readMarkdown(text: string, timeoutMs: number = PARSE_TIMEOUT_MS): MarkdownRunbook {
  // A vm timeout is the only way to interrupt synchronous code. The function still runs in this context.
  return runInNewContext("read()", { read: () => parseMarkdown(text) }, { timeout: timeoutMs }) as MarkdownRunbook;
}

function parseMarkdown(text: string): MarkdownRunbook {
  // The syntax tree does not show whether a block has a closing fence, so count the fence tokens.
  const fenceOffsets: number[] = [];
  const tree = fromMarkdown(text, {
    mdastExtensions: [{ enter: { codeFencedFence: (token) => void fenceOffsets.push(token.start.offset) } }],
  });
  let title: string | null = null;
  const blocks: CodeBlock[] = [];
  for (const node of walkTree(tree)) {
    if (node.type === "heading" && node.depth === 1) title ??= plainText(node);
    if (node.type === "code") blocks.push(codeBlock(node, fenceOffsets));
  }
  return { title, blocks };
}

function codeBlock(node: Code, fenceOffsets: readonly number[]): CodeBlock {
  const start = node.position?.start.offset ?? 0;
  const end = node.position?.end.offset ?? 0;
  const fenceCount = fenceOffsets.filter((offset) => offset >= start && offset < end).length;
  return {
    language: node.lang ?? "",
    meta: node.meta ?? "",
    text: node.value.replace(/\r\n?/g, "\n"),
    line: node.position?.start.line ?? 1,
    lastLine: node.position?.end.line ?? 1,
    fence: fenceCount === 0 ? "indented" : fenceCount === 1 ? "unclosed" : "closed",
  };
}

function plainText(node: Nodes): string {
  const textPieces = walkTree(node).map((part) =>
    part.type === "text" || part.type === "inlineCode" ? part.value : "",
  );
  return [...textPieces].join("").replace(/\s+/g, " ").trim();
}

/** Walks the tree in document order. Iterative, because nesting depth is unbounded. */
function* walkTree(root: Nodes): Generator<Nodes, undefined> {
  const stack: Nodes[] = [root];
  for (let node = stack.pop(); node !== undefined; node = stack.pop()) {
    yield node;
    if ("children" in node) stack.push(...node.children.toReversed());
  }
}
