/** Pairs a plan's `block` entries with the runbook's code blocks, by their order and their quotes. */
import { hasQuote, type Block } from "../markdown/blocks.ts";
import { pairInOrder, type PairCost } from "./edit-distance.ts";
import { quoteSearchIn } from "./quote-index.ts";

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

/**
 * Finds the blocks that each entry may mean. There are several only if neither its quote nor its position decides.
 * @param allowsChanges whether a block may take the entry in its place, although no block has the quote any more.
 */
export function findBlocks(
  entries: readonly BlockQuote[],
  blocks: readonly Block[],
  allowsChanges: boolean,
): readonly (readonly Block[])[] {
  const entriesByQuote = Map.groupBy(entries, ({ quote }) => quote);
  const blocksWith = quoteSearchIn(blocks);
  const matches = new Map([...entriesByQuote.keys()].map((quote) => [quote, new Set(blocksWith(quote))]));
  const namedAlone = new Set([...matches.values()].flatMap((matching) => (matching.size === 1 ? [...matching] : [])));

  const costs = entries.map(({ isReordered, quote }): PairCost => {
    const matching = matches.get(quote) ?? new Set();
    const mayHaveChanged = allowsChanges && matching.size === 0 && entriesByQuote.get(quote)?.length === 1;

    return (index) => {
      const block = blocks[index] as Block;
      const isFree = matching.size === 1 || !namedAlone.has(block);
      if (isReordered || !isFree) return Infinity;
      if (mayHaveChanged) return CHANGED_COST;

      return matching.has(block) ? 0 : Infinity;
    };
  });

  const beforeCount = entries.filter(({ isBefore }) => isBefore).length;
  const indexes = pairInOrder(costs.slice(0, beforeCount), costs.slice(beforeCount), blocks.length);
  const paired = indexes.map((index) => (index === undefined ? undefined : blocks[index]));
  const taken = new Set(paired);

  // The remaining entries run a block again, or out of order.
  return entries.map(({ quote }, index) => {
    const inOrder = paired[index];
    if (inOrder !== undefined) return [inOrder];

    const neighbors = [paired[index - 1], paired[index + 1]];
    const candidates = narrowDown([...(matches.get(quote) ?? [])], quote, taken, neighbors);
    if (candidates.length === 1) paired[index] = candidates[0];
    taken.add(paired[index]);
    return candidates;
  });
}

/** Prefers the blocks that have no entry yet, and then those that consist of the quote. */
function narrowDown(
  matching: readonly Block[],
  quote: string,
  taken: ReadonlySet<Block | undefined>,
  neighbors: readonly (Block | undefined)[],
): readonly Block[] {
  const unpaired = matching.filter((block) => !taken.has(block));
  const preferred = unpaired.length > 0 ? unpaired : matching;
  const exact = preferred.filter(({ text }) => hasQuote(quote, text));
  const candidates = exact.length > 0 ? exact : preferred;
  if (candidates.some(({ text }) => text !== candidates[0]?.text)) return candidates;

  // No quote can tell copies apart, and they run the same commands.
  const neighbor = candidates.find((block) => neighbors.includes(block));
  return neighbor === undefined ? candidates.slice(0, 1) : [neighbor];
}
