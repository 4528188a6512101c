import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { PAGE_BYTES } from "../../../../fixtures/builders/inspect/bolt-file.ts";
import {
  etcdFolder,
  walEntries,
  type FolderSpec,
  type WalRecordSpec,
} from "../../../../fixtures/builders/inspect/etcd-folder.ts";
import {
  withTruncatedFile,
  withFlippedBits,
  inMemoryFolder,
  withoutFile,
  type FileContents,
} from "../../../../fixtures/builders/inspect/folder.ts";
import type { InspectionFinding, StoreReport } from "../report.ts";
import { readEtcd } from "./read.ts";

const FIRST = "member/wal/0000000000000000-0000000000000000.wal";
const SECOND = "member/wal/0000000000000001-000000000000000b.wal";
const SNAP = "member/snap/0000000000000002-0000000000000008.snap";
const DB = "member/snap/db";

/** Entries 1 to 5 in term 1, 6 to 16 in term 2, of which 15 are committed; a snapshot at 8. */
const MEMBER: FolderSpec = {
  wal: [
    [
      ...walEntries(1, 1, 5),
      { kind: "state", term: 1, committed: 5 },
      ...walEntries(2, 6, 8),
      { kind: "state", term: 2, committed: 8 },
      { kind: "snapshot", term: 2, index: 8 },
      ...walEntries(2, 9, 10),
      { kind: "state", term: 2, committed: 10 },
    ],
    [{ kind: "state", term: 2, committed: 10 }, ...walEntries(2, 11, 16), { kind: "state", term: 3, committed: 15 }],
  ],
  snaps: [[2, 8]],
  applied: 15,
  revision: 100,
};

// 64 MB of zeros in each file are made once.
const WHOLE = etcdFolder(MEMBER);
/** The same folder with a short WAL file. */
const small = (member: Partial<FolderSpec> = {}): FileContents =>
  etcdFolder({ ...MEMBER, allocatedBytes: 4096, ...member });

function read(files: FileContents): StoreReport {
  return readEtcd(inMemoryFolder(files));
}

/** Returns the findings, except for the one about the short WAL file. */
function findings(files: FileContents): readonly InspectionFinding[] {
  return read(files).findings.filter(({ what }) => !what.includes("etcd allocates"));
}

describe("an intact folder", () => {
  test("reports the identity, log, snapshots and database", () => {
    expect(read(WHOLE)).toMatchObject({
      identity: { clusterId: 0xef37ad9dc622a7c4n, memberId: 0x8211f1d0f64f3269n },
      currentTerm: 3n,
      last: { term: 2n, index: 16n },
      lastIn: SECOND,
      beyond: null,
      committedAtLeast: 15n,
      snapshots: [{ file: SNAP, position: { term: 2n, index: 8n } }],
      backend: { appliedIndex: 15n, appliedTerm: 2n, revision: 100n, storageVersion: null, clusterVersion: null },
      findings: [],
    });
  });

  test("reads the member subfolder by itself", () => {
    const inside = Object.fromEntries(
      Object.entries(WHOLE).map(([name, bytes]) => [name.slice("member/".length), bytes]),
    );
    expect(read(inside)).toMatchObject({ last: { index: 16n }, findings: [] });
  });

  const [firstFile = [], secondFile = []] = MEMBER.wal;
  test.each<readonly [string, Partial<FolderSpec>, Partial<StoreReport>]>([
    [
      "a new leader replaces what was not committed",
      {
        wal: [
          firstFile,
          [...secondFile, { kind: "entry", term: 4, index: 16 }, { kind: "state", term: 4, committed: 16 }],
        ],
      },
      { last: { term: 4n, index: 16n } },
    ],
    [
      "a new leader replaces more than it writes",
      {
        wal: [
          firstFile,
          [
            { kind: "state", term: 2, committed: 10 },
            ...walEntries(2, 11, 16),
            { kind: "entry", term: 5, index: 12 },
            { kind: "state", term: 5, committed: 11 },
          ],
        ],
        applied: 11,
      },
      { last: { term: 5n, index: 12n } },
    ],
    [
      "a leader sent a snapshot beyond the log",
      {
        wal: [
          firstFile,
          [
            ...secondFile,
            { kind: "snapshot", term: 4, index: 90 },
            { kind: "state", term: 4, committed: 90 },
            ...walEntries(4, 91, 92),
          ],
        ],
        snaps: [
          [2, 8],
          [4, 90],
        ],
        applied: 90,
      },
      { last: { term: 4n, index: 92n } },
    ],
    [
      "a leader sent a snapshot, and nothing yet behind it",
      {
        wal: [
          firstFile,
          [...secondFile, { kind: "snapshot", term: 4, index: 90 }, { kind: "state", term: 4, committed: 90 }],
        ],
        snaps: [[4, 90]],
        applied: 90,
      },
      { last: { term: 4n, index: 90n } },
    ],
    ["there is no entry yet", { wal: [[]], snaps: [], applied: 0 }, { last: null }],
  ])("finds the end of the log when %s", (_, member, expected) => {
    const files = small(member);
    expect(findings(files)).toEqual([]);
    expect(read(files)).toMatchObject(expected);
  });

  test("accepts a purged WAL file that a snapshot covers", () => {
    const files = withoutFile(
      small({
        snaps: [[2, 8]],
        wal: [MEMBER.wal[0] ?? [], [...(MEMBER.wal[1] ?? []), { kind: "snapshot", term: 2, index: 12 }]],
      }),
      FIRST,
    );

    const sent = {
      ...files,
      "member/snap/0000000000000002-000000000000000c.snap":
        small({ snaps: [[2, 12]] })["member/snap/0000000000000002-000000000000000c.snap"] ?? Buffer.alloc(0),
    };

    expect(findings(sent)).toEqual([]);
    expect(read(sent)).toMatchObject({ last: { term: 2n, index: 16n }, snapshots: [{ position: { index: 12n } }] });
  });
});

