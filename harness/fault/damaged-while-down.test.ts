import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ACKNOWLEDGED, fakeCluster, healthyStatus } from "../../fixtures/in-memory/fake-cluster.ts";
import { seededRandom, systemClock, type RunContext } from "../core/index.ts";
import type { LedgerEntry, Recorder } from "../ledger/index.ts";
import { folderDisk } from "../machine/disk/open-disk.ts";
import type { NodeDriver } from "../machine/index.ts";
import type { Attempt } from "../store/index.ts";
import { armFault, type ArmedFault } from "./arm-fault.ts";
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

/** The data folder of a member: `dataDir` of the cluster in memory. */
function folder(node: string): string {
  return join(dir, node, "var/lib/etcd");
}

interface Options extends Partial<DamagedWhileDownOptions> {
  /** Called with each put, and how many there were. */
  readonly onPut?: (puts: number) => Promise<void>;
  /** Called before a signal takes effect. */
  readonly onSignal?: () => Promise<void>;
}

async function arm({ onPut, onSignal, ...options }: Options, leader = "1"): Promise<Armed> {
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
    signal: async (_process, signal, actor) => {
      await onSignal?.();
      log.push(`${signal} ${actor}`);
    },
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
    "injecting",
    ...NODES.map(() => "SIGKILL fault"),
    ...NODES.map(() => "exited with 2 files"),
    "injected",
  ]);
  expect(armed.targets).toEqual(NODES);
  expect(armed.blastRadius.filter((line) => line.includes("is gone"))).toHaveLength(1);
  expect(entries[0]).toMatchObject({ targets: NODES, rationale: expect.stringContaining("a-follower") as string });

  await armed.observe("after");
  // The probes run side by side, so their entries come in any order.
  const witnesses = entries.filter((entry) => entry.kind === "witness");
  expect(witnesses.toSorted((a, b) => a.symptom.localeCompare(b.symptom))).toMatchObject([
    { symptom: "closed-segment-is-gone", seen: true, detail: `${DAMAGED} of 2 (${DAMAGED}, ${LAST}): gone` },
    { symptom: "target-processes-are-gone", seen: true },
  ]);
});

test("writes the filler through a member that acknowledges it", async () => {
  const { armed, log } = await arm({});
  await armed.inject();
  const puts = log.filter((line) => line.startsWith("put"));

  expect(puts.slice(0, 3)).toEqual(["put n1 drillbook/fill/0", "put n2 drillbook/fill/0", "put n2 drillbook/fill/1"]);
  expect(puts).toHaveLength(1 + 1200);
  expect(log.indexOf("SIGKILL fault")).toBeGreaterThan(log.lastIndexOf(puts.at(-1) ?? ""));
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

test("writes on until no peer has a segment that would replace the damaged one", async () => {
  const target = "n2";
  const ownSegment = "0000000000000604-0000000000000900";
  const { armed, log } = await arm({
    damage: "last-closed-segment-missing",
    survivesCopy: true,
    // The first put after those that were asked for closes a segment, of the target alone.
    onPut: async (puts) => {
      if (puts === 1 + 1024 + 1) await writeFile(join(folder(target), ownSegment), "x".repeat(100));
    },
  });

  expect(armed.blastRadius.find((line) => line.includes("is gone"))).toMatch(/^n2/);

  await armed.inject();
  expect(log.filter((line) => line.startsWith("put n2"))).toHaveLength(1024 + 100);
  expect(await readdir(folder(target))).toEqual([DAMAGED, LAST]);
  expect(await readdir(folder("n3"))).toEqual([DAMAGED, LAST]);
});

test("writes on if all members close the same segment just before they stop", async () => {
  const first = "0000000000000604-0000000000000900";
  const shared = "0000000000000901-0000000000001200";
  const own = "0000000000001201-0000000000001500";
  const close = async (node: string, name: string): Promise<void> =>
    writeFile(join(folder(node), name), "x".repeat(100));

  const { armed, log } = await arm({
    damage: "last-closed-segment-missing",
    survivesCopy: true,
    onPut: async (puts) => {
      if (puts === 1) await close("n2", first);
      if (puts === 1 + 1024 + 1) await close("n2", own);
    },
    onSignal: async () => void (await Promise.all(NODES.map(async (node) => close(node, shared)))),
  });

  await armed.inject();
  expect(await readdir(folder("n2"))).toEqual([DAMAGED, LAST, first, shared]);

  const signals = log.filter((line) => line.startsWith("SIG")).map((line) => line.split(" ")[0]);
  expect(signals).toEqual(["SIGSTOP", "SIGCONT", "SIGSTOP", "SIGKILL"].flatMap((signal) => NODES.map(() => signal)));
});

test("throws without a signal if the members' segments never differ", async () => {
  const { armed, log } = await arm({
    damage: "last-closed-segment-byte",
    survivesCopy: true,
  });

  await expect(armed.inject()).rejects.toThrow(`n2 has ${LAST}, and n1 ${LAST}, however much was written`);
  expect(log.filter((line) => line.startsWith("SIG"))).toEqual([]);
});
