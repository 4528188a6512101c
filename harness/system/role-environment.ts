/** Roles for any system: their environment variables, and binding by node name. */
import type { ClusterNode, RoleBinder, RoleBinding } from "./cluster.ts";

/** A role's variable; the group is its prefix. */
export const ROLE_VARIABLE: RegExp = /^([A-Z][A-Z\d_]*?)_(?:NAME|ADDRESS|CLIENT_URL|PEER_URL)$/;

/** `replacement-1` is `REPLACEMENT_1`. */
export function variablePrefix(role: string): string {
  return role.toUpperCase().replaceAll("-", "_");
}

/** `survivor` at n2: SURVIVOR_NAME=n2, SURVIVOR_ADDRESS, SURVIVOR_CLIENT_URL, SURVIVOR_PEER_URL. An unbound role has no variables: a runbook that uses them fails visibly. */
export function roleEnvironment(
  bindings: readonly RoleBinding[],
  nodes: readonly Pick<ClusterNode, "name" | "clientUrl" | "peerUrl">[],
): Readonly<Record<string, string>> {
  const variables: Record<string, string> = {};
  for (const { node: name, role } of bindings) {
    const node = nodes.find((one) => one.name === name);
    if (node === undefined) continue;
    const prefix = variablePrefix(role);
    variables[`${prefix}_NAME`] = node.name;
    variables[`${prefix}_ADDRESS`] = URL.parse(node.clientUrl)?.hostname ?? node.name;
    variables[`${prefix}_CLIENT_URL`] = node.clientUrl;
    variables[`${prefix}_PEER_URL`] = node.peerUrl;
  }
  return variables;
}

/** `node-1`, `node-2`, ...: the nodes in the order of their names, whether their members answer or not. */
export const nodesByName: RoleBinder = (views) =>
  views
    .map(({ node }) => node)
    .sort()
    .map((node, index) => ({ role: `node-${index + 1}`, node, because: `it is number ${index + 1} by name` }));
