/** Finds the hosts that a runbook introduces: in a table of addresses, as members of etcd, or as targets of ssh. */
import { memoize, unique } from "../../core/index.ts";
import { argumentsOf, sshOperands } from "../commands/calls.ts";
import { addressesIn, membersIn } from "../commands/mentions.ts";
import { blocksOf } from "./markdown.ts";
import { BULLET, stripMarkup } from "./blocks.ts";

/** A pattern for the English words for a machine. They describe a host, and are not its name. */
export const MACHINE_NOUN: string = `(?:${[
  "nodes?|servers?|hosts?|machines?|members?|vms?",
  "masters?|workers?|control.planes?",
  "workstation|laptop|bastion",
  "survivor|leader|followers?|others|replacements?",
].join("|")})`;

const NOT_A_NAME = new RegExp(`^(?:${MACHINE_NOUN}|etcd|default|localhost)$`);

interface RunbookHosts {
  readonly names: readonly string[];
  /** For each address that stands beside a host's name, that name. */
  readonly nameByAddress: ReadonlyMap<string, string>;
}

export const hostsOf = memoize(({ file, text }: { readonly file: string; readonly text: string }): RunbookHosts => {
  const nameByAddress = new Map<string, string>();
  for (const line of text.split("\n").map(stripMarkup)) {
    for (const address of addressesIn(line)) {
      const name = nameByAddress.get(address) ?? nameBeside(address, line);
      if (name !== undefined) nameByAddress.set(address, name);
    }
  }

  const commands = blocksOf(text, file).flatMap((block) => block.commands.map((command) => command.text));
  const inCommands = [
    ...commands.flatMap(membersIn),
    ...commands.flatMap(sshTargetsOf),
    ...commands.flatMap(copyTargetsOf),
  ];
  return { names: unique([...nameByAddress.values(), ...inCommands.filter(isName)]), nameByAddress };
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

function isName(word: string): boolean {
  return /^[a-z][\w.-]+$/.test(word) && !NOT_A_NAME.test(word);
}

function nameBeside(address: string, line: string): string | undefined {
  if (line.startsWith("|")) {
    const names = line.split(/ ?\| ?/).filter(isName);
    return names.find(looksLikeHost) ?? names[0];
  }

  const name = String.raw`(?<![\w.-])([\w.-]+)`;
  const wholeAddress = String.raw`${RegExp.escape(address)}\b`;
  const find = (pattern: string): string | undefined => new RegExp(pattern).exec(line.replace(BULLET, ""))?.[1];

  const member = find(`${name}(?:=| --peer-urls[= ])https?://${wholeAddress}:2380`);
  const listed = BULLET.test(line) ? find(String.raw`^${name}\W+${wholeAddress}`) : undefined;
  const inProse = find(String.raw`${name}(?: \(|: | = )${wholeAddress}`) ?? "";
  return [member, listed, looksLikeHost(inProse) ? inProse : undefined].find((word = "") => isName(word));
}
