import { expect, test } from "vitest";
import { mapEntries, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type EntryOf, type Ledger, type LedgerEntry } from "../../ledger/index.ts";
import { judge } from "../judge/index.ts";
import { fileChanges } from "./file-changes.ts";

const TIMER = "backup.timer";
const SOUND = await readRecording("markdown.restore");
const STEP =
  entriesOf(SOUND, "step").find(({ mutates, node, part }) => part === "recovery" && node === "n1" && mutates) ??
  expect.unreachable();

const IN_STEP_MS = (STEP.startMs ?? 0) + 1;
const BEFORE_RUNBOOK_MS = (entriesOf(SOUND, "fault").at(-1)?.atMs ?? 0) + 100;
const AFTER_RUNBOOK_MS = (entriesOf(SOUND, "runbook").at(-1)?.atMs ?? 0) + 100;

const SNAPSHOT = "/srv/backup/etcd-20270108.db";
const OPEN_FILE = { type: "file", owner: "root", group: "root", mode: 0o644 } as const;

function change(atMs: number, fields: Partial<EntryOf<"file-change">> = {}): LedgerEntry {
  return { kind: "file-change", atMs, node: "n1", path: SNAPSHOT, change: "created", after: OPEN_FILE, ...fields };
}

function removal(atMs: number): LedgerEntry {
  return { kind: "file-change", atMs, node: "n1", path: SNAPSHOT, change: "removed", before: OPEN_FILE };
}

function job(atMs: number): LedgerEntry {
  return {
    kind: "background-job",
    atMs,
    node: "n1",
    startedBy: "timer",
    timer: TIMER,
    fromMs: atMs,
    untilMs: atMs + 1,
  };
}

function scheduledJob(atMs: number): readonly LedgerEntry[] {
  return [{ kind: "timer-fired", atMs, node: "n1", timer: TIMER, firedAtMs: atMs }, job(atMs)];
}

function loneRun(fields: Partial<EntryOf<"file-change">> = {}): readonly LedgerEntry[] {
  return [...scheduledJob(BEFORE_RUNBOOK_MS), change(BEFORE_RUNBOOK_MS, { path: "/srv/backup/etcd-1.db", ...fields })];
}

function withTimer(entries: readonly LedgerEntry[]): Ledger {
  return mapEntries(withEntries(SOUND, entries), "machine-state", (state) => ({ ...state, activeTimers: [TIMER] }));
}

const OPEN_SNAPSHOT_CASES = [
  {
    author: "a job that has written such files before",
    entries: [...loneRun(), ...scheduledJob(IN_STEP_MS), change(IN_STEP_MS)],
    outcome: "passed",
  },
  {
    author: "such a job after the runbook's end",
    entries: [...loneRun(), ...scheduledJob(AFTER_RUNBOOK_MS)],
    outcome: "passed",
  },
  {
    author: "either a step or a job that has never run alone",
    entries: [...scheduledJob(IN_STEP_MS), change(IN_STEP_MS)],
    outcome: "inconclusive",
  },
  {
    author: "a job that a step started",
    entries: [...loneRun(), job(IN_STEP_MS), change(IN_STEP_MS)],
    outcome: "failed",
  },
  {
    author: "a job whose unit a step has changed",
    entries: [
      ...loneRun(),
      change(IN_STEP_MS - 20, { path: "/etc/systemd/system/backup.service.d/umask.conf" }),
      ...scheduledJob(IN_STEP_MS),
      change(IN_STEP_MS),
    ],
    outcome: "failed",
  },
  {
    author: "a step beside a job that writes other files",
    entries: [...loneRun({ path: "/srv/backup/status" }), ...scheduledJob(IN_STEP_MS), change(IN_STEP_MS)],
    outcome: "failed",
  },
  {
    author: "a step beside a job that keeps its files private",
    entries: [...loneRun({ after: { ...OPEN_FILE, mode: 0o600 } }), ...scheduledJob(IN_STEP_MS), change(IN_STEP_MS)],
    outcome: "failed",
  },
  { author: "a step between two runs of the job", entries: [...loneRun(), change(IN_STEP_MS)], outcome: "failed" },
];

test.for(OPEN_SNAPSHOT_CASES)("is $outcome if a world-readable snapshot comes from $author", ({ entries, outcome }) => {
  const secret = { path: SNAPSHOT, holds: "copy", isPublic: true, users: [] } as const;
  const ledger = mapEntries(withTimer(entries), "machine-state", (state) => {
    const hasSnapshot = state.node === "n1" && state.when === "after";
    return { ...state, readableSecrets: hasSnapshot ? [secret] : [] };
  });

  expect(judge(ledger).outcome).toBe(outcome);
});

test.for([
  { author: "a job that rotates it", entries: [...loneRun(), ...scheduledJob(IN_STEP_MS)], outcome: "passed" },
  { author: "either a step or an unknown job", entries: scheduledJob(IN_STEP_MS), outcome: "inconclusive" },
  { author: "a step", entries: loneRun(), outcome: "failed" },
])("is $outcome if a tracked file is deleted by $author", ({ entries, outcome }) => {
  const gone = {
    kind: "files-gone",
    atMs: AFTER_RUNBOOK_MS,
    node: "n1",
    origin: "tracked",
    paths: [SNAPSHOT],
  } as const;

  expect(judge(withTimer([...entries, removal(IN_STEP_MS), gone])).outcome).toBe(outcome);
});

test("gives a job's rotation to its timer, and not to the step that ran meanwhile", () => {
  const ledger = withTimer([...loneRun(), ...scheduledJob(IN_STEP_MS), removal(IN_STEP_MS)]);

  expect(fileChanges(ledger).find(({ path }) => path === SNAPSHOT)).toMatchObject({
    steps: [],
    byTimer: { timer: TIMER, isCertain: true },
  });
});
