/** Finds the steps whose introduction has changed since the plan was confirmed, since their machine may have changed too. */
import { diff } from "node:util";
import type { Block } from "../markdown/blocks.ts";
import { isInSection, sectionsOf, type Section } from "../markdown/sections.ts";
import { entryAt, UNANSWERED, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { unskippedBlocks } from "./skipped-text.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { digestsToCompare, isNavigationOrImage } from "./review.ts";

/** A block that runs, or a step in prose, with the entries that say where. */
export interface ChangedStep {
  readonly block: Block;
  /** The headings, list items and paragraphs that introduce it. */
  readonly textAbove: readonly Block[];
  readonly entries: readonly { readonly path: PlanPath; readonly on: string }[];
}

/** Lists them in the page's order. A step whose `on` is a `?` is a question already, and is left out. */
export function changedStepsOf(
  source: RunbookSource,
  plannedCommands: readonly PlannedCommand[],
): readonly ChangedStep[] {
  const { reviewed } = source.plan;
  if (reviewed === undefined) return [];

  const blocks = unskippedBlocks(source);
  const sections = sectionsOf(blocks);
  const { added, afterRemoval, hasRemovals } = compare(blocks, plannedCommands, reviewed);

  // What was removed above a heading belonged to the previous section.
  const headingLines = new Set(sections.map(({ line }) => line));
  const hasChanged = (block: Block): boolean =>
    (added.has(block) && !isNavigationOrImage(block)) || (afterRemoval.has(block) && !headingLines.has(block.line));

  const commandsByBlock = Map.groupBy(plannedCommands, ({ block }) => block);

  return blocks.flatMap((block) => {
    const entries = entriesOf(commandsByBlock.get(block.line) ?? [], source);
    // The user has written a new block's entry for the text as it is now.
    const isNew = added.has(block) && !hasRemovals;
    if (entries.length === 0 || isNew) return [];

    const textAbove = textAboveOf(block, blocks, sections);
    const hasLostText = afterRemoval.has(firstAdjacentOf(block, blocks));
    return hasLostText || [...textAbove, block].some(hasChanged) ? [{ block, textAbove, entries }] : [];
  });
}

interface Changes {
  /** The blocks that are new or edited. */
  readonly added: ReadonlySet<Block>;
  /** The blocks above which text was deleted, with nothing in its place. */
  readonly afterRemoval: ReadonlySet<Block>;
  readonly hasRemovals: boolean;
}

/** Compares the whole page at once, so that a section with a new heading is not taken for a new section. */
function compare(
  blocks: readonly Block[],
  plannedCommands: readonly PlannedCommand[],
  reviewed: Readonly<Record<string, string>>,
): Changes {
  const { current, old } = digestsToCompare(blocks, plannedCommands, reviewed);

  // `diff` gives 1 for what was removed, 0 for what stayed, and -1 for what was added.
  const signs = diff([...old], [...current.values()]).map(([sign]) => sign);
  const remainingBlocks = current.keys();
  const added = new Set<Block>();
  const afterRemoval = new Set<Block>();
  let signsOfHunk: number[] = [];

  for (const sign of signs) {
    const block = sign <= 0 ? remainingBlocks.next().value : undefined;
    const followsOnlyRemovals = signsOfHunk.includes(1) && !signsOfHunk.includes(-1);

    if (block !== undefined && sign < 0) added.add(block);
    if (block !== undefined && sign === 0 && followsOnlyRemovals) afterRemoval.add(block);
    signsOfHunk = sign === 0 ? [] : [...signsOfHunk, sign];
  }
  return { added, afterRemoval, hasRemovals: signs.includes(1) };
}

/** The entries of the block and its commands that name a machine. */
function entriesOf(ofBlock: readonly PlannedCommand[], { plan }: RunbookSource): ChangedStep["entries"] {
  const running = ofBlock.filter(({ how }) => how !== "skipped");
  const paths = running.flatMap(({ commandPath, path }) => (commandPath === undefined ? [path] : [path, commandPath]));
  const distinctPaths = new Map(paths.map((path) => [path.join(), path]));

  return [...distinctPaths.values()].flatMap((path) => {
    const { on } = entryAt(plan, path);
    return on === undefined || on === UNANSWERED ? [] : [{ path, on }];
  });
}

/** The first of the code blocks that follow each other without text between them. */
function firstAdjacentOf(block: Block, blocks: readonly Block[]): Block {
  const previous = blocks[blocks.indexOf(block) - 1];
  return block.kind === "code" && previous?.kind === "code" ? firstAdjacentOf(previous, blocks) : block;
}

/** Its headings and list items, and the text since the previous code block. Adjacent code blocks share that text. */
function textAboveOf(block: Block, blocks: readonly Block[], sections: readonly Section[]): readonly Block[] {
  const above = blocks.slice(0, blocks.indexOf(block));
  const headingLines = sections.filter((section) => isInSection(section, block)).map(({ line }) => line);
  const items = new Set(block.items.map((item) => above.findLast(({ text }) => text === item)));

  const firstLine = firstAdjacentOf(block, blocks).line;
  const previousCodeLine = above.findLast(({ kind, line }) => kind === "code" && line < firstLine)?.line ?? 0;
  const startLine = block.kind === "code" ? Math.max(previousCodeLine, ...headingLines) : block.line;

  return above.filter(
    (other) =>
      other.kind !== "code" && (other.line > startLine || headingLines.includes(other.line) || items.has(other)),
  );
}
