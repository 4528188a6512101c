import { describe, expect, test } from "vitest";
import { PASSED, times } from "../../../fixtures/builders/reports/timed-results.ts";
import { sixtyNights } from "../../../fixtures/builders/reports/nights.ts";
import { seededRandom } from "../../core/index.ts";
import { runRecord, type RunRecord } from "../judge/index.ts";
import { answerOf, DEFAULT_MAX_AGE_MS } from "./answer.ts";
import { ALARM, findRecoveryTimeShifts, trendsOf } from "./history.ts";
import { renderHistoryPage } from "./page.ts";
import { renderHistory } from "./render.ts";
import { runsNeeded } from "../rto/rto.ts";
import { binomialCdf, medianWithCi, mannWhitneyPValue } from "../statistics/index.ts";
import { renderMetrics } from "./metrics.ts";

const RUNBOOK = runRecord(PASSED).runbook as NonNullable<RunRecord["runbook"]>;

const pageOf = (runs: readonly RunRecord[], now: Date): string =>
  renderHistoryPage(answerOf(runs, [], { now, maxAgeMs: DEFAULT_MAX_AGE_MS }));

const random = seededRandom(1);
const normal = (): number => Math.sqrt(-2 * Math.log(1 - random.next())) * Math.cos(2 * Math.PI * random.next());
const NOISE = {
  "10 % noise": () => 10_000 * Math.exp(0.1 * normal()),
  "a long tail": () => 10_000 * Math.exp(normal()),
  "a second election now and then": () => 10_000 + 300 * normal() + (random.next() < 0.3 ? 5000 : 0),
};

test("computes statistics that match published tables", () => {
  expect([5, 6, 9, 20].map((n) => medianWithCi(times(n, (index) => index + 1)).low)).toEqual([-Infinity, 1, 2, 6]);
  expect(mannWhitneyPValue([19, 22, 16, 29, 24], [20, 11, 17, 12])).toBeCloseTo(1 / 9, 9);
  expect(mannWhitneyPValue([1, 1, 1, 1], [1, 1, 1, 1])).toBe(1);
  expect(binomialCdf(2499, 4999, 0.5)).toBeCloseTo(0.5, 6);
  expect([50, 90, 95, 99].map(runsNeeded)).toEqual([5, 29, 59, 299]);
});

