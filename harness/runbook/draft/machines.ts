/** Guesses from English prose where a block runs, and which of the drill's machines that is. */
import { sentencesOf } from "../passages.ts";
import { looksLikeHost, type RunEnv } from "../values.ts";

const NOUN = String.raw`(?:nodes?|masters?|workers?|control.planes?|servers?|hosts?|machines?|members?|vms?|workstation|laptop|bastion|survivor|leader|followers?|others|replacements?)`;
const HOST = String.raw`(?!v\d|k[38]s\b[^-])(?:[a-z][a-z_.-]*\d(?:[\w.-]*\w)?|\d+(?:\.\d+){3})\b`;
const AND = "(?:,? and(?: then)?(?: on)? |, | ?[&/+] ?)";
const HOSTS = `${HOST}(?:${AND}${HOST})*`;
const PLACE = new RegExp(
  String.raw`(?<!(?:depend(?:s|ing)?|based|not|never) )\b(?:on|for(?= each| every| all)|from(?= (?:an?y?|the|your) )|(?:log ?(?:in|on)?|ssh|connect)(?: back)? (?:in|on)?to) ` +
    String.raw`(?:(?:${NOUN} )?(${HOSTS})|((?:(?!${HOST}|to |and )[\w-]+ ){0,5}?${NOUN}(?: ${NOUN})?\b(?:,? except [^,:.]*)?))|^\W*(${HOSTS})\W*$`,
  "i",
);

/** Finds the words for a machine in the texts, each from its last sentence. Several hosts are separated by commas. */
export function findMachine(texts: readonly string[]): string | undefined {
  for (const sentence of texts.flatMap((text) => sentencesOf(text).toReversed())) {
    const [, hosts, phrase, label] = /^(?:do not|don't|never)\b/i.test(sentence) ? [] : (PLACE.exec(sentence) ?? []);
    const words = (hosts ?? label)?.split(new RegExp(AND)).join(", ") ?? phrase?.replaceAll(",", "");
    // `D1` and `P2` are labels of decisions and priorities.
    if (words !== undefined && !/^[A-Z]\d\b/.test(label ?? "")) return words;
  }
  return undefined;
}

/** Guesses the drill's machine for the runbook's words. `known` has the answers so far. */
export function suggestMachine(
  words: string,
  text: string,
  known: Readonly<Record<string, string>>,
  env: RunEnv | null,
): string | undefined {
  const roles = env?.roles.recovery ?? [];
  const role = (...names: readonly (string | undefined)[]): string | undefined =>
    names.find((name) => roles.includes(name ?? ""));
  if (looksLikeHost(words)) return suggestHost(words, text, known, env);
  if (/\b(?:workstation|laptop|bastion|local|admin)\b/i.test(words)) return "workstation";
  if (env?.workers?.length && /^(?:(?:all|each|every|the) )*(?:worker|(?:all|each|every) (?:the )?node)/i.test(words))
    return /worker/i.test(words) ? "each worker" : "each node";
  if (/\b(?:other|remaining|replacements|except)/i.test(words)) return role("replacement-1") && "each replacement";
  if (/^(?:all|each|every|both)\b/i.test(words)) return "each member";
  if (/\b(?:bad|failed|broken|corrupt\w*|affected|unhealthy)\b/i.test(words)) return role("failed");
  if (/\b(?:healthy|good|working|surviv\w+)\b/i.test(words)) return role("healthy", "survivor");
  if (/\bleader\b/i.test(words)) return role("leader", "survivor");
  return /^(?:any|an?|one|the first)\b/i.test(words) || env?.members.length === 1
    ? (role("survivor", "healthy") ?? env?.members[0])
    : undefined;
}

function suggestHost(
  host: string,
  text: string,
  known: Readonly<Record<string, string>>,
  env: RunEnv | null,
): string | undefined {
  if (env === null || env.nodes.includes(host)) return env === null ? undefined : host;
  const escaped = RegExp.escape(host);
  // An address belongs to the name beside it: `a=https://IP`, `a (IP)`, or a table's row.
  const [, name] = /^\d/.test(host)
    ? (new RegExp(String.raw`(${HOST})(?:\W+|=https?://| --peer-urls[= ]https?://)${escaped}\b`, "i").exec(text) ?? [])
    : [];
  if (name !== undefined && !/^\d/.test(name)) return known[name] ?? suggestHost(name, text, known, env);
  const { recovery: roles } = env.roles;
  if (roles.includes("failed"))
    return new RegExp(String.raw`(?:\b(?:bad|failed|broken|corrupt)\b[^.\n]*|member add )${escaped}\b`, "i").test(text)
      ? "failed"
      : "healthy";
  const siblings = [
    ...new Set(text.match(new RegExp(String.raw`(?<![\w.-])${RegExp.escape(host.replace(/\d+$/, ""))}\d+\b`, "g"))),
  ].sort();
  return (roles.includes("survivor") ? roles : env.members)[
    /\D[1-3]$/.test(host) && !siblings[0]?.endsWith("0") && /^\D/.test(host)
      ? Number(host.at(-1)) - 1
      : siblings.indexOf(host)
  ];
}
