import { describe, expect, test } from "vitest";
import {
  closedSegmentName,
  closedSegment,
  entriesOfTerm,
  encodeMemberList,
  metadataFile,
  openSegment,
  DEFAULT_SERVERS,
  snapshotFiles,
  type RaftEntryFields,
} from "../../../fixtures/builders/inspect/dqlite-folder.ts";
import { etcdFolder, walEntries, type FolderSpec } from "../../../fixtures/builders/inspect/etcd-folder.ts";
import {
  withFlippedBits,
  inMemoryFolder,
  withoutFile,
  type FileContents,
} from "../../../fixtures/builders/inspect/folder.ts";
import { compareStores, type FolderComparison } from "./compare.ts";
import { inspectStore, detectStoreKinds } from "./index.ts";
import type { StoreReport } from "./report.ts";

/** Compares the folders, named a, b and c. */
function compare(...folders: readonly FileContents[]): FolderComparison {
  return compareStores(folders.map((files, index) => report(files, "abc"[index] ?? "more")));
}

function report(files: FileContents, path: string): StoreReport {
  const [store = "etcd"] = detectStoreKinds(Object.keys(files));
  return inspectStore(inMemoryFolder(files, path), store);
}

/** Builds a folder with entries 1 to 10 of term 1 in one closed segment, and `rest` in a second. */
function log(id: number, term: number, rest: readonly RaftEntryFields[], version = 7): FileContents {
  return {
    ...metadataFile(version, term),
    ...metadataFile(version + 1, term),
    [closedSegmentName(1, 10)]: closedSegment(entriesOfTerm(1, 10)),
    ...(rest.length === 0 ? {} : { [closedSegmentName(11, 10 + rest.length)]: closedSegment(rest) }),
    "info.yaml": Buffer.from(`Address: ${DEFAULT_SERVERS[id - 1]?.address}\nID: ${id}\nRole: 0\n`),
  };
}

const members = (term: number): RaftEntryFields => ({ term, kind: 3, data: encodeMemberList(DEFAULT_SERVERS) });

