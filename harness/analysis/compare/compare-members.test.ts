import { expect, test } from "vitest";
import { result } from "../../../fixtures/builders/reports/timed-results.ts";
import type { Outcome } from "../../core/index.ts";
import { compareOutcomes } from "./compare.ts";
import type { ComparedRun, PartialPair } from "./run-pair.ts";

const MEMBERS = ["n1", "n2"];

function runFor(member: string, outcome: Outcome): ComparedRun {
  return { result: { ...result(100, outcome), member }, summary: "" };
}

const PASSED_FOR_N1 = { base: runFor("n1", "passed"), head: runFor("n1", "passed") };

function forN2(head: Outcome, base?: Outcome): PartialPair {
  return { head: runFor("n2", head), ...(base && { base: runFor("n2", base) }) };
}

test.for<[string, PartialPair[], string, string]>([
  ["passes", [forN2("passed")], "no difference", "still works"],
  ["passes at the second attempt", [forN2("inconclusive"), forN2("passed")], "no difference", "still works"],
  ["was never tried", [], "inconclusive", "inconclusive"],
  ["has no verdict", [forN2("inconclusive"), forN2("broken")], "inconclusive", "inconclusive"],
  ["fails, but the base passes", [forN2("failed", "passed")], "worse", "no longer works for n2"],
  ["fails as the base does", [forN2("failed", "failed")], "inconclusive", "fails for n2"],
  ["fails, and the base did not run", [forN2("failed")], "inconclusive", "fails for n2"],
])("judges a head that works for one member, and %s for the other", ([, extraRuns, verdict, answer]) => {
  expect(compareOutcomes([PASSED_FOR_N1], { members: MEMBERS, extraRuns })).toMatchObject({ verdict, answer });
});

test("stays worse if another member has no verdict", () => {
  const pair = { ...PASSED_FOR_N1, head: runFor("n1", "failed") };

  expect(compareOutcomes([pair], { members: MEMBERS, extraRuns: [forN2("broken")] }).verdict).toBe("worse");
});
