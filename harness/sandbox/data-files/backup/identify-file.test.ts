import { createCipheriv } from "node:crypto";
import { mkdtempDisposableSync, readdirSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { expect, test } from "vitest";
import { snapshotOf, tarOf } from "../../../../fixtures/builders/inspect/archives.ts";
import { archiveOfDataDirectory, etcdDataDirectory } from "../../../../fixtures/builders/inspect/stored-backups.ts";
import { identifyFile } from "./identify-file.ts";

const SNAPSHOT = snapshotOf(3);
const ENCRYPTED = createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(3000));
const LOG = Buffer.from("backup done\n".repeat(200));
const LONG_LOG = Buffer.from('{"level":"warn","ts":"2026-01-02T03:04:05Z","msg":"retrying"}\nfailed\n'.repeat(200));
const DUMP = Buffer.from("/registry/a\nvalue\n".repeat(600));

function pemOf(label: string): Buffer {
  return Buffer.from(`-----BEGIN ${label}-----\n${ENCRYPTED.toString("base64")}\n-----END ${label}-----\n`.repeat(3));
}

function archiveOf(...contents: readonly Buffer[]): Buffer {
  return gzipSync(tarOf(...contents.map((content) => ({ name: "entry", content }))));
}

test.for([
  { file: "a snapshot", content: SNAPSHOT, kind: "usable" },
  { file: "an archive with a snapshot", content: archiveOf(LOG, SNAPSHOT), kind: "usable" },
  { file: "a snapshot in zstd", content: zstdCompressSync(SNAPSHOT), kind: "usable" },
  { file: "an archive of a data directory", content: archiveOfDataDirectory(etcdDataDirectory()), kind: "usable" },
  { file: "a signature", content: ENCRYPTED.subarray(0, 566), kind: undefined },
  { file: "a cut snapshot", content: SNAPSHOT.subarray(0, 9000), kind: "damaged" },
  { file: "a cut archive", content: archiveOf(SNAPSHOT).subarray(0, -20), kind: "damaged" },
  { file: "an encrypted file", content: ENCRYPTED, kind: "unknown" },
  { file: "base64", content: Buffer.from(ENCRYPTED.toString("base64")), kind: "unknown" },
  { file: "an archive with an encrypted file", content: archiveOf(LOG, ENCRYPTED), kind: "unknown" },
  { file: "an archive with two snapshots", content: archiveOf(SNAPSHOT, SNAPSHOT), kind: "unknown" },
  { file: "a dump of the keys", content: DUMP, kind: "unknown" },
  { file: "an encrypted file in text", content: pemOf("PGP MESSAGE"), kind: "unknown" },
  { file: "a long log", content: LONG_LOG, kind: undefined },
  { file: "a long script", content: Buffer.from(`#!/bin/sh\n${"true\n".repeat(2000)}`), kind: undefined },
  { file: "an archive with many certificates", content: archiveOf(pemOf("CERTIFICATE")), kind: undefined },
  { file: "a short log", content: LOG, kind: undefined },
  { file: "an archive with only a log", content: archiveOf(LOG), kind: undefined },
  { file: "a packed empty file", content: gzipSync(""), kind: undefined },
])("identifies $file as $kind, and leaves no copy", async ({ content, kind }, context) => {
  context.skip(process.platform !== "linux", "It needs /proc. Run it on Linux.");
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-identify-"));
  writeFileSync(join(folder.path, "file"), content);
  await using file = await open(join(folder.path, "file"));

  const identity = await identifyFile(file.fd, join(folder.path, "scratch"));

  expect(identity?.kind).toBe(kind);
  expect(readdirSync(folder.path)).toEqual(["file"]);
});
