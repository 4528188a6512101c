/** Distinguishes the ids of the drill's writes from those that the application had before. */
import type { ApplicationReply } from "../../drill/phases/index.ts";

/** Far above what a sequence gives out, and with room below the largest 32-bit integer. */
const LOWEST_FIRST_ID = 1_000_000_000;
/** More than a drill writes in two days. */
const MAX_WRITES = 1_000_000;

/** How often each id is stored. */
export type IdCounts = ReadonlyMap<string, number>;

export class Ids {
  readonly #earlier: ReadonlySet<string>;
  readonly #firstId: number;

  constructor(earlier: Iterable<string>) {
    this.#earlier = new Set(earlier);

    const blockOf = (id: number): number => Math.floor(id / MAX_WRITES);
    const usedBlocks = new Set(this.#earlier.values().map((id) => blockOf(Number(id))));
    // A sequence of the application may grow out of the block below.
    let block = blockOf(LOWEST_FIRST_ID);
    while (usedBlocks.has(block) || usedBlocks.has(block - 1)) block++;

    this.#firstId = block * MAX_WRITES;
  }

  idOf(writeNumber: number): number {
    return this.#firstId + writeNumber;
  }

  /** Which writes and how many earlier ids are among these. Any other id is ignored. */
  find(stored: IdCounts): NonNullable<ApplicationReply["found"]> {
    const numbers = [...stored.keys()].flatMap((id) => this.#writeNumberOf(id) ?? []).sort((a, b) => a - b);

    const writes: [number, number][] = [];
    for (const number of numbers) {
      const last = writes.at(-1);
      if (last !== undefined && number <= last[1] + 1) last[1] = number;
      else writes.push([number, number]);
    }

    return { writes, earlierCount: this.#earlier.intersection(stored).size };
  }

  /** Leaves out the writes that were not acknowledged, because only some of their rows may be stored so far. */
  withoutOpenWrites(stored: IdCounts, acknowledgedWrites: readonly number[]): IdCounts {
    const acknowledged = new Set(acknowledgedWrites);

    const settled = stored.entries().filter(([id]) => {
      const number = this.#writeNumberOf(id);
      return number === undefined || acknowledged.has(number);
    });
    return new Map(settled);
  }

  #writeNumberOf(id: string): number | undefined {
    const number = Number(id) - this.#firstId;
    return Number.isInteger(number) && number >= 0 && number < MAX_WRITES ? number : undefined;
  }
}

/** How many ids of the baseline are now stored more often. */
export function countDuplicates(stored: IdCounts, baseline: IdCounts): number {
  return [...baseline].filter(([id, count]) => (stored.get(id) ?? 0) > count).length;
}

/** Takes the result of `readAll`. @throws if it is no list of ids. */
export function parseIds(result: unknown): IdCounts {
  const isList = typeof result === "object" && result !== null && Symbol.iterator in result;
  const ids = isList ? [...(result as Iterable<unknown>)] : [];
  if (!isList || !ids.every((id) => ["bigint", "number", "string"].includes(typeof id))) {
    throw new Error("readAll must return a list of numbers or strings, as in rows.map((row) => row.id)");
  }

  const counts = new Map<string, number>();
  for (const id of ids.map(String)) counts.set(id, (counts.get(id) ?? 0) + 1);
  return counts;
}
