import { createHash } from "node:crypto";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { afterAll, describe, expect, test } from "vitest";
import {
  closedSegmentName,
  closedSegment,
  entriesOfTerm,
  metadataFile,
  openSegment,
  snapshotFiles,
} from "../../fixtures/builders/inspect/dqlite-folder.ts";
import { snapshotOf } from "../../fixtures/builders/inspect/archives.ts";
import { etcdFolder, walEntries } from "../../fixtures/builders/inspect/etcd-folder.ts";
import { withFlippedBits, withoutFile, type FileContents } from "../../fixtures/builders/inspect/folder.ts";
import { runCommandLine } from "./command-line.ts";
import { inspectJsonSchema } from "../sandbox/data-files/inspection-json.ts";
import { openStoreFolder } from "../sandbox/data-files/open-store-folder.ts";

const root = mkdtempSync(join(tmpdir(), "drillbook-inspect-"));
afterAll(() => rmSync(root, { recursive: true }));

function write(name: string, files: FileContents): void {
  for (const [file, bytes] of Object.entries(files)) {
    const path = join(root, name, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
  }
}

const FRESH: FileContents = {
  ...metadataFile(3, 2),
  ...metadataFile(4, 2),
  [closedSegmentName(1, 10)]: closedSegment(entriesOfTerm(1, 10)),
  "open-1": openSegment(entriesOfTerm(2, 5, 11)),
  ...snapshotFiles(1, 8),
  "info.yaml": Buffer.from("Address: 10.0.0.1:19001\nID: 1\nRole: 0\n"),
  "cluster.yaml": Buffer.from("- Address: 10.0.0.1:19001\n"),
};
const STALE: FileContents = {
  ...FRESH,
  "open-1": openSegment(entriesOfTerm(2, 2, 11)),
  "info.yaml": Buffer.from("Address: 10.0.0.2:19001\nID: 2\nRole: 0\n"),
};

write("fresh", FRESH);
write("stale", STALE);
write("damaged", withFlippedBits(FRESH, closedSegmentName(1, 10), 100, 1));
write("torn", withFlippedBits(FRESH, "open-1", 130, 1));
write("etcd", etcdFolder({ wal: [[...walEntries(1, 1, 3), { kind: "state", term: 1, committed: 3 }]], applied: 3 }));
write("both", { ...FRESH, "member/snap/db": Buffer.alloc(1) });
write("demo", Object.fromEntries(Object.entries(FRESH).map(([name, bytes]) => [`127.0.0.1:9001/${name}`, bytes])));
write("empty", { readme: Buffer.alloc(1) });

interface Output {
  readonly code: number;
  readonly out: string;
  readonly errors: string;
}

async function inspect(...args: readonly string[]): Promise<Output> {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const out = text(stdout);
  const errors = text(stderr);
  const code = await runCommandLine(["inspect", ...args], { stdout, stderr, cwd: root, environment: {} });
  stdout.end();
  stderr.end();
  return { code, out: await out, errors: await errors };
}

describe("output", () => {
  test("names the freshest of two folders, and what choosing the other loses", async () => {
    const { code, out } = await inspect("stale", "fresh");
    expect(out).toMatchInlineSnapshot(`
      "stale: dqlite, member 2 at 10.0.0.2:19001
        last entry  term 2, index 12 (open-1)
        own term    2
        committed   at least up to entry 8
        snapshots   term 1, index 8
        no damage found in the parts that can be checked

      fresh: dqlite, member 1 at 10.0.0.1:19001
        last entry  term 2, index 15 (open-1)
        own term    2
        committed   at least up to entry 8
        snapshots   term 1, index 8
        no damage found in the parts that can be checked

      Freshest: fresh (term 2, index 15).
        Choosing stale instead: at most 3 entries (13 to 15) would be lost (both logs hold the same entry 12).
      Data directories alone don't show exactly which entries were committed. If you compare a majority of the members, the freshest of them has every committed entry.
      "
    `);
    expect(code).toBe(0);
  });

  test("locates damage, and names the best undamaged folder", async () => {
    const { code, out } = await inspect("damaged", "stale");
    expect(out).toMatchInlineSnapshot(`
      "damaged: dqlite, member 1 at 10.0.0.1:19001
        last entry  term 1, index 8 (snapshot-1-8-1000)
        beyond      term 2, index 15, after the missing or damaged entries
        own term    2
        committed   at least up to entry 8
        snapshots   term 1, index 8
        DAMAGE: 0000000000000001-0000000000000010, byte 8: corrupt batch (header checksum mismatch); dqlite starts without this segment and all open ones (auto-recovery, its default), or not at all
        DAMAGE: open-1: entries 9 to 10 are missing before this file; dqlite does not start, or starts without what follows

      stale: dqlite, member 2 at 10.0.0.2:19001
        last entry  term 2, index 12 (open-1)
        own term    2
        committed   at least up to entry 8
        snapshots   term 1, index 8
        no damage found in the parts that can be checked

      Freshest without damage: stale (term 2, index 12).
        damaged is damaged, but has later entries than the freshest undamaged store.
        Entries beyond it are in damaged.
        Choosing damaged instead: at most 4 entries (9 to 12) would be lost (its entries after 8 are unusable).
        Choosing stale drops at most 3 entries (13 to 15) that only damaged has.
        0000000000000001-0000000000000010 has the same name in damaged and stale, other content.
      If the other members still have quorum, you can replace a damaged member without losing data. Restore a backup only as a last resort.
      To recover, see docs/how-to/bring-a-cluster-back.md
      Data directories alone don't show exactly which entries were committed. If you compare a majority of the members, the freshest of them has every committed entry.
      "
    `);
    expect(code).toBe(1);
  });

  test("exits with 4 for a last write that may be torn", async () => {
    const { code, out } = await inspect("torn");
    expect(out).toContain("cannot tell: open-1, byte 8");
    expect(code).toBe(4);
  });

  test("describes an etcd folder", async () => {
    const { code, out } = await inspect("etcd");
    expect(out).toMatchInlineSnapshot(`
      "etcd: etcd, member 8211f1d0f64f3269, cluster ef37ad9dc622a7c4
        last entry  term 1, index 3 (member/wal/0000000000000000-0000000000000000.wal)
        own term    1
        committed   at least up to entry 3
        snapshots   none
        database    entry 3 applied, revision 1
        no damage found in the parts that can be checked

      Freshest: etcd (term 1, index 3).
      "
    `);
    expect(code).toBe(0);
    expect((await inspect("etcd", "fresh")).code).toBe(4);
  });

  test("prints one JSON object with --json", async () => {
    const { code, out } = await inspect("stale", "fresh", "--json");
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      schemaVersion: 5,
      stores: [
        { folder: "stale", last: { term: "2", index: "12" } },
        { folder: "fresh", state: "whole", entries: [{ fromIndex: "1", toIndex: "15" }] },
      ],
      comparison: { freshest: ["fresh"], candidates: [{ loss: { atMost: "3" } }, { loss: null }] },
    });
  });
});

