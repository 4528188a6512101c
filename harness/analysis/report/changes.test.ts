import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { fileChange, fileState } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { judge, parseResult, serializeResult } from "../judge/index.ts";
import { entriesOf, type LedgerEntry } from "../../ledger/index.ts";
import { diffOfSteps, lastingChanges } from "./changes.ts";
import { renderPage } from "./html/page.ts";
import { runReport } from "./run-report.ts";
import { renderSummary } from "./summary.ts";
import { renderVerdict } from "./verdict.ts";

const healthy = healthyLedger();
const inStepMs = (entriesOf(healthy, "step").find(({ part }) => part === "recovery")?.startMs ?? NaN) + 1;
const created = fileChange(inStepMs, { path: "/opt/<new>", after: fileState() });

function judgeWith(...changes: readonly LedgerEntry[]) {
  const started = { kind: "change-log", atMs: 0, event: "started", nodes: ["n1", "n2"] } as const;
  const ledger = { ...healthy, entries: [started, ...changes, ...healthy.entries] };
  const result = parseResult(serializeResult(judge(ledger)));
  return { ledger, result, report: runReport(ledger, result) };
}

test("shows a step's changes as a diff, with one line for all machines and for a whole folder", () => {
  const { result } = judgeWith(
    fileChange(inStepMs, { change: "access", before: fileState(), after: fileState({ mode: 0o600 }) }),
    ...["n1", "n2"].flatMap((node) => [
      fileChange(inStepMs, { node, path: "/opt/old", change: "removed", before: fileState({ type: "folder" }) }),
      fileChange(inStepMs, { node, path: "/opt/old/a", change: "removed", before: fileState() }),
    ]),
    { kind: "unit-change", atMs: inStepMs, changedAtMs: inStepMs, node: "n1", unit: "app.service", event: "started" },
  );

  expect(diffOfSteps(result, new Map()).slice(1, 4)).toEqual([
    "  ~ n1: /etc/app.conf (root:root 644 → root:root 600)",
    "  - n1, n2: /opt/old (removed)",
    "  + n1: app.service (started)",
  ]);
});

test("lists what a pass leaves different in the reports, but nothing in /tmp", () => {
  const { ledger, report, result } = judgeWith(created, { ...created, path: "/tmp/a" });

  expect(lastingChanges(result)).toMatchObject([{ name: "/opt/<new>" }]);
  expect(renderVerdict(report, { color: false, reportFile: null })).not.toContain("/opt");
  expect(renderSummary(report)).toContain("left changed</summary>\n\n    + n1: /opt/<new>");
  // In the step's panel, among the lasting changes, and in the runbook.
  expect(renderPage(ledger, result).match(/\+ n1: \/opt\/&[^;]+;new/g)).toHaveLength(3);
});

test("attributes an automatic restart to no step", () => {
  const start = { kind: "unit-change", atMs: inStepMs, changedAtMs: inStepMs, node: "n1", event: "started" } as const;
  const { result } = judgeWith({ ...start, unit: "app.service", isAutomatic: true });

  expect(diffOfSteps(result, new Map()).join()).not.toContain("app.service");
  expect(lastingChanges(result)).toEqual([]);
});

test("does not list a static pod that a step has stopped and started again", () => {
  const pod = { kind: "unit-change", atMs: inStepMs, changedAtMs: inStepMs, node: "n1", unit: "etcd" } as const;
  const { result } = judgeWith(
    { ...pod, atMs: 0, changedAtMs: 0, event: "started" },
    { ...pod, event: "stopped" },
    { ...pod, event: "started" },
  );

  expect(lastingChanges(result)).toEqual([]);
});

test("does not list an enabled unit that a step starts after a power cut", () => {
  const start = { kind: "unit-change", atMs: inStepMs, changedAtMs: inStepMs, node: "n1", event: "started" } as const;
  const machine = {
    user: null,
    activeTimers: [],
    limits: [],
    writableFiles: [],
    keyModes: {},
    caCounts: {},
    checksums: {},
  };
  const { result } = judgeWith(
    { ...machine, kind: "machine-state", atMs: 0, when: "before", node: "n1", enabledUnits: ["old.service"] },
    { ...start, unit: "old.service" },
    { ...start, unit: "new.service" },
  );

  expect(lastingChanges(result)).toMatchObject([{ name: "new.service" }]);
});

test("does not list a stopped unit that is active again, although the journal lacks its start", () => {
  const stop = { kind: "unit-change", atMs: inStepMs, changedAtMs: inStepMs, node: "n1", event: "stopped" } as const;
  const machine = { kind: "machine-state", atMs: inStepMs, when: "after", node: "n1", user: null } as const;
  const { result } = judgeWith(
    { ...stop, unit: "data.mount" },
    { ...stop, unit: "logs.mount" },
    { ...machine, enabledUnits: [], keyModes: {}, activeServices: ["data.mount"] },
  );

  expect(lastingChanges(result)).toMatchObject([{ name: "logs.mount" }]);
});

test("names a gap, and gives no step the changes in it", () => {
  const gap = { kind: "change-gap", sinceMs: 0, atMs: inStepMs, node: "n1", reason: "overflow", detail: "" } as const;
  const { report, result } = judgeWith(created, gap);

  expect(JSON.stringify(report.caveats)).toContain("files of n1 (there were too many changes to record)");
  expect(diffOfSteps(result, new Map()).join()).not.toContain("/opt");
});
