import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  closedSegmentName,
  closedSegment,
  snapshotContent,
  entriesOfTerm,
  encodeMemberList,
  metadataFile,
  openSegment,
  DEFAULT_SERVERS,
  snapshotFiles,
  type RaftEntryFields,
} from "../../../../fixtures/builders/inspect/dqlite-folder.ts";
import {
  withTruncatedFile,
  withFlippedBits,
  inMemoryFolder,
  withoutFile,
  type FileContents,
} from "../../../../fixtures/builders/inspect/folder.ts";
import type { InspectionFinding, StoreReport } from "../report.ts";
import { readDqlite } from "./read.ts";

/** Entries 1 to 10 in term 1, 11 to 30 in term 2; a snapshot at 20. */
const CLOSED: FileContents = {
  [closedSegmentName(1, 10)]: closedSegment(entriesOfTerm(1, 4), entriesOfTerm(1, 6, 5)),
  [closedSegmentName(11, 20)]: closedSegment(entriesOfTerm(2, 10, 11)),
  [closedSegmentName(21, 30)]: closedSegment(entriesOfTerm(2, 10, 21)),
};
const WHOLE: FileContents = {
  ...metadataFile(6, 2),
  ...metadataFile(7, 3),
  ...CLOSED,
  "open-1": openSegment(entriesOfTerm(2, 3, 31), entriesOfTerm(3, 2, 34)),
  "open-2": openSegment(),
  ...snapshotFiles(2, 20),
  "info.yaml": Buffer.from("Address: 10.0.0.2:19001\nID: 2\nRole: 0\n"),
  "cluster.yaml": Buffer.from("- Address: 10.0.0.2:19001\n"),
  "cluster.crt": Buffer.from("not ours"),
};

function read(files: FileContents): StoreReport {
  return readDqlite(inMemoryFolder(files));
}

function kinds({ findings }: StoreReport): readonly InspectionFinding["kind"][] {
  return findings.map(({ kind }) => kind);
}

describe("an intact folder", () => {
  test("reports the identity, log and snapshots", () => {
    const report = read(WHOLE);
    expect(report).toMatchObject({
      identity: { clusterId: null, memberId: 2n, address: "10.0.0.2:19001" },
      servers: DEFAULT_SERVERS.map(({ id, address }) => ({ id: BigInt(id), address })),
      currentTerm: 3n,
      last: { term: 3n, index: 35n },
      lastIn: "open-1",
      beyond: null,
      committedAtLeast: 20n,
      forcedReconfigIndex: null,
      snapshots: [{ position: { term: 2n, index: 20n } }],
      findings: [],
    });
    expect(report.log).toHaveLength(1);
    expect(report.log[0]).toMatchObject({ firstIndex: 1n, entries: { length: 35 } });
  });

  test("takes the members from the last membership change", () => {
    const change: RaftEntryFields = { term: 3, kind: 3, data: encodeMemberList([{ id: 9, address: "a:1" }]) };
    expect(read({ ...WHOLE, "open-1": openSegment([change]) }).servers).toEqual([{ id: 9n, address: "a:1" }]);
  });

  test.each<readonly [string, FileContents, Partial<StoreReport>]>([
    [
      "no snapshot yet",
      { ...metadataFile(1, 1), [closedSegmentName(1, 1)]: closedSegment(entriesOfTerm(1, 1)) },
      { last: { term: 1n, index: 1n }, committedAtLeast: null },
    ],
    [
      "a snapshot and nothing else",
      { ...metadataFile(1, 4), ...snapshotFiles(4, 99) },
      { last: { term: 4n, index: 99n }, lastIn: "snapshot-4-99-1000" },
    ],
    [
      "open segments after the snapshot",
      { ...metadataFile(1, 4), ...snapshotFiles(4, 99), "open-7": openSegment(entriesOfTerm(4, 2)) },
      { last: { term: 4n, index: 101n } },
    ],
    [
      "only segments older than the snapshot",
      {
        ...metadataFile(1, 4),
        ...snapshotFiles(4, 99),
        [closedSegmentName(90, 95)]: closedSegment(entriesOfTerm(3, 6)),
      },
      { last: { term: 4n, index: 99n } },
    ],
    ["no entry at all", metadataFile(1, 0), { last: null, log: [] }],
    [
      "a snapshot that is not compressed",
      { ...metadataFile(1, 4), ...snapshotFiles(4, 99, snapshotContent()) },
      { last: { term: 4n, index: 99n } },
    ],
  ])("finds the end of the log with %s", (_, files, expected) => {
    expect(read(files)).toMatchObject({ ...expected, findings: [] });
  });
});

