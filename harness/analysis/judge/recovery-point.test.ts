/** Planted ledgers: what a backup must hold follows from when its step began, and not from what it turned out to hold. */
import { describe, expect, test } from "vitest";
import { entriesOf, healthyLedger, withEntries, withSpec } from "../../../fixtures/ledgers/build.ts";
import { findingOf } from "../../../fixtures/ledgers/planted.ts";
import { withRollbackTo } from "../../../fixtures/ledgers/rolled-back.ts";
import { readRecording } from "../../../fixtures/verdicts/recordings.ts";
import type { Ledger, StepEntry } from "../../ledger/index.ts";
import { judge } from "./index.ts";

const healthy = healthyLedger();
const BEGAN_AT_MS = 8000;
const MUST_HOLD_UNTIL_MS = BEGAN_AT_MS - healthy.header.spec.electionTimeoutMs;

const stepOf = (id: string, startMs: number): StepEntry => ({
  ...(entriesOf(healthy, "step")[0] as StepEntry),
  id,
  startMs,
  part: "preparation",
  backup: true,
  atMs: startMs + 50,
  endMs: startMs + 50,
});

/** Restored from a backup that ends with the last write acknowledged before an instant; any number may be lost. */
function restoredTo(untilMs: number, steps: readonly StepEntry[] = [stepOf("save", BEGAN_AT_MS)]): Ledger {
  const revisions = entriesOf(healthy, "operation")
    .filter((operation) => operation.op !== "get" && operation.outcome === "acknowledged" && operation.atMs < untilMs)
    .map(({ revision }) => BigInt(revision ?? 0));
  const last = revisions.reduce((a, b) => (b > a ? b : a), 0n);
  return withSpec(withEntries(withRollbackTo(healthy, String(last)), steps), {
    recoveryPoint: { kind: "backup", description: "what the backup holds" },
    objectives: { rtoMs: 60_000, rpoMs: 60_000 },
  });
}

const outcomes = (ledger: Ledger): readonly string[] =>
  (["acknowledged-writes-kept", "loss-within-objective"] as const).map((id) => findingOf(ledger, id).outcome);

describe("a backup", () => {
  test("passes when it has every write acknowledged an election timeout before it began", () => {
    const ledger = restoredTo(MUST_HOLD_UNTIL_MS);
    expect(outcomes(ledger)).toEqual(["passed", "passed"]);
    expect(judge(ledger).measurements.writes.lostAfterRecoveryPoint?.low).toBeGreaterThan(0);
  });

  test("fails when it lacks one of those writes, even within the RPO", () => {
    expect(outcomes(restoredTo(MUST_HOLD_UNTIL_MS - 200))).toEqual(["failed", "failed"]);
  });

  test("fails and counts the missing writes when it is empty", () => {
    const ledger = restoredTo(0);
    const { lostGuaranteed } = judge(ledger).measurements.writes;
    expect(lostGuaranteed?.low).toBeGreaterThan(10);
    expect(findingOf(ledger, "acknowledged-writes-kept")).toMatchObject({
      outcome: "failed",
      summary: expect.stringContaining(
        `The backup lacks ${lostGuaranteed?.low} of the writes that were acknowledged before it began`,
      ),
    });
  });

  test("keeps transactions atomic when it lacks them entirely", () => {
    for (const untilMs of [0, MUST_HOLD_UNTIL_MS]) {
      expect(findingOf(restoredTo(untilMs, [stepOf("save", 9900)]), "transactions-atomic").outcome).toBe("passed");
    }
  });

  test("starts at the marked step, even if an earlier step has the same name", () => {
    const { backup: _mark, ...earlierStep } = stepOf("save", BEGAN_AT_MS - 1500);
    const steps = [earlierStep, stepOf("save", BEGAN_AT_MS)];

    expect(outcomes(restoredTo(MUST_HOLD_UNTIL_MS, steps))).toEqual(["passed", "passed"]);
    expect(outcomes(restoredTo(MUST_HOLD_UNTIL_MS - 500, steps))).toEqual(["failed", "failed"]);
  });

  test("excuses no loss if no step is marked", () => {
    const { backup: _mark, ...unmarkedStep } = stepOf("save", BEGAN_AT_MS);

    expect(outcomes(restoredTo(MUST_HOLD_UNTIL_MS, [unmarkedStep]))).toEqual(["failed", "failed"]);
  });

  test("excuses no loss if it never began", () => {
    expect(outcomes(restoredTo(MUST_HOLD_UNTIL_MS, []))).toEqual(["failed", "failed"]);
  });

  test("is inconclusive when it began before any write had to be in it", () => {
    expect(outcomes(restoredTo(0, [stepOf("save", 4000)]))).toEqual(["passed", "inconclusive"]);
  });
});

test("requires only the writes of the first new cluster if the runbook starts empty twice", async () => {
  const ledger = await readRecording("wiped-twice");
  const [firstStart, secondStart] = entriesOf(ledger, "process").filter(
    ({ actor, event }) => actor === "runbook" && event === "started",
  );
  const writesBetweenStarts = entriesOf(ledger, "operation")
    .filter(({ op, outcome }) => op !== "get" && outcome === "acknowledged")
    .filter(({ atMs }) => atMs > (firstStart?.atMs ?? 0) && atMs < (secondStart?.atMs ?? 0));

  const { lostGuaranteed } = judge(ledger).measurements.writes;

  // A key that was put and deleted again is not missed.
  expect(lostGuaranteed?.low).toBeGreaterThan(0);
  expect(lostGuaranteed?.low).toBeLessThanOrEqual(writesBetweenStarts.length);
});
