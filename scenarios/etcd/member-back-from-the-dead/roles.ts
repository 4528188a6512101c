/** These runbooks replace no member in place, so they call the machines that are off `lost`. */
import { leaderAndReplacements, survivorAndReplacements, type RoleBinder } from "drillbook";

/** Assigns `survivor` to the only responding member, and `lost-1`, `lost-2`, ... to the other members. */
export const survivorAndLost: RoleBinder = renameReplacementsToLost(survivorAndReplacements);

/** Assigns roles on a healthy cluster: the leader is `survivor`, and the other members are `lost-1`, `lost-2`... */
export const leaderAndLost: RoleBinder = renameReplacementsToLost(leaderAndReplacements);

function renameReplacementsToLost(bind: RoleBinder): RoleBinder {
  return (statuses, earlierBindings = []) => {
    const unassigned = statuses.filter(({ node }) => !earlierBindings.some((binding) => binding.node === node));
    return bind(unassigned).map((binding) => ({ ...binding, role: binding.role.replace("replacement", "lost") }));
  };
}
