import fc from "fast-check";
import { expect, test } from "vitest";
import { countDuplicates, Ids, parseIds } from "./ids.ts";

test("gives no write an id that the application had before", () => {
  const nearOurs = fc.integer({ min: 0, max: 5 }).map((block) => 1e9 + block * 1e6);

  fc.assert(
    fc.property(fc.array(nearOurs, { minLength: 1 }), (earlier) => {
      const ids = new Ids(earlier.map(String));

      expect(earlier).not.toContain(ids.idOf(0));
      expect(ids.find(parseIds(earlier)).writes).toEqual([]);
    }),
  );
});

test("finds the writes as ranges, and counts the earlier ids that are left", () => {
  const ids = new Ids(["1", "2", "a-uuid"]);
  const stored = [...[5, 0, 1, 2, 7].map((number) => ids.idOf(number)), 2n, "a-uuid", "added later"];

  expect(ids.find(parseIds(stored))).toEqual({
    writes: [
      [0, 2],
      [5, 5],
      [7, 7],
    ],
    earlierCount: 2,
  });
});

test.for([undefined, "123", { rows: [] }, [{ id: 1 }], [null]].map((result) => ({ result })))(
  "refuses $result as the result of readAll",
  ({ result }) => {
    expect(() => parseIds(result)).toThrow("readAll must return a list");
  },
);

const ACKNOWLEDGED = 1e9;
const IN_FLIGHT = 1e9 + 1;

test.for([
  {
    condition: "every row is loaded twice",
    before: [1, ACKNOWLEDGED],
    after: [1, 1, ACKNOWLEDGED, ACKNOWLEDGED],
    count: 2,
  },
  { condition: "an id always had two rows", before: [1, 1], after: [1, 1], count: 0 },
  { condition: "a write in flight adds its second row", before: [IN_FLIGHT], after: [IN_FLIGHT, IN_FLIGHT], count: 0 },
  { condition: "a new id has two rows", before: [1], after: [2, 2], count: 0 },
])("counts $count duplicates if $condition", ({ after, before, count }) => {
  const baseline = new Ids(["1"]).withoutOpenWrites(parseIds(before), [0]);

  expect(countDuplicates(parseIds(after), baseline)).toBe(count);
});
