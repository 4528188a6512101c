import { expect, test } from "vitest";
import {
  AT,
  entriesOf,
  mapEntries,
  patchEntries,
  withEntries,
  without,
} from "../../../fixtures/builders/ledgers/build.ts";
import { fileChange, fileState } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { ledgerWithBackup, SAVE_STEP, snapshotAt } from "../../../fixtures/builders/ledgers/with-backup.ts";
import type { EntryOf, Ledger, StepEntry } from "../../ledger/index.ts";
import { backupsOf, backupStartOf, declaredBackupSteps, inspectionMsSince } from "./backups.ts";

const BACKED_UP = ledgerWithBackup();
const SNAPSHOT = snapshotAt(SAVE_STEP.atMs);

test.for([
  { lost: { node: "n1", path: "/backup/a" }, remainingCount: 0 },
  { lost: { node: "n1", path: "/backup" }, remainingCount: 0 },
  { lost: { node: "n1", path: "/back" }, remainingCount: 1 },
  { lost: { node: "n2", path: "/backup/a" }, remainingCount: 1 },
])("has $remainingCount backups left if the fault destroys $lost", ({ lost, remainingCount }) => {
  const ledger = withEntries(BACKED_UP, [{ kind: "backups-lost", atMs: AT.injected, files: [lost] }]);

  expect(backupsOf(ledger).remaining).toHaveLength(remainingCount);
});

test("counts no damaged file as a backup, and lists the newest first", () => {
  const older = snapshotAt(5000, "/backup/older");
  const damaged = { kind: "damaged", node: "n1", path: "/backup/cut", problem: "it is cut" } as const;

  expect(backupsOf(ledgerWithBackup({ files: [older, damaged, SNAPSHOT] }))).toMatchObject({
    usable: [SNAPSHOT, older],
    remaining: [older, SNAPSHOT],
  });
});

function withGapFrom(sinceMs: number): Ledger {
  return withEntries(BACKED_UP, [
    { kind: "change-gap", sinceMs, atMs: sinceMs + 100, node: "n1", reason: "overflow", detail: "" },
  ]);
}

test.for<[string, Ledger, boolean]>([
  ["the change log has a gap only afterwards", withGapFrom(AT.injected), true],
  ["the change log has a gap before", withGapFrom(SAVE_STEP.atMs), false],
  ["there is no change log", without(BACKED_UP, "change-log"), false],
  ["the search for backups was cut short", patchEntries(BACKED_UP, "backups", {}, { isComplete: false }), false],
  ["nobody searched for backups", without(BACKED_UP, "backups"), false],
])("decides whether all backups are known if %s", ([, ledger, isComplete]) => {
  expect(backupsOf(ledger).isComplete).toBe(isComplete);
});

// An earlier start would excuse the loss of the writes in between.
test.for([
  { earlier: "writes a log", step: { writes: "/var/log/backup.log" } },
  { earlier: "writes a lock file", step: { writes: "/run/lock", sizeBytes: 1023 } },
])("dates the backup from its own step if an earlier step $earlier", ({ step }) => {
  const unlock = { line: 7, atMs: 9000, removes: "/run/lock" };
  const ledger = ledgerWithBackup({ steps: [{ line: 2, atMs: 6000, ...step }, SAVE_STEP, unlock] });

  expect(backupStartOf(ledger)).toBe(SAVE_STEP.atMs);
});

test("dates the backup from its own step if an earlier step writes a damaged one", () => {
  const damaged = { kind: "damaged", node: "n1", path: "/backup/cut", problem: "it is cut" } as const;
  const steps = [{ line: 2, atMs: 6000, writes: damaged.path }, SAVE_STEP];

  expect(backupStartOf(ledgerWithBackup({ steps, files: [damaged, SNAPSHOT] }))).toBe(SAVE_STEP.atMs);
});

test("dates the backup from its own step if an earlier step replaces a large file that stays", () => {
  const log = "/var/log/backup.log";
  const steps = [
    { line: 1, atMs: 5000, removes: log },
    { line: 2, atMs: 6000, writes: log },
    SAVE_STEP,
    { line: 7, atMs: 9000, writes: log },
  ];

  expect(backupStartOf(ledgerWithBackup({ steps }))).toBe(SAVE_STEP.atMs);
});

test("dates the backup from its own step if an earlier step changes only its folder's access", () => {
  const ledger = ledgerWithBackup({ steps: [{ line: 2, atMs: 6000, writes: "/backup" }, SAVE_STEP] });

  expect(backupStartOf(patchEntries(ledger, "file-change", { path: "/backup" }, { change: "access" }))).toBe(
    SAVE_STEP.atMs,
  );
});

