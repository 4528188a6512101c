import { expect, test } from "vitest";
import { mapEntries, withEntries } from "../../../../fixtures/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/verdicts/recordings.ts";
import { entriesOf, type EntryOf, type Ledger, type LedgerEntry } from "../../../ledger/index.ts";
import { judge } from "../../judge/index.ts";

const SOUND = await readRecording("markdown.restore");
const STEP =
  entriesOf(SOUND, "step").find(({ mutates, node, part }) => part === "recovery" && node === "n1" && mutates) ??
  expect.unreachable();
const IN_STEP_MS = (STEP.startMs ?? 0) + 1;
const AT_FAULT_MS = judge(SOUND).timeline.injectedAtMs ?? 0;
const RUNBOOK_END_MS = judge(SOUND).timeline.runbookEndedAtMs ?? 0;

function unitChange(event: "failed" | "stopped", atMs: number): EntryOf<"unit-change"> {
  return { kind: "unit-change", atMs, changedAtMs: atMs, node: "n1", unit: "app.service", event };
}

const KILL = {
  kind: "process",
  atMs: IN_STEP_MS,
  node: "n1",
  process: "app",
  pid: 1,
  event: "signalled",
  actor: "runbook",
  signal: "SIGKILL",
  command: null,
  variables: null,
  exitCode: null,
} as const;

function withServiceDown(events: readonly LedgerEntry[]): Ledger {
  return mapEntries(withEntries(SOUND, events), "machine-state", (state) => ({
    ...state,
    activeServices: state.when === "before" && state.node === "n1" ? ["app.service"] : [],
  }));
}

test.for([
  ["stopped", unitChange("stopped", IN_STEP_MS)],
  ["killed", KILL],
] as const)("fails at the step that %s a service which nobody started again", ([, event]) => {
  expect(judge(withServiceDown([event]))).toMatchObject({
    outcome: "failed",
    causes: [{ places: [{ line: STEP.line }], fix: expect.stringContaining("systemctl start app.service") }],
  });
});

test.for([
  ["the fault stopped", [unitChange("stopped", AT_FAULT_MS)]],
  [
    "crashed until its start limit",
    [{ ...unitChange("stopped", IN_STEP_MS), isAutomatic: true }, unitChange("failed", IN_STEP_MS + 1)],
  ],
] as const)("only notes a service that %s", ([, events]) => {
  const { findings, outcome } = judge(withServiceDown(events));

  expect(outcome).toBe("passed");
  expect(findings.flatMap(({ notes = [] }) => notes)).toContain(
    "n1: app.service ran before the fault, and no longer does",
  );
});

test("passes if the plan allows the stopped service, or the ledger is too old to list services", () => {
  const events = [unitChange("stopped", IN_STEP_MS)];
  const runbook = SOUND.header.runbook && { ...SOUND.header.runbook, changes: ["app.service"] };

  expect(judge({ ...withServiceDown(events), header: { ...SOUND.header, runbook } }).outcome).toBe("passed");
  expect(judge(withEntries(SOUND, events)).outcome).toBe("passed");
});

const CLEAN_EXIT = { ...KILL, event: "exited", actor: null, signal: null } as const;

test.for([
  {
    title: "is inconclusive if a service ends without an error during the runbook",
    exit: CLEAN_EXIT,
    outcome: "inconclusive",
  },
  { title: "passes if a service ends at the fault", exit: { ...CLEAN_EXIT, atMs: AT_FAULT_MS }, outcome: "passed" },
  { title: "passes if a service crashes during the runbook", exit: { ...CLEAN_EXIT, exitCode: 1 }, outcome: "passed" },
])("$title", ({ exit, outcome }) => {
  expect(judge(withServiceDown([exit])).outcome).toBe(outcome);
});

test("does not advise a start if the runbook has started the service, and it has crashed since", () => {
  const start = { ...KILL, atMs: RUNBOOK_END_MS, event: "started", signal: null } as const;
  const crash = { ...CLEAN_EXIT, atMs: RUNBOOK_END_MS + 1, exitCode: 1 };
  const result = judge(withServiceDown([unitChange("stopped", IN_STEP_MS), start, crash]));

  expect(result.outcome).toBe("failed");
  expect(JSON.stringify(result)).toContain("did not stay up");
  expect(JSON.stringify(result.causes ?? [])).not.toContain("systemctl start");
});

test("blames the step that killed a service, even if its exit was noticed later", () => {
  const lateKill = { ...KILL, atMs: RUNBOOK_END_MS + 1 };
  const { causes } = judge(withServiceDown([unitChange("failed", IN_STEP_MS), lateKill]));

  expect(causes).toMatchObject([{ places: [{ line: STEP.line }] }]);
});

test("notes an active service that still crashes after the runbook", () => {
  const crashes = [1, 2].map((delayMs) => ({ ...CLEAN_EXIT, exitCode: 1, atMs: RUNBOOK_END_MS + delayMs }));
  const ledger = mapEntries(withEntries(SOUND, crashes), "machine-state", (state) => ({
    ...state,
    activeServices: ["app.service"],
  }));

  expect(judge(ledger).findings.flatMap(({ notes = [] }) => notes)).toContain(
    "n1: app.service is active, but crashed 2 times after the runbook had ended",
  );
});

test("names every service that may have been killed", () => {
  const exits = [CLEAN_EXIT, { ...CLEAN_EXIT, process: "proxy" }];
  const ledger = mapEntries(withEntries(SOUND, exits), "machine-state", (state) => ({
    ...state,
    activeServices: state.when === "before" ? ["app.service", "proxy.service"] : [],
  }));
  const finding = judge(ledger).findings.find(({ checkId }) => checkId === "configuration-kept");

  expect(finding?.summary).toMatch(/start app\.service.*start proxy\.service/);
});
