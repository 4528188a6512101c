import { describe, expect, test } from "vitest";
import { HEADER } from "../../../../fixtures/builders/ledgers/build.ts";
import { historyFromShorthand } from "../../../../fixtures/builders/ledgers/short-history.ts";
import type { StoredKey } from "../../../ledger/index.ts";
import { analyzeKeys, type Facts, type KeyAnalysis } from "./analyze-keys.ts";
import { keyHistories, type WriteEntry } from "./key-histories.ts";
import type { MemberReadBack } from "./read-backs.ts";

const [TEMPLATE = expect.unreachable()] = historyFromShorthand("+a").writes;
const RUNBOOK_START_MS = 100;
const UNANSWERED = { outcome: "unknown", revision: null } as const;

/** A write's time is also its ID and its revision. */
function put(key: string, atMs: number, fields: Partial<WriteEntry> = {}): WriteEntry {
  const numbers = { id: atMs, sentAtMs: atMs, atMs: atMs + 1, revision: String(atMs), valueHash: `${key}-${atMs}` };
  return { ...TEMPLATE, key, ...numbers, ...fields };
}

function deletion(key: string, atMs: number, fields: Partial<WriteEntry> = {}): WriteEntry {
  return put(key, atMs, { op: "delete", valueHash: null, ...fields });
}

function storedKeyOf({ key, revision, valueHash }: WriteEntry, fields: Partial<StoredKey> = {}): StoredKey {
  return { key, valueHash: valueHash ?? "", revision, version: "1", ...fields };
}

function member(keys: readonly StoredKey[], fields: Partial<MemberReadBack> = {}): MemberReadBack {
  const stored = new Map(keys.map((storedKey) => [storedKey.key, storedKey]));
  const scan = { complete: true, reason: null, gap: null, isContradictory: false, duplicateKeys: [] };
  const marker = { marker: null, lacksMarker: false, stateHash: null };
  return { node: "n1", pass: "after-convergence", stored, ...scan, ...marker, ...fields };
}

function memberWith(...writes: readonly WriteEntry[]): MemberReadBack {
  return member(writes.map((write) => storedKeyOf(write)));
}

function analyze(
  writes: readonly WriteEntry[],
  members: readonly MemberReadBack[],
  facts: Partial<Facts> = {},
): KeyAnalysis {
  return analyzeKeys({ header: HEADER, entries: [] }, members, {
    histories: keyHistories(writes),
    isPreReset: () => false,
    isAfterRecoveryPoint: () => false,
    writeBack: { explains: () => false, hasReplaced: () => false, mayPrecede: () => false },
    late: new Set(),
    runbookStartMs: RUNBOOK_START_MS,
    emptiedAtMs: Infinity,
    ...facts,
  });
}

test("reports a key that no client has written, and no other", () => {
  const written = put("a", 10);

  expect(analyze([written], [memberWith(written, put("b", 20))]).anomalies).toMatchObject([
    { kind: "phantom", key: "b" },
  ]);
});

test("lists only the unanswered writes that a member lacks", () => {
  const applied = put("a", 10, UNANSWERED);
  const missing = put("b", 20, UNANSWERED);

  expect([...analyze([applied, missing], [memberWith(applied)]).unknownLost]).toEqual([missing]);
});

test("counts a key as lost if it vanishes at the restart of the only member that had it", () => {
  const created = put("a", 10);
  const members = [
    member([]),
    member([storedKeyOf(created)], { node: "n2" }),
    member([], { node: "n2", pass: "after-restart" }),
  ];

  const { lost } = analyze([created, deletion("a", 20, UNANSWERED)], members);

  expect(lost.get(created)).toEqual([{ node: "n2", pass: "after-restart" }]);
});

