/**
 * Network partitions between members. Clients still reach every member. The probes test connections and leadership, and never
 * read the injector's routes or neighbour tables.
 */
import type { NodeNetwork } from "../substrate/index.ts";
import type { ClusterNode } from "../system/index.ts";
import { defineFault, type Observation, type Probe, type ProbeContext, type Fault } from "./define-fault.ts";
import { eventually } from "./probes.ts";
import { runOn } from "./steps.ts";
import { chooseTargets, effectOn, electedWithinMs, viewsOf, type ChosenTargets, type Targets } from "./targets.ts";

/**
 * How the targets are cut off.
 *
 * - `refuse`: both ways, and a new connection fails at once.
 * - `drop`: both ways, in silence.
 * - `drop-sent`, `drop-received`: only what the targets send, or only what is sent to them. No connection is made in either
 *   direction then, since TCP needs both, but what the others send does arrive.
 */
export type PartitionManner = (typeof MANNERS)[number];
export const MANNERS = ["refuse", "drop", "drop-sent", "drop-received"] as const;

export interface PartitionOptions {
  /** Each of them is cut off from every other node, and so from the other targets. */
  readonly targets: Targets;
  readonly manner: PartitionManner;
  /** The fault is lifted after this duration. Null: permanent. */
  readonly lasts: { readonly forMs: number } | null;
}

const EFFECTS: Readonly<Record<PartitionManner, string>> = {
  refuse: "cut off from all other members; connections are refused",
  drop: "cut off from all other members; packets are dropped both ways",
  "drop-sent": "unheard by all other members; what they send is dropped",
  "drop-received": "deaf to all other members; what is sent to them is dropped",
};

/** Cuts members off from all others. The harness and the workstation reach everybody as before. */
export function partition({ lasts, manner, targets }: PartitionOptions): Fault {
  const how = manner === "refuse" ? "refuse" : "drop";
  const surroundings = oncePerObservation(probeConnectivity);
  const noConnection =
    (isOf: (from: ClusterNode, to: ClusterNode, nodes: readonly ClusterNode[]) => boolean): Probe<Partition> =>
    async ({ nodes }, context) =>
      connections(await surroundings(context), (from, to) => isOf(from, to, nodes));
  return defineFault<Partition>({
    id: "partition",
    effect: effectOn(targets, EFFECTS[manner], lasts),
    needs: ["network-faults"],
    choose: (context) => {
      const chosen = chooseTargets(targets, context);
      return { ...chosen, cuts: cutsOf(context.cluster.nodes, chosen.nodes, manner) };
    },
    touches: ({ cuts }) => cuts.map(({ from, to }) => `${from}: drops what it sends to ${to.name} (${how})`),
    inject: async ({ cuts }) => Promise.all(cuts.map(async ({ network, to }) => network.cut(to.machine.address, how))),
    lasts,
    lift: async ({ cuts }) => Promise.all(cuts.map(async ({ network, to }) => network.heal(to.machine.address))),
    liftedAtExit: true,
    symptoms: {
      "targets-reach-no-other-node": noConnection((from, _to, nodes) => nodes.includes(from)),
      "no-other-node-reaches-the-targets": noConnection((_from, to, nodes) => nodes.includes(to)),
      // In a one-way partition the SYN arrives but the reply is lost.
      ...(manner === "drop-sent" && {
        "requests-of-the-others-arrive": async ({ nodes }, context) =>
          halfOpen((await surroundings(context)).filter(({ node }) => nodes.includes(node))),
      }),
      ...(manner === "drop-received" && {
        "requests-of-the-targets-arrive": async ({ nodes }, context) =>
          halfOpen((await surroundings(context)).filter(({ node }) => !nodes.includes(node))),
      }),
      // These targets leave no side with a quorum.
      ...((targets === "majority" || targets === "all") && { "no-member-names-a-leader": leaderless }),
    },
  });
}

interface Partition extends ChosenTargets {
  readonly cuts: readonly Cut[];
}

/** One blocked direction between two nodes. */
interface Cut {
  readonly network: NodeNetwork;
  readonly from: string;
  readonly to: ClusterNode;
}

/** The directions to block, without duplicates. */
function cutsOf(
  nodes: readonly ClusterNode[],
  targets: readonly ClusterNode[],
  manner: PartitionManner,
): readonly Cut[] {
  return nodes.flatMap((from) =>
    nodes.flatMap((to): readonly Cut[] => {
      const sends = targets.includes(from) && manner !== "drop-received";
      const receives = targets.includes(to) && manner !== "drop-sent";
      return from === to || !(sends || receives) ? [] : [{ network: from.machine.network, from: from.name, to }];
    }),
  );
}

