/** Tests wrong revisions, reads that no write explains, wrong client URLs and an early alert. */
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  withEntries,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { withRollbackTo } from "../../../../fixtures/builders/ledgers/rolled-back.ts";
import { findingOf, findingText } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, Ledger, ListedMember, OperationEntry } from "../../../ledger/index.ts";
import { judge, type Finding } from "../index.ts";

const healthy = healthyLedger();

const plus = (revision: string, by: bigint): string => String(BigInt(revision) + by);

const operations = entriesOf(healthy, "operation");
const writes = operations.filter((operation) => operation.op !== "get");
const writesOf = (key: string): readonly OperationEntry[] => writes.filter((write) => write.key === key);
/** Puts that are no part of a transaction, so that one can be changed without the others. */
const acknowledgedPut = (operation: OperationEntry): boolean =>
  operation.op === "put" && operation.outcome === "acknowledged" && operation.transaction === null;
/** Puts that are the last write to their key. */
const finalPuts = writes.filter((write) => acknowledgedPut(write) && writesOf(write.key).at(-1) === write);
const earlyPut = finalPuts.find((put) => put.atMs < AT.injecting) as OperationEntry;
const latePut = finalPuts.find((put) => put.sentAtMs > AT.runbookEnded) as OperationEntry;
const unansweredPut = writes.find((write) => write.outcome === "unknown" && write.op === "put") as OperationEntry;

/** The items of all read-backs of one key at another revision, on one node in one pass or on all in both. */
const withShiftedRevision = (key: string, by: bigint, node?: string): Ledger =>
  mapEntries(healthy, "read-back", (part) =>
    node !== undefined && part.node !== node
      ? part
      : {
          ...part,
          items: part.items.map((item) =>
            item.key === key ? { ...item, revision: plus(item.revision ?? "", by) } : item,
          ),
        },
  );
const mayGoBack = (ledger: Ledger): Ledger =>
  withSpec(ledger, {
    checks: ledger.header.spec.checks.map((check) =>
      check.id === "revision-monotonic" ? { ...check, mayGoBack: true } : check,
    ),
  });

describe("a value stored at another revision than was acknowledged", () => {
  test("fails when every member has it", () => {
    const finding = findingOf(withShiftedRevision(earlyPut.key, 100_000n), "no-duplicate-writes");
    expect(finding.outcome).toBe("failed");
    expect(finding.summary).toMatch(/Writes of 1 key were applied again/);
    expect(findingText(finding)).toContain(
      `${earlyPut.key}: n2 after the restart holds at revision ${plus(earlyPut.revision ?? "", 100_000n)} what was acknowledged at revision ${earlyPut.revision}`,
    );
  });

  test("fails when one member has it", () => {
    expect(findingOf(withShiftedRevision(earlyPut.key, -1n, "n3"), "no-duplicate-writes").details).toHaveLength(2);
  });

  test("passes for a write of unknown outcome", () => {
    expect(findingOf(withShiftedRevision(unansweredPut.key, 5n), "no-duplicate-writes").outcome).toBe("passed");
  });

  test("passes when revisions may go back, but only for writes before the runbook", () => {
    expect(findingOf(mayGoBack(withShiftedRevision(earlyPut.key, 100_000n)), "no-duplicate-writes").outcome).toBe(
      "passed",
    );
    expect(findingOf(mayGoBack(withShiftedRevision(latePut.key, 100_000n)), "no-duplicate-writes").outcome).toBe(
      "failed",
    );
  });

  test("passes once the write loses its reply", () => {
    const unknown = mapEntries(withShiftedRevision(earlyPut.key, 100_000n), "operation", (operation) =>
      operation.id === earlyPut.id
        ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" }
        : operation,
    );
    expect(findingOf(unknown, "no-duplicate-writes").outcome).toBe("passed");
  });
});

/** A read like those of the workload. */
const readOf = (
  key: string,
  sentAtMs: number,
  found: { readonly valueHash: string | null; readonly revision: string | null },
): OperationEntry => ({
  ...(operations.find((operation) => operation.op === "get" && operation.outcome === "acknowledged") as OperationEntry),
  id: operations.length,
  key,
  scheduledAtMs: sentAtMs,
  sentAtMs,
  atMs: sentAtMs + 2,
  valueHash: found.valueHash,
  revision: found.revision,
});
const withRead = (read: OperationEntry, ledger = healthy): Ledger =>
  mapEntries(withEntries(ledger, [read]), "workload-stopped", (entry) => ({ ...entry, sent: entry.sent + 1 }));
