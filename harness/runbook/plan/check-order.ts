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
  const inOrder = longestOrderedSequence(running.filter(({ entry }) => entry.reason === undefined));

  return running.flatMap((placed, index) => {
    const { block, entry, path } = placed;
    const earlier = running.slice(0, index).filter((other) => compare(other, placed) > 0);
    const later = running.slice(index + 1).filter((other) => compare(other, placed) < 0);

    if (entry.reason !== undefined) {
      // A reason that is left over would excuse a later change of the runbook.
      const isNeedless = earlier.length + later.length === 0 && !returnsToBlock(running, index);
      return isNeedless ? ask("needless-reason", locationIn(source, [...path, "reason"])) : [];
    }

    const other = [...earlier, ...later].find((candidate) => inOrder.includes(candidate));
    if (other === undefined || inOrder.includes(placed)) return [];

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

interface Sequence {
  readonly entries: readonly PlacedEntry[];
  /** Counts each block once, so that a second run is blamed before a first one. */
  readonly blockCount: number;
}

/** The most entries that are in the runbook's order. If there is a choice, it keeps the earlier ones. */
function longestOrderedSequence(entries: readonly PlacedEntry[]): readonly PlacedEntry[] {
  const sequences: Sequence[] = [];

  for (const first of entries.toReversed()) {
    const rest = longest(sequences.filter(({ entries: [next = first] }) => compare(first, next) <= 0));
    const isFirstRun = entries.find(({ block }) => block === first.block) === first;
    sequences.unshift({ entries: [first, ...rest.entries], blockCount: rest.blockCount + Number(isFirstRun) });
  }
  return longest(sequences).entries;
}

function longest(sequences: readonly Sequence[]): Sequence {
  const [best] = sequences.toSorted((a, b) => b.blockCount - a.blockCount || b.entries.length - a.entries.length);
  return best ?? { entries: [], blockCount: 0 };
}
