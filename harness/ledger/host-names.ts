/** Finds the user's names for the drill's machines. Every sentence that mentions a machine gets its name here. */
import { listOf, memoize } from "../core/index.ts";
import type { EntryOf } from "./entries.ts";
import type { MappedHost } from "./header.ts";
import { entriesOf, type Ledger } from "./reader.ts";

/** The user's host name, such as `etcd-a`, by the node that stands for it, such as `n1`. */
export type HostNames = ReadonlyMap<string, string>;

/** Names each machine that has another name in the runbook. Of several names, it takes the first. */
export function mapHostNames(hosts: readonly MappedHost[], roles: readonly EntryOf<"role">[]): HostNames {
  const nodeByRole = new Map(roles.map(({ node, role }) => [role, node]));
  const names = new Map<string, string>();

  for (const { machine, name } of hosts) {
    const node = nodeByRole.get(machine) ?? machine;
    if (name !== node && !names.has(node)) names.set(node, name);
  }
  return names;
}

/** The host names of a recorded run. */
export const hostNamesOf = memoize((ledger: Ledger): HostNames =>
  mapHostNames(ledger.header.runbook?.hosts ?? [], entriesOf(ledger, "role")),
);

/** `etcd-a` if the plan or the drill maps that host to the node, and otherwise the node's own name. */
export function hostName(ledger: Ledger, node: string): string {
  return hostNamesOf(ledger).get(node) ?? node;
}

/** What a fault affects, one line each. */
export function describeBlastRadius({ blastRadius }: EntryOf<"fault">, nameOf: (node: string) => string): string[] {
  return blastRadius.map((item) => (typeof item === "string" ? item : `${nameOf(item.node)}: ${item.effect}`));
}

/** The hosts of these nodes, as a sentence lists them: "etcd-a, etcd-b and etcd-c". */
export function listHosts(ledger: Ledger, nodes: Iterable<string | { readonly node: string }>): string {
  const nodeNames = Array.from(nodes, (item) => (typeof item === "string" ? item : item.node));
  return listOf(nodeNames.map((node) => hostName(ledger, node)));
}
