import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { execaSync } from "execa";
import { describe, expect, test, type TestContext } from "vitest";
import {
  gzipBomb,
  snapshotOf,
  tarOf,
  zipOf,
  type ArchiveEntry,
} from "../../../../fixtures/builders/inspect/archives.ts";
import { runInspect } from "../../../../fixtures/helpers/inspect-command.ts";
import {
  closedSegment,
  closedSegmentName,
  entriesOfTerm,
  metadataFile,
} from "../../../../fixtures/builders/inspect/dqlite-folder.ts";
import { etcdDataDirectory, WAL_FILE } from "../../../../fixtures/builders/inspect/stored-backups.ts";
import { withFlippedBits, withoutFile, type FileContents } from "../../../../fixtures/builders/inspect/folder.ts";
import { checkMalformedBackups } from "../../../../fixtures/builders/inspect/malformed-backups.ts";
import { capturedTerminal } from "../../../../fixtures/fakes/workers/captured-terminal.ts";

const SNAPSHOT = snapshotOf(3);
const EMPTY = Buffer.of();
const SKIPPABLE_FRAME = Buffer.from("502a4d180400000000000000", "hex");

/** Writes the files, and runs `inspect` in their folder. */
async function inspectFiles(files: Readonly<Record<string, Buffer>>, ...args: readonly string[]) {
  using terminal = capturedTerminal();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(terminal.cwd, name), content);

  return await runInspect(terminal.cwd, ...args);
}

function xz(content: Buffer, context: TestContext, ...options: readonly string[]): Buffer {
  const { failed, stdout } = execaSync("xz", ["-0", ...options], {
    input: content,
    encoding: "buffer",
    stripFinalNewline: false,
    reject: false,
  });
  context.skip(failed, "It needs xz. Install xz-utils.");
  return Buffer.from(stdout);
}

function entry(content: Buffer): ArchiveEntry {
  return { name: "../entry", content };
}

function halvesOf(bytes: Buffer): readonly Buffer[] {
  return [bytes.subarray(0, bytes.length / 2), bytes.subarray(bytes.length / 2)];
}

function answer(code: number, text: string): unknown {
  return { code, out: expect.stringContaining(text) as string };
}

test.for(
  Object.entries({
    "a plain file": SNAPSHOT,
    zstd: zstdCompressSync(SNAPSHOT),
    "several frames of zstd": Buffer.concat([
      SKIPPABLE_FRAME,
      ...halvesOf(SNAPSHOT).map((half) => zstdCompressSync(half)),
    ]),
    "a tar in a zip": zipOf(entry(tarOf(entry(SNAPSHOT)))),
    "a tar with a folder that has a size": tarOf({ ...entry(EMPTY), type: "5", size: 4096 }, entry(SNAPSHOT)),
    "a padded gzip in a tar": tarOf(entry(Buffer.concat([gzipSync(SNAPSHOT), Buffer.alloc(3e6)]))),
  }),
)("passes a snapshot in %s without promising a restore", async ([, backup]) => {
  expect(await inspectFiles({ backup }, "backup")).toEqual(
    answer(0, "No damage found. To test a restore, add --restore"),
  );
});

test("does not pass a snapshot without keys", async () => {
  expect(await inspectFiles({ backup: snapshotOf(0) }, "backup")).toEqual(answer(4, "The backup contains no keys"));
});

test.for(
  Object.entries({
    "a zip in a tar": tarOf(entry(zipOf(entry(SNAPSHOT)))),
    "a zip in a gzip": gzipSync(zipOf(entry(SNAPSHOT))),
    "a zip that uses bzip2": zipOf({ ...entry(SNAPSHOT), method: 12 }),
    "two snapshots": tarOf(entry(SNAPSHOT), entry(SNAPSHOT)),
    "a sparse file": tarOf({ ...entry(SNAPSHOT), type: "S" }),
    "four layers": gzipSync(gzipSync(gzipSync(gzipSync(SNAPSHOT)))),
  }),
)("is inconclusive for %s", async ([, backup]) => {
  expect(await inspectFiles({ backup }, "backup")).toEqual(answer(4, "unpack it first"));
});

test.for(
  Object.entries({
    zeros: () => gzipBomb(EMPTY, 100),
    "a database in two layers": () => gzipSync(gzipBomb(SNAPSHOT, 1000)),
    "several entries": () => tarOf(entry(gzipBomb(EMPTY, 20)), entry(gzipBomb(EMPTY, 20))),
    "a zip entry": () => zipOf(entry(Buffer.alloc(33e6))),
  }),
)("stops unpacking a bomb made of %s", async ([, build]) => {
  expect(await inspectFiles({ backup: build() }, "backup")).toEqual(answer(4, "over 200 times its size"));
});

test("fails a zstd file without its last byte", async () => {
  const backup = zstdCompressSync(SNAPSHOT).subarray(0, -1);

  expect(await inspectFiles({ backup }, "backup")).toEqual(answer(1, "unexpected end of file"));
});

