/** Evaluates polls of the members' statuses. The running drill and the later checks share this code, so they agree. */
import { plural } from "../../core/index.ts";
import {
  entriesOf,
  hostName,
  type ClusterProbeEntry,
  type EntryOf,
  type Ledger,
  type MemberStatus,
  type SteadyStateSpec,
  type UnsupportedFeatures,
} from "../../ledger/index.ts";

export interface ClusterExpectation extends SteadyStateSpec {
  readonly nodes: readonly string[];
  readonly unsupported: UnsupportedFeatures;
  /** Names a node in a problem. */
  readonly hostOf: (node: string) => string;
}

/** Lists the health problems that a probe shows. A missing leader is a problem; other missing fields are ignored. */
export function clusterProblems(probe: ClusterProbeEntry, expected: ClusterExpectation): readonly string[] {
  const { hostOf } = expected;
  const problems: string[] = [];
  const statuses = new Map(probe.statuses.map((status) => [status.node, status]));
  const replies: MemberStatus[] = [];
  for (const node of expected.nodes) {
    const status = statuses.get(node);
    if (status?.answered === true) {
      replies.push(status);
    } else {
      const reason = status?.reason ?? null;
      problems.push(reason === null ? `${hostOf(node)} does not answer` : `${hostOf(node)} does not answer: ${reason}`);
    }
  }

  for (const status of probe.statuses) {
    if (status.answered && !expected.nodes.includes(status.node)) {
      problems.push(`${hostOf(status.node)} answers but is not a member`);
    }
  }
  if (replies.length === 0) return problems;

  for (const status of replies) problems.push(...statusProblems(status, expected));
  const memberCount = Math.max(...replies.map((status) => status.members?.length ?? 0));
  if (memberCount > expected.nodes.length) {
    problems.push(`the member list has ${plural(memberCount - expected.nodes.length, "member")} without a machine`);
  }

  return [...problems, ...disagreements(replies)];
}

function disagreements(replies: readonly MemberStatus[]): readonly string[] {
  const problems: string[] = [];
  if (!allEqual(replies.map((status) => status.clusterId))) problems.push("members report different cluster ids");
  if (!allEqual(replies.map(memberListText))) problems.push("members have different member lists");
  if (!allEqual(replies.map((status) => status.leaderId))) problems.push("members report different leaders");
  const ids = replies.map((status) => status.memberId).filter((id) => id !== null);
  if (new Set(ids).size !== ids.length) problems.push("two nodes report the same member id");
  if (compareHashes(replies).differ) problems.push("members hold different data (hashes of the same revision differ)");
  return problems;
}

/** Lists the fields that members did not report. A probe that lacks any is neither healthy nor unhealthy. */
export function missingFields(probe: ClusterProbeEntry, expected: ClusterExpectation): readonly string[] {
  const { hostOf, nodes, unsupported } = expected;

  return probe.statuses.flatMap((status) => {
    if (!status.answered || !nodes.includes(status.node)) return [];

    const unreportedFields: string[] = [];
    if (status.clusterId === null && unsupported["cluster-id"] === undefined) unreportedFields.push("its cluster id");
    if (status.memberId === null) unreportedFields.push("its own id");
    if (status.alarms === null && unsupported.alarms === undefined) unreportedFields.push("its alarms");
    if (status.members === null) unreportedFields.push("its member list");
    return unreportedFields.map((field) => `${hostOf(status.node)} does not report ${field}`);
  });
}

/** Whether the probe has comparable hashes from all of these nodes. */
export function hashesAreComparable(probe: ClusterProbeEntry, nodes: readonly string[]): boolean {
  return compareHashes(nodes.map((node) => statusOf(probe, node) ?? { stateHash: null })).comparable;
}

/** The status of one node's member in a probe. */
export function statusOf(
  probe: Pick<ClusterProbeEntry, "statuses"> | undefined,
  node: string,
): MemberStatus | undefined {
  return probe?.statuses.find((status) => status.node === node);
}

