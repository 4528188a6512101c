/** Tests a store without revisions, and features that are wrongly declared unsupported. */
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  NODES,
  without,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { withStoredKeys, omitKey, withValue, type KeysTransform } from "../../../fixtures/builders/ledgers/edit.ts";
import {
  registerPlantedBugTests,
  findingOf,
  findingText,
  type PlantedBugCase,
} from "../../../fixtures/builders/ledgers/planted.ts";
import { UNSUPPORTED, ledgerWithoutRevisions } from "../../../fixtures/builders/ledgers/without-revisions.ts";
import { MUTANTS } from "../../../fixtures/suites/mutants/index.ts";
import type { Mutant } from "../../../fixtures/suites/mutants/mutant.ts";
import type { CheckId, StoredKey, Ledger, LedgerEntry, OperationEntry, StoreFeature } from "../../ledger/index.ts";
import { evidenceOf } from "./evidence.ts";
import { CHECKS, judge } from "./index.ts";

const baseline = ledgerWithoutRevisions();
const operations = entriesOf(baseline, "operation");
const puts = operations.filter((operation) => operation.op === "put" && operation.outcome === "acknowledged");
const isLast = (put: OperationEntry): boolean =>
  !operations.some((operation) => operation.key === put.key && operation.op !== "get" && operation.id > put.id);
const early = puts.find((put) => put.atMs < AT.injecting && isLast(put)) as OperationEntry;
const late = puts.find((put) => put.sentAtMs > AT.runbookEnded && isLast(put)) as OperationEntry;
const replaced = puts.find((put) => puts.some((other) => other.key === put.key && other.id > put.id)) as OperationEntry;

const withoutRevisions =
  (change: KeysTransform): KeysTransform =>
  (stored) =>
    change(stored).map((entry) => ({ ...entry, revision: null, version: null }));
const everywhere = (change: KeysTransform): Ledger =>
  NODES.reduce(
    (ledger, node) =>
      withStoredKeys(
        withStoredKeys(ledger, node, withoutRevisions(change)),
        node,
        withoutRevisions(change),
        "after-restart",
      ),
    baseline,
  );

const NOT_JUDGED: readonly CheckId[] = [
  "no-duplicate-writes",
  "transactions-atomic",
  "cluster-id-as-promised",
  "no-alarm",
  "quota-as-promised",
  "revision-monotonic",
  "watches-complete",
];

describe("a healthy store without revisions", () => {
  const result = judge(baseline);

  test("passes, and skips the unsupported checks with a reason", () => {
    expect(result.findings.filter(({ outcome }) => outcome !== "passed" && outcome !== "skipped")).toEqual([]);
    expect([result.outcome, result.notes]).toEqual(["passed", []]);

    const left = result.findings.filter(({ outcome }) => outcome === "skipped");
    expect(left.map(({ checkId }) => checkId)).toEqual(expect.arrayContaining([...NOT_JUDGED]));
    expect(left).toEqual(result.findings.filter(({ checkId }) => (CHECKS[checkId].needs ?? "") in UNSUPPORTED));

    for (const { summary } of left) {
      expect(summary).toMatch(/^Not evaluated, because the store does not support /);
      expect(summary).toMatch(/does not support [a-z-]+: (it|its|no) /);
    }

    expect(result.store).toEqual({ unsupported: UNSUPPORTED });
  });

  test("has the same write totals as with revisions, apart from duplicates", () => {
    const etcd = withSpec(healthyLedger(), { recoveryPoint: baseline.header.spec.recoveryPoint });
    const { duplicated: _etcdDuplicates, ...withRevisions } = judge(etcd).measurements.writes;
    const { duplicated: _duplicates, ...byValues } = result.measurements.writes;
    expect(byValues).toEqual(withRevisions);
  });
});

