import fc from "fast-check";
import { expect, test } from "vitest";
import { pairInOrder, type PairCost } from "./edit-distance.ts";

function costsOf(entries: readonly number[], blocks: readonly number[]): readonly PairCost[] {
  return entries.map((entry) => (index) => (blocks[index] === entry ? 0 : Infinity));
}

/** The textbook's table, with every cell. */
function longestCommonLength(entries: readonly number[], blocks: readonly number[]): number {
  let above: number[] = [];

  for (const entry of entries) {
    const row = [0];
    for (const [index, block] of blocks.entries()) {
      const paired = (above[index] ?? 0) + Number(entry === block);
      row.push(Math.max(paired, row[index] ?? 0, above[index + 1] ?? 0));
    }
    above = row;
  }
  return above.at(-1) ?? 0;
}

test("pairs as many entries as any position of the movable ones allows", () => {
  const list = (maxLength: number) => fc.array(fc.nat(5), { maxLength, size: "max" });

  fc.assert(
    fc.property(list(3), list(30), list(30), (movable, fixed, blocks) => {
      const positions = Array.from({ length: fixed.length + 1 }, (_, position) => position);
      const lengths = positions.map((at) => longestCommonLength(fixed.toSpliced(at, 0, ...movable), blocks));

      const paired = pairInOrder(costsOf(movable, blocks), costsOf(fixed, blocks), blocks.length);

      expect(paired.filter((index) => index !== undefined)).toHaveLength(Math.max(...lengths));
    }),
  );
});

test("compares each entry with only a few blocks after one block was added", () => {
  const count = 2000;
  let comparisonCount = 0;
  const entries = Array.from({ length: count }, (_, entry): PairCost => (index) => {
    comparisonCount++;
    return index === entry + 1 ? 0 : Infinity;
  });

  expect(pairInOrder([], entries, count + 1).at(-1)).toBe(count);
  expect(comparisonCount).toBeLessThan(count * 50);
});
