/** Infers from a runbook's prose which machine runs a command. If the prose is ambiguous, the user is asked. */
import { stripMarkup, sentencesOf } from "./passages.ts";

/** A phrase that names a machine, and the drill's machine that the `.drill.yaml` maps it to, or null. */
export interface MachineRef {
  readonly words: string;
  readonly on: string | null;
}

const LOCATION_PREPOSITION = String.raw`\b(?:on|(?:log(?: ?in| ?on)?|ssh|connect|go|switch)(?: back)? (?:in|on)?to)`;
const MACHINE_NOUN =
  "(?:nodes?|masters?|servers?|hosts?|machines?|members?|vms?|workstation|laptop|bastion|survivors?|leader|followers?|others|rest|replacements?)";
const HOSTNAME = String.raw`(?!v\d|s3\b|k[38]s\b)(?:[a-z][\w.-]*\d(?:[\w.-]*\w)?|(?:[a-z]+-)+[a-z]\b|\d+(?:\.\d+){3})`;
const LIST_SEPARATOR = "(?:,? and(?: then)?(?: on)? |, | ?[&/+] ?)";
const EXCLUSION = String.raw`,? \(?(?:except|but|other than|apart from|besides)\b[^,:.)]*`;
const MACHINE_NOUN_PHRASE = String.raw`(?:${HOSTNAME}(?:${LIST_SEPARATOR}${HOSTNAME})*|(?:[\w-]+ ){0,5}?${MACHINE_NOUN}(?: ${MACHINE_NOUN})?(?: (?:\d+|${HOSTNAME})(?:${LIST_SEPARATOR}(?:\d+|${HOSTNAME}))*)?|(?:all|both|each)(?: three| of them)?)\b(?:${EXCLUSION})?`;
/** Matches phrases such as "all nodes" and "each member", which all mean the same machines. */
const ALL_MACHINES = /^(?:all|each|every)(?: (?:of|the|three|3|etcd))* (?:node|member|server|host|machine)s?$/i;
const MACHINE_LOCATION_PHRASE = new RegExp(
  `(?<!(?:depend(?:s|ing)?|based|not|never) )(?:${LOCATION_PREPOSITION}|^from|(?<=\\b(?:run|do|promote|announce|add|check|verify) (?:\\S+ )?)from|\\bfrom(?= any)) (${MACHINE_NOUN_PHRASE})`,
  "gi",
);

/** A sentence opening that is always taken to name a machine: "On ctl:", "Then, on the box that is left, ...". */
const LEADING_ON_MACHINE =
  /^(?:(?:then|now|next|back|first|finally|still),? )*on (?!success|failure|error)([^,:]+)(?=[,:])/i;

/** Matches a remark in parentheses after "On HOST", such as "(once etcd-2 is up)". It does not say where to run. */
const REMARK_AFTER_HOST = new RegExp(
  String.raw`(?<=\bon \W*${HOSTNAME}\W*) \((?![^)]*\b(?:on|also|then|too|same|repeat)\b|and |or )[^)]*\b(?:until|once|after|because|while|when)\b[^)]*\)`,
  "gi",
);

/** Phrases that suggest a switch to another machine. */
export const MENTIONS_MACHINE: RegExp = new RegExp(
  String.raw`(?<!\b(?:to|from) (?:[\w-]+ ){0,3})\b(?:nodes?|masters?|servers?|hosts?|machines?|everywhere|others?|${HOSTNAME})\b`,
  "i",
);

/** Returns a pattern that matches the phrase only as whole words, so that `etcd-1` does not match in `etcd-10`. */
export function wholeWord(phrase: string): string {
  return `${/^\w/.test(phrase) ? String.raw`(?<![\w$-])` : ""}${RegExp.escape(phrase)}${/\w$/.test(phrase) ? String.raw`(?![\w-])` : ""}`;
}

/**
 * Finds the machine that the prose names, or returns null. Searches the texts in order, each from its last sentence.
 * @param machines the `machines` of the runbook's `.drill.yaml`.
 * @param confirmMentions whether a mere mention ("Now wipe etcd-2") needs the user's confirmation.
 */
