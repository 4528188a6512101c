/** Role binders for etcd runbooks. They use member status only, never the fault (law 8). */
import type { MemberView } from "../../ledger/index.ts";
import type { RoleBinder, RoleBinding } from "../cluster.ts";

/**
 * `survivor`: the only node whose member still answers for itself; if none does, or more than one, it stays unbound.
 * `replacement-1`, `replacement-2`...: the other nodes, in the order of their names.
 */
export const survivorAndReplacements: RoleBinder = (views) => {
  const answering = views.filter(reportsMemberId);
  const [survivor] = answering;
  if (survivor === undefined || answering.length > 1) {
    const because =
      survivor === undefined
        ? `no member answers: ${views.map(describe).join(", ")}`
        : `more than one member answers: ${answering.map((view) => view.node).join(", ")}`;
    return [
      { role: "survivor", node: null, because },
      ...views.slice(1).map((_, index) => ({ role: `replacement-${index + 1}`, node: null, because })),
    ];
  }
  const others = views.filter((view) => view !== survivor).sort((a, b) => (a.node < b.node ? -1 : 1));
  return [
    {
      role: "survivor",
      node: survivor.node,
      because: `only ${survivor.node} answers; ${others.map(describe).join(", ")}`,
    },
    ...others.map((view, index) => ({ role: `replacement-${index + 1}`, node: view.node, because: describe(view) })),
  ];
};

/** For the `recovery-only` control: the leader is `survivor`, the other nodes are replacements. */
export const leaderAndReplacements: RoleBinder = (views) => {
  const leader = views.find((view) => view.answered && view.memberId !== null && view.memberId === view.leaderId);
  const because = leader === undefined ? "no member leads" : `${leader.node} leads`;
  const others = views.filter((view) => view !== leader).sort((a, b) => (a.node < b.node ? -1 : 1));
  const replaced = leader === undefined ? others.slice(1) : others;
  return [
    { role: "survivor", node: leader?.node ?? null, because },
    ...replaced.map((view, index) => ({
      role: `replacement-${index + 1}`,
      node: leader === undefined ? null : view.node,
      because,
    })),
  ];
};

/** For a drill without a runbook: there is no role to bind. */
export const noRoles: RoleBinder = () => [];

/**
 * Before the fault: `backed-up` is the first member by name, and `new-1`, `new-2`... are the machines that refuse connections.
 * A timeout could be a slow member, so it leaves them unbound.
 */
export const backedUpAndNew: RoleBinder = (views) => {
  const sorted = views.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  const first = sorted.find(reportsMemberId);
  const because = first === undefined ? "no member answers" : `${first.node} answers`;
  return [{ role: "backed-up", node: first?.node ?? null, because }, ...newMachines(sorted)];
};

/** Before the fault: `member-1`, `member-2`... by name, and `new-1`, `new-2`... as in `backedUpAndNew`. */
export const membersAndNew: RoleBinder = (views) => {
  const sorted = views.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  return [
    ...sorted.filter(reportsMemberId).map((view, index) => ({
      role: `member-${index + 1}`,
      node: view.node,
      because: describe(view),
    })),
    ...newMachines(sorted),
  ];
};

/** Machines that refuse connections. Unbound if any machine fails in another way. */
function newMachines(sorted: readonly MemberView[]): readonly RoleBinding[] {
  const others = sorted.filter((view) => !reportsMemberId(view));
  const slow = others.find((view) => view.reason !== NOBODY_LISTENS);
  return others.map((view, index) => ({
    role: `new-${index + 1}`,
    node: slow === undefined ? view.node : null,
    because: describe(slow ?? view),
  }));
}

/** `leader` (unbound while there is none), and `follower-1`, `follower-2`... by name. */
export const leaderAndFollowers: RoleBinder = (views) =>
  leaderAndReplacements(views).map(({ role, ...rest }) => ({
    role: role === "survivor" ? "leader" : role.replace("replacement", "follower"),
    ...rest,
  }));

