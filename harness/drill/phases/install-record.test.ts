import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import type { RunContext } from "../../core/index.ts";
import type { LedgerEntry, StepEntry } from "../../ledger/index.ts";
import { playbook, type BoundCode } from "../../runbook/index.ts";
import { INSTALL_LOG_FILE, InstallRecord } from "./install-record.ts";

const CODE = {
  file: "site.yml",
  form: "playbook",
  root: "/nowhere",
  text: "",
  isInstaller: true,
  timeoutMs: 3_600_000,
} as BoundCode;
const SKIPPED_PLAY: LedgerEntry = { kind: "play-skipped", atMs: 0, file: "site.yml", line: 1 };

function taskOn(node: string, fields: Partial<StepEntry> = {}): StepEntry {
  const task = { kind: "step", id: "Start etcd", line: 7, node, status: "ran", exitCode: 0, startMs: 0, endMs: 1 };
  return { ...task, command: "service: name=etcd", outputFile: null, outputTail: "", ...fields } as StepEntry;
}

function recordOf(
  entries: readonly LedgerEntry[],
  hidesOutput = false,
  code = CODE,
): { record: InstallRecord; log: string } {
  const evidenceDir = writeFiles({ "output.txt": "the password is in base64: c2VjcmV0\n" });
  const run = { evidenceDir, hidesOutput } as RunContext;
  const ledger = { record: () => {}, flush: () => {} };

  const record = new InstallRecord(code, { run, ledger, outputFolder: evidenceDir });
  for (const entry of entries) record.record(entry);
  return { record, log: readFileSync(join(evidenceDir, INSTALL_LOG_FILE), "utf8") };
}

test.for([
  { when: "its only play is skipped", entries: [SKIPPED_PLAY], hasFailed: true },
  { when: "only its play for localhost runs", entries: [taskOn("workstation"), SKIPPED_PLAY], hasFailed: true },
  { when: "another play reaches a host", entries: [SKIPPED_PLAY, taskOn("kv-1")], hasFailed: false },
  { when: "it has only plays for localhost", entries: [taskOn("workstation")], hasFailed: false },
])("fails a playbook that exits with 0 if $when: $hasFailed", ({ entries, hasFailed }) => {
  const failure = recordOf(entries).record.findFailure(true);

  expect(failure?.message).toBe(hasFailed ? "the installer site.yml matched no host" : undefined);
});

test("accepts a playbook whose tags select only its play for localhost", () => {
  const code = { ...CODE, ...playbook("site.yml", { tags: ["ca"] }) };
  const { record } = recordOf([taskOn("workstation"), SKIPPED_PLAY], false, code);

  expect(record.findFailure(true)).toBeUndefined();
});

test("names the task that has stopped the playbook, and not one whose failure it ignored", () => {
  const ignored = taskOn("kv-1", { line: 3, exitCode: 1, expect: "handled" });
  const failed = taskOn("kv-2", { file: "roles/etcd/tasks/main.yml", exitCode: 1 });

  expect(recordOf([ignored, failed]).record.findFailure(false)).toMatchObject({
    message: 'the installer stopped at roles/etcd/tasks/main.yml:7 ("Start etcd")',
    step: { node: "kv-2", exitCode: 1 },
  });
});

test("says how to raise the time limit after a timeout", () => {
  const { record } = recordOf([taskOn("kv-1", { status: "timed-out", exitCode: null })]);

  expect(record.findFailure(false)?.help).toEqual([expect.stringContaining('set "timeout"')]);
});

test("says to give a missing variable to the installer, and not to the drill", () => {
  const { record } = recordOf([taskOn("kv-1", { exitCode: 1, outputTail: "'etcd_version' is undefined" })]);

  expect(record.findFailure(false)?.help).toEqual([expect.stringContaining(`the installer's "vars"`)]);
});

test.for([false, true])("keeps only a failed task's stderr with secrets from outside: %s", (hidesOutput) => {
  const printed = { outputFile: "output.txt", outputTail: "c2VjcmV0" };
  const failed = taskOn("kv-1", { ...printed, exitCode: 1, stderrTail: "no such unit" });

  const { log, record } = recordOf([taskOn("kv-1", printed), failed], hidesOutput);

  expect(log.includes("c2VjcmV0")).toBe(!hidesOutput);
  expect(record.findFailure(false)?.step?.outputTail).toBe(hidesOutput ? "no such unit" : "c2VjcmV0");
});
