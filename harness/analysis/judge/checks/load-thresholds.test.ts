/** A threshold counts after the recovery, and only if it held before the fault. */
import { expect, test } from "vitest";
import { mapEntries, without } from "../../../../fixtures/builders/ledgers/edit.ts";
import { PASSING_LATENCIES, ledgerWithLoad } from "../../../../fixtures/builders/ledgers/with-load.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Ledger } from "../../../ledger/index.ts";
import { judge } from "../judge.ts";

const threshold = (metric: string, expression: string): Ledger =>
  ledgerWithLoad(PASSING_LATENCIES, [{ metric, expression }]);

test.each<[string, Ledger, string, RegExp]>([
  [
    "fails when a threshold is broken only after the recovery",
    ledgerWithLoad({ before: 10, outage: 10, after: 600 }),
    "failed",
    /p\(95\)<200 \(measured 600\)/,
  ],
  ["passes when a threshold is broken only during the outage", ledgerWithLoad(), "passed", /measured 12/],
  [
    "is inconclusive when a threshold was already broken before the fault",
    ledgerWithLoad({ before: 600, after: 600 }),
    "inconclusive",
    /already failed before the fault/,
  ],
  [
    "is inconclusive when a broken threshold was not measured before the fault",
    ledgerWithLoad({ after: 600 }),
    "inconclusive",
    /no measurement from before/,
  ],
  [
    "is inconclusive when nothing was measured after the recovery",
    ledgerWithLoad({ before: 10, outage: 900 }),
    "inconclusive",
    /no measurement after/,
  ],
  ["passes when a metric never had a sample", threshold("errors", "rate<0.1"), "passed", /measured nothing/],
  ["is skipped without thresholds", ledgerWithLoad(PASSING_LATENCIES, []), "skipped", /has no thresholds/],
  [
    "is inconclusive when a threshold is broken and the CPU wait is unknown",
    without(ledgerWithLoad({ before: 10, after: 600 }), "processor-wait"),
    "inconclusive",
    /CPU wait was not measured/,
  ],
])("%s", (_title, ledger, outcome, summary) => {
  expect(findingOf(ledger, "load-within-thresholds")).toMatchObject({
    outcome,
    summary: expect.stringMatching(summary),
  });
});

test("quotes k6's error when nothing was measured", () => {
  const mute = mapEntries(without(ledgerWithLoad(), "load"), "load-ended", (entry) => ({
    ...entry,
    exitCode: 107,
    stderrTail: "TypeError: no order",
  }));
  expect(findingOf(mute, "load-within-thresholds").details).toContain("k6 ended with 107: TypeError: no order");
});

test("reports the load per phase, and only if there was a load", () => {
  const { load } = judge(ledgerWithLoad());
  expect(load?.map(({ failedShare, medianMs, phase }) => [phase, failedShare, medianMs])).toEqual([
    ["before", 0, 10],
    ["outage", 1, null],
    ["after", 0, 12],
  ]);
  expect(load?.[2]?.checks).toEqual([{ name: "paid", passedShare: 1 }]);
  expect(judge(without(without(ledgerWithLoad(), "load"), "load-ended"))).not.toHaveProperty("load");
});
