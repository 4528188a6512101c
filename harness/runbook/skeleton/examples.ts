/** Finds words of commands that are probably left over from the author's own cluster. */
import { unique } from "../../core/index.ts";
import { addressesIn } from "../commands/mentions.ts";
import type { Block } from "../markdown/blocks.ts";
import { hostsOf } from "../markdown/hosts.ts";
import type { RunbookSource } from "../plan/plan-file.ts";
import { wholeWord } from "../plan/plan.ts";
import { pageOf } from "../plan/skipped-text.ts";
import type { RunEnv } from "../run-env.ts";

/** A number such as a revision. It is no port, and no part of an address, a date or a path. */
const LONG_NUMBER = /(?<![\w.:/-])\d{4,}(?![\w.:/-])/g;

/**
 * Lists the addresses that the drill doesn't have, and the long numbers that the page's sample output also shows.
 * @param page all blocks of the runbook.
 */
export function likelyExamplesIn(
  blocks: readonly Block[],
  page: readonly Block[],
  env: RunEnv | null,
): readonly string[] {
  const commands = commandsOf(blocks);
  const addresses = commands.flatMap(addressesIn).filter((address) => !hasHost(address, env));

  const outputWords = new Set(page.flatMap(sampleOutputOf).flatMap((text) => text.split(/\W+/)));
  const numbers = commands.flatMap((command) => command.match(LONG_NUMBER) ?? []);

  return unique([...addresses, ...numbers.filter((number) => outputWords.has(number))]);
}

/** Lists the host names in the commands that the drill doesn't have. */
export function unknownHostsIn(blocks: readonly Block[], source: RunbookSource, env: RunEnv | null): readonly string[] {
  const script = commandsOf(blocks).join("\n");
  return hostsOf(pageOf(source)).filter((name) => !hasHost(name, env) && new RegExp(wholeWord(name)).test(script));
}

function commandsOf(blocks: readonly Block[]): readonly string[] {
  return blocks.flatMap(({ commands }) => commands).map(({ text }) => text);
}

function hasHost(nameOrAddress: string, env: RunEnv | null): boolean {
  const { addresses = {}, inventory, nodes = [], replacedAddresses = {} } = env ?? {};
  const known = [...nodes, ...Object.values(addresses), ...Object.keys(replacedAddresses)];
  return known.includes(nameOrAddress) || inventory?.hosts.has(nameOrAddress) === true;
}

function sampleOutputOf({ commands, kind, output, text }: Block): readonly string[] {
  if (kind !== "code") return [];
  return commands.length === 0 ? [text] : output.map((line) => line.text);
}
