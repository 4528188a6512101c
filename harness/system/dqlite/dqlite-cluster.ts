import { join } from "node:path";
import { DrillError, type RunContext } from "../../core/index.ts";
import type { ListedMember, MemberView } from "../../ledger/index.ts";
import type { Machine } from "../../substrate/index.ts";
import type { Cluster, ClusterNode } from "../cluster.ts";
import { rowOfNoAnswer } from "../outcomes.ts";
import { restartMember } from "../members.ts";
import { roleEnvironment } from "../role-environment.ts";
import { dqliteClient, writeLock } from "./client.ts";
import { readHeld, readLocal, type DumpTarget } from "./held.ts";
import { LAYOUT, peerUrlOf, hostAndPort } from "./layout.ts";
import { openStoredThread } from "./stored-thread.ts";
import {
  ASK_LEADER,
  ASK_MEMBERS,
  askNode,
  parseLeader,
  parseMembers,
  type WireMember,
  type WireReply,
} from "./wire.ts";

export interface DqliteClusterOptions {
  readonly name: string;
  readonly nodes: readonly ClusterNode[];
  readonly workstation: Machine;
  readonly run: RunContext;
}

/** A stopping member spends up to a minute looking for a leader (go-dqlite app/app.go, Handover). */
const ORDERLY_STOP_WITHIN_MS = 75_000;

export function dqliteCluster({ name, nodes, run, workstation }: DqliteClusterOptions): Cluster {
  const turns = writeLock();
  const folders = openStoredThread();
  const nodeOf = (wanted: string): ClusterNode => {
    const node = nodes.find((one) => one.name === wanted);
    if (node === undefined) throw new DrillError("harness", "cluster", `there is no node ${wanted} in this cluster`);
    return node;
  };
  const dumpPlace = (node: string): DumpTarget => ({
    ...hostAndPort(nodeOf(node).peerUrl),
    folder: join(run.workDir, "dumps"),
  });
  return {
    name,
    secondCluster: null,
    nodes,
    workstation,
    openClient: (node, { timeoutMs }) =>
      dqliteClient({
        clientUrl: nodeOf(node).clientUrl,
        timeoutMs,
        turns,
        local: async (key, withinMs) => readLocal(dumpPlace(node), key, withinMs),
      }),
    openMemberClient: null,
    probeAccess: (node) => ({ kind: "dqlite", clientUrl: nodeOf(node).clientUrl, turns: turns.shared }),
    watches: null,
    view: async (viewed, { timeoutMs, withStored = false }) => {
      const node = nodeOf(viewed);
      const folder = join(node.machine.disk, LAYOUT.dataDir);
      const [view, stored] = await Promise.all([
        viewMember(node, timeoutMs),
        withStored ? folders.storedIn(folder) : Promise.resolve(null),
      ]);
      return { ...view, stored };
    },
    held: (node, options) => readHeld(dumpPlace(node), options, run),
    restart: async (node) => restartMember(nodeOf(node), run, ORDERLY_STOP_WITHIN_MS),
    isFatalLogLine,
    roleEnvironment: (bindings) => roleEnvironment(bindings, nodes),
    [Symbol.asyncDispose]: async () => folders[Symbol.asyncDispose](),
  };
}

type Place = Pick<ClusterNode, "name" | "peerUrl">;

/** Uses the wire protocol, because the `dqlite` shell forwards every query to the leader. Never throws. */
export async function viewMember(node: Place, timeoutMs: number): Promise<MemberView> {
  const reply = await askNode(hostAndPort(node.peerUrl), [ASK_LEADER, ASK_MEMBERS], timeoutMs);
  return viewIn(reply, node);
}

export function viewIn(reply: WireReply, node: Place): MemberView {
  const [leaderBody, membersBody] = reply.kind === "answers" ? reply.bodies : [];
  const leader = leaderBody === undefined ? null : parseLeader(leaderBody);
  const members = membersBody === undefined ? null : parseMembers(membersBody);
  const answered = leader !== null || members !== null;
  return {
    node: node.name,
    answered,
    reason: answered ? null : reasonOf(reply),
    clusterId: null,
    memberId: members?.find(({ address }) => peerUrlOf(address) === node.peerUrl)?.id ?? null,
    leaderId: leader?.id ?? null,
    term: null,
    appliedIndex: null,
    revision: null,
    alarms: null,
    members: members === null ? null : members.map(listed),
    quotaBytes: null,
    stateHash: null,
    stored: null,
  };
}

/** dqlite lists neither names nor client URLs. */
function listed({ address, id, role }: WireMember): ListedMember {
  return { memberId: id, name: "", peerUrls: [peerUrlOf(address)], clientUrls: [], isLearner: role !== "voter" };
}

function reasonOf(reply: WireReply): string {
  if (reply.kind === "answers") return "unreadable-answer";
  return reply.kind === "unreadable" ? (reply.said ?? "unreadable-answer") : rowOfNoAnswer(reply).reason;
}

/** Go panics, signals, C assertions, and cobra's exit message. */
const FATAL = [/^(panic|fatal error): /, /^SIG(ABRT|SEGV|BUS|ILL|FPE): /, /: Assertion `.*' failed\.$/, /^Error: /];

export function isFatalLogLine(line: string): boolean {
  return FATAL.some((pattern) => pattern.test(line));
}
