import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  cutAt,
  entriesOf,
  healthyLedger,
  patchEntries,
  SERVING_SPANS,
  without,
  withEntries,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { ledgerWithApplication } from "../../../fixtures/builders/ledgers/with-application.ts";
import { RECOVERY_STEPS } from "../../../fixtures/builders/ledgers/world.ts";
import type { Ledger, LedgerEntry, OperationEntry } from "../../ledger/index.ts";
import { loopLag, measureRecovery, type Timeline } from "./index.ts";
import { firstFailureAtMs as firstFailureIn } from "./recovery.ts";
import { recoveryParts } from "./timeline.ts";

const healthy = healthyLedger();
const FAULT = entriesOf(healthy, "fault")[0] ?? expect.unreachable();

const withInjectionFrom = (atMs: number): Ledger => patchEntries(healthy, "fault", { event: "injecting" }, { atMs });

describe("timeline", () => {
  test("records each moment of a healthy drill", () => {
    expect(measureRecovery(healthy).timeline).toEqual({
      injectedAtMs: AT.injecting,
      firstFailureAtMs: 10_020,
      detectedAtMs: AT.detected,
      faultEndedAtMs: null,
      runbookStartedAtMs: AT.runbookStarted,
      runbookEndedAtMs: AT.runbookEnded,
      firstServiceAtMs: 14_502,
      steadyAgainSinceMs: 18_010,
    });
  });

  test("has no recovery time without a fault", () => {
    const { timeline, recoveryTimeMs, parts } = measureRecovery(without(healthy, "fault"));
    expect(timeline).toMatchObject({
      injectedAtMs: null,
      firstFailureAtMs: null,
      firstServiceAtMs: null,
      steadyAgainSinceMs: null,
    });
    expect(recoveryTimeMs).toEqual({ low: null, high: null, censored: false });
    expect(parts).toEqual([]);
  });

  test("ignores failed probes of a spare node", () => {
    const sentAtMs = AT.injecting + 1;
    const spare = { node: "n4", peerUrl: "https://n4:2380", initialRole: "spare" } as const;
    const refused = { node: "n4", sentAtMs, atMs: sentAtMs + 1, ok: false, reason: "connection-refused" } as const;
    const withSpare = withEntries(healthy, [
      ...entriesOf(healthy, "node")
        .slice(0, 1)
        .map((entry) => ({ ...entry, ...spare })),
      ...entriesOf(healthy, "service-probe")
        .slice(0, 1)
        .map((entry) => ({ ...entry, ...refused })),
    ]);

    expect(measureRecovery(withSpare).timeline).toEqual(measureRecovery(healthy).timeline);
  });

  test("has no return of service without an outage", () => {
    const always = [[0, Infinity]] as const;
    const ledger = healthyLedger({ servingSpans: { ...SERVING_SPANS, n1: always } });
    expect(measureRecovery(ledger).timeline.firstServiceAtMs).toBeNull();
  });
});

