/** Tests the checks of the keys that are read back from the members. */
import { expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  NODES,
  withReadBackKeys,
  without,
  withoutReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { withStoredKeys, omitKey, withValue, type KeysTransform } from "../../../../fixtures/builders/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../../fixtures/builders/ledgers/planted.ts";
import { MUTANTS } from "../../../../fixtures/suites/mutants/index.ts";
import {
  DATABASE_CORRUPT,
  MARKER_MISSING,
  type StoredKey,
  type Ledger,
  type OperationEntry,
} from "../../../ledger/index.ts";
import { judge } from "../index.ts";

const healthy = healthyLedger();

/** Acknowledged puts whose key was not written again, so the read-back must show exactly their value. */
const finalPuts = entriesOf(healthy, "operation").filter(
  (operation, _index, all) =>
    operation.op === "put" &&
    operation.outcome === "acknowledged" &&
    !all.some((other) => other.key === operation.key && other.op !== "get" && other.id > operation.id),
);

const victim = finalPuts[5] as OperationEntry;
const overwritten = entriesOf(healthy, "operation").find(
  (operation, _index, all) =>
    operation.op === "put" &&
    operation.outcome === "acknowledged" &&
    all.some(
      (other) =>
        other.key === operation.key &&
        other.op === "put" &&
        other.outcome === "acknowledged" &&
        other.id > operation.id,
    ),
) as OperationEntry;

const deleted = entriesOf(healthy, "operation").find(
  (operation) => operation.op === "delete" && operation.outcome === "acknowledged",
) as OperationEntry;

/** n1 reaches the marker's revision, but its read-back lacks the marker. */
function lackingMarker(ledger: Ledger): Ledger {
  const [marker] = entriesOf(ledger, "marker");
  const probe = entriesOf(ledger, "cluster-probe").at(-1);
  const isN1 = (entry: { readonly pass: string; readonly node: string }): boolean =>
    entry.pass === "after-convergence" && entry.node === "n1";
  if (marker === undefined || probe === undefined) throw new RangeError("no marker or no look");

  const entries = ledger.entries.flatMap((entry) => {
    if (entry.kind === "read-back" && isN1(entry)) return [];
    if (entry.kind !== "read-back-end" || !isN1(entry)) return [entry];

    const statuses = probe.statuses.map((status) => ({ ...status, revision: marker.revision }));
    const unread = { keys: 0, complete: false, revision: null, markerValueHash: null, stateHash: null };
    return [
      { ...probe, atMs: entry.atMs, sentAtMs: entry.atMs, statuses },
      { ...entry, ...unread, reason: MARKER_MISSING },
    ];
  });

  return { ...ledger, entries };
}

const putBeforeDelete = entriesOf(healthy, "operation").findLast(
  (operation) =>
    operation.key === deleted.key &&
    operation.op === "put" &&
    operation.outcome === "acknowledged" &&
    operation.id < deleted.id,
) as OperationEntry;

/** A put that is never overwritten, from a transaction that has another such put. */
const halved = finalPuts.find(
  (put, _index, all) =>
    put.transaction !== null && all.some((other) => other !== put && other.transaction === put.transaction),
) as OperationEntry;

const hashesAfterRunbook = new Set(
  entriesOf(healthy, "operation")
    .filter(({ atMs, op }) => op === "put" && atMs > AT.runbookStarted)
    .map(({ valueHash }) => valueHash),
);

const everywhere = (change: KeysTransform): Ledger =>
  NODES.reduce((ledger, node) => withStoredKeys(ledger, node, change), healthy);

const planted: readonly PlantedBugCase[] = [
  [
    "read-back-complete",
    "one member was read in part",
    mapEntries(healthy, "read-back-end", (entry, index) =>
      index === 1 ? { ...entry, complete: false, reason: "deadline" } : entry,
    ),
    "inconclusive",
    /n2 after the recovery: deadline/,
  ],
  [
    "read-back-complete",
    "the database of one member is corrupt",
    mapEntries(healthy, "read-back-end", (entry) =>
      entry.node === "n2" ? { ...entry, complete: false, reason: DATABASE_CORRUPT } : entry,
    ),
    "failed",
    /^The database is corrupt on n2\./,
  ],
  [
    "read-back-complete",
    "one member was not read",
    without(healthy, "read-back-end", (entry) => entry.node === "n3" && entry.pass === "after-restart"),
    "inconclusive",
    /n3 after the restart/,
  ],
  [
    "read-back-complete",
    "items are missing",
    mapEntries(healthy, "read-back-end", (entry, index) => (index === 0 ? { ...entry, keys: entry.keys + 1 } : entry)),
    "broken",
    /own count/,
  ],
  [
    "read-back-complete",
    "a member was read that did not hold the marker",
    mapEntries(healthy, "read-back-end", (entry, index) => (index === 0 ? { ...entry, markerValueHash: null } : entry)),
    "inconclusive",
    /n1 after the recovery: it lacks Drillbook's final test write/,
  ],
  [
    "read-back-complete",
    "a member was read at no revision",
    mapEntries(healthy, "read-back-end", (entry, index) => (index === 0 ? { ...entry, revision: null } : entry)),
    "broken",
    /final test write/,
  ],
  [
    "members-agree",
    "a member stores the marker at another revision",
    mapEntries(healthy, "read-back-end", (entry, index) => (index === 0 ? { ...entry, revision: "1" } : entry)),
    "failed",
    `the final test write after the recovery: acknowledged at revision ${entriesOf(healthy, "marker")[0]?.revision}, held at 1 on n1`,
  ],
  [
    "members-agree",
    "a member reached the marker's revision, but lacks the marker",
    lackingMarker(healthy),
    "failed",
    "the final test write after the recovery: n1 reached its revision, but lacks it",
  ],
  [
    "read-back-complete",
    "there was no marker",
    mapEntries(healthy, "marker", (marker) => ({ ...marker, revision: null, reason: "deadline" })),
    "broken",
    /final test write/,
  ],
  [
    "acknowledged-writes-kept",
    "one key is missing on one member",
    withStoredKeys(healthy, "n2", omitKey(victim.key)),
    "failed",
    /n2 after the recovery/,
  ],
  [
    "acknowledged-writes-kept",
    "one key is missing after the restart",
    withStoredKeys(healthy, "n3", omitKey(victim.key), "after-restart"),
    "failed",
    /n3 after the restart/,
  ],
  [
    "linearizable",
    "reads go back and forth",
    MUTANTS.linearizable.plant(healthy),
    "failed",
    /these operations are not linearizable/,
  ],
  [
    "transactions-atomic",
    "half of a transaction is missing",
    withoutReadBackKeys(healthy, (item) => item.key === halved.key),
    "failed",
    /partly applied/,
  ],
  [
    "transactions-atomic",
    "a member has split off, and never had the keys that the others deleted",
    withoutReadBackKeys(healthy, ({ valueHash }) => hashesAfterRunbook.has(valueHash), { node: "n1" }),
    "passed",
    /are atomic/,
  ],
  ["acknowledged-writes-kept", "everything is gone", everywhere(() => []), "failed", /\d+ of 701/],
  [
    "acknowledged-writes-kept",
    "the only member that was read lacks a write",
    mapEntries(withStoredKeys(healthy, "n2", omitKey(victim.key)), "read-back-end", (entry) =>
      entry.node === "n2" ? entry : { ...entry, complete: false },
    ),
    "failed",
    /n2/,
  ],
  [
    "acknowledged-writes-kept",
    "one member was not read",
    without(healthy, "read-back-end", (entry) => entry.node === "n1"),
    "inconclusive",
    /lost writes cannot be ruled out/,
  ],
  [
    "loss-within-objective",
    "a write up to the recovery point is lost",
    withStoredKeys(healthy, "n1", omitKey(victim.key)),
    "failed",
    /of which 1 should have survived/,
  ],
  [
    "loss-within-objective",
    "no recovery point was recorded",
    without(healthy, "recovery-point"),
    "inconclusive",
    /no recovery point/,
  ],
  [
    "no-stale-values",
    "an overwritten value is back",
    everywhere(withValue(overwritten.key, overwritten.valueHash ?? "")),
    "failed",
    /old value/,
  ],
  [
    "no-stale-values",
    "a deleted key is back on one member",
    withStoredKeys(healthy, "n3", withValue(deleted.key, putBeforeDelete.valueHash ?? "")),
    "failed",
    /n3 after the recovery/,
  ],
  [
    "no-stale-values",
    "a member stores a value that no client wrote",
    withStoredKeys(healthy, "n1", withValue("drillbook/key/foreign", "x")),
    "failed",
    /no client wrote/,
  ],
  [
    "members-agree",
    "one member lacks a key",
    withStoredKeys(healthy, "n2", omitKey(victim.key)),
    "failed",
    /absent on n2/,
  ],
  [
    "members-agree",
    "one member has another revision",
    withStoredKeys(healthy, "n2", (held) =>
      held.map((item, index) => (index === 0 ? { ...item, revision: "5" } : item)),
    ),
    "failed",
    /revision 5 on n2/,
  ],
  [
    "members-agree",
    "the hashes differ",
    mapEntries(healthy, "read-back-end", (entry, index) =>
      index === 1 && entry.stateHash !== null ? { ...entry, stateHash: { ...entry.stateHash, hash: "other" } } : entry,
    ),
    "failed",
    /hashes differ/,
  ],
  [
    "members-agree",
    "the hashes cannot be compared",
    mapEntries(healthy, "read-back-end", (entry, index) =>
      index === 1 && entry.stateHash !== null
        ? { ...entry, stateHash: { ...entry.stateHash, compactRevision: "7" } }
        : entry,
    ),
    "inconclusive",
    /not comparable/,
  ],
  [
    "members-agree",
    "a hash is missing",
    mapEntries(healthy, "read-back-end", (entry, index) => (index === 1 ? { ...entry, stateHash: null } : entry)),
    "inconclusive",
    /not comparable/,
  ],
];

registerPlantedBugTests(planted);

test("fails only members-agree when just one member applied an unanswered write", () => {
  // An unanswered write may be present or absent. The only error is that the members disagree about it.
  const writes = entriesOf(healthy, "operation").filter((operation) => operation.op !== "get");
  const unanswered = writes.find(
    (write) =>
      write.op === "put" &&
      write.outcome === "unknown" &&
      write.transaction === null &&
      writes.every((other) => other === write || other.key !== write.key),
  ) as OperationEntry;

  const first = entriesOf(healthy, "read-back")[0]?.items[0] as StoredKey;
  const extra: StoredKey = { ...first, key: unanswered.key, valueHash: unanswered.valueHash ?? "", version: "1" };
  const differing = withReadBackKeys(healthy, (items) => (items.includes(first) ? [...items, extra] : items), {
    node: "n2",
  });
  const result = judge(differing);

  expect(
    result.findings
      .filter((finding) => finding.outcome !== "passed")
      .map((finding) => [finding.checkId, finding.outcome]),
  ).toEqual([["members-agree", "failed"]]);
  expect(result.findings.find((finding) => finding.checkId === "members-agree")?.details).toHaveLength(2);
  expect([result.outcome, result.measurements.recoveryTimeMs]).toEqual([
    "failed",
    judge(healthy).measurements.recoveryTimeMs,
  ]);
});

test("speaks of no disagreement if a cluster's only member lacks the marker", () => {
  const steadyState = { ...healthy.header.spec.steadyState, voters: 1 };

  const { findings } = judge(withSpec(lackingMarker(healthy), { steadyState }));

  expect(findings.find(({ checkId }) => checkId === "members-agree")).toMatchObject({
    outcome: "failed",
    summary: expect.stringContaining("The member does not return the final test write"),
  });
});
