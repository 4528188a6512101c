/** Roles for the snapshot source, the member ordinals and the start order. */
import { leaderAndReplacements, survivorAndReplacements, type RoleBinder } from "../../harness/cluster/index.ts";

/** Members sorted by name, like StatefulSet ordinals. */
const ORDINALS = ["first", "second", "third"] as const;
type Ordinal = (typeof ORDINALS)[number];

/** The order in which the three members are started. */
export type StartOrder = readonly [Ordinal, Ordinal, Ordinal];

/** Assigns `survivor` to the only responding member, `first` to `third` by name, and `starts-N` by start order. */
export function restoreRoles(order: StartOrder): RoleBinder {
  return withOrdinals(survivorAndReplacements, order);
}

/** Like `restoreRoles`, for a healthy cluster: the leader is `survivor`. */
export function healthyClusterRoles(order: StartOrder): RoleBinder {
  return withOrdinals(leaderAndReplacements, order);
}

function withOrdinals(bindSurvivor: RoleBinder, order: StartOrder): RoleBinder {
  return (statuses) => {
    const nodes = statuses.map(({ node }) => node).sort();
    const ordinal = (role: string, position: Ordinal): { role: string; node: string | null; reason: string } => ({
      role,
      node: nodes[ORDINALS.indexOf(position)] ?? null,
      reason: `the ${position} by name`,
    });
    return [
      ...bindSurvivor(statuses).filter(({ role }) => role === "survivor"),
      ...ORDINALS.map((position) => ordinal(position, position)),
      ...order.map((position, index) => ordinal(`starts-${index + 1}`, position)),
    ];
  };
}
