import { expect, test } from "vitest";
import { HEADER } from "../../../../fixtures/builders/ledgers/build.ts";
import { historyFromShorthand } from "../../../../fixtures/builders/ledgers/short-history.ts";
import type { OperationEntry } from "../../../ledger/index.ts";
import type { Timeline } from "../../measure/index.ts";
import type { Facts } from "./analyze-keys.ts";
import { keyHistories, type WriteEntry } from "./key-histories.ts";
import type { MemberReadBack } from "./read-backs.ts";
import { createRollbackChecks, type RollbackChecks } from "./rollback.ts";

const [TEMPLATE = expect.unreachable()] = historyFromShorthand("+a").writes;
const TIMELINE = { runbookEndedAtMs: 200 } as Timeline;

/** A put of a key of its own. Its time is also its revision. */
function putAt(atMs: number): WriteEntry {
  const numbers = { id: atMs, sentAtMs: atMs, atMs: atMs + 1, revision: String(atMs) };
  return { ...TEMPLATE, ...numbers, key: `key-${atMs}`, valueHash: `value-${atMs}` };
}

const EARLIER = putAt(10);
const WRITE = putAt(20);
const LATER = putAt(30);
const FROM_BACKUP = { ...WRITE, valueHash: "backup" };

function member(node: string, writes: readonly WriteEntry[]): MemberReadBack {
  const keys = writes.map(({ key, revision, valueHash }) => ({
    key,
    revision,
    valueHash: valueHash ?? "",
    version: "1",
  }));
  const stored: MemberReadBack["stored"] = new Map(keys.map((storedKey) => [storedKey.key, storedKey]));
  return { node, pass: "after-convergence", stored } as MemberReadBack;
}

function checksOf(members: readonly MemberReadBack[], reads: readonly OperationEntry[] = []): RollbackChecks {
  const facts: Facts = {
    histories: keyHistories([EARLIER, WRITE, LATER]),
    isPreReset: () => false,
    isAfterRecoveryPoint: () => true,
    writeBack: {
      explains: () => false,
      hasReplaced: (_write, seen) => seen?.valueHash === FROM_BACKUP.valueHash,
      mayPrecede: () => false,
    },
    late: new Set(),
    runbookStartMs: 100,
    emptiedAtMs: Infinity,
  };
  return createRollbackChecks({ header: HEADER, entries: reads }, TIMELINE, members, facts);
}

test.for<[string, WriteEntry[], boolean]>([
  ["the backup's value", [FROM_BACKUP], true],
  ["no value", [], false],
])("decides whether the backup has replaced a write if the second member has %s", ([, writes, isReplaced]) => {
  const members = [member("n1", [FROM_BACKUP]), member("n2", writes)];

  expect(checksOf(members).isOverwrittenByBackup(WRITE, members)).toBe(isReplaced);
});

test.for<[string, WriteEntry[], boolean]>([
  ["only an earlier put", [EARLIER], false],
  ["the write", [EARLIER, WRITE], true],
  ["a later put", [EARLIER, LATER], true],
])("decides whether a write has survived the runbook if one member has %s", ([, writes, hasSurvived]) => {
  expect(checksOf([member("n1", []), member("n2", writes)]).survivedRunbook(WRITE)).toBe(hasSurvived);
});

test.for([
  { sentAtMs: 190, hasSurvived: false },
  { sentAtMs: 210, hasSurvived: true },
])("decides whether a write has survived the runbook if a read found it at $sentAtMs ms", (row) => {
  const read = { ...WRITE, op: "get", sentAtMs: row.sentAtMs } as const;

  expect(checksOf([member("n1", [])], [read]).survivedRunbook(WRITE)).toBe(row.hasSurvived);
});
