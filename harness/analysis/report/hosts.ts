/** Shows the user's host names beside the names of the test machines. */
import { hostLabelsOf, type Ledger } from "../../ledger/index.ts";

/** `etcd-a (n1)` if the plan or the drill maps that host to the machine, and otherwise `n1`. */
export function hostLabel(ledger: Ledger, node: string): string {
  return hostLabelsOf(ledger).get(node) ?? node;
}