describe("dqlite", () => {
  test("prefers the longer log within one term", () => {
    const { freshest, candidates, reasons } = compare(
      log(1, 2, entriesOfTerm(2, 5, 11)),
      log(2, 2, entriesOfTerm(2, 8, 11)),
      log(3, 2, []),
    );

    expect(freshest).toEqual(["b"]);
    expect(reasons).toEqual([]);
    expect(candidates[0]).toMatchObject({
      loss: { atMost: 3n, atLeast: 3n, fromIndex: 16n, toIndex: 18n },
      droppedByFreshest: { atMost: 0n },
    });
    expect(candidates[1]).toMatchObject({ loss: null, droppedByFreshest: null });
    expect(candidates[2]).toMatchObject({ loss: { atMost: 8n, fromIndex: 11n, toIndex: 18n } });
  });

  test("prefers the higher term to the longer log, and reports the dropped entries", () => {
    const { freshest, candidates } = compare(log(1, 2, entriesOfTerm(2, 500, 11)), log(2, 3, entriesOfTerm(3, 4, 11)));
    expect(freshest).toEqual(["b"]);
    expect(candidates[0]).toMatchObject({
      loss: { atMost: 4n, atLeast: 0n, fromIndex: 11n, toIndex: 14n },
      droppedByFreshest: { atMost: 500n, fromIndex: 11n, toIndex: 510n },
    });
  });

  test("names both folders as freshest when their logs are equal", () => {
    const { freshest, candidates } = compare(
      log(1, 2, entriesOfTerm(2, 5, 11)),
      log(2, 2, entriesOfTerm(2, 5, 11)),
      log(3, 2, []),
    );
    expect(freshest).toEqual(["a", "b"]);
    expect(candidates[1]).toMatchObject({ loss: { atMost: 0n, fromIndex: null, toIndex: null } });
  });

  test("tells different entries from different batching in files of the same name", () => {
    const five = entriesOfTerm(2, 5, 11);
    const a = log(1, 2, five);
    const rebatched = {
      ...log(2, 2, five),
      [closedSegmentName(11, 15)]: closedSegment(five.slice(0, 2), five.slice(2)),
    };

    expect(compare(a, rebatched)).toMatchObject({
      freshest: ["a", "b"],
      sameNames: [{ file: closedSegmentName(11, 15), entriesDiffer: false }],
    });

    const other = log(2, 3, entriesOfTerm(3, 5, 11));
    expect(compare(a, other)).toMatchObject({
      freshest: ["b"],
      sameNames: [{ file: closedSegmentName(11, 15), folders: ["a", "b"], entriesDiffer: true }],
    });
  });

  test("names the best undamaged folder when the furthest is damaged", () => {
    const damaged = withFlippedBits(log(1, 2, entriesOfTerm(2, 8, 11)), closedSegmentName(1, 10), 300, 1);
    const { freshest, furthest, candidates, reasons } = compare(damaged, log(2, 2, entriesOfTerm(2, 5, 11)));
    expect(freshest).toEqual(["b"]);
    expect(furthest).toEqual(["a"]);
    expect(reasons).toContainEqual(expect.stringContaining("a is damaged, but has later entries"));
    expect(candidates[0]?.droppedByFreshest).toMatchObject({ atMost: 3n, fromIndex: 16n, toIndex: 18n });
  });

  test("names no freshest folder when all are damaged", () => {
    const damaged = withFlippedBits(log(1, 2, entriesOfTerm(2, 8, 11)), closedSegmentName(11, 18), 100, 1);
    expect(compare(damaged)).toMatchObject({ freshest: [], furthest: ["a"], reasons: ["every store is damaged"] });
  });

  test("reports a contradiction when an entry differs within one term", () => {
    const other = [...entriesOfTerm(2, 4, 11), { term: 2, data: Buffer.from("something else!!") }];
    const { freshest, contradicts, reasons } = compare(log(1, 2, entriesOfTerm(2, 5, 11)), log(2, 2, other));
    expect({ freshest, contradicts }).toEqual({ freshest: [], contradicts: true });
    expect(reasons[0]).toContain("entry 15 of term 2 differs in its content");
  });

  test("detects a missing segment before an open one by comparing folders", () => {
    const open = { "open-1": openSegment(entriesOfTerm(2, 3, 16)) };
    const whole = { ...log(1, 2, entriesOfTerm(2, 5, 11)), ...open };
    expect(
      compare(whole, withoutFile({ ...whole, "info.yaml": Buffer.from("ID: 2\n") }, closedSegmentName(11, 15))),
    ).toMatchObject({ freshest: [], contradicts: true });
  });

  test("reports a contradiction when terms differ before a common entry", () => {
    const a = log(1, 3, [...entriesOfTerm(2, 2, 11), ...entriesOfTerm(3, 2, 13)]);
    const b = log(2, 3, [...entriesOfTerm(1, 2, 11), ...entriesOfTerm(3, 2, 13)]);
    expect(compare(a, b).reasons[0]).toContain("though entry 14 is the same in both");
  });

  test("bounds the loss by the commit index when the logs share no entry", () => {
    const stale = {
      ...metadataFile(7, 4),
      ...metadataFile(8, 4),
      ...snapshotFiles(3, 90),
      [closedSegmentName(81, 100)]: closedSegment(entriesOfTerm(3, 19, 81), [members(3)]),
    };
    const fresh = {
      ...metadataFile(7, 4),
      ...metadataFile(8, 4),
      ...snapshotFiles(4, 500),
      [closedSegmentName(495, 520)]: closedSegment(entriesOfTerm(4, 26, 495)),
    };
    const { freshest, candidates, reasons } = compare(stale, fresh);

    expect(freshest).toEqual(["b"]);
    expect(candidates[0]?.loss).toMatchObject({
      atMost: 430n,
      atLeast: 420n,
      knownCommitted: 400n,
      fromIndex: 91n,
      toIndex: 520n,
    });
    expect(reasons).toContainEqual(expect.stringContaining("no entry in common with the freshest"));
  });

  test("does not rank folders that share no entry and no member", () => {
    const a = { ...metadataFile(7, 4), ...snapshotFiles(3, 90) };
    const b = { ...metadataFile(7, 4), ...snapshotFiles(4, 500, undefined, [{ id: 7, address: "elsewhere:1" }]) };
    expect(compare(a, b)).toMatchObject({
      freshest: [],
      contradicts: false,
      reasons: [expect.stringContaining("share no entry and no member")],
    });
  });

  test("does not rank a log that ends with a forced membership change", () => {
    const reconfigured = log(1, 9, [
      ...entriesOfTerm(9, 3, 11),
      { term: 1, kind: 3, data: encodeMemberList(DEFAULT_SERVERS.slice(0, 1)) },
    ]);
    const { freshest, reasons } = compare(reconfigured, log(2, 9, entriesOfTerm(9, 2, 11)));

    expect(freshest).toEqual([]);
    expect(reasons[0]).toContain("a forced membership change");
    expect(compare(reconfigured).freshest).toEqual(["a"]);
  });

  test("warns about two copies of the same member", () => {
    expect(compare(log(1, 2, entriesOfTerm(2, 5, 11)), log(1, 2, [])).reasons).toEqual([
      expect.stringContaining("of the same member"),
    ]);
  });
});

