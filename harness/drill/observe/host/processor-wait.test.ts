import { execa } from "execa";
import { once } from "node:events";
import { beforeEach, expect, test } from "vitest";
import { skipWithoutMachines } from "../../../../fixtures/helpers/live/hosts.ts";
import { seededRandom, systemClock, type RunContext } from "../../../core/index.ts";
import type { LedgerEntry } from "../../../ledger/index.ts";
import { increaseOf, monitorCpuWait } from "./processor-wait.ts";

beforeEach(skipWithoutMachines);

test.each([
  ["counts the timeslices of a member's process", "/bin/sh", true],
  ["ignores another program that has the recorded pid", "/bin/etcd", false],
])("%s", async (_what, program, isCounted) => {
  const entries: LedgerEntry[] = [];
  const listeners: ((entry: LedgerEntry) => void)[] = [];
  const ledger = {
    record: (entry: LedgerEntry): void => void entries.push(entry),
    flush: (): void => undefined,
    subscribe: (listener: (entry: LedgerEntry) => void): Disposable => {
      listeners.push(listener);
      return { [Symbol.dispose]: () => undefined };
    },
  };
  const { signal } = new AbortController();
  const run: RunContext = {
    runId: "r",
    clock: systemClock(),
    random: seededRandom(1),
    signal,
    workDir: "",
    evidenceDir: "",
  };

  const watch = monitorCpuWait({ ledger, run });
  const busy = execa("/bin/sh", ["-c", "i=0; while [ $i -lt 100000 ]; do i=$((i + 1)); done; echo done; read -r _"]);
  await once(busy.stdout, "data");
  const member = {
    node: "n1",
    process: "etcd",
    actor: "harness",
    variables: [],
    exitCode: null,
    signal: null,
  } as const;
  for (const listen of listeners) {
    listen({ kind: "process", event: "started", atMs: 0, pid: busy.pid ?? 0, command: [program], ...member });
  }
  await watch[Symbol.asyncDispose]();
  busy.stdin.end("\n");
  await busy;

  const timeslices = entries.reduce((sum, entry) => sum + (entry.kind === "processor-wait" ? entry.timeslices : 0), 0);
  expect(timeslices > 0).toBe(isCounted);
});

test.each([
  ["a thread that has run", { waitedMs: 8, timeslices: 9 }, { waitedMs: 3, timeslices: 2 }],
  ["a thread that exits while it is read", { waitedMs: 0, timeslices: 0 }, { waitedMs: 0, timeslices: 0 }],
  ["another thread with its id", { waitedMs: 6, timeslices: 1 }, { waitedMs: 0, timeslices: 0 }],
])("reports no negative CPU wait for %s", (_what, stats, increase) => {
  expect(increaseOf(stats, { waitedMs: 5, timeslices: 7 })).toEqual(increase);
});
