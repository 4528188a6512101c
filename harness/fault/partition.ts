/**
 * Network partitions between members. Clients still reach every member. The probes test connections and leadership, and never
 * read the routes or neighbour tables that the fault changed.
 */
import { z } from "zod";
import { runOn } from "../machine/index.ts";
import type { ClusterNode } from "../store/index.ts";
import { defineFault } from "./define-fault.ts";
import { degradationDefaults } from "./drill-defaults.ts";
import { faultType, TEMPORARY_SCHEMA, type Temporary } from "./fault-type.ts";
import type { ChosenTargets, Observation, Probe, ProbeContext, Targets } from "./fault.ts";
import { eventually } from "./probes.ts";
import { chooseTargets, effectOf, maxElectionMs, statusesOf, TARGETS_SCHEMA } from "./targets.ts";

/**
 * How the isolated members (the targets) are cut off.
 *
 * - `refuse`: both ways, and a new connection fails at once.
 * - `drop`: both ways, and packets are dropped silently.
 * - `drop-sent`, `drop-received`: only what the targets send, or only what is sent to them. No connection is made in either
 *   direction then, since TCP needs both, but packets in the other direction still arrive.
 */
export type PartitionKind = (typeof PARTITION_KINDS)[number];
export const PARTITION_KINDS = ["refuse", "drop", "drop-sent", "drop-received"] as const;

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

/** Cuts the members in `targets` off from all others. Clients and the operator's machine still reach every member. */
export const partition = faultType(
  "partition",
  {
    requires: ["machines"],
    options: { targets: TARGETS_SCHEMA, mode: z.enum(PARTITION_KINDS), temporary: TEMPORARY_SCHEMA },
  },
  ({ temporary = null, mode, targets }: PartitionOptions, platform) => {
    const cutMode = mode === "refuse" ? "refuse" : "drop";
    // Symptom probes that run together share one connectivity test.
    const connectivityByContext = new WeakMap<ProbeContext, Promise<readonly NodeConnectivity[]>>();
    const measureConnectivityOnce = async (context: ProbeContext): Promise<readonly NodeConnectivity[]> => {
      const measurement = connectivityByContext.get(context) ?? probeConnectivity(context);
      connectivityByContext.set(context, measurement);
      return measurement;
    };
    const noConnectionProbe =
      (side: keyof Link): Probe =>
      async ({ nodes }, context) => {
        const workingLinks = (await measureConnectivityOnce(context))
          .flatMap(({ outboundLinks }) => outboundLinks)
          .filter((link) => nodes.includes(link[side]));
        const linkLabels = workingLinks.map(({ from, to }) => `${from.name} to ${to.name}`);
        return { seen: workingLinks.length === 0, detail: `connections were made: ${linkLabels.join(", ") || "none"}` };
      };
    return defineFault<ChosenTargets & { readonly cutLinks: readonly Link[] }>({
      id: "partition",
      effect: effectOf(targets, EFFECT_BY_MODE[mode], temporary),
      needs: ["network-faults"],
      choose: (context) => {
        const selection = chooseTargets(targets, context);
        const { nodes } = context.cluster;
        const isCut = ({ from, to }: Link): boolean =>
          (selection.nodes.includes(from) && mode !== "drop-received") ||
          (selection.nodes.includes(to) && mode !== "drop-sent");
        const links = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => ({ from, to })));
        return { ...selection, cutLinks: links.filter(isCut) };
      },
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ cutLinks }) =>
        cutLinks.map(({ from, to }) => `${from.name}: drops what it sends to ${to.name} (${cutMode})`),
      inject: async ({ cutLinks }) =>
        Promise.all(cutLinks.map(async ({ from, to }) => from.machine.network.cut(to.machine.address, cutMode))),
      temporary,
      lift: async ({ cutLinks }) =>
        Promise.all(cutLinks.map(async ({ from, to }) => from.machine.network.heal(to.machine.address))),
      liftOnDispose: true,
      symptoms: {
        "targets-reach-no-other-node": noConnectionProbe("from"),
        "no-other-node-reaches-the-targets": noConnectionProbe("to"),
        // In a one-way partition, a connection stays half open: the SYN arrives but the reply is lost.
        ...(mode === "drop-sent" && {
          "requests-of-the-others-arrive": async ({ nodes }, context) =>
            observeHalfOpen((await measureConnectivityOnce(context)).filter(({ node }) => nodes.includes(node))),
        }),
        ...(mode === "drop-received" && {
          "requests-of-the-targets-arrive": async ({ nodes }, context) =>
            observeHalfOpen((await measureConnectivityOnce(context)).filter(({ node }) => !nodes.includes(node))),
        }),
        // Isolating a majority of the members, or all, leaves no group with a quorum.
        ...((targets === "majority" || targets === "all") && { "no-leader": probeNoLeader }),
      },
    });
  },
);

