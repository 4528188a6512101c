/** Finds the parts of a runbook that its plan skips. */
import { isUnder, type Block } from "../markdown/blocks.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { isInSection, outermostOf, sectionsOf } from "../markdown/sections.ts";
import type { RunbookSource } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";

/** A runbook, which need not have a plan. */
export type RunbookText = Pick<RunbookSource, "file" | "text"> & Partial<Pick<RunbookSource, "plan">>;

/** The blocks of the section with this anchor, or else of all sections with this heading. */
export function blocksOfSection(name: string, blocks: readonly Block[]): readonly Block[] {
  const section = sectionsOf(blocks).find(({ anchor }) => name === anchor || name === `#${anchor}`);
  return blocks.filter((block) => (section === undefined ? isUnder(name, block) : isInSection(section, block)));
}

function skippedAmong(blocks: readonly Block[], { plan }: RunbookText): ReadonlySet<Block> {
  return new Set(Object.keys(plan?.skip ?? {}).flatMap((name) => blocksOfSection(name, blocks)));
}

/** The blocks outside the sections that the plan skips. */
export function unskippedBlocks(source: RunbookSource): readonly Block[] {
  const blocks = blocksOf(source.text, source.file);
  const skipped = skippedAmong(blocks, source);
  return blocks.filter((block) => !skipped.has(block));
}

/** Checks that each name under `skip` fits exactly one section. */
export function checkSkippedSections(source: RunbookSource): Question[] {
  const blocks = blocksOf(source.text, source.file);
  const known = blocks.flatMap(({ headings }) => headings);

  return Object.keys(source.plan.skip ?? {}).flatMap((name): Question[] => {
    const location = locationIn(source, ["skip", name]);
    const named = blocksOfSection(name, blocks);
    if (named.length === 0) return [ask("unknown-section", location, { name, known })];

    const title = name.split(" > ").at(-1) ?? "";
    const headings = named.filter((block) => isUnder(title, { ...block, headings: block.headings.slice(-1) }));
    const sections = sectionsOf(blocks).filter(({ line }) => headings.some((heading) => heading.line === line));
    const outermost = outermostOf(sections);
    if (outermost.length < 2) return [];

    const lines = outermost.map(({ line }) => line);
    return [ask("ambiguous-section", location, { name, lines, known: outermost.map(({ anchor }) => anchor) })];
  });
}

/** Returns a test for the lines that `read` reports nothing about: comments, and all that the plan skips. */
export function ignoredLinesOf(
  source: RunbookText,
  plannedCommands: readonly PlannedCommand[],
): (line: number) => boolean {
  const blocks = blocksOf(source.text, source.file);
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
