/** A bad network: what is impaired, and what its witness makes of what got through. */
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { fakeCluster, healthyStatus } from "../../fixtures/in-memory/fake-cluster.ts";
import { seededRandom, systemClock, type RunContext } from "../core/index.ts";
import type { LedgerEntry } from "../ledger/index.ts";
import type { Impairment, NodeDriver } from "../machine/index.ts";
import { armFault, type ArmedFault } from "./arm-fault.ts";
import { badNetwork, measureBandwidth, measurePacketLoss } from "./bad-network.ts";

const LOSSY: Impairment = { kind: "lossy", share: 0.4 };
const SLOW: Impairment = { kind: "slow", bitsPerSecond: 800_000 };
const HERE = "127.0.0.1";

/** What a block of a shell prints, after what it does. */
type Shell = (block: string) => Promise<string>;

function machineWith(shell: Shell): Pick<NodeDriver, "address" | "name" | "openSession"> {
  return {
    name: "n2",
    address: HERE,
    openSession: async () => ({
      run: async (block, { output }) => {
        output(new TextEncoder().encode(await shell(block)));
        return { status: "ran", exitCode: 0 };
      },
      [Symbol.asyncDispose]: async () => Promise.resolve(),
    }),
  };
}

/** A machine to which so many datagrams have come each time that it is asked. */
function counting(...counts: readonly number[]): Shell {
  let asked = 0;
  return async () =>
    Promise.resolve(
      `Ip: Forwarding\nIp: 1\nUdp: InDatagrams NoPorts InErrors\nUdp: 7 ${counts[asked++]} 0\nUdpLite: 0\n`,
    );
}

/** Sends half of what it is told to, waits, and sends the other half. */
function sendingIn(ms: number): Shell {
  return async (block) => {
    const [, bytes = "", port = ""] = /-c (\d+) .*\/(\d+)$/.exec(block) ?? [];
    const socket = connect(Number(port), HERE);
    const half = Buffer.alloc(Number(bytes) / 2);
    await new Promise((resolve) => socket.write(half, resolve));
    await delay(ms);
    await new Promise<void>((resolve) => socket.end(half, resolve));
    return "";
  };
}

const { signal } = new AbortController();

describe("the quality of a line", () => {
  test("is the share of datagrams that the machine did not count", async () => {
    const machine = machineWith(counting(100, 240));
    expect(await measurePacketLoss({ machine, signal })).toBeCloseTo(0.3);
    await expect(
      measurePacketLoss({ machine: machineWith(async () => Promise.resolve("Tcp: 1\n")), signal }),
    ).rejects.toThrow(/n2 reports no count/);
  });

  test("is what comes from the machine in the time that it takes", async () => {
    const sending = { bytes: 10_000, harnessAddress: HERE, withinMs: 5000 };
    const rate = await measureBandwidth({ machine: machineWith(sendingIn(100)), signal }, sending);
    expect(rate).toBeGreaterThan(0);
    expect(rate).toBeLessThanOrEqual(800_000 * 1.1);
  });
});

test("that the machine is slow to begin with says nothing of its line", async () => {
  const sending = { bytes: 10_000, harnessAddress: HERE, withinMs: 100 };
  const late: Shell = async (block) => {
    await delay(200);
    return sendingIn(0)(block);
  };
  expect(await measureBandwidth({ machine: machineWith(late), signal }, sending)).toBeGreaterThan(0);
});

test("a line on which some comes at once and then nothing is slow", async () => {
  const sending = { bytes: 10_000, harnessAddress: HERE, withinMs: 200 };
  const rate = await measureBandwidth({ machine: machineWith(sendingIn(400)), signal }, sending);
  expect(rate).toBeGreaterThan(0);
  expect(rate).toBeLessThanOrEqual((5000 * 8) / 0.15);
});

interface Setting {
  readonly armed: ArmedFault;
  readonly log: string[];
  readonly seen: (when: "before" | "after") => Promise<readonly (boolean | null)[]>;
}

async function arm(how: Impairment, shell = counting()): Promise<Setting> {
  const log: string[] = [];
  const entries: LedgerEntry[] = [];
  const machine: Partial<NodeDriver> = {
    ...machineWith(shell),
    network: {
      harnessAddress: HERE,
      cut: async () => Promise.resolve(),
      heal: async () => Promise.resolve(),
      impair: async (impairment) => void log.push(impairment?.kind ?? "in order"),
    },
  };
  const run: RunContext = {
    runId: "r",
    clock: systemClock(),
    random: seededRandom(1),
    signal,
    workDir: "",
    evidenceDir: "",
  };
  const nodes = ["n1", "n2", "n3"];
  const status = async (node: string): Promise<ReturnType<typeof healthyStatus>> =>
    Promise.resolve(healthyStatus(node));
  const armed = await armFault(badNetwork({ targets: { nodes: ["n2"] }, how, temporary: { forMs: 1000 } }), {
    cluster: fakeCluster({ nodes, machine, status }),
    run,
    recorder: { record: (entry) => void entries.push(entry), flush: () => {} },
    statuses: nodes.map((node) => healthyStatus(node)),
  });
  const seen: Setting["seen"] = async (when) => {
    await armed.observe(when);
    return entries.splice(0).flatMap((entry) => (entry.kind === "witness" ? [entry.seen] : []));
  };
  return { armed, log, seen };
}

describe("a bad network", () => {
  test.each([LOSSY, SLOW])("of the targets is made so, and in order when the fault ends: $kind", async (how) => {
    const { armed, log } = await arm(how);
    expect(log).toEqual([]);
    await armed.inject();
    expect(log).toEqual([how.kind]);
    await armed.temporary?.lift();
    expect(log).toEqual([how.kind, "in order"]);
  });

  test("is seen by what is lost, and not by a datagram or two", async () => {
    const { seen } = await arm(LOSSY, counting(0, 198, 300, 420));
    expect(await seen("before")).toEqual([false]);
    expect(await seen("after")).toEqual([true]);
  });

  test("is seen by how slowly it comes", async () => {
    // So slow that no busy machine is taken for it.
    const crawling: Impairment = { kind: "slow", bitsPerSecond: 1000 };
    expect(await (await arm(crawling, sendingIn(0))).seen("before")).toEqual([false]);
    expect(await (await arm(SLOW, sendingIn(600))).seen("after")).toEqual([true]);
  });
});
