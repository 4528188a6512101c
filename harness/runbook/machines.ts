/** Finds the machine that a runbook's words name. When in doubt it asks: a wrong guess is `rm -rf` on the survivor. */
import { plain, sentencesOf } from "./passages.ts";

/** The runbook's words for a machine, and what the binding makes of them; null: it does not say. */
export interface Named {
  readonly words: string;
  readonly on: string | null;
}

const AT = String.raw`\b(?:on|(?:log(?: ?in| ?on)?|ssh|connect|go|switch)(?: back)? (?:in|on)?to)`;
const NOUN =
  "(?:nodes?|masters?|servers?|hosts?|machines?|members?|vms?|workstation|laptop|bastion|survivors?|leader|followers?|others|rest|replacements?)";
const HOST = String.raw`(?!v\d|s3\b|k[38]s\b)(?:[a-z][\w.-]*\d(?:[\w.-]*\w)?|\d+(?:\.\d+){3})`;
const AND = "(?:,? and(?: then)?(?: on)? |, )";
const EXCEPT = String.raw`,? \(?(?:except|but|other than|apart from|besides)\b[^,:.)]*`;
const PHRASE = String.raw`(?:${HOST}(?:${AND}${HOST})*|(?:[\w-]+ ){0,5}?${NOUN}(?: ${NOUN})?(?: (?:\d+|${HOST})(?:${AND}(?:\d+|${HOST}))*)?|(?:all|both|each)(?: three| of them)?)\b(?:${EXCEPT})?`;
const SOME_MACHINE = new RegExp(`(?<!(?:depend(?:s|ing)?|based|not|never) )(?:${AT}|^from) (${PHRASE})`, "gi");

/** Matches the words, but not as a part of a longer name: `etcd-1` is not in `etcd-10`. */
export function whole(words: string): string {
  return `${/^\w/.test(words) ? String.raw`(?<![\w$-])` : ""}${RegExp.escape(words)}${/\w$/.test(words) ? String.raw`(?![\w-])` : ""}`;
}

/**
 * The machine that the first of the texts to name one names; null when none does. Within a text, the last sentence counts first.
 * @param machines the binding's `machines`.
 */
export function machineIn(texts: readonly string[], machines: Readonly<Record<string, string>>): Named | null {
  const known = Object.entries(machines)
    .map(([words, on]) => ({ words: plain(words), on }))
    .toSorted((a, b) => b.words.length - a.words.length);
  for (const sentence of texts.flatMap((text) => sentencesOf(text).toReversed())) {
    const opening = known.find(({ words }) => {
      const label = words.split(" ").length > 2 ? "" : String.raw`\W*$|^\(${whole(words)}|^${whole(words)}:`;
      return new RegExp(`^${whole(words)}(?!${EXCEPT}|${AND}${HOST})${label}`, "i").test(sentence);
    });
    if (opening !== undefined) return opening;
    if (/^(?:do not|don't|never)\b/i.test(sentence)) continue;
    const named = [...sentence.matchAll(SOME_MACHINE)].map(({ 1: phrase = "" }) => resolve(phrase, sentence, known));
    const [first = known.find(({ words }) => new RegExp(`${AT} (?:the )?${whole(words)}`, "i").test(sentence))] = named;
    if (first === undefined) continue;
    return (
      named.find(({ on }) => on === null) ??
      (named.every(({ on }) => on === first.on) ? first : { words: sentence, on: null })
    );
  }
  return null;
}

function resolve(phrase: string, sentence: string, known: readonly Named[]): Named {
  const bare = (words: string): string => words.toLowerCase().replace(/^(?:on )?(?:the |your |both )?/, "");
  const quoted = known.find(
    ({ words }) => new RegExp(whole(words), "i").test(sentence) && new RegExp(whole(bare(phrase)), "i").test(words),
  );
  if (quoted !== undefined) return quoted;
  const list = new RegExp(EXCEPT).test(phrase)
    ? [phrase]
    : phrase.replace(new RegExp(`^.*?${NOUN} (?=${HOST})`, "i"), "").split(new RegExp(AND));
  const each = list.map((one) => known.find(({ words }) => bare(words) === bare(one))?.on);
  return { words: phrase, on: each.includes(undefined) ? null : each.join(", ") };
}

/** Whether the words are a host's name or address, which commands may use too. */
export function isHost(words: string): boolean {
  return /^[\w.-]+$/.test(words) && /[\d.-]/.test(words);
}