test.for([
  [25, 0, "25 h, by the file's modification time"],
  [27, 1, "It is older than 26 h, by the file's modification time."],
  [-1, 4, "lies in the future"],
] as const)(
  "checks --max-age 26h on a backup that is %d hours old, and exits with %d",
  async ([hours, exitCode, expectedText]) => {
    write("backups", { "a.db": snapshotOf(1) });
    const time = new Date(Date.now() - hours * 3_600_000);
    utimesSync(join(root, "backups/a.db"), time, time);
    const { code, out } = await inspect("backups/a.db", "--max-age=26h");
    expect([code, out]).toEqual([exitCode, expect.stringContaining(expectedText)]);
  },
);

describe("bad input", () => {
  test.each<readonly [string, readonly string[], string]>([
    ["a missing folder", ["nowhere"], "There is no file or folder nowhere."],
    [
      "a file beside a folder",
      ["fresh/metadata1", "stale"],
      "Pass either a single backup file, or one or more data directories.",
    ],
    ["a missing backup", ["gone.db", "--max-age=1h"], "There is no backup file gone.db."],
    ["a key without --restore", ["fresh/metadata1", "--encryption-config=a"], "need --restore"],
    [
      "a folder without a store",
      ["empty"],
      "empty is not a dqlite or etcd data directory. For dqlite, pass the directory that contains metadata1",
    ],
    ["the parent of a store", ["demo"], "Did you mean demo/127.0.0.1:9001?"],
    ["two stores", ["both"], "both contains both dqlite and etcd files"],
    ["the same folder twice", ["fresh", "./fresh/"], "./fresh/ is given twice."],
    ["no argument", [], "missing required argument 'path'"],
  ])("exits with 2 and a remedy for %s", async (_, args, expectedText) => {
    const { code, out, errors } = await inspect(...args);
    expect(errors).toContain(expectedText);
    expect({ code, out }).toEqual({ code: 2, out: "" });
  });

  test("exits with 3 for a folder that the user may not read", async ({ skip }) => {
    skip(process.getuid?.() === 0, "root may read every folder; run the tests as an ordinary user");
    write("locked", FRESH);
    chmodSync(join(root, "locked"), 0);
    const { code, errors } = await inspect("locked");
    chmodSync(join(root, "locked"), 0o700);
    expect(errors).toContain("Run it as root");
    expect(code).toBe(3);
  });
});

describe("file access", () => {
  test("changes no content, name or time of a file", async () => {
    const hashes = hashesOf("fresh");
    const before = tracesOf("fresh");
    await inspect("fresh");
    await inspect("fresh", "stale", "--json");
    expect(tracesOf("fresh")).toEqual(before);
    expect(hashesOf("fresh")).toEqual(hashes);
  });

  test("notices a file that changes while the folder is open", () => {
    write("used", FRESH);
    using folder = openStoreFolder(join(root, "used"), "used");
    expect(folder.findChangedFile()).toBeUndefined();
    utimesSync(join(root, "used", "open-1"), 1, 1);
    expect(folder.findChangedFile()).toBe("open-1");
  });

  test("follows a link to the WAL", async () => {
    write(
      "linked",
      withoutFile(etcdFolder({ wal: [[]], applied: 0 }), "member/wal/0000000000000000-0000000000000000.wal"),
    );
    symlinkSync(join(root, "etcd", "member", "wal"), join(root, "linked", "member", "wal"));
    expect((await inspect("linked")).out).toContain("term 1, index 3");
  });
});

/** Names, sizes and all times, the last access included. */
function tracesOf(name: string): readonly string[] {
  return readdirSync(join(root, name)).map((file) => {
    const { mtimeMs, ctimeMs, atimeMs, size } = statSync(join(root, name, file));
    return [file, size, mtimeMs, ctimeMs, atimeMs].join(" ");
  });
}

function hashesOf(name: string): readonly string[] {
  return readdirSync(join(root, name)).map((file) =>
    createHash("sha256")
      .update(readFileSync(join(root, name, file)))
      .digest("hex"),
  );
}

// After an intended change, update it with `npx vitest run harness/cli/inspect -u`.
test("keeps the published JSON Schema current", async () => {
  await expect(`${JSON.stringify(inspectJsonSchema(), undefined, 2)}\n`).toMatchFileSnapshot(
    "../../docs/reference/inspect.schema.json",
  );
});
