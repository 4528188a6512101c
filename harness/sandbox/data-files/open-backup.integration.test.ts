import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { gzipBomb, snapshotOf, tarOf, zipOf, type ArchiveEntry } from "../../../fixtures/inspect/archives.ts";
import { runInspect } from "../../../fixtures/inspect/command.ts";
import { checkMalformedBackups } from "../../../fixtures/inspect/malformed-backups.ts";
import { capturedTerminal } from "../../../fixtures/workers/captured-terminal.ts";

const SNAPSHOT = snapshotOf(3);
const EMPTY = Buffer.of();

/** Writes the files, each an hour newer than the one before, and runs `inspect` in their folder. */
async function inspectFiles(files: Readonly<Record<string, Buffer>>, ...args: readonly string[]) {
  using terminal = capturedTerminal();
  let seconds = Date.now() / 1000 - 24 * 3600;

  for (const [name, content] of Object.entries(files)) {
    seconds += 3600;
    mkdirSync(dirname(join(terminal.cwd, name)), { recursive: true });
    writeFileSync(join(terminal.cwd, name), content);
    utimesSync(join(terminal.cwd, name), seconds, seconds);
  }

  return await runInspect(terminal.cwd, ...args);
}

function entry(content: Buffer): ArchiveEntry {
  return { name: "../entry", content };
}

function answer(code: number, text: string): unknown {
  return { code, out: expect.stringContaining(text) as string };
}

test.for(
  Object.entries({
    "a plain file": SNAPSHOT,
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
    "four layers": gzipSync(gzipSync(gzipSync(gzipSync(SNAPSHOT)))),
  }),
)("refuses %s without calling it damaged", async ([, backup]) => {
  expect(await inspectFiles({ backup }, "backup")).toEqual(answer(2, "Unpack it first"));
});

test.for(
  Object.entries({
    zeros: () => gzipBomb(EMPTY, 100),
    "a database in two layers": () => gzipSync(gzipBomb(SNAPSHOT, 1000)),
    "several entries": () => tarOf(entry(gzipBomb(EMPTY, 20)), entry(gzipBomb(EMPTY, 20))),
    "a zip entry": () => zipOf(entry(Buffer.alloc(33e6))),
  }),
)("stops unpacking a bomb made of %s", async ([, build]) => {
  expect(await inspectFiles({ backup: build() }, "backup")).toEqual(answer(2, "over 200 times its size"));
});

test("checks the newest backup of a folder, and names the unfinished ones", async () => {
  const files = { "z.db": EMPTY, "a.db": SNAPSHOT, "a.db.sha256": EMPTY, "b.db.part": EMPTY, "cron.log": EMPTY };
  const result = await inspectFiles(files, ".", "--max-age=26h");

  expect(result).toEqual(answer(0, "b.db.part is a backup that failed"));
  expect(result.out).toMatch(/^a\.db: /);
});

test("fails a folder whose newest backup is empty", async () => {
  expect(await inspectFiles({ old: SNAPSHOT, new: EMPTY }, ".", "--max-age=26h")).toEqual(answer(1, "it is empty"));
});

test.for([
  { layout: "one directory each", names: ["tue/etcd.db", "mon/etcd.db"], newest: "mon/etcd.db" },
  { layout: "nested directories", names: ["old.db", "2027/01/03/etcd", "2027/01/04/etcd"], newest: "2027/01/04/etcd" },
  { layout: "directories with checksums", names: ["mon/etcd", "mon/SHA256SUMS", ".trash/etcd"], newest: "mon/etcd" },
  {
    layout: "directories with certificates",
    names: ["mon/etcd.db", "tue/etcd.db.gz", "tue/pki.tar.gz", "tue/pki/ca.crt"],
    newest: "tue/etcd.db.gz",
  },
])("checks the newest backup in $layout", async ({ names, newest }) => {
  const files = Object.fromEntries(names.map((name) => [name, SNAPSHOT]));
  const { code, out } = await inspectFiles(files, ".", "--max-age=26h", "--json");

  expect(code, out).toBe(0);
  expect(JSON.parse(out)).toMatchObject({ file: newest });
});

test("fails if the backup in the newest directory is empty", async () => {
  const files = { "mon/etcd.db": SNAPSHOT, "tue/etcd.db": EMPTY };

  expect(await inspectFiles(files, ".", "--max-age=26h")).toEqual(answer(1, "it is empty"));
});

test("refuses a folder with only unfinished backups", async () => {
  expect(await inspectFiles({ "a.part": SNAPSHOT }, ".", "--max-age=26h")).toEqual(answer(2, "a.part is a backup"));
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

test("refuses a dbctl backup inside another archive without calling it damaged", async () => {
  expect(await inspectFiles({ backup: zipOf(entry(DBCTL_BACKUP)) }, "backup")).toEqual(answer(2, "as dbctl wrote it"));
});

test("answers 200 malformed backups without a crash, a hang or a leftover", async () => {
  expect(await checkMalformedBackups(200)).toEqual(new Set([0, 1, 2, 4]));
});
