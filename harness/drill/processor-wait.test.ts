import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, test, vi } from "vitest";
import { manualClock } from "../../fixtures/in-memory/manual-clock.ts";
import { seededRandom, systemClock, type RunContext } from "../core/index.ts";
import type { LedgerEntry } from "../ledger/index.ts";
import { readProc } from "../machine/index.ts";
import { monitorCpuWait } from "./processor-wait.ts";

vi.mock("../machine/index.ts", { spy: true });

test.each([
  ["the turns of a process are counted", "/bin/sh", true],
  ["another program with the recorded id is none of the members", "/bin/etcd", false],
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
  const busy = spawn("/bin/sh", ["-c", "i=0; while [ $i -lt 100000 ]; do i=$((i + 1)); done; echo done; read -r _"]);
  await once(busy.stdout, "data");
  const of = { node: "n1", process: "etcd", actor: "harness", variables: [], exitCode: null, signal: null } as const;
  for (const listen of listeners)
    listen({ kind: "process", event: "started", atMs: 0, pid: busy.pid ?? 0, command: [program], ...of });
  await watch[Symbol.asyncDispose]();
  busy.stdin.end("\n");
  const timeslices = entries.reduce((sum, one) => sum + (one.kind === "processor-wait" ? one.timeslices : 0), 0);
  expect(timeslices > 0).toBe(isCounted);
});

test("a thread that exits while it is read gives no negative wait", async () => {
  let schedstat = "1 5000000 7";
  using _proc = vi.mocked(readProc).mockImplementation((_pid, file) => (file === "comm" ? "etcd" : schedstat));
  const entries: LedgerEntry[] = [];
  const of = { node: "n1", process: "etcd", actor: "harness", variables: [], exitCode: null, signal: null } as const;
  const ledger = {
    record: (entry: LedgerEntry): void => void entries.push(entry),
    flush: (): void => undefined,
    subscribe: (listen: (entry: LedgerEntry) => void): Disposable => {
      listen({ kind: "process", event: "started", atMs: 0, pid: process.pid, command: ["etcd"], ...of });
      return { [Symbol.dispose]: () => undefined };
    },
  };
  const [clock, { signal }] = [manualClock(), new AbortController()];
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };
  const watch = monitorCpuWait({ ledger, run });
  await clock.advance(1500);
  schedstat = "";
  await watch[Symbol.asyncDispose]();
  expect(entries.map((one) => one.kind === "processor-wait" && Math.sign(one.waitedMs))).toEqual([1, 0]);
});
