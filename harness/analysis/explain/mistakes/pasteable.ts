/** Replaces values that only this run had, such as IP addresses, so that a suggested fix also works in the next run. */
import { entriesOf } from "../../../ledger/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import type { MemberFacts } from "../facts/members.ts";

/** Each run takes its machines' addresses from 198.18.0.0/15, unless the user specifies others. */
export const ADDRESS_OF_RUN: RegExp = /\b198\.1[89]\.\d+\.\d+/;

/**
 * Replaces an IP address that only this run had with the machine's name. etcd resolves names before it compares URLs.
 */
export function pasteableUrl({ ledger }: FailedRun, url: string): string {
  const [address] = ADDRESS_OF_RUN.exec(url) ?? [];
  const machine = entriesOf(ledger, "node").find((entry) => entry.address === address);
  return machine === undefined ? url : url.replace(machine.address, machine.node);
}

/** For a command that runs on the machine with this address. */
export function pasteableAddress(address: string): string {
  return ADDRESS_OF_RUN.test(address) ? "$(hostname -i)" : address;
}

/** The member's name in etcd, which may differ from its machine's. */
export function nameOf({ before, node, start }: MemberFacts): string {
  return (start ?? before)?.settings["name"] ?? node;
}

/** A shell expression for the id of the listed member with this name. */
export function idOf(name: string): string {
  return `$(etcdctl member list | grep ', ${name},' | cut -d, -f1)`;
}
