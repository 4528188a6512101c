import { join } from "node:path";
import type { RunContext } from "../../core/index.ts";
import type { ListedMember, MemberStatus } from "../../ledger/index.ts";
import type { Machine } from "../../machine/index.ts";
import type { Attempt, ClusterNode, StoreCluster } from "../cluster.ts";
import { EMPTY_STATUS, nodeNamed } from "../members.ts";
import { dqliteClient, writeLock } from "./client.ts";
import { scanKeys, readLocal, type DumpTarget } from "./scan.ts";
import { openInspectorThread } from "./inspector-thread.ts";
import {
  LEADER_REQUEST,
  MEMBERS_REQUEST,
  sendRequests,
  parseLeader,
  parseMembers,
  classifyWireFailure,
  type WireMember,
  type WireReply,
} from "./wire.ts";

export function dqliteCluster(nodes: readonly ClusterNode[], workstation: Machine, run: RunContext): StoreCluster {
  const lock = writeLock();
  const inspector = openInspectorThread();
  const nodeOf = (name: string): ClusterNode => nodeNamed(nodes, name);
  const targetOf = (node: string): DumpTarget => ({ ...peerAddress(nodeOf(node)), folder: join(run.workDir, "dumps") });
  return {
    name: "dqlite",
    secondCluster: null,
    nodes,
    workstation,
    openClient: (node, { timeoutMs }) => {
      const getLocal = async (key: string): Promise<Attempt> => readLocal(targetOf(node), key, timeoutMs);
      return dqliteClient({ clientUrl: nodeOf(node).clientUrl, timeoutMs, lock, readLocal: getLocal });
    },
    openMemberClient: null,
    probeAccess: (node) => ({ kind: "dqlite", clientUrl: nodeOf(node).clientUrl, lock: lock.shared }),
    watches: null,
    status: async (name, { timeoutMs, includeStoredLog = false }) => {
      const node = nodeOf(name);
      const inspection = includeStoredLog ? inspector.inspectFolder(node.machine.disk, node.dataDir) : null;
      const [status, stored] = await Promise.all([fetchStatus(node, timeoutMs), inspection]);
      return { ...status, stored };
    },
    scan: (node, options) => scanKeys(targetOf(node), options, run),
    isFatalLogLine,
    [Symbol.asyncDispose]: inspector[Symbol.asyncDispose],
  };
}

type Peer = Pick<ClusterNode, "name" | "peerUrl">;

/** Converts dqlite's `host:port` address to a URL, which is the form that the ledger stores. */
const peerUrlOf = (address: string): string => `dqlite://${address}`;

function peerAddress({ peerUrl }: Peer): { readonly host: string; readonly port: number } {
  const { hostname, port } = new URL(peerUrl);
  return { host: hostname, port: Number(port) };
}

/** Reads a member's status over the wire protocol; the `dqlite` shell would ask the leader instead. Never throws. */
export async function fetchStatus(node: Peer, timeoutMs: number): Promise<MemberStatus> {
  return parseStatus(await sendRequests(peerAddress(node), [LEADER_REQUEST, MEMBERS_REQUEST], timeoutMs), node);
}

export function parseStatus(reply: WireReply, node: Peer): MemberStatus {
  const bodies = reply.kind === "answers" ? reply.bodies : [];
  const leader = parseLeader(bodies[0]);
  const members = parseMembers(bodies[1]);
  const answered = leader !== null || members !== null;
  return {
    ...EMPTY_STATUS,
    node: node.name,
    answered,
    reason: answered ? null : classifyWireFailure(reply).reason,
    memberId: members?.find(({ address }) => peerUrlOf(address) === node.peerUrl)?.id ?? null,
    leaderId: leader?.id ?? null,
    members: members?.map(toListedMember) ?? null,
  };
}

/** Converts a dqlite member to the ledger's format. dqlite reports no name or client URL, so those stay empty. */
function toListedMember({ address, id, role }: WireMember): ListedMember {
  return { memberId: id, name: "", peerUrls: [peerUrlOf(address)], clientUrls: [], isLearner: role !== "voter" };
}

/** Matches fatal log lines: Go panics, fatal signals, failed C assertions, and the CLI's error message. */
const FATAL_LOG = [/^(panic|fatal error): /, /^SIG(ABRT|SEGV|BUS|ILL|FPE): /, /: Assertion `.*' failed\.$/, /^Error: /];

export function isFatalLogLine(line: string): boolean {
  return FATAL_LOG.some((pattern) => pattern.test(line));
}