test("dates the backup from its own step if the snapshot has the members' latest revision", () => {
  const steps = [{ line: 2, atMs: 6000 }, SAVE_STEP];
  const lastProbe = entriesOf(BACKED_UP, "cluster-probe").findLast(({ atMs }) => atMs < SAVE_STEP.atMs);
  const revision = lastProbe?.statuses[0]?.revision ?? expect.unreachable();
  const ledger = ledgerWithBackup({ steps, files: [{ ...SNAPSHOT, revision }] });

  // The earlier step is still running when the next write is sent.
  expect(backupStartOf(patchEntries(ledger, "step", { id: "backup", line: 2 }, { endMs: SAVE_STEP.atMs - 1 }))).toBe(
    SAVE_STEP.atMs,
  );
});

test("dates the backup from the declared step if it took a newer one than an earlier step", () => {
  const older = snapshotAt(6000, "/backup/older");
  const steps = [{ line: 2, atMs: 6000, writes: older.path }, SAVE_STEP];
  const ledger = ledgerWithBackup({ steps, files: [older, SNAPSHOT] });

  expect(backupStartOf(withUndeclaredStep(ledger, 2))).toBe(SAVE_STEP.atMs);
});

test("dates the backup from an earlier step if the declared step only copies its file", () => {
  const original = snapshotAt(SAVE_STEP.atMs, "/backup/original");
  const steps = [{ line: 2, atMs: 6000, writes: original.path }, SAVE_STEP];
  const ledger = ledgerWithBackup({ steps, files: [original, SNAPSHOT] });

  expect(backupStartOf(withUndeclaredStep(ledger, 2))).toBe(6000);
});

function withUndeclaredStep(ledger: Ledger, line: number): Ledger {
  return mapEntries(ledger, "step", (step) => {
    const { backup: _backup, ...undeclared } = step;
    return step.line === line ? undeclared : step;
  });
}

test.for<[string, Partial<EntryOf<"file-change">>]>([
  ["another host writes the same path", { node: "n2", atMs: 8000 }],
  ["it is written again after the search", { atMs: AT.injected }],
])("counts no file from before the backup steps, even if %s", ([, laterWrite]) => {
  const write = fileChange(5000, { path: SNAPSHOT.path, after: fileState() });
  const start = { kind: "runbook", part: "preparation", event: "started", steps: 0, preparationSteps: 1 } as const;
  const ledger = withEntries(ledgerWithBackup({ steps: [{ line: 2, atMs: 7000 }] }), [
    write,
    { ...start, atMs: 7000 },
    { ...write, ...laterWrite },
  ]);

  expect(backupsOf(ledger).files).toEqual([]);
});

test("dates a backup that no file shows from the first of its steps", () => {
  const steps = [6000, 8000].map((atMs) => ({ line: atMs, atMs }));

  expect(backupStartOf(ledgerWithBackup({ steps, files: [] }))).toBe(6000);
  expect(backupStartOf(ledgerWithBackup({ steps: [], files: [] }))).toBeNull();
});

test("dates the backup from its file if the search for others was cut short", () => {
  const ledger = ledgerWithBackup({ steps: [{ line: 2, atMs: 6000 }, SAVE_STEP] });

  expect(backupStartOf(patchEntries(ledger, "backups", {}, { isComplete: false }))).toBe(SAVE_STEP.atMs);
});

test("dates a snapshot that is older than its file from the step that ran at its revision", () => {
  const steps = [{ line: 1, atMs: 5000 }, { line: 2, atMs: 6000 }, SAVE_STEP];

  expect(backupStartOf(ledgerWithBackup({ steps, files: [snapshotAt(6000)] }))).toBe(6000);
});

test("dates the backup from the second run of its steps, if they were repeated", () => {
  const first = { ...SAVE_STEP, atMs: 6000 };
  const ledger = ledgerWithBackup({ steps: [first, { ...SAVE_STEP, repeated: true }] });

  expect(backupStartOf(ledger)).toBe(SAVE_STEP.atMs);
});

test("takes as the declared backup only the marked steps that last ran", () => {
  const unmarked = { startMs: 1 } as StepEntry;
  const skipped = { backup: true, startMs: null } as StepEntry;
  const first = { backup: true, startMs: 2 } as StepEntry;
  const repeated = { backup: true, startMs: 3, repeated: true } as StepEntry;

  expect(declaredBackupSteps([unmarked, skipped, first])).toEqual([first]);
  expect(declaredBackupSteps([unmarked, first, repeated])).toEqual([repeated]);
});

test.for([
  { sinceMs: 0, inspectionMs: 2000 },
  { sinceMs: 2500, inspectionMs: 500 },
  { sinceMs: 4000, inspectionMs: 0 },
])("counts $inspectionMs ms of an inspection since $sinceMs ms", ({ inspectionMs, sinceMs }) => {
  expect(inspectionMsSince(sinceMs, [{ kind: "inspection", fromMs: 1000, atMs: 3000 }])).toBe(inspectionMs);
});
