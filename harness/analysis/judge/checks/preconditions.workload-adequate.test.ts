/** Tests the check for a workload that is too small or incompletely recorded. */
import { expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  without,
  withEntries,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import {
  findingOf,
  registerPlantedBugTests,
  type PlantedBugCase,
} from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Ledger, OperationEntry } from "../../../ledger/index.ts";
import { judge } from "../judge.ts";

const healthy = healthyLedger();

/** Acknowledged puts whose key was not written again, so the read-back must show exactly their value. */
const finalPuts = entriesOf(healthy, "operation").filter(
  (operation, _index, all) =>
    operation.op === "put" &&
    operation.outcome === "acknowledged" &&
    !all.some((other) => other.key === operation.key && other.op !== "get" && other.id > operation.id),
);

const victim = finalPuts[5] as OperationEntry;
const deleted = entriesOf(healthy, "operation").find(
  (operation) => operation.op === "delete" && operation.outcome === "acknowledged",
) as OperationEntry;

const putBeforeDelete = entriesOf(healthy, "operation").findLast(
  (operation) =>
    operation.key === deleted.key &&
    operation.op === "put" &&
    operation.outcome === "acknowledged" &&
    operation.id < deleted.id,
) as OperationEntry;

const planted: readonly PlantedBugCase[] = [
  [
    "workload-adequate",
    "an operation is missing",
    without(healthy, "operation", (operation) => operation.id === 17),
    "broken",
    /sent \d+ operations, and \d+ are recorded/,
  ],
  [
    "workload-adequate",
    "an operation is recorded twice",
    withEntries(healthy, [victim]),
    "broken",
    /is inconsistent|recorded/,
  ],
  [
    "workload-adequate",
    "two clients write one key",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === deleted.id ? { ...operation, client: "c9" } : operation,
    ),
    "broken",
    /two clients/,
  ],
  [
    "workload-adequate",
    "a key is used after an unknown outcome",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === putBeforeDelete.id ? { ...operation, outcome: "unknown", revision: null } : operation,
    ),
    "broken",
    /again after an unknown outcome/,
  ],
  [
    "workload-adequate",
    "two writes of one key overlap",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === deleted.id ? { ...operation, sentAtMs: putBeforeDelete.sentAtMs } : operation,
    ),
    "broken",
    /overlap/,
  ],
  [
    "workload-adequate",
    "a write is acknowledged after the marker",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === victim.id ? { ...operation, atMs: AT.marker + 1 } : operation,
    ),
    "broken",
    /after Drillbook's final test write/,
  ],
  [
    "workload-adequate",
    "too few writes are acknowledged",
    mapEntries(healthy, "operation", (operation) =>
      operation.scheduledAtMs > 5000 && operation.scheduledAtMs < 9000
        ? { ...operation, outcome: "refused", revision: null }
        : operation,
    ),
    "inconclusive",
    /135 are needed/,
  ],
  [
    "workload-adequate",
    "the last write is long ago",
    mapEntries(healthy, "operation", (operation) =>
      operation.atMs > 9900 && operation.atMs < AT.injecting
        ? { ...operation, outcome: "refused", revision: null }
        : operation,
    ),
    "inconclusive",
    /No write was acknowledged in the last/,
  ],
  [
    "workload-adequate",
    "a write is acknowledged long after its deadline without a stall",
    mapEntries(healthy, "operation", (operation) =>
      operation.id === victim.id
        ? { ...operation, sentAtMs: operation.atMs - healthy.header.spec.workload.timeoutMs - 300 }
        : operation,
    ),
    "inconclusive",
    /was acknowledged 300 ms after its timeout/,
  ],
  [
    "workload-adequate",
    "the schedule was not kept",
    mapEntries(healthy, "workload-stopped", (entry) => ({ ...entry, skippedTicks: 3 })),
    "inconclusive",
    /could not send 3 of/,
  ],
];

registerPlantedBugTests(planted);

test.each([
  [110, "passed"],
  [90, "inconclusive"],
])("judges a reply that is 300 ms late, after stalls of %i ms, as %s", (maxLagMs, outcome) => {
  const late = mapEntries(healthy, "operation", (operation) =>
    operation.id === victim.id
      ? { ...operation, sentAtMs: operation.atMs - healthy.header.spec.workload.timeoutMs - 300 }
      : operation,
  );
  const still = mapEntries(late, "loop-lag", (entry) => (entry.loop === "drill" ? { ...entry, maxLagMs } : entry));
  expect(judge(still).findings.find(({ checkId }) => checkId === "workload-adequate")?.outcome).toBe(outcome);
});

function refusingWrites(fromMs: number, untilMs: number): Ledger {
  return mapEntries(healthy, "operation", (operation) =>
    operation.atMs > fromMs && operation.atMs < untilMs
      ? { ...operation, outcome: "refused", revision: null }
      : operation,
  );
}

test("passes with enough acknowledged writes, even if many others were refused", () => {
  expect(findingOf(refusingWrites(7000, 9000), "workload-adequate").outcome).toBe("passed");
});

test("counts only the writes after the backup", () => {
  const ledger = withEntries(healthy, [{ kind: "backup-aged", atMs: 9000, toRevision: "1" }]);
  expect(findingOf(ledger, "workload-adequate").outcome).toBe("inconclusive");
});

test.for([
  { kind: "backup", rpoMs: 60_000, outcome: "passed" },
  { kind: "backup", rpoMs: 500, outcome: "inconclusive" },
  { kind: "survivor-commit", rpoMs: 60_000, outcome: "inconclusive" },
] as const)(
  "is $outcome after a second without writes, for $kind and an RPO of $rpoMs ms",
  ({ kind, outcome, rpoMs }) => {
    const promises = { recoveryPoint: { kind, description: "" }, objectives: { rtoMs: 60_000, rpoMs } };
    const ledger = withSpec(refusingWrites(9000, AT.injecting), promises);

    expect(findingOf(ledger, "workload-adequate").outcome).toBe(outcome);
  },
);
