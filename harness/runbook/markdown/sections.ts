/** The sections of a page, as a link such as `restore.md#quorum-loss` names them. */
import { memoize } from "../../core/index.ts";
import type { Block } from "./blocks.ts";

/** A heading with all that is below it. */
export interface Section {
  /** As on GitHub: `quorum-loss` for "Quorum loss". */
  readonly anchor: string;
  /** The headings above it, and its own. */
  readonly headings: readonly string[];
  readonly line: number;
  /** The line of the next heading that is not below it. */
  readonly endLine: number;
}

/** Lists the sections in the page's order, each before those below it. */
export const sectionsOf: (blocks: readonly Block[]) => readonly Section[] = memoize(listSections);

function listSections(blocks: readonly Block[]): readonly Section[] {
  const starts = blocks.filter(({ isHeading, tab }) => isHeading === true && tab === null);
  const countByAnchor = new Map<string, number>();

  return starts.map(({ headings, line }, index) => {
    const anchor = anchorOf(headings.at(-1) ?? "");
    const earlierCount = countByAnchor.get(anchor) ?? 0;
    countByAnchor.set(anchor, earlierCount + 1);

    const next = starts.slice(index + 1).find((other) => other.headings.length <= headings.length);
    const endLine = next?.line ?? Infinity;
    return { anchor: earlierCount === 0 ? anchor : `${anchor}-${earlierCount}`, headings, line, endLine };
  });
}

/** Gives each block to the innermost section that holds it. The text above the first heading is the section `top`. */
export function groupBySection(blocks: readonly Block[]): ReadonlyMap<Section, readonly Block[]> {
  const sections = sectionsOf(blocks);
  const sectionByLine = new Map(sections.map((section) => [section.line, section]));
  let current: Section = { anchor: "top", headings: [], line: 1, endLine: sections[0]?.line ?? Infinity };

  return Map.groupBy(blocks, ({ line }) => {
    current = sectionByLine.get(line) ?? current;
    return current;
  });
}

export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

export function isInSection({ endLine, line: startLine }: Section, { line }: { readonly line: number }): boolean {
  return startLine <= line && line < endLine;
}

/** Leaves out each section that is inside another of the list. */
export function outermostOf(sections: readonly Section[]): readonly Section[] {
  return sections.filter((inner) => !sections.some((outer) => outer !== inner && isInSection(outer, inner)));
}
