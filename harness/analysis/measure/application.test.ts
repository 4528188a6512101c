import { expect, test } from "vitest";
import type { DrillSpec, EntryOf, LedgerEntry, StepEntry } from "../../ledger/index.ts";
import {
  applicationHistoryOf,
  applicationReturnOf,
  countIsolatedFailures,
  countRequiredWrites,
  heldForMs,
  isBeforeReboot,
  lossIn,
  lostSpanMs,
  type ApplicationHistory,
} from "./application.ts";

type Write = EntryOf<"application-write">;
type Read = EntryOf<"application-read">;

const LATENCY_MS = 100;

/** Write N is sent at second N. */
function write(number: number, fields: Partial<Write> = {}): Write {
  const times = { sentAtMs: 1000 * number, atMs: 1000 * number + LATENCY_MS };
  return { kind: "application-write", ...times, number, outcome: "acknowledged", error: null, ...fields };
}

function failedWrite(number: number, fields: Partial<Write> = {}): Write {
  return write(number, { outcome: "unknown", error: "refused", ...fields });
}

/** A read that shows these writes, or fails for null. */
function read(sentAtMs: number, numbers: readonly number[] | null, earlierCount = 0): Read {
  const found = numbers && { writes: numbers.map((number): [number, number] => [number, number]), earlierCount };
  return { kind: "application-read", sentAtMs, atMs: sentAtMs + LATENCY_MS, found, error: found ? null : "refused" };
}

const backupAt = (startMs: number) => ({ kind: "step", backup: true, startMs }) as StepEntry;
const faultAt = (atMs: number, event = "injecting") => ({ kind: "fault", event, atMs }) as EntryOf<"fault">;

/** The backup follows write 1, and the fault follows write 4. */
const UNTIL_FAULT = [write(1), backupAt(1500), write(2), write(3), write(4), faultAt(4400, "armed"), faultAt(4500)];

interface Promises {
  readonly kind?: DrillSpec["recoveryPoint"]["kind"];
  readonly rpoMs?: number | null;
}

function historyOf(
  entries: readonly LedgerEntry[],
  { kind = "backup", rpoMs = 2500 }: Promises = {},
): ApplicationHistory {
  return applicationHistoryOf(entries, { recoveryPoint: { kind, description: "" }, objectives: { rtoMs: 1, rpoMs } });
}

test.for<[string, number[], Promises, boolean]>([
  ["nothing", [1, 2, 3, 4], { rpoMs: 0 }, true],
  ["the writes since the backup, within the RPO", [1], {}, true],
  ["the writes since the backup, beyond the RPO", [1], { rpoMs: 2499 }, false],
  ["an old write alone, beyond the RPO", [1, 3, 4], { rpoMs: 2499 }, false],
  ["the writes since the backup, without an RPO", [1], { rpoMs: null }, true],
  ["a write from before the backup", [2, 3, 4], { rpoMs: null }, false],
  ["the last write, if the runbook must keep everything", [1, 2, 3], { kind: "everything" }, false],
])("decides whether a read may lack %s", ([, shown, promises, isAllowed]) => {
  expect(lossIn(read(9000, shown), historyOf(UNTIL_FAULT, promises))?.isAllowed).toBe(isAllowed);
});

test("requires the writes that were acknowledged before the first backup step began", () => {
  const history = historyOf([write(1), backupAt(write(2).atMs), write(2), write(3), backupAt(3500), faultAt(4500)]);

  expect(countRequiredWrites(history)).toBe(1);
  expect(lossIn(read(9000, []), history)).toMatchObject({ required: [write(1)], later: [write(2), write(3)] });
});

test("expects of a read only the writes that were acknowledged when it began", () => {
  const history = historyOf([write(1), failedWrite(2), write(3), write(4)]);

  expect(lossIn(read(write(3).atMs, []), history)?.required).toEqual([write(1), write(3)]);
});

test("allows no loss of the ids that the first answer showed", () => {
  const history = historyOf([read(0, null), read(500, [], 7), ...UNTIL_FAULT]);

  expect(lossIn(read(9000, [1, 2, 3, 4], 6), history)).toMatchObject({ earlierCount: 1, isAllowed: false });
});

