/** Assigns runbook roles such as `survivor` to etcd nodes, based only on member status. */
import type { MemberStatus } from "../../../ledger/index.ts";
import type { RoleBinder, RoleBinding } from "../store.ts";

type Statuses = readonly MemberStatus[];

const SPARE_ROLE = "new";

const sortedByNode = (statuses: Statuses): Statuses => statuses.toSorted((a, b) => (a.node < b.node ? -1 : 1));
const joinNodeNames = (statuses: Statuses): string => statuses.map(({ node }) => node).join(", ");
const isLeader = (status: MemberStatus): boolean => reportsMemberId(status) && status.memberId === status.leaderId;

/**
 * Assigns the role `survivor` to the member that responds. If several respond but are too few for a quorum, it is the
 * one with the newest data, unless the backup steps already used another. The other nodes become `replacement-1`,
 * `replacement-2`, ... in name order. No role is assigned if none respond, or if several form a majority.
 */
export const survivorAndReplacements: RoleBinder = (statuses, earlierBindings = []) => {
  const responders = sortedByNode(statuses).filter(reportsMemberId);
  const earlierNode = earlierBindings.find(({ role }) => role === "survivor")?.node;
  const [newest] = responders.toSorted((a, b) => Number(b.appliedIndex) - Number(a.appliedIndex));

  const survivor = responders.find(({ node }) => node === earlierNode) ?? newest;
  if (survivor === undefined) {
    return unassignedRoles(statuses, `no member answers: ${statuses.map(describeNodeStatus).join(", ")}`);
  }

  const memberCount = survivor.members?.length ?? statuses.length;
  if (responders.length > 1 && responders.length > memberCount / 2) {
    return unassignedRoles(statuses, `more than one member answers: ${joinNodeNames(responders)}`);
  }

  const otherStatuses = sortedByNode(statuses).filter((status) => status !== survivor);
  const distinction = survivor.node === earlierNode ? "had this role before the fault" : "has the newest data";
  const reason = responders.length === 1 ? "it is the only member that answers" : `it ${distinction}`;

  return [{ role: "survivor", node: survivor.node, reason }, ...numberedRoles("replacement", otherStatuses)];
};

/** Assigns roles on a healthy cluster: the leader is `survivor`, and the other nodes are its replacements. */
export const leaderAndReplacements: RoleBinder = (statuses) => {
  const leader = statuses.find(isLeader);
  if (leader === undefined) return unassignedRoles(statuses, "no member leads");

  const otherStatuses = sortedByNode(statuses).filter((status) => status !== leader);

  return [
    { role: "survivor", node: leader.node, reason: "it leads" },
    ...numberedRoles("replacement", otherStatuses, { reason: "another member leads" }),
  ];
};

function unassignedRoles(statuses: Statuses, reason: string): readonly RoleBinding[] {
  const withoutNode = { node: null, reason };
  return [{ role: "survivor", ...withoutNode }, ...numberedRoles("replacement", statuses.slice(1), withoutNode)];
}

function numberedRoles(role: string, statuses: Statuses, overrides: Partial<RoleBinding> = {}): readonly RoleBinding[] {
  return statuses.map((status, index) => ({
    role: `${role}-${index + 1}`,
    node: status.node,
    reason: describeStatus(status),
    ...overrides,
  }));
}

/** Gives no node a role such as `survivor`. */
export const noRoles: RoleBinder = () => [];

/** Names nodes for the runbook, before the fault: `backed-up` (first member), `new-1`, `new-2`... (spare machines). */
export const backedUpAndNewRoles: RoleBinder = (statuses) => {
  const firstMember = sortedByNode(statuses).find(reportsMemberId);
  const reason = firstMember === undefined ? "no member answers" : describeStatus(firstMember);

  return [{ role: "backed-up", node: firstMember?.node ?? null, reason }, ...spareMachines(statuses)];
};

/** Assigns roles before the fault: `member-1`, `member-2`... to the members, and `new-1`... to the spare machines. */
export const memberAndSpareRoles: RoleBinder = (statuses) => [
  ...numberedRoles("member", sortedByNode(statuses).filter(reportsMemberId)),
  ...spareMachines(statuses),
];

/**
 * Names nodes for the runbook: `leader`, `follower-1`, `follower-2`... If there is no leader, no roles are assigned.
 */
export const leaderAndFollowers: RoleBinder = (statuses) =>
  leaderAndReplacements(statuses).map(({ role, ...binding }) => ({
    role: role === "survivor" ? "leader" : role.replace("replacement", "follower"),
    ...binding,
  }));

