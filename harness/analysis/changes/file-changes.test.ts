import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { fileChange, fileState } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { entriesOf, type EntryOf, type Ledger, type LedgerEntry, type StepEntry } from "../../ledger/index.ts";
import type { ComparedMachine } from "./differences/difference.ts";
import { untestedChanges } from "./differences/system-files.ts";
import { fileChanges, lastingFileChanges, stepsAt, stepsThatWrote } from "./index.ts";
import type { RecordedRun } from "./recorded-run.ts";

const healthy = healthyLedger();
const original = fileState();
const edited = fileState({ digest: "bb" });

/** Line 1 runs from 10 to 19 ms, line 2 from 20 to 29 ms, and so on. */
function step(line: number, fields: Partial<StepEntry> = {}): StepEntry {
  const times = { startMs: line * 10, endMs: line * 10 + 9 };
  return { ...(entriesOf(healthy, "step")[0] as StepEntry), line, node: "n1", mutates: true, ...times, ...fields };
}

function ledgerOf(...entries: readonly LedgerEntry[]): Ledger {
  const started = {
    kind: "runbook",
    atMs: 5,
    part: "recovery",
    event: "started",
    preparationSteps: 0,
    steps: 2,
  } as const;
  return { ...healthy, entries: [started, step(1), step(2), ...entries] };
}

test("names only the local step if one ran, and otherwise each line that does not only await jobs", () => {
  const ledger = ledgerOf(
    step(3, { startMs: 11 }),
    step(3, { startMs: 12, node: "n2" }),
    step(4, { startMs: 13, awaitsJobs: true }),
  );
  expect(stepsAt(ledger, { atMs: 15, node: "n2" })).toMatchObject([{ line: 3, node: "n2" }]);
  expect(stepsAt(ledger, { atMs: 15, node: "n3" })).toMatchObject([{ line: 1 }, { line: 3 }]);
});

test("names the step that has rebooted a machine until that is back, and not a later step elsewhere", () => {
  const ledger = ledgerOf({ kind: "reboot", atMs: 25, node: "n2", stepEndMs: 19 });

  expect(stepsAt(ledger, { atMs: 22, node: "n2" })).toMatchObject([{ line: 1 }]);
  expect(stepsAt(ledger, { atMs: 27, node: "n2" })).toMatchObject([{ line: 2 }]);
  expect(stepsAt(ledger, { atMs: 22, node: "n3" })).toMatchObject([{ line: 2 }]);
});

test("names a step that still runs on a machine during its shutdown", () => {
  const ledger = ledgerOf({ kind: "reboot", atMs: 35, node: "n1", stepEndMs: 19 });

  expect(stepsAt(ledger, { atMs: 22, node: "n1" })).toMatchObject([{ line: 2 }]);
});

test("names every step between two polls", () => {
  expect(stepsAt(ledgerOf(), { sinceMs: 15, atMs: 25 })).toMatchObject([{ line: 1 }, { line: 2 }]);
});

test("merges a step's temporary file into the file that it replaces", () => {
  const ledger = ledgerOf(
    fileChange(11, { path: "/etc/temp", after: original }),
    fileChange(12, { change: "moved", from: "/etc/temp", before: original, after: original, replaced: original }),
  );
  expect(fileChanges(ledger)).toMatchObject([{ path: "/etc/app.conf", change: "unchanged", steps: [{ line: 1 }] }]);
});

test.for([
  { digest: "bb", lines: [1, 2] },
  { digest: "cc", lines: [2] },
])("traces a file with the digest $digest to the lines $lines if a move was seen half done", ({ digest, lines }) => {
  const ledger = ledgerOf(
    fileChange(11, { path: "/tmp/new", after: edited }),
    fileChange(21, { after: original }),
    fileChange(22, { change: "removed", path: "/tmp/new", before: edited }),
    fileChange(22, { change: "rewritten", before: original, after: fileState({ digest }) }),
  );

  const steps = stepsThatWrote({ ledger } as RecordedRun, { node: "n1", path: "/etc/app.conf" });

  expect(steps.map(({ line }) => line)).toEqual(lines);
});

test("counts a file that has moved away and back as lasting only if it was edited", () => {
  const away = fileChange(11, {
    change: "moved",
    from: "/etc/app.conf",
    path: "/a",
    before: original,
    after: original,
  });
  const back = fileChange(21, { change: "moved", from: "/a", before: original, after: original });

  expect(lastingFileChanges(ledgerOf(away, back))).toEqual([]);
  expect(lastingFileChanges(ledgerOf(away, { ...back, after: edited }))).toMatchObject([{ change: "rewritten" }]);
});

test.for([
  { found: "empty", startedAtMs: 12, lines: [] },
  { found: "empty", startedAtMs: 25, lines: [2] },
  { found: "data", startedAtMs: 12, lines: [2] },
])("gives new data to the lines $lines if a start at $startedAtMs ms found $found", ({ found, lines, startedAtMs }) => {
  const start = { kind: "member-state", node: "n1", startedAtMs, data: { path: "/db", found } };
  const created = fileChange(21, { path: "/db/member", after: fileState({ type: "data" }) });

  const [change] = fileChanges(ledgerOf(start as EntryOf<"member-state">, created));
  expect(change?.steps.map(({ line }) => line)).toEqual(lines);
});

test.for([
  { what: "the same", after: original, noteCount: 0 },
  { what: "another", after: edited, noteCount: 1 },
])("gives $noteCount notes if a step replaces a lost unit with $what file", ({ after, noteCount }) => {
  const path = "/etc/systemd/system/etcd.service";
  const ledger = ledgerOf(
    fileChange(2, { path, change: "removed", before: original }),
    fileChange(12, { path, after }),
  );

  const notes = untestedChanges({ node: "n1" } as ComparedMachine, { ledger } as RecordedRun);
  expect([...notes]).toHaveLength(noteCount);
});
