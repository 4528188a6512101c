import { expect, test } from "vitest";
import { ACKNOWLEDGED, fakeCluster } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry } from "../../../../ledger/index.ts";
import type { MachineDriver } from "../../../../sandbox/machine/index.ts";
import type { Attempt } from "../../../../sandbox/store/index.ts";
import { armFault } from "../../arm-fault.ts";
import { fragment } from "./fragment.ts";

/** A machine that logs each command, and prints the reply whose key the command contains. */
function scriptedMachine(replies: Readonly<Record<string, string>>, commands: string[]): MachineDriver {
  const session = {
    run: async (block: string, { output }: { output: (chunk: Uint8Array) => void }) => {
      commands.push(block);
      const found = Object.entries(replies).find(([part]) => block.includes(part))?.[1];
      output(Buffer.from(found ?? "not known"));

      return { status: "ran" as const, exitCode: found === undefined ? 1 : 0 };
    },
    [Symbol.asyncDispose]: async () => undefined,
  };

  return { openSession: async () => Promise.resolve(session) } as unknown as MachineDriver;
}

const status = (dbSize: number, dbSizeInUse: number): string =>
  JSON.stringify([{ Endpoint: "n1", Status: { dbSize, dbSizeInUse } }]);

const UNAVAILABLE: Attempt = { outcome: "unknown", revision: null, value: null, reason: "unavailable" };

/** @param firstFailure the answer to the first put and to the first deletion. */
async function setUp(
  replies: Readonly<Record<string, string>>,
  nodes: readonly string[] = ["n1"],
  firstFailure?: Attempt,
) {
  const entries: LedgerEntry[] = [];
  const puts: string[] = [];
  const deletes: string[] = [];
  const commands: string[] = [];

  const cluster = fakeCluster({
    nodes,
    put: async (_, key) => {
      puts.push(key);
      return firstFailure && puts.length === 1 ? firstFailure : ACKNOWLEDGED;
    },
    delete: async (_, key) => {
      deletes.push(key);
      return firstFailure && deletes.length === 1 ? firstFailure : { ...ACKNOWLEDGED, revision: "77" };
    },
    machine: () => scriptedMachine(replies, commands),
  });

  const run: RunContext = {
    runId: "run",
    clock: systemClock(),
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => undefined };
  const armed = await armFault(fragment({ freeBytes: 2 * 1024 * 1024 }), { cluster, run, recorder, statuses: [] });

  const observe = async (when: "before" | "after" | "recovered") => {
    await armed.observe(when);

    return entries.flatMap((entry) =>
      entry.kind === "witness" && entry.when === when && (entry.symptom === "damage") === (when === "recovered")
        ? [entry.seen]
        : [],
    );
  };

  return { armed, commands, deletes, observe, puts };
}

test("writes and deletes values, then compacts through each member", async () => {
  const fixture = await setUp({ compaction: "compacted" }, ["n1", "n2", "n3"]);
  await fixture.armed.inject();
  expect(fixture.puts).toHaveLength(4);
  expect(fixture.deletes).toEqual(fixture.puts);

  const revisions = fixture.commands.map((command) => / etcdctl compaction --physical .* (\d+)$/.exec(command)?.[1]);
  const endpoints = fixture.commands.flatMap((command) => / ETCDCTL_ENDPOINTS=(\S+) etcdctl /.exec(command)?.[1] ?? []);
  expect(revisions).toEqual(["75", "76", "77"]);
  expect(new Set(endpoints).size).toBe(3);
});

test("repeats a put and a deletion for which etcd was unavailable", async () => {
  const fixture = await setUp({ compaction: "compacted" }, ["n1"], UNAVAILABLE);
  await fixture.armed.inject();

  const keys = [0, 0, 1, 2, 3].map((index) => `drillbook/fill/${index}`);
  expect(fixture).toMatchObject({ puts: keys, deletes: keys });
});

test("throws with etcdctl's output if a compaction fails", async () => {
  const fixture = await setUp({});
  await expect(fixture.armed.inject()).rejects.toThrow("exited with 1: not known");
});

test.each([
  [status(40_000_000, 1_000_000), true],
  [status(40_000_000, 39_000_000), false],
  ['[{"Status":{"dbSize":"40000000","dbSizeInUse":"1000000"}}]', true],
  ['[{"Status":{"dbSize":40000000}}]', null],
  ["[]", null],
])("reads the free pages from etcdctl's status: %s", async (replies, seen) => {
  const { observe } = await setUp({ "endpoint status": replies });
  expect(await observe("after")).toEqual([seen]);
});

test("reports an unknown symptom if etcdctl fails", async () => {
  const { observe } = await setUp({});
  expect(await observe("before")).toEqual([null]);
});

test.each([
  [status(40_000_000, 1_000_000), true],
  [status(1_000_000, 400_000), false],
  ["[]", null],
])("counts the fault's free pages as damage, but not the workload's: %s", async (replies, seen) => {
  const { observe } = await setUp({ "endpoint status": replies });
  expect(await observe("recovered")).toEqual([seen]);
});