describe("a damaged folder", () => {
  const damagedClosed = withFlippedBits(WHOLE, closedSegmentName(21, 30), 60, 1);
  test.each<readonly [string, FileContents, InspectionFinding["kind"], string, Partial<StoreReport>]>([
    [
      "a wrong byte in a closed segment",
      damagedClosed,
      "damage",
      "corrupt batch",
      { last: { term: 2n, index: 20n }, beyond: { term: 3n, index: 35n } },
    ],
    [
      "a closed segment that is cut off",
      withTruncatedFile(WHOLE, closedSegmentName(11, 20), 100),
      "damage",
      "the file ends within",
      { last: { term: 3n, index: 35n } },
    ],
    [
      "a missing closed segment before the snapshot",
      withoutFile(WHOLE, closedSegmentName(11, 20)),
      "cannot-tell",
      "entries 11 to 20 are missing",
      { last: { term: 3n, index: 35n } },
    ],
    [
      "an empty closed segment",
      { ...WHOLE, [closedSegmentName(21, 30)]: Buffer.alloc(0) },
      "damage",
      "ends with zeros",
      {},
    ],
    [
      "a closed segment with fewer entries than its name says",
      { ...WHOLE, [closedSegmentName(21, 30)]: closedSegment(entriesOfTerm(2, 9)) },
      "damage",
      "holds 9 entries; its name says 10",
      {},
    ],
    [
      "overlapping closed segments",
      { ...WHOLE, [closedSegmentName(25, 30)]: closedSegment(entriesOfTerm(2, 6)) },
      "damage",
      "overlaps",
      { last: { term: 3n, index: 35n } },
    ],
    [
      "a corrupt last batch in an open segment",
      withFlippedBits(WHOLE, "open-1", 8 + 24 + 48 + 48 + 20, 1),
      "cannot-tell",
      "a torn write",
      { last: { term: 2n, index: 33n } },
    ],
    [
      "a corrupt batch before valid ones in an open segment",
      withFlippedBits(WHOLE, "open-1", 40, 1),
      "damage",
      "2 valid entries follow",
      { last: { term: 2n, index: 30n } },
    ],
    [
      "an open segment that is cut off",
      withTruncatedFile(WHOLE, "open-1", 4096),
      "cannot-tell",
      "is 4096 bytes long",
      { last: { term: 3n, index: 35n } },
    ],
    [
      "entries in an open segment after a corrupt one",
      { ...withFlippedBits(WHOLE, "open-1", 40, 1), "open-2": openSegment(entriesOfTerm(3, 1)) },
      "damage",
      "wrong indexes",
      {},
    ],
    [
      "an unknown segment format",
      withFlippedBits(WHOLE, closedSegmentName(21, 30), 0, 6),
      "damage",
      "has the unknown format 7",
      {},
    ],
    ["a draft segment format", withFlippedBits(WHOLE, "open-1", 0, 3), "damage", "has the unknown format 2", {}],
    [
      "an entry of an unknown kind",
      { ...WHOLE, [closedSegmentName(21, 30)]: closedSegment([{ term: 2, kind: 4 as 3 }]) },
      "damage",
      "unknown kind 4",
      {},
    ],
    [
      "a wrong byte in a compressed snapshot",
      withFlippedBits(WHOLE, "snapshot-2-20-1000", 500, 1),
      "damage",
      "content checksum mismatch",
      { last: { term: 3n, index: 35n } },
    ],
    [
      "a snapshot that is cut off",
      withTruncatedFile(WHOLE, "snapshot-2-20-1000", 500),
      "damage",
      "cannot be unpacked",
      {},
    ],
    [
      "a snapshot without compression that is cut off",
      { ...WHOLE, ...snapshotFiles(2, 20, snapshotContent().subarray(0, 4000)) },
      "damage",
      "ends within database 1 of 1",
      {},
    ],
    [
      "a wrong byte in a snapshot's .meta",
      withFlippedBits(WHOLE, "snapshot-2-20-1000.meta", 50, 1),
      "damage",
      "checksum mismatch",
      {},
    ],
    [
      "a snapshot without .meta",
      withoutFile(WHOLE, "snapshot-2-20-1000.meta"),
      "note",
      "lacks snapshot-2-20-1000.meta",
      { last: { term: 3n, index: 35n } },
    ],
    ["an empty snapshot", { ...WHOLE, "snapshot-2-20-1000": Buffer.alloc(0) }, "note", "with its data", {}],
    [
      "missing metadata",
      withoutFile(withoutFile(WHOLE, "metadata1"), "metadata2"),
      "cannot-tell",
      "metadata1 and metadata2 are missing",
      { currentTerm: null },
    ],
    [
      "metadata that is cut off",
      withTruncatedFile(WHOLE, "metadata1", 31),
      "cannot-tell",
      "has 31 bytes of 32",
      { currentTerm: 2n },
    ],
    [
      "metadata versions that are not consecutive",
      { ...WHOLE, ...metadataFile(12, 9) },
      "cannot-tell",
      "are not consecutive",
      { currentTerm: 9n },
    ],
    [
      "metadata in the other's file",
      { ...WHOLE, metadata1: WHOLE["metadata2"] ?? Buffer.alloc(0) },
      "damage",
      "belongs in the other file",
      {},
    ],
    [
      "metadata with a lower term than the log",
      { ...WHOLE, ...metadataFile(7, 2) },
      "cannot-tell",
      "stale or foreign metadata",
      {},
    ],
    ["terms that fall", { ...WHOLE, "open-1": openSegment(entriesOfTerm(1, 1)) }, "damage", "the term drops", {}],
    [
      "a segment that dqlite set aside",
      { ...WHOLE, "corrupt-17-open-1": Buffer.alloc(9) },
      "cannot-tell",
      "set it aside",
      {},
    ],
  ])("reports %s", (_, files, kind, what, expected) => {
    const report = read(files);
    const descriptions = report.findings.filter((finding) => finding.kind === kind).map((finding) => finding.what);

    expect(descriptions).toContainEqual(expect.stringContaining(what));
    expect(report).toMatchObject(expected);
  });

  // An open segment does not store its first index, so only a comparison with another folder shows the loss.
  test("numbers the open segment too low when the last closed segment is missing", () => {
    const report = read(withoutFile(WHOLE, closedSegmentName(21, 30)));
    expect(report.last).toEqual({ term: 3n, index: 25n });
  });

  test("reports a gap between the snapshot and the log", () => {
    const report = read({
      ...withoutFile(WHOLE, closedSegmentName(21, 30)),
      [closedSegmentName(25, 30)]: closedSegment(entriesOfTerm(2, 6)),
    });
    expect(report).toMatchObject({ last: { term: 2n, index: 20n }, beyond: { term: 3n, index: 35n } });
    expect(kinds(report)).toContain("damage");
  });

  test("finds no usable entry when the snapshot and the first segment are missing", () => {
    const report = read(withoutFile(withoutFile(WHOLE, "snapshot-2-20-1000"), closedSegmentName(1, 10)));
    expect(report).toMatchObject({ last: null, beyond: { term: 3n, index: 35n } });
  });

  test("reports a forced membership change as a note", () => {
    const mark = closedSegment([{ term: 1, kind: 3, data: encodeMemberList(DEFAULT_SERVERS.slice(0, 1)) }]);
    const report = read({ ...withoutFile(withoutFile(WHOLE, "open-1"), "open-2"), [closedSegmentName(31, 31)]: mark });
    expect(report).toMatchObject({ forcedReconfigIndex: 31n, last: { term: 1n, index: 31n }, servers: { length: 1 } });
    expect(kinds(report)).toEqual(["note"]);
  });
});

