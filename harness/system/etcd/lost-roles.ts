import type { MemberView } from "../../ledger/index.ts";
import type { RoleBinder, RoleBinding } from "../cluster.ts";
import { backedUpAndNew, leaderAndReplacements, survivorAndReplacements } from "./roles.ts";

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