/** What one node saw: whom it could connect to, and the addresses from which a connection was half open. */
interface Connectivity {
  readonly node: ClusterNode;
  readonly reached: readonly ClusterNode[];
  readonly halfOpenFrom: readonly string[];
}

/** The probes of one observation share a measurement. */
function oncePerObservation<T>(look: (context: ProbeContext) => Promise<T>): typeof look {
  const looks = new WeakMap<ProbeContext, Promise<T>>();
  return async (context) => {
    const looking = looks.get(context) ?? look(context);
    looks.set(context, looking);
    return looking;
  };
}

/** A connection is made within a millisecond; a request that got no answer is repeated after one second (tcp(7)). */
const CONNECT_WITHIN_S = 0.8;
const LOOK_AFTER_S = 0.3;
const BLOCK_WITHIN_MS = 5000;

/** On each node, connects to all peers in parallel and reads the TCP table meanwhile. */
async function probeConnectivity({
  cluster: { nodes },
  run: { signal },
}: ProbeContext): Promise<readonly Connectivity[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const attempts = nodes
        .filter((other) => other !== node)
        .map(({ machine: { address }, peerUrl }) => {
          const connecting = `bash -c '</dev/tcp/${address}/${new URL(peerUrl).port}'`;
          return `{ timeout ${CONNECT_WITHIN_S} ${connecting} 2>/dev/null && echo "reached ${address}"; } &`;
        });
      const block = [...attempts, `sleep ${LOOK_AFTER_S}`, "sed 's/^/tcp /' /proc/net/tcp", "wait"].join("\n");
      const lines = (await runOn(node.machine, block, { signal, timeoutMs: BLOCK_WITHIN_MS })).split("\n");
      const reached = nodes.filter(({ machine }) => lines.includes(`reached ${machine.address}`));
      return { node, reached, halfOpenFrom: [...new Set(lines.flatMap(halfOpenPeer))] };
    }),
  );
}

/** The state of a connection whose request arrived and whose answer was not acknowledged (include/net/tcp_states.h). */
const SYN_RECV = "03";

/** The remote address of a line of /proc/net/tcp in this state: four bytes in hexadecimal, the last one first (proc(5)). */
function halfOpenPeer(line: string): readonly string[] {
  const [, , , remote = "", state] = line.trim().split(/\s+/);
  const bytes = /^([0-9A-F]{8}):/.exec(remote)?.[1]?.match(/../g);
  if (state !== SYN_RECV || bytes === undefined || bytes === null) return [];
  const numbers = bytes.toReversed().map((byte) => Number.parseInt(byte, 16));
  return [numbers.join(".")];
}

/** Seen when none of the connections that were tried was made. */
function connections(
  seen: readonly Connectivity[],
  isOf: (from: ClusterNode, to: ClusterNode) => boolean,
): Observation {
  const made = seen.flatMap(({ node, reached }) =>
    reached.filter((to) => isOf(node, to)).map((to) => `${node.name} to ${to.name}`),
  );
  return { seen: made.length === 0, detail: `connections were made: ${made.join(", ") || "none"}` };
}

/** Seen when every node that cannot reply has a half-open connection. */
function halfOpen(deaf: readonly Connectivity[]): Observation {
  return {
    seen: deaf.length > 0 && deaf.every(({ halfOpenFrom }) => halfOpenFrom.length > 0),
    detail: deaf
      .map(
        ({ halfOpenFrom, node }) =>
          `${node.name} has half open connections from ${halfOpenFrom.join(", ") || "nobody"}`,
      )
      .join("; "),
  };
}

const STEPS_DOWN_LATE_MS = 1500;
const VIEW_TIMEOUT_MS = 500;

const leaderless: Probe<Partition> = async (_targets, context) =>
  eventually(context, electedWithinMs(context, STEPS_DOWN_LATE_MS), async () => {
    const views = await viewsOf(context.cluster.nodes, context, { timeoutMs: VIEW_TIMEOUT_MS });
    const said = views.map(({ leaderId, memberId, node }) =>
      memberId === null ? `${node} does not answer` : `${node} names ${leaderId ?? "nobody"}`,
    );
    const isSilent = views.some(({ memberId }) => memberId === null);
    const seen = isSilent ? null : views.every(({ leaderId }) => leaderId === null);
    return { seen, detail: said.join(", ") };
  });