/** One direction between two nodes. */
interface Link {
  readonly from: ClusterNode;
  readonly to: ClusterNode;
}

/** A node's successful outbound connections and half-open inbound ones. */
interface NodeConnectivity {
  readonly node: ClusterNode;
  readonly outboundLinks: readonly Link[];
  readonly halfOpenFrom: readonly string[];
}

/** The connect timeout. Connecting takes about 1 ms, and this stays below the 1 s SYN retransmission timeout (tcp(7)). */
const CONNECT_TIMEOUT_S = 0.8;
const TCP_TABLE_READ_AT_S = 0.3;
const COMMAND_TIMEOUT_MS = 5000;

/** On each node, connects to all peers in parallel and reads the TCP table meanwhile. */
async function probeConnectivity({ cluster: { nodes }, run }: ProbeContext): Promise<readonly NodeConnectivity[]> {
  const options = { signal: run.signal, timeoutMs: COMMAND_TIMEOUT_MS };
  return Promise.all(
    nodes.map(async (node) => {
      const attempts = nodes
        .filter((other) => other !== node)
        .map(({ machine: { address }, peerUrl }) => {
          const connectCommand = `bash -c '</dev/tcp/${address}/${new URL(peerUrl).port}'`;
          return `{ timeout ${CONNECT_TIMEOUT_S} ${connectCommand} 2>/dev/null && echo "reached ${address}"; } &`;
        });
      const script = [...attempts, `sleep ${TCP_TABLE_READ_AT_S}`, "sed 's/^/tcp /' /proc/net/tcp", "wait"].join("\n");
      const lines = (await runOn(node.machine, script, options)).split("\n");
      const outboundLinks = nodes
        .filter(({ machine }) => lines.includes(`reached ${machine.address}`))
        .map((to) => ({ from: node, to }));
      return { node, outboundLinks, halfOpenFrom: [...new Set(lines.flatMap(parseHalfOpenPeer))] };
    }),
  );
}

/** The TCP state of a half-open connection (include/net/tcp_states.h). */
const SYN_RECV = "03";

/** Parses the remote address (little-endian hex) from a SYN_RECV line of /proc/net/tcp. */
function parseHalfOpenPeer(line: string): readonly string[] {
  const [, , , remote = "", state] = line.trim().split(/\s+/);
  const bytes = /^([0-9A-F]{8}):/.exec(remote)?.[1]?.match(/../g);
  if (state !== SYN_RECV || bytes === undefined || bytes === null) return [];
  const octets = bytes.toReversed().map((byte) => Number.parseInt(byte, 16));
  return [octets.join(".")];
}

/** Checks that every node whose replies are dropped has a half-open connection. */
function observeHalfOpen(mutedNodes: readonly NodeConnectivity[]): Observation {
  const peers = mutedNodes.map(({ halfOpenFrom, node }) => `${node.name} from ${halfOpenFrom.join(", ") || "nobody"}`);
  const seen = mutedNodes.length > 0 && mutedNodes.every(({ halfOpenFrom }) => halfOpenFrom.length > 0);
  return { seen, detail: `half-open connections: ${peers.join("; ")}` };
}

const STEP_DOWN_MARGIN_MS = 1500;
const STATUS_TIMEOUT_MS = 500;

const probeNoLeader: Probe = async (_targets, context) =>
  eventually(context, maxElectionMs(context, STEP_DOWN_MARGIN_MS), async () => {
    const statuses = await statusesOf(context.cluster.nodes, context, { timeoutMs: STATUS_TIMEOUT_MS });
    const leaderReports = statuses.map(({ leaderId, memberId, node }) =>
      memberId === null ? `${node} does not answer` : `${node} names ${leaderId ?? "nobody"}`,
    );
    const hasSilentMember = statuses.some(({ memberId }) => memberId === null);
    const seen = hasSilentMember ? null : statuses.every(({ leaderId }) => leaderId === null);
    return { seen, detail: leaderReports.join(", ") };
  });
