import fc from "fast-check";
import { expect, test } from "vitest";
import { Ids, parseIds } from "./ids.ts";

test("gives no write an id that the application had before", () => {
  const nearOurs = fc.integer({ min: 0, max: 5 }).map((block) => 1e9 + block * 1e6);

  fc.assert(
    fc.property(fc.array(nearOurs, { minLength: 1 }), (earlier) => {
      const ids = new Ids(earlier.map(String));

      expect(earlier).not.toContain(ids.idOf(0));
      expect(ids.find(new Set(earlier.map(String))).writes).toEqual([]);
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
