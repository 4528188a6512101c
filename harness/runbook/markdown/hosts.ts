/** Finds the hosts that a runbook's commands name: as members of etcd, or as targets of ssh, scp and rsync. */
import { memoize, unique } from "../../core/index.ts";
import { argumentsOf, sshOperands } from "../commands/calls.ts";
import { membersIn } from "../commands/mentions.ts";
import type { Block } from "./blocks.ts";

/** etcd's default names for a member, and the machine itself. */
const NO_OTHER_HOSTS = new Set(["etcd", "default", "localhost"]);

/** Lists the host names in the commands of a runbook. */
export const hostsOf = memoize((page: readonly Block[]): readonly string[] => {
  const commands = page.flatMap((block) => block.commands.map((command) => command.text));
  const words = commands.flatMap((command) => [
    ...membersIn(command),
    ...sshTargetsOf(command),
    ...copyTargetsOf(command),
  ]);
  return unique(words).filter((word) => /^[a-z][\w.-]+$/.test(word) && !NO_OTHER_HOSTS.has(word));
});

/** Whether the phrase looks like a host name or IP address, and so may also appear in commands. */
export function looksLikeHost(phrase: string): boolean {
  return /^[\w.-]+$/.test(phrase) && /[\d.-]/.test(phrase);
}

export function isAddress(host: string): boolean {
  return /^[\d.]+$/.test(host);
}

/** The hosts on which the command logs in, without the user. */
export function sshTargetsOf(command: string): readonly string[] {
  return argumentsOf(["ssh"], command).flatMap((args) => sshOperands(args)[0]?.split("@").at(-1) ?? []);
}

function copyTargetsOf(command: string): readonly string[] {
  const words = argumentsOf(["scp", "rsync"], command).flat();
  return words.flatMap((word) => /^(?:[\w-]+@)?([\w.-]+):/.exec(word)?.[1] ?? []);
}
