import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { longestRecovery, listOldRunFolders, pastRuns } from "./past-runs.ts";

let dir: string;
beforeEach(() => void (dir = mkdtempSync(join(tmpdir(), "drillbook-past-"))));
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function stored(runId: string, result: string): void {
  mkdirSync(join(dir, runId));
  writeFileSync(join(dir, runId, "result.json"), result);
}

const result = (outcome: string, timeSpentMs?: object): string =>
  JSON.stringify({
    drillId: "d",
    outcome,
    control: "none",
    runbookKind: "as-written",
    measurements: { recoveryTimeMs: { low: 10, high: outcome === "passed" ? 12.5 : null }, timeSpentMs },
  });

test("runs come oldest first, with the time that they took", () => {
  stored("20261121T160502Z-d-0002", result("failed", { runbook: 3, cluster: 0, waits: 0, harness: 4 }));
  stored("20261121T160501Z-d-0001", result("passed", { runbook: 61_000, cluster: 500, waits: 0, harness: 0.5 }));
  expect(pastRuns(dir)).toEqual([
    {
      runId: "20261121T160501Z-d-0001",
      drillId: "d",
      outcome: "passed",
      control: "none",
      runbookKind: "as-written",
      asExpected: null,
      recoveryHighMs: 12.5,
      durationMs: 61_500.5,
    },
    {
      runId: "20261121T160502Z-d-0002",
      drillId: "d",
      outcome: "failed",
      control: "none",
      runbookKind: "as-written",
      asExpected: null,
      recoveryHighMs: null,
      durationMs: 7,
    },
  ]);
});

test("what cannot be read counts for nothing, and what is not known is null", () => {
  stored("20261121T160501Z-d-0001", "{ torn");
  stored("20261121T160502Z-d-0002", result("splendid"));
  stored("20261121T160503Z-d-0003", result("interrupted"));
  mkdirSync(join(dir, "latest"));
  expect(pastRuns(dir)).toEqual([
    {
      runId: "20261121T160503Z-d-0003",
      drillId: "d",
      outcome: "interrupted",
      control: "none",
      runbookKind: "as-written",
      asExpected: null,
      recoveryHighMs: null,
      durationMs: null,
    },
  ]);
  expect(pastRuns(join(dir, "nothing"))).toEqual([]);
});

test("a control must outwait the longest recovery of the drill itself that passed", () => {
  const passed = (control: string, high: number): string =>
    JSON.stringify({
      drillId: "d",
      outcome: "passed",
      control,
      runbookKind: "as-written",
      measurements: { recoveryTimeMs: { low: 1, high } },
    });
  expect(longestRecovery(dir, "d")).toBeNull();
  stored("20261121T160501Z-d-0001", passed("none", 17_000));
  stored("20261121T160502Z-d-0002", passed("none", 25_000));
  stored("20261121T160503Z-d-0003", passed("none", 19_000));
  stored("20261121T160504Z-d-0004", passed("recovery-only", 90_000));
  expect(longestRecovery(dir, "d")).toEqual({ runId: "20261121T160502Z-d-0002", highMs: 25_000 });
  expect(longestRecovery(dir, "other")).toBeNull();
});

test("old runs and suites may go; the last run and the last pass of a drill, and what is not ours or not over, stay", () => {
  const verdictOf = (name: string, file: string): void => {
    mkdirSync(join(dir, name));
    writeFileSync(join(dir, name, file), "{}");
  };
  stored("20261101T000000Z-d-0001", result("passed"));
  stored("20261102T000000Z-d-0002", result("passed"));
  stored("20261103T000000Z-d-0003", result("failed"));
  stored("20261104T000000Z-d-0004", result("failed"));
  stored("20261104T000000Z-d-0005", "{ torn");
  stored("my-results", result("passed"));
  verdictOf("20261104T000000Z-d-0006", "ledger.ndjson");
  verdictOf("suite-20261101T000000Z-0008", "unfinished");
  verdictOf("suite-20261101T000000Z-0009", "suite.json");
  verdictOf("suite-20261120T000000Z-0010", "suite.json");
  verdictOf("suite-of-mine", "suite.json");
  expect(listOldRunFolders(dir, "20261110T000000Z")).toEqual([
    "20261101T000000Z-d-0001",
    "20261103T000000Z-d-0003",
    "suite-20261101T000000Z-0009",
  ]);
  expect(listOldRunFolders(dir, "20261103T000000Z")).not.toContain("20261103T000000Z-d-0003");
  expect(listOldRunFolders(join(dir, "nothing"), "20261110T000000Z")).toEqual([]);
});
