/**
 * Network partitions between members. Clients still reach every member. The probes test connections and leadership, and never
 * read the routes or neighbour tables that the fault changed.
 */
import { z } from "zod";
import { hostNameOf } from "../../../../core/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { halfOpenProbe, noConnectionProbe, type Link } from "./connectivity.ts";
import { defineFault } from "../../define-fault.ts";
import { degradationDefaults } from "../../drill-defaults.ts";
import { faultType, TEMPORARY_SCHEMA, type Temporary } from "../../fault-type.ts";
import type { ChosenTargets, Probe, Targets } from "../../fault.ts";
import { eventually } from "../../probes.ts";
import { chooseTargets, effectOf, maxElectionMs, statusesOf, TARGETS_SCHEMA } from "../../targets.ts";

/**
 * How the isolated members (the targets) are cut off.
 *
 * - `refuse`: both ways, and a new connection fails at once.
 * - `drop`: both ways, and packets are dropped silently.
 * - `drop-sent`, `drop-received`: only what the targets send, or only what is sent to them. No connection is made in either
 *   direction then, since TCP needs both, but packets in the other direction still arrive.
 */
export type PartitionKind = (typeof PARTITION_KINDS)[number];
const PARTITION_KINDS = ["refuse", "drop", "drop-sent", "drop-received"] as const;

export interface PartitionOptions extends Temporary {
  /** The members to isolate. Each is cut off from every other node, including the other targets. */
  readonly targets: Targets;
  readonly mode: PartitionKind;
}

const EFFECT_BY_MODE: Readonly<Record<PartitionKind, string>> = {
  refuse: "cut off from all other members; connections are refused",
  drop: "cut off from all other members; packets are dropped both ways",
  "drop-sent": "outbound packets to all other members are dropped",
  "drop-received": "inbound packets from all other members are dropped",
};

/**
 * Cuts the members in `targets` off from all others. Clients and the operator's machine still reach every member.
 * @example
 * partition({ targets: "leader", mode: "drop", temporary: { forMs: 10_000 } });
 */
export const partition = faultType(
  "partition",
  {
    requires: ["machines"],
    options: { targets: TARGETS_SCHEMA, mode: z.enum(PARTITION_KINDS), temporary: TEMPORARY_SCHEMA },
    disasters: [
      {
        name: "member-cut-off",
        title: "The network cuts one member off from the others",
        scope: "one-member",
        options: { targets: "one", mode: "drop" },
      },
    ],
  },
  ({ temporary = null, mode, targets }: PartitionOptions, platform) => {
    const cutMode = mode === "refuse" ? "refuse" : "drop";

    return defineFault<ChosenTargets & { readonly cutLinks: readonly Link[] }>({
      id: "partition",
      effect: effectOf(targets, EFFECT_BY_MODE[mode], temporary),
      needs: ["network-faults"],
      choose: (context) => {
        const selection = chooseTargets(targets, context);
        return { ...selection, cutLinks: linksToCut(selection.nodes, context.cluster.nodes, mode) };
      },
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ cutLinks }) =>
        cutLinks.map(({ from, to }) => ({ node: from.name, effect: `drops what it sends to ${to.name} (${cutMode})` })),
      inject: async ({ cutLinks }) =>
        Promise.all(cutLinks.map(async ({ from, to }) => from.machine.network.cut(to.machine.address, cutMode))),
      temporary,
      lift: async ({ cutLinks }) =>
        Promise.all(cutLinks.map(async ({ from, to }) => from.machine.network.heal(to.machine.address))),
      liftOnDispose: true,
      symptoms: partitionSymptoms(targets, mode),
    });
  },
);

function linksToCut(targets: readonly ClusterNode[], nodes: readonly ClusterNode[], mode: PartitionKind): Link[] {
  const links = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => ({ from, to })));
  const cutsOutbound = mode !== "drop-received";
  const cutsInbound = mode !== "drop-sent";

  return links.filter(
    ({ from, to }) => (cutsOutbound && targets.includes(from)) || (cutsInbound && targets.includes(to)),
  );
}

function partitionSymptoms(targets: Targets, mode: PartitionKind): Readonly<Record<string, Probe>> {
  const symptoms: Record<string, Probe> = {
    "targets-reach-no-other-node": noConnectionProbe("from"),
    "no-other-node-reaches-the-targets": noConnectionProbe("to"),
  };

  // In a one-way partition, a connection stays half open: the SYN arrives but the reply is lost.
  if (mode === "drop-sent") symptoms["requests-of-the-others-arrive"] = halfOpenProbe("targets");
  if (mode === "drop-received") symptoms["requests-of-the-targets-arrive"] = halfOpenProbe("others");

  // Isolating a majority of the members, or all, leaves no group with a quorum.
  if (targets === "majority" || targets === "all") symptoms["no-leader"] = probeNoLeader;

  return symptoms;
}

const STEP_DOWN_MARGIN_MS = 1500;
const STATUS_TIMEOUT_MS = 500;

const probeNoLeader: Probe = async (_targets, context) =>
  eventually(context, maxElectionMs(context, STEP_DOWN_MARGIN_MS), async () => {
    const statuses = await statusesOf(context.cluster.nodes, context, { timeoutMs: STATUS_TIMEOUT_MS });
    const leaderReports = statuses.map(({ leaderId, memberId, node }) => {
      const host = hostNameOf(context.run, node);
      return memberId === null ? `${host} does not answer` : `${host} names ${leaderId ?? "nobody"}`;
    });

    const hasSilentMember = statuses.some(({ memberId }) => memberId === null);
    const seen = hasSilentMember ? null : statuses.every(({ leaderId }) => leaderId === null);

    return { seen, detail: leaderReports.join(", ") };
  });
