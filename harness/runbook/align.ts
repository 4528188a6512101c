/** Pairs a plan's `block` entries with the runbook's code blocks, by their order and their quotes. */
import { hasQuote, type Passage } from "./passages.ts";

/** Less than leaving out both, so that a block whose quoted command has changed keeps its entry. Twice that is more. */
const CHANGED_COST = 1.5;

interface Alignment {
  readonly cost: number;
  /** The block of each quote, or undefined if it has none. */
  readonly blocks: readonly (Passage | undefined)[];
}

/**
 * Finds the pairing with the fewest edits. The backup may stand anywhere among the blocks of the recovery.
 * @param allowsChanges whether a block may take the entry in its place, although it lacks the quote.
 * @returns the block of each quote in `before`, then of each in `steps`.
 */
export function alignBlocks(
  before: readonly string[],
  steps: readonly string[],
  blocks: readonly Passage[],
  allowsChanges: boolean,
): Alignment["blocks"] {
  const fits = new Map(
    [...before, ...steps].map((quote) => [quote, blocks.map(({ text }) => hasQuote(text || "(empty)", quote))]),
  );
  const align = (quotes: readonly string[]): Alignment => {
    let row = Array.from({ length: blocks.length + 1 }, (_, cost): Alignment => ({ cost, blocks: [] }));
    for (const quote of quotes) {
      const extend = (from: Alignment | undefined, cost: number, block?: Passage): Alignment => ({
        cost: (from?.cost ?? 0) + cost,
        blocks: [...(from?.blocks ?? []), block],
      });
      const next = [extend(row[0], 1)];
      for (const [index, block] of blocks.entries()) {
        const pairCost = fits.get(quote)?.[index] === true ? 0 : allowsChanges ? CHANGED_COST : Infinity;
        const withoutBlock = { blocks: next[index]?.blocks ?? [], cost: (next[index]?.cost ?? 0) + 1 };
        next.push(cheapest([withoutBlock, extend(row[index], pairCost, block), extend(row[index + 1], 1)]));
      }
      row = next;
    }
    return row.at(-1) as Alignment;
  };
  const candidates = Array.from({ length: before.length === 0 ? 1 : steps.length + 1 }, (_, at) => {
    const { blocks: found, cost } = align(steps.toSpliced(at, 0, ...before));
    return { cost, blocks: [...found.slice(at, at + before.length), ...found.toSpliced(at, before.length)] };
  });
  return cheapest(candidates).blocks;
}

function cheapest(candidates: readonly Alignment[]): Alignment {
  return candidates.reduce((best, candidate) => (candidate.cost < best.cost ? candidate : best));
}
