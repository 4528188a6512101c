import { describe, expect, test } from "vitest";
import { seededRandom, type RunContext } from "../../core/index.ts";
import { runToCompletion, manualClock, type ManualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry, Recorder } from "../../ledger/index.ts";
import {
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  unreachableStatus,
} from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { startProbes } from "./probes.ts";

const spec = {
  store: { unsupported: {} },
  serviceProbe: { periodMs: 50, timeoutMs: 200 },
  clusterProbe: { periodMs: 100, timeoutMs: 300 },
};
const NODES = ["n1", "n2", "n3"];

interface Setup {
  readonly clock: ManualClock;
  readonly run: RunContext;
  readonly entries: LedgerEntry[];
  readonly recorder: Recorder;
  readonly abort: AbortController;
}

function setUp(): Setup {
  const clock = manualClock();
  const entries: LedgerEntry[] = [];
  const abort = new AbortController();
  const run = { runId: "r", clock, random: seededRandom(1), signal: abort.signal, workDir: "", evidenceDir: "" };

  return {
    clock,
    run,
    entries,
    abort,
    recorder: { record: (entry) => void entries.push(entry), flush: () => undefined },
  };
}

const serviceProbes = (entries: readonly LedgerEntry[], node: string) =>
  entries.filter((entry) => entry.kind === "service-probe").filter((entry) => entry.node === node);