export function findMachineInProse(
  proseTexts: readonly string[],
  machines: Readonly<Record<string, string>>,
  confirmMentions = true,
): MachineRef | null {
  const bindingRefs = Object.entries(machines)
    .map(([phrase, machine]) => ({ words: stripMarkup(phrase), on: machine }))
    .toSorted((a, b) => b.words.length - a.words.length);
  for (const sentence of proseTexts.flatMap((text) =>
    sentencesOf(text.replace(/^[-=#\s]{2,}/, "").replace(REMARK_AFTER_HOST, "")).toReversed(),
  )) {
    const refAtSentenceStart = bindingRefs.find(({ words }) => {
      const label = words.split(" ").length > 2 ? "" : String.raw`\W*$|^\(${wholeWord(words)}|^${wholeWord(words)}:`;
      return new RegExp(`^${wholeWord(words)}(?!${EXCLUSION}|${LIST_SEPARATOR}${HOSTNAME})${label}`, "i").test(
        sentence,
      );
    });
    if (refAtSentenceStart !== undefined) return refAtSentenceStart;
    const label = new RegExp(`^${HOSTNAME}(?:${LIST_SEPARATOR}${HOSTNAME})*(?=:)`).exec(sentence)?.[0];
    if (label !== undefined) return machineOfPhrase(label, sentence, bindingRefs);
    if (/^(?:do not|don't|never)\b/i.test(sentence)) continue;
    const locationPhraseRefs = [...sentence.matchAll(MACHINE_LOCATION_PHRASE)].map(({ 1: phrase = "" }) =>
      machineOfPhrase(phrase, sentence, bindingRefs),
    );
    const refsPrecededBy = (prefix: string): readonly MachineRef[] =>
      bindingRefs.filter(({ words }) => new RegExp(prefix + wholeWord(words), "i").test(sentence));
    const openingPhrase = LEADING_ON_MACHINE.exec(sentence)?.[1];
    const [
      firstRef = refsPrecededBy(`${LOCATION_PREPOSITION} (?:the )?`)[0] ??
        (openingPhrase === undefined ? undefined : { words: openingPhrase, on: null }),
    ] = locationPhraseRefs;
    const unmappedRef = [firstRef, ...locationPhraseRefs].find((ref) => ref?.on === null);
    if (unmappedRef !== undefined) return unmappedRef;
    const otherMentions = refsPrecededBy(String.raw`(?<!\b(?:to|from|of) (?:the )?(?:\S+${LIST_SEPARATOR})*)`).filter(
      ({ on, words }) =>
        firstRef?.on?.includes(on ?? "") !== true &&
        firstRef?.words.includes(words) !== true &&
        (openingPhrase ?? words).includes(words),
    );
    if ((confirmMentions && otherMentions.length > 0) || locationPhraseRefs.some(({ on }) => on !== firstRef?.on))
      return { words: sentence.replace(/[:.]$/, ""), on: null };
    if (firstRef !== undefined) return firstRef;
  }
  return null;
}

function machineOfPhrase(phrase: string, sentence: string, bindingRefs: readonly MachineRef[]): MachineRef {
  const barePhrase = (text: string): string => text.toLowerCase().replace(/^(?:on )?(?:the |your |both )?/, "");
  const matchingRef = bindingRefs.find(
    ({ words }) =>
      new RegExp(wholeWord(words), "i").test(sentence) && new RegExp(wholeWord(barePhrase(phrase)), "i").test(words),
  );
  if (matchingRef !== undefined) return matchingRef;
  const names = new RegExp(EXCLUSION).test(phrase)
    ? [phrase]
    : phrase.replace(new RegExp(`^.*?${MACHINE_NOUN} (?=${HOSTNAME})`, "i"), "").split(new RegExp(LIST_SEPARATOR));
  const mappedMachines = names.map(
    (item) => bindingRefs.find(({ words }) => barePhrase(words) === barePhrase(item))?.on,
  );
  if (mappedMachines.includes(undefined) && ALL_MACHINES.test(phrase))
    return { words: phrase, on: bindingRefs.find(({ words }) => ALL_MACHINES.test(words))?.on ?? null };
  const unknownName = names[mappedMachines.indexOf(undefined)];
  if (unknownName !== undefined && names.every(looksLikeHost)) return { words: unknownName, on: null };
  return { words: phrase, on: mappedMachines.includes(undefined) ? null : mappedMachines.join(", ") };
}

/** Suggests the drill's machine for a phrase with an obvious meaning, such as "all nodes" or "the bastion". */
export function suggestMachine(phrase: string): string | undefined {
  if (ALL_MACHINES.test(phrase)) return "each member";
  if (/^the surviv(?:or|ing \w+)$/i.test(phrase)) return "survivor";
  return /^(?:the|your) (?:workstation|laptop|bastion)$/i.test(phrase) ? "workstation" : undefined;
}

/** Whether the phrase looks like a host name or IP address, and so may also appear in commands. */
export function looksLikeHost(phrase: string): boolean {
  return /^[\w.-]+$/.test(phrase) && /[\d.-]/.test(phrase);
}

/** Maps IP addresses to host names, using the runbook's table rows and list items that have exactly one of each. */
export function parseHostTable(text: string): ReadonlyMap<string, string> {
  const addressNamePairs = (text.match(/^\s*(?:\||[-*] ).*/gm) ?? []).flatMap((row) => {
    const cells = row
      .replace(/^\s*-/, "")
      .split(/[|`*():,]/)
      .map((cell) => cell.trim());
    const hosts = cells.filter((cell) => new RegExp(`^${HOSTNAME}$`).test(cell)).sort();
    const [address = "", name = ""] = hosts;
    return hosts.length === 2 && /^\d/.test(address) && /^\D/.test(name) ? [[address, name] as const] : [];
  });
  return new Map(addressNamePairs);
}
