import { describe, expect, test } from "vitest";
import { AT, mapEntries, patchEntries, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { fileChange, fileState } from "../../../../fixtures/builders/ledgers/file-entries.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { ledgerWithBackup, SAVE_STEP, snapshotAt } from "../../../../fixtures/builders/ledgers/with-backup.ts";
import { unreachableNodeStatus } from "../../../../fixtures/builders/ledgers/world.ts";
import { entriesOf, type Ledger } from "../../../ledger/index.ts";
import { backupStartOf } from "../../measure/index.ts";
import { judge } from "../index.ts";

const FILE = { node: "n1", path: SAVE_STEP.writes };
const LOG_STEP = { line: 2, atMs: 6000, writes: "/var/log/backup.log" };

function firstCause(ledger: Ledger): string {
  const [cause] = judge(ledger).causes ?? [];
  return `${cause?.mistake} at ${cause?.places.map(({ line }) => line).join()}`;
}

function withFrozenMember(ledger: Ledger): Ledger {
  return mapEntries(ledger, "cluster-probe", (probe) => {
    // One probe still sees a revision that the member has not written to its file.
    const isFrozen = probe.atMs > LOG_STEP.atMs + 600 && probe.atMs < SAVE_STEP.atMs;
    return isFrozen ? { ...probe, statuses: probe.statuses.with(0, unreachableNodeStatus("n1")) } : probe;
  });
}

describe("the backup's moment", () => {
  const lateFile = ledgerWithBackup({ steps: [LOG_STEP, SAVE_STEP], files: [snapshotAt(6000)], restoredToMs: 6000 });

  test("is that of the step that wrote it, and not the script's first line", () => {
    expect(firstCause(withFrozenMember(lateFile))).toBe("stale-copy at 5");
  });

  test("is that of the first file, if a later step packs it", () => {
    const pack = { line: 6, atMs: 9500, writes: "/backup/a.gpg", removes: FILE.path };
    const files = [{ kind: "unknown", node: "n1", path: pack.writes }] as const;

    expect(backupStartOf(ledgerWithBackup({ steps: [LOG_STEP, SAVE_STEP, pack], files }))).toBe(SAVE_STEP.atMs);
  });

  test.each([
    { file: "a later backup", holdsUntilMs: 9000, startMs: 9000 },
    { file: "a copy", holdsUntilMs: 8000, startMs: 8000 },
  ])("is at $startMs ms if the plan marks only the step that writes $file", ({ holdsUntilMs, startMs }) => {
    const second = { line: 6, atMs: 9000, writes: "/backup/b" };
    const files = [snapshotAt(SAVE_STEP.atMs), snapshotAt(holdsUntilMs, second.writes)];
    const ledger = mapEntries(ledgerWithBackup({ steps: [SAVE_STEP, second], files }), "step", (step) => {
      const { backup: _mark, ...unmarked } = step;
      return step.line === second.line ? step : unmarked;
    });

    expect(backupStartOf(ledger)).toBe(startMs);
  });

  test("is not that of an earlier step whose job still runs", () => {
    const ledger = mapEntries(ledgerWithBackup({ steps: [LOG_STEP, SAVE_STEP] }), "step", (step) => {
      const { backup: _mark, ...unmarked } = step;
      return step.line === LOG_STEP.line ? { ...unmarked, node: "n1" } : step;
    });
    const span = { fromMs: LOG_STEP.atMs, untilMs: 9500 };
    const job = { kind: "background-job", atMs: span.untilMs, node: "n1", startedBy: "step", ...span } as const;

    expect(backupStartOf(withEntries(ledger, [job]))).toBe(SAVE_STEP.atMs);
  });

  test("is earlier than the first file, if no member had that revision any more", () => {
    expect(backupStartOf(lateFile)).toBe(LOG_STEP.atMs);
  });

  test("proves no loss if the host was overloaded just before", () => {
    const overloaded = patchEntries(withFrozenMember(lateFile), "processor-wait", {}, { waitedMs: 1e6 });
    expect(findingOf(overloaded, "acknowledged-writes-kept").outcome).toBe("inconclusive");
    expect(judge(overloaded).outcome).toBe("inconclusive");
  });
});

describe("without a usable backup", () => {
  const tolerated = { exitCode: 124, expect: "handled" } as const;
  const cleanUp = { line: 7, atMs: 9000, removes: FILE.path };

  test.each([
    { mistake: "fails without a word", line: 5, steps: [LOG_STEP, { line: 5, atMs: 8000, ...tolerated }] },
    { mistake: "leaves an empty file", line: 5, steps: [LOG_STEP, { ...SAVE_STEP, sizeBytes: 0 }] },
    { mistake: "removes the new file", line: 7, steps: [SAVE_STEP, cleanUp] },
    { mistake: "fails to upload it", line: 6, steps: [SAVE_STEP, { line: 6, atMs: 8500, ...tolerated }, cleanUp] },
  ])("names the step that $mistake", ({ line, steps }) => {
    expect(firstCause(ledgerWithBackup({ steps, files: [], restoredToMs: 0 }))).toBe(`no-usable-backup at ${line}`);
  });

  test("names the step that leaves a damaged file", () => {
    const files = [{ kind: "damaged", ...FILE, problem: "it is cut" }] as const;
    expect(firstCause(ledgerWithBackup({ files, restoredToMs: 0 }))).toBe("no-usable-backup at 5");
  });

  test("names the step that put it on the lost disk", () => {
    const loss = { kind: "backups-lost", atMs: AT.injected, files: [FILE] } as const;
    expect(firstCause(withEntries(ledgerWithBackup({ restoredToMs: 0 }), [loss]))).toBe("backup-on-lost-disk at 5");
  });

  test("does not fail on a file that it cannot read", () => {
    const ledger = ledgerWithBackup({ files: [{ kind: "unknown", ...FILE }], restoredToMs: 0 });
    expect(findingOf(ledger, "backup-usable").outcome).toBe("skipped");
  });

  test("does not fail if the change log has a gap", () => {
    const gap = { kind: "change-gap", sinceMs: 7000, atMs: 9000, node: "n2", reason: "overflow", detail: "" } as const;
    const ledger = withEntries(ledgerWithBackup({ files: [], restoredToMs: 0 }), [gap]);
    expect(findingOf(ledger, "backup-usable").outcome).toBe("skipped");
  });

  test("passes with a remark if the runbook recovers all the same", () => {
    const ledger = ledgerWithBackup({ files: [] });
    expect(judge(ledger).outcome).toBe("passed");
    expect(findingOf(ledger, "backup-usable").allowed).toContain("no usable backup");
  });
});

describe("with an earlier backup", () => {
  const earlier = { ...SAVE_STEP, atMs: 6000, writes: "/backup/earlier" };
  const later = { ...SAVE_STEP, repeated: true } as const;
  const both = { steps: [earlier, later], files: [snapshotAt(earlier.atMs, earlier.writes), snapshotAt(later.atMs)] };

  test("accepts only the newer one", () => {
    const newer = ledgerWithBackup({ ...both, restoredToMs: later.atMs });
    expect(findingOf(newer, "acknowledged-writes-kept").outcome).toBe("passed");
    expect(firstCause(ledgerWithBackup({ ...both, restoredToMs: earlier.atMs }))).toMatch(/^older-backup/);
  });

  test("blames nobody if only the repetition fails", () => {
    expect(judge(ledgerWithBackup({ ...both, steps: [earlier, { ...later, exitCode: 1 }] })).outcome).toBe(
      "inconclusive",
    );
  });
});

test("names a damaged backup beside a usable one", () => {
  const damaged = { kind: "damaged", node: "n1", path: "/backup/b", problem: "it is truncated" } as const;
  const { findings, outcome } = judge(ledgerWithBackup({ files: [snapshotAt(SAVE_STEP.atMs), damaged] }));

  expect(outcome).toBe("passed");
  expect(findings.flatMap(({ notes = [] }) => notes)).toEqual([
    "the backup /backup/b on n1 is damaged: it is truncated",
  ]);
});

const remove = (path: string) => ({ path, change: "removed" }) as const;
const move = (from: string, path: string) => ({ from, path, change: "moved" }) as const;
const DELETED = "the runbook deleted the backup /backup/a on n1";
const MOVED = "the runbook moved the backup /backup/a on n1 to /old/a";

test.for([
  { does: "deletes it", changes: [remove(FILE.path)], expected: [DELETED] },
  { does: "deletes its folder", changes: [remove("/backup")], expected: [DELETED] },
  { does: "deletes another file", changes: [remove("/backup/copy")], expected: [] },
  { does: "moves it", changes: [move(FILE.path, "/old/a")], expected: [MOVED] },
  { does: "moves its folder", changes: [move("/backup", "/old")], expected: [MOVED] },
  { does: "moves another folder", changes: [move("/back", "/old")], expected: [] },
  {
    does: "moves its folder and deletes it",
    changes: [move("/backup", "/old"), remove("/old/a")],
    expected: [DELETED],
  },
  { does: "moves its folder back", changes: [move("/backup", "/old"), move("/old", "/backup")], expected: [] },
  { does: "writes it again", changes: [move("/backup", "/old"), { path: FILE.path }], expected: [] },
])("says where the backup went if the runbook $does", ({ changes, expected }) => {
  const ledger = ledgerWithBackup();
  const atMs = entriesOf(ledger, "step").find(({ part }) => part === "recovery")?.endMs ?? NaN;
  const entries = changes.map((change) => fileChange(atMs, { before: fileState(), ...change }));
  const { findings } = judge(withEntries(ledger, entries));

  expect(findings.flatMap(({ notes = [] }) => notes)).toEqual(expected);
});
