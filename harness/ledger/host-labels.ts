/** Finds the machines that stand for the user's hosts. */
import { entriesOf, type Ledger } from "./reader.ts";

/** By node, a label such as `etcd-a (n1)`. */
export type HostLabels = ReadonlyMap<string, string>;

/** Labels each machine that has another name in the runbook. Of several names, it takes the first. */
export function hostLabelsOf(ledger: Ledger): HostLabels {
  const { hosts = [] } = ledger.header.runbook ?? {};
  const labels = new Map<string, string>();
  if (hosts.length === 0) return labels;

  const nodeByRole = new Map(entriesOf(ledger, "role").map(({ node, role }) => [role, node]));
  for (const { machine, name } of hosts) {
    const node = nodeByRole.get(machine) ?? machine;
    if (name !== node && !labels.has(node)) labels.set(node, `${name} (${node})`);
  }
  return labels;
}
