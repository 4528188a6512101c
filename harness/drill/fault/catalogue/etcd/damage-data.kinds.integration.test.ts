/** Damages real files in a fake member's data directory. */
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, systemClock } from "../../../../core/index.ts";
import type { SymptomProbeEntry } from "../../../../ledger/index.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { armFault } from "../../arm-fault.ts";
import { damage, damageData, type DamageKind } from "./damage-data.ts";

const VALUE = "a value that is to be changed";
const SEGMENT = "0000000000000000-0000000000000000.wal";

let dir: string;
let node: ClusterNode;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "drillbook-damage-"));
  const [fake] = fakeCluster({ nodes: ["n1"], machine: { disk: folderDisk(dir) } }).nodes;
  if (fake === undefined) throw new Error("no node");

  node = fake;
  const member = join(dir, node.dataDir, "member");
  await mkdir(join(member, "snap"), { recursive: true });
  await mkdir(join(member, "wal"));
  await writeFile(join(member, "snap", "db"), `${"x".repeat(20_000)}${VALUE}, a free copy: ${VALUE}`);
  await writeFile(join(member, "wal", SEGMENT), Buffer.concat([...Array(9)].map(record).concat(Buffer.alloc(5000))));
  await writeFile(join(member, "wal", "0.tmp"), Buffer.alloc(100));
});
afterEach(async () => rm(dir, { recursive: true, force: true }));

function record(): Buffer {
  const frame = Buffer.alloc(8);
  frame.writeBigUInt64LE(96n);

  return Buffer.concat([frame, Buffer.alloc(96, "r")]);
}

/** Probes each symptom before and after an action. */
async function observeAround(how: DamageKind, act: () => Promise<void>): Promise<Readonly<Record<string, unknown>>> {
  const entries: SymptomProbeEntry[] = [];
  const { signal } = new AbortController();
  const run = { runId: "r", clock: systemClock(), random: seededRandom(1), signal, workDir: "", evidenceDir: "" };
  const recorder = {
    record: (entry: unknown) => void entries.push(entry as SymptomProbeEntry),
    flush: () => undefined,
  };
  const cluster = fakeCluster({ nodes: ["n1"], machine: { disk: folderDisk(dir) } });

  const armed = await armFault(damageData({ targets: "one", how }), {
    cluster,
    run,
    recorder,
    statuses: [healthyStatus("n1")],
  });

  await armed.observe("before");
  await act();
  await armed.observe("after");

  return Object.fromEntries(
    entries
      .filter(({ kind, symptom }) => kind === "witness" && symptom !== "target-process-is-gone")
      .map(({ when, symptom, seen }) => [`${when} ${symptom}`, seen]),
  );
}

const FILE_DAMAGES = ["damaged-wal", "truncated-database", "missing-wal"] as const;

test.each(FILE_DAMAGES)("observes %s only after the damage", async (how) => {
  const [symptom] = damageData({ targets: "one", how }).symptoms;
  expect(await observeAround(how, async () => damage(how, node, VALUE))).toEqual({
    [`before ${symptom}`]: false,
    [`after ${symptom}`]: true,
  });
});

test.each(FILE_DAMAGES)("does not observe %s on intact files, or after other damage", async (how) => {
  const [symptom] = damageData({ targets: "one", how }).symptoms;
  expect(await observeAround(how, async () => Promise.resolve())).toMatchObject({ [`after ${symptom}`]: false });
  expect(await observeAround(how, async () => damage("changed-value", node, VALUE))).toMatchObject({
    [`after ${symptom}`]: false,
  });
});

test("changes one byte in each copy of the value", async () => {
  const file = join(dir, node.dataDir, "member", "snap", "db");
  const before = await readFile(file);
  await damage("changed-value", node, VALUE);

  const after = await readFile(file);
  expect(after.includes(VALUE)).toBe(false);
  expect([...after].filter((byte, index) => byte !== before[index])).toHaveLength(2);
});

test("throws if there is nothing to damage", async () => {
  await expect(damage("changed-value", node, "nobody wrote this")).rejects.toThrow("does not hold the value");

  await damage("missing-wal", node, VALUE);
  await expect(damage("damaged-wal", node, VALUE)).rejects.toThrow("no write-ahead log");
});

test("changes one byte of the WAL, and truncates the database to two pages", async () => {
  const file = join(dir, node.dataDir, "member", "wal", SEGMENT);
  const before = await readFile(file);
  await damage("damaged-wal", node, VALUE);

  expect([...(await readFile(file))].filter((byte, index) => byte !== before[index])).toHaveLength(1);

  await damage("truncated-database", node, VALUE);
  expect((await stat(join(dir, node.dataDir, "member", "snap", "db"))).size).toBe(8192);
});

test("damages the hashed part of a WAL that has grown since", async () => {
  const file = join(dir, node.dataDir, "member", "wal", SEGMENT);
  const hashedBytes = 4 * record().length;

  const observations = await observeAround("damaged-wal", async () => {
    await writeFile(file, Buffer.concat(Array.from({ length: 40 }, record)));
    await damage("damaged-wal", node, VALUE, hashedBytes);
  });

  expect(observations).toMatchObject({ "after wal-changed": true });
});
