/** Probes which nodes can connect to each other. */
import { commandFromFile, hostNameOf } from "../../../../core/index.ts";
import { runOn } from "../../../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import type { Observation, Probe, ProbeContext } from "../../fault.ts";

/** One direction between two nodes. */
export interface Link {
  readonly from: ClusterNode;
  readonly to: ClusterNode;
}

/** A node's successful outbound connections and half-open inbound ones. */
interface NodeConnectivity {
  readonly node: ClusterNode;
  readonly outboundLinks: readonly Link[];
  readonly halfOpenFrom: readonly string[];
}

const COMMAND_TIMEOUT_MS = 5000;

/** Symptom probes that run together share one connectivity test. */
const connectivityByContext = new WeakMap<ProbeContext, Promise<readonly NodeConnectivity[]>>();

/** Checks that no connection is made from the targets, or to them. */
export function noConnectionProbe(side: keyof Link): Probe {
  return async ({ nodes }, context) => {
    const connectivity = await measureConnectivity(context);
    const workingLinks = connectivity
      .flatMap(({ outboundLinks }) => outboundLinks)
      .filter((link) => nodes.includes(link[side]));

    const labels = workingLinks.map(({ from, to }) =>
      [from, to].map(({ name }) => hostNameOf(context.run, name)).join(" to "),
    );
    return { seen: workingLinks.length === 0, detail: `connections were made: ${labels.join(", ") || "none"}` };
  };
}

/** Checks that requests still reach the nodes whose packets are dropped. */
export function halfOpenProbe(muted: "targets" | "others"): Probe {
  return async ({ nodes }, context) => {
    const connectivity = await measureConnectivity(context);
    const sides = Object.groupBy(connectivity, ({ node }) => (nodes.includes(node) ? "targets" : "others"));

    return observeHalfOpen(sides[muted] ?? []);
  };
}

async function measureConnectivity(context: ProbeContext): Promise<readonly NodeConnectivity[]> {
  let measurement = connectivityByContext.get(context);
  if (measurement === undefined) {
    measurement = Promise.all(context.cluster.nodes.map(async (node) => connectToPeers(node, context)));
    connectivityByContext.set(context, measurement);
  }

  return measurement;
}

async function connectToPeers(node: ClusterNode, { cluster, run }: ProbeContext): Promise<NodeConnectivity> {
  const peers = cluster.nodes.filter((peer) => peer !== node);
  const sockets = peers.map(({ machine, peerUrl }) => `${machine.address}/${new URL(peerUrl).port}`);
  const script = commandFromFile(new URL("connect-to-peers.sh", import.meta.url), { args: sockets });

  const output = await runOn(node.machine, script, { signal: run.signal, timeoutMs: COMMAND_TIMEOUT_MS });
  const lines = output.split("\n");
  const reachedPeers = peers.filter(({ machine }) => lines.includes(`reached ${machine.address}`));

  return {
    node,
    outboundLinks: reachedPeers.map((to) => ({ from: node, to })),
    halfOpenFrom: [...new Set(lines.flatMap(parseHalfOpenPeer))],
  };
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
