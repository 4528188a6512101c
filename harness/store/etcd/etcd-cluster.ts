import { createSecureContext } from "node:tls";
import { tryOr } from "../../core/index.ts";
import type { Machine } from "../../machine/index.ts";
import type { Credentials } from "../authority.ts";
import type { ClusterNode, StoreCluster } from "../cluster.ts";
import { nodeNamed } from "../members.ts";
import { openChannel, type Channel } from "./channel.ts";
import { etcdClient } from "./client.ts";
import { etcdContents } from "./contents.ts";
import { RPC } from "./rpc.ts";
import { scanKeys, fetchStatus } from "./status.ts";
import { openWatch } from "./watch.ts";

export interface EtcdClusterOptions {
  readonly name: string;
  readonly nodes: readonly ClusterNode[];
  readonly workstation: Machine;
  readonly client: Credentials;
  /** If false, no member is asked for the hash of its data. */
  readonly mayHash: boolean;
  /** Returns the URL at which the harness reaches a node. Default: the node's `clientUrl`. */
  readonly dialUrlOf?: (node: ClusterNode) => string;
}

const MOVE_LEADER_TIMEOUT_MS = 5000;

export function etcdCluster(options: EtcdClusterOptions): StoreCluster {
  const { dialUrlOf = ({ clientUrl }) => clientUrl, mayHash, nodes, workstation } = options;
  const { authority, certificate, key: privateKey } = options.client;
  const credentials = createSecureContext({ ca: authority, cert: certificate, key: privateKey });
  const nodeOf = (name: string): ClusterNode => nodeNamed(nodes, name);
  const openChannels: Channel[] = [];
  const openChannelTo = (name: string): Channel => {
    const channel = openChannel({ clientUrl: dialUrlOf(nodeOf(name)), credentials });
    openChannels.push(channel);
    return channel;
  };
  /** Status requests use their own connections, so that a stalled client cannot delay them. */
  const statusChannels = new Map(nodes.map((node) => [node.name, openChannelTo(node.name)]));

  return {
    name: options.name,
    secondCluster: null,
    nodes,
    workstation,
    openClient: (node, { timeoutMs }) => etcdClient(openChannelTo(node), timeoutMs),
    openMemberClient: null,
    probeAccess: (node) => ({ kind: "etcd", clientUrl: dialUrlOf(nodeOf(node)), authority, certificate, privateKey }),
    watches: { open: (node, watch) => openWatch({ clientUrl: dialUrlOf(nodeOf(node)), credentials }, watch) },
    status: async (node, statusOptions) => {
      const query = mayHash ? statusOptions : { timeoutMs: statusOptions.timeoutMs };
      const status = await fetchStatus(statusChannels.get(node) ?? openChannelTo(node), node, query);
      // Translate host names in peer URLs to addresses, because a runbook may add a member by its host name.
      const resolvePeerUrl = (url: string): string =>
        nodes.find(({ name, peerUrl }) => url === `https://${name}:${new URL(peerUrl).port}`)?.peerUrl ?? url;
      const members =
        status.members?.map((member) => ({ ...member, peerUrls: member.peerUrls.map(resolvePeerUrl) })) ?? null;
      return { ...status, members };
    },
    scan: async function* (node, scanOptions) {
      using channel = openChannelTo(node);
      return yield* scanKeys(channel, scanOptions, mayHash);
    },
    contents: etcdContents(openChannelTo),
    moveLeader: async (leader, targetID) => {
      using channel = openChannelTo(leader);
      return await channel.call(RPC.moveLeader, { targetID }, MOVE_LEADER_TIMEOUT_MS);
    },
    isFatalLogLine,
    parseMismatchedClusterId,
    [Symbol.asyncDispose]: async () => {
      for (const channel of openChannels) channel[Symbol.dispose]();
    },
  };
}

/** The log levels (of etcd's logger, zap) that end the process. */
const FATAL_LEVELS: ReadonlySet<unknown> = new Set(["fatal", "panic", "dpanic"]);

/** Detects a fatal error in etcd's JSON log, or a Go panic, which is plain text. */
export function isFatalLogLine(line: string): boolean {
  if (/^(panic|fatal error): /.test(line)) return true;
  // etcd exits after a bad flag or configuration file, but logs no fatal level (etcdmain/etcd.go).
  if (/^flag provided but not defined: |^invalid .*value ".* for (flag )?-|"msg":"failed to verify flags"/.test(line))
    return true;
  // This cheap test avoids parsing most lines as JSON.
  if (!line.startsWith("{") || !/"level":\s*"(fatal|panic|dpanic)"/.test(line)) return false;
  // If the line is not valid JSON, rely on its prefix. A dying process can leave a truncated line.
  const hasFatalPrefix = /^\{"level":\s*"(fatal|panic|dpanic)"/.test(line);
  return tryOr(() => FATAL_LEVELS.has((JSON.parse(line) as { level?: unknown }).level), hasFatalPrefix);
}

/** Returns the member's own cluster id if the log line reports "cluster ID mismatch" (etcd's rafthttp), else null. */
export function parseMismatchedClusterId(line: string): string | null {
  return line.includes("cluster ID mismatch") ? (/"local-member-cluster-id":"([^"]+)"/.exec(line)?.[1] ?? null) : null;
}
