/** What the runbook promises of the members and of the revisions of the store. */
import {
  AT,
  mapEntries,
  cutAt,
  entriesOf,
  healthyLedger,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { patchStatuses } from "../../../../fixtures/builders/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { OperationEntry } from "../../../ledger/index.ts";

const healthy = healthyLedger();

const acknowledged = entriesOf(healthy, "operation").filter(
  (operation) => operation.op !== "get" && operation.outcome === "acknowledged",
);

const highestBefore = acknowledged
  .filter((entry) => entry.atMs < AT.runbookStarted)
  .map((entry) => BigInt(entry.revision ?? 0))
  .reduce((a, b) => (b > a ? b : a))
  .toString();

const firstWriteAfterRunbook = acknowledged.find((entry) => entry.sentAtMs >= AT.runbookStarted) as OperationEntry;

const planted: readonly PlantedBugCase[] = [
  [
    "membership-as-promised",
    "no node is recorded",
    without(healthy, "node"),
    "inconclusive",
    /The run did not record every node/,
  ],
  [
    "membership-as-promised",
    "one node is not recorded",
    without(healthy, "node", (entry) => entry.node === "n3"),
    "inconclusive",
    /The run did not record every node/,
  ],
  [
    "membership-as-promised",
    "a member is missing",
    patchStatuses(healthy, (status) => ({ ...status, members: status.members?.slice(0, 2) ?? null })),
    "failed",
    /lists 2 voters, not 3/,
  ],
  [
    "membership-as-promised",
    "a member has two peer URLs",
    patchStatuses(healthy, (status) => ({
      ...status,
      members:
        status.members?.map((member, index) =>
          index === 0 ? { ...member, peerUrls: ["https://127.0.50.1:2380", "https://127.0.50.2:2380"] } : member,
        ) ?? null,
    })),
    "failed",
    /no node has that peer address/,
  ],
  [
    "membership-as-promised",
    "two members share an address",
    patchStatuses(healthy, (status) => ({
      ...status,
      members: status.members?.map((member) => ({ ...member, peerUrls: ["https://127.0.50.1:2380"] })) ?? null,
    })),
    "failed",
    /two members at/,
  ],
  [
    "membership-as-promised",
    "a member does not answer",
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
    /ended before Drillbook could tell/,
  ],
  [
    "revision-monotonic",
    "the revision starts again",
    mapEntries(
      mapEntries(healthy, "operation", (operation) =>
        operation.sentAtMs > AT.runbookStarted && operation.revision !== null && operation.op !== "get"
          ? { ...operation, revision: String(operation.id) }
          : operation,
      ),
      "marker",
      (marker) => ({ ...marker, revision: "999" }),
    ),
    "failed",
    /revision rollback/,
  ],
  [
    "revision-monotonic",
    "the marker's revision is below an acknowledged one",
    mapEntries(healthy, "marker", (marker) => ({ ...marker, revision: "5" })),
    "failed",
    /final test write/,
  ],
  [
    "revision-monotonic",
    "deleting an absent key leaves the revision unchanged",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === firstWriteAfterRunbook.id
        ? { ...operation, op: "delete", valueHash: null, revision: highestBefore }
        : operation,
    ),
    "passed",
    /above the previous maximum/,
  ],
  [
    "revision-monotonic",
    "a delete gets an earlier revision",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === firstWriteAfterRunbook.id
        ? { ...operation, op: "delete", valueHash: null, revision: String(BigInt(highestBefore) - 1n) }
        : operation,
    ),
    "failed",
    /revision rollback/,
  ],
  [
    "revision-monotonic",
    "the revision goes back as expected",
    withSpec(
      mapEntries(
        mapEntries(healthy, "operation", (operation) =>
          operation.op === "get" || operation.revision === null || operation.sentAtMs < AT.runbookStarted
            ? operation
            : { ...operation, revision: String(BigInt(operation.revision) - 9_007_199_254_740_000n) },
        ),
        "marker",
        (marker) => ({ ...marker, revision: String(BigInt(marker.revision ?? 0) - 9_007_199_254_740_000n) }),
      ),
      { checks: [{ id: "revision-monotonic", mayGoBack: true }] },
    ),
    "passed",
    /allows the revision rollback/,
  ],
];

registerPlantedBugTests(planted);
