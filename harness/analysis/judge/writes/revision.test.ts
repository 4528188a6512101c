import { describe, expect, it } from "vitest";
import { createRevisionKeySet, revisionOf } from "./revision.ts";

import fc from "fast-check";
import "../../../../fixtures/helpers/vitest/property-seed.ts";

/** Around the border of what a double holds, and beyond 64 bits. */
const decimals = fc.oneof(
  fc.bigInt({ min: 0n, max: 2n ** 64n }),
  fc.bigInt({ min: 2n ** 53n - 3n, max: 2n ** 53n + 3n }),
  fc.bigInt({ min: 10n ** 15n - 3n, max: 10n ** 15n + 3n }),
);

describe("revisionOf", () => {
  it("keeps the order and the digits of any 64-bit revision", () => {
    fc.assert(
      fc.property(decimals, decimals, (a, b) => {
        const left = revisionOf(String(a));
        const right = revisionOf(String(b));
        expect([left < right, left === right, left > right, String(left)]).toEqual([a < b, a === b, a > b, String(a)]);
      }),
    );
  });

  it("ignores leading zeros", () => {
    expect(revisionOf("00000000000000000042")).toBe(revisionOf("42"));
  });
});

describe("createRevisionKeySet", () => {
  it("behaves like a set for any order of additions and lookups", () => {
    const change = fc.record({
      isAsked: fc.boolean(),
      revision: fc.integer({ min: 0, max: 9 }),
      key: fc.constantFrom("a", "b", "c"),
    });
    fc.assert(
      fc.property(fc.array(change, { maxLength: 40 }), (changes) => {
        const known = new Set<string>();
        const index = createRevisionKeySet();
        for (const { isAsked, key, revision } of changes) {
          const was = known.has(`${revision} ${key}`);
          expect(isAsked ? index.has(revision, key) : index.add(revision, key)).toBe(was);
          if (!isAsked) known.add(`${revision} ${key}`);
        }
      }),
    );
  });
});
