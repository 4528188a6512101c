/** Asks for a reason wherever a plan runs its entries in another order than the runbook has. */
import { stripMarkup } from "../markdown/blocks.ts";
import type { PlacedEntry } from "./locate-entries.ts";
import type { RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";

/**
 * The entries without a reason must follow the runbook. Of two swapped entries, either may give the reason.
 * @param entries those of one list, because the backup may stand anywhere in the runbook.
 */
export function checkOrder(entries: readonly PlacedEntry[], source: RunbookSource): readonly Question[] {
  const running = entries.filter(({ entry }) => entry.skip === undefined);
  const inOrder = new Set(longestOrderedSequence(running.filter(({ entry }) => entry.reason === undefined)));

  return running.flatMap((placed, index) => {
    if (inOrder.has(placed)) return [];

    const { block, entry, path } = placed;
    const earlier = running.slice(0, index).filter((other) => compare(other, placed) > 0);
    const later = running.slice(index + 1).filter((other) => compare(other, placed) < 0);

    if (entry.reason !== undefined) {
      // A reason that is left over would excuse a later change of the runbook.
      const isNeedless = earlier.length + later.length === 0 && !returnsToBlock(running, index);
      return isNeedless ? ask("needless-reason", locationIn(source, [...path, "reason"])) : [];
    }

    const other = [...earlier, ...later].find((candidate) => inOrder.has(candidate));
    if (other === undefined) return [];

    const quote = entry.block ?? entry.text ?? "";
    const entryLine = source.lineOf(other.path);
    return ask("out-of-order", locationIn(source, path), {
      quote,
      line: block.line,
      otherLine: other.block.line,
      entryLine,
    });
  });
}

/** Whether the entry's block has run before, with other blocks in between. */
function returnsToBlock(entries: readonly PlacedEntry[], index: number): boolean {
  const block = entries[index]?.block;
  const firstIndex = entries.findIndex((other) => other.block === block);
  return entries.slice(firstIndex, index).some((other) => other.block !== block);
}

/** Orders entries as the runbook does. Steps in one paragraph have the order of their quotes. */
function compare(a: PlacedEntry, b: PlacedEntry): number {
  return a.block.line - b.block.line || offsetOf(a) - offsetOf(b);
}

function offsetOf({ block, entry }: PlacedEntry): number {
  if (entry.text === undefined) return 0;
  return stripMarkup(block.text).toLowerCase().indexOf(stripMarkup(entry.text).toLowerCase());
}

/** Entries that are in the runbook's order, as a linked list. */
interface Sequence {
  readonly first: PlacedEntry;
  readonly rest: Sequence | undefined;
  readonly length: number;
  /** Counts each block once, so that a second run is blamed before a first one. */
  readonly blockCount: number;
}

/** The most entries that are in the runbook's order. If there is a choice, it keeps the earlier ones. */
function* longestOrderedSequence(entries: readonly PlacedEntry[]): Iterable<PlacedEntry> {
  const runsByBlock = Map.groupBy(entries, ({ block }) => block);
  // The best is last. In a plan that is mostly in order, both searches below end at once.
  const ranked: Sequence[] = [];

  for (const first of entries.toReversed()) {
    const rest = ranked.findLast((next) => compare(first, next.first) <= 0);
    const { blockCount = 0, length = 0 } = rest ?? {};
    const isFirstRun = runsByBlock.get(first.block)?.[0] === first;
    const sequence = { first, rest, length: length + 1, blockCount: blockCount + Number(isFirstRun) };

    ranked.splice(ranked.findLastIndex((other) => !isLonger(other, sequence)) + 1, 0, sequence);
  }

  for (let sequence = ranked.at(-1); sequence !== undefined; sequence = sequence.rest) yield sequence.first;
}

function isLonger(a: Sequence, b: Sequence): boolean {
  return a.blockCount === b.blockCount ? a.length > b.length : a.blockCount > b.blockCount;
}
