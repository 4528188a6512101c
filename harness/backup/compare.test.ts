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
} from "../../fixtures/inspect/dqlite-folder.ts";
import { etcdFolder, walEntries, type FolderSpec } from "../../fixtures/inspect/etcd-folder.ts";
import { withFlippedBits, inMemoryFolder, withoutFile, type FileContents } from "../../fixtures/inspect/folder.ts";
import { compareStores, type Comparison } from "./compare.ts";
import { inspectStore, detectStoreKinds } from "./index.ts";
import type { StoreReport } from "./report.ts";

/** The folders under the names a, b, c. */
function compare(...folders: readonly FileContents[]): Comparison {
  return compareStores(folders.map((files, at) => report(files, "abc"[at] ?? "more")));
}

function report(files: FileContents, path: string): StoreReport {
  const [store = "etcd"] = detectStoreKinds(Object.keys(files));
  return inspectStore(inMemoryFolder(files, path), store);
}

/** Entries 1 to 10 of term 1 in a closed segment, and what else there is in another. */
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
  test("the longer log of the same term is the freshest; the other is its beginning", () => {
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

  test("a longer log with a lower term loses, and what only it has is said", () => {
    const { freshest, candidates } = compare(log(1, 2, entriesOfTerm(2, 500, 11)), log(2, 3, entriesOfTerm(3, 4, 11)));
    expect(freshest).toEqual(["b"]);
    expect(candidates[0]).toMatchObject({
      loss: { atMost: 4n, atLeast: 0n, fromIndex: 11n, toIndex: 14n },
      droppedByFreshest: { atMost: 500n, fromIndex: 11n, toIndex: 510n },
    });
  });

  test("two that hold the same are both the freshest", () => {
    const { freshest, candidates } = compare(
      log(1, 2, entriesOfTerm(2, 5, 11)),
      log(2, 2, entriesOfTerm(2, 5, 11)),
      log(3, 2, []),
    );
    expect(freshest).toEqual(["a", "b"]);
    expect(candidates[1]).toMatchObject({ loss: { atMost: 0n, fromIndex: null, toIndex: null } });
  });

  test("equal names with other content are told apart: other entries, or the same in other batches", () => {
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

  test("the freshest is damaged: the best without damage is named, and what it lacks", () => {
    const damaged = withFlippedBits(log(1, 2, entriesOfTerm(2, 8, 11)), closedSegmentName(1, 10), 300, 1);
    const { freshest, furthest, candidates, reasons } = compare(damaged, log(2, 2, entriesOfTerm(2, 5, 11)));
    expect(freshest).toEqual(["b"]);
    expect(furthest).toEqual(["a"]);
    expect(reasons).toContainEqual(expect.stringContaining("a is damaged, but has later entries"));
    expect(candidates[0]?.droppedByFreshest).toMatchObject({ atMost: 3n, fromIndex: 16n, toIndex: 18n });
  });

  test("all are damaged: cannot tell", () => {
    const damaged = withFlippedBits(log(1, 2, entriesOfTerm(2, 8, 11)), closedSegmentName(11, 18), 100, 1);
    expect(compare(damaged)).toMatchObject({ freshest: [], furthest: ["a"], reasons: ["every store is damaged"] });
  });

  test("one entry of one term that differs: two clusters or damage, and no freshest", () => {
    const other = [...entriesOfTerm(2, 4, 11), { term: 2, data: Buffer.from("something else!!") }];
    const { freshest, contradicts, reasons } = compare(log(1, 2, entriesOfTerm(2, 5, 11)), log(2, 2, other));
    expect({ freshest, contradicts }).toEqual({ freshest: [], contradicts: true });
    expect(reasons[0]).toContain("entry 15 of term 2 differs in its content");
  });

  test("a segment is missing before an open one, which only another folder shows", () => {
    const open = { "open-1": openSegment(entriesOfTerm(2, 3, 16)) };
    const whole = { ...log(1, 2, entriesOfTerm(2, 5, 11)), ...open };
    expect(
      compare(whole, withoutFile({ ...whole, "info.yaml": Buffer.from("ID: 2\n") }, closedSegmentName(11, 15))),
    ).toMatchObject({ freshest: [], contradicts: true });
  });

  test("logs that cannot have parted like that", () => {
    const a = log(1, 3, [...entriesOfTerm(2, 2, 11), ...entriesOfTerm(3, 2, 13)]);
    const b = log(2, 3, [...entriesOfTerm(1, 2, 11), ...entriesOfTerm(3, 2, 13)]);
    expect(compare(a, b).reasons[0]).toContain("though entry 14 is the same in both");
  });

  test("no entry in common: bounded by what was committed, where the members are the same", () => {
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

  test("no entry and no member in common: cannot tell", () => {
    const a = { ...metadataFile(7, 4), ...snapshotFiles(3, 90) };
    const b = { ...metadataFile(7, 4), ...snapshotFiles(4, 500, undefined, [{ id: 7, address: "elsewhere:1" }]) };
    expect(compare(a, b)).toMatchObject({
      freshest: [],
      contradicts: false,
      reasons: [expect.stringContaining("share no entry and no member")],
    });
  });

  test("members given by hand: the mark has term 1, so it is not ordered", () => {
    const made = log(1, 9, [
      ...entriesOfTerm(9, 3, 11),
      { term: 1, kind: 3, data: encodeMemberList(DEFAULT_SERVERS.slice(0, 1)) },
    ]);
    const { freshest, reasons } = compare(made, log(2, 9, entriesOfTerm(9, 2, 11)));

    expect(freshest).toEqual([]);
    expect(reasons[0]).toContain("a forced membership change");
    expect(compare(made).freshest).toEqual(["a"]);
  });

  test("two folders of one member", () => {
    expect(compare(log(1, 2, entriesOfTerm(2, 5, 11)), log(1, 2, [])).reasons).toEqual([
      expect.stringContaining("of the same member"),
    ]);
  });
});

describe("etcd", () => {
  const member = (id: number, over: Partial<FolderSpec>): FileContents =>
    etcdFolder({
      memberId: BigInt(id),
      wal: [[...walEntries(2, 1, 20), { kind: "state", term: 2, committed: 18 }]],
      applied: 18,
      ...over,
    });
  const behind = (to: number): FolderSpec["wal"] => [
    [...walEntries(2, 1, to), { kind: "state", term: 2, committed: to - 1 }],
  ];

  test("the longer log, and how much of the loss was surely committed", () => {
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

  // As --force-new-cluster leaves it when there was an entry beyond the commit.
  test("one that was made a cluster of its own by hand writes entries in the same term: not ordered", () => {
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

  test("a restored cluster has another id: not compared", () => {
    const { freshest, reasons } = compare(member(1, {}), member(2, { clusterId: 5n }));
    expect(freshest).toEqual([]);
    expect(reasons[0]).toContain("to two clusters (ef37ad9dc622a7c4 and 5)");
  });

  test("with dqlite: not compared", () => {
    expect(compare(member(1, {}), log(1, 2, [])).reasons[0]).toContain("stores of etcd and dqlite cannot be compared");
  });
});

describe("which store a folder is", () => {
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
  ])("%s", (names, stores) => expect(detectStoreKinds(names)).toEqual(stores));
});
