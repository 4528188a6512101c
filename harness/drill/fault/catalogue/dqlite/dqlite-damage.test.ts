/** Damages real files in a fake dqlite member's data directory. */
import { appendFile, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { fakeCluster } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { damageStore, describeDamage, fileDamageDetector, parseDamage, type StoreDamage } from "./dqlite-damage.ts";

let dir: string;
let store: string;
let node: ClusterNode;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "drillbook-store-damage-"));
  const [fake] = fakeCluster({ nodes: ["n1"], machine: { disk: folderDisk(dir) } }).nodes;
  if (fake === undefined) throw new Error("no node");

  node = fake;
  store = join(dir, node.dataDir);
  await mkdir(store, { recursive: true });
  for (const [name, text] of Object.entries(FILES)) await writeFile(join(store, name), text);
});
afterEach(async () => rm(dir, { recursive: true, force: true }));

const closed = (from: number, to: number): string =>
  [from, to].map((index) => String(index).padStart(16, "0")).join("-");

/** The numbers differ in length, so that alphabetical order is not numeric order. */
const FILES: Readonly<Record<string, string>> = {
  [closed(1, 100)]: "a".repeat(1000),
  [closed(101, 200)]: "b".repeat(1000),
  [closed(201, 300)]: "c".repeat(1000),
  "open-9": `${"d".repeat(600)}${"\0".repeat(400)}`,
  "open-10": `${"e".repeat(500)}${"\0".repeat(500)}`,
  "open-11": `\x01${"\0".repeat(999)}`,
  "snapshot-1-90-5000": "f".repeat(300),
  "snapshot-1-90-5000.meta": "g",
  "snapshot-1-200-40000": "h".repeat(300),
  "snapshot-1-200-40000.meta": "i",
  metadata1: "j".repeat(32),
  metadata2: "k".repeat(32),
  "cluster.yaml": "members",
};

/** Describes each file that has changed. */
async function difference(): Promise<Readonly<Record<string, string>>> {
  const names = await readdir(store);
  const found: Record<string, string> = {};

  for (const [name, text] of Object.entries(FILES)) {
    if (!names.includes(name)) {
      found[name] = "missing";
    } else {
      const now = await readFile(join(store, name), "latin1");
      if (now.length < text.length) found[name] = `${now.length} bytes`;
      else if (now !== text) found[name] = `byte ${now.split("").findIndex((byte, at) => byte !== text[at])}`;
    }
  }

  return found;
}

const EFFECTS: readonly (readonly [StoreDamage, Readonly<Record<string, string>>])[] = [
  ["closed-segment-byte", { [closed(101, 200)]: "byte 500" }],
  ["closed-segment-missing", { [closed(101, 200)]: "missing" }],
  ["closed-segment-truncated", { [closed(101, 200)]: "500 bytes" }],
  ["last-closed-segment-byte", { [closed(201, 300)]: "byte 500" }],
  ["last-closed-segment-missing", { [closed(201, 300)]: "missing" }],
  ["last-closed-segment-truncated", { [closed(201, 300)]: "500 bytes" }],
  ["open-segment-byte", { "open-10": "byte 250" }],
  ["open-segment-missing", { "open-10": "missing" }],
  ["open-segment-truncated", { "open-10": "250 bytes" }],
  ["snapshot-byte", { "snapshot-1-200-40000": "byte 150" }],
  ["snapshot-missing", { "snapshot-1-200-40000": "missing", "snapshot-1-200-40000.meta": "missing" }],
  ["snapshot-truncated", { "snapshot-1-200-40000": "150 bytes" }],
  ["metadata-missing", { metadata1: "missing", metadata2: "missing" }],
];

test.each(EFFECTS)("changes only the intended files for %s", async (damage, effect) => {
  await damageStore(damage, node);
  expect(await difference()).toEqual(effect);
  expect(describeDamage(damage)).not.toContain("undefined");
});

/** Probes the files before and after an action. */
async function observeAround(damage: StoreDamage, act: () => Promise<void>): Promise<readonly unknown[]> {
  const files = fileDamageDetector(damage, node);
  const before = await files.observe();
  await files.takeBaseline();
  await act();

  const after = await files.observe();

  return [
    ["before", before.seen],
    ["after", after.seen],
  ];
}

test.each(EFFECTS)("observes %s only after the damage", async (damage) => {
  expect(await observeAround(damage, async () => damageStore(damage, node))).toEqual([
    ["before", false],
    ["after", true],
  ]);
});

test.each(EFFECTS)("does not observe %s on intact files, or after other damage", async (damage) => {
  expect(await observeAround(damage, async () => Promise.resolve())).toContainEqual(["after", false]);

  const { how, file } = parseDamage(damage);
  const [other] =
    EFFECTS.find(([candidate]) => parseDamage(candidate).how !== how && parseDamage(candidate).file === file) ??
    EFFECTS[0] ??
    [];
  if (other === undefined) throw new Error("no other damage");

  expect(await observeAround(damage, async () => damageStore(other, node))).toContainEqual(["after", false]);
});

test("ignores data appended to an open segment", async () => {
  expect(
    await observeAround("open-segment-byte", async () => {
      await writeFile(join(store, "open-10"), `${"e".repeat(500)}more${"\0".repeat(496)}`);
      await appendFile(join(store, "open-11"), "");
    }),
  ).toContainEqual(["after", false]);
});

test.each<readonly [StoreDamage, string, (segment: string) => Promise<void>]>([
  ["open-segment-byte", "completes a write", async (segment) => writeFile(segment, "w".repeat(1000))],
  ["open-segment-missing", "closes the segment", async (segment) => rename(segment, join(store, closed(301, 400)))],
])("does not observe %s before the fault if the running member %s", async (damage, _change, changeSegment) => {
  const { disk } = node.machine;
  const readBytes = disk.readBytes.bind(disk);
  vi.spyOn(disk, "readBytes").mockImplementation(async (path) => {
    const content = await readBytes(path);
    if (path.endsWith("open-10")) await changeSegment(join(store, "open-10"));

    return content;
  });

  expect(await fileDamageDetector(damage, node).observe()).toMatchObject({ seen: false });
});

test("throws if the member has no such file", async () => {
  await rename(join(store, closed(1, 100)), join(store, "x"));
  await rename(join(store, closed(101, 200)), join(store, "y"));
  await expect(damageStore("closed-segment-byte", node)).rejects.toThrow("n1 lacks a closed segment");

  await damageStore("metadata-missing", node);
  await expect(damageStore("metadata-missing", node)).rejects.toThrow("its folder has 0 such");
});
