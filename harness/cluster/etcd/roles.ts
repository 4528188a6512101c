/** Assigns runbook roles such as `survivor` to etcd nodes, based only on member status. */
import type { MemberView } from "../../ledger/index.ts";
import type { RoleBinder, RoleBinding } from "../cluster.ts";

type Views = readonly MemberView[];

const sortedByNode = (views: Views): Views => views.toSorted((a, b) => (a.node < b.node ? -1 : 1));
const namesOf = (views: Views): string => views.map(({ node }) => node).join(", ");
const isLeader = (view: MemberView): boolean => reportsMemberId(view) && view.memberId === view.leaderId;

/**
 * Assigns the role `survivor` to the only member that responds. It stays unassigned if none or several respond. The
 * other nodes become `replacement-1`, `replacement-2`, ... in name order.
 */
export const survivorAndReplacements: RoleBinder = (views) => {
  const [survivor, ...otherResponders] = views.filter(reportsMemberId);
  if (survivor === undefined) return noSurvivor(views, `no member answers: ${views.map(describeStatus).join(", ")}`);
  if (otherResponders.length > 0)
    return noSurvivor(views, `more than one member answers: ${namesOf([survivor, ...otherResponders])}`);
  const otherViews = sortedByNode(views).filter((view) => view !== survivor);
  const because = `only ${survivor.node} answers; ${otherViews.map(describeStatus).join(", ")}`;
  return [{ role: "survivor", node: survivor.node, because }, ...numberRoles("replacement", otherViews)];
};

/** Assigns roles on a healthy cluster: the leader is `survivor`, and the other nodes are its replacements. */
export const leaderAndReplacements: RoleBinder = (views) => {
  const leader = views.find(isLeader);
  if (leader === undefined) return noSurvivor(views, "no member leads");
  const because = `${leader.node} leads`;
  const otherViews = sortedByNode(views).filter((view) => view !== leader);
  return [{ role: "survivor", node: leader.node, because }, ...numberRoles("replacement", otherViews, { because })];
};

function noSurvivor(views: Views, because: string): readonly RoleBinding[] {
  const emptyBinding = { node: null, because };
  return [{ role: "survivor", ...emptyBinding }, ...numberRoles("replacement", views.slice(1), emptyBinding)];
}

function numberRoles(role: string, views: Views, overrides: Partial<RoleBinding> = {}): readonly RoleBinding[] {
  return views.map((view, index) => ({
    role: `${role}-${index + 1}`,
    node: view.node,
    because: describeStatus(view),
    ...overrides,
  }));
}

/** Assigns no roles. Used by drills without a runbook. */
export const noRoles: RoleBinder = () => [];

/** Assigns roles before the fault: `backed-up` is the first member by name; `new-1`, `new-2`... are the spares. */
export const backedUpAndNew: RoleBinder = (views) => {
  const firstMember = sortedByNode(views).find(reportsMemberId);
  const because = firstMember === undefined ? "no member answers" : describeStatus(firstMember);
  return [{ role: "backed-up", node: firstMember?.node ?? null, because }, ...spareMachines(views)];
};

/** Assigns roles before the fault: `member-1`, `member-2`... to the members and `new-1`, `new-2`... to the spares. */
export const membersAndNew: RoleBinder = (views) => [
  ...numberRoles("member", sortedByNode(views).filter(reportsMemberId)),
  ...spareMachines(views),
];

/** Assigns `leader`, and `follower-1`, `follower-2`... in name order. Without a leader, no role gets a node. */
export const leaderAndFollowers: RoleBinder = (views) =>
  leaderAndReplacements(views).map(({ role, ...binding }) => ({
    role: role === "survivor" ? "leader" : role.replace("replacement", "follower"),
    ...binding,
  }));

/** Whether the member responded with its id. An open port alone does not show that etcd is running. */
function reportsMemberId(view: MemberView): boolean {
  return view.answered && view.memberId !== null;
}

function describeStatus(view: MemberView): string {
  if (reportsMemberId(view)) return `${view.node} answers`;
  return `${view.node} does not answer (${view.reason ?? "it reports no member id"})`;
}

/** Assigns `new-1`, `new-2`... to the spares. Call before the fault: afterwards, spares look like lost machines. */
export const spareMachines: RoleBinder = (views) => {
  const otherViews = sortedByNode(views).filter((view) => !reportsMemberId(view));
  // A spare machine refuses connections. A node that fails in another way may be a slow member, so assign no roles.
  const slowMember = otherViews.find(({ reason }) => reason !== "connection-refused");
  return numberRoles("new", otherViews, slowMember && { node: null, because: describeStatus(slowMember) });
};

/** Assigns `survivor` to the only responding member, and `lost-1`, `lost-2`, ... to the other members. */
export const survivorAndLost: RoleBinder = withLostRoles(survivorAndReplacements);

/** Like `survivorAndLost` on a healthy cluster: the leader is `survivor`. */
export const leaderAndLost: RoleBinder = withLostRoles(leaderAndReplacements);

function withLostRoles(bind: RoleBinder): RoleBinder {
  return (views, earlierBindings = []) => {
    const unassignedViews = views.filter(({ node }) => !earlierBindings.some((binding) => binding.node === node));
    return bind(unassignedViews).map((binding) => ({ ...binding, role: binding.role.replace("replacement", "lost") }));
  };
}

/**
 * Assigns the role `failed` to the only unreachable member or, if all respond, to the only one with a different data
 * hash. Assigns `healthy` to the first other member. If the choice is ambiguous, the roles stay unassigned.
 */
export const failedAndHealthy: RoleBinder = (views) => {
  const [downView, ...otherDownViews] = views.filter((view) => !reportsMemberId(view));
  if (otherDownViews.length > 0 && downView !== undefined)
    return bindFailed(views, `more than one does not answer: ${namesOf([downView, ...otherDownViews])}`);
  if (downView !== undefined) return bindFailed(views, `only ${describeStatus(downView)}`, downView);
  const hashes = views.map(
    ({ stateHash: state }) => state && `${state.revision}/${state.compactRevision}/${state.hash}`,
  );
  if (hashes.includes(null)) return bindFailed(views, "all members answer, but not all report a data hash");
  // Find the member with a unique hash. This needs at least three members.
  const [outlier, ...moreOutliers] = views.filter(
    (_, index) => hashes.filter((hash) => hash === hashes[index]).length === 1,
  );
  if (outlier === undefined || moreOutliers.length > 0 || new Set(hashes).size !== 2)
    return bindFailed(views, "all members answer, and no single hash differs");
  const because = `all answer, and ${outlier.node} alone has different data (the hash at revision ${outlier.stateHash?.revision})`;
  return bindFailed(views, because, outlier);
};

/** Assigns roles on a healthy cluster: the leader gets the role `failed`. */
export const leaderAsFailed: RoleBinder = (views) => {
  const leader = views.find(isLeader);
  return bindFailed(views, leader === undefined ? "no member leads" : `${leader.node} leads`, leader);
};

function bindFailed(views: Views, because: string, failedView?: MemberView): readonly RoleBinding[] {
  if (failedView === undefined) return ["failed", "healthy"].map((role) => ({ role, node: null, because }));
  const healthyView = sortedByNode(views).find((view) => view !== failedView && reportsMemberId(view));
  return [
    { role: "failed", node: failedView.node, because },
    {
      role: "healthy",
      node: healthyView?.node ?? null,
      because: healthyView ? describeStatus(healthyView) : "no other answers",
    },
  ];
}