const planted: readonly PlantedBugCase[] = [
  [
    "acknowledged-writes-kept",
    "a key is gone on one member",
    withStoredKeys(baseline, "n2", omitKey(early.key)),
    "failed",
    /is missing on n2 after the recovery/,
  ],
  ["loss-within-objective", "a key is gone everywhere", everywhere(omitKey(late.key)), "failed", /have survived/],
  [
    "no-stale-values",
    "a replaced value is back",
    everywhere(withValue(replaced.key, replaced.valueHash ?? "")),
    "failed",
    /holds an old value/,
  ],
  [
    "no-stale-values",
    "a member stores a value that no client wrote",
    withStoredKeys(baseline, "n3", withoutRevisions(withValue(early.key, "ff".repeat(16)))),
    "failed",
    /no client wrote/,
  ],
  [
    "no-stale-values",
    "one member holds two values of one key at once",
    withStoredKeys(
      baseline,
      "n2",
      withoutRevisions((stored) => [
        { key: early.key, valueHash: "ee".repeat(16), revision: null, version: null },
        ...stored,
      ]),
    ),
    "failed",
    [/^1 key held several values at once/, "n2 after the recovery holds several values at once"],
  ],
  [
    "members-agree",
    "one member holds another value",
    withStoredKeys(baseline, "n3", withoutRevisions(withValue(early.key, "ff".repeat(16)))),
    "failed",
    /the value [^ ]{8} on n1, the value ffffffff on n3/,
  ],
  [
    "restart-keeps-data",
    "a value changes across the restart",
    withStoredKeys(baseline, "n3", withoutRevisions(withValue(early.key, "ff".repeat(16))), "after-restart"),
    "failed",
    /the value ffffffff after it/,
  ],
  [
    "read-back-complete",
    "one member does not hold the marker",
    mapEntries(baseline, "read-back-end", (entry) =>
      entry.node === "n2" ? { ...entry, markerValueHash: null } : entry,
    ),
    "inconclusive",
    /n2 after the recovery: it lacks Drillbook's final test write/,
  ],
  [
    "read-back-complete",
    "one member holds the marker of another pass",
    mapEntries(baseline, "read-back-end", (entry) =>
      entry.node === "n2" ? { ...entry, markerValueHash: "ab" } : entry,
    ),
    "inconclusive",
    /lacks Drillbook's final test write/,
  ],
  [
    "acknowledged-writes-kept",
    "one member does not hold the marker",
    mapEntries(baseline, "read-back-end", (entry) =>
      entry.node === "n2" ? { ...entry, markerValueHash: null } : entry,
    ),
    "inconclusive",
    /lost writes cannot be ruled out/,
  ],
  [
    "read-back-complete",
    "the marker was not acknowledged",
    mapEntries(baseline, "marker", (marker) => ({ ...marker, acknowledged: false, key: null, valueHash: null })),
    "inconclusive",
    /final test write was not acknowledged/,
  ],
  [
    "read-back-complete",
    "one member was never read",
    without(
      without(baseline, "read-back", ({ node }) => node === "n1"),
      "read-back-end",
      ({ node }) => node === "n1",
    ),
    "inconclusive",
    /n1 after the recovery: its data was not read/,
  ],
  [
    "linearizable",
    "a read finds what was replaced long before",
    withStaleRead(replaced),
    "failed",
    /no order of the writes/,
  ],
  [
    "no-stale-values",
    "a read finds what was replaced long before",
    withStaleRead(replaced),
    "failed",
    /found an old value/,
  ],
  [
    "membership-as-promised",
    "a member is listed at an unknown address",
    withUnknownAddress(),
    "failed",
    /no node has that peer address/,
  ],
  ["converged", "a member has no leader to the end", leaderless(), "failed", /has no leader/],
];
registerPlantedBugTests(planted);

/** The last read before the fault found what this write had put, which was replaced long before. */
function withStaleRead({ key, valueHash }: OperationEntry): Ledger {
  const last = operations.findLast(
    (operation) => operation.op === "get" && operation.valueHash !== null && operation.atMs < AT.injecting,
  );
  return mapEntries(baseline, "operation", (operation) =>
    operation.id === last?.id ? { ...operation, key, valueHash } : operation,
  );
}

function withUnknownAddress(): Ledger {
  return mapEntries(baseline, "cluster-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) => ({
      ...status,
      members:
        status.members?.map((member, index) =>
          index === 2 && probe.atMs > AT.runbookEnded ? { ...member, peerUrls: ["https://127.0.0.9:1"] } : member,
        ) ?? null,
    })),
  }));
}

