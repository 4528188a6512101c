/**
 * Pairs two lists in their order, with the fewest edits. It fills only the cells near the table's diagonal, and widens
 * that band until it holds the result (Ukkonen, 1985), so the time grows with the length times the number of edits.
 * A diff library would not do: pairs have different costs, and a confirmed plan depends on how ties are broken.
 */

/** What it costs to pair one entry with the block at this index. Leaving out an entry or a block costs 1. */
export type PairCost = (blockIndex: number) => number;

/** One row of the table: what it costs to align `entryCount` entries with `first` blocks, with one more, and so on. */
interface Row {
  readonly entryCount: number;
  readonly first: number;
  readonly costs: readonly number[];
}

interface Band {
  readonly blockCount: number;
  /** How far a cell may be from the diagonal. */
  readonly width: number;
}

const FIRST_WIDTH = 8;

/**
 * @param movable entries that stay together, and may stand anywhere among the `fixed` ones.
 * @returns the index of the block of each movable entry, then of each fixed one. Undefined for an entry without a block.
 */
export function pairInOrder(
  movable: readonly PairCost[],
  fixed: readonly PairCost[],
  blockCount: number,
): readonly (number | undefined)[] {
  for (let width = FIRST_WIDTH; ; width *= 2) {
    const band = { blockCount, width };
    const position = movable.length === 0 ? 0 : cheapestPosition(movable, fixed, band);
    const entries = fixed.toSpliced(position, 0, ...movable);
    const rows = rowsOf(entries, band);

    // Each step away from the diagonal costs 1, so no cheaper alignment can have left the band.
    if (costAt(rows.at(-1), blockCount) <= width) {
      const paired = traceBack(rows, entries, blockCount);
      return [...paired.slice(position, position + movable.length), ...paired.toSpliced(position, movable.length)];
    }
  }
}

/** The first position among the fixed entries at which the movable ones cost least. */
function cheapestPosition(movable: readonly PairCost[], fixed: readonly PairCost[], band: Band): number {
  const { blockCount } = band;
  const mirrored = fixed.toReversed().map((pairCost) => (index: number) => pairCost(blockCount - 1 - index));
  const rowsFromEnd = rowsOf(mirrored, band).toReversed();

  const totals = rowsOf(fixed, band).map((start, position) => {
    const { costs, first } = movable.reduce((row, pairCost) => nextRow(row, pairCost, band), start);
    const costOfRest = (offset: number): number => costAt(rowsFromEnd[position], blockCount - first - offset);
    return lowestOf(costs.map((cost, offset) => cost + costOfRest(offset)));
  });
  return totals.indexOf(lowestOf(totals));
}

function rowsOf(entries: readonly PairCost[], band: Band): readonly Row[] {
  const costs = Array.from({ length: Math.min(band.width, band.blockCount) + 1 }, (_, count) => count);
  const rows: Row[] = [{ entryCount: 0, first: 0, costs }];

  for (const pairCost of entries) rows.push(nextRow(rows.at(-1) as Row, pairCost, band));
  return rows;
}

function nextRow(above: Row, pairCost: PairCost, { blockCount, width }: Band): Row {
  const entryCount = above.entryCount + 1;
  const first = Math.max(entryCount - width, 0);
  const last = Math.min(entryCount + width, blockCount);
  const costs: number[] = [];

  for (let count = first; count <= last; count++) {
    const withoutBlock = (costs.at(-1) ?? Infinity) + 1;
    const withoutEntry = costAt(above, count) + 1;
    costs.push(Math.min(withoutBlock, costOfPairing(above, pairCost, count), withoutEntry));
  }
  return { entryCount, first, costs };
}

/** Walks from the end. In a tie, it prefers to leave out the block, then to pair, then to leave out the entry. */
function traceBack(
  rows: readonly Row[],
  entries: readonly PairCost[],
  blockCount: number,
): readonly (number | undefined)[] {
  const paired: (number | undefined)[] = [];
  let count = blockCount;

  for (const [index, pairCost] of [...entries.entries()].toReversed()) {
    const row = rows[index + 1];
    while (costAt(row, count) === costAt(row, count - 1) + 1) count--;

    const isPaired = costAt(row, count) === costOfPairing(rows[index], pairCost, count);
    if (isPaired) count--;
    paired.push(isPaired ? count : undefined);
  }
  return paired.toReversed();
}

/** The total if the next entry takes the last of the first `count` blocks. */
function costOfPairing(above: Row | undefined, pairCost: PairCost, count: number): number {
  return count === 0 ? Infinity : costAt(above, count - 1) + pairCost(count - 1);
}

function costAt(row: Row | undefined, count: number): number {
  return row?.costs[count - row.first] ?? Infinity;
}

function lowestOf(costs: readonly number[]): number {
  return costs.reduce((lowest, cost) => Math.min(lowest, cost), Infinity);
}
