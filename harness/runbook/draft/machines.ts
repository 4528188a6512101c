/** Guesses from English prose where a block runs, and which of the drill's machines that is. */
import type { Command } from "../commands/split.ts";
import { sentencesOf } from "../markdown/passages.ts";
import { looksLikeHost, type RunEnv } from "../plan/values.ts";

const NOUN = String.raw`(?:nodes?|masters?|workers?|control.planes?|servers?|hosts?|machines?|members?|vms?|workstation|laptop|bastion|survivor|leader|followers?|others|replacements?)`;
const HOST = String.raw`(?!v\d|k[38]s\b[^-])(?:[a-z][a-z_.-]*\d(?:[\w.-]*\w)?|\d+(?:\.\d+){3})\b`;
const AND = "(?:,? and(?: then)?(?: on)? |, | ?[&/+] ?)";
const HOSTS = `${HOST}(?:${AND}${HOST})*`;
/** A small grammar. Its groups are hosts ("on a1 and a2"), a phrase ("on each node") and a label ("a1:"). */
const PLACE = new RegExp(
  String.raw`(?<!(?:depend(?:s|ing)?|based|not|never) )\b(?:on|for(?= each| every| all)|from(?= (?:an?y?|the|your) )|(?:log ?(?:in|on)?|ssh|connect)(?: back)? (?:in|on)?to) ` +
    String.raw`(?:(?:${NOUN} )?(${HOSTS})|((?:(?!${HOST}|to |and )[\w-]+ ){0,5}?${NOUN}(?: ${NOUN})?\b(?:,? except [^,:.]*)?))|^\W*(${HOSTS})\W*$`,
  "i",
);
/** A label or a heading that is only a kind of node, such as "Worker node:". */
const ROLE_LABEL = /^((?:worker|master|control.plane)(?: node)?s?):?$/i;

/** Finds the words for a machine in the texts, each from its last sentence. Several hosts are separated by commas. */
export function findMachine(texts: readonly string[]): string | undefined {
  for (const sentence of texts.flatMap((text) => sentencesOf(text).toReversed())) {
    if (/^(?:do not|don't|never)\b/i.test(sentence)) continue;

    const [, role] = ROLE_LABEL.exec(sentence) ?? [];
    if (role !== undefined) return role;

    const [, hosts, phrase, label] = PLACE.exec(sentence) ?? [];
    const words = (hosts ?? label)?.split(new RegExp(AND)).join(", ") ?? phrase?.replaceAll(",", "");
    // `D1` and `P2` are labels of decisions and priorities.
    if (words !== undefined && !/^[A-Z]\d\b/.test(label ?? "")) return words;
  }
  return undefined;
}

/** The machine in a command's prompt or comments. A comment on `ssh HOST COMMAND` names that host, so it does not count. */
export function machineOfCommand({ comment, host, text }: Command): string | undefined {
  if (host !== null) return host;
  if (/^ssh \S+ ./.test(text)) return undefined;

  const trailingComment = /\s# (.*)$/.exec(text)?.[1] ?? "";
  return findMachine([comment, trailingComment]);
}

/** Guesses the drill's machine for the runbook's words. `known` has the answers so far. */
export function suggestMachine(
  words: string,
  text: string,
  known: Readonly<Record<string, string>>,
  env: RunEnv | null,
): string | undefined {
  if (looksLikeHost(words)) return env === null ? undefined : suggestHost(words, text, known, env);
  if (/\b(?:workstation|laptop|bastion|local|admin)\b/i.test(words)) return "workstation";

  const hasWorkers = (env?.workers ?? []).length > 0;
  const namesWorkers = /^(?:(?:all|each|every|the) )*worker/i.test(words);
  const namesAllNodes = /^(?:the )?(?:all|each|every) (?:the )?node/i.test(words);
  if (hasWorkers && (namesWorkers || namesAllNodes)) return /worker/i.test(words) ? "each worker" : "each node";

  return suggestMember(words, env?.roles.recovery ?? [], env?.members ?? []);
}

function suggestMember(words: string, roles: readonly string[], members: readonly string[]): string | undefined {
  const role = (...names: readonly string[]): string | undefined => names.find((name) => roles.includes(name));

  if (/\b(?:other|remaining|replacements|except)/i.test(words)) return role("replacement-1") && "each replacement";
  if (/^(?:all|each|every|both)\b/i.test(words)) return "each member";
  if (/\b(?:bad|failed|broken|corrupt\w*|affected|unhealthy)\b/i.test(words)) return role("failed");
  if (/\b(?:healthy|good|working|surviv\w+)\b/i.test(words)) return role("healthy", "survivor");
  if (/\bleader\b/i.test(words)) return role("leader", "survivor");

  const isAnyMember = /^(?:any|an?|one|the first)\b/i.test(words) || members.length === 1;
  return isAnyMember ? (role("survivor", "healthy") ?? members[0]) : undefined;
}

function suggestHost(
  host: string,
  text: string,
  known: Readonly<Record<string, string>>,
  env: RunEnv,
): string | undefined {
  if (env.nodes.includes(host)) return host;
  // The plan's answer also replaces the host in commands, which would hide that a name or an address is stale.
  if (env.offer?.origin === "site") return env.offer.hosts.get(host);

  const name = isAddress(host) ? nameBeside(host, text) : undefined;
  if (name !== undefined && !isAddress(name)) return known[name] ?? suggestHost(name, text, known, env);

  const roles = env.roles.recovery;
  if (roles.includes("failed")) return isCalledFailed(host, text) ? "failed" : "healthy";

  const machines = roles.includes("survivor") ? roles : env.members;
  return machines[indexAmongSiblings(host, text)];
}

function isAddress(host: string): boolean {
  return /^\d/.test(host);
}

/** An address belongs to the name beside it: `a=https://IP`, `a (IP)`, or a table's row. */
function nameBeside(address: string, text: string): string | undefined {
  const pattern = String.raw`(${HOST})(?:\W+|=https?://| --peer-urls[= ]https?://)${RegExp.escape(address)}\b`;
  return new RegExp(pattern, "i").exec(text)?.[1];
}

function isCalledFailed(host: string, text: string): boolean {
  const pattern = String.raw`(?:\b(?:bad|failed|broken|corrupt)\b[^.\n]*|member add )${RegExp.escape(host)}\b`;
  return new RegExp(pattern, "i").test(text);
}

/** The host's place among those of the text that differ only in their number. */
function indexAmongSiblings(host: string, text: string): number {
  const stem = RegExp.escape(host.replace(/\d+$/, ""));
  const mentions = text.match(new RegExp(String.raw`(?<![\w.-])${stem}\d+\b`, "g"));
  const siblings = [...new Set(mentions)].sort();

  const countsFromOne = !isAddress(host) && /\D[1-3]$/.test(host) && siblings[0]?.endsWith("0") !== true;
  return countsFromOne ? Number(host.at(-1)) - 1 : siblings.indexOf(host);
}
