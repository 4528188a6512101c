import { describe, expect, test } from "vitest";
import { ACKNOWLEDGED, fakeCluster, healthyStatus, unreachableStatus } from "../../fixtures/in-memory/fake-cluster.ts";
import { manualClock } from "../../fixtures/in-memory/manual-clock.ts";
import { seededRandom, type RunContext } from "../core/index.ts";
import type { LedgerEntry, MemberStatus, Recorder } from "../ledger/index.ts";
import type { Attempt } from "../store/index.ts";
import { armFault } from "./arm-fault.ts";
import { powerOffMajority } from "./lose-majority.ts";

const MEMBERS = ["n1", "n2", "n3"];
const SPARES = ["n4", "n5"];
const VIEWS = [...MEMBERS.map((node) => healthyStatus(node)), ...SPARES.map(unreachableStatus)];
const UNKNOWN: Attempt = { outcome: "unknown", revision: null, value: null, reason: "deadline" };
const leads = (node: string): MemberStatus => ({ ...healthyStatus(node), leaderId: "1" });

/** A cluster of three with two spares, that writes down what is done to it. */
function setting(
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
      signal: async (process, which, actor) => void log.push(`${which} ${process} ${actor}`),
      exited: async () => void log.push("exited"),
    },
  });
  return { clock, entries, log, options: { cluster, run, recorder, statuses: VIEWS } };
}

describe("a majority goes dark", () => {
  test("of the members, never a spare; the survivor is not among them, and they come back in place", async () => {
    const { options } = setting();
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    expect(armed.targets).toEqual(["n2", "n3"]);
    expect(armed.oldData).toEqual({ kind: "in-place", nodes: ["n2", "n3"] });
    expect(armed.blastRadius).toHaveLength(2);
  });

  test("processes are killed, and nothing on the disks is touched", async () => {
    const { log, options } = setting();
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    await armed.inject();
    const kill = "SIGKILL etcd fault";
    expect(log).toEqual(["armed", "injecting", "flush", kill, kill, "exited", "exited", "injected"]);
  });

  test("a follower may be left", async () => {
    const { options } = setting({ status: async (node) => leads(node) });
    const armed = await armFault(powerOffMajority({ survivor: "a-follower" }), options);
    expect(armed.targets).toContain("n1");
    expect(armed.targets).toHaveLength(2);
  });

  test("is not touched when the survivor does not lead any more", async () => {
    const { log, options } = setting({ status: async (node) => ({ ...leads(node), leaderId: "2" }) });
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    await expect(armed.inject()).rejects.toThrow("nothing was touched");
    expect(log).toEqual(["armed"]);
  });
});

describe("its witness", () => {
  async function symptoms(fake: Parameters<typeof setting>[0]): Promise<readonly (boolean | null | undefined)[]> {
    const { clock, entries, options } = setting(fake);
    const armed = await armFault(powerOffMajority({ survivor: "leader" }), options);
    const observed = armed.observe("after");
    await clock.advance(2700);
    await observed;
    return powerOffMajority({ survivor: "leader" })
      .symptoms.map((symptom) => entries.find((one) => one.kind === "witness" && one.symptom === symptom))
      .map((one) => (one?.kind === "witness" ? one.seen : undefined));
  }

  test("asks the survivor, and the kernel for the processes of the others", async () => {
    const leaderless = { ...leads("n1"), leaderId: null };
    expect(
      await symptoms({ status: async () => leaderless, put: async () => UNKNOWN, get: async () => UNKNOWN }),
    ).toEqual([true, true, true, true]);
  });

  test("sees nothing of it in a cluster that serves", async () => {
    const serving = {
      status: async (node: string) => leads(node),
      put: async () => ACKNOWLEDGED,
      get: async () => ACKNOWLEDGED,
    };
    expect((await symptoms(serving)).slice(0, 3)).toEqual([false, false, false]);
  });
});