function leaderless(): Ledger {
  return mapEntries(baseline, "cluster-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) =>
      status.node === "n3" && probe.atMs > AT.runbookEnded ? { ...status, leaderId: null } : status,
    ),
  }));
}

describe("a runbook that promises to keep nothing", () => {
  const keepsNothing = withSpec(baseline, {
    recoveryPoint: { kind: "nothing", description: "it begins anew" },
    objectives: { rtoMs: 30_000, rpoMs: null },
  });
  const onAll = (change: KeysTransform): Ledger =>
    NODES.reduce(
      (ledger, node) =>
        withStoredKeys(
          withStoredKeys(ledger, node, withoutRevisions(change)),
          node,
          withoutRevisions(change),
          "after-restart",
        ),
      mapEntries(keepsNothing, "recovery-point", (entry) => ({ ...entry, revision: "0" })),
    );

  const putBefore = new Set(puts.flatMap((put) => (put.atMs < AT.runbookStarted ? (put.valueHash ?? []) : [])));

  test("may lose every earlier write", () => {
    const { findings, measurements } = judge(
      mapEntries(
        onAll((stored) => stored.filter(({ valueHash }) => !putBefore.has(valueHash))),
        "operation",
        (operation) =>
          operation.op === "get" && operation.sentAtMs > AT.runbookEnded && putBefore.has(operation.valueHash ?? "")
            ? { ...operation, valueHash: null }
            : operation,
      ),
    );

    expect(findings.find(({ checkId }) => checkId === "loss-within-objective")?.outcome).toBe("passed");
    expect(measurements.writes.lostGuaranteed?.low).toBe(0);
    expect(measurements.writes.lostAfterRecoveryPoint?.low).toBeGreaterThan(50);
  });

  test("fails when a write is lost and a later one survives", () => {
    const finding = findingOf(onAll(omitKey(early.key)), "acknowledged-writes-kept");
    expect(finding.outcome).toBe("failed");
    expect(findingText(finding)).toMatch(/does not explain: n1 holds put \d+ which/);
    expect(findingText(finding)).toMatch(/n1 holds put \d+ which was sent after the lost write was acknowledged/);
  });

  test("fails when a write after the runbook is lost", () => {
    expect(findingOf(onAll(omitKey(late.key)), "acknowledged-writes-kept").outcome).toBe("failed");
  });
});