describe("probes", () => {
  test("keep their rate while a member's writes and status calls hang", async () => {
    const { clock, run, entries, recorder } = setUp();
    const hang = async (ms: number): Promise<void> => clock.sleep(ms);
    const cluster = fakeCluster({
      nodes: NODES,
      put: async (node) => {
        if (node !== "n2") return ACKNOWLEDGED;
        await hang(200);
        return { outcome: "unknown", revision: null, value: null, reason: "deadline" };
      },
      status: async (node) => {
        if (node !== "n2") return healthyStatus(node);
        await hang(300);
        return unreachableStatus(node);
      },
    });
    const probes = startProbes({ cluster, spec, run, recorder });
    await clock.advance(1000);
    const disposed = probes[Symbol.asyncDispose]();
    await clock.advance(300);
    await disposed;

    const everyTick = Array.from({ length: 21 }, (_, turn) => turn * 50);
    expect(serviceProbes(entries, "n1").map((probe) => probe.sentAtMs)).toEqual(everyTick);
    expect(serviceProbes(entries, "n2").map((probe) => probe.sentAtMs)).toEqual(everyTick);
    expect(serviceProbes(entries, "n2").every((probe) => !probe.ok && probe.atMs === probe.sentAtMs + 200)).toBe(true);
    const clusterProbes = entries.filter((entry) => entry.kind === "cluster-probe");
    expect(clusterProbes.map((probe) => [probe.sentAtMs, probe.atMs])).toEqual(
      Array.from({ length: 11 }, (_, turn) => [turn * 100, turn * 100 + 300]),
    );
  });

  test("are not marked as in order while an earlier probe through the same member is unanswered", async () => {
    const { clock, run, entries, recorder } = setUp();
    const cluster = fakeCluster({
      nodes: NODES,
      put: async (node) => {
        if (node === "n2" && clock.nowMs() === 50) await clock.sleep(120);
        return ACKNOWLEDGED;
      },
      status: async (node) => healthyStatus(node),
    });

    await using _probes = startProbes({ cluster, spec, run, recorder });
    await clock.advance(300);

    const outOfOrder = entries.filter((entry) => entry.kind === "service-probe" && entry.isInOrder !== true);
    expect(outOfOrder).toMatchObject([
      { node: "n2", sentAtMs: 100 },
      { node: "n2", sentAtMs: 150 },
    ]);
  });

  test("request the hash at the lowest revision of the previous probe", async () => {
    const { clock, run, recorder } = setUp();
    const requestedRevisions: (string | undefined)[] = [];
    const cluster = fakeCluster({
      nodes: NODES,
      put: async () => ACKNOWLEDGED,
      status: async (node, hashAtRevision) => {
        if (node === "n1") requestedRevisions.push(hashAtRevision);
        if (node === "n3") return unreachableStatus(node);
        return healthyStatus(node, node === "n1" ? "10" : "9");
      },
    });

    await using _probes = startProbes({ cluster, spec, run, recorder });
    await clock.advance(200);
    expect(requestedRevisions).toEqual([undefined, "9", "9"]);
  });

  test("end by themselves when the run ends, and close their clients when disposed", async () => {
    const { clock, run, entries, recorder, abort } = setUp();
    const closed: string[] = [];
    const cluster = fakeCluster({
      nodes: NODES,
      put: async () => ACKNOWLEDGED,
      status: async (node) => healthyStatus(node),
      onClientClosed: (node) => void closed.push(node),
    });
    const probes = startProbes({ cluster, spec, run, recorder });
    await clock.advance(100);
    abort.abort();
    await clock.advance(1000);

    expect(Math.max(...serviceProbes(entries, "n1").map((probe) => probe.sentAtMs))).toBe(100);
    await probes[Symbol.asyncDispose]();
    expect(closed).toEqual(NODES);
  });

  test("rethrow a ledger error on disposal, and still close their clients", async () => {
    const { clock, run } = setUp();
    const closed: string[] = [];
    const cluster = fakeCluster({
      nodes: NODES,
      put: async () => ACKNOWLEDGED,
      status: async (node) => healthyStatus(node),
      onClientClosed: (node) => void closed.push(node),
    });
    const full: Recorder = {
      record: () => {
        throw new Error("disk full");
      },
      flush: () => undefined,
    };
    const probes = startProbes({ cluster, spec, run, recorder: full });
    await clock.advance(100);

    await expect(probes[Symbol.asyncDispose]()).rejects.toThrow("disk full");
    expect(closed).toEqual(NODES);
  });

  test.each(["put", "status"] as const)("reject on disposal when a %s call never returns", async (hanging) => {
    const { clock, run, recorder } = setUp();
    const never = new Promise<never>(() => undefined);
    const closed: string[] = [];
    const cluster = fakeCluster({
      nodes: NODES,
      put: async (node) => (hanging === "put" && node === "n2" ? never : ACKNOWLEDGED),
      status: async (node) => (hanging === "status" && node === "n2" ? never : healthyStatus(node)),
      onClientClosed: (node) => void closed.push(node),
    });
    const probes = startProbes({ cluster, spec, run, recorder });
    await clock.advance(100);

    const expectedError = { put: "3 write probes through n2", status: "2 cluster probes" }[hanging];
    const ended = Promise.resolve(probes[Symbol.asyncDispose]()).then(() => "in silence", String);
    expect(await runToCompletion(clock, ended)).toContain(expectedError);
    expect(closed.toSorted()).toEqual(NODES);
  });

  test("blame the harness for failures while its event loop stalls", async () => {
    const { clock, run, entries, recorder } = setUp();
    // Delays each sample of the lag monitor.
    let lateByMs = 0;
    const late = {
      ...clock,
      sleep: async (ms: number, signal?: AbortSignal) => clock.sleep(ms === 10 ? ms + lateByMs : ms, signal),
    };

    const cluster = fakeCluster({
      nodes: ["n1"],
      put: async () => {
        await clock.sleep(200);
        return { outcome: "unknown", revision: null, value: null, reason: "deadline" };
      },
      status: async (node) => {
        await clock.sleep(300);
        return unreachableStatus(node);
      },
    });

    const probes = startProbes({ cluster, spec, run: { ...run, clock: late }, recorder });
    await clock.advance(1000);
    lateByMs = 160;
    await clock.advance(2000);
    lateByMs = 0;
    await clock.advance(1000);

    const disposed = probes[Symbol.asyncDispose]();
    await clock.advance(300);
    await disposed;

    const resultsBetween = (fromMs: number, untilMs: number): unknown[] => [
      ...new Set(
        serviceProbes(entries, "n1")
          .filter((probe) => probe.sentAtMs >= fromMs && probe.sentAtMs < untilMs)
          .map((probe) => `${probe.ok} ${probe.reason}`),
      ),
    ];

    expect(resultsBetween(0, 700)).toEqual(["false deadline"]);
    expect(resultsBetween(1400, 2600)).toEqual(["null harness-stood-still"]);
    expect(resultsBetween(3300, 4000)).toEqual(["false deadline"]);

    const clusterProbes = entries.filter((entry) => entry.kind === "cluster-probe");
    const reasons = (fromMs: number, untilMs: number): unknown[] => [
      ...new Set(
        clusterProbes
          .filter((probe) => probe.sentAtMs >= fromMs && probe.sentAtMs < untilMs)
          .map((probe) => probe.statuses[0]?.reason),
      ),
    ];

    expect(reasons(0, 600)).toEqual(["deadline"]);
    expect(reasons(1400, 2600)).toEqual(["harness-stood-still"]);
  });
});
