import { expect, test } from "vitest";
import { PASSED, times } from "../../../fixtures/builders/reports/timed-results.ts";
import { runRecord, unstartedRun, type RunRecord } from "../judge/index.ts";
import { runsNeeded } from "../rto/index.ts";
import { renderAnswerMarkdown, renderAnswerText } from "./answer-text.ts";
import { answerOf, DEFAULT_MAX_AGE_MS, type Answer } from "./answer.ts";
import { DAY_MS } from "./history.ts";
import { renderHistoryPage } from "./page.ts";
import type { ProjectDrill } from "./project.ts";
import { provenPercent } from "./proof.ts";

const NOW = new Date("2026-06-01T12:00:00Z");
const DIGESTS = { drill: "1", runbook: "1", site: "1" };
const DRILL: ProjectDrill = {
  id: "restore",
  title: "Two members are lost",
  digests: DIGESTS,
  fault: { name: "loseData", extent: "majority" },
  cluster: { platform: "etcd", site: "our site", hasOwnHosts: true, memberCount: 3, hasCertificates: false },
};
const FAILED = { outcome: "failed", rtoClass: "missed" } as const;
const UNDECIDED = { outcome: "inconclusive", rtoClass: "invalid" } as const;

function run(daysAgo: number, change: Partial<RunRecord> = {}): RunRecord {
  const startedAt = new Date(NOW.getTime() - daysAgo * DAY_MS).toISOString();
  const identity = { drillId: "restore", runId: `run-${daysAgo}`, startedAt };
  return { ...runRecord(PASSED), ...identity, digests: DIGESTS, rtoClass: "met", ...change };
}

function answerFor(runs: readonly RunRecord[], project: readonly ProjectDrill[] = [DRILL]): Answer {
  return answerOf(runs, project, { now: NOW, maxAgeMs: DEFAULT_MAX_AGE_MS });
}

const proofOf = (runs: readonly RunRecord[]): string | undefined => answerFor(runs).rows[0]?.proof;
const retry = run(0, { earlierAttempts: ["run-0.1"] });
const skipped = unstartedRun({ ...run(0), outcome: "skipped" }, "No Docker.");

test.for<[string, readonly RunRecord[], string]>([
  ["a pass", [run(0)], "recovered"],
  ["a retry after an attempt without evidence", [run(0.1, UNDECIDED), retry], "recovered"],
  ["a fix of the night's failure", [run(0.1, { ...FAILED, digests: { ...DIGESTS, site: "0" } }), run(0)], "recovered"],
  ["a retry after a failed attempt", [run(0.1, FAILED), retry], "failed"],
  ["a retry after an excused failure", [run(0.1, { ...UNDECIDED, excusedFailures: ["a step"] }), retry], "no result"],
  ["a broken run after a failure", [run(1, FAILED), run(0, { ...UNDECIDED, outcome: "broken" })], "failed"],
  ["an inconclusive night", [run(1), run(0, UNDECIDED)], "no result"],
  ["a skipped night", [run(1), skipped], "no result"],
  ["a person's help", [run(0, { outcome: "inconclusive", rtoClass: "slow", wasHelped: true })], "no result"],
  ["a declared failure with a correction", [run(0.1, { expectsFailure: true }), run(0)], "known failure"],
  ["a failure with more data", [run(3, { ...FAILED, generatedBytes: 1e9 }), run(0)], "failed"],
  ["a pass on another version", [run(1, FAILED), run(0, { options: "--with etcd=3.5.21" })], "failed"],
  ["an old pass", [run(2)], "stale"],
  ["a pass before an edit", [run(0, { digests: { ...DIGESTS, drill: "0" } })], "changed"],
  ["no run", [], "never run"],
])("gives the state after %s", ([, runs, state]) => {
  const { headline, rows } = answerFor(runs);

  expect(rows.map((row) => row.state)).toEqual([state]);
  expect(headline).toContain(`${state === "recovered" ? 1 : 0} of 1 drill recovered`);
});

test("proves each percentile with as many runs as rto needs", () => {
  for (const percent of [50, 90, 95, 99]) {
    expect(provenPercent(runsNeeded(percent), 0)).toBeGreaterThanOrEqual(percent);
    expect(provenPercent(runsNeeded(percent) - 1, 0)).toBeLessThan(percent);
  }
});

test("counts the runs since the site last changed, including failures", () => {
  const before = run(40, { ...FAILED, digests: { ...DIGESTS, site: "0" } });
  const passes = times(34, (day) => run(day));

  expect(proofOf([before, ...passes])).toMatch(/^34 runs since the last change; .* at least 91% /);
  expect(proofOf([before, run(35, FAILED), run(34, UNDECIDED), ...passes])).toMatch(
    /^36 runs since the last change \(1 failed, 1 without a result\); .* at least 87% /,
  );
});

test("states no rate while the drill fails", () => {
  const passes = times(60, (day) => run(day + 1));

  expect(proofOf([...passes, run(0, FAILED)])).toBe("61 runs since the last change (1 failed).");
});

test("shows no green for a stale drill, not even in its trend", () => {
  expect(renderHistoryPage(answerFor([run(5)]))).not.toContain('class="chip passed"');
});

test("counts no run that had other data", () => {
  const from = (file: string): Partial<RunRecord> => ({ startBackup: { file, ageMs: 0, timeSource: "" } });
  const runs = [run(5), run(4, from("tiny.db")), run(3, from("etcd-03.db")), run(0, from("etcd-06.db"))];

  expect(proofOf(runs)).toMatch(/^2 runs since/);
});

test("states no rate for the records of 0.8.0", () => {
  const runs = times(60, (day) => run(day, { digests: undefined, rtoClass: undefined }));

  expect(proofOf(runs)).toMatch(/^60 runs did not record .* no success rate/);
});

test("lists the disasters without a drill, and the sections that no drill runs", () => {
  const runbookWith = (runLine: number): ProjectDrill["runbook"] => ({
    file: "restore.md",
    sha256: "",
    sections: [1, 5, 9].map((line) => ({ heading: `Part ${line}`, line, isRun: line === runLine })),
  });
  const project = [1, 5].map((line) => ({ ...DRILL, id: `drill-${line}`, runbook: runbookWith(line) }));

  const { missingDisasters, otherGaps } = answerFor([], project);

  expect(missingDisasters).toHaveLength(4);
  expect(missingDisasters[0]?.initCommand).toMatch(/init --fault member-data-lost --platform etcd --site 'our site'$/);
  expect(otherGaps).toEqual(["No drill runs these sections of restore.md: “Part 9” (line 9)."]);
});

test("says that it does not know what is not drilled without the project", () => {
  expect(answerFor([run(0)], [])).toMatchObject({
    headline: "1 of 1 drill recovered in the last 36 h.",
    isCoverageComplete: false,
    otherGaps: [expect.stringContaining("It is not known")],
  });
});

test("shows the user's text as text in every format", () => {
  const text = "<img src=x> | [a](b) \u001b[2J\n::error::";
  const answer = answerFor([run(0, { ...FAILED, messages: [text] })], [{ ...DRILL, title: text }]);
  const [markdown = ""] = renderAnswerMarkdown(answer).split("<details>");

  expect(renderHistoryPage(answer)).not.toContain("<img");
  expect(markdown).not.toMatch(/<img|\[a\]\(|> \| /);
  expect(renderAnswerText(answer)).not.toContain("\u001b");
  expect(renderAnswerText(answer)).not.toMatch(/^\s*::/m);
});
