/** Detects manual instructions in a runbook's prose. English only. */
import { PROGRAM_PATTERN } from "./commands/split.ts";
import { stripMarkup, sentencesOf, type Passage } from "./passages.ts";

const SENTENCE_LEAD_IN =
  "^(?:(?:then|next|now|first|finally|also|again|afterwards|you (?:must|should|need to)),? |(?:on|after|once|when|in) [^,]+, )*";
const MANUAL_INSTRUCTION = new RegExp(
  String.raw`${SENTENCE_LEAD_IN}(?:edit|change|modify|open|add|put|write|append|remove|set|update|delete|increase|copy|move|stop|start|restart|reboot|repeat|(?:do the )?same|likewise|replace|restore|create|provision|wipe|wait)\b`,
  "i",
);
const RUN_INSTRUCTION = new RegExp(String.raw`${SENTENCE_LEAD_IN}(?:run|execute|type)\b`, "i");
const EDIT_INSTRUCTION = new RegExp(String.raw`${SENTENCE_LEAD_IN}(?:edit|open)\b`, "i");
const TIMED_WAIT_INSTRUCTION = /\b(?:wait|give it)\b[^,.]*(?:\b(?:seconds?|minutes?)|\d ?(?:s|min))\b/i;
const INLINE_COMMAND = new RegExp(String.raw`(?:\x60|<pre>|<code>)\s*((?:${PROGRAM_PATTERN}) .+?)(?:\x60|</)`, "g");
const UNMARKED_COMMAND = new RegExp(
  String.raw`(?:\b(?:with|run|running|using|issue|or|via|use|an?) (?:the |')?|: ?|^[#\x60].*? )((?:${PROGRAM_PATTERN}|microk\w+)(?: .+?)?)(?=[,.'](?: |$)| or | on each|$)`,
  "gi",
);

/** Phrases that introduce an alternative. */
export const CHOICE: RegExp =
  /\b(?:one of (?:the following|these)|either of|alternatively)\b|^(?:or|otherwise|option [b2])\b/i;

/** Phrases that make the next block conditional. */
export const CONDITION: RegExp =
  /^(?:(?:never|do not|don't) (?:run|do|use)\b[^.]*:$|only (?:if|when)\b|if\b.*\b(?:fails?|goes wrong)\b.*:$)/i;

/** Phrases that tell the operator to apply the settings in the next block. */
export const APPLY: RegExp =
  /\b(?:set|add|put|edit|change|update|append|make sure|ensure|(?:must|should) (?:read|contain|have))\b.*:$/i;

/** Returns commands that write the block's settings to the file that the paragraph names, or undefined if not possible. */
export function settingsScript(paragraph: string, block: string): string | undefined {
  const file = /\/etc\/[\w./-]*\w/.exec(paragraph)?.[0];
  const lines = block.split("\n").filter((line) => !/^\s*(?:#|$)/.test(line));
  const settingKeys = lines.flatMap((line) => /^(?:ETCD_\w+=|[a-z-]+:(?= \S))/.exec(line) ?? []);
  if (file === undefined || settingKeys.length === 0 || settingKeys.length < lines.length) return undefined;
  return `sed -i '${settingKeys.map((key) => `/^${key}/d`).join("; ")}' ${file}\ncat >>${file} <<'END'\n${lines.join("\n")}\nEND`;
}

/** An instruction in prose, without a code block. */
export interface ProseStep {
  readonly quote: string;
  /** The paragraph's inline commands. */
  readonly commands: readonly string[];
  /** Whether a code block with other commands follows the instruction. */
  readonly precedesBlock: boolean;
}

/** Returns the commands of the code block that follows a paragraph, or an empty string if there is none. */
export function commandsBelow(section: readonly Passage[], index: number): string {
  const { text = "" } = section[index] ?? {};
  if (section[index + 1]?.kind === "code" && section[index + 1]?.commands.length === 0) return "";
  const blocks = section.slice(index + 1).filter((passage, offset) => offset === 0 || passage.items.includes(text));
  return blocks.flatMap(({ commands }) => commands.map((command) => stripMarkup(command.text))).join("\n");
}

/** Finds a manual instruction in a paragraph, or returns null. `isPlainText` means that the text has no markup. */
export function findProseStep(text: string, block: string, isPlainText: boolean): ProseStep | null {
  const sentences = sentencesOf(text);
  const commands = [...text.matchAll(isPlainText ? UNMARKED_COMMAND : INLINE_COMMAND)]
    .map(({ 1: command = "" }) => stripMarkup(command))
    .filter((command) => isPlainText || !command.split(" ").every((word) => block.includes(word)));
  const looksLikeStep = isPlainText || /^(?:\d+[.)]|[-*|]) |^`[^`]+`\W*$|^<pre/.test(text);
  const instruction = sentences.find((sentence) => {
    if (
      commands.some((command) => sentence.includes(command)) &&
      (looksLikeStep || RUN_INSTRUCTION.test(sentence) || MANUAL_INSTRUCTION.test(sentence))
    )
      return true;
    if (block === "") return MANUAL_INSTRUCTION.test(sentence);
    return (
      (EDIT_INSTRUCTION.test(sentence) && !/>|\b(?:sed|tee|vim?|nano|yq|edit|patch|ssh|rsh|exec)\b/.test(block)) ||
      (TIMED_WAIT_INSTRUCTION.test(sentence) && !/\b(?:sleep|wait|until)\b/.test(block))
    );
  });
  const sentence = instruction ?? (looksLikeStep && commands.length > 0 ? sentences[0] : undefined);
  return sentence === undefined ? null : { quote: excerpt(sentence), commands, precedesBlock: block !== "" };
}

/** Shortens a sentence or command to about 60 characters, at a word boundary, for quoting it in a question. */
export function excerpt(text: string): string {
  return stripMarkup(text)
    .replace(/^(.{60}\S*).*/, "$1")
    .replace(/[:.]$/, "");
}

/** Adds a `sleep` to an inline command if its paragraph asks to wait. Returns undefined if a wait has no duration. */
export function addSleep(paragraph: string, command: string): string | undefined {
  const [before, after] = stripMarkup(paragraph)
    .split(command)
    .map((words) => {
      if (!/\b(?:wait|give it|until)\b/i.test(words)) return [];
      const [, amount, minuteUnit] = /(\d+) ?(?:s|sec|seconds?|(min|minutes?))\b/.exec(words) ?? [];
      return amount === undefined ? null : [`sleep ${Number(amount) * (minuteUnit === undefined ? 1 : 60)}`];
    });
  return before === null || after === null ? undefined : [...(before ?? []), command, ...(after ?? [])].join("\n");
}
