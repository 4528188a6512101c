/** Packet loss to the targets, or limited bandwidth from them. */
import type { Impairment } from "../substrate/index.ts";
import type { ClusterNode } from "../system/index.ts";
import { defineFault, type Observation, type ProbeContext, type Fault } from "./define-fault.ts";
import { lostOf, rateOf } from "./line-quality.ts";
import { chooseTargets, effectOn, type Targets } from "./targets.ts";

export interface BadNetworkOptions {
  readonly targets: Targets;
  /** Affects all peers, including the harness's clients. */
  readonly how: Impairment;
  /** The fault is lifted after this duration. Null: permanent. */
  readonly lasts: { readonly forMs: number } | null;
}

/** Degrades the targets' network. */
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

/** Detection threshold. Chance and the initial burst make the link look better than configured. */
const AT_LEAST = 1 / 2;
/** Large enough that the initial burst is negligible. */
const LEAST_BYTES = 64 * 1024;
/** The members' own traffic shares the link. */
const RECEIVE_WITHIN_MS = 3000;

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
