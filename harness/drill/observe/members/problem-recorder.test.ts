import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import { warningIn as dqliteWarningIn } from "../../../sandbox/store/dqlite/status.ts";
import { warningIn } from "../../../sandbox/store/etcd/log.ts";
import { kubeletWarningIn } from "./journal.ts";
import { ProblemRecorder } from "./problem-recorder.ts";

const FAULT_AT_MS = 100;

function etcdLine(level: string, msg: string, error?: string): string {
  return JSON.stringify({ level, msg, error });
}

async function problemsIn(before: readonly string[], after: readonly string[]): Promise<readonly EntryOf<"trouble">[]> {
  await using scratch = scratchRun();
  const ledger = memoryLedger();
  const problems = new ProblemRecorder({ ledger, run: scratch.run });
  ledger.record({ kind: "phase", phase: "fault", atMs: FAULT_AT_MS });

  for (const [index, line] of [...before, ...after].entries()) {
    const warning = warningIn(line);
    const atMs = FAULT_AT_MS + index - before.length;
    if (warning !== undefined) problems.add(warning, { atMs, node: "n1", source: "member" });
  }

  problems[Symbol.dispose]();
  return ledger.all("trouble");
}

test("records a flood of one kind twice: at its first line, and with its count", async () => {
  const lines = Array.from({ length: 500 }, (_, port) => etcdLine("warn", "rejected", `bad peer 10.0.0.1:${port}`));

  expect(await problemsIn([], lines)).toMatchObject([
    { troubleId: 0, count: 1 },
    { troubleId: 0, count: 500, firstAtMs: 100, lastAtMs: 599, error: "bad peer 10.0.0.1:499" },
  ]);
});

test("leaves out a warning from before the fault, unless it has another reason", async () => {
  const usual = etcdLine("warn", "rejected", "EOF");
  const problems = await problemsIn([usual], [usual, etcdLine("warn", "rejected", "bad certificate")]);

  expect(problems).toMatchObject([{ level: "warning", message: "rejected", error: "bad certificate" }]);
});

test("ignores info lines, and the errors that etcd logs at a clean shutdown", async () => {
  const lines = [etcdLine("info", "ready"), etcdLine("error", "serving failed", "http: Server closed")];
  expect(await problemsIn([], lines)).toEqual([]);
});

test("keeps an error that follows too many kinds of warning", async () => {
  const warnings = Array.from({ length: 100 }, (_, index) => etcdLine("warn", "x".repeat(index + 1)));
  const problems = await problemsIn([], [...warnings, etcdLine("error", "disk is full")]);

  expect(problems).toHaveLength(41);
  expect(problems.at(-1)?.message).toBe("disk is full");
});

test("names the variable that a fatal line is about", () => {
  const line = JSON.stringify({ level: "fatal", msg: "conflict", "environment-variable": "ETCD_NAME" });
  expect(warningIn(line)?.message).toBe("conflict: ETCD_NAME");
});

test.for([
  "2026/01/02 03:04:05 10.0.0.1:8001: WARN: no known leader",
  'time="2026-01-02T03:04:05Z" level=warning msg="no known leader"',
])("reads dqlite's warning in %s", (line) => {
  expect(dqliteWarningIn(line)).toEqual({ level: "warning", message: "no known leader", error: null });
});

test("reads the kubelet's error about a static pod, but not about another pod", () => {
  const line = String.raw`E0102 03:04:05.678901     712 pod_workers.go:1324] "Error syncing pod" err="no \"etcd\""`;

  expect(kubeletWarningIn(`${line} pod="default/web"`, "master-0")).toBeUndefined();
  expect(kubeletWarningIn(`${line} pod="kube-system/etcd-master-0"`, "master-0")).toEqual({
    level: "error",
    message: "Error syncing pod",
    error: 'no "etcd"',
  });
});
