import { expect, test } from "vitest";
import { noisy, result, times } from "../../../fixtures/builders/reports/timed-results.ts";
import type { DrillResult } from "../judge/index.ts";
import { decideRto } from "./rto.ts";

test.for<[string, number, DrillResult[], string, boolean]>([
  ["59 in time", 59, [], "passed", true],
  ["58 in time", 58, [], "inconclusive", false],
  ["one late", 58, [result(1001)], "inconclusive", true],
  [
    "one late with omitted waits",
    58,
    [{ ...result(900), omittedWaits: [{ name: "join", totalMs: 200 }] }],
    "inconclusive",
    true,
  ],
  ["one late with the reaction time", 58, [{ ...result(900), assumedReactionMs: 200 }], "inconclusive", true],
  ["one fast failure", 58, [result(1, "failed")], "inconclusive", true],
  ["an invalid fast run", 58, [result(1, "inconclusive")], "inconclusive", false],
  ["invalid slow runs", 52, times(7, () => result(2000, "inconclusive")), "inconclusive", true],
  ["a disturbed run in time", 58, [noisy(1000, 500)], "passed", true],
  ["one late by less than its delays", 58, [noisy(1100, 500)], "inconclusive", true],
  ["seven late by less than their delays", 0, times(7, () => noisy(2000, 1500)), "inconclusive", false],
  ["seven late by more than their delays", 0, times(7, () => noisy(2000, 500)), "failed", true],
  ["six late", 0, times(6, () => result(2000)), "inconclusive", false],
  ["seven late", 0, times(7, () => result(2000)), "failed", true],
])("decides the RTO with %s", ([, inTime, others, outcome, isFinal]) => {
  const results = [...times(inTime, () => result(1000)), ...others];
  expect(decideRto(results, { objectiveMs: 1000, percentile: 95, runs: 59 })).toMatchObject({ outcome, isFinal });
});
