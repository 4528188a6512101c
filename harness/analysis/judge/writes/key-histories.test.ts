import { describe, expect, test } from "vitest";
import { HEADER, nodeEntry, processExited, processStarted } from "../../../../fixtures/builders/ledgers/build.ts";
import { historyFromShorthand } from "../../../../fixtures/builders/ledgers/short-history.ts";
import type { LedgerEntry } from "../../../ledger/index.ts";
import {
  describeMissingOperations,
  explainKey,
  hasNothingToReport,
  isApplied,
  keyHistories,
  writesThatMayApplyLate,
} from "./key-histories.ts";

const [PUT = expect.unreachable()] = historyFromShorthand("+a").writes;
const STOPPED = { kind: "workload-stopped", atMs: 100, sent: 2, skippedTicks: 0 } as const;

test("orders a key's writes by their IDs", () => {
  const { writes } = historyFromShorthand("+a -a +a");

  expect(keyHistories(writes.toReversed())).toMatchObject({ writes, violations: [] });
});

test.for<[string, number[], LedgerEntry[], number]>([
  ["every operation is recorded", [0, 1], [STOPPED], 0],
  ["one is recorded twice in place of another", [0, 0], [STOPPED], 1],
  ["the workload stops twice", [0, 1], [STOPPED, STOPPED], 1],
])("looks for missing operations if %s", ([, ids, ends, problemCount]) => {
  const entries = [...ids.map((id) => ({ ...PUT, id })), ...ends];

  expect(describeMissingOperations({ header: HEADER, entries })).toHaveLength(problemCount);
});

test.for([
  { revision: PUT.revision, isSound: true },
  { revision: "99", isSound: false },
])("decides whether a put that is stored at revision $revision is sound", ({ isSound, revision }) => {
  const verdict = explainKey({ key: PUT.key, writes: [PUT] }, { valueHash: PUT.valueHash ?? "", revision });

  expect(hasNothingToReport(verdict)).toBe(isSound);
});

test.for([
  { history: "+a -a", index: 1, isShown: true },
  { history: "+a +r -a", index: 2, isShown: true },
  { history: "+a -u", index: 1, isShown: false },
  { history: "-a -a", index: 1, isShown: false },
  { history: "+a -a +a -a", index: 1, isShown: false },
])("decides whether a missing key shows that write $index of $history was applied", ({ history, index, isShown }) => {
  const { writes } = historyFromShorthand(history);

  expect(isApplied(writes[index] ?? PUT, new Map(), keyHistories(writes), () => false)).toBe(isShown);
});

// Such a write excuses a key that vanishes across the restart.
describe("a write that may apply late", () => {
  const unanswered = { ...PUT, outcome: "unknown", atMs: 50 } as const;
  const start = (atMs: number, node = "n1") => processStarted(node, atMs, "runbook");
  const exit = (atMs: number) => processExited("n1", atMs, "runbook", 0, null);
  const signal = (atMs: number) => ({ ...exit(atMs), event: "signalled" }) as const;

  test.for<[string, LedgerEntry[], boolean]>([
    ["its member never exits", [start(0), STOPPED], true],
    ["its member exits only after the workload", [start(0), STOPPED, exit(110)], true],
    ["only such an exit is recorded", [STOPPED, exit(110)], true],
    ["only one of two members was restarted", [start(0), start(0, "n2"), exit(60), start(70), STOPPED], true],
    ["a member has no process events", [nodeEntry("n2"), start(70), STOPPED], true],
    ["the workload never stopped", [start(0), exit(60), start(70)], true],
    ["its member was restarted after it", [start(0), signal(55), exit(60), start(70), STOPPED, exit(110)], false],
    ["its member was restarted, and its first start is not recorded", [exit(60), start(70), STOPPED], false],
    ["each of two members has started after it", [nodeEntry("n2"), start(70), start(70, "n2"), STOPPED], false],
  ])("is decided if %s", ([, events, mayApplyLate]) => {
    const ledger = { header: HEADER, entries: [nodeEntry("n1"), ...events] };
    const acknowledged = { ...PUT, atMs: 90 };

    expect([...writesThatMayApplyLate(ledger, [unanswered, acknowledged])]).toEqual(mayApplyLate ? [unanswered] : []);
  });
});
