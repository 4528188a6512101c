import { describe, expect, it } from "vitest";
import { memoryWorld } from "../../../fixtures/fakes/in-memory/cluster.ts";
import type { Cluster } from "../../sandbox/cluster/index.ts";
import { seededRandom, type RunContext } from "../../core/index.ts";
import { runToCompletion, manualClock, type ManualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import { isFirstOfRequest, type LedgerEntry, type OperationEntry, type WorkloadSpec } from "../../ledger/index.ts";
import { hashValue, type StoreClient } from "../../sandbox/store/index.ts";
import { startWorkload, type Workload } from "./workload.ts";

const SPEC: WorkloadSpec = {
  writesPerSecond: 100,
  readsPerSecond: 20,
  timeoutMs: 1000,
  clients: 6,
  minimum: { acknowledgedWrites: 135, lastWriteWithinMs: 50 },
};

async function setUp(change: (client: StoreClient) => StoreClient = (client) => client): Promise<{
  clock: ManualClock;
  world: ReturnType<typeof memoryWorld>;
  workload: Workload;
  entries: LedgerEntry[];
}> {
  const clock = manualClock();
  // Like a real clock, it never returns the same time twice.
  let clockReads = 0;
  const driftingClock = { ...clock, nowMs: (): number => clock.nowMs() + ++clockReads * 1e-6 };

  const run: RunContext = {
    runId: "run",
    clock: driftingClock,
    random: seededRandom(7),
    signal: new AbortController().signal,
    workDir: "/nowhere",
    evidenceDir: "/nowhere",
  };

  const entries: LedgerEntry[] = [];
  const recorder = { record: (entry: LedgerEntry): void => void entries.push(entry), flush: (): void => undefined };
  const world = memoryWorld(run);
  const healthyCluster = await world.start({ substrate: world.substrate, run, recorder, programs: {} });
  const cluster: Cluster = {
    ...healthyCluster,
    openClient: (node, options) => change(healthyCluster.openClient(node, options)),
  };

  return {
    clock,
    world,
    workload: startWorkload({ cluster, spec: SPEC, store: { unsupported: {} }, run, recorder }),
    entries,
  };
}

const writesOf = (entries: readonly LedgerEntry[]): readonly OperationEntry[] =>
  entries.filter((entry): entry is OperationEntry => entry.kind === "operation" && entry.op !== "get");

/** What the parts of one transaction do not share. */
const differing = ({ id, op, key, valueHash }: OperationEntry): Partial<OperationEntry> => ({ id, op, key, valueHash });

describe("startWorkload", () => {
  it("keeps its schedule while no member answers", async () => {
    const { clock, world, workload, entries } = await setUp();
    await clock.advance(1000);
    world.store.member("n2").up = false;
    world.store.member("n3").up = false;
    await clock.advance(5000);

    const stopped = workload.stop();
    await clock.advance(SPEC.timeoutMs);
    await stopped;

    const writes = writesOf(entries);
    expect(writes.filter(isFirstOfRequest).length).toBe(601);
    expect(writes.filter((write) => write.sentAtMs - write.scheduledAtMs > 1)).toEqual([]);
    expect(new Set(writes.map((write) => write.outcome))).toEqual(new Set(["acknowledged", "refused", "unknown"]));
  });

  it("records every operation that it sent, and its own count of them", async () => {
    const { clock, workload, entries } = await setUp();
    await clock.advance(2000);
    await workload.stop();
    const operations = entries.filter((entry) => entry.kind === "operation");
    expect(entries.at(-1)).toMatchObject({ kind: "workload-stopped", sent: operations.length, skippedTicks: 0 });
    expect(new Set(operations.map((operation) => operation.id)).size).toBe(operations.length);
  });

  it("writes each key from one client only, one operation after the other", async () => {
    const { clock, workload, entries } = await setUp();
    await clock.advance(3000);
    await workload.stop();

    const last = new Map<string, OperationEntry>();
    for (const write of writesOf(entries)) {
      const before = last.get(write.key);
      if (before !== undefined) {
        expect(write.client).toBe(before.client);
        expect(write.sentAtMs).toBeGreaterThanOrEqual(before.atMs);
      }
      last.set(write.key, write);
    }
  });

  it("records each key of a transaction with the shared outcome", async () => {
    const { clock, world, workload, entries } = await setUp();
    await clock.advance(3000);
    await workload.stop();

    const parts = writesOf(entries).filter((write) => write.transaction !== null);
    const transactions = [...Map.groupBy(parts, (write) => write.transaction).values()];
    expect(transactions.filter((writes) => writes.length > 1).length).toBeGreaterThan(10);
    expect(transactions.filter((writes) => writes.length === 1).length).toBeGreaterThan(3);

    for (const [first, ...others] of transactions) {
      expect(first?.transaction).toBe(first?.id);
      expect(first?.outcome).toBe("acknowledged");
      for (const other of others) expect({ ...first, ...differing(other) }).toEqual(other);
    }

    const puts = parts.filter((part) => part.op === "put");
    const stillThere = puts.filter(
      (put) => world.store.member("n1").data.get(put.key)?.revision === Number(put.revision),
    );

    expect(stillThere.length).toBeGreaterThan(10);
  });

  it("records a failed condition as a refused write and a read", async () => {
    const { clock, world, workload, entries } = await setUp();
    await clock.advance(1000);

    // Somebody else changes every key, so that no client knows the revisions any more.
    const keys = [...world.store.member("n1").data.keys()].filter((key) => key.startsWith("drillbook/key/"));
    for (const key of keys) world.store.commit(key, "another's");
    await clock.advance(3000);
    await workload.stop();

    const operations = entries.filter((entry): entry is OperationEntry => entry.kind === "operation");
    const failed = operations.filter((operation) => operation.reason === "compare-failed");
    expect(failed.length).toBeGreaterThan(0);

    for (const operation of failed) {
      expect(operation).toMatchObject({ op: "put", outcome: "refused", revision: null, transaction: operation.id });
      const found = operations.filter((other) => other.op === "get" && other.transaction === operation.id);
      expect(found).toMatchObject([
        {
          key: operation.key,
          outcome: "acknowledged",
          valueHash: hashValue("another's"),
          sentAtMs: operation.sentAtMs,
        },
      ]);
    }

    expect(new Set(operations.map((operation) => operation.id)).size).toBe(operations.length);
    expect(entries.at(-1)).toMatchObject({ kind: "workload-stopped", sent: operations.length });
  });

  it("reads both its own keys and those written through other members", async () => {
    const { clock, workload, entries } = await setUp();
    await clock.advance(5000);
    await workload.stop();

    const operations = entries.filter((entry): entry is OperationEntry => entry.kind === "operation");
    const writers = new Map(
      operations.flatMap((operation) => (operation.op === "get" ? [] : [[operation.key, operation]])),
    );
    const reads = operations.filter((operation) => operation.op === "get");
    const foreign = reads.filter((operation) => writers.get(operation.key)?.node !== operation.node);

    expect(foreign.length).toBeGreaterThan(reads.length / 3);
    expect(foreign.length).toBeLessThan(reads.length);
  });

  it("stops only once when stop is called twice", async () => {
    const { clock, workload, entries } = await setUp();
    await clock.advance(100);
    await Promise.all([workload.stop(), workload.stop()]);
    await workload[Symbol.asyncDispose]();
    expect(entries.filter((entry) => entry.kind === "workload-stopped")).toHaveLength(1);
  });

  it("rethrows an operation's error on stop", async () => {
    const { clock, world, workload, entries } = await setUp();
    world.store.commitAt = () => {
      throw new Error("planted: a client that throws");
    };
    await clock.advance(100);

    await expect(workload.stop()).rejects.toThrow("planted: a client that throws");
    await workload[Symbol.asyncDispose]();
    expect(entries.filter((entry) => entry.kind === "workload-stopped")).toEqual([]);
  });

  it.each(["is never answered", "has a client that is never closed"])(
    "rejects on stop if an operation %s",
    async (what) => {
      const never = new Promise<never>(() => undefined);
      const { clock, workload, entries } = await setUp((client) =>
        what === "is never answered"
          ? { ...client, put: async () => never }
          : { ...client, [Symbol.asyncDispose]: async () => never },
      );
      await clock.advance(100);

      const expectedError = what === "is never answered" ? "were still under way 6.00 s after" : "could not be closed";
      const error = workload.stop().then(() => "no error", String);
      expect(await runToCompletion(clock, error)).toContain(expectedError);

      await workload[Symbol.asyncDispose]();
      expect(entries.filter((entry) => entry.kind === "workload-stopped")).toEqual([]);
    },
  );
});