describe("a damaged folder", () => {
  const files = small();
  const written = lastWrittenByte(files[SECOND] ?? Buffer.alloc(0));
  const after = (...records: readonly WalRecordSpec[]): FileContents =>
    small({ wal: [MEMBER.wal[0] ?? [], [...(MEMBER.wal[1] ?? []), ...records]] });
  test.each<readonly [string, FileContents, InspectionFinding["kind"], string, Partial<StoreReport>]>([
    [
      "a corrupt entry before valid records",
      withFlippedBits(files, FIRST, 180, 1),
      "damage",
      "valid records follow",
      {},
    ],
    [
      "a corrupt length before valid records",
      withFlippedBits(files, SECOND, 149, 1),
      "damage",
      "truncates the file here at startup, and silently drops the entries up to 16",
      { last: { term: 2n, index: 12n }, beyond: { term: 2n, index: 16n } },
    ],
    [
      "a corrupt padding flag",
      withFlippedBits(files, SECOND, 215, 0x10),
      "damage",
      "etcd ignores this",
      { last: { term: 2n, index: 16n }, beyond: null },
    ],
    [
      "a corrupt last record",
      withFlippedBits(files, SECOND, written - 3, 1),
      "damage",
      "corrupt record",
      { last: { term: 2n, index: 16n } },
    ],
    ["a file of the WAL that is cut off", withTruncatedFile(files, SECOND, 100), "cannot-tell", "a torn write", {}],
    [
      "an older file of the WAL that is cut off",
      withTruncatedFile(files, FIRST, 300),
      "damage",
      "the file ends within",
      { beyond: { term: 2n, index: 16n } },
    ],
    [
      "a missing older WAL file",
      withoutFile(small({ wal: [...MEMBER.wal, []] }), SECOND),
      "damage",
      "file 1 of the WAL is missing",
      {},
    ],
    [
      "a missing first WAL file that no snapshot covers",
      withoutFile(withoutFile(files, FIRST), SNAP),
      "damage",
      "are missing",
      { last: null, beyond: { term: 2n, index: 16n } },
    ],
    ["a missing WAL", withoutFile(withoutFile(files, FIRST), SECOND), "damage", "--wal-dir", { last: null }],
    [
      "a hole in the WAL",
      small({
        wal: [[...walEntries(1, 1, 3), ...walEntries(1, 6, 9), { kind: "state", term: 1, committed: 3 }]],
        snaps: [],
        applied: 3,
      }),
      "damage",
      "entries 4 to 5 are missing",
      { last: { term: 1n, index: 3n }, beyond: { term: 1n, index: 9n } },
    ],
    [
      "data after the end of the WAL",
      withFlippedBits(files, SECOND, 4000, 1),
      "cannot-tell",
      "a torn write",
      { last: { term: 2n, index: 16n } },
    ],
    [
      "a corrupt .snap file",
      withFlippedBits(files, SNAP, 20, 1),
      "note",
      "checksum mismatch",
      { last: { term: 2n, index: 16n }, snapshots: [] },
    ],
    ["an empty .snap file", { ...files, [SNAP]: Buffer.alloc(0) }, "note", "is empty", {}],
    ["a missing database", withoutFile(files, DB), "damage", "is missing", { backend: null }],
    ["a database that is cut off", withTruncatedFile(files, DB, 3 * PAGE_BYTES), "damage", "is truncated", {}],
    [
      "one corrupt meta page",
      withFlippedBits(files, DB, PAGE_BYTES + 20, 1),
      "cannot-tell",
      "meta page 1",
      { backend: { appliedIndex: 15n, appliedTerm: 2n, revision: 100n, storageVersion: null, clusterVersion: null } },
    ],
    [
      "two corrupt meta pages",
      withFlippedBits(withFlippedBits(files, DB, 20, 1), DB, PAGE_BYTES + 20, 1),
      "damage",
      "etcd does not start",
      { backend: null },
    ],
    ["a database that is ahead of the WAL", small({ applied: 17 }), "damage", "the WAL ends with 16", {}],
    ["a database that is behind the snapshot", small({ applied: 7 }), "damage", "behind the snapshot at 8", {}],
    [
      "a rewritten committed entry",
      after({ kind: "entry", term: 4, index: 15 }),
      "damage",
      "is rewritten, though 15 was committed",
      {},
    ],
    ["terms that fall", after({ kind: "state", term: 2, committed: 15 }), "damage", "the term drops", {}],
    ["a commit that falls", after({ kind: "state", term: 3, committed: 14 }), "damage", "drops from 15 to 14", {}],
    [
      "a commit index after the last entry",
      after({ kind: "state", term: 3, committed: 99 }),
      "damage",
      "the last entry is 16",
      {},
    ],
    [
      "what etcd set aside",
      { ...files, "member/snap/0000000000000001-0000000000000004.snap.broken": Buffer.alloc(1) },
      "note",
      "set it aside",
      {},
    ],
  ])("reports %s", (_, changed, kind, what, expected) => {
    expect(
      findings(changed)
        .filter((finding) => finding.kind === kind)
        .map((finding) => finding.what),
    ).toContainEqual(expect.stringContaining(what));
    expect(read(changed)).toMatchObject(expected);
  });

  test("does not predict a failed start when etcd truncates the WAL", () => {
    const descriptions = findings(withFlippedBits(files, SECOND, 149, 1)).map(({ what }) => what);
    expect(descriptions.filter((what) => what.includes("does not start"))).toEqual([]);
  });

  test("reports a WAL that etcd has repaired as a note", () => {
    const repaired = { ...files, [`${SECOND}.broken`]: Buffer.alloc(1) };
    expect(read(repaired).findings).toMatchObject([{ kind: "note", file: SECOND }]);
  });
});

