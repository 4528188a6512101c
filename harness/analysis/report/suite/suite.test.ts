import { describe, expect, test } from "vitest";
import { sampleResult } from "../../../../fixtures/builders/reports/hand-made-result.ts";
import { judgeSuite, unstartedRun, runRecord, type SuiteResult } from "../../judge/index.ts";
import { renderSuitePage } from "./page.ts";
import { renderSuiteJunit, renderSuiteSummary, renderSuiteVerdict } from "./suite.ts";

const HOSTILE = "<script>alert(1)</script> | ]]> `x` \u202e";
const run = { before: null, problems: [], version: null };
const suiteOf = (drills: readonly string[], runs: Parameters<typeof judgeSuite>[1], seeds = 1): SuiteResult =>
  judgeSuite(
    {
      suiteId: "suite-1",
      startedAt: "2026-01-02T03:04:05.000Z",
      interrupted: false,
      request: { drills: [...drills], shard: null, versions: [], seeds, controls: false },
    },
    runs,
  );
const suite = suiteOf(
  ["a", "b", "c", "d"],
  [
    runRecord(sampleResult({ drillId: "a" }), run),
    runRecord(sampleResult({ drillId: "b", outcome: "failed", notes: [HOSTILE] }), run),
    unstartedRun(
      { startedAt: "2026-01-01T00:00:00Z", drillId: "d", version: null, seed: 7, control: "none", outcome: "skipped" },
      "no bridge",
    ),
  ],
);

describe("the reports of several drills", () => {
  test("give each drill's outcome and reason, including drills that did not run", () => {
    for (const text of [renderSuiteSummary(suite), renderSuitePage(suite), renderSuiteVerdict(suite)]) {
      expect(text).toMatch(/8\.0 to 8\.6 s/);
      expect(text).toMatch(/4 drills: 1 failed, 1 inconclusive, 1 passed, 1 skipped/);
      expect(text).toMatch(/The drill did not run/);
      expect(text).toMatch(/no bridge/);
    }
  });

  test("put failures first", () => {
    expect(renderSuiteVerdict(suite).match(/(?<=^ {2})\w/gm)).toEqual(["b", "c", "a", "d"]);
    expect(renderSuitePage(suite).match(/(?<=<strong>)\w/g)).toEqual(["b", "c", "a", "d"]);
    expect(renderSuiteSummary(suite)).toMatch(/^## FAILED.*\n\n- \*\*failed\*\* b\n/);
    expect(renderSuiteSummary(suite).match(/(?<=^\| )\w\b/gm)).toEqual(["b", "c", "a", "d"]);
  });

  test("count no write without a reply as lost", () => {
    expect(suite.drills[0]?.lostWrites?.high).toBeGreaterThan(0);
    expect(renderSuiteSummary(suite)).toContain("| a | passed | 8.0 to 8.6 s | 0 |");
  });

  test("escape untrusted text", () => {
    for (const text of [renderSuitePage(suite), renderSuiteSummary(suite)]) expect(text).not.toContain("<script>");
    expect(renderSuiteJunit(suite)).toContain("]]]]><![CDATA[>");
    expect(renderSuiteJunit(suite)).not.toContain("\u202e");
  });

  test("mark only passed drills as passing in JUnit", () => {
    const junit = renderSuiteJunit(suite);
    expect(junit.match(/<testcase/g)).toHaveLength(4);
    expect(junit.match(/<(failure|error|skipped)\b/g)).toHaveLength(3);
  });
});

test("give the median and an upper bound for several runs", () => {
  const runs = [1, 2].map((seed) => runRecord(sampleResult({ drillId: "a", seed }), run));
  const messages = "median 8.0 to 8.6 s of 2 runs; at least 22 of 100 recoveries take at most 8.6 s (95 % confidence)";
  expect(renderSuiteVerdict(suiteOf(["a"], runs, 2))).toContain(messages);
  expect(renderSuiteVerdict(suiteOf(["a"], runs, 3))).toContain("no upper bound");
});

test("names the size of the data and the age of the backup", () => {
  const record = { ...runRecord(sampleResult({ drillId: "a" }), run), dataBytes: 2e9, backupAgeMs: 7000 };
  expect(renderSuiteVerdict(suiteOf(["a"], [record]))).toMatch(
    /; data 2(\.0+)? GB before the fault; the runbook's backup was 7/,
  );
});
