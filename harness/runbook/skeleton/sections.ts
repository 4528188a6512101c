/** Finds the sections that a plan skips, and their names under `skip`. */
import type { Block } from "../markdown/blocks.ts";
import { isInSection, outermostOf, sectionsOf, type Section } from "../markdown/sections.ts";
import { blocksOfSection } from "../plan/skipped-text.ts";

/** The outermost sections that neither overlap a chosen section nor contain one of `keptBlocks`. */
export function sectionsOutside(
  chosen: readonly Section[],
  blocks: readonly Block[],
  keptBlocks: readonly Block[] = [],
): readonly Section[] {
  const isChosen = (section: Section): boolean => chosen.some((outer) => isInSection(outer, section));
  const hasKeptText = (section: Section): boolean =>
    [...chosen, ...keptBlocks].some((inner) => isInSection(section, inner));

  return outermostOf(sectionsOf(blocks).filter((section) => !isChosen(section) && !hasKeptText(section)));
}

/** The section's heading, or its anchor if the heading would also select other text. */
export function skipNameOf(section: Section, blocks: readonly Block[]): string {
  const heading = section.headings.at(-1) ?? "";
  const selected = blocksOfSection(heading, blocks);

  const isExact = selected.length > 0 && selected.every((block) => isInSection(section, block));
  return isExact ? heading : `#${section.anchor}`;
}