describe("random damage", () => {
  const files = small();
  const baseline = JSON.stringify(read(files).findings);
  const changesFindings = (changed: FileContents): boolean => JSON.stringify(read(changed).findings) !== baseline;
  const place = fc
    .constantFrom(...Object.keys(files))
    .chain((name) => fc.record({ name: fc.constant(name), at: fc.nat((files[name]?.length ?? 1) - 1) }));

  test("detects a flipped byte outside the unchecked ranges", () => {
    const { unchecked } = read(files);
    fc.assert(
      fc.property(place, fc.integer({ min: 1, max: 255 }), ({ name, at }, mask) => {
        const isUnchecked = unchecked.some(
          ({ file, fromByte, toByte }) => file === name && fromByte <= at && at < toByte,
        );
        expect(
          isUnchecked || changesFindings(withFlippedBits(files, name, at, mask)),
          `${name} byte ${at} xor ${mask}`,
        ).toBe(true);
      }),
      { numRuns: 3000 },
    );
  });

  // The types of records have no checksum of their own.
  test("detects a changed type in any record", () => {
    const wal = files[SECOND] ?? Buffer.alloc(0);
    const types = [...wal.keys()].filter(
      (at) => at % 8 === 1 && wal[at - 1] === 8 && (wal[at] ?? 0) <= 5 && (wal[at] ?? 0) > 0,
    );

    expect(types.length).toBeGreaterThan(8);
    for (const at of types) {
      for (let mask = 1; mask < 8; mask++) {
        expect(changesFindings(withFlippedBits(files, SECOND, at, mask)), `byte ${at} xor ${mask}`).toBe(true);
      }
    }
  });

  test("detects a truncated file", () => {
    fc.assert(
      fc.property(place, ({ name, at }) => {
        expect(changesFindings(withTruncatedFile(files, name, at)), `${name} to ${at} bytes`).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  test("returns a report for any file content", () => {
    fc.assert(
      fc.property(fc.constantFrom(...Object.keys(files)), fc.uint8Array({ maxLength: 300 }), (name, bytes) => {
        expect(read({ ...files, [name]: Buffer.from(bytes) }).store).toBe("etcd");
      }),
      { numRuns: 300 },
    );
  });

  test("still reads the log after any flipped byte in the database", () => {
    fc.assert(
      fc.property(fc.nat((files[DB]?.length ?? 1) - 1), fc.integer({ min: 1, max: 255 }), (at, mask) => {
        expect(read(withFlippedBits(files, DB, at, mask)).last).toEqual({ term: 2n, index: 16n });
      }),
      { numRuns: 500 },
    );
  });
});

test.each([
  ["3.6.0", false],
  ["3.7.0", true],
])("reports a stale database of %s without .snap files as damaged: %j", (clusterVersion, isExpected) => {
  const folder = etcdFolder({ ...MEMBER, applied: 7, snaps: [], clusterVersion });
  expect(findings(folder).some(({ kind }) => kind === "damage")).toBe(isExpected);
});

function lastWrittenByte(file: Buffer): number {
  let at = file.length;
  while (at > 0 && file[at - 1] === 0) at--;
  return at;
}