const absent = { valueHash: null, revision: null };
const refusedPut = writes.find((write) => write.op === "put" && write.outcome === "refused") as OperationEntry;

const overwriting = writes.find(
  (write) =>
    acknowledgedPut(write) &&
    write.atMs < AT.injecting &&
    writesOf(write.key).some((before) => before.id < write.id && acknowledgedPut(before)),
) as OperationEntry;
const overwritten = writesOf(overwriting.key).findLast((entry) => entry.id < overwriting.id) as OperationEntry;
const deleting = writes.find((write) => write.op === "delete" && write.outcome === "acknowledged") as OperationEntry;
const deleted = writesOf(deleting.key).findLast((entry) => entry.id < deleting.id) as OperationEntry;
/** Rolls the store back to just before this write. */
const withRollbackBefore = (write: OperationEntry): Ledger => withRollbackTo(healthy, plus(write.revision ?? "", -1n));

describe("a linearizable read", () => {
  const cases: readonly (readonly [
    what: string,
    read: OperationEntry,
    id: CheckId,
    outcome: Finding["outcome"],
    expectedText: RegExp | string,
  ])[] = [
    [
      "finds nothing where an acknowledged put had to be",
      readOf(earlyPut.key, earlyPut.atMs + 1, absent),
      "acknowledged-writes-kept",
      "failed",
      `found nothing, although put ${earlyPut.id} at revision ${earlyPut.revision} had been acknowledged`,
    ],
    [
      "finds an old value after it was replaced",
      readOf(overwriting.key, overwriting.atMs + 1, overwritten),
      "no-stale-values",
      "failed",
      /found an old value/,
    ],
    [
      "finds a value after it was deleted",
      readOf(deleting.key, deleting.atMs + 1, deleted),
      "no-stale-values",
      "failed",
      /although delete \d+ at revision/,
    ],
    [
      "finds a value that no client wrote",
      readOf(earlyPut.key, earlyPut.atMs + 1, { valueHash: "foreign", revision: "9" }),
      "no-stale-values",
      "failed",
      /no client had written/,
    ],
    [
      "finds a value of a key that was never written",
      readOf("drillbook/key/never", 9000, { valueHash: "foreign", revision: "9" }),
      "no-stale-values",
      "failed",
      /no client had written/,
    ],
    [
      "finds a value before it was sent",
      readOf(earlyPut.key, earlyPut.sentAtMs - 10, earlyPut),
      "no-stale-values",
      "failed",
      /no client had written/,
    ],
    [
      "finds a value at another revision than was acknowledged",
      readOf(earlyPut.key, earlyPut.atMs + 1, { ...earlyPut, revision: plus(earlyPut.revision ?? "", 7n) }),
      "no-duplicate-writes",
      "failed",
      /found the value of put/,
    ],
    [
      "finds the value of a refused write, so the table of outcomes is wrong",
      readOf(refusedPut.key, refusedPut.atMs + 1, { ...refusedPut, revision: "9" }),
      "no-stale-values",
      "broken",
      /misclassified an error/,
    ],
    [
      "finds nothing while the first put is under way",
      readOf(earlyPut.key, earlyPut.sentAtMs + 1, absent),
      "acknowledged-writes-kept",
      "passed",
      /present on every member/,
    ],
    [
      "finds the old value while the new one is under way",
      readOf(overwriting.key, overwriting.sentAtMs + 1, overwritten),
      "no-stale-values",
      "passed",
      /No member/,
    ],
    [
      "finds what a write of unknown outcome put",
      readOf(unansweredPut.key, AT.runbookEnded, { valueHash: unansweredPut.valueHash, revision: "9" }),
      "no-stale-values",
      "passed",
      /No member/,
    ],
    [
      "finds nothing after a delete",
      readOf(deleting.key, deleting.atMs + 1, absent),
      "acknowledged-writes-kept",
      "passed",
      /present on every member/,
    ],
  ];

  test.each(cases)("is judged when it %s", (_title, read, id, outcome, expectedText) => {
    const finding = findingOf(withRead(read), id);
    expect(finding.outcome).toBe(outcome);
    expect(findingText(finding)).toMatch(expectedText);
  });

  test("may miss a write after the recovery point only once the runbook has begun", () => {
    const after = readOf(earlyPut.key, AT.runbookEnded, absent);
    const before = readOf(earlyPut.key, earlyPut.atMs + 1, absent);
    expect(findingOf(withRead(after, withRollbackBefore(earlyPut)), "acknowledged-writes-kept").outcome).toBe("passed");
    expect(findingOf(withRead(before, withRollbackBefore(earlyPut)), "acknowledged-writes-kept").outcome).toBe(
      "failed",
    );
    expect(findingOf(withRead(after), "acknowledged-writes-kept").outcome).toBe("failed");
  });

  test("may miss such a write when it overlaps the start of the runbook", () => {
    const astride = { ...readOf(earlyPut.key, AT.runbookStarted - 1, absent), atMs: AT.runbookStarted + 1 };
    expect(findingOf(withRead(astride, withRollbackBefore(earlyPut)), "acknowledged-writes-kept").outcome).toBe(
      "passed",
    );
    const before = { ...astride, atMs: AT.runbookStarted - 0.5 };
    expect(findingOf(withRead(before, withRollbackBefore(earlyPut)), "acknowledged-writes-kept").outcome).toBe(
      "failed",
    );
  });

  test("is ignored when it got no reply", () => {
    const failed = {
      ...readOf(earlyPut.key, earlyPut.atMs + 1, absent),
      outcome: "unknown",
      reason: "deadline",
    } as const;
    expect(findingOf(withRead(failed), "acknowledged-writes-kept").outcome).toBe("passed");
  });

  test("fails when it misses a key after the runbook that the read-back finds", () => {
    const blind = mapEntries(healthy, "operation", (operation) =>
      operation.op === "get" && operation.outcome === "acknowledged" && operation.atMs > AT.runbookEnded
        ? { ...operation, ...absent }
        : operation,
    );
    expect(findingOf(blind, "acknowledged-writes-kept").outcome).toBe("failed");
    expect(judge(blind).outcome).toBe("failed");
  });
});

