import { describe, expect, test } from "vitest";
import { fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, Recorder } from "../../../../ledger/index.ts";
import type { NodeDriver } from "../../../../sandbox/machine/index.ts";
import { armFault, type ArmedFault } from "../../arm-fault.ts";
import type { Fault } from "../../fault.ts";
import { kill, pause } from "./process-fault.ts";

const NODES = ["n1", "n2", "n3"];
const TEMPORARY = { forMs: 5000 };

interface Armed {
  readonly armed: ArmedFault;
  readonly log: string[];
  readonly entries: readonly LedgerEntry[];
}

/** Arms it on machines that log each call. */
async function arm(fault: Fault, { leader = "1", runs = false } = {}): Promise<Armed> {
  const log: string[] = [];
  const entries: LedgerEntry[] = [];

  const recorder: Recorder = {
    record: (entry) => {
      entries.push(entry);
      log.push(entry.kind === "fault" ? entry.event : entry.kind);
    },
    flush: () => void log.push("flush"),
  };

  const machine: Partial<NodeDriver> = {
    signal: async (_process, signal, actor) => void log.push(`${signal} ${actor}`),
    exited: async () => void log.push("exited"),
    start: async (_process, actor) => void log.push(`start ${actor}`),
    isRunning: () => runs,
  };

  const status = async (node: string): Promise<ReturnType<typeof healthyStatus>> =>
    Promise.resolve({ ...healthyStatus(node), leaderId: leader });
  const run: RunContext = {
    runId: "r",
    clock: systemClock(),
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const statuses = NODES.map((node) => healthyStatus(node));
  const armed = await armFault(fault, {
    cluster: fakeCluster({ nodes: NODES, machine, status }),
    run,
    recorder,
    statuses,
  });

  return { armed, log, entries };
}

describe("pause and kill", () => {
  test("records the targets and their rationale when armed, and changes nothing", async () => {
    const { armed, log, entries } = await arm(pause({ targets: "majority", temporary: TEMPORARY }));
    expect(log).toEqual(["armed"]);
    expect(armed.targets).toHaveLength(2);
    expect(entries[0]).toMatchObject({ targets: armed.targets, rationale: expect.stringContaining("the seed chose") });
  });

  test("pauses the target, and resumes it when lifted", async () => {
    const { armed, log } = await arm(pause({ targets: "leader", temporary: TEMPORARY }));
    await armed.inject();
    await armed.temporary?.lift();

    expect(log).toEqual([
      "armed",
      "injecting",
      "flush",
      "SIGSTOP fault",
      "injected",
      "lifting",
      "flush",
      "SIGCONT fault",
      "lifted",
    ]);
    expect(armed.temporary?.forMs).toBe(TEMPORARY.forMs);
  });

  test("kills the target, and restarts it when lifted unless it runs", async () => {
    const { armed, log } = await arm(kill({ targets: { nodes: ["n2"] }, temporary: TEMPORARY }));
    await armed.inject();
    await armed.temporary?.lift();

    expect(log.slice(3)).toEqual(["SIGKILL fault", "exited", "injected", "lifting", "flush", "start fault", "lifted"]);

    const running = await arm(kill({ targets: "one", temporary: TEMPORARY }), { runs: true });
    await running.armed.temporary?.lift();
    expect(running.log).not.toContain("start fault");
  });

  test("cannot be lifted if it is permanent", async () => {
    expect((await arm(kill({ targets: "all", temporary: null }))).armed.temporary).toBeNull();
  });

  test("changes nothing if the target is no longer the leader", async () => {
    const { armed, log } = await arm(pause({ targets: "leader", temporary: TEMPORARY }), { leader: "2" });
    await expect(armed.inject()).rejects.toThrow("nothing was touched");
    expect(log).toEqual(["armed"]);
  });

  test("probes for rejected writes only if it hits a majority", () => {
    expect(pause({ targets: "majority", temporary: null }).symptoms).toContain("others-acknowledge-no-write");
    expect(pause({ targets: "one", temporary: null }).symptoms).not.toContain("others-acknowledge-no-write");
    expect(kill({ targets: "one", temporary: null }).symptoms).toContain("target-processes-are-gone");
  });
});
