/** Roles for the snapshot source, the member ordinals and the start order. */
import { leaderAndReplacements, survivorAndReplacements, type RoleBinder } from "../../harness/cluster/index.ts";

/** The roles of the three members in the order of their names, like the ordinals of a StatefulSet's pods. */
const ORDINALS = ["first", "second", "third"] as const;
type Ordinal = (typeof ORDINALS)[number];

/** The order in which the three members are started. */
export type StartOrder = readonly [Ordinal, Ordinal, Ordinal];

/** Assigns `survivor` to the only responding member, `first` to `third` by name, and `starts-N` by start order. */
export function rolesAfterQuorumLoss(order: StartOrder): RoleBinder {
  return withOrdinalRoles(survivorAndReplacements, order);
}

/** Like `rolesAfterQuorumLoss`, but for a healthy cluster, where the leader gets the role `survivor`. */
export function healthyClusterRoles(order: StartOrder): RoleBinder {
  return withOrdinalRoles(leaderAndReplacements, order);
}

function withOrdinalRoles(bindSurvivor: RoleBinder, order: StartOrder): RoleBinder {
  return (statuses) => {
    const nodes = statuses.map(({ node }) => node).sort();
    const assignRoleByOrdinal = (
      role: string,
      position: Ordinal,
    ): { role: string; node: string | null; reason: string } => ({
      role,
      node: nodes[ORDINALS.indexOf(position)] ?? null,
      reason: `the ${position} by name`,
    });
    return [
      ...bindSurvivor(statuses).filter(({ role }) => role === "survivor"),
      ...ORDINALS.map((position) => assignRoleByOrdinal(position, position)),
      ...order.map((position, index) => assignRoleByOrdinal(`starts-${index + 1}`, position)),
    ];
  };
}
