import type { MemberView } from "../../ledger/index.ts";
import type { RoleBinder } from "../cluster.ts";

/**
 * `failed` is the only unreachable member or, if all respond, the only one with a different data hash. `healthy` is the first
 * other member. Ambiguous roles stay unbound.
 */
export const failedAndHealthy: RoleBinder = (views) => {
  const silent = views.filter((view) => !answersForItself(view));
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
  const leader = views.find((view) => answersForItself(view) && view.memberId === view.leaderId);
  return bindings(leader, views, leader === undefined ? "no member leads" : `${leader.node} leads`);
};

function bindings(
  failed: MemberView | undefined,
  views: readonly MemberView[],
  because: string,
): ReturnType<RoleBinder> {
  const [healthy] = views
    .filter((view) => view !== failed && answersForItself(view))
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

function answersForItself(view: MemberView): boolean {
  return view.answered && view.memberId !== null;
}