describe("xz", () => {
  test("passes a snapshot in a tar file, beside a second xz file", async (context) => {
    const backup = xz(tarOf(entry(xz(Buffer.from("log"), context)), entry(SNAPSHOT)), context);

    expect(await inspectFiles({ backup }, "backup")).toEqual(answer(0, "3 keys"));
  });

  test("fails a truncated or changed file, and can read a sound one afterwards", async (context) => {
    const sound = xz(SNAPSHOT, context);
    const files = { sound, cut: sound.subarray(0, -4), ...withFlippedBits({ changed: sound }, "changed", 100, 1) };

    expect(await inspectFiles(files, "cut")).toEqual(answer(1, "unexpected end of file"));
    expect(await inspectFiles(files, "changed")).toEqual(answer(1, "corrupt data"));
    expect(await inspectFiles(files, "sound")).toEqual(answer(0, "3 keys"));
  });

  test("stops unpacking a bomb, and can read a sound file afterwards", async (context) => {
    const files = { bomb: xz(Buffer.alloc(40e6), context), sound: xz(SNAPSHOT, context) };

    expect(await inspectFiles(files, "bomb")).toEqual(answer(4, "over 200 times its size"));
    expect(await inspectFiles(files, "sound")).toEqual(answer(0, "3 keys"));
  });

  test("is inconclusive for a checksum that the decoder lacks", async (context) => {
    const backup = xz(SNAPSHOT, context, "--check=sha256");

    expect(await inspectFiles({ backup }, "backup")).toEqual(answer(4, "unusual options of xz"));
  });
});

describe("an archive of a data directory", () => {
  const ETCD = etcdDataDirectory();
  const DQLITE = {
    ...metadataFile(3, 1),
    ...metadataFile(4, 1),
    [closedSegmentName(1, 10)]: closedSegment(entriesOfTerm(1, 10)),
  };

  function entriesOf(files: FileContents, root = "data"): readonly ArchiveEntry[] {
    return Object.entries(files).map(([name, content]) => ({ name: `${root}/${name}`, content }));
  }

  test.for([
    { case: "etcd's files", entries: entriesOf(etcdDataDirectory("whole")), code: 0, text: "it has no hash" },
    { case: "a corrupt WAL", entries: entriesOf(withFlippedBits(ETCD, WAL_FILE, 100, 1)), code: 1, text: WAL_FILE },
    { case: "no WAL", entries: entriesOf(withoutFile(ETCD, WAL_FILE)), code: 4, text: "--skip-hash-check" },
    { case: "a snapshot beside it", entries: [...entriesOf(ETCD), entry(snapshotOf(7))], code: 0, text: "7 keys" },
    { case: "no database", entries: entriesOf(withoutFile(ETCD, "member/snap/db")), code: 1, text: "db: is missing" },
    { case: "an empty snapshot beside it", entries: entriesOf({ ...ETCD, "a.db": EMPTY }), code: 1, text: "data/a.db" },
    {
      case: "an unreadable snapshot beside it",
      entries: entriesOf({ ...ETCD, "a.db": SNAPSHOT.subarray(20) }),
      code: 4,
      text: "data/a.db",
    },
    { case: "two members", entries: [...entriesOf(ETCD, "a"), ...entriesOf(ETCD, "b")], code: 4, text: "several data" },
    { case: "dqlite's files", entries: entriesOf(DQLITE), code: 0, text: "last entry       10" },
    {
      case: "a corrupt segment of dqlite",
      entries: entriesOf(withFlippedBits(DQLITE, closedSegmentName(1, 10), 100, 1)),
      code: 1,
      text: "corrupt batch",
    },
    { case: "only dqlite's metadata", entries: entriesOf(metadataFile(1, 1)), code: 1, text: "holds no data" },
    { case: "only torn metadata", entries: entriesOf({ metadata1: Buffer.of(1) }), code: 1, text: "holds no data" },
  ])("exits with $code for $case", async ({ code, entries, text }) => {
    const files = { tar: gzipSync(tarOf(...entries)), zip: zipOf(...entries) };

    expect(await inspectFiles(files, "tar")).toEqual(answer(code, text));
    expect(await inspectFiles(files, "zip")).toEqual(answer(code, text));
  });
});

/** A backup as `microk8s dbctl backup -o night` writes it, with these files. */
function dbctlBackupOf(...names: readonly string[]): Buffer {
  const files = names.map((name) => ({ name: `night/${name}`, content: Buffer.from("secret") }));
  return gzipSync(tarOf({ name: "night/", content: EMPTY, type: "5" }, ...files));
}

const DBCTL_BACKUP = dbctlBackupOf("1.data", "0.key", "1.key", "0.data");

test("counts the keys of a dbctl backup, and prints none", async () => {
  const result = await inspectFiles({ "night.tar.gz": DBCTL_BACKUP }, "night.tar.gz");

  expect(result).toEqual(answer(0, "2 keys"));
  expect(result.out).not.toMatch(/secret|--restore/);
});

test.for([
  { defect: "is empty", backup: dbctlBackupOf(), text: "only an empty folder" },
  { defect: "lacks a key", backup: dbctlBackupOf("0.key", "0.data", "2.key", "2.data"), text: "1.key is missing" },
  { defect: "lacks a value", backup: dbctlBackupOf("0.key"), text: "0.data is missing" },
  { defect: "is cut", backup: DBCTL_BACKUP.subarray(0, -4), text: "cannot be unpacked" },
  { defect: "was renamed", backup: DBCTL_BACKUP, name: "latest.tar.gz", text: "Name it night.tar.gz" },
])("fails a dbctl backup that $defect", async ({ backup, name = "night.tar.gz", text }) => {
  expect(await inspectFiles({ [name]: backup }, name)).toEqual(answer(1, text));
});

test("refuses a trial restore of a dbctl backup", async () => {
  const result = await inspectFiles({ "night.tar.gz": DBCTL_BACKUP }, "night.tar.gz", "--restore");

  expect(result).toEqual(answer(2, "only work with etcd snapshots"));
});

test("is inconclusive for a dbctl backup inside another archive", async () => {
  expect(await inspectFiles({ backup: zipOf(entry(DBCTL_BACKUP)) }, "backup")).toEqual(answer(4, "as dbctl wrote it"));
});

test("answers 200 malformed backups without a crash, a hang or a leftover", async () => {
  expect(await checkMalformedBackups(200)).toEqual(new Set([0, 1, 4]));
});
