import { expect, test } from "vitest";
import { sampleResult } from "../../../../fixtures/builders/reports/hand-made-result.ts";
import type { Outcome } from "../../../core/index.ts";
import { commandOutcomeOf, exitCodeOfSuite } from "./command-outcome.ts";
import { runRecord, unstartedRun, type RunRecord } from "./run-record.ts";
import { judgeSuite, type SuiteResult } from "./suite.ts";

/** `missing` is a drill that was requested, but has no run. */
type Ending = Outcome | "missing" | "refused" | "skipped";

function runsOf(ending: Ending, drillId: string): readonly RunRecord[] {
  if (ending === "missing") return [];
  if (ending !== "refused" && ending !== "skipped") return [runRecord(sampleResult({ drillId, outcome: ending }))];

  return [unstartedRun({ ...runRecord(sampleResult({ drillId })), outcome: ending }, "It did not start.")];
}

function suiteOf(endings: readonly Ending[], { allowSkips = false, interrupted = false }): SuiteResult {
  const drills = endings.map((_, index) => `drill-${index}`);
  const request = { drills, shard: null, versions: [], seeds: 1, controls: false, allowSkips };
  const runs = endings.flatMap((ending, index) => runsOf(ending, `drill-${index}`));

  return judgeSuite({ suiteId: "suite", startedAt: "2026-01-02T03:04:05.000Z", interrupted, request }, runs);
}

test.for<[Ending[], { allowSkips?: boolean; interrupted?: boolean }, string, number]>([
  [["passed"], {}, "passed", 0],
  [["refused", "refused"], {}, "refused", 2],
  [["refused", "passed"], {}, "broken", 3],
  [["missing"], { allowSkips: true }, "inconclusive", 4],
  [["skipped"], {}, "skipped", 4],
  [["skipped", "skipped"], { allowSkips: true }, "skipped", 0],
  [["skipped", "failed"], { allowSkips: true }, "failed", 1],
  [["skipped"], { allowSkips: true, interrupted: true }, "interrupted", 130],
])("ends the drills %j with %j as %s, with exit code %i", ([endings, options, outcome, exitCode]) => {
  const suite = suiteOf(endings, options);

  expect(commandOutcomeOf(suite)).toBe(outcome);
  expect(exitCodeOfSuite(suite)).toBe(exitCode);
});
