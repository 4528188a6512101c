/** Finds the sections that a plan skips, and their names under `skip`. */
import type { Block } from "../markdown/blocks.ts";
import { isInSection, outermostOf, sectionsOf, type Section } from "../markdown/sections.ts";
import { blocksNamed } from "../plan/section-names.ts";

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

/** The first of `Heading`, `Parent > Heading` and the anchor that selects no other text. A new heading can shift an anchor. */
export function skipNameOf(section: Section, blocks: readonly Block[]): string {
  const isExact = (name: string): boolean => {
    const selected = blocksNamed(name, blocks);
    return selected.length > 0 && selected.every((block) => isInSection(section, block));
  };

  const names = [1, 2].map((count) => section.headings.slice(-count).join(" > "));
  return names.find(isExact) ?? `#${section.anchor}`;
}