function statusProblems(status: MemberStatus, { hostOf, unsupported, voters }: ClusterExpectation): readonly string[] {
  const { members } = status;
  const host = hostOf(status.node);
  const problems: string[] = [];
  // A member reports its leader together with its ids. If the ids are missing too, the status is just incomplete.
  const hasClusterId = status.clusterId !== null || unsupported["cluster-id"] !== undefined;
  if (status.leaderId === null && hasClusterId && status.memberId !== null) problems.push(`${host} has no leader`);
  if (status.alarms !== null && status.alarms.length > 0) {
    problems.push(`${host} has alarms: ${status.alarms.join(", ")}`);
  }
  if (members === null) return problems;
  if (members.length !== voters) problems.push(`${host} lists ${plural(members.length, "member")}, not ${voters}`);
  const learners = members.filter((member) => member.isLearner);
  if (learners.length > 0) problems.push(`${host} lists ${plural(learners.length, "learner")}`);
  const storeHasMemberNames = unsupported["member-names"] === undefined;
  const neverStarted = members.filter((member) => storeHasMemberNames && member.name === "");
  if (neverStarted.length > 0) {
    problems.push(`${host} lists ${plural(neverStarted.length, "member")} that never started`);
  }

  const ids = new Set(members.map((member) => member.memberId));
  if (ids.size !== members.length) problems.push(`${host} lists the same member id twice`);
  if (status.memberId !== null && !ids.has(status.memberId)) problems.push(`${host} is not in its own member list`);
  if (status.leaderId !== null && !ids.has(status.leaderId)) {
    problems.push(`${host} reports a leader that is not in its member list`);
  }

  return problems;
}

/** Compares the hashes that share a revision and compact revision, even if some members reported no hash. */
export function compareHashes(statuses: readonly Pick<MemberStatus, "stateHash">[]): {
  differ: boolean;
  comparable: boolean;
} {
  const hashes = statuses.flatMap(({ stateHash }) => stateHash ?? []);
  const groups = [...Map.groupBy(hashes, (hash) => `${hash.revision}/${hash.compactRevision}`).values()];
  return {
    differ: groups.some((group) => !allEqual(group.map(({ hash }) => hash))),
    comparable: groups.length <= 1 && hashes.length === statuses.length,
  };
}

function memberListText({ members }: MemberStatus): string | null {
  const lines = members?.map(({ memberId, name, peerUrls, clientUrls, isLearner }) =>
    JSON.stringify([memberId, name, peerUrls.toSorted(), clientUrls.toSorted(), isLearner]),
  );
  return lines?.sort().join("\n") ?? null;
}

/** Whether all non-null values are equal. */
function allEqual(values: readonly (string | null)[]): boolean {
  return new Set(values.filter((value) => value !== null)).size <= 1;
}

export interface NodeInfo extends Pick<EntryOf<"node">, "node" | "peerUrl" | "initialRole"> {
  /** What sentences call the node. Default: its own name. */
  readonly host?: string;
}

export function nodeInfosOf(ledger: Ledger): readonly NodeInfo[] {
  return entriesOf(ledger, "node")
    .filter(({ node }, index, entries) => entries.findIndex((other) => other.node === node) === index)
    .map(({ initialRole, node, peerUrl }) => ({ node, peerUrl, initialRole, host: hostName(ledger, node) }));
}

/** The nodes, with the addresses that they had at that time. */
export function nodeEntriesAt(ledger: Ledger, atMs: number): readonly EntryOf<"node">[] {
  const moves = entriesOf(ledger, "node-moved").filter((move) => move.atMs <= atMs);

  return entriesOf(ledger, "node").map((entry) => {
    const { address, clientUrl, peerUrl } = moves.findLast(({ node }) => node === entry.node) ?? entry;
    return { ...entry, address, clientUrl, peerUrl };
  });
}

export function startingNodes(nodeInfos: readonly NodeInfo[]): readonly string[] {
  return nodeInfos.filter((info) => info.initialRole === "member").map((info) => info.node);
}

/** The nodes of the listed members, matched by peer URL or member id. Null if no node returned a member list. */
export function memberNodes(
  statuses: readonly MemberStatus[],
  nodeInfos: readonly NodeInfo[],
): readonly string[] | null {
  const listedMembers = statuses.flatMap((status) => (status.answered ? (status.members ?? []) : []));
  if (listedMembers.length === 0) return null;

  const urls = new Set(listedMembers.flatMap((member) => member.peerUrls));
  const ids = new Set(listedMembers.map((member) => member.memberId));
  const memberIdByNode = new Map(statuses.map((status) => [status.node, status.memberId]));
  return nodeInfos
    .filter(({ node, peerUrl }) => urls.has(peerUrl) || ids.has(memberIdByNode.get(node) ?? ""))
    .map((info) => info.node);
}
