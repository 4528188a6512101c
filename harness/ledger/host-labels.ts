/** Finds the machines that stand for the user's hosts. */
import type { EntryOf } from "./entries.ts";
import type { MappedHost } from "./header.ts";

/** By node, a label such as `etcd-a (n1)`. */
export type HostLabels = ReadonlyMap<string, string>;

/** Labels each machine that has another name in the runbook. Of several names, it takes the first. */
export function hostLabelsOf(hosts: readonly MappedHost[], roles: readonly EntryOf<"role">[]): HostLabels {
  const nodeByRole = new Map(roles.map(({ node, role }) => [role, node]));
  const labels = new Map<string, string>();

  for (const { machine, name } of hosts) {
    const node = nodeByRole.get(machine) ?? machine;
    if (name !== node && !labels.has(node)) labels.set(node, `${name} (${node})`);
  }
  return labels;
}
