/** Planted ledgers: what a backup must hold follows from when its step began, and not from what it turned out to hold. */
import { describe, expect, test } from "vitest";
import {
  entriesOf,
  healthyLedger,
  mapEntries,
  processExited,
  processStarted,
  withEntries,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { withRollbackTo } from "../../../../fixtures/builders/ledgers/rolled-back.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import type { DrillSpec, EntryOf, Ledger, LedgerEntry, StepEntry } from "../../../ledger/index.ts";
import type { Timeline } from "../../measure/index.ts";
import { judge } from "../index.ts";
import { keyHistories, type WriteEntry } from "./key-histories.ts";
import { pointOf, rollbackEndMs, type RecoveryPoint } from "./recovery-point.ts";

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

describe("after a restart for a safety copy", async () => {
  const ledger = await readRecording("restart-before-restore");
  const restart = entriesOf(ledger, "member-state").find(({ when }) => when === "start") ?? expect.unreachable();
  const data = restart.data ?? expect.unreachable();

  const withRestartOn = (fields: Partial<typeof data>): Ledger =>
    mapEntries(ledger, "member-state", (state) =>
      state === restart ? { ...state, data: { ...data, ...fields } } : state,
    );
  const removal = { kind: "file-change", atMs: restart.startedAtMs - 1, node: "n1", change: "removed" } as const;

  test.for<[string, Ledger]>([
    ["a step had replaced the data", withEntries(ledger, [{ ...removal, path: `${data.path}/member` }])],
    ["a step had replaced a directory above the data", withEntries(ledger, [{ ...removal, path: "/var/lib" }])],
    ["the member started on another directory", withRestartOn({ path: "/var/lib/restored" })],
    ["the member started empty", withRestartOn({ found: "empty" })],
    ["the change log is missing", without(ledger, "change-log")],
  ])("requires the writes before the later restore if %s", ([, edited]) => {
    expect(findingOf(edited, "acknowledged-writes-kept").outcome).toBe("failed");
  });

  test("counts the writes before the restore against the RPO", () => {
    const strict = withSpec(ledger, {
      objectives: { rtoMs: 60_000, rpoMs: judge(ledger).measurements.backupAgeMs ?? NaN },
    });

    expect(outcomes(strict)).toEqual(["passed", "failed"]);
  });
});

describe("a backup that is taken while a member is stopped", async () => {
  const ledger = await readRecording("copy-of-stopped-member");
  const withBackupFiles = (fields: object): Ledger =>
    mapEntries(ledger, "backups", (entry) => ({
      ...entry,
      files: entry.files.map((file) => ({ ...file, ...fields })),
    }));

  test.for([
    { backup: "a running member's snapshot", fields: { hasHash: true } },
    { backup: "newer than that stop", fields: { revision: "999999" } },
  ])("must hold the writes since that stop if it is $backup", ({ fields }) => {
    expect(findingOf(withBackupFiles(fields), "acknowledged-writes-kept").outcome).toBe("failed");
  });
});

type PointKind = DrillSpec["recoveryPoint"]["kind"];

const TIMELINE = { injectedAtMs: 10_000, runbookStartedAtMs: 12_000, runbookEndedAtMs: 18_000 } as Timeline;
const [ANY_PUT = expect.unreachable()] = keyHistories(healthy.entries).writes;

/** An acknowledged put of a key of its own. */
function put(atMs: number, revision: number | null, fields: object = {}): WriteEntry {
  const identity = { id: atMs, key: `key-${atMs}`, revision: revision === null ? null : String(revision) };
  return { ...ANY_PUT, ...identity, sentAtMs: atMs - 10, atMs, ...fields };
}

/** The cluster has the one member n1. */
function smallLedger(kind: PointKind, entries: readonly LedgerEntry[], spec: Partial<DrillSpec> = {}): Ledger {
  const member = [...entriesOf(healthy, "log-scan"), processStarted("n1", 0, "harness")];
  const ledger = withEntries({ ...healthy, entries: member }, entries);

  return withSpec(ledger, { recoveryPoint: { kind, description: "" }, ...spec });
}

const exitAt = (atMs: number) => processExited("n1", atMs, "runbook", 0, null);
const startAt = (atMs: number) => processStarted("n1", atMs, "runbook");

const BACKUP_AT_REVISION_5 = [put(5000, 5), stepOf("save", 8000)];
const STOPPED_BY_RUNBOOK = [...BACKUP_AT_REVISION_5, put(11_000, 9), exitAt(13_000)];
const STOPPED_BY_FAULT = [...BACKUP_AT_REVISION_5, exitAt(10_000)];
const PAUSE = { kind: "paused", atMs: 12_500, at: "checks" } as const;

test.for<[string, PointKind, LedgerEntry[], number]>([
  ["stops a serving cluster for a restore", "backup", STOPPED_BY_RUNBOOK, 13_000],
  ["stops a serving cluster to start empty", "nothing", STOPPED_BY_RUNBOOK, 13_000],
  ["stops a survivor", "survivor-commit", STOPPED_BY_RUNBOOK, 12_000],
  ["leaves the stop to the reboot", "backup", [put(11_000, 9), exitAt(23_000)], 12_000],
  [
    "stops the restored cluster again",
    "backup",
    [...STOPPED_BY_FAULT, startAt(13_000), put(14_000, 5), exitAt(15_000)],
    12_000,
  ],
  [
    "stops a cluster that started empty",
    "backup",
    [...STOPPED_BY_FAULT, startAt(13_000), put(14_000, 4), exitAt(15_000)],
    15_000,
  ],
  [
    "stops a cluster that took no write",
    "backup",
    [...STOPPED_BY_FAULT, startAt(13_000), put(14_000, 4, { op: "get" }), put(14_500, null), exitAt(15_000)],
    12_000,
  ],
  [
    "is repeated after failed checks",
    "survivor-commit",
    [...STOPPED_BY_RUNBOOK, PAUSE, stepOf("again", 12_600)],
    13_000,
  ],
  ["is not repeated after failed checks", "survivor-commit", [...STOPPED_BY_RUNBOOK, PAUSE], 12_000],
  [
    "goes on after a failed step",
    "survivor-commit",
    [...STOPPED_BY_RUNBOOK, { ...PAUSE, at: "recovery" }, stepOf("next", 12_600)],
    12_000,
  ],
])("finds from when no write may be lost if the runbook %s", ([, kind, entries, endMs]) => {
  expect(rollbackEndMs(smallLedger(kind, entries), TIMELINE)).toBe(endMs);
});

test("lets a control run lose no write after the runbook's start", () => {
  const ledger = smallLedger("backup", STOPPED_BY_RUNBOOK, { control: { kind: "recovery-only" } });

  expect(rollbackEndMs(ledger, TIMELINE)).toBe(12_000);
});

function recordedPoint(fields: Partial<EntryOf<"recovery-point">> = {}): LedgerEntry {
  return { kind: "recovery-point", atMs: 11_500, revision: "5", values: null, reason: "", ...fields };
}

function pointIn(ledger: Ledger, timeline = TIMELINE): RecoveryPoint {
  return pointOf(ledger, timeline, keyHistories(ledger.entries));
}

test.for<[PointKind, string, WriteEntry, boolean]>([
  ["survivor-commit", "after the survivor's revision", put(9000, 6), true],
  ["survivor-commit", "at the survivor's revision", put(9000, 5), false],
  ["survivor-commit", "at the survivor's revision, after the fault", put(11_000, 5), false],
  ["survivor-commit", "from the runbook's start", put(12_000, 6), false],
  ["survivor-commit", "without a revision", put(9000, null), false],
  ["everything", "after the recorded revision", put(9000, 6), false],
  ["backup", "to an emptied store", put(11_000, 2), true],
  ["backup", "that was sent at the fault", put(10_010, 2), false],
  ["backup", "without a revision, after the fault", put(11_000, null), false],
])("decides whether the recovery point %s lets go of a write %s", ([kind, , write, isAfter]) => {
  const ledger = smallLedger(kind, [...BACKUP_AT_REVISION_5, recordedPoint()]);

  expect(pointIn(ledger).isAfter(write)).toBe(isAfter);
});

test("treats a backup's recovery point as unknown unless the drill has recorded it", () => {
  expect(pointIn(smallLedger("backup", BACKUP_AT_REVISION_5)).isKnown).toBe(false);
});

test("guarantees every write if the runbook must keep everything", () => {
  const point = pointIn(smallLedger("everything", []));

  expect(point.isKnown).toBe(true);
  expect(point.sidesOf(put(9000, null))).toEqual({ guaranteed: true, afterRecoveryPoint: false });
});

test("finds no time from which writes must survive if the runbook never started", () => {
  expect(
    rollbackEndMs(smallLedger("backup", STOPPED_BY_RUNBOOK), { ...TIMELINE, runbookStartedAtMs: null }),
  ).toBeNull();
});

test("requires the highest revision in a backup, even if a lower one was acknowledged later", () => {
  const ledger = smallLedger("backup", [...BACKUP_AT_REVISION_5, put(6000, 4), put(7000, 6), recordedPoint()]);

  expect(pointIn(ledger).revision).toBe("5");
});

test.for<[string, LedgerEntry[], Timeline]>([
  ["none was recorded", [], TIMELINE],
  ["the survivor gave no revision", [recordedPoint({ revision: null })], TIMELINE],
  ["the runbook never started", [recordedPoint()], { ...TIMELINE, runbookStartedAtMs: null }],
])("knows no recovery point, and excuses no loss, if %s", ([, entries, timeline]) => {
  const point = pointIn(smallLedger("survivor-commit", entries), timeline);

  expect(point.isKnown).toBe(false);
  expect(point.isAfter(put(9000, 6))).toBe(false);
  expect(point.sidesOf(put(9000, null)).guaranteed).toBe(true);
});

test.for([
  { sentAtMs: 9000, atMs: 9500, guaranteed: true, afterRecoveryPoint: true },
  { sentAtMs: 9001, atMs: 9500, guaranteed: false, afterRecoveryPoint: true },
  { sentAtMs: 11_500, atMs: 12_000, guaranteed: true, afterRecoveryPoint: true },
  { sentAtMs: 12_000, atMs: 12_500, guaranteed: true, afterRecoveryPoint: false },
])(
  "places an unanswered write from $sentAtMs to $atMs ms beside the recovery point",
  ({ atMs, sentAtMs, ...sides }) => {
    const ledger = smallLedger("survivor-commit", [put(5000, 5), put(9000, 6), put(9800, 7), recordedPoint()]);

    expect(pointIn(ledger).sidesOf(put(atMs, null, { sentAtMs }))).toEqual(sides);
  },
);

describe("a store without revisions", () => {
  const spec = { store: { unsupported: { revisions: "It has none." } } };
  const kept = put(5000, null);
  const lost = put(9000, null);
  const stored = { key: kept.key, valueHash: kept.valueHash ?? "", revision: null, version: null };

  function pointWith(items: readonly (typeof stored)[], keyCount: number, node = "n1"): RecoveryPoint {
    const point = recordedPoint({ revision: null, values: { node: "n1", keys: keyCount } });
    const keys = { kind: "recovery-point-keys", atMs: 11_400, node, items } as const;
    return pointIn(smallLedger("survivor-commit", [kept, lost, keys, point], spec));
  }

  test("allows the loss of only those writes that the survivor lacked", () => {
    expect([kept, lost, put(9500, null)].map(pointWith([stored], 1).isAfter)).toEqual([false, true, false]);
  });

  test("allows no loss of a write if the survivor had an unknown value for its key", () => {
    expect(pointWith([{ ...stored, valueHash: "foreign" }], 1).isAfter(kept)).toBe(false);
  });

  test.for([
    ["are incomplete", [stored], 2, "n1"],
    ["repeat one key in place of another", [stored, stored], 2, "n1"],
    ["are those of another node", [stored], 1, "n2"],
  ] as const)("knows no recovery point if the survivor's keys %s", ([, items, keyCount, node]) => {
    expect(pointWith(items, keyCount, node).isKnown).toBe(false);
  });

  test.for([
    ["nothing", true],
    ["survivor-commit", false],
  ] as const)(
    "decides whether the recovery point %s lets go of a write without the survivor's keys",
    ([kind, isAfter]) => {
      const ledger = smallLedger(kind, [kept, recordedPoint({ revision: null })], spec);

      expect(pointIn(ledger).isAfter(kept)).toBe(isAfter);
    },
  );
});
