import { expect, test } from "vitest";
import { mapEntries, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type Ledger, type LedgerEntry } from "../../../ledger/index.ts";
import { judge } from "../../judge/index.ts";

const SOUND = await readRecording("markdown.restore");
const STEP =
  entriesOf(SOUND, "step").find(({ mutates, node, part }) => part === "recovery" && node === "n1" && mutates) ??
  expect.unreachable();
const IN_STEP_MS = (STEP.startMs ?? 0) + 1;
const END_MS = entriesOf(SOUND, "machine-state").at(-1)?.atMs ?? NaN;

const FOLDER = "/root/runbook/ops";
const FOLDER_REMOVED = {
  kind: "file-change",
  atMs: IN_STEP_MS,
  node: "n1",
  path: FOLDER,
  change: "removed",
  before: { type: "folder", owner: "root", group: "root", mode: 0o755 },
} as const;

function withGoneFiles(names: readonly string[], changes: readonly LedgerEntry[] = [FOLDER_REMOVED]): Ledger {
  const paths = names.map((name) => `${FOLDER}/${name}`);
  return withEntries(SOUND, [...changes, { kind: "files-gone", atMs: END_MS, node: "n1", origin: "tracked", paths }]);
}

test.for([
  { names: ["a"], says: `the tracked file ${FOLDER}/a` },
  { names: ["lib/a", "b"], says: `2 tracked files in ${FOLDER}: lib/a and b` },
  { names: ["a", "b", "c", "d", "e", "f", "g"], says: `7 tracked files in ${FOLDER}: a, b, c, d, e and 2 more` },
])("fails at the step that deleted $says", ({ names, says }) => {
  expect(judge(withGoneFiles(names))).toMatchObject({
    outcome: "failed",
    causes: [{ summary: `on n1, the runbook deleted ${says}.`, places: [{ line: STEP.line }] }],
  });
});

test("fails if the change log has missed the deletion", () => {
  const gap = { atMs: IN_STEP_MS, sinceMs: IN_STEP_MS - 1, node: "n1", reason: "overflow", detail: "" } as const;

  expect(judge(withGoneFiles(["a"], [{ kind: "change-gap", ...gap }])).outcome).toBe("failed");
});

test("passes if the file was gone before the runbook began", () => {
  expect(judge(withGoneFiles(["a"], [{ ...FOLDER_REMOVED, atMs: 1 }])).outcome).toBe("passed");
});

test("passes if the file was on a machine that has been replaced", () => {
  const ledger = mapEntries(withGoneFiles(["a"]), "machine-state", (state) => ({ ...state, machineId: state.when }));

  expect(judge(ledger).outcome).toBe("passed");
});

test.for([
  { allowed: [`${FOLDER}/*`], outcome: "passed" },
  { allowed: [`${FOLDER}/a`, `${FOLDER}/b`], outcome: "passed" },
  { allowed: [`${FOLDER}/a`], outcome: "failed" },
])("is $outcome if the plan allows $allowed of two deleted files", ({ allowed, outcome }) => {
  const runbook = SOUND.header.runbook && { ...SOUND.header.runbook, changes: allowed };

  expect(judge({ ...withGoneFiles(["a", "b"]), header: { ...SOUND.header, runbook } }).outcome).toBe(outcome);
});