describe("recovery time", () => {
  test("ranges from the runbook's end to the first success of all probes, without a change log", () => {
    expect(measureRecovery(healthy).recoveryTimeMs).toEqual({
      low: AT.runbookEnded - AT.injecting,
      high: 18_010 - AT.injecting,
      censored: false,
    });
  });

  test("contains the true time, whenever the last member returns", () => {
    fc.assert(
      fc.property(fc.integer({ min: 17_000, max: 18_400 }), (backAtMs) => {
        const ledger = healthyLedger({
          servingSpans: {
            ...SERVING_SPANS,
            n3: [
              [0, AT.down],
              [backAtMs, 23_600],
              [23_900, Infinity],
            ],
          },
        });

        const { low, high } = measureRecovery(ledger).recoveryTimeMs;
        // The cluster cannot recover before the runbook's end.
        const trueMs = Math.max(backAtMs, AT.runbookEnded) - AT.injecting;
        expect(low).toBeLessThanOrEqual(trueMs);
        expect(high).toBeGreaterThanOrEqual(trueMs);
      }),
      { numRuns: 30 },
    );
  });

  test("is censored at the last failed probe when a member never returns", () => {
    const never = mapEntries(healthy, "service-probe", (probe) =>
      probe.node === "n3" && probe.sentAtMs > 17_000 ? { ...probe, ok: false, reason: "deadline" } : probe,
    );
    const { recoveryTimeMs, timeline, parts } = measureRecovery(never);
    expect(recoveryTimeMs).toEqual({ low: 21_500 - AT.injecting, high: null, censored: true });
    expect(timeline.steadyAgainSinceMs).toBeNull();
    expect(parts).toEqual([]);
  });

  test("has no upper bound while the fault is being lifted", () => {
    const lifting = { ...FAULT, event: "lifting", atMs: AT.runbookEnded } as const;
    const lifted = { ...FAULT, event: "lifted", atMs: AT.runbookEnded + 500 } as const;

    expect(measureRecovery(withEntries(healthy, [lifting])).recoveryTimeMs.high).toBeNull();
    expect(measureRecovery(withEntries(healthy, [lifting, lifted])).recoveryTimeMs.low).toBe(
      lifted.atMs - AT.injecting,
    );
  });

  test("does not take the end of the backup steps for that of the runbook", () => {
    const unfinished = patchEntries(healthy, "runbook", { event: "ended" }, { part: "preparation" });

    expect(measureRecovery(unfinished).recoveryTimeMs.high).toBeNull();
  });

  test("counts from the first failure of a gradual fault, however long its injection goes on", () => {
    const gradual = patchEntries(healthy, "fault", { event: "injected" }, { isGradual: true, atMs: AT.detected });

    expect(measureRecovery(gradual).timeline.tookEffectAtMs).toBe(measureRecovery(healthy).timeline.firstFailureAtMs);
  });

  test("counts from the end of a gradual fault's injection if nothing has failed by then", () => {
    const injectedAtMs = AT.injecting + 1;
    const gradual = patchEntries(healthy, "fault", { event: "injected" }, { isGradual: true, atMs: injectedAtMs });

    expect(measureRecovery(gradual).timeline.tookEffectAtMs).toBe(injectedAtMs);
  });

  test("counts from the damage if the injection waits before it causes an outage", () => {
    const { timeline } = measureRecovery(withInjectionFrom(AT.injecting - 5000));

    expect(timeline.tookEffectAtMs).toBe(timeline.firstFailureAtMs);
  });

  test("counts from the start of a long injection whose damage no request shows", () => {
    const silent = patchEntries(
      withInjectionFrom(AT.injecting - 5000),
      "runbook",
      { event: "started" },
      { atMs: AT.injected },
    );

    expect(measureRecovery(silent).timeline.tookEffectAtMs).toBeUndefined();
  });

  test("counts from when a new cluster is ready", () => {
    expect(measureRecovery(withSpec(healthy, { replacesCluster: true })).timeline).toMatchObject({
      tookEffectAtMs: AT.injected,
      firstServiceAtMs: null,
    });
  });

  test("has no upper bound if the application never gets its data back", () => {
    expect(measureRecovery(ledgerWithApplication({ restoredAtMs: Infinity })).recoveryTimeMs.high).toBeNull();
  });

  test("has no upper bound if the ledger's last entry is a failed probe", () => {
    const failure = { node: "n1", sentAtMs: AT.readBack - 1, atMs: AT.readBack, ok: false, reason: "deadline" };
    const ledger = withEntries(cutAt(healthy, AT.readBack), [{ kind: "service-probe", ...failure }]);

    expect(measureRecovery(ledger).recoveryTimeMs.high).toBeNull();
  });

  test.for<[string, LedgerEntry]>([
    ["a probe", { kind: "service-probe", node: "n1", sentAtMs: 20, atMs: 90, ok: false, reason: "deadline" }],
    [
      "the application",
      { kind: "application-write", number: 1, sentAtMs: 20, atMs: 90, outcome: "unknown", error: "refused" },
    ],
  ])("takes the failure that was sent first since the fault, if %s has it", ([, failure]) => {
    const failures = [5, 30, 20, 40].map((sentAtMs) => ({ ...failure, sentAtMs }));

    expect(firstFailureIn(failures, 10, [])).toBe(20);
  });

  test("has no upper bound when the hold is cut short", () => {
    expect(measureRecovery(cutAt(healthy, 19_000)).recoveryTimeMs).toEqual({
      low: AT.runbookEnded - AT.injecting,
      high: null,
      censored: true,
    });
  });

  test("has no upper bound while the runbook is running", () => {
    const open = without(healthy, "runbook", (entry) => entry.event === "ended");
    expect(measureRecovery(open).recoveryTimeMs).toMatchObject({ high: null, censored: true });
  });

  test("restarts the hold when a probe fails before the read-back", () => {
    const relapsed = mapEntries(healthy, "service-probe", (probe) =>
      probe.node === "n2" && probe.sentAtMs === 21_000 ? { ...probe, ok: false, reason: "deadline" } : probe,
    );
    expect(measureRecovery(relapsed)).toMatchObject({
      laterOutages: 1,
      recoveryTimeMs: { low: 21_000 - AT.injecting, high: null, censored: true },
    });
  });

  test("ignores failures after the read-back has begun", () => {
    const late = withEntries(healthy, [
      { kind: "service-probe", atMs: AT.readBack + 5, node: "n1", sentAtMs: AT.readBack + 4, ok: false, reason: "x" },
    ]);
    expect(measureRecovery(late).recoveryTimeMs).toEqual(measureRecovery(healthy).recoveryTimeMs);
  });
});

