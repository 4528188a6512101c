import type { MemberStatus } from "../../../ledger/index.ts";
import { currentUrl } from "../moved-hosts.ts";
import type { BackingStore, ClusterNode, ConnectOptions, StoreConnection } from "../store.ts";
import { clientTlsContext } from "../tls-context.ts";
import { readAuthentication } from "./authentication.ts";
import { openChannel, type Channel } from "./channel.ts";
import { etcdClient } from "./client.ts";
import { etcdContents, watchContents } from "./contents.ts";
import { dataPartOf, ETCD_FILES } from "./files.ts";
import { compareWithLearner } from "./learner.ts";
import {
  isBehindLeaderLogLine,
  isFatalLogLine,
  isRejectionLogLine,
  parseMismatchedClusterId,
  warningIn,
} from "./log.ts";
import { parseReply, RPC, VERSION_RESPONSE } from "./rpc.ts";
import { scanKeys, fetchStatus } from "./status.ts";
import { openWatch } from "./watch.ts";

const MOVE_LEADER_TIMEOUT_MS = 5000;
const VERSION_TIMEOUT_MS = 5000;
const AUTH_STATUS_TIMEOUT_MS = 1000;
/** Lets a whole page of keys arrive at once. */
const BULK_WINDOW_BYTES = 2 ** 22;

export const etcdStore: BackingStore = {
  name: "etcd",
  program: "etcd",
  defaults: { ports: { client: 2379, peer: 2380 }, electionTimeoutMs: 1000, settings: {} },
  unsupported: {},
  behindApiServer: { unsupported: {}, hasClientPort: true },
  cliSyntax: { programs: { etcd: "flags", etcdctl: "subcommands", etcdutl: "subcommands" } },
  runsInContainers: true,
  checksNewMember: true,
  promotesLearners: false,
  dataFilesIn,
  dataPartOf,
  urlsOf: (host, ports, tls = { client: true, peer: true }) => ({
    clientUrl: `${tls.client ? "https" : "http"}://${host}:${ports.client}`,
    peerUrl: `${tls.peer ? "https" : "http"}://${host}:${ports.peer}`,
  }),
  connect,
};

function dataFilesIn(folderName: string, names: readonly string[]): readonly string[] {
  // The directory of `--wal-dir` may have any name. etcd preallocates the next segment as 0.tmp or 1.tmp.
  const segments = names.filter((name) => /^[\da-f]{16}-[\da-f]{16}\.wal$/.test(name));
  if (segments.length > 0) return [...segments, ...names.filter((name) => /^[01]\.tmp$/.test(name))];

  const isMemberFolder = folderName === "member" || (names.includes("snap") && names.includes("wal"));
  return isMemberFolder ? names.filter((name) => ["snap", "wal", "wal.tmp"].includes(name)) : [];
}

async function connect({ mayHash, nodes, reach, run }: ConnectOptions): Promise<StoreConnection> {
  const members = await reach("members");
  const { authority, certificate, key: privateKey } = members.credentials;
  const credentials = clientTlsContext({ ca: authority, cert: certificate, key: privateKey });

  const openChannels: Channel[] = [];
  const openChannelTo = (node: string, windowBytes?: number): Channel => {
    const channel = openChannel({ clientUrl: members.urlOf(node), credentials, windowBytes });
    openChannels.push(channel);
    return channel;
  };

  // Status requests use their own connections, so that a stalled client cannot delay them.
  const statusChannels = new Map(nodes.map((node) => [node.name, openChannelTo(node.name)]));
  const statusChannelTo = (node: string): Channel => statusChannels.get(node) ?? openChannelTo(node);

  return {
    nodes,
    openClient: (node, { timeoutMs }) => etcdClient(openChannelTo(node), timeoutMs),
    openMemberClient: null,
    probeAccess: (node) => ({ kind: "etcd", clientUrl: members.urlOf(node), authority, certificate, privateKey }),
    watches: { open: (node, watch) => openWatch({ clientUrl: members.urlOf(node), credentials }, watch) },
    status: async (node, statusOptions) => {
      const query = mayHash ? statusOptions : { timeoutMs: statusOptions.timeoutMs };
      const status = await fetchStatus(statusChannelTo(node), node, query);
      return withResolvedPeers(status, nodes);
    },
    versions: async (node) => {
      const reply = await statusChannelTo(node).call(RPC.status, {}, VERSION_TIMEOUT_MS);
      const version = parseReply(VERSION_RESPONSE, reply)?.version;
      return version === undefined ? [] : [{ name: "etcd", version }];
    },
    scan: async function* (node, scanOptions) {
      using channel = openChannelTo(node);
      return yield* scanKeys(channel, scanOptions, mayHash);
    },
    contents: {
      ...etcdContents((node) => openChannelTo(node, BULK_WINDOW_BYTES)),
      authentication: async (node) => readAuthentication(statusChannelTo(node), AUTH_STATUS_TIMEOUT_MS),
      watch: (node, watch) => watchContents({ clientUrl: members.urlOf(node), credentials }, watch),
    },
    files: ETCD_FILES,
    warningIn,
    moveLeader: async (leader, targetID) => {
      using channel = openChannelTo(leader);
      return await channel.call(RPC.moveLeader, { targetID }, MOVE_LEADER_TIMEOUT_MS);
    },
    compareWithNewMember: async (options) =>
      compareWithLearner(options, {
        clientUrl: members.urlOf(options.node.name),
        openChannel: (clientUrl) => openChannel({ clientUrl, credentials, windowBytes: BULK_WINDOW_BYTES }),
        run,
      }),
    isFatalLogLine,
    isRejectionLogLine,
    isBehindLeaderLogLine,
    parseMismatchedClusterId,
    [Symbol.asyncDispose]: async () => {
      for (const channel of openChannels) channel[Symbol.dispose]();
    },
  };
}

/** Translates host names in peer URLs to addresses, because a runbook may add a member by its host name. */
function withResolvedPeers(status: MemberStatus, nodes: readonly ClusterNode[]): MemberStatus {
  if (status.members === null) return status;

  const resolve = (url: string): string => {
    const node = nodes.find(({ aliases = [], name, peerUrl }) =>
      [name, ...aliases].some((host) => url === peerUrl.replace(new URL(peerUrl).hostname, host)),
    );
    return node === undefined ? url : currentUrl(node.peerUrl);
  };
  const members = status.members.map((member) => ({ ...member, peerUrls: member.peerUrls.map(resolve) }));
  return { ...status, members };
}
