/** A threshold counts for the time after the recovery, and what was broken before the fault accuses nobody. */
import { expect, test } from "vitest";
import { mapEntries, without } from "../../../fixtures/ledgers/edit.ts";
import { PASSING_LATENCIES, ledgerWithLoad } from "../../../fixtures/ledgers/with-load.ts";
import { findingOf } from "../../../fixtures/ledgers/planted.ts";
import type { Ledger } from "../../ledger/index.ts";
import { judge } from "../judge.ts";

const threshold = (metric: string, expression: string): Ledger =>
  ledgerWithLoad(PASSING_LATENCIES, [{ metric, expression }]);

test.each<[string, Ledger, string, RegExp]>([
  [
    "is broken only after the recovery",
    ledgerWithLoad({ before: 10, outage: 10, after: 600 }),
    "failed",
    /p\(95\)<200 \(measured 600\)/,
  ],
  ["is broken only during the outage", ledgerWithLoad(), "passed", /measured 12/],
  [
    "is broken before the fault already",
    ledgerWithLoad({ before: 600, after: 600 }),
    "inconclusive",
    /before the fault already/,
  ],
  [
    "is broken after, and nothing is known of before",
    ledgerWithLoad({ after: 600 }),
    "inconclusive",
    /no measurement from before/,
  ],
  [
    "has no measurement after the recovery",
    ledgerWithLoad({ before: 10, outage: 900 }),
    "inconclusive",
    /no measurement after/,
  ],
  ["is of a metric that counts what never happened", threshold("errors", "rate<0.1"), "passed", /measured nothing/],
  ["is not there", ledgerWithLoad(PASSING_LATENCIES, []), "skipped", /declares no thresholds/],
  [
    "is broken, and nobody knows whether the machine had time for it",
    without(ledgerWithLoad({ before: 10, after: 600 }), "processor-wait"),
    "inconclusive",
    /CPU wait was not measured/,
  ],
])("a threshold that %s", (_what, ledger, outcome, summary) => {
  expect(findingOf(ledger, "load-within-thresholds")).toMatchObject({
    outcome,
    summary: expect.stringMatching(summary),
  });
});

test("k6's own words say why nothing was measured", () => {
  const mute = mapEntries(without(ledgerWithLoad(), "load"), "load-ended", (one) => ({
    ...one,
    exitCode: 107,
    stderrTail: "TypeError: no order",
  }));
  expect(findingOf(mute, "load-within-thresholds").details).toContain("k6 ended with 107: TypeError: no order");
});

test("the result tells each phase; that of a drill without a load has no word of it", () => {
  const { load } = judge(ledgerWithLoad());
  expect(load?.map(({ failedShare, medianMs, phase }) => [phase, failedShare, medianMs])).toEqual([
    ["before", 0, 10],
    ["outage", 1, null],
    ["after", 0, 12],
  ]);
  expect(load?.[2]?.checks).toEqual([{ name: "paid", passedShare: 1 }]);
  expect(judge(without(without(ledgerWithLoad(), "load"), "load-ended"))).not.toHaveProperty("load");
});
