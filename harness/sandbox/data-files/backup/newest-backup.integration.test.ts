/** `inspect --max-age` on folders as backup jobs leave them. */
import { hash } from "node:crypto";
import { chmodSync, mkdirSync, readdirSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { execaSync } from "execa";
import { expect, onTestFinished, test, vi } from "vitest";
import { snapshotOf, tarOf, zipOf } from "../../../../fixtures/builders/inspect/archives.ts";
import { runInspect } from "../../../../fixtures/helpers/inspect-command.ts";
import {
  archiveOfDataDirectory,
  encrypted,
  etcdDataDirectory,
  WAL_FILE,
} from "../../../../fixtures/builders/inspect/stored-backups.ts";
import { withFlippedBits, withoutFile, type FileContents } from "../../../../fixtures/builders/inspect/folder.ts";
import { capturedTerminal } from "../../../../fixtures/fakes/workers/captured-terminal.ts";

const HOUR_MS = 3_600_000;
const WEEK_HOURS = 7 * 24;
const SNAPSHOT = snapshotOf(3);
const EMPTY = Buffer.of();
const KEYS = { name: "keys.bin", content: encrypted(Buffer.alloc(3000)) };
const BUNDLE = gzipSync(tarOf({ name: "snapshot", content: SNAPSHOT }, KEYS));
const CERTIFICATES = gzipSync(tarOf({ name: "ca.crt", content: Buffer.from("-----BEGIN CERTIFICATE-----") }));

/** A file, or a folder if it has no content. Without `hoursOld`, it keeps the time at which the test wrote it. */
interface Stored {
  readonly content?: Buffer;
  readonly hoursOld?: number;
}
type Layout = Readonly<Record<string, Stored>>;

function aged(hoursOld: number, content: Buffer = SNAPSHOT): Stored {
  return { content, hoursOld };
}

function copyIn(folder: string, hoursOld: number, files: FileContents = etcdDataDirectory()): Layout {
  return Object.fromEntries(Object.entries(files).map(([name, bytes]) => [join(folder, name), aged(hoursOld, bytes)]));
}

/** Changes the hash at the snapshot's end, so that its revision can still be read. */
function corrupt(snapshot: Buffer): Buffer {
  return Buffer.concat([snapshot.subarray(0, -32), Buffer.alloc(32, 1)]);
}

/** Returns the folder that holds `backups`. */
function write(layout: Layout): string {
  const terminal = capturedTerminal();
  onTestFinished(() => terminal[Symbol.dispose]());

  for (const [name, { content, hoursOld }] of Object.entries(layout)) {
    const path = join(terminal.cwd, "backups", name);
    mkdirSync(content === undefined ? path : dirname(path), { recursive: true });
    if (content !== undefined) writeFileSync(path, content);

    const time = new Date(Date.now() - (hoursOld ?? 0) * HOUR_MS);
    if (hoursOld !== undefined) utimesSync(path, time, time);
  }
  return terminal.cwd;
}

async function inspectIn(cwd: string, ...flags: readonly string[]): ReturnType<typeof runInspect> {
  return runInspect(cwd, "backups", "--max-age=26h", ...flags);
}

interface Form {
  readonly form: string;
  readonly layout: Layout;
  readonly outcome: "passed" | "failed" | "inconclusive";
  /** Default: the first file of the layout. */
  readonly checks?: string;
  readonly passesOver?: readonly string[];
  readonly says?: string;
}

const FORMS: readonly Form[] = [
  {
    form: "a snapshot in a copy of the data directory, for each night",
    layout: { "tue/snapshot.db": aged(3), ...copyIn("tue", 2), "mon/snapshot.db": aged(27), ...copyIn("mon", 26) },
    outcome: "passed",
    passesOver: ["tue/"],
  },
  {
    form: "one such night",
    layout: { "snapshot.db": aged(3), ...copyIn("", 2) },
    outcome: "passed",
    passesOver: [""],
  },
  {
    form: "a snapshot, and then an archive of binary keys",
    layout: { "snapshot_1.db": aged(3.01), "resources_1.tar.gz": aged(3, gzipSync(tarOf(KEYS))) },
    outcome: "passed",
    passesOver: ["resources_1.tar.gz"],
  },
  {
    form: "a full snapshot, and newer deltas",
    layout: {
      "v2/Full-0-42.gz": aged(3, gzipSync(SNAPSHOT)),
      "v2/Incr-43-44.gz": aged(2, gzipSync('[{"event":{}}]')),
      "v2/Incr-45-99.gz": aged(1, gzipSync('{"event":{}},'.repeat(1000))),
    },
    outcome: "passed",
    passesOver: ["v2/Incr-45-99.gz", "v2/Incr-43-44.gz"],
  },
  {
    form: "a zip file, a snapshot without an extension, and a hidden folder",
    layout: {
      "etcd-cp1-200.zip": aged(3, zipOf({ name: "snapshot", content: SNAPSHOT, modifiedAt: new Date() })),
      "etcd-cp1-100": aged(15),
      ".metadata/a": { content: Buffer.from("{}") },
    },
    outcome: "passed",
    passesOver: [".metadata"],
  },
  { form: "a snapshot and keys in one archive", layout: { "all.tar.gz": aged(3, BUNDLE) }, outcome: "passed" },
  {
    form: "an archive of a stopped member's data directory",
    layout: { "etcd.tar.gz": aged(3, archiveOfDataDirectory(etcdDataDirectory("whole"))) },
    outcome: "passed",
    says: "it has no hash",
  },
  {
    form: "an archive of a running member's data directory",
    layout: {
      "etcd.tar.gz": aged(
        3,
        archiveOfDataDirectory({ "member/wal/0.tmp": Buffer.alloc(64e6), ...etcdDataDirectory("whole") }),
      ),
    },
    outcome: "passed",
    says: "it has no hash",
  },
  { form: "zstd", layout: { "etcd.db.zst": aged(3, zstdCompressSync(SNAPSHOT)) }, outcome: "passed" },
  {
    form: "encrypted snapshots",
    layout: { "etcd-2.db.gpg": aged(3, encrypted(SNAPSHOT)), "etcd-1.db.gpg": aged(27, encrypted(SNAPSHOT)) },
    outcome: "inconclusive",
    says: "cannot read this file",
  },
  {
    form: "an encrypted snapshot that is newer than a plain one",
    layout: { "new.enc": aged(3, encrypted(SNAPSHOT)), "old.db": aged(25) },
    outcome: "inconclusive",
  },
  {
    form: "an encrypted snapshot that is too old",
    layout: { "etcd.enc": aged(30, encrypted(SNAPSHOT)) },
    outcome: "failed",
    says: "older than 26 h",
  },
  {
    form: "a checksum that matches",
    layout: { "etcd.db": aged(3), SHA256SUMS: aged(2, Buffer.from(`${hash("sha256", SNAPSHOT)}  /var/etcd.db\n`)) },
    outcome: "passed",
    passesOver: ["SHA256SUMS"],
  },
  {
    form: "a checksum that does not match",
    layout: { "etcd.db": aged(3), "etcd.db.sha256": aged(4, Buffer.from(`${"0".repeat(64)}  etcd.db\n`)) },
    outcome: "failed",
    says: "does not match its checksum in backups/etcd.db.sha256",
  },
  {
    form: "an old snapshot that is packed again every night",
    layout: {
      "etcd.tar": aged(
        1,
        tarOf({ name: "a", content: SNAPSHOT, modifiedAt: new Date(Date.now() - WEEK_HOURS * HOUR_MS) }),
      ),
    },
    outcome: "failed",
    says: "by its time in the archive",
  },
  {
    form: "a downloaded old snapshot with the date in its name",
    layout: { "etcd-2021-03-04_0200.db": { content: SNAPSHOT } },
    outcome: "failed",
    says: "by the date in its name",
  },
  {
    form: "a download that has written an old snapshot last",
    layout: {
      [`etcd-${new Date().toJSON().slice(0, 10)}.db`]: { content: SNAPSHOT },
      "etcd-2021-03-05.db": aged(-0.01),
    },
    outcome: "passed",
  },
  {
    form: "a folder for each host, of which one has stopped",
    layout: { "cp2/etcd.db": aged(3), "cp1/etcd.db": aged(WEEK_HOURS) },
    outcome: "passed",
    says: "Its age rests only on the file's modification time",
  },
  {
    form: "a truncated archive that is newer than a snapshot",
    layout: { "etcd-2.tar.gz": aged(1, BUNDLE.subarray(0, 2000)), "etcd-1.db": aged(25) },
    outcome: "failed",
    says: "cannot be unpacked",
  },
  {
    form: "an empty folder of last night",
    layout: { "mon/snapshot.db": aged(25), tue: {} },
    outcome: "passed",
    passesOver: ["tue"],
    says: "it is an empty directory",
  },
  {
    form: "logs and an unfinished snapshot",
    layout: {
      "etcd-1.db": aged(4),
      "etcd-2.db.part": aged(3, SNAPSHOT.subarray(0, 5000)),
      "backup.log.1": aged(2, Buffer.from("Snapshot saved\n")),
      "cron.log": aged(1, EMPTY),
    },
    outcome: "passed",
    passesOver: ["cron.log", "backup.log.1", "etcd-2.db.part"],
  },
  {
    form: "an archive of dbctl without a key",
    layout: { "backup-1.tar.gz": aged(1, gzipSync(tarOf({ name: "backup-1/", content: EMPTY, type: "5" }))) },
    outcome: "failed",
    says: "only an empty folder",
  },
  {
    form: "an empty newest snapshot",
    layout: { "tue/etcd": aged(1, EMPTY), "mon/etcd": aged(25) },
    outcome: "failed",
    says: "it is empty",
  },
  {
    form: "a newest archive that has the certificates, but no snapshot",
    layout: { "all-2.tar.gz": aged(1, CERTIFICATES), "all-1.tar.gz": aged(25, BUNDLE) },
    outcome: "failed",
    says: "holds no snapshot",
  },
  {
    form: "copies of a data directory",
    layout: { ...copyIn("tue", 3, etcdDataDirectory("whole")), ...copyIn("mon", 27) },
    outcome: "passed",
    checks: "tue/",
  },
  {
    form: "copies of a data directory, of which the newest has a corrupt WAL",
    layout: { ...copyIn("tue", 3, withFlippedBits(etcdDataDirectory(), WAL_FILE, 100, 1)), ...copyIn("mon", 25) },
    outcome: "failed",
    checks: "tue/",
  },
  {
    form: "copies of a data directory, of which the newest lacks its database",
    layout: { ...copyIn("tue", 3, withoutFile(etcdDataDirectory(), "member/snap/db")), ...copyIn("mon", 25) },
    outcome: "failed",
    checks: "tue/",
    says: "member/snap/db: is missing",
  },
  {
    form: "a download that has written a corrupt later revision first",
    layout: { "a.db": aged(1), "b.db": aged(1.01, corrupt(snapshotOf(5))) },
    outcome: "failed",
    says: "backups/b.db has a later revision",
  },
  {
    form: "a download that has written an earlier revision without a hash first",
    layout: { "b.db": aged(1), "a.db": aged(1.01, snapshotOf(2).subarray(0, -32)) },
    outcome: "passed",
  },
  {
    form: "a long download that has written a truncated snapshot first",
    layout: { a: aged(1), b: aged(1.05), c: aged(1.1), d: aged(1.15), e: aged(1.2, SNAPSHOT.subarray(0, 9000)) },
    outcome: "inconclusive",
    says: "backups/e may be the newest backup",
  },
  {
    form: "a download that has written an empty snapshot first",
    layout: { "a.db": aged(1), "b.db": aged(1.01, EMPTY) },
    outcome: "inconclusive",
    says: "backups/b.db may be the newest backup",
  },
  {
    form: "an empty snapshot of an earlier run",
    layout: { "b.db": aged(1), "a.db": aged(1.25, EMPTY) },
    outcome: "passed",
  },
];

test.for(FORMS)("is $outcome for $form", async ({ checks, layout, outcome, passesOver = [], says = "" }) => {
  const { code, out } = await inspectIn(write(layout), "--json");

  expect(JSON.parse(out)).toMatchObject({
    outcome,
    file: join("backups", checks ?? Object.keys(layout)[0] ?? ""),
    passedOver: passesOver.map((name) => ({ name: join("backups", name) })),
  });
  expect(out).toContain(says);
  expect(code).toBe({ passed: 0, failed: 1, inconclusive: 4 }[outcome]);
});

test("passes a snapshot in xz", async (context) => {
  const cwd = write({ "etcd.db": aged(3) });
  const { failed } = execaSync("xz", ["-0", "backups/etcd.db"], { cwd, reject: false });
  context.skip(failed, "It needs xz. Install xz-utils.");

  expect(await inspectIn(cwd)).toEqual({ code: 0, out: expect.stringMatching(/^backups\/etcd\.db\.xz: /) as string });
});

test("prints each file that it passed over, and leaves no unpacked copy", async () => {
  const cwd = write({ "etcd.tgz": aged(3, BUNDLE), "a.tgz": aged(2, CERTIFICATES), "b.log": aged(1, EMPTY) });
  vi.stubEnv("TMPDIR", cwd);
  onTestFinished(() => void vi.unstubAllEnvs());

  const { out } = await inspectIn(cwd);

  expect(out).toContain("note: Passed over each of backups/b.log and backups/a.tgz: it holds no backup.");
  expect(readdirSync(cwd)).toEqual(["backups"]);
});

test("names the target of a symlink to the newest backup", async () => {
  const cwd = write({ "etcd-1.db": aged(3) });
  symlinkSync("etcd-1.db", join(cwd, "backups/latest"));

  expect((await inspectIn(cwd)).out).toMatch(/^backups\/etcd-1\.db: /);
});

test("fails a corrupt newest backup behind a symlink to a directory, and ends at a loop", async () => {
  const cwd = write({ "etcd.db": aged(20), "../disk/etcd.db": aged(1, corrupt(SNAPSHOT)) });
  symlinkSync("../disk", join(cwd, "backups/current"));
  symlinkSync("../backups", join(cwd, "disk/back"));

  expect(await inspectIn(cwd)).toEqual({
    code: 1,
    out: expect.stringMatching(/^backups\/current\/etcd\.db: /) as string,
  });
});

test.for([
  { name: "etcd.db.sha256", algorithm: "sha256", line: "DIGEST\n" },
  { name: "etcd.db.md5", algorithm: "md5", line: "DIGEST  -\n" },
  { name: "CHECKSUM", algorithm: "sha256", line: "SHA256 (etcd.db) = DIGEST\n" },
  { name: "sums.txt", algorithm: "sha256", line: "SHA2-256(/var/etcd.db)= DIGEST\r\n" },
  { name: "SHA512SUMS", algorithm: "sha512", line: "DIGEST *etcd.db\n" },
  { name: "B2SUMS", algorithm: "blake2b512", line: "DIGEST  etcd.db\n" },
])("compares the checksum in $name", async ({ algorithm, line, name }) => {
  const folderWithDigestOf = (content: Buffer): string =>
    write({ "etcd.db": aged(3), [name]: aged(3, Buffer.from(line.replace("DIGEST", hash(algorithm, content)))) });

  expect(await inspectIn(folderWithDigestOf(SNAPSHOT))).toMatchObject({ code: 0 });
  expect(await inspectIn(folderWithDigestOf(EMPTY))).toMatchObject({ code: 1 });
});

test.for([
  { name: "etcd.db.sha256", text: "", code: 4 },
  { name: "SHA256SUMS", text: "Access denied", code: 4 },
  { name: "SHA256SUMS", text: `${"0".repeat(64)}  other.db`, code: 0 },
  { name: "other.db.sha256", text: "0".repeat(64), code: 0 },
  { name: "summary.txt", text: "Saved", code: 0 },
])("exits with $code if $name has no checksum of the backup", async ({ code, name, text }) => {
  const cwd = write({ "etcd.db": aged(3), [name]: aged(3, Buffer.from(text)) });

  expect(await inspectIn(cwd)).toMatchObject({ code });
});

test.for([
  {
    folder: "only an unfinished backup",
    layout: { "a.part": aged(1) },
    says: "backups/a.part: it is a backup that failed",
  },
  {
    folder: "only certificates",
    layout: { "pki.tar.gz": aged(1, CERTIFICATES) },
    says: "There is no backup in backups",
  },
  { folder: "a member's own files", layout: copyIn("", 1), says: "backups is a data directory" },
])("refuses a folder with $folder", async ({ layout, says }) => {
  expect(await inspectIn(write(layout))).toEqual({ code: 2, out: expect.stringContaining(says) as string });
});

test("exits with 3 if the user may not read the newest backup, but not for keys beside it", async ({ skip }) => {
  skip(process.getuid?.() === 0, "root may read every file; run the tests as an ordinary user");
  const cwd = write({ "etcd.db": aged(3.01), "pki.tar.gz": aged(3, CERTIFICATES) });

  chmodSync(join(cwd, "backups/pki.tar.gz"), 0);
  expect(await inspectIn(cwd)).toMatchObject({ code: 0 });

  chmodSync(join(cwd, "backups/etcd.db"), 0);
  expect(await inspectIn(cwd)).toMatchObject({ code: 3 });
});
