/** Small pieces that several sections of the page are built from. */
import type { Element, ElementContent } from "hast";
import { h } from "hastscript";
import type { Outcome } from "../../../core/index.ts";

type Children = readonly (Cell | null)[];

/** A section with its heading; `id` is also the anchor. */
export function section(id: string, title: string, children: Children): Element {
  return h("section", { id, ariaLabelledBy: `${id}-title` }, [h("h2", { id: `${id}-title` }, title), ...children]);
}

/** A collapsible section. */
export function foldedSection(id: string, title: string, open: boolean, children: Children): Element {
  return h("section", { id, ariaLabelledBy: `${id}-title` }, [
    h("details", { open }, [h("summary", [h("h2", { id: `${id}-title` }, title)]), ...children]),
  ]);
}

/** Renders an outcome as a coloured label. */
export function outcomeChip(outcome: Outcome | "refused" | "skipped"): Element {
  return h("span", { className: ["chip", outcome] }, outcome);
}

/** A table cell: text or an element. */
export type Cell = string | ElementContent;

/** A table that scrolls sideways on a narrow screen. `numericColumns` holds zero-based column indexes. */
export function table(
  columnTitles: readonly string[],
  rows: readonly (readonly Cell[])[],
  numericColumns: readonly number[] = [],
): Element {
  const className = (column: number): string[] => (numericColumns.includes(column) ? ["number"] : []);
  const headings = columnTitles.map((text, column) => h("th", { scope: "col", className: className(column) }, text));
  const renderCell = (content: Cell, column: number): Element => h("td", { className: className(column) }, [content]);
  const body = rows.map((row) => h("tr", row.map(renderCell)));
  return h(".scroll", { tabIndex: 0, role: "group" }, h("table", [h("thead", h("tr", headings)), h("tbody", body)]));
}

/** Renders pairs of a term and its value as a definition list (`<dl>`). */
export function terms(pairs: readonly (readonly [term: string, value: Cell])[]): Element {
  return h("dl.terms", ...pairs.map(([term, value]) => [h("dt", term), h("dd", [value])]));
}

/** Renders a bulleted list, or returns null if there are no items. */
export function list(className: string, items: readonly Cell[]): Element | null {
  return items.length === 0 ? null : h("ul", { className }, ...items.map((item) => h("li", [item])));
}

/** Renders text, such as command output, in a monospaced block that the keyboard can scroll. */
export function preformatted(text: string): Element {
  return h("pre.output", { tabIndex: 0 }, h("code", text));
}

/** Renders the page's header with the verdict and the title, coloured by outcome. */
export function banner(outcome: Outcome, verdict: string, title: string, children: Children): Element {
  return h(`header.verdict.${outcome}`, [h("h1", [h("span.outcome", verdict), " ", title]), ...children]);
}

/** Renders collapsed content (`<details>`). A browser prints the content only after the reader expands it. */
export function folded(summary: string, children: Children): Element {
  return h("details", [h("summary", summary), ...children]);
}

/** Renders a paragraph of small grey text, such as a remark below a heading or a chart. */
export function note(text: string): Element {
  return h("p", { className: ["note"] }, text);
}

/** Links to a file by its path from the page. Encoding keeps a file's name from being read as a URL. */
export function fileLink(path: string, text: string = path): Element {
  return h("a", { href: path.split("/").map(encodeURIComponent).join("/") }, text);
}

/** Renders links in one line after a label, or returns null if there are none. */
export function linkRow(label: string, links: readonly Element[]): Element | null {
  return links.length === 0 ? null : h("p.links", [label, ...links.flatMap((link) => [" ", link])]);
}
