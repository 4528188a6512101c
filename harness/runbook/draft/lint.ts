/** Finds mistakes in a runbook without running it. Each rule is based on a mistake in a published runbook. */
import { distance } from "fastest-levenshtein";
import { PLACEHOLDER, type Command } from "../commands/split.ts";
import { passagesOf, sentencesOf, type Passage } from "../passages.ts";
import type { RunbookSource } from "../plan-file.ts";
import { followedPassages, type Plan } from "../plan.ts";
import { findMachine } from "./machines.ts";
import { restoreMistakes } from "./restores.ts";

/** A likely mistake in a runbook. A finding of level `note` may be a false positive. */
export interface Lint {
  readonly line: number;
  readonly rule: string;
  readonly level: "error" | "note";
  readonly message: string;
}

interface LintInput {
  readonly lines: readonly Pick<Command, "line" | "text">[];
  readonly commands: readonly Command[];
  readonly passages: readonly Passage[];
  /** Whether the runbook is plain text that was saved from a browser and has no markup. */
  readonly isPlainText: boolean;
}

type RuleHit = readonly [line: number, message: string];
type LintRule = (text: LintInput) => readonly RuleHit[];

const NAMESPACED_COMMAND =
  /\b(?:kubectl|oc)\b[^|]* (?:exec|logs|rsh|(?:get|delete|scale|annotate|describe|patch|label)\b.* (?:pods?|pvc|sts|statefulsets?|deploy(?:ments?)?|leases?|secrets?|cm|configmaps?|svc|etcd))\b/;

