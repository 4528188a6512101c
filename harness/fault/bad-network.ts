/** A fault that drops packets sent to the target members, or limits their outbound bandwidth. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { runOn, type Impairment, type NodeDriver } from "../machine/index.ts";
import type { ClusterNode } from "../store/index.ts";
import { defineFault } from "./define-fault.ts";
import { degradationDefaults } from "./drill-defaults.ts";
import { faultType, TEMPORARY_SCHEMA, type Temporary } from "./fault-type.ts";
import type { Observation, Targets } from "./fault.ts";
import { onEveryNode } from "./probes.ts";
import { effectOf, TARGETS_SCHEMA } from "./targets.ts";

interface BadNetworkOptions extends Temporary {
  readonly targets: Targets;
  /** The packet loss or bandwidth limit. It also affects the traffic between those members and the drill's clients. */
  readonly how: Impairment;
}

/** Drops packets sent to the members that `targets` selects, or limits their outbound bandwidth. */
export const badNetwork = faultType(
  "badNetwork",
  {
    requires: ["services"],
    options: {
      targets: TARGETS_SCHEMA,
      temporary: TEMPORARY_SCHEMA,
      how: z.discriminatedUnion("kind", [
        z.strictObject({ kind: z.literal("lossy"), share: z.number().gt(0).max(1) }),
        z.strictObject({ kind: z.literal("slow"), bitsPerSecond: z.int().positive() }),
      ]),
    },
  },
  ({ how: impairment, temporary = null, targets }: BadNetworkOptions, platform) => {
    const isLossy = impairment.kind === "lossy";
    const impairmentLabel = isLossy
      ? `${Math.round(impairment.share * 100)} % inbound packet loss`
      : `${impairment.bitsPerSecond / 1000} kbit/s outbound`;
    const setImpairment = async (nodes: readonly ClusterNode[], newImpairment: Impairment | null): Promise<unknown> =>
      Promise.all(nodes.map(async ({ machine }) => machine.network.impair(newImpairment)));
    return defineFault({
      id: "bad-network",
      effect: effectOf(targets, impairmentLabel, temporary),
      needs: ["network-faults", isLossy ? "packet-loss" : "bandwidth"],
      targets,
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ nodes }) => nodes.map(({ name }) => `${name}: its network (${impairmentLabel})`),
      inject: async ({ nodes }) => setImpairment(nodes, impairment),
      temporary,
      lift: async ({ nodes }) => setImpairment(nodes, null),
      liftOnDispose: true,
      symptoms: {
        [isLossy ? "packet-loss" : "low-bandwidth"]: onEveryNode(async ({ machine }, { run: { signal } }) =>
          probeNetwork({ machine, signal }, impairment),
        ),
      },
    });
  },
);

/** The fault is confirmed if at least half of the configured loss or slowdown is measured, since measurements vary. */
const MIN_EFFECT_RATIO = 1 / 2;
/** The minimum transfer size, large enough that the rate limiter's initial burst is negligible. */
const MIN_TRANSFER_BYTES = 64 * 1024;
/** The time limit for the bandwidth test. It is generous, because the members' own traffic shares the link. */
const RECEIVE_WITHIN_MS = 3000;

async function probeNetwork(node: Target & Pick<ClusterNode, "machine">, impairment: Impairment): Promise<Observation> {
  if (impairment.kind === "lossy") {
    const loss = await measurePacketLoss(node);
    return { seen: loss >= impairment.share * MIN_EFFECT_RATIO, detail: `${Math.round(loss * 100)} % packet loss` };
  }
  const bytes = Math.max(MIN_TRANSFER_BYTES, Math.ceil(impairment.bitsPerSecond / 8));
  const { harnessAddress, openHarnessPort } = node.machine.network;
  const rate = await measureBandwidth(node, { bytes, harnessAddress, openHarnessPort, withinMs: RECEIVE_WITHIN_MS });
  return { seen: rate <= impairment.bitsPerSecond / MIN_EFFECT_RATIO, detail: `${Math.round(rate / 1000)} kbit/s` };
}

/** The machine to measure. Probes send it real traffic instead of reading the fault's tc or iptables rules. */
interface Target {
  readonly machine: Pick<NodeDriver, "address" | "name" | "openSession">;
  readonly signal: AbortSignal;
}

