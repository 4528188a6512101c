/** Finds the text that a name under a plan's `skip` selects. */
import { memoize } from "../../core/index.ts";
import { stripMarkup, type Block } from "../markdown/blocks.ts";
import { isInSection, outermostOf, sectionsOf, type Section } from "../markdown/sections.ts";

/** Stands in a plan for the text above the first heading. */
export const TOP_NAME = "(top)";

/** The section that has this anchor, with or without its `#`. */
export function sectionAtAnchor(name: string, page: readonly Block[]): Section | undefined {
  return sectionsOf(page).find(({ anchor }) => name === anchor || name === `#${anchor}`);
}

/** The blocks of the section with this anchor, or else of all sections and tabs with this heading. */
export function blocksNamed(name: string, page: readonly Block[]): readonly Block[] {
  const section = sectionAtAnchor(name, page);
  if (section !== undefined) return page.filter((block) => isInSection(section, block));

  const titles = titlesIn([name]);
  return page.filter((block) => titles.isSubsetOf(titlesAbove(block)));
}

/** The sections whose own heading ends the name. There are several if the name is ambiguous. */
export function sectionsNamed(name: string, page: readonly Block[]): readonly Section[] {
  const selectedLines = new Set(blocksNamed(name, page).map(({ line }) => line));
  const title = normalize(name.split(" > ").at(-1) ?? "");

  const selected = sectionsOf(page).filter(({ line }) => selectedLines.has(line));
  return outermostOf(selected.filter(({ headings }) => titlesIn(headings.slice(-1)).has(title)));
}

const titlesAbove = memoize(({ headings }: Block) => titlesIn(headings.length === 0 ? [TOP_NAME] : headings));

function titlesIn(paths: readonly string[]): ReadonlySet<string> {
  return new Set(paths.flatMap((path) => path.split(" > ")).map(normalize));
}

/** "2. Restore:" and "restore" are the same heading. */
function normalize(heading: string): string {
  return stripMarkup(heading)
    .replace(/^[\d.]+ /, "")
    .replace(/ ?[:：]$/, "")
    .toLowerCase();
}