describe("a recovery point made of the survivor's values", () => {
  const heldAtEnd = entriesOf(baseline, "read-back").flatMap((page) =>
    page.node === "n1" && page.pass === "after-convergence" ? page.items : [],
  );
  const writtenAt = new Map(puts.map((put) => [put.valueHash, put]));
  const preFaultKeys = heldAtEnd.filter(({ valueHash }) => (writtenAt.get(valueHash)?.atMs ?? Infinity) < AT.injecting);

  /** The last acknowledged puts before the fault, each of a key of its own. */
  const tail = preFaultKeys
    .toSorted((a, b) => (writtenAt.get(b.valueHash)?.sentAtMs ?? 0) - (writtenAt.get(a.valueHash)?.sentAtMs ?? 0))
    .slice(0, 3)
    .map(({ key }) => key);
  const survivorHeld = (items: readonly StoredKey[], keys = items.length): Ledger => {
    const spec = { kind: "survivor-commit", description: "what the survivor held" } as const;
    const at = entriesOf(baseline, "recovery-point")[0]?.atMs ?? 0;
    const pointed = mapEntries(baseline, "recovery-point", (entry) => ({ ...entry, values: { node: "n1", keys } }));
    return withSpec(
      withEntriesBefore(pointed, "recovery-point", { kind: "recovery-point-keys", atMs: at, node: "n1", items }),
      {
        recoveryPoint: spec,
        objectives: { rtoMs: 30_000, rpoMs: 1000 },
      },
    );
  };

  const withLostKeys = (ledger: Ledger, keys: readonly string[]): Ledger =>
    NODES.reduce(
      (edited, node) => {
        const change: KeysTransform = withoutRevisions((stored) => stored.filter(({ key }) => !keys.includes(key)));
        return withStoredKeys(withStoredKeys(edited, node, change), node, change, "after-restart");
      },
      withoutReadsOf(ledger, keys),
    );

  test("excuses the loss of writes that the survivor lacked", () => {
    const ledger = withLostKeys(survivorHeld(preFaultKeys.filter(({ key }) => !tail.includes(key))), tail);
    expect(findingOf(ledger, "acknowledged-writes-kept").outcome).toBe("passed");
    const loss = findingOf(ledger, "loss-within-objective");
    expect([loss.outcome, loss.summary]).toEqual(["passed", expect.stringContaining("3 acknowledged writes are lost")]);
  });

  test("excuses no loss of writes that the survivor had", () => {
    const loss = findingOf(withLostKeys(survivorHeld(preFaultKeys), tail), "acknowledged-writes-kept");
    expect([loss.outcome, loss.details.length > 0]).toEqual(["failed", true]);
  });

  test("excuses nothing when its keys are not all recorded", () => {
    const ledger = withLostKeys(
      survivorHeld(
        preFaultKeys.filter(({ key }) => !tail.includes(key)),
        preFaultKeys.length,
      ),
      tail,
    );

    expect(findingOf(ledger, "acknowledged-writes-kept").outcome).toBe("failed");
  });

  test("excuses no loss of a key for which the survivor had a foreign value", () => {
    const foreign = preFaultKeys.map((entry) =>
      tail.includes(entry.key) ? { ...entry, valueHash: "ff".repeat(16) } : entry,
    );
    expect(findingOf(withLostKeys(survivorHeld(foreign), tail), "acknowledged-writes-kept").outcome).toBe("failed");
  });

  test("excuses no loss when a later write survived", () => {
    const hole = [early.key];
    const ledger = withLostKeys(survivorHeld(preFaultKeys.filter(({ key }) => !hole.includes(key))), hole);
    expect(findingText(findingOf(ledger, "acknowledged-writes-kept"))).toMatch(/does not explain: n1 holds put/);
  });
});

/** No read after the runbook finds any of these keys. */
function withoutReadsOf(ledger: Ledger, keys: readonly string[]): Ledger {
  return mapEntries(ledger, "operation", (operation) =>
    operation.op === "get" && operation.sentAtMs > AT.runbookStarted && keys.includes(operation.key)
      ? { ...operation, valueHash: null }
      : operation,
  );
}

function withEntriesBefore(ledger: Ledger, kind: LedgerEntry["kind"], added: LedgerEntry): Ledger {
  return { ...ledger, entries: ledger.entries.flatMap((entry) => (entry.kind === kind ? [added, entry] : [entry])) };
}

describe("a feature that is wrongly declared unsupported", () => {
  const etcd = healthyLedger();
  const withUnsupported = (ledger: Ledger, ...features: readonly StoreFeature[]): Ledger =>
    withSpec(ledger, {
      store: { unsupported: Object.fromEntries(features.map((feature) => [feature, "it is said"])) },
    });
  const shown: readonly StoreFeature[] = [
    "revisions",
    "deletes",
    "transactions",
    "watches",
    "member-names",
    "cluster-id",
    "alarms",
    "quota",
    "state-hash",
  ];

  test.each(shown)("breaks the run and skips no check: %s", (feature) => {
    const { findings, notes, outcome } = judge(withUnsupported(etcd, feature));
    expect(outcome).toBe("broken");
    expect(notes.join("\n")).toMatch(`declared to lack ${feature}, and`);
    expect(findings.filter((finding) => finding.outcome === "skipped")).toEqual([]);
  });

  test.each(Object.entries(MUTANTS) as [CheckId, Mutant][])("does not hide the mutant of %s", (check, mutant) => {
    const ledger = mutant.plant((mutant.baseline ?? healthyLedger)());
    expect(findingOf(withUnsupported(ledger, ...shown), check)).toEqual(findingOf(ledger, check));
  });
});

test("reports a broken read-back when a store with revisions returns a key without one", () => {
  const ledger = mapEntries(healthyLedger(), "read-back", (part) => ({
    ...part,
    items: part.items.map((item) => ({ ...item, revision: null })),
  }));
  expect(findingOf(ledger, "read-back-complete").outcome).toBe("broken");
  expect(evidenceOf(ledger).audit.complete).toBe(false);
});
