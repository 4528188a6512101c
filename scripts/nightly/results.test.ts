import { expect, test } from "vitest";
import { sampleResult } from "../../fixtures/builders/reports/hand-made-result.ts";
import type { Outcome } from "../../harness/core/index.ts";
import { judgeSuite, runRecord, type RunRecord } from "../../harness/analysis/judge/index.ts";
import { exitCodeOfNight, resultOfDrill, tallyOf, withResult, type Result } from "./results.ts";
import type { Table } from "./table.ts";

const CANDIDATE = "8c9d0e1f";
const RUN = runRecord(sampleResult());

const resultOf = (outcome: Result["outcome"]): Result => ({ row: "a-case", outcome, note: "" });

test.for([
  { outcomes: ["passed", "skipped"], allowSkips: false, exitCode: 4 },
  { outcomes: ["passed", "skipped"], allowSkips: true, exitCode: 0 },
  { outcomes: ["passed", "inconclusive"], allowSkips: true, exitCode: 4 },
  { outcomes: ["failed", "skipped"], allowSkips: false, exitCode: 1 },
  { outcomes: ["skipped"], allowSkips: true, exitCode: 4 },
] as const)("exits with $exitCode for $outcomes if allowSkips is $allowSkips", ({ allowSkips, exitCode, outcomes }) => {
  expect(exitCodeOfNight(outcomes.map(resultOf), { allowSkips })).toBe(exitCode);
});

test("counts each outcome under its own name", () => {
  const outcomes = ["passed", "inconclusive", "passed", "broken"] as const;

  expect(tallyOf(outcomes.map(resultOf))).toBe("2 passed, 1 inconclusive, 1 broken");
});

/** The table after the drill `a` has run on the candidate, with one attempt for each outcome. */
function tableAfter(outcomes: readonly Outcome[]): Table {
  const runIdOf = (index: number): string => `attempt-${index + 1}`;
  const attempts = outcomes.map((outcome, index): RunRecord => ({
    ...RUN,
    runId: runIdOf(index),
    outcome,
    messages: outcome === "passed" ? [] : [`reason ${index + 1}`],
    earlierAttempts: Array.from({ length: index }, (_, earlier) => runIdOf(earlier)),
  }));

  const request = { drills: [RUN.drillId], shard: null, versions: [], seeds: 1, controls: false };
  const suite = judgeSuite({ suiteId: "suite", startedAt: RUN.startedAt, interrupted: false, request }, attempts);

  let table: Table = { runs: new Map(), candidate: { commit: CANDIDATE, outcomes: new Map() } };
  for (const drill of suite.drills) {
    table = withResult(table, resultOfDrill("a", drill, "7"), { commit: CANDIDATE, time: "2026-12-04T10:00Z" });
  }

  return table;
}

test.for([
  { attempts: ["passed"], first: "passed" },
  { attempts: ["interrupted"], first: undefined },
  { attempts: ["inconclusive", "passed"], first: "inconclusive: seed 7; reason 1; then passed" },
  { attempts: ["inconclusive", "failed"], first: "inconclusive: seed 7; reason 1; then failed" },
  { attempts: ["broken", "interrupted"], first: "broken: seed 7; reason 1; then interrupted" },
] as const)("gives the candidate's first attempt beside the last after $attempts", ({ attempts, first }) => {
  const table = tableAfter(attempts);

  expect(table.candidate?.outcomes.get("a")).toBe(first);
  expect(table.runs.get("a")?.outcome).toBe(attempts.at(-1));
});
