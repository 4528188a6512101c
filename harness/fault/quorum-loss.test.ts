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
} from "../../fixtures/in-memory/fake-cluster.ts";
import { loggingDisk } from "../../fixtures/in-memory/logging-disk.ts";
import { manualClock } from "../../fixtures/in-memory/manual-clock.ts";
import type { Cluster } from "../cluster/index.ts";
import { seededRandom, systemClock, type RunContext } from "../core/index.ts";
import type { LedgerEntry, MemberStatus, Recorder } from "../ledger/index.ts";
import { folderDisk } from "../machine/disk/open-disk.ts";
import type { NodeDriver } from "../machine/index.ts";
import type { Attempt } from "../store/index.ts";
import { armFault } from "./arm-fault.ts";
import { loseMajority, survivorLagSteps } from "./lose-majority.ts";

const NODES = ["n1", "n2", "n3"];
const HEALTHY = NODES.map((node) => healthyStatus(node));
const fault = loseMajority({ survivor: "leader" });
const UNKNOWN: Attempt = { outcome: "unknown", revision: null, value: null, reason: "deadline" };
const REFUSED: Attempt = { outcome: "refused", revision: null, value: null, reason: "connection-refused" };

interface Setting {
  readonly run: RunContext;
  readonly entries: LedgerEntry[];
  readonly log: string[];
  readonly recorder: Recorder;
}

