/** Finds the `<pre>` elements in a page's HTML, with the text that a browser shows for them. */
import { toHtml } from "hast-util-to-html";
import type { RootContent } from "mdast";
import { toHast } from "mdast-util-to-hast";
import { parseFragment, type DefaultTreeAdapterTypes as Html } from "parse5";
import type { ParsedCode } from "./blocks.ts";

const WITH_RAW_HTML = { allowDangerousHtml: true };
/** Within `<pre>`, these are markup even without an end tag. */
const OFTEN_UNCLOSED = new Set(["code", "img", "p", "wbr"]);

/** Lists the elements that start in `siblings[index]`, which is a piece of HTML, a paragraph or a heading. */
export function preElementsAt(siblings: readonly RootContent[], index: number): readonly ParsedCode[] {
  const node = siblings[index];
  if (node === undefined || !hasTag(node, /<pre\b/i)) return [];

  const elements = preElementsIn([node]);
  if (elements.at(-1)?.unclosedAt === undefined) return elements;

  // Markdown ends most HTML at a blank line, but the browser continues the element up to its end tag.
  const endIndex = siblings.findIndex((other, otherIndex) => otherIndex > index && hasTag(other, /<\/pre\b/i));
  return endIndex === -1 ? elements : preElementsIn(siblings.slice(index, endIndex + 1));
}

function hasTag(node: RootContent, tag: RegExp): boolean {
  if (node.type === "html") return tag.test(node.value);
  return "children" in node && node.children.some((child) => hasTag(child, tag));
}

function preElementsIn(nodes: readonly RootContent[]): readonly ParsedCode[] {
  const linesAbove = (nodes[0]?.position?.start.line ?? 1) - 1;
  const pageEndLine = nodes.at(-1)?.position?.end.line ?? 1;
  const html = render(nodes);
  const fragment = parseFragment(html, { sourceCodeLocationInfo: true });

  return preElementsBelow(fragment).map((element) => {
    const { endTag, startLine = 1 } = element.sourceCodeLocation ?? {};
    const line = Math.min(linesAbove + startLine, pageEndLine);
    const lastLine = Math.min(linesAbove + (endTag?.startLine ?? Infinity), pageEndLine);

    // HTML drops a line break directly after `<pre>`, so the lines are counted from the end.
    const content = contentOf(element, html);
    const textLine = Math.max(line, lastLine - content.split("\n").length + 1);

    const code = { form: "html", line, lastLine, text: content.replace(/\n$/, ""), textLine } as const;
    return endTag === undefined ? { ...code, unclosedAt: lastLine } : code;
  });
}

/** Converts Markdown to HTML, and keeps the blank lines between its nodes. */
function render(nodes: readonly RootContent[]): string {
  const parts = nodes.map((node, index) => {
    const startLine = node.position?.start.line ?? 0;
    const previousEndLine = nodes[index - 1]?.position?.end.line ?? startLine;
    return "\n".repeat(startLine - previousEndLine) + toHtml(toHast(node, WITH_RAW_HTML), WITH_RAW_HTML);
  });
  return parts.join("");
}

function preElementsBelow({ childNodes }: Html.ParentNode): readonly Html.Element[] {
  return childNodes.flatMap((child) => {
    if (!("tagName" in child)) return [];
    return child.tagName === "pre" ? [child] : preElementsBelow(child);
  });
}

function contentOf({ childNodes }: Html.Element, html: string): string {
  return childNodes.map((child) => textOf(child, html)).join("");
}

function textOf(node: Html.ChildNode, html: string): string {
  if ("value" in node) return node.value;
  if (!("tagName" in node)) return "";
  if (node.tagName === "br") return "\n";

  // A browser hides the placeholder in `rm -r /data/<name>`, and what is left must not run without a question.
  const { endTag, startTag } = node.sourceCodeLocation ?? {};
  const isPlaceholder = startTag !== undefined && endTag === undefined && !OFTEN_UNCLOSED.has(node.tagName);
  const placeholder = isPlaceholder ? html.slice(startTag.startOffset, startTag.endOffset) : "";
  return placeholder + contentOf(node, html);
}
