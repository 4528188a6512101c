/** A fault that drops packets sent to the target members, or limits their outbound bandwidth. */
import { z } from "zod";
import type { Impairment } from "../../../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { degradationDefaults } from "../../drill-defaults.ts";
import { faultType, TEMPORARY_SCHEMA, type Temporary } from "../../fault-type.ts";
import type { Observation, Targets } from "../../fault.ts";
import { measureBandwidth, measurePacketLoss, type MeasuredMachine } from "./measure-network.ts";
import { onEveryNode } from "../../probes.ts";
import { effectOf, TARGETS_SCHEMA } from "../../targets.ts";

interface BadNetworkOptions extends Temporary {
  readonly targets: Targets;
  /** The packet loss or bandwidth limit. It also affects the traffic between those members and the drill's clients. */
  readonly how: Impairment;
}

/**
 * Drops packets sent to the members that `targets` selects, or limits their outbound bandwidth.
 * @example
 * badNetwork({ targets: "majority", how: { kind: "lossy", share: 0.3 }, temporary: { forMs: 10_000 } });
 */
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
    disasters: [
      {
        name: "packet-loss",
        title: "The network to two of three members loses packets",
        scope: "majority",
        options: { targets: "majority", how: { kind: "lossy", share: 0.4 } },
      },
    ],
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
      blastRadius: ({ nodes }) => nodes.map(({ name }) => ({ node: name, effect: `its network (${impairmentLabel})` })),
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

async function probeNetwork(
  node: MeasuredMachine & Pick<ClusterNode, "machine">,
  impairment: Impairment,
): Promise<Observation> {
  if (impairment.kind === "lossy") {
    const loss = await measurePacketLoss(node);
    return { seen: loss >= impairment.share * MIN_EFFECT_RATIO, detail: `${Math.round(loss * 100)} % packet loss` };
  }

  const bytes = Math.max(MIN_TRANSFER_BYTES, Math.ceil(impairment.bitsPerSecond / 8));
  const { harnessAddress, openHarnessPort } = node.machine.network;
  const rate = await measureBandwidth(node, { bytes, harnessAddress, openHarnessPort, withinMs: RECEIVE_WITHIN_MS });

  return { seen: rate <= impairment.bitsPerSecond / MIN_EFFECT_RATIO, detail: `${Math.round(rate / 1000)} kbit/s` };
}
