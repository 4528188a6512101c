/** Damages data directories that real etcd has written, and checks that `inspect` reports the damage. */
import {
  cpSync,
  globSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { runInspect } from "../../../../fixtures/helpers/inspect-command.ts";
import { putKeys, startLoneEtcd } from "../../../../fixtures/helpers/live/lone-etcd.ts";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { ENTRY_RECORD, readWalFile } from "./wal-frame.ts";

const root = mkdtempSync(join(tmpdir(), "drillbook-etcd-damage-"));
afterAll(() => rmSync(root, { recursive: true }));

const KEYS = Array.from({ length: 70 }, (_, index) => `key-${index}`.padEnd(index, "."));
const KEYS_IN_STALE_DB = 35;
const DB = "member/snap/db";

type Damage = (folder: string) => void;

interface Incident {
  readonly title: string;
  readonly damage: readonly Damage[];
}

const INCIDENTS: readonly Incident[] = [
  { title: "wrong padding in the WAL", damage: [purgeFirstWal, changePadding] },
  { title: "a wrong byte in an old WAL file", damage: [corruptFirstWal] },
  { title: "a stale database and a purged WAL", damage: [useStaleDb, purgeFirstWal] },
  { title: "a stale database and a corrupt old WAL file", damage: [useStaleDb, corruptFirstWal] },
  { title: "a database older than every .snap file", damage: [useStaleDb, purgeSnapFiles] },
  { title: "an empty database", damage: [truncate(DB, 0)] },
  { title: "a truncated database behind a symlink", damage: [truncate(DB, 16_384), linkSnapFolder] },
  { title: "an empty WAL", damage: [truncate("member/wal/*.wal", 0)] },
  { title: "a stale database that nothing reaches back to", damage: [useStaleDb, purgeFirstWal, purgeSnapFiles] },
];

describe.for(["3.5.21", "3.6.14", "3.7.3"])("etcd %s", (version) => {
  let original: Promise<string> | undefined;

  test.for(INCIDENTS)("reports damage for $title", async (incident, context) => {
    const program = (await programsOrSkip(context, `etcd@${version}`))[`etcd-${version}`] ?? "";
    original ??= writeFolder(program);
    const folder = damagedCopy(await original, incident.damage);

    const { code, out } = await runInspect(folder, ".");

    expect(out).toContain("DAMAGE");
    expect(code).toBe(1);
  });
});

/** Writes a data directory with two WAL files, and an earlier state of its database as `stale.db`. */
async function writeFolder(program: string): Promise<string> {
  const folder = mkdtempSync(join(root, "original-"));
  await using etcd = startLoneEtcd(program, folder, "--snapshot-count=10", "--max-snapshots=0");
  expect(await etcd.isUp, etcd.output()).toBe(true);

  // Deleting a long key that does not exist fills the WAL, and leaves the database small.
  const body = JSON.stringify({ key: btoa("x".repeat(1_400_000)) });
  await putKeys(etcd, KEYS.slice(0, 5), "value");
  for (let count = 0; count < 47; count++) {
    await fetch(`${etcd.url}/v3/kv/deleterange`, { method: "POST", body });
  }

  // Defragmenting commits the database without adding an entry to the log.
  await putKeys(etcd, KEYS.slice(5, KEYS_IN_STALE_DB), "value");
  await etcd.ctl("defrag");
  cpSync(join(folder, DB), join(folder, "stale.db"));

  await putKeys(etcd, KEYS.slice(KEYS_IN_STALE_DB), "value");
  await etcd.ctl("defrag");
  return folder;
}

function damagedCopy(original: string, damage: readonly Damage[]): string {
  const parent = mkdtempSync(join(root, "incident-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));

  const folder = join(parent, "etcd's $data");
  cpSync(original, folder, { recursive: true, filter: (path) => !path.endsWith(".tmp") });
  for (const apply of damage) apply(folder);
  return folder;
}

function pathsOf(folder: string, pattern: string): string[] {
  return globSync(join(folder, pattern)).sort();
}

function walFile(folder: string, position: number): string {
  return pathsOf(folder, "member/wal/*.wal").at(position) ?? "";
}

function useStaleDb(folder: string): void {
  renameSync(join(folder, "stale.db"), join(folder, DB));
}

function purgeFirstWal(folder: string): void {
  rmSync(walFile(folder, 0));
}

function purgeSnapFiles(folder: string): void {
  for (const path of pathsOf(folder, "member/snap/*.snap").slice(0, -2)) rmSync(path);
}

function linkSnapFolder(folder: string): void {
  renameSync(join(folder, "member/snap"), join(folder, "../other-disk"));
  symlinkSync(join(folder, "../other-disk"), join(folder, "member/snap"));
}

function truncate(pattern: string, sizeBytes: number): Damage {
  return (folder) => {
    for (const path of pathsOf(folder, pattern)) truncateSync(path, sizeBytes);
  };
}

function corruptFirstWal(folder: string): void {
  const bytes = readFileSync(walFile(folder, 0));
  bytes.write("y", bytes.lastIndexOf("xxxx"));
  writeFileSync(walFile(folder, 0), bytes);
}

function changePadding(folder: string): void {
  const bytes = readFileSync(walFile(folder, -1));
  // The last byte of a record's length says how much padding follows.
  const padded = readWalFile(bytes, null).records.findLast(
    ({ atByte, type }) => type === ENTRY_RECORD && bytes[atByte + 7] !== 0,
  );
  bytes.writeUInt8(1, (padded?.endByte ?? 0) - 1);
  writeFileSync(walFile(folder, -1), bytes);
}
