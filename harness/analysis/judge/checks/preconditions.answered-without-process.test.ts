import { expect, test } from "vitest";
import type { LedgerEntry, ProcessEntry } from "../../../ledger/index.ts";
import { healthyStatus, unreachableStatus } from "../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { findRepliesWithoutProcess } from "./preconditions.ts";

const process = (event: ProcessEntry["event"], atMs: number, pid: number): LedgerEntry => {
  const nothing = { actor: null, command: null, variables: null, exitCode: null, signal: null };
  return { kind: "process", event, atMs, node: "n1", process: "etcd", pid, ...nothing };
};
const probe = (sentAtMs: number, answered = true): LedgerEntry => ({
  kind: "cluster-probe",
  sentAtMs,
  atMs: sentAtMs + 10,
  statuses: [answered ? healthyStatus("n1") : unreachableStatus("n1")],
});

test.each<readonly [string, readonly LedgerEntry[], readonly string[]]>([
  ["its process runs", [process("started", 0, 1), probe(5)], []],
  [
    "its process exited, and it does not answer",
    [process("started", 0, 1), process("exited", 3, 1), probe(5, false)],
    [],
  ],
  [
    "the probe was in flight when its process exited",
    [process("started", 0, 1), process("exited", 3, 1), probe(3)],
    [],
  ],
  [
    "a new process was started",
    [process("started", 0, 1), process("exited", 3, 1), process("started", 4, 2), probe(5)],
    [],
  ],
  [
    "another one of its processes runs",
    [process("started", 0, 1), process("started", 1, 2), process("exited", 3, 1), probe(5)],
    [],
  ],
  ["no process of it is recorded", [probe(5)], []],
  [
    "it answers twice after its only process exited",
    [process("started", 0, 1), process("exited", 3, 1), probe(5), probe(25)],
    ["n1 exited 3 ms into the run, yet answered at 15 ms with no restart recorded"],
  ],
])("reports a node only for a reply without a process: %s", (_, entries, expected) => {
  expect(findRepliesWithoutProcess(entries, (node) => node)).toEqual(expected);
});