describe("history", () => {
  test.for(Object.entries(NOISE))("keeps the false-alarm rate in 1,000 unchanged histories with %s", ([, draw]) => {
    const alarms = times(1000, () => findRecoveryTimeShifts(times(60, draw))).flat();
    const testedNights = 1000 * (60 - 2 * ALARM.recentNights + 1);
    expect(alarms.length).toBeLessThanOrEqual(ALARM.falseAlarmRate * testedNights);
  });

  test("flags a slowdown of 30 % within seven nights, 95 times in 100", () => {
    const histories = times(1000, () => times(35, (night) => NOISE["10 % noise"]() * (night < 28 ? 1 : 1.3)));
    const flagged = histories.filter((nights) => findRecoveryTimeShifts(nights).some(({ night }) => night >= 28));
    expect(flagged.length).toBeGreaterThanOrEqual(950);
  });

  const night = (day: number, change: Partial<RunRecord>): RunRecord => ({
    ...runRecord(PASSED),
    startedAt: new Date(Date.UTC(2026, 0, day + 1)).toISOString(),
    ...change,
  });
  const shown = (records: readonly RunRecord[]): string => renderHistory(trendsOf(records), new Date("2026-01-10"));

  test("ignores invalid runs when it dates a failure and the last valid run", () => {
    const outcomes = ["passed", "failed", "passed", "failed", "broken", "failed", "inconclusive"] as const;
    const text = shown(outcomes.map((outcome, day) => night(day, { outcome })));
    for (const fact of [/failing since +2026-01-04/, /last tested +4 days ago/, /flipped in 3 of 4/]) {
      expect(text).toMatch(fact);
    }
  });

  test("counts no flip when the runbook was edited", () => {
    expect(shown([night(0, { outcome: "failed", runbook: { ...RUNBOOK, sha256: "old" } }), night(1, {})])).not.toMatch(
      /flipped|failing/,
    );
  });

  test("counts no flip when the site was edited", () => {
    const digests = { drill: "a", runbook: "b", site: "c" };
    const failure = night(0, { outcome: "failed", digests: { ...digests, site: "old" } });

    expect(shown([failure, night(1, { digests })])).not.toContain("flipped");
  });

  test("flags seven slow nights, but not seven slow runs in one night", () => {
    const slowFrom = (lastDay: number): RunRecord[] =>
      times(35, (day) =>
        night(Math.min(day, lastDay), { recoveryTimeMs: { low: 0, high: day < 28 ? 1000 : 2000, censored: false } }),
      );
    expect(shown(slowFrom(34))).toMatch(/slower +from 1.0 s to 2.0 s, flagged on 2026-02-04/);
    expect(shown(slowFrom(28))).not.toContain("slower");
  });

  test.for([
    ["continues the history after an upgrade", ["3.5", "3.5", "3.6"], 1],
    ["keeps a history for each version when versions alternate", ["3.5", "3.6", "3.5"], 2],
  ] as const)("%s", ([, versions, count]) => {
    expect(trendsOf(versions.map((programs, day) => night(day, { programs })))).toHaveLength(count);
  });

  const large = runRecord({ ...PASSED, criteria: { ...PASSED.criteria, generatedBytes: 1e9 } });
  const largeNight = (day: number, change: Partial<RunRecord>): RunRecord =>
    night(day, { generatedBytes: large.generatedBytes, ...change });

  test("flags no slowdown if the slow nights had more generated data", () => {
    const taking = (high: number): Partial<RunRecord> => ({ recoveryTimeMs: { low: 0, high, censored: false } });
    const text = shown(times(35, (day) => (day < 28 ? night(day, taking(1000)) : largeNight(day, taking(2000)))));

    expect(text).not.toContain("slower");
    expect(text).toContain(", 1 GB)");
  });

  test("keeps a failure with generated data when a run without it passes", async () => {
    const metrics = await renderMetrics(trendsOf([largeNight(0, { outcome: "failed" }), night(1, {})]));

    expect(metrics).toMatch(/^drillbook_failing\{.*generated_bytes="1000000000".*\} 1$/m);
  });

  test("shows a failed version when another passes in the same night", () => {
    const trends = trendsOf([night(0, { programs: "3.5", outcome: "failed" }), night(0, { programs: "3.6" })]);
    expect(trends.map(({ last }) => last.outcome)).toEqual(["failed", "passed"]);
  });

  test("shows each drill's last outcome, and marks changes, the RTO and runs without a time", () => {
    const page = pageOf(sixtyNights(), new Date("2026-11-30"));
    const text = page.replaceAll(/<[^>]+>/g, " ").replaceAll(/ +/g, " ");
    expect(text).toContain("failed 2026-11-25 not recovered (RTO 1m)");
    expect(text).toMatch(/restore .* failed .* quorum-loss passed .*% slower.* Oct 1 /);
    expect(text).toContain("2026-11-10: changed from etcd 3.5.21 to etcd 3.6.14");
    expect(text).toContain("2026-11-25: the runbook was edited");

    const [, markAfterTooltip] = page.split("<title>2026-10-13: inconclusive, not counted</title>");
    expect(markAfterTooltip).toMatch(/^<text[^>]*>\?<\/text><\/g>/);
    expect(page).not.toMatch(/NaN|Infinity/);
  });

  test("spreads the runs of a single day over the chart, and labels the times of day", () => {
    const runs = ["14:55", "16:05"].map((time) => night(0, { startedAt: `2026-10-01T${time}:00.000Z` }));

    const page = pageOf(runs, new Date());

    const [first, last] = page.matchAll(/<circle cx="([\d.]+)%"/g).map(([, left]) => Number(left));
    expect(first).toBeLessThan(10);
    expect(last).toBeGreaterThan(90);
    expect(page).toMatch(/>15:00<.*>15:30<.*>16:00</);
  });

  test("gives the latest reason in the overview, and each run's own in the table of runs", () => {
    const runs = [
      night(0, { outcome: "failed", messages: ["Stopped at line 7."] }),
      night(1, { outcome: "failed", messages: ["12 writes are lost."] }),
      night(2, { outcome: "broken", messages: ["The disk is full."] }),
    ];
    const [, overview, runTable] = pageOf(runs, new Date()).match(/<table.*?<\/table>/gs) ?? [];

    expect(overview).toContain("12 writes are lost.");
    expect(overview).not.toMatch(/line 7|disk is full/);
    expect(runTable).toMatch(/disk is full.*12 writes are lost.*Stopped at line 7/);
  });

  test("renders the page for a single run without a time", () => {
    const runs = [night(0, { outcome: "broken", recoveryTimeMs: null, rtoMs: undefined })];
    expect(pageOf(runs, new Date())).not.toMatch(/NaN|Infinity|undefined/);
  });

  test.for([
    [{ low: 3, high: 3 }, 0],
    [{ low: 3, high: 3, isLowerBound: true }, 1],
  ] as const)("exports whether the loss %j is only a lower bound", async ([lostWrites, value]) => {
    const metrics = await renderMetrics(trendsOf([night(0, { lostWrites })]));

    expect(metrics).toMatch(new RegExp(`^drillbook_lost_writes_is_lower_bound\\{.*\\} ${value}$`, "m"));
  });

  test("escapes metric labels, omits unknown values and drops a retired version", async () => {
    const metrics = await renderMetrics(
      trendsOf([
        night(0, { programs: "retired" }),
        night(9, { runbook: { ...RUNBOOK, file: 'a"\n' }, lostWrites: null }),
      ]),
    );
    expect(metrics).toMatch(/^drillbook_failing\{.*runbook="a\\"\\n".*\} 0$/m);
    expect(metrics).not.toMatch(/retired|^drillbook_lost_writes/m);
  });
});
