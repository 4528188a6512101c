/** Guesses a plan's sections and entries. */
import { PROGRAM_PATTERN, type Command } from "../commands/split.ts";
import { hasQuote, sectionOf, sentencesOf, stripMarkup, type Passage } from "../passages.ts";
import { UNANSWERED, type Entry } from "../plan-file.ts";
import { SAME_SHELL } from "../plan.ts";
import { shellsAfter } from "../commands/shells.ts";
import type { RunEnv } from "../values.ts";
import { findMachine } from "./machines.ts";
import { findProseStep, NOT_ALWAYS, settingsCommand } from "./prose.ts";

const RECOVERY = /\b(?:restor|recover|procedure|replac|rebuild)/i;
const BACKUP = /\b(?:back(?:ing)? ?ups?|snapshot(?:s|ting)?)\b/i;
const ASIDE =
  /\b(?:roll(?:ing)? ?back|undo|troubleshoot|test(?:ing|s)?\b|drill|related|references?|see also|monitor|automat|schedul|storage|retention|if\b.*(?:fails?|wrong|not|n't))/i;
/** Unlike ASIDE, these are no steps even if they have a number. */
const BACKGROUND = /\b(?:routine|monthly|weekly|how \w+ works?|where \w+ \w+ are|check the backups|traps|caveats)\b/i;
const STARTS_ETCD = /systemctl (?:re)?start etcd(?![\w-])|^\W*etcd \\|\bmv \S+ \/etc\/kubernetes\/manifests\/?$/m;
const NEEDS_A_NODE =
  /^(?!ssh |scp |kubectl).*(?:\/var\/lib\/etcd|\/etc\/(?:kubernetes|etcd)\/(?!pki|etcdctl)|\b(?:systemctl|crictl) )/;
const REMOTE = /^(?:\w+=\$\(|cat <<.*\| *)?(?:sudo )?(?:kubectl[\w-]*|oc|d8 k|helm|ssh|scp) |^(?:export )?\w+=[^\s(]*$/;
const QUERY = /^(?:sudo )?(?:systemctl status|pgrep|pidof|journalctl)\b[^;&]*$/;
const READ_ONLY =
  /^(?:\w+=\S* |sudo (?:-E )?)*(?:source|export|ls|df|du|cat|journalctl|systemctl (?:status|is-\w+)|kubectl\b.* (?:get|describe|logs)|etcd[cu]tl\b.* (?:endpoint \w+|member list|alarm list|snapshot status))\b[^;&>]*$/s;

/** A command that saves a snapshot, or copies the database file. */
export const COPIES_DATA: RegExp = /snapshot save|snap\/db/;

/** Chooses the sections to skip, with the reasons, and the one that takes the backup. */
export function chooseSections(
  passages: readonly Passage[],
  env: RunEnv | null,
): { readonly skip: Record<string, string>; readonly backup: string | undefined } {
  const hasTitle = new Set(passages.flatMap(({ headings }) => headings.slice(0, 1))).size === 1;
  const pathOf = ({ headings, tab }: Passage): readonly string[] =>
    headings.slice(hasTitle ? 1 : 0, tab === null ? undefined : -1);
  const blocks = passages.filter(({ kind }) => kind === "code");
  const isBackup = (passage: Passage): boolean =>
    pathOf(passage).some((name) => BACKUP.test(name) && !/^\W*(?:step )?\d/i.test(name)) &&
    !pathOf(passage).some((name) => RECOVERY.test(name) && !/^backup/i.test(name));
  const saves = blocks.filter((block) => isBackup(block) && COPIES_DATA.test(block.text));
  const [backup, ...otherBackups] = new Set(saves.map((block) => pathOf(block).at(-1)));
  const isSingle = env?.members.length === 1;
  const topologies = [/\bsingle|\bone[- ](?:node|member)/i, /\bHA\b|multi|high.avail/i];
  const hasBoth = topologies.every((topology) => blocks.some((block) => topology.test(pathOf(block).join())));
  const skip: Record<string, string> = {};
  // If one section restores and starts etcd by itself, the others that restore are alternatives to it.
  const textOf = (path: string): string =>
    blocks.flatMap((block) => (pathOf(block).join() === path ? block.text : [])).join("\n");
  const paths = blocks.map((block) => pathOf(block).join()).filter((path) => textOf(path).includes("snapshot restore"));
  const whole = hasBoth ? undefined : paths.find((path) => STARTS_ETCD.test(textOf(path)));
  const isAlternative = (path: readonly string[]): boolean =>
    whole !== undefined &&
    !`${whole},`.startsWith(`${path.join()},`) &&
    !path.join().startsWith(whole) &&
    (paths.includes(path.join()) ||
      /^[\d. ]*(?:restor(?:e|ing)(?::| on| with| from)|repairing)/i.test(path.at(-1) ?? ""));
  for (const passage of passages) {
    const path = pathOf(passage);
    const aside = path.find((name) => BACKGROUND.test(name) || (ASIDE.test(name) && !/^\W*(?:step )?\d/i.test(name)));
    const otherTopology = hasBoth ? path.find((name) => topologies[isSingle ? 1 : 0]?.test(name)) : undefined;
    const isOtherBackup =
      passage.kind === "code" && isBackup(passage) && (otherBackups.length > 0 || path.at(-1) !== backup);
    if (aside !== undefined) skip[aside] = "not part of the recovery";
    else if (otherTopology !== undefined) skip[otherTopology] = "for another kind of cluster";
    else if (isAlternative(path)) skip[path.at(-1) ?? ""] = UNANSWERED;
    else if (isOtherBackup)
      skip[path.find((name) => BACKUP.test(name)) ?? ""] = "not the backup that the drill restores";
  }
  const tabbed = blocks.filter((block) => block.tab !== null && !pathOf(block).some((name) => name in skip));
  for (const tabs of Map.groupBy(tabbed, ({ headings }) => headings.at(-2)).values())
    for (const block of tabs.filter(({ tab }) => tab !== tabs.at(-1)?.tab)) skip[sectionOf(block)] = UNANSWERED;
  return { skip, backup: otherBackups.length === 0 ? backup : undefined };
}

/** Guesses the entries of each block, and of each paragraph that is a step. */
export function guessEntries(passages: readonly Passage[]): ReadonlyMap<Passage, readonly Entry[]> {
  const entries = new Map<Passage, readonly Entry[]>();
  let last: { readonly passage: Passage; readonly on: string; readonly shells: readonly string[] } | undefined;
  let prose: string[] = [];
  for (const [index, passage] of passages.entries()) {
    const { commands, headings, items, kind, text } = passage;
    if (kind === "markup") {
      if (/^\s*#/.test(text)) prose = [];
      continue;
    }
    if (kind === "text" && !text.startsWith("|")) prose.unshift(text);
    const isSameSection = last !== undefined && headingOf(last.passage) === headingOf(passage);
    const [first] = commands;
    const named =
      (first && machineOfCommand(first)) ??
      findMachine([/title="(.*?)"/.exec(passage.info ?? "")?.[1] ?? "", ...prose, ...items.toReversed()]);
    const isRemote = commands.length > 0 && commands.every((command) => REMOTE.test(command.text));
    const isLogin =
      first?.text.startsWith("ssh ") === true && shellsAfter({ command: first.text, shells: [] }).length > 0;
    const staysInShell =
      named === undefined &&
      (isSameSection || (!isRemote && headings.length > 2 && last?.passage.headings[1] === headings[1])) &&
      (last?.shells.length ?? 0) > 0 &&
      !isLogin &&
      !/\bexit\b/i.test(prose.join());
    const inherited = (isSameSection ? last?.on : undefined) ?? findMachine(headings.toReversed());
    const reachesHosts = commands.length > 0 && commands.every((command) => /^(?:ssh|scp) /.test(command.text));
    const isFromOutside = isLogin || (reachesHosts && /^(?:all|each|every|an?) /.test(named ?? ""));
    const guess = inherited ?? (isRemote ? "workstation" : last?.on);
    const isWrongPlace = guess === "workstation" && commands.some((command) => NEEDS_A_NODE.test(command.text));
    const on = isFromOutside ? "workstation" : (named ?? (isWrongPlace ? undefined : guess) ?? "the node");
    if (kind === "text") {
      const step = findProseStep(
        passage,
        passages.slice(index + 1).filter((other) => other.kind !== "markup" && headingOf(other) === headingOf(passage)),
      );
      const isUnique = (quote: string): boolean =>
        passages.filter((other) => other.kind === "text" && hasQuote(other.text, quote)).length === 1;
      const quote = step && [shortQuote(step.quote), step.quote, stripMarkup(text)].find(isUnique);
      if (quote !== undefined)
        entries.set(passage, [{ text: quote, on: staysInShell ? SAME_SHELL : on, run: step?.command ?? UNANSWERED }]);
      continue;
    }
    const own = blockEntries(passage, staysInShell ? SAME_SHELL : on, prose[0] ?? "");
    entries.set(passage, own);
    prose = [];
    const shells = commands.reduce(
      (open, { text: command }) => shellsAfter({ command, shells: open }),
      staysInShell ? (last?.shells ?? []) : [],
    );
    if (own[0]?.skip === undefined)
      last = {
        passage,
        on: own.findLast((entry) => entry.on !== undefined && entry.on !== SAME_SHELL)?.on ?? on,
        shells,
      };
  }
  return entries;
}

function headingOf({ headings, tab }: Passage): string | undefined {
  return headings.at(tab === null ? -1 : -2);
}

function machineOfCommand({ comment, host, text }: Command): string | undefined {
  if (/^ssh \S+ ./.test(text)) return host ?? undefined;
  return host ?? findMachine([comment, /\s# (.*)$/.exec(text)?.[1] ?? ""]);
}

function blockEntries({ commands, info = "", text }: Passage, on: string, leadIn: string): readonly Entry[] {
  const block = shortQuote(commands[0]?.text ?? text) || "(empty)";
  const sentence = sentencesOf(leadIn).at(-1) ?? "";
  const hasProgram = new RegExp(String.raw`(?:^|[\s/])(?:${PROGRAM_PATTERN}|service|export) `, "m").test(
    commands.map((command) => command.text).join("\n"),
  );
  if (commands.length === 0 || !(hasProgram || /^(?:(?:ba|z)?sh|shell)\b/.test(info))) {
    if (
      !/\b(?:set|add|put|edit|change|update|append|make sure|ensure|must|should (?:read|contain|have)|looks? like this)\b/i.test(
        sentence,
      ) ||
      /output|see\b/i.test(sentence) ||
      !/^\s*[\w-]+(?:=|:\s)/m.test(text)
    )
      return [{ block, skip: "sample output" }];
    return [{ block, on, run: settingsCommand(leadIn, text) ?? UNANSWERED }];
  }
  if (NOT_ALWAYS.test(sentence)) return [{ block, on: UNANSWERED }];
  const isStart =
    /systemctl (?:re)?start etcd/.test(text) &&
    /^(?:all|each|every|both)\b|,/.test(on) &&
    !/one (?:at a time|by one|after)/i.test(leadIn);
  // A block may spell out one command for each member.
  const names = commands.map((command) => /--name[= ]([a-z][\w.-]*\d)\s/.exec(command.text)?.[1]);
  const memberNames = names.length > 1 && new Set(names.filter(Boolean)).size === names.length ? names : [];
  const entry: Entry = {
    block,
    on: memberNames[0] ?? on,
    ...((/at the same time|simultaneous|in parallel/i.test(leadIn) || (isStart && !/ restart /.test(text))) && {
      parallel: "machines",
    }),
    ...(/\b(?:must|should|will) fail|expect\b.*\b(?:error|no such)|must report an (?:error|unhealthy)/i.test(
      leadIn,
    ) && { expect: "failure" }),
    ...(commands.every((command) => READ_ONLY.test(command.text.replaceAll("\\\n", " "))) && { readOnly: true }),
  };
  let current = entry.on;
  const overrides = commands.flatMap((command, index): readonly Entry[] => {
    const machine = index === 0 ? undefined : (memberNames[index] ?? machineOfCommand(command));
    const fields = {
      ...(machine !== undefined && machine !== current && { on: (current = machine) }),
      ...(NOT_ALWAYS.test(command.comment) && { skip: "an alternative to the command before it" }),
      ...(command.text.startsWith("scp ") &&
        commands.length === 1 &&
        /\bto (?:each|every|all)\b/i.test(sentence) && { run: UNANSWERED }),
      ...(QUERY.test(command.text) && entry.expect === undefined && { mayFail: true }),
    };
    return Object.keys(fields).length === 0 ? [] : [{ command: quoteOf(command, commands, "on" in fields), ...fields }];
  });
  return [entry, ...overrides];
}

/** Returns words that only this command of the block has. */
export function quoteOf(command: Command, commands: readonly Command[], prefersComment = false): string {
  const candidates = [
    prefersComment ? command.comment : "",
    shortQuote(command.text),
    shortQuote(command.text, 8),
    /--name[= ]\S+/.exec(command.text)?.[0] ?? "",
    command.comment,
  ];
  const isUnique = (quote: string): boolean =>
    quote !== "" && commands.filter(({ comment, text }) => hasQuote(`${comment}\n${text}`, quote)).length === 1;
  return candidates.find(isUnique) ?? command.text;
}

/** The first words, without a leading `sudo`. */
export function shortQuote(text: string, words = 4): string {
  const line = stripMarkup(text.trim().split("\n")[0] ?? "").replace(/^(?:sudo (?!-|su\b)|ETCDCTL_API=3 )+/, "");
  return line
    .split(" ")
    .slice(0, words)
    .join(" ")
    .slice(0, words * 12)
    .replace(/[\s,:]+$/, "");
}
