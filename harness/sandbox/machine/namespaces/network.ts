/** The machines' network: addresses, partitions, packet loss and bandwidth limits. */
import { DrillError } from "../../../core/index.ts";
import { watchBridge, type BridgeOptions } from "../external-network/watch-bridge.ts";
import { identityOf, isAlive, readProc } from "../process/labelled-processes.ts";
import { runOnHost } from "../process/paths.ts";
import type { PartitionMode, Impairment, NodeNetwork } from "../substrate.ts";
import { enterNetnsPrefix } from "./enter.ts";

/** A machine's port on the virtual switch. A replacement machine inherits the port's address and partitions. */
export interface SwitchPort {
  readonly address: string;
  readonly network: NodeNetwork;
  /**
   * Connects a machine to the network just before it boots.
   * @param containerPid a process of the container whose tc and iptables can impair the port. Default: none.
   */
  attach(initPid: number, containerPid?: number): Promise<void>;
  /** Like `attach`, for a machine whose address and routes Docker has set up. */
  adopt(initPid: number): Promise<void>;
}

/** The bridge's name, also the prefix of the veth names. */
const BRIDGE_NAME = "drillbook";

/** The machines' subnet, from the range that RFC 2544 reserves for benchmarks. */
const SUBNET_PREFIX = "198.18.50";
const HARNESS_ADDRESS = `${SUBNET_PREFIX}.254`;

let vethCount = 0;

interface Switch extends AsyncDisposable {
  /** Adds a port, by default with the next free address. `givenAddresses` are all that the platform has chosen. */
  newPort(address?: string, givenAddresses?: readonly string[]): SwitchPort;
}

/** Creates the bridge that connects the machines. @throws DrillError `environment` if that fails. */
export async function openBridge(options: BridgeOptions): Promise<Switch> {
  await using cleanup = new AsyncDisposableStack();
  // The bridge lives in the drill's network namespace, hidden from the host.
  await ip(
    [],
    `link add ${BRIDGE_NAME} type bridge`,
    `addr add ${HARNESS_ADDRESS}/24 dev ${BRIDGE_NAME}`,
    `link set ${BRIDGE_NAME} up`,
  );
  cleanup.defer(async () => ip([], `link del ${BRIDGE_NAME}`));

  // This bridge needs no firewall, because the drill's network namespace has no other link.
  cleanup.use(await watchBridge({ device: BRIDGE_NAME, harnessAddress: HARNESS_ADDRESS }, options));

  let machineCount = 0;
  const newPort = (address?: string, givenAddresses: readonly string[] = []): SwitchPort => {
    machineCount++;
    const port = createSwitchPort(address ?? `${SUBNET_PREFIX}.${machineCount}`, HARNESS_ADDRESS);
    // A replacement machine keeps the MAC address, because the other machines cache it for 30 s.
    const mac = `02:00:00:00:00:${machineCount.toString(16).padStart(2, "0")}`;

    const attach = async (initPid: number): Promise<void> => {
      // Use a new interface name each time, because the previous machine's interface lingers briefly.
      vethCount++;
      const hostVeth = `${BRIDGE_NAME}${vethCount}`;
      const addVethCommand = `link add ${hostVeth} type veth peer name eth0 address ${mac} netns ${initPid}`;
      await ip([], addVethCommand, `link set ${hostVeth} master ${BRIDGE_NAME} up`);
      await port.attach(initPid);
      if (givenAddresses.length === 0) return;

      // All machines are on one link, whatever their subnets. The metric lets a partition's route come first.
      const routes = [`${SUBNET_PREFIX}.0/24`, ...givenAddresses].map((to) => `route add ${to} dev eth0 metric 9`);
      await ip(enterNetnsPrefix(initPid), ...routes);
      if (address !== undefined) await ip([], `route replace ${address} dev ${BRIDGE_NAME}`);
    };

    const followMove = async (): Promise<string | undefined> => {
      const newAddress = await port.network.followMove?.();
      if (newAddress !== undefined) await ip([], `route replace ${newAddress} dev ${BRIDGE_NAME}`);
      return newAddress;
    };
    return { ...port, attach, network: { ...port.network, followMove } };
  };

  const resources = cleanup.move();
  return { newPort, [Symbol.asyncDispose]: async () => resources.disposeAsync() };
}

/** An unused MAC address: packets sent to it vanish silently. */
const UNUSED_MAC = "02:00:00:00:00:00";

