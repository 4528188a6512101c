import { createHash } from "node:crypto";
import { cpSync, existsSync, globSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { makeBase, makeSnap } from "../../../fixtures/fakes/snap/small-snap.ts";
import { fileHash } from "../../core/index.ts";
import { localHost } from "./program.ts";
import { unpackSnaps, type SnapFiles, type UnpackedSnap } from "./snaps.ts";

/** Unpacks into a cache of its own, which has only the tools. */
function unpacker(): {
  unpack: (files: SnapFiles) => Promise<readonly UnpackedSnap[]>;
  cacheDir: string;
  log: string[];
} {
  const cacheDir = writeFiles({});
  for (const tools of globSync(join(localHost().cacheDir, "squashfs-tools-*"))) {
    cpSync(tools, join(cacheDir, basename(tools)), { recursive: true, preserveTimestamps: true });
  }

  const log: string[] = [];
  const options = { machine: { ...localHost(), cacheDir }, progress: (line: string) => void log.push(line) };
  return { unpack: async (files) => unpackSnaps({ name: "microk8s", ...files }, options), cacheDir, log };
}

function writeAssertion(file: string): void {
  const digest = createHash("sha3-384").update(readFileSync(file)).digest("base64url");
  writeFileSync(file.replace(/\.snap$/, ".assert"), `type: snap-revision\nsnap-sha3-384: ${digest}\n`);
}

test("unpacks a snap and its base once, and returns their versions and digests", async (context) => {
  const files = { snap: await makeSnap(context, { metadata: { version: "1.30" } }), base: await makeBase(context) };
  writeAssertion(files.snap);
  const { log, unpack } = unpacker();

  const [snap, base] = await unpack(files);
  expect(snap).toMatchObject({ name: "microk8s", version: "1.30", sha256: await fileHash(files.snap) });
  expect(base).toMatchObject({ name: "core22", sha256: await fileHash(files.base) });
  expect(statSync(join(snap?.folder ?? "", "meta/hooks/install")).mode & 0o777).toBe(0o755);

  expect(await unpack(files)).toEqual([snap, base]);
  expect(log.filter((line) => line.startsWith("unpacking"))).toHaveLength(2);
});

test.for([
  { snap: { confinement: "strict" }, message: /has strict confinement.*Download a classic snap/ },
  { snap: { name: "lxd" }, message: /is the snap lxd, not microk8s/ },
  { snap: { name: "core22" }, base: { name: "microk8s" }, message: /Swap the files/ },
  { snap: { name: "../../etc" }, message: /has no valid name and version/ },
  { snap: { architectures: ["s390x"] }, message: /is built for s390x/ },
  { base: { architectures: ["s390x"] }, message: /is built for s390x/ },
  { base: { name: "core20" }, message: /is the snap core20, but microk8s v1.0 needs the base core22/ },
])("refuses the snap $snap on the base $base before it unpacks either", async ({ base, message, snap }, context) => {
  const files = {
    snap: await makeSnap(context, { metadata: { ...snap } }),
    base: await makeBase(context, { metadata: { ...base } }),
  };
  const { cacheDir, unpack } = unpacker();

  await expect(unpack(files)).rejects.toMatchObject({ code: "usage", message: expect.stringMatching(message) });
  expect(globSync("snap-*", { cwd: cacheDir })).toEqual([]);
});

function changeByte(file: string, offset: number): void {
  const bytes = readFileSync(file);
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 0xff, offset);
  writeFileSync(file, bytes);
}

test.for([
  { damage: "is truncated", inflict: (file: string) => truncateSync(file, 500) },
  { damage: "is an error page", inflict: (file: string) => writeFileSync(file, "<html>Not found</html>") },
  // The first data block follows the superblock of 96 bytes.
  { damage: "has a changed block", inflict: (file: string) => changeByte(file, 140) },
  {
    damage: "differs from its assertion",
    inflict: (file: string) => {
      writeAssertion(file);
      changeByte(file, statSync(file).size - 1);
    },
  },
])("refuses a snap that $damage", async ({ inflict }, context) => {
  const snap = await makeSnap(context, { files: { large: "compressible ".repeat(20_000) } });
  const files = { snap, base: await makeBase(context) };
  const { cacheDir, unpack } = unpacker();
  inflict(snap);

  await expect(unpack(files)).rejects.toMatchObject({ code: "usage", message: expect.stringContaining("is damaged") });
  expect(globSync("{snap-*,.unfinished-*}", { cwd: cacheDir })).toEqual([]);
});

test("leaves no device file or setuid program on the host, and changes nothing behind a symlink", async (context) => {
  const outside = join(writeFiles({ file: "" }), "file");
  const modeOutside = statSync(outside).mode;
  const entries = [
    "dev d 755 0 0",
    "dev/sda b 666 0 0 8 0",
    "pipe i 666 0 0 f",
    "su f 6777 0 0 true",
    `link s 777 0 0 ${outside}`,
  ];

  const [, base] = await unpacker().unpack({
    snap: await makeSnap(context),
    base: await makeBase(context, { entries }),
  });
  const pathOf = (name: string): string => join(base?.folder ?? "", name);

  expect(["dev/sda", "pipe"].map(pathOf).filter(existsSync)).toEqual([]);
  expect(statSync(pathOf("su")).mode & 0o7777).toBe(0o755);
  expect(statSync(outside).mode).toBe(modeOutside);
});

test("does not read the metadata from the host if it is a symlink", async (context) => {
  const outside = writeFiles({ "snap.yaml": "name: core22\nversion: '1'\n" });
  const base = await makeBase(context, {
    files: { "meta/snap.yaml": undefined },
    entries: [`meta s 777 0 0 ${outside}`],
  });

  await expect(unpacker().unpack({ snap: await makeSnap(context), base })).rejects.toThrow("is damaged");
});
