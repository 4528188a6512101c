import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  unreachableStatus,
  type FakeClusterOptions,
} from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { loggingDisk } from "../../../../../fixtures/fakes/in-memory/logging-disk.ts";
import { manualClock } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { Cluster } from "../../../../sandbox/cluster/index.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, MemberStatus, Recorder } from "../../../../ledger/index.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { NodeDriver } from "../../../../sandbox/machine/index.ts";
import type { Attempt } from "../../../../sandbox/store/index.ts";
import { armFault } from "../../arm-fault.ts";
import { loseMajority } from "./lose-majority.ts";
import { survivorLagSteps } from "./survivor-lag.ts";

const NODES = ["n1", "n2", "n3"];
const HEALTHY = NODES.map((node) => healthyStatus(node));
const fault = loseMajority({ survivor: "leader" });
const UNKNOWN: Attempt = { outcome: "unknown", revision: null, value: null, reason: "deadline" };
const REFUSED: Attempt = { outcome: "refused", revision: null, value: null, reason: "connection-refused" };

interface Fixture {
  readonly run: RunContext;
  readonly entries: LedgerEntry[];
  readonly log: string[];
  readonly recorder: Recorder;
}

function setUp(clock = systemClock()): Fixture {
  const entries: LedgerEntry[] = [];
  const log: string[] = [];

  const recorder: Recorder = {
    record: (entry) => {
      entries.push(entry);
      log.push(entry.kind === "fault" ? entry.event : entry.kind);
    },
    flush: () => void log.push("flush"),
  };

  const run = {
    runId: "r",
    clock,
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  return { run, entries, log, recorder };
}

/** Machines that log each call. */
const loggingMachine = (log: string[]): Partial<NodeDriver> => ({
  signal: async (process, signal, actor) => void log.push(`${signal} ${process} ${actor}`),
  exited: async () => void log.push("exited"),
  disk: loggingDisk(log),
  setAside: async (path, as) => void log.push(`set aside ${path} as ${as}`),
});

describe("arming", () => {
  test.each<[string, readonly MemberStatus[]]>([
    ["there is no leader", HEALTHY.map((status) => ({ ...status, leaderId: null }))],
    [
      "one member has no leader",
      HEALTHY.map((status) => (status.node === "n3" ? { ...status, leaderId: null } : status)),
    ],
    [
      "two members name different leaders",
      HEALTHY.map((status) => (status.node === "n3" ? { ...status, leaderId: "3" } : status)),
    ],
    ["the leader does not answer", [unreachableStatus("n1"), ...HEALTHY.slice(1)]],
    ["nobody answers", NODES.map(unreachableStatus)],
  ])("throws if %s", async (_, statuses) => {
    const { run, recorder, entries } = setUp();
    await expect(armFault(fault, { cluster: fakeCluster({ nodes: NODES }), run, recorder, statuses })).rejects.toThrow(
      "do not agree",
    );
    expect(entries).toEqual([]);
  });

  test("throws for a single member", async () => {
    const { run, recorder } = setUp();
    const cluster = fakeCluster({ nodes: ["n1"] });
    const statuses = HEALTHY.slice(0, 1).map((status) => ({ ...status, leaderId: status.memberId }));

    await expect(armFault(fault, { cluster, run, recorder, statuses })).rejects.toThrow("two or more");
  });

  test("records a blast radius without the leader, and changes nothing", async () => {
    const { run, recorder, entries } = setUp();
    const statuses = HEALTHY.map((status) => ({ ...status, leaderId: "2" }));
    const armed = await armFault(fault, { cluster: fakeCluster({ nodes: NODES }), run, recorder, statuses });

    expect(armed.targets).toEqual(["n1", "n3"]);
    expect(armed.blastRadius).toHaveLength(2);
    expect(armed.blastRadius[0]).toEqual({
      node: "n1",
      effect: expect.stringContaining("kills etcd, deletes /var/lib/etcd"),
    });
    expect(entries).toMatchObject([{ kind: "fault", event: "armed", targets: ["n1", "n3"] }]);
  });

  test.each([
    [["n1", "n2"], ["n2"]],
    [
      ["n1", "n2", "n3", "n4"],
      ["n2", "n3"],
    ],
    [
      ["n1", "n2", "n3", "n4", "n5"],
      ["n2", "n3", "n4"],
    ],
  ])("targets just enough of %j to break the quorum", async (nodes, targets) => {
    const { run, recorder } = setUp();
    const armed = await armFault(fault, {
      cluster: fakeCluster({ nodes }),
      run,
      recorder,
      statuses: nodes.map((node) => healthyStatus(node)),
    });

    expect(armed.targets).toEqual(targets);
  });
});

describe("injecting", () => {
  test("records its start, kills, awaits the exits, destroys the data, then records its end", async () => {
    const { run, recorder, log } = setUp();
    const cluster = fakeCluster({
      nodes: NODES,
      status: async (node) => healthyStatus(node),
      machine: loggingMachine(log),
    });

    const armed = await armFault(fault, { cluster, run, recorder, statuses: HEALTHY });
    await armed.inject();
    const kill = "SIGKILL etcd fault";
    const away = "set aside /var/lib/etcd as lost-data";
    const destroy = "remove /var/lib/etcd";

    expect(log).toEqual(["armed", "injecting", "flush", kill, kill, "exited", "exited", away, destroy, "injected"]);
    expect(armed.oldData).toMatchObject({
      node: "n2",
      setAsideAs: "lost-data",
      configuration: "text of /etc/etcd/etcd.conf.yml",
    });
  });

  test.each([
    unreachableStatus("n1"),
    { ...healthyStatus("n1"), leaderId: "2" },
    { ...healthyStatus("n1"), leaderId: null },
  ])("changes nothing if the survivor is no longer the leader: leader $leaderId", async (status) => {
    const { run, recorder, log } = setUp();
    const cluster = fakeCluster({ nodes: NODES, status: async () => status, machine: loggingMachine(log) });
    const armed = await armFault(fault, { cluster, run, recorder, statuses: HEALTHY });

    await expect(armed.inject()).rejects.toThrow("nothing was touched");
    expect(log).toEqual(["armed"]);
  });
});

describe("a stale survivor", () => {
  const stalest = loseMajority({ survivor: "stalest" });
  /** An applied index that grows with each poll. */
  const risingIndex = () => {
    let polls = 0;
    return () => String(1000 * ++polls);
  };

  test("stays paused until the others are killed", async () => {
    const clock = manualClock();
    const { run, recorder, log } = setUp(clock);
    const applied = risingIndex();

    const cluster = fakeCluster({
      nodes: NODES,
      status: async (node) => ({ ...healthyStatus(node), leaderId: "1", appliedIndex: applied() }),
      put: async () => ({ ...ACKNOWLEDGED, revision: "9" }),
      machine: loggingMachine(log),
    });

    const armed = await armFault(stalest, { cluster, run, recorder, statuses: HEALTHY });
    expect(armed.targets).toContain("n1");
    expect(armed.targets).toHaveLength(2);
    expect(armed.blastRadius.at(-1)).toHaveProperty("effect", expect.stringContaining("SIGSTOP"));

    const injected = armed.inject();
    await clock.advance(3000);
    await injected;

    const kill = "SIGKILL etcd fault";
    expect(log.slice(0, 11)).toEqual([
      "armed",
      "preparing",
      "flush",
      "SIGSTOP etcd fault",
      "injecting",
      "flush",
      kill,
      kill,
      "exited",
      "exited",
      "SIGCONT etcd fault",
    ]);
    expect(log.at(-1)).toBe("injected");
  });

  test.each([
    ["it lacks the last write", "8", true],
    ["it has the last write", "9", false],
    ["it reports none", null, null],
  ])("compares the survivor's revision when %s", async (_, revision, seen) => {
    const clock = manualClock();
    const { run } = setUp(clock);
    const applied = risingIndex();

    const cluster = fakeCluster({
      nodes: NODES,
      status: async (node) => ({ ...healthyStatus(node), revision, appliedIndex: applied() }),
      put: async () => ({ ...ACKNOWLEDGED, revision: "9" }),
      machine: loggingMachine([]),
    });

    const [other, survivor] = cluster.nodes;
    if (other === undefined || survivor === undefined) throw new Error("no nodes");

    const behind = survivorLagSteps(survivor, other, { cluster, run });
    expect(await behind.observe("after")).toMatchObject({ seen: null });

    const hung = behind.pause();
    await clock.advance(3000);
    await hung;

    expect(await behind.observe("after")).toMatchObject({ seen });
  });
});

describe("symptoms", () => {
  let tempDir: string;
  beforeEach(async () => {
    tempDir = await mkdtemp(join(tmpdir(), "drillbook-test-"));
    await mkdir(join(tempDir, "var/lib/etcd/member"), { recursive: true });
    await folderDisk(tempDir).write("/etc/etcd/etcd.conf.yml", "");
  });

  afterEach(async () => rm(tempDir, { recursive: true }));

  type Members = Pick<FakeClusterOptions, "put" | "get" | "status">;
  const healthy: Members = {
    put: async () => ACKNOWLEDGED,
    get: async () => ACKNOWLEDGED,
    status: async (node) => healthyStatus(node),
  };

  const leaderless: Members = {
    put: async () => UNKNOWN,
    get: async () => UNKNOWN,
    status: async (node) => ({ ...healthyStatus(node), leaderId: null }),
  };

  const dead: Members = {
    put: async () => REFUSED,
    get: async () => REFUSED,
    status: async (node) => unreachableStatus(node),
  };

  async function symptoms(members: Members, when: "before" | "after"): Promise<readonly (boolean | null)[]> {
    const clock = manualClock();
    const { run, recorder, entries } = setUp(clock);
    const cluster: Cluster = fakeCluster({ nodes: NODES, ...members, machine: { disk: folderDisk(tempDir) } });
    const armed = await armFault(fault, { cluster, run, recorder, statuses: HEALTHY });
    const observed = armed.observe(when);

    await clock.advance(2700);
    await observed;
    const seen = entries.filter((entry) => entry.kind === "witness");

    expect(seen.map((entry) => entry.when)).toEqual(fault.symptoms.map(() => when));

    return fault.symptoms.map((symptom) => seen.find((entry) => entry.symptom === symptom)?.seen ?? null);
  }

  test("sees no symptom in a healthy cluster, before and after", async () => {
    expect(await symptoms(healthy, "before")).toEqual([false, false, false, false]);
    expect(await symptoms(healthy, "after")).toEqual([false, false, false, false]);
  });

  test("scales the wait for the step-down with the election timeout", async () => {
    await rm(join(tempDir, "var/lib/etcd"), { recursive: true });
    const clock = manualClock();
    const { run, recorder, entries } = setUp(clock);
    const status = async (node: string): Promise<MemberStatus> =>
      clock.nowMs() < 5000 ? healthyStatus(node) : { ...healthyStatus(node), leaderId: null };
    const cluster = fakeCluster({ nodes: NODES, ...leaderless, status, machine: { disk: folderDisk(tempDir) } });
    const armed = await armFault(fault, { cluster, electionTimeoutMs: 2500, run, recorder, statuses: HEALTHY });
    const observed = armed.observe("after");

    await clock.advance(5500);
    await observed;
    expect(entries.flatMap((entry) => (entry.kind === "witness" ? [entry.seen] : []))).toEqual([
      true,
      true,
      true,
      true,
    ]);
  });

  test("sees every symptom when the majority and its folders are gone", async () => {
    await rm(join(tempDir, "var/lib/etcd"), { recursive: true });
    expect(await symptoms(leaderless, "after")).toEqual([true, true, true, true]);
  });

  test("polls until the survivor steps down", async () => {
    let polls = 0;
    const status = async (node: string): Promise<MemberStatus> => ({
      ...healthyStatus(node),
      leaderId: ++polls < 30 ? "1" : null,
    });

    expect((await symptoms({ ...healthy, status }, "after"))[0]).toBe(true);
  });

  test("does not mistake a dead survivor for one without a quorum", async () => {
    expect(await symptoms(dead, "after")).toEqual([null, null, null, false]);
  });

  test("reports unknown symptoms if the probes throw", async () => {
    const failing = async (): Promise<never> => {
      throw new Error("planted");
    };

    await rm(join(tempDir, "var"), { recursive: true });
    await writeFile(join(tempDir, "var"), "a file where a folder should be");
    expect(await symptoms({ put: failing, get: failing, status: failing }, "after")).toEqual([null, null, null, null]);
  });
});