describe("the wait for the recovery", () => {
  const cutShort = cutAt(healthy, AT.readBack);

  test.for([
    { phase: "read-back", waitCompleted: true },
    { phase: "teardown", waitCompleted: false },
  ] as const)("ends with the phase $phase (completed: $waitCompleted)", ({ phase, waitCompleted }) => {
    const ledger = withEntries(cutShort, [
      { kind: "phase", atMs: AT.readBack, phase },
      { kind: "end", atMs: AT.end },
    ]);

    expect(measureRecovery(ledger)).toMatchObject({ waitCompleted, waitDurationMs: AT.readBack - AT.injecting });
  });

  test("ends with the last entry if no phase follows", () => {
    const ledger = withEntries(cutShort, [{ kind: "end", atMs: AT.end }]);

    expect(measureRecovery(ledger)).toMatchObject({ waitCompleted: false, waitDurationMs: AT.end - AT.injecting });
  });

  function withGapInHold(): Ledger {
    return without(healthy, "service-probe", ({ sentAtMs }) => sentAtMs > 19_000 && sentAtMs < 19_700);
  }

  test("reports a gap in the probes that leaves the hold incomplete", () => {
    expect(measureRecovery(withGapInHold()).gapInHold).toMatchObject({ fromMs: 19_100, durationMs: 600 });
  });

  test("reports no gap in the probes if the drill has waited for the user", () => {
    const paused = withEntries(withGapInHold(), [{ kind: "paused", atMs: AT.runbookStarted, at: "recovery" }]);

    expect(measureRecovery(paused).gapInHold).toBeUndefined();
  });
});

