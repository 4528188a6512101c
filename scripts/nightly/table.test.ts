import { expect, test } from "vitest";
import { formatTable, parseTable, stalestFirst, withRun, type LastRun, type Table } from "./table.ts";

const TABLE: Table = {
  runs: new Map([
    ["a", { outcome: "passed", commit: "0a1b2c3d", time: "2026-12-03T10:00Z", note: "seed 7" }],
    ["b", { outcome: "passed", commit: "0a1b2c3d", time: "2026-12-01T10:00Z", note: "" }],
    ["c", { outcome: "passed", commit: "4e5f6a7b", time: "2026-12-02T10:00Z", note: "1 of 5 skipped" }],
  ]),
};

const CANDIDATE = "8c9d0e1f";

function runOf(outcome: string, commit = CANDIDATE): LastRun {
  return { outcome, commit, time: "2026-12-04T10:00Z", note: "a b\nin /home/me/x" };
}

test("stores neither a deleted case nor one that never ran", () => {
  const text = formatTable(["new", "c", "b"], TABLE);

  expect([...parseTable(text).runs]).toEqual([...TABLE.runs].slice(1));
});

test("orders slices by their oldest row, after those that never ran", () => {
  const slices = [["c"], ["a", "b"], ["a", "new"]].map((rows) => ({ rows }));

  expect(stalestFirst(slices, TABLE).map(({ rows }) => rows.join())).toEqual(["a,new", "a,b", "c"]);
});

test("keeps a failure in the table, and runs its slice first", () => {
  const table = parseTable(formatTable(["a", "b"], withRun(TABLE, "a", runOf("failed"))));

  expect(table.runs.get("a")).toEqual({ ...runOf("failed"), note: "a b in PATH" });
  expect(stalestFirst([{ rows: ["b"] }, { rows: ["a"] }], table)).toEqual([{ rows: ["a"] }, { rows: ["b"] }]);
});

test.each([
  { after: "a fix", runs: [runOf("failed"), runOf("passed", "12345678")], expected: "failed: a b in PATH" },
  { after: "a second try", runs: [runOf("failed"), runOf("passed")], expected: "failed: a b in PATH" },
  { after: "unfinished runs", runs: [runOf("skipped"), runOf("interrupted"), runOf("passed")], expected: "passed" },
  { after: "a run of another commit", runs: [runOf("passed", "12345678")], expected: undefined },
])("gives the candidate's first outcome beside the last run after $after", ({ expected, runs }) => {
  let table: Table = { ...TABLE, candidate: { commit: CANDIDATE, outcomes: new Map() } };
  for (const run of runs) table = parseTable(formatTable(["a"], withRun(table, "a", run)));

  expect(table.candidate?.outcomes.get("a")).toBe(expected);
  expect(table.runs.get("a")).toMatchObject({ outcome: "passed", commit: runs.at(-1)?.commit });
});
