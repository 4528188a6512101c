/** Maps the runbook's names for machines ("roles", such as `survivor`, `first` or `starts-1`) to the drill's nodes. */
import { leaderAndReplacements, survivorAndReplacements, type RoleBinder } from "drillbook";

/** The runbook's names for the three members, sorted by node name like the ordinals of a StatefulSet's pods. */
const ORDINALS = ["first", "second", "third"] as const;
type Ordinal = (typeof ORDINALS)[number];

/** The order in which the three members are started. */
export type StartOrder = readonly [Ordinal, Ordinal, Ordinal];

/** Names nodes for the runbook: `survivor` (the one that answers), `first` to `third`, and `starts-N` by `order`. */
export function rolesAfterQuorumLoss(order: StartOrder): RoleBinder {
  return withOrdinalRoles(survivorAndReplacements, order);
}

/** Like `rolesAfterQuorumLoss`, but for a healthy cluster, where the runbook's `survivor` is the leader. */
export function healthyClusterRoles(order: StartOrder): RoleBinder {
  return withOrdinalRoles(leaderAndReplacements, order);
}

function withOrdinalRoles(bindSurvivor: RoleBinder, order: StartOrder): RoleBinder {
  return (statuses) => {
    const nodes = statuses.map(({ node }) => node).sort();
    const assignRoleByOrdinal = (
      role: string,
      ordinal: Ordinal,
    ): { role: string; node: string | null; reason: string } => ({
      role,
      node: nodes[ORDINALS.indexOf(ordinal)] ?? null,
      reason: `the ${ordinal} by name`,
    });

    return [
      ...bindSurvivor(statuses).filter(({ role }) => role === "survivor"),
      ...ORDINALS.map((ordinal) => assignRoleByOrdinal(ordinal, ordinal)),
      ...order.map((ordinal, index) => assignRoleByOrdinal(`starts-${index + 1}`, ordinal)),
    ];
  };
}