describe("recoveryParts", () => {
  const us = (ms: number): number => Math.round(ms * 1000);
  const sumUs = (parts: readonly { readonly durationMs: number }[]): number =>
    parts.reduce((sum, part) => sum + us(part.durationMs), 0);

  test("splits the runbook's part into steps and the time between them", () => {
    const runbook = measureRecovery(healthy).parts.find((part) => part.part === "runbook");
    expect(runbook?.steps.map((step) => [step.id, step.durationMs])).toEqual([
      ...RECOVERY_STEPS.map(({ id, startMs, endMs }) => [id, endMs - startMs]),
      [null, 360],
    ]);
    expect(sumUs(runbook?.steps ?? [])).toBe(us(runbook?.durationMs ?? 0));
  });

  test("adds up parts and steps exactly, for any steps and any start of the hold", () => {
    const time = fc.double({ min: 9000, max: 22_000, noNaN: true });
    fc.assert(
      fc.property(
        fc.array(fc.tuple(time, time), { maxLength: 8 }),
        fc.double({ min: 17_900, max: 20_000, noNaN: true }),
        (spans, endedAtMs) => {
          const runbook = without(healthy, "step", (step) => !step.mutates);
          const ended = mapEntries(runbook, "runbook", (entry) =>
            entry.event === "ended" ? { ...entry, atMs: endedAtMs } : entry,
          );

          const steps = spans.map(([startMs, endMs], index): LedgerEntry => ({
            kind: "step",
            part: "recovery",
            atMs: endMs,
            id: `s${index}`,
            line: index + 1,
            role: "survivor",
            node: "n1",
            mutates: false,
            onlyIf: null,
            status: "ran",
            exitCode: 0,
            startMs,
            endMs,
            outputTail: "",
            outputBytes: 0,
            outputFile: null,
            redactions: 0,
          }));

          const { parts, recoveryTimeMs } = measureRecovery(withEntries(ended, steps));
          expect(sumUs(parts)).toBe(us(recoveryTimeMs.high ?? 0));
          for (const part of parts) {
            expect(part.durationMs).toBeGreaterThanOrEqual(0);
            expect(part.steps.every((step) => step.durationMs >= 0)).toBe(true);
            if (part.part === "runbook") expect(sumUs(part.steps)).toBe(us(part.durationMs));
          }
        },
      ),
      { numRuns: 50 },
    );
  });

  const mark = fc.option(fc.double({ min: 0, max: 1e6, noNaN: true }));
  test("returns non-negative parts that add up, for any timeline", () => {
    fc.assert(
      fc.property(
        fc.tuple(mark, mark, mark, mark, mark),
        fc.double({ min: 0, max: 1e6, noNaN: true }),
        fc.double({ min: 0, max: 1e6, noNaN: true }),
        (marks, injectedAtMs, tookMs) => {
          const [firstFailureAtMs, detectedAtMs, faultEndedAtMs, runbookStartedAtMs, runbookEndedAtMs] = marks;
          const timeline: Timeline = {
            injectedAtMs,
            firstFailureAtMs,
            detectedAtMs,
            faultEndedAtMs,
            runbookStartedAtMs,
            runbookEndedAtMs,
            firstServiceAtMs: null,
            steadyAgainSinceMs: injectedAtMs + tookMs,
          };

          const parts = recoveryParts(timeline);
          expect(parts.every((part) => part.durationMs >= 0)).toBe(true);
          expect(sumUs(parts)).toBe(us(injectedAtMs + tookMs - injectedAtMs));
        },
      ),
    );
  });

  test("gives the time of a part without an end to the next part", () => {
    const parts = measureRecovery(without(healthy, "detection")).parts;
    expect(parts.map((part) => part.part)).toEqual(["visible-after", "reaction", "runbook", "settling"]);
    expect(parts[1]?.durationMs).toBe(AT.runbookStarted - 10_020);
  });
});

describe("loop lag", () => {
  test("returns the longest lag in the span and the unmeasured time", () => {
    expect(loopLag(healthy.entries, "drill", { fromMs: 11_500, untilMs: 11_600 })).toEqual({
      maxMs: 12,
      unmeasuredMs: 0,
    });
    expect(loopLag(healthy.entries, "drill", { fromMs: 12_001, untilMs: 14_000 })).toEqual({
      maxMs: 3,
      unmeasuredMs: 0,
    });

    const hole = without(healthy, "loop-lag", (entry) => entry.atMs === 13_000);
    expect(loopLag(hole.entries, "drill", { fromMs: 11_000, untilMs: 15_000 })).toEqual({
      maxMs: 12,
      unmeasuredMs: 1000,
    });
    expect(loopLag([], "drill", { fromMs: 0, untilMs: 10 })).toEqual({ maxMs: null, unmeasuredMs: 10 });
  });
});

const operation = (reply: Pick<OperationEntry, "outcome" | "reason">): OperationEntry => ({
  kind: "operation",
  atMs: 120,
  id: 0,
  transaction: null,
  client: "c1",
  node: "n1",
  op: "delete",
  key: "drillbook/key/c1/0000001",
  valueHash: null,
  scheduledAtMs: 110,
  sentAtMs: 110,
  revision: null,
  ...reply,
});

test.each([
  ["acknowledged", null, null],
  ["refused", "compare-failed", null],
  ["refused", "not-there", null],
  ["refused", "connection-refused", 110],
  ["refused", "invalid-argument", 110],
  ["unknown", "deadline", 110],
] as const)("dates the first failure for an operation that was %s (%s) at %s", (outcome, reason, atMs) => {
  expect(firstFailureIn([operation({ outcome, reason })], 100, [])).toBe(atMs);
});