/** Connection refused; see ../outcomes.ts. */
const NOBODY_LISTENS = "connection-refused";

/** An open port is not enough: the member must report its id. */
function reportsMemberId(view: MemberView): boolean {
  return view.answered && view.memberId !== null;
}

function describe(view: MemberView): string {
  if (reportsMemberId(view)) return `${view.node} answers`;
  return `${view.node} does not answer (${view.reason ?? "it does not say which member it is"})`;
}

/** Binds the spares as `new-1`, `new-2`... before the fault. Afterwards they look like lost machines. */
export const spareMachines: RoleBinder = (views) => backedUpAndNew(views).filter(({ role }) => role !== "backed-up");

/** `survivor`: the only member that still answers; `lost-1`, `lost-2`...: the other machines that are not spare. */
export const survivorAndLost: RoleBinder = (views, prepared) =>
  survivorAndReplacements(notBound(views, prepared)).map(asLost);

/** Like `survivorAndLost` on a healthy cluster: the leader is `survivor`. */
export const leaderAndLost: RoleBinder = (views, prepared) =>
  leaderAndReplacements(notBound(views, prepared)).map(asLost);

function notBound(views: readonly MemberView[], prepared: readonly RoleBinding[] = []): readonly MemberView[] {
  return views.filter(({ node }) => !prepared.some((binding) => binding.node === node));
}

function asLost({ role, ...rest }: RoleBinding): RoleBinding {
  return { role: role.replace("replacement", "lost"), ...rest };
}

/**
 * `failed` is the only unreachable member or, if all respond, the only one with a different data hash. `healthy` is the first
 * other member. Ambiguous roles stay unbound.
 */
export const failedAndHealthy: RoleBinder = (views) => {
  const silent = views.filter((view) => !reportsMemberId(view));
  const [failed, because] =
    silent.length === 0
      ? differing(views)
      : silent.length === 1
        ? [
            silent[0],
            `only ${silent[0]?.node} does not answer (${silent[0]?.reason ?? "it does not say which member it is"})`,
          ]
        : [undefined, `more than one does not answer: ${silent.map(({ node }) => node).join(", ")}`];
  return bindings(failed, views, because ?? "");
};

/** For the `recovery-only` control: treats the healthy leader as `failed`. */
export const leaderTakenForFailed: RoleBinder = (views) => {
  const leader = views.find((view) => reportsMemberId(view) && view.memberId === view.leaderId);
  return bindings(leader, views, leader === undefined ? "no member leads" : `${leader.node} leads`);
};

function bindings(
  failed: MemberView | undefined,
  views: readonly MemberView[],
  because: string,
): ReturnType<RoleBinder> {
  const [healthy] = views
    .filter((view) => view !== failed && reportsMemberId(view))
    .toSorted((a, b) => (a.node < b.node ? -1 : 1));
  return [
    { role: "failed", node: failed?.node ?? null, because },
    {
      role: "healthy",
      node: failed === undefined ? null : (healthy?.node ?? null),
      because: failed === undefined ? because : healthy === undefined ? "no other answers" : `${healthy.node} answers`,
    },
  ];
}

/** The member whose hash differs from all others. Undecidable with two members. */
function differing(views: readonly MemberView[]): readonly [MemberView | undefined, string] {
  const hashes = views.map((view) => hashOf(view));
  if (hashes.includes(null)) return [undefined, "all members answer, and not each tells a hash of its data"];
  const odd = views.filter((_, index) => hashes.filter((hash) => hash === hashes[index]).length === 1);
  const [one] = odd;
  return one !== undefined && odd.length === 1 && new Set(hashes).size === 2
    ? [
        one,
        `all answer, and ${one.node} alone holds other data (the hash at revision ${one.stateHash?.revision ?? "?"})`,
      ]
    : [undefined, "all members answer, and their hashes single out none"];
}

function hashOf({ stateHash }: MemberView): string | null {
  return stateHash === null ? null : `${stateHash.revision}/${stateHash.compactRevision}/${stateHash.hash}`;
}
