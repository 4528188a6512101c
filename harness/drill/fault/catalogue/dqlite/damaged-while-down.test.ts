import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  sessionsThatCall,
} from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import {
  closedSegment,
  closedSegmentName,
  entriesOfTerm,
} from "../../../../../fixtures/builders/inspect/dqlite-folder.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, Recorder } from "../../../../ledger/index.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { NodeDriver } from "../../../../sandbox/machine/index.ts";
import type { Attempt } from "../../../../sandbox/store/index.ts";
import { armFault, type ArmedFault } from "../../arm-fault.ts";
import { damagedWhileDown, type DamagedWhileDownOptions } from "./damaged-while-down.ts";

const NODES = ["n1", "n2", "n3"];
const DAMAGED = "0000000000000002-0000000000000302";
const LAST = "0000000000000303-0000000000000603";

let dir: string;
beforeEach(async () => void (dir = await mkdtemp(join(tmpdir(), "drillbook-damaged-"))));
afterEach(async () => rm(dir, { recursive: true }));

interface Armed {
  readonly armed: ArmedFault;
  /** The calls in order, with the number of data files at each exit. */
  readonly log: readonly string[];
  readonly entries: readonly LedgerEntry[];
}

/** The data directory of a member: `dataDir` of the cluster in memory. */
function folder(node: string): string {
  return join(dir, node, "var/lib/etcd");
}

interface Options extends Partial<DamagedWhileDownOptions> {
  /** Called with each put, and how many there were. */
  readonly onPut?: (puts: number) => Promise<void>;
}

