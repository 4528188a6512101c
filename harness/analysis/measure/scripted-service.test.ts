/**
 * Tests the measured recovery interval against a scripted service with outages of known length, using the real probes
 * and a fake clock. Whatever the probe period, latencies, timeouts and stalls, the interval must contain the moment at
 * which the service recovered for good.
 */
import fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { HEADER, sortedByTime } from "../../../fixtures/builders/ledgers/build.ts";
import { seededRandom } from "../../core/index.ts";
import { manualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import {
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  unreachableStatus,
} from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { startProbes } from "../../sandbox/store/index.ts";
import { measureRecovery } from "./index.ts";

/** One generated case. Times are in periods of the service probe. */
const script = fc.record({
  // Above 1 s, the event loop's monitor, which samples every 10 ms, would be most of the work.
  periodMs: fc.oneof(fc.integer({ min: 10, max: 100 }), fc.integer({ min: 10, max: 1000 })),
  timeoutPeriods: fc.double({ min: 0.5, max: 6, noNaN: true }),
  /** When the outage begins after the first probe, and how long it lasts. */
  phasePeriods: fc.double({ min: 2, max: 5, noNaN: true }),
  outagePeriods: fc.double({ min: 0, max: 25, noNaN: true }),
  /** A second outage within the hold. It lasts at least one period, so that a probe sees it. */
  relapse: fc.option(
    fc.record({
      afterPeriods: fc.double({ min: 1, max: 8, noNaN: true }),
      forPeriods: fc.double({ min: 1.05, max: 5, noNaN: true }),
    }),
  ),
  /** The share of the time-out that an answer takes at most. */
  latencyShare: fc.double({ min: 0, max: 0.95, noNaN: true }),
  /** How many of a thousand writes are lost though the service is up. */
  lostPerMille: fc.constantFrom(0, 0, 5, 20),
  hangs: fc.boolean(),
  seed: fc.nat(),
});
type Script = typeof script extends fc.Arbitrary<infer T> ? T : never;

interface Seen {
  readonly trueMs: number;
  readonly low: number | null;
  readonly high: number | null;
}

async function play(scenario: Script): Promise<Seen> {
  const { periodMs } = scenario;
  const timeoutMs = scenario.timeoutPeriods * periodMs;
  const clock = manualClock();
  const random = seededRandom(scenario.seed);
  const downFromMs = scenario.phasePeriods * periodMs;
  const backAtMs = downFromMs + scenario.outagePeriods * periodMs;
  const outages = [[downFromMs, backAtMs] as const];
  if (scenario.relapse !== null) {
    const fromMs = backAtMs + scenario.relapse.afterPeriods * periodMs;
    outages.push([fromMs, fromMs + scenario.relapse.forPeriods * periodMs]);
  }
  /** The last time at which the service failed. */
  let trueMs = outages.at(-1)?.[1] ?? 0;
  const isUp = (ms: number): boolean => !outages.some(([fromMs, toMs]) => ms >= fromMs && ms < toMs);
  const lossesEndMs = trueMs + 10 * periodMs;
  const readBackAtMs = lossesEndMs + 30 * periodMs + 4 * timeoutMs;
  const put = async (): Promise<typeof ACKNOWLEDGED> => {
    const arrivesMs = clock.nowMs();
    const isLost = isUp(arrivesMs) && arrivesMs < lossesEndMs && random.next() * 1000 < scenario.lostPerMille;

    // A lost write is an outage of its own, as long as that write: the service answers for good only after it.
    if (isLost) trueMs = Math.max(trueMs, arrivesMs);
    if (isUp(arrivesMs) && !isLost) {
      const takesMs = random.next() * scenario.latencyShare * timeoutMs;
      await clock.sleep(takesMs);
      return ACKNOWLEDGED;
    }

    const refused = !isLost && !scenario.hangs;
    await clock.sleep(refused ? 1 : timeoutMs);
    return {
      outcome: refused ? "refused" : "unknown",
      revision: null,
      value: null,
      reason: refused ? "connection-refused" : "deadline",
    };
  };

  const grid = { periodMs, timeoutMs };
  const spec = {
    ...HEADER.spec,
    steadyState: { voters: 1 },
    holdForMs: 12 * periodMs,
    serviceProbe: grid,
    clusterProbe: { periodMs: 3 * periodMs, timeoutMs },
  };

  const entries: LedgerEntry[] = NODES.map((node) => ({
    kind: "node",
    initialRole: "member" as const,
    atMs: 0,
    node,
    address: node,
    clientUrl: "",
    peerUrl: "",
  }));

  const run = { runId: "r", clock, random, signal: new AbortController().signal, workDir: "", evidenceDir: "" };
  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => undefined };
  const cluster = fakeCluster({
    nodes: NODES,
    put,
    status: async (node) => (isUp(clock.nowMs()) ? wholeView(node) : unreachableStatus(node)),
  });
  const probes = startProbes({ cluster, spec, run, recorder });
  await clock.advance(downFromMs);
  recorder.record({
    kind: "fault",
    atMs: downFromMs,
    event: "injecting",
    fault: "",
    targets: [],
    rationale: "",
    blastRadius: [],
  });
  await clock.advance(readBackAtMs - downFromMs);
  recorder.record({ kind: "phase", atMs: readBackAtMs, phase: "read-back" });
  const disposed = probes[Symbol.asyncDispose]();
  await clock.advance(timeoutMs + 1);
  await disposed;
  const { low, high } = measureRecovery({
    header: { ...HEADER, spec },
    entries: sortedByTime(entries),
  }).recoveryTimeMs;
  return { trueMs: trueMs - downFromMs, low, high };
}

const NODES = ["n1"];

/** A healthy member that lists itself. */
function wholeView(node: string): ReturnType<typeof healthyStatus> {
  const status = healthyStatus(node);
  const member = { memberId: status.memberId ?? "", name: node, peerUrls: [], clientUrls: [], isLearner: false };
  return { ...status, members: [member], stateHash: { revision: "7", compactRevision: "0", hash: "h" } };
}

let cases = 0;
let held = 0;
let censored = 0;
afterAll(() =>
  process.stdout.write(`scripted service: ${cases} cases, ${held} intervals hold the truth, ${censored} censored\n`),
);

test(
  "measures an interval that contains the true recovery time, or has no upper bound",
  { timeout: 120_000 },
  async () => {
    await fc.assert(
      fc.asyncProperty(script, async (scenario) => {
        const { high, low, trueMs } = await play(scenario);
        cases++;
        expect(low).toBeLessThanOrEqual(trueMs + 0.001);
        if (high === null) {
          censored++;
        } else {
          expect(high).toBeGreaterThanOrEqual(trueMs - 0.001);
          held++;

          // The interval must also be narrow: one cluster probe, one service probe and one reply.
          expect(high - (low ?? 0)).toBeLessThanOrEqual((4 + scenario.timeoutPeriods) * scenario.periodMs + 1);
        }
      }),
      { numRuns: 150 },
    );
  },
);
