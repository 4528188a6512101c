import { describe, expect, test } from "vitest";
import {
  AT,
  entriesOf,
  healthyLedger,
  NODES,
  patchEntries,
  without,
  withoutReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { ledgerWithBackup } from "../../../../fixtures/builders/ledgers/with-backup.ts";
import type { Ledger, OperationEntry } from "../../../ledger/index.ts";
import { measureRecovery } from "../../measure/index.ts";
import { keyHistories } from "./key-histories.ts";
import { auditWrites, type WriteAudit } from "./write-audit.ts";

const HEALTHY = healthyLedger();
const TIMELINE = measureRecovery(HEALTHY).timeline;
const READS = entriesOf(HEALTHY, "operation").filter(({ op, outcome }) => op === "get" && outcome === "acknowledged");

const BEFORE_FAULT_MS = AT.injecting - 500;
const AFTER_RUNBOOK_MS = AT.runbookEnded + 500;

/** A put from before the fault, which is the only write of its key. */
const OLD_PUT =
  [...keyHistories(HEALTHY.entries).byKey.values()]
    .flatMap(({ writes }) => (writes.length === 1 ? writes : []))
    .find(({ outcome, transaction }) => outcome === "acknowledged" && transaction === null) ?? expect.unreachable();

function audit(ledger: Ledger): WriteAudit {
  return auditWrites(ledger, TIMELINE, NODES);
}

/** What is wrong with the first read since `fromMs`, if it finds this at the key of `OLD_PUT`. */
function problemsOfRead(ledger: Ledger, fromMs: number, found: Partial<OperationEntry>): readonly string[] {
  const { id } = READS.find(({ sentAtMs }) => sentAtMs >= fromMs) ?? expect.unreachable();
  const { invalidReads } = audit(patchEntries(ledger, "operation", { id }, { key: OLD_PUT.key, ...found }));

  return invalidReads.map(({ kind }) => kind);
}

describe("a read", () => {
  test.for([
    { mayGoBack: false, fromMs: AFTER_RUNBOOK_MS, problems: ["rewritten"] },
    { mayGoBack: true, fromMs: BEFORE_FAULT_MS, problems: ["rewritten"] },
    { mayGoBack: true, fromMs: AFTER_RUNBOOK_MS, problems: [] },
  ])("is judged if it finds another revision at $fromMs ms (mayGoBack: $mayGoBack)", (row) => {
    const { fromMs, mayGoBack, problems } = row;
    const ledger = withSpec(HEALTHY, { checks: [{ id: "linearizable" }, { id: "revision-monotonic", mayGoBack }] });

    expect(problemsOfRead(ledger, fromMs, { valueHash: OLD_PUT.valueHash, revision: "1" })).toEqual(problems);
  });

  const NOTHING = { valueHash: null, revision: null };
  const rolledBack = ledgerWithBackup({ restoredToMs: 0, steps: [{ line: 1, atMs: AT.workload }] });

  test("may miss a write that the restore drops, but not before the runbook", () => {
    expect(problemsOfRead(rolledBack, AFTER_RUNBOOK_MS, NOTHING)).toEqual([]);
    expect(problemsOfRead(rolledBack, BEFORE_FAULT_MS, NOTHING)).toEqual(["absent"]);
  });

  test("must not miss a write that is newer than the backup, but has survived", () => {
    const spared = ledgerWithBackup({ steps: [{ line: 1, atMs: AT.workload }] });

    expect(problemsOfRead(spared, AFTER_RUNBOOK_MS, NOTHING)).toEqual(["absent"]);
  });
});

test("takes as undone only the time from the fault until the runbook stops the old cluster", () => {
  const ledger = without(ledgerWithBackup(), "log-scan", ({ node }) => node !== "n1");
  const { isUndone, rollbackEndMs } = audit(ledger);

  expect(rollbackEndMs).toBeGreaterThan(AT.runbookStarted);
  expect([BEFORE_FAULT_MS, AT.runbookStarted, AFTER_RUNBOOK_MS].map(isUndone)).toEqual([false, true, false]);
});

describe("the totals", () => {
  const withLoss = withoutReadBackKeys(HEALTHY, ({ key }) => key === OLD_PUT.key);

  test("account for every write", () => {
    const { acknowledged, attempted, kept, refused, unknown, unknownKept, unknownLost } = audit(withLoss).totals;

    expect(acknowledged + refused + unknown).toBe(attempted);
    expect(kept).toBe(acknowledged - 1);
    expect((unknownKept ?? NaN) + (unknownLost ?? NaN)).toBe(unknown);
  });

  test("have only a lower bound of the loss if a member was not read", () => {
    const ledger = without(withLoss, "read-back-end", ({ node }) => node === "n2");

    expect(audit(ledger).totals).toMatchObject({ lost: null, lostAtLeast: 1 });
  });

  test("count nothing as written back if the keys have their own revisions", () => {
    expect(audit(ledgerWithBackup()).writtenBackCount).toBe(0);
  });
});

describe("the second read-back", () => {
  const isSecondPass = ({ pass }: { readonly pass: string }): boolean => pass === "after-restart";
  const unread = without(HEALTHY, ["read-back", "read-back-end"], isSecondPass);
  const unmarked = without(unread, "marker", isSecondPass);

  test.for<[string, Ledger, boolean]>([
    ["only the restart is recorded", unmarked, false],
    ["only its final test write is recorded", without(unread, "restart"), false],
    ["no restart took place", without(unmarked, "restart"), true],
  ])("is required or not if %s", ([, ledger, complete]) => {
    expect(audit(ledger).complete).toBe(complete);
  });
});
