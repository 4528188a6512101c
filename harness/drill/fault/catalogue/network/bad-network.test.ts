/** The fault's impairments, and the probes that measure them. */
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry } from "../../../../ledger/index.ts";
import type { Impairment, NodeDriver } from "../../../../sandbox/machine/index.ts";
import { armFault, type ArmedFault } from "../../arm-fault.ts";
import { badNetwork } from "./bad-network.ts";
import { measureBandwidth, measurePacketLoss } from "./measure-network.ts";

const LOSSY: Impairment = { kind: "lossy", share: 0.4 };
const SLOW: Impairment = { kind: "slow", bitsPerSecond: 800_000 };
const LOOPBACK = "127.0.0.1";

/** Runs a command and returns its output. */
type Shell = (block: string) => Promise<string>;

function machineWith(shell: Shell): Pick<NodeDriver, "address" | "name" | "openSession"> {
  return {
    name: "n2",
    address: LOOPBACK,
    openSession: async () => ({
      run: async (block, { output }) => {
        output(new TextEncoder().encode(await shell(block)));
        return { status: "ran", exitCode: 0 };
      },
      [Symbol.asyncDispose]: async () => Promise.resolve(),
    }),
  };
}

/** A shell that reports these datagram counts, one for each call. */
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
    const socket = connect(Number(port), LOOPBACK);
    const half = Buffer.alloc(Number(bytes) / 2);

    await new Promise((resolve) => socket.write(half, resolve));
    await delay(ms);
    await new Promise<void>((resolve) => socket.end(half, resolve));

    return "";
  };
}

const { signal } = new AbortController();

describe("network measurements", () => {
  test("computes packet loss from the machine's UDP counter", async () => {
    const machine = machineWith(counting(100, 240));
    expect(await measurePacketLoss({ machine, signal })).toBeCloseTo(0.3);
    await expect(
      measurePacketLoss({ machine: machineWith(async () => Promise.resolve("Tcp: 1\n")), signal }),
    ).rejects.toThrow(/n2 reports no count/);
  });

  test("computes bandwidth from the bytes received and their time", async () => {
    const transfer = { bytes: 10_000, harnessAddress: LOOPBACK, withinMs: 5000 };
    const rate = await measureBandwidth({ machine: machineWith(sendingIn(100)), signal }, transfer);
    expect(rate).toBeGreaterThan(0);
    expect(rate).toBeLessThanOrEqual(800_000 * 1.1);
  });
});

test("starts the time limit only when the sender connects", async () => {
  const transfer = { bytes: 10_000, harnessAddress: LOOPBACK, withinMs: 100 };
  const late: Shell = async (block) => {
    await delay(200);
    return sendingIn(0)(block);
  };

  expect(await measureBandwidth({ machine: machineWith(late), signal }, transfer)).toBeGreaterThan(0);
});

test("reports a low rate if a transfer stalls after its first burst", async () => {
  const transfer = { bytes: 10_000, harnessAddress: LOOPBACK, withinMs: 200 };
  const rate = await measureBandwidth({ machine: machineWith(sendingIn(400)), signal }, transfer);
  expect(rate).toBeGreaterThan(0);
  expect(rate).toBeLessThanOrEqual((5000 * 8) / 0.15);
});

interface Fixture {
  readonly armed: ArmedFault;
  readonly log: string[];
  readonly seen: (when: "before" | "after") => Promise<readonly (boolean | null)[]>;
}

async function arm(how: Impairment, shell = counting()): Promise<Fixture> {
  const log: string[] = [];
  const entries: LedgerEntry[] = [];

  const machine: Partial<NodeDriver> = {
    ...machineWith(shell),
    network: {
      harnessAddress: LOOPBACK,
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

  const seen: Fixture["seen"] = async (when) => {
    await armed.observe(when);
    return entries.splice(0).flatMap((entry) => (entry.kind === "witness" ? [entry.seen] : []));
  };

  return { armed, log, seen };
}

describe("badNetwork", () => {
  test.each([LOSSY, SLOW])("impairs the targets until the fault is lifted: $kind", async (how) => {
    const { armed, log } = await arm(how);
    expect(log).toEqual([]);

    await armed.inject();
    expect(log).toEqual([how.kind]);

    await armed.temporary?.lift();
    expect(log).toEqual([how.kind, "in order"]);
  });

  test("confirms heavy packet loss, but not two lost datagrams", async () => {
    const { seen } = await arm(LOSSY, counting(0, 198, 300, 420));
    expect(await seen("before")).toEqual([false]);
    expect(await seen("after")).toEqual([true]);
  });

  test("confirms a bandwidth limit only if the transfer is slow", async () => {
    // A limit so low that even a busy host exceeds it.
    const crawling: Impairment = { kind: "slow", bitsPerSecond: 1000 };
    expect(await (await arm(crawling, sendingIn(0))).seen("before")).toEqual([false]);
    expect(await (await arm(SLOW, sendingIn(600))).seen("after")).toEqual([true]);
  });
});
