import { expect, test } from "vitest";
import { withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { unitState } from "../../../../fixtures/builders/ledgers/unit-state.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type Ledger, type LedgerEntry, type UnitState } from "../../../ledger/index.ts";
import { judge } from "../../judge/index.ts";
import { differencesOf } from "./index.ts";

const SOUND = await readRecording("markdown.restore");
const { timeline } = judge(SOUND);
const STEP =
  entriesOf(SOUND, "step").find(({ mutates, node, part }) => part === "recovery" && node === "n1" && mutates) ??
  expect.unreachable();
const READ_AT_MS = entriesOf(SOUND, "restart").at(-1)?.atMs ?? NaN;

const FAILED = { activeState: "failed", result: "exit-code", exitStatus: 1, ranForMs: 5 };
const PROGRAM_REMOVED = {
  kind: "file-change",
  atMs: (STEP.startMs ?? 0) + 1,
  node: "n1",
  path: "/opt/app",
  change: "removed",
  before: { type: "file", owner: "root", group: "root", mode: 0o755 },
} as const;

function afterBoot(unit: Partial<UnitState>, retried: readonly UnitState[] = [], others: LedgerEntry[] = []): Ledger {
  const reading = { atMs: READ_AT_MS, node: "n1", units: [unitState(unit)], retried };
  return withEntries(SOUND, [...others, { kind: "units-after-boot", ...reading }]);
}

test.for<[string, Partial<UnitState>]>([
  ["systemd cannot execute its program (203/EXEC)", { ...FAILED, exitStatus: 203 }],
  ["it exited with status 1", FAILED],
  ['it failed with the result "timeout"', { activeState: "failed", result: "timeout" }],
  ["it keeps crashing", { ...FAILED, activeState: "activating", subState: "auto-restart" }],
  ["it has not finished starting", { activeState: "activating" }],
  ["a condition in its unit is not met", { activeState: "inactive", isSkippedByCondition: true }],
  ["systemd did not start it", { activeState: "inactive" }],
  ["it exited", { activeState: "inactive", ranForMs: 5 }],
])("fails a unit after the reboot because %s", ([reason, unit]) => {
  expect(judge(afterBoot(unit))).toMatchObject({
    outcome: "failed",
    causes: [{ summary: `on n1, app.service is not running after a reboot: ${reason}.` }],
  });
});

test.for<[string, Partial<UnitState>]>([
  ["runs", {}],
  ["is a oneshot for the first boot", { type: "oneshot", activeState: "inactive", isSkippedByCondition: true }],
])("passes a unit that %s", ([, unit]) => {
  expect(judge(afterBoot(unit)).outcome).toBe("passed");
});

test("fails a oneshot that has failed", () => {
  expect(judge(afterBoot({ ...FAILED, type: "oneshot" })).outcome).toBe("failed");
});

test("blames the step that deleted the program, even if a second start works", () => {
  expect(judge(afterBoot(FAILED, [unitState()], [PROGRAM_REMOVED]))).toMatchObject({
    outcome: "failed",
    causes: [{ places: [{ line: STEP.line }] }],
  });
});

test("only notes an untouched unit that starts at the second try", () => {
  const { findings, outcome } = judge(afterBoot(FAILED, [unitState()]));

  expect(outcome).toBe("passed");
  expect(findings.flatMap(({ notes = [] }) => notes)).toContainEqual(expect.stringContaining("at a second try"));
});

test.for([
  ["it fails again", unitState(FAILED)],
  ["another unit starts", unitState({ name: "proxy.service" })],
] as const)("fails a unit if %s at the second try", ([, retried]) => {
  expect(judge(afterBoot(FAILED, [retried])).outcome).toBe("failed");
});

test("only notes an untouched unit that crashed before the fault, too", () => {
  const atMs = (timeline.injectedAtMs ?? 0) - 2;
  const crash = { atMs, changedAtMs: atMs, node: "n1", unit: "app.service", event: "failed" } as const;

  expect(judge(afterBoot(FAILED, [], [{ kind: "unit-change", ...crash }])).outcome).toBe("passed");
});

test.for([
  { title: "only notes an untouched unit", changes: [], isHarmful: false },
  { title: "fails a unit without its program", changes: [PROGRAM_REMOVED], isHarmful: true },
])("$title on the host of a retired member", ({ changes, isHarmful }) => {
  const differences = differencesOf({ ledger: afterBoot(FAILED, [], changes), timeline, nodes: ["n2", "n3"] });

  expect(differences.filter(({ name }) => name === "app.service")).toMatchObject([{ isHarmful }]);
});

test.for([
  { title: "only notes an untouched unit", changes: [], outcome: "passed" },
  { title: "fails a unit without its program", changes: [PROGRAM_REMOVED], outcome: "failed" },
])("$title that the site started without enabling it", ({ changes, outcome }) => {
  const reading = { atMs: READ_AT_MS, node: "n1", units: [unitState(FAILED)], retried: [] };
  const entry = { kind: "units-after-boot", ...reading, startedByHand: ["app.service"] } as const;

  expect(judge(withEntries(SOUND, [...changes, entry])).outcome).toBe(outcome);
});

test("passes if the plan allows the unit to change", () => {
  const runbook = SOUND.header.runbook && { ...SOUND.header.runbook, changes: ["app.service"] };

  expect(judge({ ...afterBoot(FAILED), header: { ...SOUND.header, runbook } }).outcome).toBe("passed");
});