describe("revision-monotonic", () => {
  const withRevision = (id: number, revision: string | null, ledger = healthy): Ledger =>
    mapEntries(ledger, "operation", (operation) => (operation.id === id ? { ...operation, revision } : operation));
  const puts = writes.filter(acknowledgedPut);
  const afterRunbook = writes.filter((write) => write.outcome === "acknowledged" && write.sentAtMs > AT.runbookEnded);

  /** Two puts that follow each other, with no other write between them. */
  const at = afterRunbook.findIndex(
    (entry, index) =>
      acknowledgedPut(entry) && [afterRunbook[index + 1]].some((next) => next !== undefined && acknowledgedPut(next)),
  );
  const [first, second] = afterRunbook.slice(at) as [OperationEntry, OperationEntry];
  const firstMarker = entriesOf(healthy, "marker")[0]?.revision ?? "";
  const secondMarker = (revision: string): Ledger =>
    mapEntries(healthy, "marker", (marker) => (marker.pass === "after-restart" ? { ...marker, revision } : marker));

  test.each([
    ["two puts share a revision", withRevision(second.id, first.revision), /share revision/],
    [
      "a revision goes back after the runbook",
      withRevision(second.id, plus(first.revision ?? "", -1n)),
      /operation \d+ before it had/,
    ],
    [
      "a revision goes back before the fault",
      withRevision(puts[50]?.id ?? -1, plus(puts[49]?.revision ?? "", -1n)),
      new RegExp(`operation ${puts[50]?.id} has`),
    ],
    [
      "the second marker is below the first",
      secondMarker(plus(firstMarker, -1n)),
      /the final test write after the restart has revision/,
    ],
    [
      "both markers share a revision",
      secondMarker(firstMarker),
      "final test write after the recovery and the final test write after the restart share",
    ],
    [
      "a put has the revision of the preceding delete",
      mapEntries(withRevision(second.id, first.revision), "operation", (operation) =>
        operation.id === first.id ? { ...operation, op: "delete", valueHash: null } : operation,
      ),
      /has revision/,
    ],
  ])("fails when %s", (_title, ledger, expectedText) => {
    const finding = findingOf(ledger, "revision-monotonic");
    expect(finding.outcome).toBe("failed");
    expect(findingText(finding)).toMatch(expectedText);
    // Declaring that revisions start again with the runbook excuses none of it.
    expect(findingOf(mayGoBack(ledger), "revision-monotonic").outcome).toBe("failed");
  });

  test("lets a delete have the revision of the preceding put", () => {
    const kept = mapEntries(withRevision(second.id, first.revision), "operation", (operation) =>
      operation.id === second.id ? { ...operation, op: "delete", valueHash: null } : operation,
    );
    expect(findingOf(kept, "revision-monotonic").outcome).toBe("passed");
  });

  test("lets overlapping writes have any order, but not the same revision", () => {
    const withOverlap = (revisionOfFirst: string | null): Ledger =>
      mapEntries(healthy, "operation", (operation) => {
        if (operation.id === first.id) return { ...operation, atMs: second.atMs, revision: revisionOfFirst };
        if (operation.id === second.id) return { ...operation, sentAtMs: first.sentAtMs, revision: first.revision };
        return operation;
      });

    expect(findingOf(withOverlap(second.revision), "revision-monotonic").outcome).toBe("passed");
    expect(findingOf(withOverlap(first.revision), "revision-monotonic").outcome).toBe("failed");
  });
});