/** Creates a machine's switch port. `attachedPid` is the init process of a machine whose network is already set up. */
export function createSwitchPort(address: string, harnessAddress: string, attachedPid = 0): SwitchPort {
  const partitions = new Map<string, PartitionMode>();
  let impairment: Impairment | null = null;
  let currentAddress = address;
  let bootAddress = address;
  let initPid = attachedPid;
  let initProcess = identityOf(attachedPid);
  let containerPid: number | undefined;

  const applyImpairment = async (change: Impairment | null, action: "start" | "end"): Promise<void> => {
    if (change === null) return;
    if (containerPid === undefined) {
      throw new DrillError("environment", "network", "this host cannot simulate packet loss or limit bandwidth");
    }

    // The command has the harness's rights. Among the machine's files, it would load the machine's libraries.
    const nsenterArgs = ["nsenter", `--net=/proc/${initPid}/ns/net`, `--mount=/proc/${containerPid}/ns/mnt`];
    await runOnHost("cannot change a node's network", [...nsenterArgs, ...impairmentCommand(change, action)]);
  };

  const setPartition = async (peer: string, mode?: PartitionMode): Promise<void> => {
    const previousMode = partitions.get(peer);
    if (previousMode === mode) return;

    const healCommands = previousMode === undefined ? [] : [linkCommands(peer, previousMode).heal];
    const cutCommands = mode === undefined ? [] : [linkCommands(peer, mode).cut];
    await ip(enterNetnsPrefix(initPid), ...healCommands, ...cutCommands);

    if (mode === undefined) {
      partitions.delete(peer);
    } else {
      partitions.set(peer, mode);
    }
  };

  const impair = async (newImpairment: Impairment | null): Promise<void> => {
    await applyImpairment(impairment, "end");
    impairment = null;
    await applyImpairment(newImpairment, "start");
    impairment = newImpairment;
  };

  const followMove = async (): Promise<string | undefined> => {
    const addresses = addressesOf(initPid);
    if (addresses.includes(currentAddress)) return undefined;
    // Once the machine is off, its pid may belong to a process of another.
    if (initProcess === null || !isAlive(initProcess)) return undefined;

    // Any other subnet could be the user's real network.
    const newAddress = addresses.find((other) => other !== harnessAddress && subnetOf(other) === subnetOf(bootAddress));
    if (newAddress === undefined) return undefined;

    currentAddress = newAddress;
    bootAddress = newAddress;
    return newAddress;
  };

  const setAddress = async (newAddress: string): Promise<void> => {
    bootAddress = newAddress;
  };

  const adopt = async (newInitPid: number, setUpCommands: readonly string[] = []): Promise<void> => {
    initPid = newInitPid;
    initProcess = identityOf(newInitPid);

    const partitionCommands = [...partitions].map(([peer, mode]) => linkCommands(peer, mode).cut);
    await ip(enterNetnsPrefix(initPid), ...setUpCommands, ...partitionCommands);
  };

  return {
    address,
    network: {
      harnessAddress,
      followMove,
      setAddress,
      impair,
      cut: setPartition,
      heal: async (peer) => setPartition(peer),
    },
    adopt,
    attach: async (newInitPid, newContainerPid) => {
      containerPid = newContainerPid;
      await adopt(newInitPid, [
        "link set lo up",
        `addr add ${bootAddress}/24 dev eth0`,
        "link set eth0 up",
        `route add default via ${harnessAddress} dev eth0 onlink`,
      ]);
      await applyImpairment(impairment, "start");
    },
  };
}

/** The IPv4 addresses in a process's network namespace. */
function addressesOf(pid: number): readonly string[] {
  return readProc(pid, "net/fib_trie").match(/[\d.]+(?=\s+\/32 host LOCAL)/g) ?? [];
}

function subnetOf(address: string): string {
  return address.replace(/\d+$/, "0/24");
}

/** Returns the ip(8) commands that cut and restore the link to a peer. Both modes also affect open connections. */
function linkCommands(peer: string, mode: PartitionMode): { readonly cut: string; readonly heal: string } {
  return mode === "drop"
    ? { cut: `neigh replace ${peer} lladdr ${UNUSED_MAC} nud permanent dev eth0`, heal: `neigh del ${peer} dev eth0` }
    : { cut: `route add unreachable ${peer}/32`, heal: `route del unreachable ${peer}/32` };
}

/** Runs ip(8) commands in the network namespace that the given command prefix enters. */
export async function ip(nsenterArgs: readonly string[], ...commands: readonly string[]): Promise<void> {
  await runOnHost("cannot change a node's network", [...nsenterArgs, "ip", "-batch", "-"], `${commands.join("\n")}\n`);
}

/** The size of the rate limiter's token bucket: only a few packets, so bursts cannot bypass the limit (tc-tbf(8)). */
const BURST_SIZE = "16kb";
/** How long a packet may wait in the rate limiter's queue before it is dropped. */
const MAX_QUEUE_DELAY = "400ms";

/** Builds the tc or iptables command. Loss applies to incoming packets, since a sender would notice outgoing drops. */
export function impairmentCommand(impairment: Impairment, action: "start" | "end"): readonly [string, ...string[]] {
  if (impairment.kind === "slow") {
    const tbfArgs = ["tbf", "rate", `${impairment.bitsPerSecond}bit`, "burst", BURST_SIZE, "latency", MAX_QUEUE_DELAY];
    const rootQdisc = ["dev", "eth0", "root"];
    return action === "start" ? ["tc", "qdisc", "add", ...rootQdisc, ...tbfArgs] : ["tc", "qdisc", "del", ...rootQdisc];
  }

  const lossRuleArgs = ["-m", "statistic", "--mode", "random", "--probability", String(impairment.share)];
  return ["iptables", "--wait", action === "start" ? "-A" : "-D", "INPUT", "-i", "eth0", ...lossRuleArgs, "-j", "DROP"];
}