describe("random damage", () => {
  // Short open segments keep random offsets out of the zeros. Findings about their size are in the baseline.
  const small: FileContents = {
    ...WHOLE,
    "open-1": Buffer.concat([closedSegment(entriesOfTerm(2, 3, 31), entriesOfTerm(3, 2, 34))], 1024),
    "open-2": Buffer.alloc(512),
  };
  const baseline = read(small);
  const changesFindings = (files: FileContents): boolean =>
    JSON.stringify(read(files).findings) !== JSON.stringify(baseline.findings);
  const names = Object.keys(small).filter((name) => !/^(info|cluster)/.test(name));
  const place = fc
    .constantFrom(...names)
    .chain((name) => fc.record({ name: fc.constant(name), at: fc.nat((small[name]?.length ?? 1) - 1) }));

  test("detects a flipped byte outside the unchecked ranges", () => {
    fc.assert(
      fc.property(place, fc.integer({ min: 1, max: 255 }), ({ name, at }, mask) => {
        const isUnchecked = baseline.unchecked.some(
          ({ file, fromByte, toByte }) => file === name && fromByte <= at && at < toByte,
        );
        expect(isUnchecked || changesFindings(withFlippedBits(small, name, at, mask)), `${name} byte ${at}`).toBe(true);
      }),
      { numRuns: 2000 },
    );
  });

  test("detects a truncated file", () => {
    fc.assert(
      fc.property(place, ({ name, at }) => {
        expect(changesFindings(withTruncatedFile(small, name, at)), `${name} to ${at} bytes`).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  test("returns a report for any file content", () => {
    fc.assert(
      fc.property(fc.constantFrom(...names), fc.uint8Array({ maxLength: 300 }), (name, bytes) => {
        expect(read({ ...small, [name]: Buffer.from(bytes) }).store).toBe("dqlite");
      }),
      { numRuns: 500 },
    );
  });
});
