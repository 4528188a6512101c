/** A network that is bad and not gone: of what the targets are sent some is lost, or what they send leaves them slowly. */
import type { Impairment } from "../substrate/index.ts";
import type { ClusterNode } from "../system/index.ts";
import { defineFault, type Observation, type ProbeContext, type Fault } from "./define-fault.ts";
import { lostOf, rateOf } from "./line-quality.ts";
import { chooseTargets, effectOn, type Targets } from "./targets.ts";

export interface BadNetworkOptions {
  readonly targets: Targets;
  /** What is bad about it, for whoever talks to the targets, the clients of the harness too. */
  readonly how: Impairment;
  /** After this the fault ends by itself. Null: it is for good, as far as the drill lasts. */
  readonly lasts: { readonly forMs: number } | null;
}

/** Makes the network of the targets bad. */
export function badNetwork({ how, lasts, targets }: BadNetworkOptions): Fault {
  const isLossy = how.kind === "lossy";
  const what = isLossy
    ? `${Math.round(how.share * 100)} % of the packets that they are sent are lost`
    : `what they send leaves them at ${how.bitsPerSecond / 1000} kbit/s at the most`;
  const degrade = async (nodes: readonly ClusterNode[], to: Impairment | null): Promise<unknown> =>
    Promise.all(nodes.map(async ({ machine }) => machine.network.impair(to)));
  return defineFault({
    id: "bad-network",
    effect: effectOn(targets, what, lasts),
    needs: ["network-faults", isLossy ? "packet-loss" : "bandwidth"],
    choose: (context) => chooseTargets(targets, context),
    touches: ({ nodes }) => nodes.map(({ name }) => `${name}: its network (${what})`),
    inject: async ({ nodes }) => degrade(nodes, how),
    lasts,
    lift: async ({ nodes }) => degrade(nodes, null),
    liftedAtExit: true,
    symptoms: {
      [isLossy ? "packets-to-the-targets-are-lost" : "what-the-targets-send-is-slow"]: async ({ nodes }, context) => {
        const all = await Promise.all(nodes.map(async ({ machine }) => measured(machine, how, context)));
        return { seen: all.every(({ seen }) => seen), detail: all.map(({ detail }) => detail).join(", ") };
      },
    },
  });
}

/** The least of it that is taken for the fault: chance, and what leaves before a rate counts, make it look better than it is. */
const AT_LEAST = 1 / 2;
/** Sent in a second, at the rate of the fault, but enough that what leaves at once is a small part. */
const LEAST_BYTES = 64 * 1024;
/** What the members themselves send goes over the same line. */
const RECEIVE_WITHIN_MS = 3000;

/** What gets through, measured at both ends. */
async function measured(
  machine: ClusterNode["machine"],
  how: Impairment,
  { run: { signal } }: ProbeContext,
): Promise<Observation> {
  if (how.kind === "lossy") {
    const lost = await lostOf({ machine, signal });
    return { seen: lost >= how.share * AT_LEAST, detail: `${machine.name}: ${Math.round(lost * 100)} % were lost` };
  }
  const bytes = Math.max(LEAST_BYTES, Math.ceil(how.bitsPerSecond / 8));
  const { harnessAddress } = machine.network;
  const rate = await rateOf({ machine, signal }, { bytes, harnessAddress, withinMs: RECEIVE_WITHIN_MS });
  const detail = `${machine.name}: ${Math.round(rate / 1000)} kbit/s came`;
  return { seen: rate <= how.bitsPerSecond / AT_LEAST, detail };
}
