import { describe, expect, test } from "vitest";
import { fakeCluster } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, type RunContext } from "../../core/index.ts";
import type { LedgerEntry, LedgerFeed, OperationEntry } from "../../ledger/index.ts";
import type { StoreClient } from "../../sandbox/store/index.ts";
import { countWorkloadWrites, waitForPuts, writeFillerData } from "./client-writes.ts";

const PUT: OperationEntry = {
  kind: "operation",
  atMs: 2,
  id: 0,
  transaction: null,
  client: "c1",
  node: "n1",
  op: "put",
  key: "k",
  valueHash: "h",
  scheduledAtMs: 1,
  sentAtMs: 1,
  outcome: "acknowledged",
  revision: "7",
  reason: null,
};

test("counts only acknowledged puts, by revision or by send time", () => {
  let publish: (entry: LedgerEntry) => void = () => undefined;
  let isUnsubscribed = false;

  const feed: LedgerFeed = {
    subscribe: (listener) => {
      publish = listener;
      return { [Symbol.dispose]: () => void (isUnsubscribed = true) };
    },
  };

  {
    using writes = countWorkloadWrites(feed);
    publish({ kind: "end", atMs: 1 });
    expect(writes.hasWorkload).toBe(true);

    publish({ ...PUT, outcome: "unknown", revision: null });
    publish({ ...PUT, op: "delete", valueHash: null, revision: "12" });
    publish({ ...PUT, op: "get", revision: "13" });
    for (const revision of ["9", "10", "11", "9007199254740993"]) publish({ ...PUT, revision });
    for (const sentAtMs of [100, 200, 300]) publish({ ...PUT, sentAtMs, revision: null });

    expect([100, 101, 301].map((sentAtMs) => writes.putsSentSince(sentAtMs))).toEqual([3, 2, 0]);
    expect([writes.putsAfter(9n), writes.putsAfter(11n), writes.putsAfter(9007199254740993n)]).toEqual([3, 1, 0]);
  }

  expect(isUnsubscribed).toBe(true);
});

test("counts nothing without a workload", () => {
  using writes = countWorkloadWrites(undefined);
  expect([writes.hasWorkload, writes.putsAfter(0n)]).toEqual([false, 0]);
});

/** A run in which sleeping takes no real time. */
function instantRun(): RunContext {
  let nowMs = 0;
  return {
    runId: "run",
    clock: { baseInstantNs: 0n, nowMs: () => nowMs, sleep: async (ms) => void (nowMs += ms) },
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };
}

const SLOW_WRITE_MS = 10_000;

/** Waits for 10 puts of a slow workload, which stops after `servedCount`. */
async function awaitSlowPuts(servedCount: number): Promise<void> {
  const run = instantRun();
  const putsSentSince = (): number => Math.min(servedCount, Math.floor(run.clock.nowMs() / SLOW_WRITE_MS));
  await waitForPuts(10, { ...countWorkloadWrites(undefined), hasWorkload: true, putsSentSince }, run);
}

/** Writes 10 values to a slow member, which refuses all after `servedCount`. */
async function writeSlowFiller(servedCount: number): Promise<void> {
  const run = instantRun();
  let sentCount = 0;

  const put = async (): Promise<{ outcome: string }> => {
    await run.clock.sleep(SLOW_WRITE_MS);
    sentCount++;
    return { outcome: sentCount <= servedCount ? "acknowledged" : "unknown" };
  };
  const client = { put, [Symbol.asyncDispose]: async () => undefined } as unknown as StoreClient;
  const cluster = { ...fakeCluster({ nodes: ["n1"] }), openClient: () => client };

  await writeFillerData(10, cluster.nodes, { cluster, run });
}

describe.for([
  { name: "waitForPuts", writeSlowly: awaitSlowPuts },
  { name: "writeFillerData", writeSlowly: writeSlowFiller },
])("$name", ({ writeSlowly }) => {
  test("goes on for over a minute while writes are acknowledged", async () => {
    await expect(writeSlowly(10)).resolves.toBeUndefined();
  });

  test("gives up after a minute without an acknowledged write", async () => {
    await expect(writeSlowly(3)).rejects.toThrow("3 of 10 writes");
  });
});