describe("etcd", () => {
  const member = (id: number, overrides: Partial<FolderSpec>): FileContents =>
    etcdFolder({
      memberId: BigInt(id),
      wal: [[...walEntries(2, 1, 20), { kind: "state", term: 2, committed: 18 }]],
      applied: 18,
      ...overrides,
    });
  const behind = (to: number): FolderSpec["wal"] => [
    [...walEntries(2, 1, to), { kind: "state", term: 2, committed: to - 1 }],
  ];

  test("prefers the longer log, and counts the committed entries that the other lacks", () => {
    const { freshest, candidates } = compare(member(1, {}), member(2, { wal: behind(12), applied: 11 }));
    expect(freshest).toEqual(["a"]);
    expect(candidates[1]?.loss).toMatchObject({
      atMost: 8n,
      atLeast: 8n,
      knownCommitted: 6n,
      fromIndex: 13n,
      toIndex: 20n,
    });
  });

  // --force-new-cluster overwrites an uncommitted entry within the same term.
  test("does not rank a member after --force-new-cluster", () => {
    const records = [...walEntries(2, 1, 20), { kind: "state", term: 2, committed: 19 }] as const;
    const forced = member(1, { wal: [[...records, { kind: "entry", term: 2, index: 20, data: "remove the others" }]] });
    const { freshest, reasons, contradicts } = compare(forced, member(2, { wal: [records] }));
    expect({ freshest, contradicts }).toEqual({ freshest: [], contradicts: true });
    expect(reasons).toEqual([
      expect.stringContaining("a forced new cluster"),
      expect.stringContaining("a ends with a forced membership change"),
    ]);
    expect(report(forced, "a").findings).toMatchObject([
      { kind: "note", what: expect.stringContaining("from entry 20 on") },
    ]);
  });

  test("does not rank folders with different cluster ids", () => {
    const { freshest, reasons } = compare(member(1, {}), member(2, { clusterId: 5n }));
    expect(freshest).toEqual([]);
    expect(reasons[0]).toContain("to two clusters (ef37ad9dc622a7c4 and 5)");
  });

  test("does not rank an etcd folder against a dqlite folder", () => {
    expect(compare(member(1, {}), log(1, 2, [])).reasons[0]).toContain("stores of etcd and dqlite cannot be compared");
  });
});

describe("detectStoreKinds", () => {
  test.each<readonly [readonly string[], readonly string[]]>([
    [["metadata1", "cluster.crt"], ["dqlite"]],
    [["0000000000000001-0000000000000001"], ["dqlite"]],
    [["member/wal/0000000000000000-0000000000000000.wal"], ["etcd"]],
    [["snap/db"], ["etcd"]],
    [
      ["metadata1", "member/snap/db"],
      ["dqlite", "etcd"],
    ],
    [["a/metadata1", "readme"], []],
  ])("classifies the files %j as %j", (names, stores) => expect(detectStoreKinds(names)).toEqual(stores));
});
