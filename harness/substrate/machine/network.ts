/**
 * The network of a run's machines: a bridge in the worker's own namespace, on which the harness has an address too. Nothing of it is seen outside, and
 * it ends with the worker.
 */
import type { NodeNetwork } from "../substrate.ts";
import { cuttable, ip } from "../process/cuts.ts";
import { inNetworkOf } from "./enter.ts";

/** A machine's network port. A replacement inherits its address and partitions. */
export interface NetworkPort {
  readonly address: string;
  readonly network: NodeNetwork;
  /** Plugs in a machine that is about to boot. */
  plugIn(init: number): Promise<void>;
}

/** The bridge's name; those of the other interfaces in the worker's namespace begin with it. */
export const BRIDGE = "drillbook";

/** RFC 2544 sets 198.18.0.0/15 aside for measurements inside one laboratory; nothing else uses it. */
const NETWORK = "198.18.50";
const HARNESS_ADDRESS = `${NETWORK}.254`;

/** Makes the bridge. */
export const CREATE_BRIDGE: string = `link add ${BRIDGE} type bridge
addr add ${HARNESS_ADDRESS}/24 dev ${BRIDGE}
link set ${BRIDGE} up
`;

let plugs = 0;

/** @throws DrillError `environment` when the bridge cannot be made. */
export async function openNetwork(): Promise<AsyncDisposable & { newOutlet(): NetworkPort }> {
  await ip([], CREATE_BRIDGE);
  let machines = 0;
  const newOutlet = (): NetworkPort => {
    const address = `${NETWORK}.${++machines}`;
    // A replacement keeps the MAC address, since ARP caches stay stale for 30 s.
    const hardware = `02:00:00:00:00:${machines.toString(16).padStart(2, "0")}`;
    let init = 0;
    const network = cuttable(() => inNetworkOf(init), HARNESS_ADDRESS);
    return {
      address,
      network,
      plugIn: async (machine) => {
        init = machine;
        // Never reuse a name: the old interface lingers briefly.
        const outer = `${BRIDGE}${++plugs}`;
        await ip(
          [],
          `link add ${outer} type veth peer name eth0 address ${hardware} netns ${init}\nlink set ${outer} master ${BRIDGE} up\n`,
        );
        await ip(inNetworkOf(init), `link set lo up\naddr add ${address}/24 dev eth0\nlink set eth0 up\n`);
        await network.cutAgain();
      },
    };
  };
  return { newOutlet, [Symbol.asyncDispose]: async () => ip([], `link del ${BRIDGE}\n`) };
}