describe("membership-as-promised", () => {
  const listed = (change: (member: ListedMember) => Partial<ListedMember>): Ledger =>
    mapEntries(healthy, "cluster-probe", (probe) =>
      probe.sentAtMs < AT.lastAction
        ? probe
        : {
            ...probe,
            statuses: probe.statuses.map((status) => ({
              ...status,
              members:
                status.members?.map((member) =>
                  member.peerUrls[0] === "https://127.0.50.2:2380" ? { ...member, ...change(member) } : member,
                ) ?? null,
            })),
          },
    );

  test.each([
    [
      "localhost",
      { clientUrls: ["http://localhost:2379"] },
      /n2 with the client URLs "http:\/\/localhost:2379" instead of/,
    ],
    ["another node", { clientUrls: ["https://127.0.50.3:2379"] }, /n2 with the client URLs/],
    [
      "one URL too many",
      { clientUrls: ["https://127.0.50.2:2379", "http://127.0.0.1:2379"] },
      /https:\/\/127.0.50.2:2379 http:\/\/127.0.0.1:2379/,
    ],
    ["no URL", { clientUrls: [] }, /with no client URL instead of/],
  ])("fails when a member advertises %s", (_title, change, expectedText) => {
    const finding = findingOf(
      listed(() => change),
      "membership-as-promised",
    );
    expect(finding.outcome).toBe("failed");
    expect(findingText(finding)).toMatch(expectedText);
  });

  test("passes when a member advertises a second port of its own address", () => {
    const ledger = listed(() => ({ clientUrls: ["https://127.0.50.2:2379", "https://127.0.50.2:4001"] }));
    expect(findingOf(ledger, "membership-as-promised").outcome).toBe("passed");
  });

  test("passes when a member advertises what it did before the fault", () => {
    const ledger = mapEntries(healthy, "cluster-probe", (probe) => ({
      ...probe,
      statuses: probe.statuses.map((status) => ({
        ...status,
        members: status.members?.map((member) => ({ ...member, clientUrls: [`https://${member.name}:2379`] })) ?? null,
      })),
    }));
    expect(findingOf(ledger, "membership-as-promised").outcome).toBe("passed");
  });
});

describe("the alert", () => {
  const served = (atMs: number): Ledger =>
    withEntries(healthy, [{ kind: "service-probe", atMs, node: "n1", sentAtMs: atMs - 5, ok: true, reason: null }]);

  test("makes the recovery time inconclusive when a probe succeeded too shortly before it", () => {
    const finding = findingOf(served(AT.detected - 5), "timing-reliable");
    expect(finding.outcome).toBe("inconclusive");
    expect(finding.summary).toMatch(/acknowledged 5 ms before the simulated alert/);
    expect(findingOf(served(AT.detected - 5), "recovery-time-within-objective").outcome).toBe("inconclusive");
    expect(findingOf(served(AT.detected - 999), "timing-reliable").outcome).toBe("inconclusive");
  });

  test("is accepted when a probe succeeded only outside its period", () => {
    expect(findingOf(served(AT.detected - 1000), "timing-reliable").outcome).toBe("passed");
    expect(findingOf(served(AT.detected + 1), "timing-reliable").outcome).toBe("passed");
  });
});
