/** Finds the parts of a runbook that its plan skips. */
import { memoize } from "../../core/index.ts";
import { withPossibleCommands, type Block } from "../markdown/blocks.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { isInSection, type Section } from "../markdown/sections.ts";
import type { RunbookSource } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { promptedBlocksOf } from "./root-prompts.ts";
import { blocksNamed, sectionAtAnchor, sectionsNamed } from "./section-names.ts";

/** All blocks of the runbook, with the commands that its plan's `rootPrompt` gives them. */
export const pageOf: (source: RunbookSource) => readonly Block[] = memoize((source: RunbookSource) => {
  const blocks = blocksOf(source.text, source.file);
  const skipped = skippedAmong(blocks, source);
  const unskipped = blocks.filter((block) => !skipped.has(block));

  const prompted = promptedBlocksOf(unskipped, source);
  return blocks.map((block) => prompted.get(block) ?? block);
});

function skippedAmong(blocks: readonly Block[], { plan }: RunbookSource): ReadonlySet<Block> {
  return new Set(Object.keys(plan.skip ?? {}).flatMap((name) => blocksNamed(name, blocks)));
}

/** The blocks outside the sections that the plan skips. */
export function unskippedBlocks(source: RunbookSource): readonly Block[] {
  const blocks = pageOf(source);
  const skipped = skippedAmong(blocks, source);
  return blocks.filter((block) => !skipped.has(block));
}

/** Checks that each name under `skip` fits exactly one section. */
export function checkSkippedSections(source: RunbookSource): Question[] {
  const blocks = blocksOf(source.text, source.file);
  const known = blocks.flatMap(({ headings }) => headings);

  return Object.keys(source.plan.skip ?? {}).flatMap((name): Question[] => {
    const location = locationIn(source, ["skip", name]);
    if (blocksNamed(name, blocks).length === 0) return [ask("unknown-section", location, { name, known })];

    const sections = sectionsNamed(name, blocks);
    if (sections.length < 2) return [];

    const lines = sections.map(({ line }) => line);
    return [ask("ambiguous-section", location, { name, lines, known: sections.map(({ anchor }) => anchor) })];
  });
}

/**
 * An anchor such as `#verify-1` counts equal headings. A new "Verify" above the skipped one takes over that anchor, and
 * the old one then looks new.
 */
export function checkShiftedAnchors(
  source: RunbookSource,
  newSections: readonly Section[],
  plannedCommands: readonly PlannedCommand[],
): Question[] {
  if (newSections.length === 0) return [];

  const blocks = pageOf(source).map(withPossibleCommands);
  const hasEntry = (section: Section): boolean => plannedCommands.some((planned) => isInSection(section, planned));
  const hasCommands = (name: string): boolean => blocksNamed(name, blocks).some(({ commands }) => commands.length > 0);

  return Object.keys(source.plan.skip ?? {}).flatMap((name) => {
    const skipped = sectionAtAnchor(name, blocks);
    if (skipped === undefined || !hasCommands(name)) return [];

    const twin = newSections.find(
      (section) => section.line > skipped.line && section.headings.at(-1) === skipped.headings.at(-1),
    );
    if (twin === undefined || hasEntry(twin)) return [];

    const details = { name, line: skipped.line, otherLine: twin.line, otherName: `#${twin.anchor}` };
    return ask("shifted-anchor", locationIn(source, ["skip", name]), details);
  });
}

/** Returns a test for the lines that `read` reports nothing about: comments, and all that the plan skips. */
export function ignoredLinesOf(
  source: RunbookSource,
  plannedCommands: readonly PlannedCommand[],
): (line: number) => boolean {
  const blocks = pageOf(source);
  const skipped = skippedAmong(blocks, source);
  const lines = source.text.split(/\r\n|\r|\n/);
  const areAllSkipped = (commands: readonly PlannedCommand[]): boolean =>
    commands.length > 0 && commands.every(({ how }) => how === "skipped");

  return (line) => {
    const block = blocks.findLast((candidate) => candidate.line <= line);
    if (block === undefined) return false;
    if (skipped.has(block) || block.text.trimStart().startsWith("<!--")) return true;

    const ofBlock = plannedCommands.filter((planned) => planned.block === block.line);
    if (areAllSkipped(ofBlock)) return true;

    const command = block.commands.findLast((candidate) => candidate.line <= line);
    if (command !== undefined && areAllSkipped(ofBlock.filter((planned) => planned.line === command.line))) return true;

    // In a command's first line, `#` is root's prompt.
    return block.kind === "code" && command?.line !== line && /^[\s>]*#/.test(lines[line - 1] ?? "");
  };
}