/** The discard port (RFC 863). Nothing listens there, so the kernel counts each arriving datagram under `NoPorts`. */
const DISCARD_PORT = 9;
const DATAGRAM_COUNT = 200;
/** Datagrams sent between two pauses; few enough that no queue overflows. */
const DATAGRAMS_PER_BURST = 20;
const PAUSE_BETWEEN_BURSTS_MS = 2;
/** How long to wait for the last datagrams to arrive. */
const LAST_DATAGRAM_WAIT_MS = 200;
const COMMAND_TIMEOUT_MS = 15_000;

interface TransferOptions extends Pick<NodeDriver["network"], "harnessAddress" | "openHarnessPort"> {
  readonly bytes: number;
  /** The time limit, counted from when the connection opens. Bytes that arrive later are ignored. */
  readonly withinMs: number;
}

/**
 * Sends 200 datagrams to the machine and returns the fraction that was lost.
 * @throws Error if the machine's counter is unreadable.
 */
export async function measurePacketLoss({ machine, signal }: Target): Promise<number> {
  const datagramsBefore = await readUdpNoPortsCounter(machine, signal);
  const socket = createSocket("udp4");
  try {
    for (let sentCount = 0; sentCount < DATAGRAM_COUNT; sentCount++) {
      socket.send("drillbook", DISCARD_PORT, machine.address);
      if (sentCount % DATAGRAMS_PER_BURST === 0) await delay(PAUSE_BETWEEN_BURSTS_MS, undefined, { signal });
    }
    await delay(LAST_DATAGRAM_WAIT_MS, undefined, { signal });
  } finally {
    socket.close();
  }
  return 1 - ((await readUdpNoPortsCounter(machine, signal)) - datagramsBefore) / DATAGRAM_COUNT;
}

/**
 * Outbound bandwidth in bits per second.
 * @throws Error if nothing arrives.
 */
export async function measureBandwidth(
  { machine, signal }: Target,
  { bytes, harnessAddress, openHarnessPort, withinMs }: TransferOptions,
): Promise<number> {
  let receivedBytes = 0;
  let firstByteMs = NaN;
  let lastByteMs = NaN;
  const connectionOpened = Promise.withResolvers<void>();
  const transferDone = Promise.withResolvers<void>();
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    connectionOpened.resolve();
    socket.on("error", () => transferDone.resolve());
    socket.on("data", (chunk) => {
      lastByteMs = performance.now();
      if (receivedBytes === 0) firstByteMs = lastByteMs;
      receivedBytes += chunk.length;
    });
    socket.on("close", () => transferDone.resolve());
  });
  server.listen(0, harnessAddress);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await using _opening = await openHarnessPort?.(port);
  const pendingSend = runOn(machine, `head -c ${bytes} /dev/zero >/dev/tcp/${harnessAddress}/${port}`, {
    signal,
    timeoutMs: COMMAND_TIMEOUT_MS,
  });
  try {
    // Start the time limit when the connection opens, so that the shell's startup time does not count.
    const timeLimit = connectionOpened.promise.then(async () => delay(withinMs, undefined, { signal }));
    await Promise.race([transferDone.promise, timeLimit, pendingSend.then(async () => transferDone.promise)]);
    if (receivedBytes === 0) throw new Error(`nothing came from ${machine.name}`);
    // If the transfer is incomplete, count the time until now. Otherwise the initial burst would overstate the rate.
    const endMs = receivedBytes < bytes ? performance.now() : lastByteMs;
    return (receivedBytes * 8) / (Math.max(1, endMs - firstByteMs) / 1000);
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
    // The sender may still be running. Ignore any later error from it.
    await pendingSend.catch(() => {});
  }
}

/** Datagrams received on closed ports (`Udp: ... NoPorts`, /proc/net/snmp). */
async function readUdpNoPortsCounter(machine: Target["machine"], signal: AbortSignal): Promise<number> {
  const snmpTable = await runOn(machine, "cat /proc/net/snmp", { signal, timeoutMs: COMMAND_TIMEOUT_MS });
  const lines = snmpTable.split("\n").filter((line) => line.startsWith("Udp:"));
  const [names = [], values = []] = lines.map((line) => line.trim().split(/\s+/));
  const count = Number(values[names.indexOf("NoPorts")]);
  if (!Number.isSafeInteger(count)) throw new Error(`${machine.name} reports no count of received datagrams`);
  return count;
}