/** Whether the member responded with its id. An open port alone does not show that etcd is running. */
function reportsMemberId(status: MemberStatus): boolean {
  return status.answered && status.memberId !== null;
}

/** The reason for a role that has a node. Whoever shows it names that node's host. */
function describeStatus(status: MemberStatus): string {
  return `it ${describeAnswer(status)}`;
}

function describeNodeStatus(status: MemberStatus): string {
  return `${status.node} ${describeAnswer(status)}`;
}

function describeAnswer(status: MemberStatus): string {
  return reportsMemberId(status) ? "answers" : `does not answer (${status.reason ?? "it reports no member id"})`;
}

/** Names the spare machines `new-1`, `new-2`... Call before the fault: afterwards, they look like lost members. */
export const spareMachines: RoleBinder = (statuses) => {
  const otherStatuses = sortedByNode(statuses).filter((status) => !reportsMemberId(status));
  // A spare machine refuses connections. A node that fails in another way may be a slow member, so assign no roles.
  const maybeSlowNode = otherStatuses.find(({ reason }) => reason !== "connection-refused");

  return numberedRoles(
    SPARE_ROLE,
    otherStatuses,
    maybeSlowNode && { node: null, reason: describeNodeStatus(maybeSlowNode) },
  );
};

/**
 * Assigns the role `failed` to the only unreachable member or, if all respond, to the only one with a different data
 * hash, or else without a leader. Assigns `healthy` to the first other member. If the choice is ambiguous, the roles
 * stay unassigned.
 */
export const failedAndHealthy: RoleBinder = (allStatuses, earlierBindings = []) => {
  const spares = earlierBindings.filter(({ role }) => role.startsWith(`${SPARE_ROLE}-`));
  const statuses = allStatuses.filter(({ node }) => spares.every((spare) => spare.node !== node));

  const downStatuses = statuses.filter((status) => !reportsMemberId(status));
  if (downStatuses.length > 1) {
    return assignRoles(statuses, `more than one does not answer: ${joinNodeNames(downStatuses)}`);
  }

  const [downStatus] = downStatuses;
  if (downStatus !== undefined) return assignRoles(statuses, `it alone ${describeAnswer(downStatus)}`, downStatus);

  const byHash = assignRolesByHash(statuses);
  const isDecided = byHash.some(({ node }) => node !== null);
  return isDecided ? byHash : (assignRolesByLeader(statuses) ?? byHash);
};

/** A leader of dqlite whose disk is full steps down and answers on, but follows no new leader. */
function assignRolesByLeader(statuses: Statuses): readonly RoleBinding[] | undefined {
  const [leaderless, ...others] = statuses.filter(({ leaderId }) => leaderId === null);
  if (leaderless === undefined || others.length > 0) return undefined;

  return assignRoles(statuses, "all answer, and it alone knows no leader", leaderless);
}

function assignRolesByHash(statuses: Statuses): readonly RoleBinding[] {
  const hashes = statuses.map(
    ({ stateHash: hashInfo }) => hashInfo && `${hashInfo.revision}/${hashInfo.compactRevision}/${hashInfo.hash}`,
  );
  if (hashes.includes(null)) return assignRoles(statuses, "all members answer, but not all report a data hash");

  // Find the one member whose hash differs from all the others. This needs at least three members.
  const [outlier, ...moreOutliers] = statuses.filter(
    (_, index) => hashes.filter((hash) => hash === hashes[index]).length === 1,
  );
  if (outlier === undefined || moreOutliers.length > 0 || new Set(hashes).size !== 2) {
    return assignRoles(statuses, "all members answer, and no single hash differs");
  }

  const reason = `all answer, and it alone has different data (the hash at revision ${outlier.stateHash?.revision})`;
  return assignRoles(statuses, reason, outlier);
}

/** For a healthy cluster: makes the leader the node that the runbook calls `failed`. */
export const leaderAsFailed: RoleBinder = (statuses) => {
  const leader = statuses.find(isLeader);
  return assignRoles(statuses, leader === undefined ? "no member leads" : "it leads", leader);
};

function assignRoles(statuses: Statuses, reason: string, failedStatus?: MemberStatus): readonly RoleBinding[] {
  if (failedStatus === undefined) return ["failed", "healthy"].map((role) => ({ role, node: null, reason }));

  const healthyStatus = sortedByNode(statuses).find((status) => status !== failedStatus && reportsMemberId(status));

  return [
    { role: "failed", node: failedStatus.node, reason },
    {
      role: "healthy",
      node: healthyStatus?.node ?? null,
      reason: healthyStatus ? describeStatus(healthyStatus) : "no other answers",
    },
  ];
}
