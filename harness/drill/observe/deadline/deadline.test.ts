import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { HEADER } from "../../../../fixtures/builders/ledgers/header.ts";
import { systemClock } from "../../../core/index.ts";
import type { DeadEnd } from "../../../ledger/index.ts";
import { Deadline, type Attempt, type Prospects, type Wait } from "./deadline.ts";

const MINUTE = 60_000;
const HOLD_MS = 5000;
const WAIT: Wait = { subject: "cluster", minMs: 30_000, setting: "convergeWithinMs", pauseMs: 1000 };
const ALARM: DeadEnd = { state: "alarm", nodes: [] };

interface Situation {
  readonly rtoMs?: number;
  readonly rtoEnd?: Deadline["rtoEnd"];
  readonly limits?: { readonly convergeWithinMs: number };
  readonly wait?: Partial<Wait>;
  readonly attemptAt?: (nowMs: number) => Attempt;
  readonly prospectsAt?: (nowMs: number) => Prospects;
}

/** Waits on a clock that only the pauses move. By default, the RTO is 5 minutes, and no try succeeds. */
async function waitIn(situation: Situation) {
  const { attemptAt, limits, prospectsAt, rtoMs = 5 * MINUTE } = situation;
  let nowMs = 0;
  const clock = { ...systemClock(), nowMs: () => nowMs, sleep: async (ms: number) => void (nowMs += ms) };
  const ledger = memoryLedger();

  const deadline = new Deadline({
    run: { clock, signal: new AbortController().signal },
    ledger,
    spec: { holdForMs: HOLD_MS, objectives: { ...HEADER.spec.objectives, rtoMs } },
    limits,
    pollProspects: async () => prospectsAt?.(nowMs) ?? {},
  });
  // The runbook has taken 10 s.
  deadline.rtoEnd = situation.rtoEnd ?? rtoMs - 10_000;

  const isDone = await deadline.waitFor({ ...WAIT, ...situation.wait }, () => attemptAt?.(nowMs) ?? { isDone: false });
  const untilMs = ledger.all("waiting")[0]?.untilMs;
  return { isDone, waitedMs: nowMs, untilMs, reason: ledger.all("gave-up")[0]?.end.reason };
}

test("succeeds after its least time, but within the RTO", async () => {
  const result = await waitIn({ attemptAt: (nowMs) => ({ isDone: nowMs >= 4 * MINUTE }) });

  expect(result).toMatchObject({ isDone: true, waitedMs: 4 * MINUTE, reason: undefined });
});

test.for<{ when: string; situation: Situation; waitedMs: number; reason: string }>([
  { when: "the RTO expires", situation: {}, waitedMs: 5 * MINUTE - 10_000 + HOLD_MS, reason: "rto" },
  { when: "the RTO is shorter than the least time", situation: { rtoMs: 15_000 }, waitedMs: 30_000, reason: "rto" },
  { when: "it follows a reboot", situation: { rtoEnd: "each-wait" }, waitedMs: 5 * MINUTE + HOLD_MS, reason: "rto" },
  {
    when: "the drill sets a limit",
    situation: { limits: { convergeWithinMs: 30_000 } },
    waitedMs: 30_000,
    reason: "limit",
  },
  { when: "the runbook has stopped", situation: { rtoEnd: "none" }, waitedMs: 30_000, reason: "no-runbook" },
])("announces its end, and gives up then, if $when", async ({ reason, situation, waitedMs }) => {
  expect(await waitIn(situation)).toEqual({ isDone: false, waitedMs, untilMs: waitedMs, reason });
});

test("lets a hold finish that began in time", async () => {
  const attemptAt = (nowMs: number): Attempt => ({
    isDone: nowMs >= 34_000,
    holdsUntilMs: nowMs >= 29_000 ? 35_000 : undefined,
  });

  expect(await waitIn({ rtoMs: 15_000, attemptAt })).toMatchObject({ isDone: true });
});

test("does not wait for holds that keep beginning again", async () => {
  const attemptAt = (nowMs: number): Attempt => ({ isDone: false, holdsUntilMs: nowMs + HOLD_MS });

  expect(await waitIn({ rtoMs: 15_000, attemptAt })).toMatchObject({ isDone: false, waitedMs: 35_000 });
});

test("ends at a dead end, but not before its least time", async () => {
  const result = await waitIn({ prospectsAt: () => ({ pendingWork: [], deadEnd: ALARM }) });

  expect(result).toMatchObject({ waitedMs: 30_000, reason: "dead-end" });
});

test("waits at a dead end while something is still scheduled", async () => {
  const prospectsAt = (nowMs: number): Prospects => ({
    pendingWork: nowMs < 2 * MINUTE ? ["n1: disarm.timer"] : [],
    deadEnd: ALARM,
  });

  expect(await waitIn({ prospectsAt })).toMatchObject({ waitedMs: 2 * MINUTE + 2000, reason: "dead-end" });
});

test("ignores a dead end that only one poll finds", async () => {
  const prospectsAt = (nowMs: number): Prospects => (nowMs === 40_000 ? { pendingWork: [], deadEnd: ALARM } : {});

  expect(await waitIn({ prospectsAt })).toMatchObject({ reason: "rto" });
});

test.for([
  { what: "stays the same", stateAt: () => "down", afterMs: 0 },
  { what: "alternates, as in a crash loop", stateAt: (nowMs: number) => (nowMs / 1000) % 2, afterMs: 1000 },
  { what: "changes once", stateAt: (nowMs: number) => nowMs >= 8 * MINUTE, afterMs: 8 * MINUTE },
])("gives up ten minutes after the last change if the state $what", async ({ afterMs, stateAt }) => {
  const result = await waitIn({ rtoMs: 60 * MINUTE, attemptAt: (nowMs) => ({ isDone: false, state: stateAt(nowMs) }) });

  expect(result).toMatchObject({ waitedMs: afterMs + 10 * MINUTE, reason: "no-change" });
});

test("waits until the RTO without a change if the awaited thing has its own timeout", async () => {
  expect(await waitIn({ rtoMs: 20 * MINUTE, wait: { hasOwnTimeout: true } })).toMatchObject({ reason: "rto" });
});
