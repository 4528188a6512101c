import fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Choices, Variant } from "../ledger/index.ts";
import { allVariants, caseOfVariant, pairwiseVariants } from "./variants.ts";

const CHOICES: Choices = {
  ended: ["killed", "stopped"],
  copied: ["over", "cleared"],
  order: ["up", "down"],
  how: ["a", "b", "c"],
};

/** The pairs of values that stand together in some reading. */
function together(variants: readonly Variant[]): ReadonlySet<string> {
  return new Set(
    variants.flatMap((variant) => {
      const words = Object.entries(variant).map((word) => word.join("="));
      return words.flatMap((one) => words.map((other) => `${one} ${other}`));
    }),
  );
}

const anyChoices = fc.dictionary(
  fc.stringMatching(/^[a-f]{1,3}$/),
  fc.uniqueArray(fc.stringMatching(/^[a-z]{1,4}$/), { minLength: 1, maxLength: 4 }),
  { maxKeys: 4, noNullPrototype: true },
);

describe("readings that cover choices pairwise", () => {
  test("have each pair of values, in far fewer than all combinations", () => {
    const variants = pairwiseVariants(CHOICES);
    expect(together(variants)).toEqual(together(allVariants(CHOICES)));
    expect(allVariants(CHOICES)).toHaveLength(24);
    expect(variants.length).toBeLessThanOrEqual(7);
    expect(pairwiseVariants(CHOICES)).toEqual(variants);
  });

  test("have each pair that is possible, and no reading that is not, whatever the choices", () => {
    fc.assert(
      fc.property(anyChoices, fc.integer({ min: 1, max: 5 }), (choices, nth) => {
        const isPossible = (variant: Variant): boolean => caseOfVariant(variant).length % nth !== 0 || nth === 1;
        const variants = pairwiseVariants(choices, isPossible);
        expect(together(variants)).toEqual(together(allVariants(choices).filter(isPossible)));
        expect(variants.every(isPossible)).toBe(true);
        expect(new Set(variants.map((one) => JSON.stringify(one))).size).toBe(variants.length);
      }),
    );
  });

  test("of one choice are its values; of none there is nothing to cover", () => {
    expect(pairwiseVariants({ ended: ["killed", "stopped"] })).toEqual([{ ended: "killed" }, { ended: "stopped" }]);
    expect(pairwiseVariants({})).toEqual([]);
  });

  test("are called by their values", () => {
    expect(caseOfVariant({ ended: "killed", copied: "over" })).toBe("killed-over");
  });
});
