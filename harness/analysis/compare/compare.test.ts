import { describe, expect, test } from "vitest";
import { result } from "../../../fixtures/builders/reports/timed-results.ts";
import type { Outcome } from "../../core/index.ts";
import { compareOutcomes } from "./compare.ts";
import { bothHaveVerdict, type RunPair } from "./run-pair.ts";

describe("compare", () => {
  const run = (...args: Parameters<typeof result>): RunPair["base"] => ({
    result: result(...args),
    summary: "",
  });

  test.for([
    ["passed passed", "no difference", "still works"],
    ["passed failed", "worse", "no longer works"],
    ["failed passed", "better", "works again"],
    ["failed failed", "inconclusive", "still fails"],
    ["passed broken, passed inconclusive", "inconclusive", "inconclusive"],
    ["passed broken, passed passed", "no difference", "still works"],
    ["broken passed, broken passed", "no difference", "works, but the base could not be drilled"],
    ["broken failed, passed failed", "worse", "no longer works"],
    ["broken failed, passed passed", "inconclusive", "inconclusive"],
  ] as const)("judges the outcomes %s as %s", ([outcomes, verdict, answer]) => {
    const pairs = outcomes.split(", ").map((pair) => {
      const [base, head] = pair.split(" ") as Outcome[];
      return { base: run(100, base), head: run(900, head) };
    });

    expect(compareOutcomes(pairs)).toMatchObject({ verdict, answer });
  });

  test("stays worse if a member that the pair did not break has no verdict", () => {
    const pair = { base: run(100), head: run(100, "failed") };

    expect(compareOutcomes([pair], { members: ["n2"] }).verdict).toBe("worse");
  });

  test.for([
    ["passed", "failed", true],
    ["broken", "passed", false],
    ["passed", "inconclusive", false],
  ] as const)(
    "decides whether a base that is %s and a head that is %s can be compared",
    ([base, head, isComparable]) => {
      expect(bothHaveVerdict({ base: run(100, base), head: run(100, head) })).toBe(isComparable);
    },
  );
});
