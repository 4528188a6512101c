import { expect, test } from "vitest";
import type { LedgerEntry, ProcessEntry } from "../../ledger/index.ts";
import { healthyStatus, unreachableStatus } from "../../../fixtures/in-memory/fake-cluster.ts";
import { findRepliesWithoutProcess } from "./preconditions.ts";

const process = (event: ProcessEntry["event"], atMs: number, pid: number): LedgerEntry => {
  const nothing = { actor: null, command: null, variables: null, exitCode: null, signal: null };
  return { kind: "process", event, atMs, node: "n1", process: "etcd", pid, ...nothing };
};
const look = (sentAtMs: number, answered = true): LedgerEntry => ({
  kind: "cluster-probe",
  sentAtMs,
  atMs: sentAtMs + 10,
  statuses: [answered ? healthyStatus("n1") : unreachableStatus("n1")],
});

test.each<readonly [string, readonly LedgerEntry[], readonly string[]]>([
  ["its process runs", [process("started", 0, 1), look(5)], []],
  ["its process has ended, and it is silent", [process("started", 0, 1), process("exited", 3, 1), look(5, false)], []],
  ["the look was under way when its process ended", [process("started", 0, 1), process("exited", 3, 1), look(3)], []],
  ["another was started", [process("started", 0, 1), process("exited", 3, 1), process("started", 4, 2), look(5)], []],
  [
    "another one of its processes runs",
    [process("started", 0, 1), process("started", 1, 2), process("exited", 3, 1), look(5)],
    [],
  ],
  ["no process of it is recorded", [look(5)], []],
  [
    "its only process has ended, and it answers, twice",
    [process("started", 0, 1), process("exited", 3, 1), look(5), look(25)],
    ["n1 exited 3 ms into the run, yet answered at 15 ms with no restart recorded"],
  ],
])("%s", (_, entries, expected) => {
  expect(findRepliesWithoutProcess(entries)).toEqual(expected);
});
