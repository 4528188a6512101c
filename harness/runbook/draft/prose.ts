/** Guesses which paragraphs are steps. English only; `read` shows the others until a person confirms them. */
import { PROGRAM_PATTERN } from "../commands/split.ts";
import { excerpt, sentencesOf, stripMarkup, type Passage } from "../passages.ts";

const LEAD_IN = String.raw`(?:^|[;:] )(?:(?:then|next|now|first|finally|also|again|afterwards|please|make sure(?: that)?(?: you)?|don't forget to|you (?:must|should|need to|can)),? |(?:on|after|once|when|in) [^,]+, )*`;
const VERB = String.raw`(?:edit|change|modify|open|add|put|write|append|remove|set|update|delete|increase|copy|move|stop|start|restart|reboot|repeat|do the same|likewise|replace|restore|create|provision|wipe|wait|sleep|run|execute|clean|clear|empty|purge|(?:dis|en)able|turn|comment|rename|kill|shut|compact|form|work out)\b`;
const INSTRUCTION = new RegExp(`${LEAD_IN}${VERB}(?! is )`, "i");
const EDIT = new RegExp(String.raw`${LEAD_IN}(?:edit|open)\b`, "i");
const TIMED_WAIT = /\b(?:wait|give it|sleep)\b[^,.]*(?:\b(?:seconds?|minutes?)|\d ?(?:s|min))\b/i;
const INLINE_COMMAND = new RegExp(
  String.raw`(?:\x60|<pre>|<code>)\s*((?:\./\w+|${PROGRAM_PATTERN}) .+?)(?:\x60|</)`,
  "g",
);

/** Phrases that make the next block an alternative, or conditional. */
export const NOT_ALWAYS: RegExp =
  /\b(?:either of|alternatively)\b|^(?:or|otherwise|option [b2])\b|^(?:never|do not|don't) (?:run|do|use)\b|^only (?:if|when)\b|^if\b.*\b(?:fails?|goes wrong)\b.*:$/i;

/** A step in prose. */
export interface ProseStep {
  readonly quote: string;
  /** Set if the paragraph's inline command is all that it asks for. */
  readonly command: string | undefined;
}

/** Finds an instruction in a paragraph that the blocks below it do not carry out. */
export function findProseStep(paragraph: Passage, following: readonly Passage[]): ProseStep | undefined {
  const { text } = paragraph;
  // A list of links is a table of contents.
  if (/^\S+ +\[[^\]]*\]\([^)]*\)\W*$/.test(text)) return undefined;
  const below = following.filter(({ items }, index) => items.includes(text) || index === 0);
  const block = below.flatMap(({ kind, text: code }) => (kind === "code" ? stripMarkup(code) : [])).join("\n");
  const commands = [...text.matchAll(INLINE_COMMAND)]
    .map(([, command = ""]) => command)
    .filter((command) => !command.split(" ").every((word) => block.includes(word)));
  const isBare = /^(?:\d+[.)] |[-*] )?(?:(?:then |next )?run:? )?`[^`]+`\W*$/i.test(text);
  const introducesList = text.endsWith(":") && (below.length > 1 || following[0]?.kind === "text");
  const sentence = sentencesOf(text).find((words) => {
    if (commands.some((command) => words.includes(stripMarkup(command))) && (isBare || INSTRUCTION.test(words)))
      return true;
    if (block === "") return INSTRUCTION.test(words) && !introducesList;
    if (EDIT.test(words) && below[0]?.commands.length !== 0)
      return !/>|\b(?:sed|tee|vim?|nano|yq|edit|patch|ssh|rsh|exec)\b/.test(block);
    return TIMED_WAIT.test(words) && !/\b(?:sleep|wait|until)\b/.test(block);
  });
  return sentence === undefined ? undefined : { quote: excerpt(sentence), command: isBare ? commands[0] : undefined };
}

/** Returns a command that puts a block's settings, given as its input, into the file that the paragraph names. */
export function settingsCommand(paragraph: string, block: string): string | undefined {
  const file = /\/etc\/[\w./-]*\w/.exec(paragraph)?.[0];
  const lines = block.split("\n").filter((line) => !/^\s*(?:#|$)/.test(line));
  const keys = lines.flatMap((line) => /^(?:ETCD_\w+=|[a-z-]+:(?= \S))/.exec(line) ?? []);
  if (file === undefined || keys.length === 0 || keys.length < lines.length) return undefined;
  return `sed -i '${keys.map((key) => `/^${key}/d`).join("; ")}' ${file}; cat >>${file}`;
}
