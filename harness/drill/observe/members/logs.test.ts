import { expect, test } from "vitest";
import { seededRandom, type RunContext } from "../../../core/index.ts";
import { manualClock, type ManualClock } from "../../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry } from "../../../ledger/index.ts";
import { fakeCluster } from "../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { MISMATCH_RECORD_INTERVAL_MS, watchLogs } from "./logs.ts";

interface Watched {
  readonly clock: ManualClock;
  readonly entries: LedgerEntry[];
  readonly watch: AsyncDisposable;
}

function watching(readLog: (fromByte: number) => Promise<Uint8Array>): Watched {
  const clock = manualClock();
  const entries: LedgerEntry[] = [];
  const signal = new AbortController().signal;
  const run: RunContext = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };
  const cluster = fakeCluster({ nodes: ["n1"], machine: { readLog: async (_process, fromByte) => readLog(fromByte) } });
  const ledger = {
    record: (entry: LedgerEntry): void => void entries.push(entry),
    flush: (): void => undefined,
    subscribe: (): Disposable => ({ [Symbol.dispose]: () => undefined }),
  };
  return { clock, entries, watch: watchLogs({ cluster, ledger, run }) };
}

test("records each fatal line once, even if it is split or unterminated", async () => {
  let log = Buffer.from("=== started\nfatal: before anybody looked\nall is well\nfat");
  const { clock, entries, watch } = watching(async (from) => log.subarray(from, from + 7));
  await clock.advance(600);
  log = Buffer.concat([log, Buffer.from("al: in two parts, ä\nnot fatal\n")]);
  await clock.advance(500);
  log = Buffer.concat([log, Buffer.from("fatal: cut off")]);
  await watch[Symbol.asyncDispose]();
  const of = { node: "n1", process: "etcd" };
  expect(entries).toEqual([
    { kind: "log-line", atMs: 0, notBeforeMs: 0, ...of, line: "fatal: before anybody looked" },
    { kind: "log-line", atMs: 1000, notBeforeMs: 0, ...of, line: "fatal: in two parts, ä" },
    { kind: "log-line", atMs: 1100, notBeforeMs: 1000, ...of, line: "fatal: cut off" },
    { kind: "log-scan", atMs: 1100, ...of, fromMs: 0, untilMs: 1100, bytes: log.length, reason: null },
  ]);
});

test("records a read error without throwing", async () => {
  const { clock, entries, watch } = watching(async () => Promise.reject(new Error("EACCES")));
  await clock.advance(600);
  await watch[Symbol.asyncDispose]();
  expect(entries).toMatchObject([{ kind: "log-scan", bytes: 0, untilMs: 0, reason: "EACCES" }]);
});

test("records a cluster id mismatch at most once per interval", async () => {
  let log = Buffer.from("unlike peers: 5d\nunlike peers: 5d\n");
  const { clock, entries, watch } = watching(async (from) => log.subarray(from));
  await clock.advance(MISMATCH_RECORD_INTERVAL_MS + 1);
  log = Buffer.concat([log, Buffer.from("unlike peers: 5d\n")]);
  await watch[Symbol.asyncDispose]();
  const said = { kind: "cluster-id-mismatch", node: "n1", clusterId: "5d" };
  expect(entries).toMatchObject([{ ...said, atMs: 0 }, { ...said, atMs: 5001 }, { kind: "log-scan" }]);
});