function setting(clock = systemClock()): Setting {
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

/** Machines that write down what is done to them. */
const writingDown = (log: string[]): Partial<NodeDriver> => ({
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
  ])("is refused when %s", async (_, statuses) => {
    const { run, recorder, entries } = setting();
    await expect(armFault(fault, { cluster: fakeCluster({ nodes: NODES }), run, recorder, statuses })).rejects.toThrow(
      "do not agree",
    );
    expect(entries).toEqual([]);
  });

  test("is refused when there is nobody else to lose", async () => {
    const { run, recorder } = setting();
    const cluster = fakeCluster({ nodes: ["n1"] });
    const statuses = HEALTHY.slice(0, 1).map((status) => ({ ...status, leaderId: status.memberId }));
    await expect(armFault(fault, { cluster, run, recorder, statuses })).rejects.toThrow("two or more");
  });

  test("touches nothing and says what would be touched; the leader is not among it", async () => {
    const { run, recorder, entries } = setting();
    const statuses = HEALTHY.map((status) => ({ ...status, leaderId: "2" }));
    const armed = await armFault(fault, { cluster: fakeCluster({ nodes: NODES }), run, recorder, statuses });
    expect(armed.targets).toEqual(["n1", "n3"]);
    expect(armed.blastRadius).toHaveLength(2);
    expect(armed.blastRadius[0]).toContain("n1: kills etcd, deletes /var/lib/etcd");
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
  ])("of %j takes so many that the others are no majority", async (nodes, targets) => {
    const { run, recorder } = setting();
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
  test("announces itself on record, kills, waits for the end, destroys, and only then says so", async () => {
    const { run, recorder, log } = setting();
    const cluster = fakeCluster({
      nodes: NODES,
      status: async (node) => healthyStatus(node),
      machine: writingDown(log),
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
  ])("touches nothing when the survivor is not the leader any more: leader $leaderId", async (status) => {
    const { run, recorder, log } = setting();
    const cluster = fakeCluster({ nodes: NODES, status: async () => status, machine: writingDown(log) });
    const armed = await armFault(fault, { cluster, run, recorder, statuses: HEALTHY });
    await expect(armed.inject()).rejects.toThrow("nothing was touched");
    expect(log).toEqual(["armed"]);
  });
});

describe("a survivor that is left behind", () => {
  const stalest = loseMajority({ survivor: "stalest" });
  /** The others go on between any two looks. */
  const goesOn = () => {
    let looks = 0;
    return () => String(1000 * ++looks);
  };

  test("hangs while the others go on, and goes on when they are gone", async () => {
    const clock = manualClock();
    const { run, recorder, log } = setting(clock);
    const applied = goesOn();
    const cluster = fakeCluster({
      nodes: NODES,
      status: async (node) => ({ ...healthyStatus(node), leaderId: "1", appliedIndex: applied() }),
      put: async () => ({ ...ACKNOWLEDGED, revision: "9" }),
      machine: writingDown(log),
    });
    const armed = await armFault(stalest, { cluster, run, recorder, statuses: HEALTHY });
    expect(armed.targets).toContain("n1");
    expect(armed.targets).toHaveLength(2);
    expect(armed.blastRadius.at(-1)).toContain("SIGSTOP");
    const injected = armed.inject();
    await clock.advance(3000);
    await injected;
    const kill = "SIGKILL etcd fault";
    expect(log.slice(0, 9)).toEqual([
      "armed",
      "injecting",
      "flush",
      "SIGSTOP etcd fault",
      kill,
      kill,
      "exited",
      "exited",
      "SIGCONT etcd fault",
    ]);
    expect(log.at(-1)).toBe("injected");
  });

  test.each([
    ["it is where it was", "8", true],
    ["it has what was acknowledged meanwhile", "9", false],
    ["it does not tell", null, null],
  ])("is proven by its own word: %s", async (_, revision, seen) => {
    const clock = manualClock();
    const { run } = setting(clock);
    const applied = goesOn();
    const cluster = fakeCluster({
      nodes: NODES,
      status: async (node) => ({ ...healthyStatus(node), revision, appliedIndex: applied() }),
      put: async () => ({ ...ACKNOWLEDGED, revision: "9" }),
      machine: writingDown([]),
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

describe("the witness", () => {
  let home: string;
  beforeEach(async () => {
    home = await mkdtemp(join(tmpdir(), "drillbook-test-"));
    await mkdir(join(home, "var/lib/etcd/member"), { recursive: true });
    await folderDisk(home).write("/etc/etcd/etcd.conf.yml", "");
  });
  afterEach(async () => rm(home, { recursive: true }));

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
    const { run, recorder, entries } = setting(clock);
    const cluster: Cluster = fakeCluster({ nodes: NODES, ...members, machine: { disk: folderDisk(home) } });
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

  test("gives a leader as long to step down as its election time-out takes", async () => {
    await rm(join(home, "var/lib/etcd"), { recursive: true });
    const clock = manualClock();
    const { run, recorder, entries } = setting(clock);
    const status = async (node: string): Promise<MemberStatus> =>
      clock.nowMs() < 5000 ? healthyStatus(node) : { ...healthyStatus(node), leaderId: null };
    const cluster = fakeCluster({ nodes: NODES, ...leaderless, status, machine: { disk: folderDisk(home) } });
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
    await rm(join(home, "var/lib/etcd"), { recursive: true });
    expect(await symptoms(leaderless, "after")).toEqual([true, true, true, true]);
  });

  test("waits for the survivor to step down, which takes an election time-out or two", async () => {
    let looks = 0;
    const status = async (node: string): Promise<MemberStatus> => ({
      ...healthyStatus(node),
      leaderId: ++looks < 30 ? "1" : null,
    });
    expect((await symptoms({ ...healthy, status }, "after"))[0]).toBe(true);
  });

  test("does not take a survivor that is dead for one that has lost its quorum", async () => {
    expect(await symptoms(dead, "after")).toEqual([null, null, null, false]);
  });

  test("could not look: neither yes nor no", async () => {
    const failing = async (): Promise<never> => {
      throw new Error("planted");
    };
    await rm(join(home, "var"), { recursive: true });
    await writeFile(join(home, "var"), "a file where a folder should be");
    expect(await symptoms({ put: failing, get: failing, status: failing }, "after")).toEqual([null, null, null, null]);
  });
});