test.for([
  { choice: "repeat-fault", isAllowed: true },
  { choice: "retry", isAllowed: false },
] as const)("lifts the RPO only if the fault was repeated, not at any $choice", ({ choice, isAllowed }) => {
  const history = historyOf([...UNTIL_FAULT, { kind: "resumed", atMs: 5000, choice }], { rpoMs: 0 });

  expect(lossIn(read(9000, [1]), history)?.isAllowed).toBe(isAllowed);
});

test("measures a loss from the write that was sent first to the last one that was discarded", () => {
  const slowWrite = write(2, { atMs: 3500 });
  const history = historyOf([backupAt(1500), write(3), slowWrite, faultAt(4500), write(6)]);

  expect(lostSpanMs(history.acknowledged, history)).toBe(write(6).atMs - slowWrite.sentAtMs);
});

test("takes Drillbook's own inspections out of the lost time", () => {
  const history = historyOf([...UNTIL_FAULT, { kind: "inspection", fromMs: 3000, atMs: 4000 }]);

  expect(lostSpanMs([write(2)], history)).toBe(1500);
});

test.for([
  [undefined, true],
  ["after-convergence", true],
  ["after-restart", false],
  ["after-rollout", false],
] as const)("tells whether a read of the pass %s precedes the reboot", ([pass, isBefore]) => {
  expect(isBeforeReboot({ ...read(0, []), ...(pass && { pass }) })).toBe(isBefore);
});

const RESTORED = [1, 2, 3, 4];
const WORKING = [write(20), read(20_500, [...RESTORED, 20]), write(22), read(22_500, [...RESTORED, 20, 22])];

function returnOf(waitEntries: readonly LedgerEntry[]) {
  return applicationReturnOf(waitEntries, historyOf([...UNTIL_FAULT, ...waitEntries], { rpoMs: null }));
}

test.for<[string, LedgerEntry[], number]>([
  ["two failed writes", [failedWrite(10), failedWrite(15)], 15_000],
  ["two failed writes whose replies are out of order", [failedWrite(11), failedWrite(10, { atMs: 12_000 })], 11_000],
  ["two failed reads", [read(10_000, null), read(11_000, null)], 11_000],
  ["one write that hung for five seconds", [failedWrite(10, { atMs: 15_000 })], 10_000],
  ["a read that lacked required data", [read(10_000, [])], 10_000],
  ["a write that the restore discarded", [read(9000, RESTORED), write(10)], 10_000],
])("dates the application's return after %s", ([, outage, lowMs]) => {
  expect(returnOf([...outage, ...WORKING])).toEqual({ lowMs, highMs: 20_600, workedUntilMs: 22_000 });
});

test("counts a discarded write although the last read has failed", () => {
  expect(returnOf([write(10), ...WORKING, read(23_000, null)]).lowMs).toBe(10_000);
});

test("counts single failures apart from outages", () => {
  const entries = [failedWrite(5), read(5500, null), failedWrite(11), ...WORKING];

  expect(returnOf(entries)).toMatchObject({ lowMs: -Infinity, highMs: 4500 });
  expect(countIsolatedFailures(entries, 5500)).toBe(2);
  expect(countIsolatedFailures([failedWrite(5), failedWrite(6), read(5500, null), read(6500, null)], 0)).toBe(0);
});

test.for<[string, LedgerEntry[]]>([
  ["no write is tried", [read(20_000, RESTORED)]],
  ["no read is tried", [write(20)]],
  ["the only write fails", [failedWrite(20), read(20_500, RESTORED)]],
  ["the only read lacks data", [write(21), read(20_000, [])]],
])("does not call the application back if %s", ([, entries]) => {
  expect(returnOf(entries).highMs).toBeNull();
});

test.for([
  { lowMs: 1000, workedUntilMs: 9000, heldMs: 4000 },
  { lowMs: 7000, workedUntilMs: 9000, heldMs: 2000 },
  { lowMs: 1000, workedUntilMs: -Infinity, heldMs: 0 },
])("counts $heldMs ms of a hold from second 5 if the last outage was at $lowMs ms", ({ heldMs, ...times }) => {
  expect(heldForMs({ ...times, highMs: null }, 5000)).toBe(heldMs);
});
