import { once } from "node:events";
import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, assert, beforeEach, describe, expect, test, vi } from "vitest";
import { fakeCluster, healthyStatus, unreachableStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { loggingDisk } from "../../../../../fixtures/fakes/in-memory/logging-disk.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, Recorder, SymptomProbeEntry } from "../../../../ledger/index.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { NodeDriver } from "../../../../sandbox/machine/index.ts";
import { armFault, type ArmOptions } from "../../arm-fault.ts";
import { loseData, loseDisks, loseMachines } from "./lose-machines.ts";

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "drillbook-loss-"));
});
afterEach(async () => rm(dir, { recursive: true, force: true }));

const NODES = ["n1", "n2", "n3"];

interface Armed {
  readonly log: string[];
  readonly entries: LedgerEntry[];
  readonly options: ArmOptions;
}

/** Machines that log each call; the members of `NODES` answer, `n4` is a spare. */
function setUp(more: Partial<NodeDriver> = {}, log: string[] = []): Armed {
  const entries: LedgerEntry[] = [];
  const recorder: Recorder = {
    record: (entry) => {
      entries.push(entry);
      if (entry.kind === "fault") log.push(entry.event);
    },
    flush: () => undefined,
  };

  const run: RunContext = {
    runId: "r",
    clock: systemClock(),
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const machine: Partial<NodeDriver> = {
    disk: folderDisk(dir),
    signal: async (process, signal, actor) => void log.push(`${signal} ${process} ${actor}`),
    exited: async () => void log.push("exited"),
    deleteMachine: async (actor) => void log.push(`delete ${actor}`),
    installMachine: async () => void log.push("install"),
    ...more,
  };

  const cluster = fakeCluster({ nodes: [...NODES, "n4"], machine });
  const statuses = [...NODES.map((node) => healthyStatus(node)), unreachableStatus("n4")];

  return { log, entries, options: { cluster, run, recorder, statuses } };
}

describe("injection", () => {
  test("kills all targets before it removes a data directory", async () => {
    const log: string[] = [];
    const { options } = setUp({ disk: loggingDisk(log) }, log);
    await using armed = await armFault(loseData({ targets: "all" }), options);

    expect(armed.targets).toEqual(NODES);

    await armed.inject();
    expect(log.slice(0, 2)).toEqual(["armed", "injecting"]);
    expect(log.slice(2, 5)).toEqual(Array.from(NODES, () => "SIGKILL etcd fault"));
    expect(log.filter((line) => line === "remove /var/lib/etcd")).toHaveLength(3);
    expect(log.at(-1)).toBe("injected");
  });

  test.each([
    { fault: loseData, left: ["elsewhere.db", "snapshot.db"] },
    { fault: loseDisks, left: ["elsewhere.db"] },
  ])("leaves $left of the backup steps' files", async ({ fault, left }) => {
    await writeFile(join(dir, "snapshot.db"), "");
    await writeFile(join(dir, "elsewhere.db"), "");
    const backupPaths = [
      { node: "n1", path: "/snapshot.db" },
      { node: "n2", path: "/elsewhere.db" },
    ];

    await using armed = await armFault(fault({ targets: { nodes: ["n1"] } }), { ...setUp().options, backupPaths });
    await armed.inject();

    expect(await readdir(dir)).toEqual(left);
  });

  test("replaces each target machine, and never a spare", async () => {
    const { log, options } = setUp();
    await using armed = await armFault(loseMachines({ targets: "majority" }), options);
    expect(armed.targets).toHaveLength(2);
    expect(NODES).toEqual(expect.arrayContaining([...armed.targets]));

    await armed.inject();
    expect(log.filter((line) => line === "delete fault")).toHaveLength(2);
    expect(log.filter((line) => line === "install")).toHaveLength(2);
  });
});

describe("symptoms", () => {
  const seenOf = async (
    fault: ReturnType<typeof loseData>,
    symptom: string,
    machine: Partial<NodeDriver> = {},
  ): Promise<boolean | null | undefined> => {
    const { entries, options } = setUp(machine);
    await using armed = await armFault(fault, { ...options, backupPaths: [{ node: "n1", path: "/snapshot.db" }] });
    await armed.observe("after");

    return entries.find((entry): entry is SymptomProbeEntry => entry.kind === "witness" && entry.symptom === symptom)
      ?.seen;
  };

  const disks = loseData({ targets: "all" });
  const machines = loseMachines({ targets: "all" });

  test("rules out a restart after a lost machine, but not after a lost disk", () => {
    expect(machines.noRestartReason).toContain("machines were deleted");
    expect(disks.noRestartReason).toBeUndefined();
  });

  test("sees the data as gone if its folder is missing or empty", async () => {
    expect(await seenOf(disks, "target-data-folders-are-gone")).toBe(true);

    await mkdir(join(dir, "var/lib/etcd"), { recursive: true });
    expect(await seenOf(disks, "target-data-folders-are-gone")).toBe(true);

    await mkdir(join(dir, "var/lib/etcd/member"));
    expect(await seenOf(disks, "target-data-folders-are-gone")).toBe(false);
  });

  test("does not see a disk as lost while it has a backup", async () => {
    const fault = loseDisks({ targets: "all" });
    expect(await seenOf(fault, "target-data-and-backups-are-gone")).toBe(true);

    await writeFile(join(dir, "snapshot.db"), "");
    expect(await seenOf(fault, "target-data-and-backups-are-gone")).toBe(false);
  });

  test("sees a machine as new only without data, settings and files in /root", async () => {
    await mkdir(join(dir, "root"));
    await writeFile(join(dir, "root/.bashrc"), "");
    expect(await seenOf(machines, "target-machines-hold-programs-only")).toBe(true);

    for (const path of ["var/lib/etcd/member", "etc/etcd/etcd.conf.yml", "root/backup"]) {
      await mkdir(join(dir, path), { recursive: true });
      expect([path, await seenOf(machines, "target-machines-hold-programs-only")]).toEqual([path, false]);

      await rm(join(dir, path), { recursive: true });
    }
  });

  test("sees a machine as new although its installation has made a cluster of its own", async () => {
    await mkdir(join(dir, "root"));
    const { entries, options } = setUp();
    await using armed = await armFault(machines, options);

    // A file's time comes from a clock that lags by some milliseconds.
    const armedAtUnixMs = Date.now();
    const data = join(dir, "var/lib/etcd/member");
    await vi.waitUntil(async () => {
      await rm(data, { recursive: true, force: true });
      await mkdir(data, { recursive: true });
      return (await stat(data)).birthtimeMs > armedAtUnixMs + 1;
    });
    await armed.observe("after");

    expect(entries).toContainEqual(
      expect.objectContaining({ symptom: "target-machines-hold-programs-only", seen: true }),
    );
  });

  test.each<[string, string | null, boolean | null]>([
    ["lists no container", "[]", true],
    ["lists one", `[{"Id": "c1"}]`, false],
    ["fails", null, null],
  ])("asks the Docker engine, which %s", async (_what, answer, seen) => {
    await mkdir(join(dir, "root"));
    const requestedUrls: string[] = [];

    const server = createServer(({ url = "" }, response) => {
      requestedUrls.push(url);
      response.writeHead(answer === null ? 500 : 200).end(answer ?? "out of order");
    });

    await new Promise<void>((resolve) => void server.listen(join(dir, ".socket"), resolve));
    try {
      const engine = { client: "false", host: `unix://${dir}/.socket` };
      expect(await seenOf(machines, "target-machines-hold-programs-only", { engine: () => engine })).toBe(seen);
      expect(requestedUrls).toContain("/containers/json?all=true");
    } finally {
      server.close();
    }
  });

  test("reports an unknown symptom if the disk is missing", async () => {
    await rm(dir, { recursive: true });
    expect(await seenOf(machines, "target-machines-hold-programs-only")).toBeNull();
  });

  test.each([
    { features: ["dqlite"], seen: true },
    { features: ["dqlite", "keys"], seen: false },
    { features: ["etcd"], seen: false },
  ] as const)("sees the ports as closed on $features, while clients can connect: $seen", async ({ features, seen }) => {
    await using server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");

    const { entries, options } = setUp();
    const clientUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const nodes = options.cluster.nodes.map((node) => ({ ...node, clientUrl }));
    const fault = loseData({ targets: "all" }).on?.({ features, memberNames: NODES, workerNames: [] });
    assert(fault);

    await using armed = await armFault(fault, { ...options, cluster: { ...options.cluster, nodes } });
    await armed.observe("after");

    const ports = entries.filter((entry) => entry.kind === "witness").filter(({ symptom }) => symptom.includes("port"));
    expect(ports).not.toEqual([]);
    expect(ports.every((port) => port.seen)).toBe(seen);
  });

  test("confirms that the processes are gone and the ports closed", async () => {
    expect(await seenOf(disks, "target-processes-are-gone")).toBe(true);
    expect(await seenOf(disks, "client-port-closed")).toBe(true);
    expect(await seenOf(disks, "peer-port-closed")).toBe(true);
  });
});
