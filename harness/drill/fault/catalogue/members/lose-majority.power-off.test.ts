import { describe, expect, test } from "vitest";
import {
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  unreachableStatus,
} from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, MemberStatus, Recorder } from "../../../../ledger/index.ts";
import type { Attempt } from "../../../../sandbox/store/index.ts";
import { armFault } from "../../arm-fault.ts";
import { powerOffMajority } from "./lose-majority.ts";

const MEMBERS = ["n1", "n2", "n3"];
const SPARES = ["n4", "n5"];
const STATUSES = [...MEMBERS.map((node) => healthyStatus(node)), ...SPARES.map(unreachableStatus)];
const UNKNOWN: Attempt = { outcome: "unknown", revision: null, value: null, reason: "deadline" };
const leads = (node: string): MemberStatus => ({ ...healthyStatus(node), leaderId: "1" });

/** Three members and two spares that log each call. */
function setUp(
  fake: Pick<Parameters<typeof fakeCluster>[0], "get" | "put" | "status"> = { status: async (node) => leads(node) },
) {
  const log: string[] = [];
  const entries: LedgerEntry[] = [];

  const recorder: Recorder = {
    record: (entry) => {
      entries.push(entry);
      if (entry.kind === "fault") log.push(entry.event);
    },
    flush: () => void log.push("flush"),
  };

  const clock = manualClock();
  const signal = new AbortController().signal;
  const run: RunContext = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };

  const cluster = fakeCluster({
    nodes: [...MEMBERS, ...SPARES],
    spares: SPARES,
    ...fake,
    machine: {
      signal: async (process, signalName, actor) => void log.push(`${signalName} ${process} ${actor}`),
      exited: async () => void log.push("exited"),
    },
  });

  return { clock, entries, log, options: { cluster, run, recorder, statuses: STATUSES } };
}

describe("powerOffMajority", () => {
  test("targets neither the survivor nor a spare, and keeps the data in place", async () => {
    const { options } = setUp();
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    expect(armed.targets).toEqual(["n2", "n3"]);
    expect(armed.oldData).toEqual({ kind: "in-place", nodes: ["n2", "n3"] });
    expect(armed.blastRadius).toHaveLength(2);
  });

  test("kills the processes without touching the disks", async () => {
    const { log, options } = setUp();
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    await armed.inject();

    const kill = "SIGKILL etcd fault";
    expect(log).toEqual(["armed", "injecting", "flush", kill, kill, "exited", "exited", "injected"]);
  });

  test("targets the leader if a follower is to survive", async () => {
    const { options } = setUp({ status: async (node) => leads(node) });
    const armed = await armFault(powerOffMajority({ survivor: "a-follower" }), options);
    expect(armed.targets).toContain("n1");
    expect(armed.targets).toHaveLength(2);
  });

  test("spares the survivor that is given by name", async () => {
    const armed = await armFault(powerOffMajority({ survivor: { nodes: ["n2"] } }), setUp().options);
    expect(armed.targets).toEqual(["n1", "n3"]);
  });

  test("changes nothing if the survivor is no longer the leader", async () => {
    const { log, options } = setUp({ status: async (node) => ({ ...leads(node), leaderId: "2" }) });
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    await expect(armed.inject()).rejects.toThrow("nothing was touched");
    expect(log).toEqual(["armed"]);
  });
});

describe("symptoms", () => {
  async function symptoms(fake: Parameters<typeof setUp>[0]): Promise<readonly (boolean | null | undefined)[]> {
    const { clock, entries, options } = setUp(fake);
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    const observed = armed.observe("after");

    await clock.advance(2700);
    await observed;

    return powerOffMajority({ survivor: "leader" })
      .symptoms.map((symptom) => entries.find((entry) => entry.kind === "witness" && entry.symptom === symptom))
      .map((entry) => (entry?.kind === "witness" ? entry.seen : undefined));
  }

  test("sees all symptoms if the survivor has no quorum and the others are gone", async () => {
    const leaderless = { ...leads("n1"), leaderId: null };
    expect(
      await symptoms({ status: async () => leaderless, put: async () => UNKNOWN, get: async () => UNKNOWN }),
    ).toEqual([true, true, true, true]);
  });

  test("sees no quorum loss in a cluster that serves", async () => {
    const serving = {
      status: async (node: string) => leads(node),
      put: async () => ACKNOWLEDGED,
      get: async () => ACKNOWLEDGED,
    };

    expect((await symptoms(serving)).slice(0, 3)).toEqual([false, false, false]);
  });
});
