import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { entriesOf, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { peerUrl } from "../../../fixtures/builders/ledgers/header.ts";
import { HARNESS_STALLED, type ClusterProbeEntry, type LedgerEntry, type MemberStatus } from "../../ledger/index.ts";
import { steadyTracker, type SteadySpec, type SteadyTracker } from "./steady.ts";

const NODES = ["n1", "n2", "n3"];
const SPEC: SteadySpec = {
  store: { unsupported: {} },
  steadyState: { voters: 3 },
  holdForMs: 1000,
  serviceProbe: { periodMs: 100, timeoutMs: 300 },
  clusterProbe: { periodMs: 250, timeoutMs: 400 },
};
const GOOD = entriesOf(healthyLedger(), "cluster-probe")[0] as ClusterProbeEntry;

const service = (node: string, sentAtMs: number, ok = true, tookMs = 2): LedgerEntry => ({
  kind: "service-probe",
  atMs: sentAtMs + tookMs,
  node,
  sentAtMs,
  ok,
  reason: ok ? null : "deadline",
});
const cluster = (sentAtMs: number, change: Partial<ClusterProbeEntry> = {}): LedgerEntry => ({
  ...GOOD,
  atMs: sentAtMs + 5,
  sentAtMs,
  ...change,
});

/** The scheduled probes in [fromMs, toMs), in the order of their replies. */
function grid(fromMs: number, toMs: number, ok: (node: string, atMs: number) => boolean = () => true): LedgerEntry[] {
  const entries: LedgerEntry[] = [];
  for (let at = fromMs; at < toMs; at += 100) for (const node of NODES) entries.push(service(node, at, ok(node, at)));
  for (let at = fromMs; at < toMs; at += 250) entries.push(cluster(at));
  return entries.sort((a, b) => a.atMs - b.atMs);
}

function inOrder(probes: readonly LedgerEntry[]): LedgerEntry[] {
  return probes.map((probe) => ({ ...probe, isInOrder: true }));
}

function feed(tracker: SteadyTracker, entries: readonly LedgerEntry[]): SteadyTracker {
  for (const entry of entries) tracker.observe(entry);
  return tracker;
}

const NODE_INFOS = NODES.map((node) => ({ node, peerUrl: peerUrl(node), initialRole: "member" as const }));
const tracker = (notBeforeMs = 0): SteadyTracker => steadyTracker(SPEC, NODE_INFOS, { notBeforeMs });

describe("the hold", () => {
  test("is not steady without probes, and names those that are missing", () => {
    const status = tracker().status();
    expect(status).toMatchObject({ steady: false, since: null, isSteadyLongEnough: false, sawFailedProbe: false });
    expect(status.problems).toHaveLength(4);
  });

  test.for(["lifting", "lifted"] as const)("begins again when the fault is %s", (event) => {
    const [fault = expect.unreachable()] = entriesOf(healthyLedger(), "fault");
    const steadiness = feed(tracker(), [...grid(0, 2000), { ...fault, event, atMs: 2000 }, ...grid(2000, 2500)]);

    expect(steadiness.status()).toMatchObject({ isSteadyLongEnough: false, since: { lowMs: 2000, highMs: 2005 } });
  });

  test("is not steady without any known node", () => {
    const nobody = steadyTracker({ ...SPEC, steadyState: { voters: 0 } }, [], { notBeforeMs: 0 });
    const status = feed(nobody, [cluster(0, { statuses: [] })]).status();

    expect(status).toMatchObject({ steady: false, isSteadyLongEnough: false, problems: ["no node is known"] });
  });

  test.for([
    { incompleteCount: 1, steady: true },
    { incompleteCount: 2, steady: false },
  ])("decides whether $incompleteCount incomplete probes in a row are tolerated", ({ incompleteCount, steady }) => {
    const statuses = GOOD.statuses.map((status) => ({ ...status, alarms: null }));
    const incomplete = [1000, 1010].slice(0, incompleteCount).map((sentAtMs) => cluster(sentAtMs, { statuses }));
    const tolerant = steadyTracker(SPEC, NODE_INFOS, { notBeforeMs: 0, toleratesIncompleteProbe: true });

    expect(feed(tolerant, [...grid(0, 1000), ...incomplete]).status().steady).toBe(steady);
  });

  test("does not tolerate an incomplete probe after a failed one", () => {
    const failed = cluster(1000, { statuses: GOOD.statuses.map((status) => ({ ...status, alarms: ["NOSPACE"] })) });
    const incomplete = cluster(1010, { statuses: GOOD.statuses.map((status) => ({ ...status, alarms: null })) });
    const tolerant = steadyTracker(SPEC, NODE_INFOS, { notBeforeMs: 0, toleratesIncompleteProbe: true });

    expect(feed(tolerant, [...grid(0, 1000), failed, incomplete]).status().steady).toBe(false);
  });

  test("does not tolerate an incomplete first probe", () => {
    const incomplete = cluster(0, { statuses: GOOD.statuses.map((status) => ({ ...status, alarms: null })) });
    const tolerant = steadyTracker(SPEC, NODE_INFOS, { notBeforeMs: 0, toleratesIncompleteProbe: true });

    expect(feed(tolerant, [...NODES.map((node) => service(node, 0)), incomplete]).status().steady).toBe(false);
  });

  test("reports the one member whose writes still fail", () => {
    const isServed = (node: string, atMs: number): boolean => node === "n1" || (node === "n2" && atMs !== 1900);
    const steadiness = feed(tracker(), grid(0, 2500, isServed));

    expect(steadiness.status().sawFailedProbe).toBe(true);
    expect(steadiness.endProblems(2500)).toMatchObject({
      ongoing: ["a write through n3 was not acknowledged: deadline"],
      nodesWithoutWrites: ["n3"],
    });
  });

  test("completes only after every probe sent within it has returned", () => {
    const entries = grid(0, 3000);
    const steadiness = tracker();
    const completed = entries.find((entry) => {
      steadiness.observe(entry);
      return steadiness.status().isSteadyLongEnough;
    });

    // High is 5 ms (the first cluster probe); 1000 ms of hold; 400 ms until a cluster probe sent then must be over.
    expect(steadiness.status().since).toEqual({ lowMs: 0, highMs: 5 });
    expect(completed?.atMs).toBe(1505);
  });

  test("completes without waiting for a timeout if the probes finish in order", () => {
    const steadiness = tracker();
    const completed = inOrder(grid(0, 3000)).find((entry) => feed(steadiness, [entry]).status().isSteadyLongEnough);

    // The hold ends at 1005 ms, and the next cluster probe is sent at 1250 ms.
    expect(completed?.atMs).toBe(1255);
  });

  test("does not complete while a write that was sent within it is unanswered", () => {
    const overtakesWrite = (entry: LedgerEntry): boolean =>
      entry.kind === "service-probe" && entry.node === "n2" && entry.sentAtMs > 990;
    const entries = grid(0, 1260).map((entry) => ({ ...entry, isInOrder: !overtakesWrite(entry) }));

    expect(feed(tracker(), entries).status().problems).toEqual([
      "writes through n2: healthy, but not for long enough yet",
    ]);
  });

  test("begins again after a gap at its end if the probes finish in order", () => {
    const spec = { ...SPEC, serviceProbe: { periodMs: 100, timeoutMs: 1000 } };
    const isInGap = ({ atMs, kind }: LedgerEntry): boolean => kind === "service-probe" && atMs > 700 && atMs < 1100;
    const entries = inOrder(grid(0, 1260)).filter((entry) => !isInGap(entry));
    const steadiness = feed(steadyTracker(spec, NODE_INFOS, { notBeforeMs: 0 }), entries);

    expect(steadiness.hold()).toMatchObject({ sinceMs: 1102, isComplete: false });
  });

  test.each(NODES)("restarts and counts an outage after one failed write through %s", (bad) => {
    const steadiness = feed(
      tracker(),
      grid(0, 3000, (node, at) => !(node === bad && at === 2000)),
    );
    expect(steadiness.status()).toMatchObject({
      steady: true,
      isSteadyLongEnough: false,
      laterOutages: 1,
      since: { lowMs: 2000, highMs: 2102 },
    });
    feed(steadiness, grid(3000, 4000));

    expect(steadiness.status()).toMatchObject({ isSteadyLongEnough: true, laterOutages: 1 });
  });

  test("breaks with a reason when a cluster probe fails", () => {
    const steadiness = feed(tracker(), grid(0, 2000));
    steadiness.observe(cluster(2000, { statuses: GOOD.statuses.slice(1) }));
    expect(steadiness.status()).toMatchObject({
      steady: false,
      isSteadyLongEnough: false,
      laterOutages: 1,
      problems: ["n1 does not answer"],
    });
  });

  test("breaks when a probe sent within it fails late", () => {
    const without = grid(0, 1600).filter(
      (probe) => !(probe.kind === "service-probe" && probe.node === "n1" && probe.sentAtMs === 1000),
    );
    const steadiness = feed(
      tracker(),
      without.filter((entry) => entry.atMs < 1299),
    );
    expect(steadiness.status().isSteadyLongEnough).toBe(false);
    steadiness.observe(service("n1", 1000, false, 300));
    feed(
      steadiness,
      without.filter((entry) => entry.atMs >= 1299),
    );

    expect(steadiness.status()).toMatchObject({ steady: true, isSteadyLongEnough: false, laterOutages: 1 });
  });

  test("ignores a late failure of a probe sent before it", () => {
    const steadiness = tracker();
    feed(steadiness, [service("n1", 100), service("n2", 100), service("n3", 100), cluster(100)]);
    steadiness.observe(service("n1", 0, false, 300));
    expect(steadiness.status()).toMatchObject({ steady: true, laterOutages: 0, since: { lowMs: 0, highMs: 105 } });
  });

  test("is not steady when a node's probes stop", () => {
    const silent = grid(0, 3000).filter(
      (probe) => !(probe.kind === "service-probe" && probe.node === "n2" && probe.sentAtMs >= 500),
    );
    const status = feed(tracker(), silent).status();
    expect(status).toMatchObject({ steady: false, isSteadyLongEnough: false, sawFailedProbe: false });
    expect(status.problems).toEqual(["writes through n2: no probe result for too long"]);
  });

  test("restarts after a gap in a node's probes", () => {
    const gap = grid(0, 3000).filter(
      (probe) =>
        !(probe.kind === "service-probe" && probe.node === "n2" && probe.sentAtMs > 500 && probe.sentAtMs < 1200),
    );
    expect(feed(tracker(), gap).status().since).toEqual({ lowMs: 0, highMs: 1202 });
  });

  test("neither breaks nor advances on a probe during a harness stall", () => {
    const stalled = (entry: LedgerEntry): LedgerEntry => {
      if (entry.kind === "service-probe" && entry.node === "n2" && entry.sentAtMs >= 500 && entry.sentAtMs < 700) {
        return { ...entry, ok: null, reason: HARNESS_STALLED };
      }

      const status = GOOD.statuses[0];
      if (entry.kind === "cluster-probe" && entry.sentAtMs === 500 && status !== undefined) {
        return {
          ...entry,
          statuses: [{ ...status, answered: false, reason: HARNESS_STALLED }, ...GOOD.statuses.slice(1)],
        };
      }

      return entry;
    };
    expect(feed(tracker(), grid(0, 3000).map(stalled)).status()).toMatchObject({
      steady: true,
      isSteadyLongEnough: true,
      laterOutages: 0,
      since: { lowMs: 0, highMs: 5 },
    });

    const allStalled = grid(0, 3000).map((entry): LedgerEntry =>
      entry.kind === "service-probe" ? { ...entry, ok: null, reason: HARNESS_STALLED } : entry,
    );
    expect(feed(tracker(), allStalled).status()).toMatchObject({
      steady: false,
      isSteadyLongEnough: false,
      sawFailedProbe: false,
    });
  });

  const withStatusAt = (sentAtMs: number, change: Partial<MemberStatus>, from: readonly LedgerEntry[]): LedgerEntry[] =>
    from.map((entry) =>
      entry.kind === "cluster-probe" && entry.sentAtMs === sentAtMs
        ? {
            ...entry,
            statuses: entry.statuses.map((status) => (status.node === "n2" ? { ...status, ...change } : status)),
          }
        : entry,
    );

  test.each(["alarms", "members", "clusterId", "memberId"] as const)(
    "restarts without a failure when a member omits its %s",
    (field) => {
      const steadiness = feed(tracker(), withStatusAt(2000, { [field]: null }, grid(0, 2250)));
      expect(steadiness.status()).toMatchObject({
        steady: false,
        sawFailedProbe: false,
        laterOutages: 0,
        lastErrors: [],
      });
      expect(steadiness.status().problems.join()).toMatch(/n2 does not report its/);
      expect(steadiness.endProblems(2300)).toEqual({ ongoing: [], late: [], nodesWithoutWrites: [] });
      feed(steadiness, grid(2250, 3000));
      expect(steadiness.status()).toMatchObject({
        steady: true,
        isSteadyLongEnough: false,
        since: { lowMs: 0, highMs: 2255 },
      });

      // A probe that was sent earlier and answered later does not count.
      steadiness.observe(cluster(1900));
      expect(steadiness.status().since).toEqual({ lowMs: 0, highMs: 2255 });
    },
  );

  test("stops reporting a failure as ongoing after an incomplete cluster probe", () => {
    const steadiness = feed(
      tracker(),
      withStatusAt(1250, { alarms: ["NOSPACE"] }, withStatusAt(2000, { alarms: null }, grid(0, 2250))),
    );
    expect(steadiness.endProblems(2300)).toEqual({
      ongoing: [],
      late: ["n2 has alarms: NOSPACE"],
      nodesWithoutWrites: [],
    });
  });

  test("ignores an incomplete cluster probe during a harness stall", () => {
    const steadiness = feed(tracker(), withStatusAt(2000, { alarms: null, reason: HARNESS_STALLED }, grid(0, 3000)));
    expect(steadiness.status()).toMatchObject({
      steady: true,
      isSteadyLongEnough: true,
      since: { lowMs: 0, highMs: 5 },
    });
  });

  test("completes only after a cluster probe with comparable hashes", () => {
    const statuses = GOOD.statuses.map((status) => (status.node === "n3" ? { ...status, stateHash: null } : status));
    const withoutHashes = grid(0, 3000).map((entry) =>
      entry.kind === "cluster-probe" ? { ...entry, statuses } : entry,
    );
    const steadiness = feed(tracker(), withoutHashes);
    expect(steadiness.status()).toMatchObject({
      steady: true,
      isSteadyLongEnough: false,
      problems: [expect.stringMatching(/hashes/)],
    });
    feed(steadiness, [cluster(3000)]);

    expect(steadiness.status().isSteadyLongEnough).toBe(true);
  });
});

describe("the start of tracking", () => {
  test("ignores probes sent before notBeforeMs", () => {
    const steadiness = feed(
      tracker(5000),
      grid(0, 5000, (node) => node !== "n1"),
    );
    expect(steadiness.status()).toMatchObject({ steady: false, sawFailedProbe: false, earliestSteadyAtMs: 5000 });
    expect(feed(steadiness, grid(5000, 5300)).status().since).toEqual({ lowMs: 5000, highMs: 5005 });
  });

  test("does not move back to the end of an earlier fault", () => {
    const [fault = expect.unreachable()] = entriesOf(healthyLedger(), "fault");
    const steadiness = feed(tracker(2000), [{ ...fault, event: "lifted", atMs: 0 }, ...grid(0, 2500)]);

    expect(steadiness.status()).toMatchObject({ isSteadyLongEnough: false, since: { lowMs: 2000, highMs: 2005 } });
  });

  test.for([
    { awaitsEarlierProbes: true, ok: true, highMs: 1200 },
    { awaitsEarlierProbes: true, ok: false, highMs: 1005 },
    { awaitsEarlierProbes: false, ok: true, highMs: 1005 },
  ])(
    "is steady from $highMs ms after a late answer to an earlier probe (ok: $ok, awaited: $awaitsEarlierProbes)",
    ({ awaitsEarlierProbes, highMs, ok }) => {
      const steadiness = steadyTracker(SPEC, NODE_INFOS, { notBeforeMs: 1000, awaitsEarlierProbes });

      expect(feed(steadiness, [...grid(1000, 1200), service("n1", 950, ok, 250)]).status().since?.highMs).toBe(highMs);
    },
  );

  test("ignores unknown nodes, and is never steady without nodes", () => {
    expect(feed(tracker(), [...grid(0, 3000), service("n9", 2950, false)]).status().isSteadyLongEnough).toBe(true);
    const nobody = steadyTracker({ ...SPEC, steadyState: { voters: 0 } }, [], { notBeforeMs: 0 });
    expect(feed(nobody, grid(0, 3000)).status()).toMatchObject({ steady: false, isSteadyLongEnough: false });
  });
});

test("brackets the time from which every member served, for any outage", () => {
  const node = fc.record({
    backAtMs: fc.integer({ min: 0, max: 4000 }),
    tookMs: fc.integer({ min: 0, max: 299 }),
    phaseMs: fc.integer({ min: 0, max: 99 }),
  });
  fc.assert(
    fc.property(
      fc.array(node, { minLength: 3, maxLength: 3 }),
      fc.integer({ min: 0, max: 2000 }),
      (outages, notBeforeMs) => {
        const entries: LedgerEntry[] = [];
        for (const [index, { backAtMs, tookMs, phaseMs }] of outages.entries()) {
          // A write is served at some instant between sending and answering; here at the last one.
          for (let at = phaseMs; at < 7000; at += 100) {
            const ok = at + tookMs >= backAtMs;
            entries.push(service(`n${index + 1}`, at, ok, ok ? tookMs : 300));
          }
        }

        for (let at = 0; at < 7000; at += 250) entries.push(cluster(at));
        entries.sort((a, b) => a.atMs - b.atMs);
        const { since, isSteadyLongEnough } = feed(tracker(notBeforeMs), entries).status();
        const trueMs = Math.max(notBeforeMs, ...outages.map((outage) => outage.backAtMs));
        expect(isSteadyLongEnough).toBe(true);
        expect(since?.lowMs).toBeLessThanOrEqual(trueMs);
        expect(since?.highMs).toBeGreaterThanOrEqual(trueMs);

        // The interval is no wider than one period of the cluster probe and one reply.
        expect((since?.highMs ?? 0) - (since?.lowMs ?? 0)).toBeLessThanOrEqual(250 + 300 + 100 + 5);
      },
    ),
  );
});