async function arm({ onPut, ...options }: Options, leader = "1"): Promise<Armed> {
  const log: string[] = [];
  const entries: LedgerEntry[] = [];

  const recorder: Recorder = {
    record: (entry) => {
      entries.push(entry);
      log.push(entry.kind === "fault" ? entry.event : entry.kind);
    },
    flush: () => undefined,
  };

  const machine = (node: string): Partial<NodeDriver> => ({
    disk: folderDisk(join(dir, node)),
    signal: async (_process, signal, actor) => void log.push(`${signal} ${actor}`),
    openSession: sessionsThatCall((command) => log.push(command)),
    start: async (_process, actor) => void log.push(`start ${actor}`),
    exited: async () => void log.push(`exited with ${(await readdir(folder(node))).length} files`),
  });

  const cluster = fakeCluster({
    nodes: NODES,
    machine,
    status: async (node) => Promise.resolve({ ...healthyStatus(node), leaderId: leader }),
    put: async (node, key): Promise<Attempt> => {
      log.push(`put ${node} ${key}`);
      await onPut?.(log.filter((line) => line.startsWith("put")).length);

      return node === "n1" ? { ...ACKNOWLEDGED, outcome: "unknown" } : ACKNOWLEDGED;
    },
  });

  for (const node of NODES) {
    await mkdir(folder(node), { recursive: true });
    for (const name of [DAMAGED, LAST]) await writeFile(join(folder(node), name), "x".repeat(100));
  }

  const run: RunContext = {
    runId: "r",
    clock: systemClock(),
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const fault = damagedWhileDown({
    targets: "a-follower",
    damage: "closed-segment-missing",
    ...options,
  });

  const statuses = NODES.map((node) => healthyStatus(node));
  return { armed: await armFault(fault, { cluster, run, recorder, statuses }), log, entries };
}

test("kills all members before it damages the target's files", async () => {
  const { armed, entries, log } = await arm({});
  expect(log).toEqual(["armed"]);

  await armed.inject();
  expect(log.slice(1).filter((line) => !line.startsWith("put"))).toEqual([
    "preparing",
    "injecting",
    ...NODES.map(() => "SIGKILL fault"),
    ...NODES.map(() => "exited with 2 files"),
    ...NODES.map(() => "systemctl stop 'etcd'"),
    "injected",
  ]);
  expect(armed.targets).toEqual(NODES);
  expect(armed.blastRadius.filter((line) => typeof line !== "string" && line.effect.includes("is gone"))).toHaveLength(
    1,
  );
  expect(entries[0]).toMatchObject({ targets: NODES, rationale: expect.stringContaining("a-follower") as string });

  await armed.observe("after");
  // The probes run side by side, so their entries come in any order.
  const probes = entries.filter((entry) => entry.kind === "witness");
  expect(probes.toSorted((a, b) => a.symptom.localeCompare(b.symptom))).toMatchObject([
    { symptom: "closed-segment-is-gone", seen: true, detail: `${DAMAGED} of 2 (${DAMAGED}, ${LAST}): gone` },
    { symptom: "target-processes-are-gone", seen: true },
  ]);
});

test("writes the filler before the injection, through a member that acknowledges it", async () => {
  const { armed, log } = await arm({});
  await armed.inject();
  const puts = log.filter((line) => line.startsWith("put"));

  expect(puts.slice(0, 3)).toEqual(["put n1 drillbook/fill/0", "put n2 drillbook/fill/0", "put n2 drillbook/fill/1"]);
  expect(puts).toHaveLength(1 + 1200);
  expect(log.indexOf("injecting")).toBeGreaterThan(log.lastIndexOf(puts.at(-1) ?? ""));
});

test("restarts all members when a temporary fault is lifted", async () => {
  const { armed, log } = await arm({ temporary: { forMs: 5000 } });
  await armed.inject();
  const before = log.length;

  expect(armed.temporary?.forMs).toBe(5000);

  await armed.temporary?.lift();
  expect(log.slice(before)).toEqual(["lifting", ...NODES.map(() => "start fault"), "lifted"]);
  expect((await arm({})).armed.temporary).toBeNull();
});

test("changes nothing if the target is no longer the leader", async () => {
  const { armed, log } = await arm({ targets: "leader" }, "2");
  await expect(armed.inject()).rejects.toThrow("nothing was touched");
  expect(log).toEqual(["armed"]);
});

async function closeSegment(firstIndex: number): Promise<void> {
  const bytes = closedSegment(entriesOfTerm(1, 1), entriesOfTerm(1, 2));
  await writeFile(join(folder("n2"), closedSegmentName(firstIndex, firstIndex + 2)), bytes);
}

const SURVIVES_COPY = { damage: "last-closed-segment-missing", survivesCopy: true } as const;

test("damages the second half of the last segment if the damage must survive a copy", async () => {
  const { armed, log } = await arm(SURVIVES_COPY);
  await closeSegment(604);
  await armed.inject();

  expect(log.filter((line) => line.startsWith("put n2"))).toHaveLength(90);
  expect(await readdir(folder("n2"))).toEqual([DAMAGED, LAST, closedSegmentName(604, 604)]);
  expect(await readdir(folder("n3"))).toEqual([DAMAGED, LAST]);
});

test("fills two more segments if a snapshot came in between", async () => {
  const { armed, log } = await arm({
    ...SURVIVES_COPY,
    onPut: async (puts) => {
      if (puts === 50) await writeFile(join(folder("n3"), "snapshot-1-603-9"), "");
      if (puts === 100) await closeSegment(604);
      if (puts === 150) await closeSegment(607);
    },
  });
  await armed.inject();

  const signals = log.filter((line) => line.startsWith("SIG")).map((line) => line.split(" ")[0]);
  expect(signals).toEqual(["SIGSTOP", "SIGCONT", "SIGSTOP", "SIGKILL"].flatMap((signal) => NODES.map(() => signal)));
  expect(await readdir(folder("n2"))).toContain(closedSegmentName(607, 607));
});

test("damages nothing if a snapshot still reaches the last segment", async () => {
  const { armed } = await arm(SURVIVES_COPY);
  await writeFile(join(folder("n3"), "snapshot-1-603-9"), "");

  await expect(armed.inject()).rejects.toThrow("Lower the write rate");
  expect(await readdir(folder("n2"))).toEqual([DAMAGED, LAST]);
});
