import { expect, test } from "vitest";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, healthyLedger, mapEntries, withSpec } from "../../../../fixtures/builders/ledgers/build.ts";
import type { Ledger } from "../../../ledger/index.ts";
import type { Timeline } from "../../measure/index.ts";
import { evidenceOf } from "../evidence.ts";
import { judge } from "../judge.ts";
import { keyHistories, type WriteEntry } from "./key-histories.ts";
import type { RecoveryPoint } from "./recovery-point.ts";
import { writeBackOf, type WriteBack } from "./write-back.ts";

const healthy = healthyLedger();
const TIMELINE = { injectedAtMs: 35, runbookStartedAtMs: 45, runbookEndedAtMs: 65 } as Timeline;
const BACKUP = { revision: "20" } as RecoveryPoint;

/** A put's time is also its revision and its value. */
function putAt(atMs: number): WriteEntry {
  const template = entriesOf(healthy, "operation")[0] as WriteEntry;
  const numbers = { id: atMs, atMs, sentAtMs: atMs, revision: String(atMs), valueHash: String(atMs) };
  return { ...template, ...numbers, op: "put", key: "k", outcome: "acknowledged" };
}

function writeBackFrom(kind: "backup" | "nothing"): WriteBack {
  const ledger = withSpec(healthy, { recoveryPoint: { kind, description: "" } });
  return writeBackOf(ledger, TIMELINE, keyHistories([10, 20, 30, 40, 50, 60, 70].map(putAt)), BACKUP);
}

test.each([
  ["accepts an old value that was written during the runbook", "20", "55", true],
  ["rejects one that was written again before the runbook", "20", "39", false],
  ["rejects one that was written again after the runbook", "20", "71", false],
  ["rejects one at the last revision before the runbook", "20", "40", false],
  ["rejects one at the first revision after the runbook", "20", "70", false],
  ["rejects a value from after the fault", "40", "55", false],
  ["rejects a value that no client wrote", "other", "55", false],
])("%s", (_, valueHash, revision, isExplained) => {
  expect(writeBackFrom("backup").explains({ key: "k", valueHash, revision })).toBe(isExplained);
});

test.each([
  ["excuses the loss of a write after the backup", 30, true],
  ["excuses the loss of a write during the runbook, before the key was restored", 50, true],
  ["does not excuse a write after the key was restored", 60, false],
  ["does not excuse a write that the backup had to hold", 20, false],
])("%s", (_, atMs, isExcused) => {
  const seen = { key: "k", valueHash: "10", revision: "55" };

  expect(writeBackFrom("backup").hasReplaced(putAt(atMs), seen)).toBe(isExcused);
});

test("explains no rewritten key if the drill restores no backup", () => {
  expect(writeBackFrom("nothing").explains({ key: "k", valueHash: "20", revision: "55" })).toBe(false);
});

const REINSTALLED = await readRecording("microk8s-reinstall-dbctl.failed");

function failedChecksOf(ledger: Ledger): readonly string[] {
  return judge(ledger).findings.flatMap(({ checkId, outcome }) => (outcome === "failed" ? checkId : []));
}

test("fails only the revision and watch checks if a backup is written into a new store", () => {
  expect(failedChecksOf(REINSTALLED)).toEqual(["revision-monotonic", "watches-complete"]);
  expect(judge(REINSTALLED).causes).toMatchObject([{ mistake: "revision-reset" }]);
});

test("says that a read found the new store empty", () => {
  const check = judge(REINSTALLED).findings.find(({ checkId }) => checkId === "acknowledged-writes-kept");

  expect(check?.allowed).toContain("1 read");
});

test("fails if a read misses a restored key after the runbook", () => {
  const { audit, timeline } = evidenceOf(REINSTALLED);
  const earlyRead = audit.invalidReads.find(({ kind }) => kind === "not-yet-restored")?.read;
  const atMs = (timeline.runbookEndedAtMs ?? NaN) + 1;
  const ledger = mapEntries(REINSTALLED, "operation", (entry) =>
    entry === earlyRead ? { ...entry, sentAtMs: atMs, atMs } : entry,
  );

  expect(evidenceOf(ledger).audit.invalidReads).toMatchObject([{ kind: "absent" }]);
});

test("fails if a read finds a replaced value in the new store", () => {
  const { audit, timeline } = evidenceOf(REINSTALLED);
  const earlyRead = audit.invalidReads.find(({ kind }) => kind === "not-yet-restored")?.read;
  const isInBackup = ({ outcome, revision }: WriteEntry): boolean =>
    outcome === "acknowledged" && Number(revision) <= Number(audit.recoveryPointRevision);
  const [replaced] =
    [...audit.histories.byKey.values()]
      .map(({ writes }) => writes.filter((write) => isInBackup(write) && write.atMs < (timeline.injectedAtMs ?? 0)))
      .find((writes) => writes.length > 1) ?? [];
  const { key, revision, valueHash } = replaced ?? expect.unreachable();

  const ledger = mapEntries(REINSTALLED, "operation", (entry) =>
    entry === earlyRead ? { ...entry, key, revision, valueHash } : entry,
  );

  expect(evidenceOf(ledger).audit.invalidReads).toMatchObject([{ kind: "old" }]);
});

test("reports a restored key that disappears again during the runbook", () => {
  const { audit } = evidenceOf(REINSTALLED);
  const { missedWrite, read } =
    audit.invalidReads.find(({ kind }) => kind === "not-yet-restored") ?? expect.unreachable();
  const earlierRead = entriesOf(REINSTALLED, "operation").findLast(
    ({ atMs, op }) => op === "get" && atMs < read.sentAtMs,
  );
  const revision = audit.readBacks[0]?.stored.get(read.key)?.revision ?? null;
  const sighting = {
    key: read.key,
    outcome: "acknowledged",
    revision,
    valueHash: missedWrite?.valueHash ?? null,
  } as const;

  const ledger = mapEntries(REINSTALLED, "operation", (entry) =>
    entry === earlierRead ? { ...entry, ...sighting } : entry,
  );

  expect(evidenceOf(ledger).audit.invalidReads).toMatchObject([{ kind: "absent" }]);
});

test("excuses neither low revisions nor a missed key if the members started with data", () => {
  const ledger = mapEntries(REINSTALLED, "member-state", (state) => ({
    ...state,
    data: state.data && { ...state.data, found: "data" },
  }));

  expect(failedChecksOf(ledger)).toEqual(expect.arrayContaining(["acknowledged-writes-kept", "no-duplicate-writes"]));
});