describe("duplicates", () => {
  const first = put("a", 10);
  const unanswered = put("a", 10, UNANSWERED);

  test.for<[string, WriteEntry, Partial<StoredKey>]>([
    ["revision", first, { revision: "11", version: null }],
    ["version", unanswered, { version: "2" }],
  ])("finds a put that was applied twice by its %s alone", ([, write, fields]) => {
    expect(analyze([write], [member([storedKeyOf(write, fields)])])).toMatchObject({
      anomalies: [{ kind: "duplicated" }],
      canDetectDuplicates: true,
    });
  });

  test("does not explain a version with a put that was sent after the stored one", () => {
    const { anomalies } = analyze([first, put("a", 20, UNANSWERED)], [member([storedKeyOf(first, { version: "2" })])]);

    expect(anomalies).toMatchObject([{ kind: "duplicated" }]);
  });

  test.for<[string, StoredKey[]]>([
    ["no key is stored", []],
    ["no client wrote the value", [storedKeyOf(unanswered, { valueHash: "other" })]],
    ["the put has neither a revision nor a version", [storedKeyOf(unanswered, { version: null })]],
  ])("cannot rule them out if %s", ([, keys]) => {
    expect(analyze([unanswered], [member(keys)]).canDetectDuplicates).toBe(false);
  });
});

describe("a transaction of two puts", () => {
  const first = put("a", 20, { transaction: 20 });
  const second = put("b", 20, { transaction: 20, id: 21 });

  test("is torn if a member lacks one", () => {
    expect(analyze([first, second], [memberWith(first)]).torn).toMatchObject([{ present: [first], missing: [second] }]);
  });

  test("is torn if they are stored at different revisions", () => {
    const keys = [storedKeyOf(first), storedKeyOf(second, { revision: "21" })];

    expect(analyze([first, second], [member(keys)]).torn).toMatchObject([{ present: [first, second], missing: [] }]);
  });
});

describe("a transaction that deletes a key, if a member lacks both that key and the transaction's put", () => {
  /** The key is created 10 ms before the transaction. */
  function writesAt(atMs: number): readonly WriteEntry[] {
    const transaction = { transaction: atMs };
    return [put("a", atMs - 10), deletion("a", atMs, transaction), put("b", atMs, { ...transaction, id: atMs + 1 })];
  }

  const early = writesAt(30);
  const kept = put("kept", 50);

  test("counts as lost with the key's creation if no later write has survived", () => {
    const { lost, torn } = analyze(early, [member([])]);

    expect(new Set(lost.keys())).toEqual(new Set(early));
    expect(torn).toEqual([]);
  });

  test.for<[string, WriteEntry, Partial<Facts>]>([
    ["was sent after the runbook's start", put("kept", RUNBOOK_START_MS + 10), {}],
    ["went to an empty cluster", kept, { emptiedAtMs: 40 }],
    ["got no answer", put("kept", 50, UNANSWERED), {}],
  ])("counts as lost with the key's creation if the only surviving write %s", ([, survivor, facts]) => {
    const { lost } = analyze([...early, survivor], [memberWith(survivor)], facts);

    expect(new Set(lost.keys())).toEqual(new Set(early));
  });

  test("counts as lost with the key's creation if a later put's key has only its old value", () => {
    const old = put("kept", 5);

    expect([...analyze([old, ...early, kept], [memberWith(old)]).lost.keys()]).toEqual(
      expect.arrayContaining([...early]),
    );
  });

  test("is torn if a later write has survived", () => {
    expect(analyze([...early, kept], [memberWith(kept)]).torn).toHaveLength(1);
  });

  test("is torn if the key was created after the runbook's start", () => {
    expect(analyze(writesAt(130), [member([])]).torn).toHaveLength(1);
  });

  test("is torn if the member's other losses are from before the runbook", () => {
    expect(analyze([put("lost", 50), ...writesAt(130)], [member([])]).torn).toHaveLength(1);
  });

  test("is torn if the member's other losses are in transactions", () => {
    const lost = put("lost", 110, { transaction: 110 });

    expect(analyze([lost, ...writesAt(130)], [member([])]).torn).toHaveLength(1);
  });

  test("is torn if the recovery point explains the member's other losses", () => {
    const rolledBack = put("lost", 110);
    const isAfterRecoveryPoint = (write: WriteEntry): boolean => write === rolledBack;

    expect(analyze([rolledBack, ...writesAt(130)], [member([])], { isAfterRecoveryPoint }).torn).toHaveLength(1);
  });

  test("is not torn if the member had stopped receiving writes before the key was created", () => {
    expect(analyze([put("lost", 110), ...writesAt(130), put("later", 150)], [member([])]).torn).toEqual([]);
  });
});
