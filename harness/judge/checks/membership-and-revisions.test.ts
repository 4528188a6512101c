/** What the runbook promises of the members and of the revisions of the store. */
import { AT, mapEntries, cutAt, entriesOf, healthyLedger, without, withPlan } from "../../../fixtures/ledgers/build.ts";
import { patchStatuses } from "../../../fixtures/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../fixtures/ledgers/planted.ts";
import type { OperationEntry } from "../../ledger/index.ts";

const healthy = healthyLedger();

const acknowledged = entriesOf(healthy, "operation").filter(
  (one) => one.op !== "get" && one.outcome === "acknowledged",
);

const highestBefore = acknowledged
  .filter((one) => one.atMs < AT.runbookStarted)
  .map((one) => BigInt(one.revision ?? 0))
  .reduce((a, b) => (b > a ? b : a))
  .toString();

const firstWriteAfterRunbook = acknowledged.find((one) => one.sentAtMs >= AT.runbookStarted) as OperationEntry;

const planted: readonly PlantedBugCase[] = [
  [
    "membership-as-promised",
    "no node is recorded",
    without(healthy, "node"),
    "inconclusive",
    /Not every node is recorded/,
  ],
  [
    "membership-as-promised",
    "one node is not recorded",
    without(healthy, "node", (one) => one.node === "n3"),
    "inconclusive",
    /Not every node is recorded/,
  ],
  [
    "membership-as-promised",
    "a member too few",
    patchStatuses(healthy, (status) => ({ ...status, members: status.members?.slice(0, 2) ?? null })),
    "failed",
    /lists 2 voters, not 3/,
  ],
  [
    "membership-as-promised",
    "one line shows three addresses",
    patchStatuses(healthy, (status) => ({
      ...status,
      members:
        status.members?.map((one, index) =>
          index === 0 ? { ...one, peerUrls: ["https://127.0.50.1:2380", "https://127.0.50.2:2380"] } : one,
        ) ?? null,
    })),
    "failed",
    /peer address of no node/,
  ],
  [
    "membership-as-promised",
    "two members at one address",
    patchStatuses(healthy, (status) => ({
      ...status,
      members: status.members?.map((one) => ({ ...one, peerUrls: ["https://127.0.50.1:2380"] })) ?? null,
    })),
    "failed",
    /two members at/,
  ],
  [
    "membership-as-promised",
    "one does not answer",
    patchStatuses(healthy, (status) =>
      status.node === "n3" ? { ...status, answered: false, members: null, clusterId: null } : status,
    ),
    "inconclusive",
    /n3 did not report/,
  ],
  [
    "membership-as-promised",
    "the runbook is still being followed",
    cutAt(healthy, 17_100),
    "inconclusive",
    /before the recovery was decided/,
  ],
  [
    "revision-monotonic",
    "the revision starts again",
    mapEntries(
      mapEntries(healthy, "operation", (one) =>
        one.sentAtMs > AT.runbookStarted && one.revision !== null && one.op !== "get"
          ? { ...one, revision: String(one.id) }
          : one,
      ),
      "marker",
      (one) => ({ ...one, revision: "999" }),
    ),
    "failed",
    /went back/,
  ],
  [
    "revision-monotonic",
    "the marker is below what was acknowledged",
    mapEntries(healthy, "marker", (one) => ({ ...one, revision: "5" })),
    "failed",
    /marker write/,
  ],
  [
    "revision-monotonic",
    "an absent key is deleted first of all, which changes nothing and so leaves the revision as it was",
    mapEntries(healthy, "operation", (one) =>
      one.id === firstWriteAfterRunbook.id ? { ...one, op: "delete", valueHash: null, revision: highestBefore } : one,
    ),
    "passed",
    /above the previous maximum/,
  ],
  [
    "revision-monotonic",
    "a delete is told a revision from before",
    mapEntries(healthy, "operation", (one) =>
      one.id === firstWriteAfterRunbook.id
        ? { ...one, op: "delete", valueHash: null, revision: String(BigInt(highestBefore) - 1n) }
        : one,
    ),
    "failed",
    /went back/,
  ],
  [
    "revision-monotonic",
    "the revision goes back as expected",
    withPlan(
      mapEntries(
        mapEntries(healthy, "operation", (one) =>
          one.op === "get" || one.revision === null || one.sentAtMs < AT.runbookStarted
            ? one
            : { ...one, revision: String(BigInt(one.revision) - 9_007_199_254_740_000n) },
        ),
        "marker",
        (one) => ({ ...one, revision: String(BigInt(one.revision ?? 0) - 9_007_199_254_740_000n) }),
      ),
      { checks: [{ id: "revision-monotonic", mayGoBack: true }] },
    ),
    "passed",
    /as the drill declares/,
  ],
];

registerPlantedBugTests(planted);
