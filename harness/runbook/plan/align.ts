/** Pairs a plan's `block` entries with the runbook's code blocks, by their order and their quotes. */
import { hasQuote, type Block } from "../markdown/blocks.ts";

/** Less than leaving out both, so that a block whose quoted command has changed keeps its entry. Twice that is more. */
const CHANGED_COST = 1.5;

/** What a `block` entry says about its block. */
export interface BlockQuote {
  readonly quote: string;
  /** Whether the entry is under `before`. The backup may stand anywhere among the blocks of the recovery. */
  readonly isBefore: boolean;
  /** Whether the entry gives a reason for its order. Its position then says nothing about its block. */
  readonly isReordered: boolean;
}

interface Alignment {
  readonly cost: number;
  /** The block of each quote, or undefined if it has none. */
  readonly blocks: readonly (Block | undefined)[];
}

/**
 * Finds the blocks that each entry may mean. There are several only if neither its quote nor its position decides.
 * @param allowsChanges whether a block may take the entry in its place, although no block has the quote any more.
 */
export function findBlocks(
  entries: readonly BlockQuote[],
  blocks: readonly Block[],
  allowsChanges: boolean,
): readonly (readonly Block[])[] {
  const matches = entries.map(({ quote }) => blocks.filter(({ text }) => hasQuote(text || "(empty)", quote)));
  const namedAlone = new Set(matches.filter(({ length }) => length === 1).flat());

  const costs = entries.map(({ isReordered, quote }, index): PairCosts => {
    const matching = matches[index] ?? [];
    const isRepeated = entries.filter((other) => other.quote === quote).length > 1;
    if (isReordered) return blocks.map(() => Infinity);
    if (matching.length === 0 && allowsChanges && !isRepeated) {
      return blocks.map((block) => (namedAlone.has(block) ? Infinity : CHANGED_COST));
    }

    const available = matching.length === 1 ? matching : matching.filter((block) => !namedAlone.has(block));
    return blocks.map((block) => (available.includes(block) ? 0 : Infinity));
  });

  const beforeCount = entries.filter(({ isBefore }) => isBefore).length;
  const paired = [...alignInOrder(costs.slice(0, beforeCount), costs.slice(beforeCount), blocks)];

  // The remaining entries run a block again, or out of order.
  return entries.map(({ quote }, index) => {
    const inOrder = paired[index];
    if (inOrder !== undefined) return [inOrder];

    const candidates = narrowDown(matches[index] ?? [], quote, paired, index);
    if (candidates.length === 1) paired[index] = candidates[0];
    return candidates;
  });
}

/** Prefers the blocks that have no entry yet, and then those that consist of the quote. */
function narrowDown(
  matching: readonly Block[],
  quote: string,
  paired: Alignment["blocks"],
  index: number,
): readonly Block[] {
  const unpaired = matching.filter((block) => !paired.includes(block));
  const preferred = unpaired.length > 0 ? unpaired : matching;
  const exact = preferred.filter(({ text }) => hasQuote(quote, text));
  const candidates = exact.length > 0 ? exact : preferred;
  if (candidates.some(({ text }) => text !== candidates[0]?.text)) return candidates;

  // No quote can tell copies apart, and they run the same commands.
  const neighbor = candidates.find((block) => block === paired[index - 1] || block === paired[index + 1]);
  return neighbor === undefined ? candidates.slice(0, 1) : [neighbor];
}

/** Finds the pairing with the fewest edits. Returns the block of each entry in `before`, then of each in `steps`. */
function alignInOrder(
  before: readonly PairCosts[],
  steps: readonly PairCosts[],
  blocks: readonly Block[],
): Alignment["blocks"] {
  const candidates: Alignment[] = [];
  const lastPosition = before.length === 0 ? 0 : steps.length;

  for (let position = 0; position <= lastPosition; position++) {
    const alignment = align(steps.toSpliced(position, 0, ...before), blocks);
    const beforeBlocks = alignment.blocks.slice(position, position + before.length);
    const stepBlocks = alignment.blocks.toSpliced(position, before.length);
    candidates.push({ cost: alignment.cost, blocks: [...beforeBlocks, ...stepBlocks] });
  }
  return cheapest(candidates).blocks;
}

/** What it costs to pair one quote with each block. */
type PairCosts = readonly number[];

/** Fills the table of an edit distance: cell `i` of a row aligns the quotes so far with the first `i` blocks. */
function align(costsByQuote: readonly PairCosts[], blocks: readonly Block[]): Alignment {
  let planned = Array.from({ length: blocks.length + 1 }, (_, cost): Alignment => ({ cost, blocks: [] }));

  for (const costs of costsByQuote) {
    let cell = extend(planned[0], 1);
    const nextCommand = [cell];

    for (const [index, cost] of costs.entries()) {
      const withoutBlock = { ...cell, cost: cell.cost + 1 };
      const paired = extend(planned[index], cost, blocks[index]);
      const withoutQuote = extend(planned[index + 1], 1);
      cell = cheapest([withoutBlock, paired, withoutQuote]);
      nextCommand.push(cell);
    }
    planned = nextCommand;
  }
  return planned.at(-1) as Alignment;
}

/** Adds the next quote, with its block or without one. */
function extend(alignment: Alignment | undefined, addedCost: number, block?: Block): Alignment {
  const { blocks = [], cost = 0 } = alignment ?? {};
  return { cost: cost + addedCost, blocks: [...blocks, block] };
}

function cheapest(candidates: readonly Alignment[]): Alignment {
  return candidates.reduce((best, candidate) => (candidate.cost < best.cost ? candidate : best));
}