const ERROR_RULES: Readonly<Record<string, LintRule>> = {
  "missing-backslash": ({ commands }) =>
    findHits(
      maskQuotesAndComments(commands).filter(({ text }) => !/<<|=\(|--help/.test(text)),
      /(?<=[^\\\n]\n[ \t]*)--[a-z][\w-]*/g,
      (flag) => `${flag} is not part of the command: the line above must end in a backslash.`,
    ),
  "typographic-dash": ({ commands, lines }) => [
    ...findHits(maskQuotesAndComments(commands), /(?<=\s)[–—]-?[a-z][\w-]*/g, wrongDashMessage),
    ...findHits(lines, /(?<=^|[\s`])[–—][a-z]+(?:-[a-z]+)+(?![\w–—-])/g, wrongDashMessage),
  ],
  "invisible-character": ({ commands }) =>
    findHits(
      maskQuotesAndComments(commands),
      /(?<=\S)[\u00a0\u200b\u202f]/g,
      () => "The command has a no-break or zero-width space, which the shell takes as part of a word.",
    ),
  "blank-in-selector": ({ commands }) =>
    findHits(
      commands,
      /(?<=\s(?:-l|--selector)[ =])[^\s"']+, +[\w./-]+=/g,
      () => "The blank after the comma ends the selector. Remove it.",
    ),
  "missing-namespace": ({ commands }) => {
    const namespacedCommands = commands.filter(({ text }) => NAMESPACED_COMMAND.test(text));
    const commandsWithoutNamespace = namespacedCommands.filter(
      ({ text }) => !/\s(?:-n|--namespace|-A|--all-namespaces)/.test(text),
    );
    const setsDefaultNamespace = commands.some(({ text }) => /oc project |set-context|kubens /.test(text));
    const message = `The command has no -n, unlike ${namespacedCommands.length - commandsWithoutNamespace.length} others. It acts in the default namespace.`;
    return setsDefaultNamespace || commandsWithoutNamespace.length > 0.3 * namespacedCommands.length
      ? []
      : commandsWithoutNamespace.map(({ line }) => [line, message]);
  },
  "unclosed-fence": ({ passages }) =>
    passages.flatMap(({ line, unclosedAt }) =>
      unclosedAt === undefined ? [] : [[unclosedAt, `The block of line ${line} has no closing fence.`] as const],
    ),
};

const NOTE_LEVEL_RULES: Readonly<Record<string, LintRule>> = {
  // In CommonMark, a fence four spaces deeper than the text of its list item is part of an indented block. `a.` is no item.
  "fence-as-text": ({ isPlainText, lines, passages }) => {
    const indentOf = (line: number): number => lines[line - 1]?.text.search(/\S/) ?? 0;
    const fences = passages.filter(({ info, items, line }, index) => {
      const item = passages.findLast(
        (passage, at) => at < index && passage.text === items.findLast((text) => /^[^a-z]/.test(text)),
      );
      return (
        info !== undefined &&
        !items.includes("") &&
        indentOf(line) >= (item === undefined ? 0 : indentOf(item.line) + item.text.search(/(?<= )\S/)) + 4
      );
    });
    const message = "The fence is indented so far that some sites show it as text.";
    return isPlainText ? findHits(lines, /^ *```/g, () => message) : fences.map(({ line }) => [line, message]);
  },
  "joined-lines": ({ commands }) =>
    findHits(
      maskQuotesAndComments(commands),
      / \\ +(?=[\w-])/g,
      () => "A backslash stands within the line. Were lines joined?",
    ),
  "does-not-wait": ({ commands, lines }) =>
    commands
      .filter(
        ({ line, text }) =>
          /^\s*#.*\bwait\b/i.test(lines[line - 2]?.text ?? "") &&
          /^(?:kubectl|oc) get (?!.* (?:-w|--watch))/.test(text),
      )
      .map(({ line }) => [line, "The comment says wait, but the command returns at once."]),
  "example-value": ({ commands }) =>
    findHits(commands, /^\w+=\S*xxx\S*/g, (text) => `${text} is an example, and runs without an error when pasted.`),
  "deletes-before-backup": ({ commands }) => {
    const firstDataCommand = commands.find(({ text }) =>
      /\brm -\w*r|\bdelete\b.*\bpvc\b|snapshot (?:save|restore)|\b(?:cp|mv|tar) /.test(text),
    );
    return findHits(
      firstDataCommand === undefined ? [] : [firstDataCommand],
      /\brm -\w*r|\bdelete\b/g,
      () => "This deletes data, and no command before it saves any.",
    );
  },
  placeholder: ({ commands }) => {
    const names = new Set(commands.flatMap(({ text }) => text.match(PLACEHOLDER) ?? []));
    const typoMessage = (word: string, otherName: string): string | null =>
      names.has(otherName) ? `${word} is ${otherName} elsewhere.` : null;
    return [
      ...findHits(commands, /(?<=\s-n )[\w-]+/g, (word) => typoMessage(word, `<${word}>`)),
      ...findHits(commands, /<[\w-]+-\d>/g, (word) => typoMessage(word, word.replace(/-\d>/, ">"))),
      ...findHits(
        commands,
        /<\/[\w/-]+>|(?<=\w-)<[A-Z-]+>/g,
        (word) => `Pasted as it stands, ${word} redirects from a file.`,
      ),
    ];
  },
  "similar-name": ({ lines }) => {
    const NAME_LIKE_TOKEN = /(?:\/[\w-]+){3}(?![\w/-])|\b[a-z]+(?:-\w+){2,}|\b[a-z]{5,}\d[a-z]*\b/g;
    const occurrencesByName = Map.groupBy(
      lines.flatMap(({ text }) => text.match(NAME_LIKE_TOKEN) ?? []),
      String,
    );
    const sortLetters = (name: string): string => name.split("").sort().join("");
    const stemOf = (name: string): string => name.replaceAll(/\d|-[A-Za-z]\b|-|s$/g, "");
    return findHits(lines, NAME_LIKE_TOKEN, (name) => {
      const isIntendedName = (otherName: string, count: number): boolean =>
        otherName !== name &&
        (sortLetters(otherName) === sortLetters(name) ||
          ((count > 1 || (name.startsWith("/") && name.length > otherName.length)) &&
            stemOf(otherName) !== stemOf(name) &&
            distance(otherName, name) === 1));
      const similarNameEntry =
        occurrencesByName.get(name)?.length === 1
          ? [...occurrencesByName].find(([candidate, { length }]) => isIntendedName(candidate, length))
          : undefined;
      return similarNameEntry === undefined ? null : `${name} is ${similarNameEntry[0]} elsewhere.`;
    });
  },
};

/** Applies all lint rules to a runbook's text. Returns at most one finding per rule and line. */
export function lint(
  source: string,
  file: string,
  passages: readonly Passage[] = passagesOf(source, file),
): readonly Lint[] {
  const lines = source.split("\n").map((text, index) => ({ line: index + 1, text }));
  const text = {
    lines,
    passages,
    commands: passages.flatMap(({ commands }) => commands),
    isPlainText: file.endsWith(".txt"),
  };
  const findings = Object.entries({ ...ERROR_RULES, ...NOTE_LEVEL_RULES }).flatMap(([rule, applyRule]) =>
    [...new Map(applyRule(text))].map(([line, message]): Lint => ({
      line,
      rule,
      level: rule in ERROR_RULES ? "error" : "note",
      message,
    })),
  );
  return [...findings, ...restoreMistakes(passages)];
}

/** Finds blocks that the plan runs on other machines than the paragraph before them names. */
export function lintMachines(source: RunbookSource, { rows }: Plan): readonly Lint[] {
  const [passages, machines] = [followedPassages(source), source.plan.machines ?? {}];
  return passages.flatMap(({ kind, line, text }, index): Lint[] => {
    const next = passages[index + 1];
    const blockRows = kind === "text" && next?.kind === "code" ? rows.filter(({ block }) => block === next.line) : [];
    const words = findMachine(sentencesOf(text).slice(-1)) ?? "";
    const meant = machines[words] ?? (/^(?:all|each|every) (?:members?|nodes)$/i.test(words) ? "each " : undefined);
    const on = blockRows[0]?.on ?? null;
    // A command may reach the machine by itself, through ssh or kubectl.
    if (meant === undefined || on === null || on === "workstation") return [];
    if (
      blockRows.some((row) => row.on?.includes(meant) === true || (meant.startsWith("each ") && row.on?.includes(",")))
    )
      return [];
    const message = `The text says "${words}", but the plan runs the block on ${on}.`;
    return [{ line, rule: "other-machine", level: "note", message }];
  });
}

/** Lists commands to check against etcd's `--help`. Mistakes in containers or in prose are notes, not errors. */
export function findEtcdCalls(
  source: string,
  file: string,
  passages: readonly Passage[] = passagesOf(source, file),
): readonly (Pick<Command, "line" | "text"> & Pick<Lint, "level">)[] {
  const commands = passages.flatMap((passage) => passage.commands);
  const callsInContainers = findHits(
    commands,
    /(?<=\b(?:exec|rsh)\b[^]*[\s/])(?<!-c )etcd[cu]tl (?:\\\n|[^\n|;)])*/g,
    String,
  );
  const proseCalls = findHits(
    [{ line: 1, text: source }],
    /\betcd[cu]tl`?\s+with the\s*`?--[\w-]+`?\s+\w+ to restore/g,
    (text) => text.replace(/`?\s+with the\s*`?(--[\w-]+)[^]*/, " snapshot restore $1"),
  );
  return [
    ...commands.map(({ line, text }) => ({
      line,
      text: subcommandFirst(text.replaceAll(PLACEHOLDER, "…")),
      level: "error" as const,
    })),
    ...[...callsInContainers, ...proseCalls].map(([line, text]) => ({
      line,
      text: text.replaceAll(/\\ /g, ""),
      level: "note" as const,
    })),
  ];
}

/** `--help` cannot tell an unknown flag's value from a subcommand, so this moves `snapshot restore` before the flags. */
function subcommandFirst(command: string): string {
  return command.replace(/(\betcd[cu]tl) (-[^|;&]*?) (snapshot \w+)/, "$1 $3 $2");
}

function findHits(
  numberedTexts: LintInput["lines"],
  pattern: RegExp,
  message: (text: string) => string | null,
): readonly RuleHit[] {
  return numberedTexts.flatMap(({ line, text }) =>
    [...text.matchAll(pattern)].flatMap(({ 0: matchedText, index }) => {
      const messageText = message(matchedText);
      return messageText === null ? [] : [[line + text.slice(0, index).split("\n").length - 1, messageText] as const];
    }),
  );
}

function maskQuotesAndComments(commands: readonly Command[]): LintInput["lines"] {
  return commands.map(({ line, text }) => ({
    line,
    text: text.replaceAll(/"[^"]*"|'[^']*'|[ \t]#.*/g, (quotedText) => quotedText.replaceAll(/./g, "x")),
  }));
}

function wrongDashMessage(flag: string): string {
  return `${flag} begins with a dash that is not a hyphen, so it cannot be pasted.`;
}
