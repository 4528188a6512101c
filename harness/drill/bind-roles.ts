import { DrillError } from "../core/index.ts";
import type { MemberView } from "../ledger/index.ts";
import type { RoleBinder, RoleBinding } from "../system/index.ts";

/**
 * Binds the roles that the preparation has not bound. Roles must follow from member state alone (law 8), so this binds twice
 * more: with renamed nodes, and in reverse order.
 * @throws DrillError `harness` if the results differ.
 */
export function bindRoles(
  bind: RoleBinder,
  views: readonly MemberView[],
  prepared: readonly RoleBinding[] = [],
): readonly RoleBinding[] {
  const bindings = bind(views, prepared);
  const pseudonyms = new Map(
    views
      .map(({ node }) => node)
      .sort()
      .map((node, index) => [node, pseudonym(index)]),
  );
  const underPseudonym = (one: RoleBinding): RoleBinding => ({
    ...one,
    node: one.node === null ? null : (pseudonyms.get(one.node) ?? one.node),
  });
  const renamed = bind(
    views.map((view) => ({ ...view, node: pseudonyms.get(view.node) ?? view.node })),
    prepared.map(underPseudonym),
  );
  const expected = bindings.map(underPseudonym);
  const reversed = bind(views.toReversed(), prepared);
  for (const [how, found, wanted] of [
    ["other names", renamed, expected],
    ["another order", reversed, bindings],
  ] as const) {
    if (sameRoles(found, wanted)) continue;
    throw new DrillError(
      "harness",
      "diagnosis",
      `the scenario's binder of roles knows more than what the members say: with ${how} of the nodes it finds ${words(found)}, and not ${words(wanted)}. Roles must follow from the views alone.`,
    );
  }
  return bindings;
}

/** Keeps the sort order and matches no real node. */
function pseudonym(index: number): string {
  return `node-under-another-name-${String(index).padStart(6, "0")}`;
}

function sameRoles(found: readonly RoleBinding[], wanted: readonly RoleBinding[]): boolean {
  return words(found) === words(wanted);
}

function words(bindings: readonly RoleBinding[]): string {
  return bindings.map(({ role, node }) => `${role}=${node ?? "nobody"}`).join(", ");
}
