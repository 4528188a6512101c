/** Noise makes a recovery look longer. The made-up recovery takes 7.94 to 8.01 s. */
import { describe, expect, test } from "vitest";
import { AT, entriesOf, healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { patchEntries, withEntries, without, withSpec } from "../../../../fixtures/builders/ledgers/edit.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Ledger, RunbookRecord } from "../../../ledger/index.ts";
import { renderVerdict, runReport } from "../../report/index.ts";
import { classifyRun } from "../../rto/rto.ts";
import { judge, mayRetry, runRecord } from "../index.ts";

const healthy = healthyLedger();
const stalled = patchEntries(healthy, "loop-lag", { atMs: 14_000, loop: "drill" }, { maxLagMs: 900 });
const overloaded = patchEntries(healthy, "processor-wait", { atMs: 14_000 }, { waitedMs: 900, timeslices: 100 });

function judgeRto(ledger: Ledger, rtoMs: number) {
  return findingOf(withSpec(ledger, { objectives: { rtoMs, rpoMs: 0 } }), "recovery-time-within-objective");
}

test("passes an RTO at the upper bound of the recovery time, and fails none at its lower bound", () => {
  const { high, low } = judge(healthy).measurements.recoveryTimeMs;

  expect(judgeRto(healthy, high ?? NaN).outcome).toBe("passed");
  expect(judgeRto(healthy, (high ?? NaN) - 1).outcome).toBe("inconclusive");
  expect(judgeRto(healthy, low ?? NaN)).not.toHaveProperty("isExcused");
});

describe.for([
  { noise: "a stall", ledger: stalled },
  { noise: "an overload", ledger: overloaded },
])("after $noise", ({ ledger }) => {
  test("passes a recovery within the RTO, and keeps its time out of the history", () => {
    const result = judge(ledger);

    expect(result.outcome).toBe("passed");
    expect(runRecord(result)).toMatchObject({ isTimeDisturbed: true, recoveryTimeMs: null });
  });

  test("excuses a miss that the noise can explain", () => {
    expect(judgeRto(healthy, 6000).outcome).toBe("failed");
    expect(judgeRto(ledger, 6000)).toMatchObject({
      outcome: "inconclusive",
      reason: "host-overloaded",
      isExcused: true,
    });
  });

  test("fails a larger miss", () => {
    expect(judgeRto(ledger, 5000).outcome).toBe("failed");
  });
});

describe("without scheduler statistics", () => {
  const unmeasured = patchEntries(healthy, "processor-wait", {}, { waitedMs: 0, timeslices: 0 });

  test("passes a recovery within the RTO, and keeps its time out of the history", () => {
    const result = judge(unmeasured);

    expect(result.outcome).toBe("passed");
    expect(runRecord(result)).toMatchObject({ isTimeDisturbed: true, recoveryTimeMs: null });
  });

  test("counts as met or slow in `rto`, depending on the objective", () => {
    expect(classifyRun(judge(unmeasured), 9000)).toBe("met");
    expect(classifyRun(judge(unmeasured), 1000)).toBe("slow");
  });

  test("is inconclusive after a miss, and neither retries nor suggests it", () => {
    const ledger = withSpec(unmeasured, { objectives: { rtoMs: 1000, rpoMs: 0 } });
    const result = judge(ledger);
    const verdict = renderVerdict(runReport(ledger, result), { color: false, reportFile: null, rerunCommand: "run" });

    expect(verdict).toMatch(/^INCONCLUSIVE .*the recovery took .*no scheduler statistics/s);
    expect(verdict).not.toMatch(/retry/i);
    expect(mayRetry(runRecord(result), result, ledger)).toBe(false);
  });
});

describe("the time between steps", () => {
  const withLongPause = without(healthy, "step", ({ mutates }) => mutates);

  test("excuses a miss, without blaming the host", () => {
    const { outcome, reason } = judgeRto(withLongPause, 4000);
    expect({ outcome, reason }).toEqual({ outcome: "inconclusive", reason: undefined });
  });

  test("does not excuse a function that waits outside its steps", () => {
    const runbook = { ...healthy.header.runbook, form: "function" } as RunbookRecord;
    expect(judgeRto({ ...withLongPause, header: { ...healthy.header, runbook } }, 4000).outcome).toBe("failed");
  });
});

describe("after a gap in the hold's probes", () => {
  const gapEndMs = 18_900;
  const shortHold = withSpec(healthy, { holdForMs: 1500 });
  const ledger = without(shortHold, "service-probe", ({ sentAtMs }) => sentAtMs > 18_500 && sentAtMs < gapEndMs);

  test("moves only the upper bound to the gap's end", () => {
    const { measurements, outcome, timeline } = judge(ledger);
    const withoutNoise = judge(shortHold);

    expect(outcome).toBe("passed");
    expect(measurements.timeDisturbance).toBe("the probes paused for 300 ms");
    expect(measurements.recoveryTimeMs.high).toBeGreaterThanOrEqual(gapEndMs - AT.injecting);
    expect(measurements.recoveryTimeMs.low).toBe(withoutNoise.measurements.recoveryTimeMs.low);
    expect(timeline.steadyAgainSinceMs).toBe(withoutNoise.timeline.steadyAgainSinceMs);
  });

  test("does not pass an RTO that ends within the gap", () => {
    expect(judgeRto(shortHold, 8700).outcome).toBe("passed");
    expect(judgeRto(ledger, 8700).outcome).toBe("inconclusive");
  });
});

describe("with omitted waits", () => {
  function withWaitsAt(...startTimesMs: readonly number[]): Ledger {
    const wait = { kind: "omitted-wait", atMs: AT.readBack, node: "n1", name: "join", durationMs: 10_000 } as const;
    return withEntries(
      healthy,
      startTimesMs.map((startMs) => ({ ...wait, startMs })),
    );
  }

  test("counts them against the RTO", () => {
    const ledger = withWaitsAt(AT.runbookStarted, AT.lastAction);

    expect(judgeRto(ledger, 29_000).outcome).toBe("passed");
    expect(judgeRto(ledger, 25_000).outcome).toBe("failed");
  });

  test.for([
    { when: "at once", secondStepMs: 13_000, totalMs: 10_000 },
    { when: "one after another", secondStepMs: 13_500, totalMs: 20_000 },
  ])("assumes $totalMs ms if two nodes start $when", ({ secondStepMs, totalMs }) => {
    const [step = expect.unreachable()] = entriesOf(healthy, "step");
    const wait = { kind: "omitted-wait", atMs: AT.readBack, name: "start", durationMs: 10_000 } as const;
    const ledger = withEntries(without(healthy, "step"), [
      { ...step, node: "n1", startMs: 13_000, endMs: 15_000 },
      { ...step, node: "n2", startMs: secondStepMs, endMs: 15_000 },
      { ...wait, node: "n1", startMs: 13_200 },
      { ...wait, node: "n2", startMs: 13_700 },
    ]);

    expect(judge(ledger).omittedWaits).toEqual([{ name: "start", totalMs }]);
  });

  test("keeps them apart from the measured time", () => {
    const { measurements, omittedWaits } = judge(withWaitsAt(AT.runbookStarted, AT.lastAction));

    expect(omittedWaits).toEqual([{ name: "join", totalMs: 20_000 }]);
    expect(measurements.recoveryTimeMs).toEqual(judge(healthy).measurements.recoveryTimeMs);
  });

  test.for([
    { durationMs: 1000, expected: [] },
    { durationMs: 70_000, expected: ["controllers"] },
  ])("counts a background wait of $durationMs ms only as far as it outlasts the rest", ({ durationMs, expected }) => {
    const fields = { atMs: AT.readBack, node: "n1", startMs: AT.runbookStarted, durationMs };
    const wait = { kind: "omitted-wait", ...fields, name: "controllers", isInBackground: true } as const;
    const { measurements, omittedWaits = [], timeline } = judge(withEntries(withWaitsAt(AT.lastAction), [wait]));

    const assumedMs = omittedWaits.reduce((sum, { totalMs }) => sum + totalMs, 0);
    const measuredEndMs = (timeline.injectedAtMs ?? NaN) + (measurements.recoveryTimeMs.high ?? NaN);

    expect(omittedWaits.map(({ name }) => name)).toEqual(["join", ...expected]);
    expect(measuredEndMs + assumedMs).toBe(Math.max(measuredEndMs + 10_000, AT.runbookStarted + durationMs));
  });

  test("ignores those before the fault and after the recovery", () => {
    expect(judge(withWaitsAt(AT.workload, AT.readBack)).omittedWaits).toBeUndefined();
  });
});
