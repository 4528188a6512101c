/** Guesses the entry of a code block, and those of its commands. */
import { leadingCall } from "../commands/calls.ts";
import { COMMON_PROGRAMS, isTableHeader, looksLikeOutput } from "../commands/lines.ts";
import type { Command } from "../commands/split.ts";
import type { LocationReader } from "../markdown/locations.ts";
import { languageOf, sentencesOf, type Block } from "../markdown/blocks.ts";
import { UNANSWERED, type Entry } from "../plan/plan-file.ts";
import { isReadOnly, isStatusQuery } from "../commands/diagnostic.ts";
import { proposeLocation } from "./machines.ts";
import { isConditional, settingsCommand } from "./prose.ts";
import { quoteOf, shortQuote } from "../plan/quotes.ts";
import { hasWord, wordList } from "./words.ts";

const ASKS_FOR_SETTINGS = wordList(`
  set, add, put, edit, change, update, append, make sure, ensure, must,
  should read, should contain, should have, look like this, looks like this`);
const ANNOUNCES_FAILURE = wordList(
  "must fail*, should fail*, will fail*, must report an error*, must report an unhealthy",
);
const ANNOUNCES_OUTPUT = wordList("output*, prints, should see, will see");

const AT_ONCE = /at the same time|simultaneous|in parallel/i;
const ONE_AT_A_TIME = /\bone (?:\w+ )?at a time/i;
const NEGATION = /\b(?:not|never|avoid)\b|n['’]t\b/i;

const OUTPUT_LANGUAGES = new Set(["output", "log"]);
/** Authors use these for output as well as for input. */
const AMBIGUOUS_LANGUAGES = new Set(["", ..."text txt plain plaintext none console json sh bash zsh shell".split(" ")]);

/** They tell commands from sample output in a block that does not name its language. */
const BACKUP_PROGRAMS = new Set(
  "velero pg_dump pg_dumpall pg_restore psql mysqldump mysql mariadb-dump mariadb mongodump mongorestore".split(" "),
);

/** An API server needs up to a minute after its manifest is back. */
const RETRY = "2m";

/**
 * @param leadIn the paragraph above the block.
 * @param checks the commands that may have to wait for the cluster.
 */
export function blockEntries(
  codeBlock: Block,
  on: string,
  leadIn: string,
  checks: ReadonlySet<Command>,
  reader: LocationReader,
): readonly Entry[] {
  const { commands, text } = codeBlock;
  const block = shortQuote(commands[0]?.text ?? text) || "(empty)";
  const sentence = sentencesOf(leadIn).at(-1) ?? "";

  if (!isShellCode(codeBlock)) {
    if (isSettings(text, sentence)) return [{ block, on, run: settingsCommand(leadIn, text) ?? UNANSWERED }];
    return isSampleOutput(codeBlock, sentence) ? [{ block, skip: "sample output" }] : [{ block, on, run: UNANSWERED }];
  }
  if (isConditional(sentence)) return [{ block, on: UNANSWERED }];

  const entry: Entry = { block, on: memberNamesOf(commands)[0] ?? on };
  const parallel = parallelismOf(leadIn, sentence);
  if (parallel !== undefined) entry.parallel = parallel;
  if (expectsFailure(leadIn)) entry.expect = "failure";
  if (commands.every(isReadOnly)) entry.readOnly = true;

  const mustSucceed = (command: Command): boolean => entry.expect === undefined && !isStatusQuery(command);
  const retried = commands.filter((command) => checks.has(command) && mustSucceed(command));
  if (retried.length === commands.length) entry.retry = RETRY;

  return [entry, ...commandEntries(commands, entry, sentence, retried, reader)];
}

/** @param sentence the last sentence of `leadIn`. */
function parallelismOf(leadIn: string, sentence: string): Entry["parallel"] {
  const clause = leadIn.split(/[.,;:]\s/).find((candidate) => AT_ONCE.test(candidate));
  if (clause !== undefined) return NEGATION.test(clause) ? "never" : "machines";

  return ONE_AT_A_TIME.test(sentence) && !NEGATION.test(sentence) ? "never" : undefined;
}

/** Gives an entry to each command that differs from its block. */
function commandEntries(
  commands: readonly Command[],
  blockEntry: Entry,
  sentence: string,
  retried: readonly Command[],
  reader: LocationReader,
): readonly Entry[] {
  const memberNames = memberNamesOf(commands);
  const isExampleForAll = commands.length === 1 && /\bto (?:each|every|all)\b/i.test(sentence);
  const entries: Entry[] = [];
  let currentMachine = blockEntry.on;

  for (const [index, command] of commands.entries()) {
    const fields: Entry = {};

    const hostMention = reader.hostMentionOf(command);
    const machine = memberNames[index] ?? (hostMention && proposeLocation(hostMention));
    if (index > 0 && machine !== undefined && (machine !== currentMachine || machine === UNANSWERED)) {
      fields.on = machine;
      currentMachine = machine;
    }
    if (isExampleForAll && command.text.startsWith("scp ")) fields.run = UNANSWERED;
    if (isStatusQuery(command) && blockEntry.expect === undefined) fields.mayFail = UNANSWERED;
    if (retried.includes(command) && blockEntry.retry === undefined) {
      fields.readOnly = true;
      fields.retry = RETRY;
    }

    if (Object.keys(fields).length > 0) {
      entries.push({ command: quoteOf(command, commands, "on" in fields), ...fields });
    }
  }
  return entries;
}

/** The `--name` of each command, if the block spells out one command for each member. */
function memberNamesOf(commands: readonly Command[]): readonly string[] {
  const names = commands.flatMap(({ text }) => /--name[= ]([a-z][\w.-]*\d)\s/.exec(text)?.[1] ?? []);
  return commands.length > 1 && new Set(names).size === commands.length ? names : [];
}

function isShellCode({ commands, info = "" }: Block): boolean {
  if (commands.length === 0) return false;
  if (/^(?:(?:ba|z)?sh|shell)\b/.test(info)) return true;
  // Further on in a line of output, `velero` or `mysql` is often the name of a namespace or a pod.
  if (commands.some(({ text }) => BACKUP_PROGRAMS.has(leadingCall(text)[0] ?? ""))) return true;

  const words = commands.flatMap(({ text }) => text.match(/(?<=^|[\s/])[\w-]+(?= )/g) ?? []);
  return words.some((word) => COMMON_PROGRAMS.has(word) || word === "service" || word === "export");
}

/** Requires evidence, because a block that is not shell code may still be a step, for example in SQL. */
function isSampleOutput({ info = "", text }: Block, sentence: string): boolean {
  const language = languageOf(info).toLowerCase();
  if (!AMBIGUOUS_LANGUAGES.has(language)) return OUTPUT_LANGUAGES.has(language);

  const [firstLine = ""] = text.trim().split("\n");
  return hasWord(sentence, ANNOUNCES_OUTPUT) || looksLikeOutput(firstLine) || isTableHeader(firstLine);
}

function isSettings(code: string, sentence: string): boolean {
  const hasKeys = /^\s*[\w-]+(?:=|:\s)/m.test(code);
  return hasKeys && hasWord(sentence, ASKS_FOR_SETTINGS) && !/output|see\b/i.test(sentence);
}

function expectsFailure(leadIn: string): boolean {
  return hasWord(leadIn, ANNOUNCES_FAILURE) || /expect\b.*\b(?:error|no such)/i.test(leadIn);
}
