/** Applies a plan to its runbook. Guesses nothing: what the plan does not account for is a question. */
import { didYouMean } from "../core/index.ts";
import type { RunbookPart } from "../ledger/index.ts";
import { alignBlocks } from "./align.ts";
import type { Command } from "./commands/split.ts";
import { excerpt, hasQuote, isUnder, passagesOf, sentencesOf, type Passage } from "./passages.ts";
import { UNANSWERED, type Entry, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { review, type Review } from "./review.ts";

/** One command of the plan. */
export interface Row {
  readonly line: number;
  /** The first line of the code block or paragraph that holds the command. */
  readonly block: number;
  /** The place of that block's or paragraph's entry in the plan. */
  readonly path: PlanPath;
  readonly name: string;
  readonly part: RunbookPart;
  /** The drill's machines, separated by commas. Null if they are not known or the command is skipped. */
  readonly on: string | null;
  /** The shells in which the command runs, outermost first, each given by the command that opens it, e.g. `ssh n2`. */
  readonly shells: readonly string[];
  /** For a skipped command, the reason. */
  readonly command: string;
  readonly how: "as written" | "replaced" | "skipped";
  /** Whether the command is taken from its block, so that it follows the block's changes. */
  readonly isOwnText: boolean;
  /** The words that are replaced or skipped. */
  readonly quote?: string;
  /** Set if the command is the plan's own, so that its failure is not the runbook's. */
  readonly planLine?: number;
  /** The variables that the command takes from its shell only because the plan lists them. */
  readonly listed?: readonly string[];
  /** The line of the paragraph that repeats the command. */
  readonly repeatedAt?: number;
  /** The fields of the entries that apply to the command. */
  readonly entry: Entry;
}

/** Something that a person must settle before the runbook can run. */
export interface Question {
  /** The runbook's line, or the place in the plan. */
  readonly line: number | PlanPath;
  readonly message: string;
  /** What would answer it. Absent for a mistake in the plan. */
  readonly about?: "answer" | "backup" | "block" | "command" | "machine" | "review" | "rpo" | "value" | "variable";
  /** The machine, value or variable; or the command. */
  readonly subject?: string;
  /** The entry after which the answer belongs. */
  readonly after?: PlanPath | undefined;
}

/** Formats a question as `file:line: message`. */
export function formatQuestion({ line, message }: Question, { file, lineOf, planFile }: RunbookSource): string {
  const place = typeof line === "number" ? `${file}:${line}` : `${planFile}:${lineOf(line)}`;
  return `  ${place}: ${message.replaceAll("\n", "\n      ")}`;
}

/** What a drill will do with a runbook, and what a person must still answer or confirm. */
export interface Plan extends Review {
  readonly rows: readonly Row[];
  readonly questions: readonly Question[];
}

/** As `on`: the machines of the command before, and the shell that it has opened or runs in. */
export const SAME_SHELL = "same shell";

/** Matches a command such as `sudo -i` or `ssh n2`, which opens a shell for the following commands. */
const SHELL_OPENING_COMMAND =
  /^(?:sudo(?: -u \S+)? (?:-[is]|(?:ba)?sh)|sudo -iu \S+|(?:sudo )?su(?: -l?)?(?: \w+)?|(?:.*(?:&&|;) )?(?:sudo |\w+=\S+ )*ssh(?: -[iplJoF] \S+| -(?![iplJoF] )\w+)* [^\s-]\S*(?: ["']?(?:sudo -[is]|(?:sudo )?(?:su(?: -)?|(?:ba)?sh))["']?)?|oc rsh(?: -[nc] \S+| -(?![nc] )\S+)* [^\s-]\S*|(?:sudo )?(?:kubectl|oc|d8 k|docker|podman|crictl|nerdctl)\b.* (?:rsh|exec .*?-(?:it?|ti))\b.* (?:\S*\/)?(?:ba)?sh)(?:\s+#.*)?$/;

/** Returns the nested shells (e.g. from `ssh n2`) that are open after this command. */
export function shellsAfter({ command, shells }: Pick<Row, "command" | "shells">): readonly string[] {
  if (/^(?:exit|logout)$/.test(command)) return shells.slice(0, -1);
  const words = command.replaceAll(/<[^<>]+>/g, "x").replaceAll(/ +/g, " ");
  return SHELL_OPENING_COMMAND.test(words) ? [...shells, command] : shells;
}

/** The passages outside the sections that the plan skips. */
export function followedPassages({ file, plan, text }: RunbookSource): readonly Passage[] {
  const skipped = Object.keys(plan.skip ?? {});
  return passagesOf(text, file).filter((passage) => !skipped.some((section) => isUnder(section, passage)));
}

interface Placed {
  readonly entry: Entry;
  readonly path: PlanPath;
  /** The `command` entries below a `block` entry. */
  readonly commands: Placed[];
}

interface Context {
  readonly source: RunbookSource;
  readonly passages: readonly Passage[];
  readonly rows: Row[];
  readonly questions: Question[];
}

/** Lists the plan's commands, before values are put in. Never throws. */
export function buildPlan(source: RunbookSource): Plan {
  const { file, plan, text } = source;
  const [passages, all] = [followedPassages(source), passagesOf(text, file)];
  const context: Context = { source, passages, rows: [], questions: [] };
  const { questions, rows } = context;
  const headings = all.flatMap((passage) => passage.headings);
  for (const section of Object.keys(plan.skip ?? {}).filter((name) => !all.some((passage) => isUnder(name, passage))))
    questions.push({
      line: ["skip", section],
      message: `There is no section "${section}".${didYouMean(section, headings)}`,
    });
  for (const section of Object.keys(plan.skip ?? {})) {
    const isHeading = ({ headings: path, kind, tab, text: line }: Passage): boolean =>
      kind === "markup" && tab === null && line.startsWith("#") && path.at(-1) === section.split(" > ").at(-1);
    const lines = all.filter((passage) => isHeading(passage) && isUnder(section, passage)).map(({ line }) => line);
    const message = `"${section}" fits the headings on lines ${lines.join(", ")}. Write "Parent > Heading", or rename one.`;
    if (lines.length > 1) questions.push({ line: ["skip", section], message });
  }
  const [before, steps] = [placeEntries("before", context), placeEntries("steps", context)];
  const blocks = passages.filter(({ kind }) => kind === "code");
  const quotesOf = (list: readonly Placed[]): string[] => list.flatMap(({ entry }) => entry.block ?? []);
  const aligned = alignBlocks(quotesOf(before), quotesOf(steps), blocks, plan.reviewed !== undefined);
  const blockEntries = [...before, ...steps].filter(({ entry }) => entry.block !== undefined);
  for (const placed of [...before, ...steps]) {
    const [{ entry, path }, block] = [placed, aligned[blockEntries.indexOf(placed)]];
    if (entry.text !== undefined) planText(placed, context);
    else if (entry.block === undefined) planOwnCommand(placed, context);
    else if (block !== undefined) planBlock(block, placed, context);
    else
      questions.push({ line: path, message: `No block has "${entry.block}" here. Correct, move or remove the entry.` });
  }
  for (const block of blocks) {
    const { line, unclosedAt } = block;
    if (unclosedAt !== undefined) questions.push({ line, message: "The block has no closing fence.", about: "answer" });
    if (aligned.includes(block)) continue;
    const after = blockEntries[aligned.findLastIndex((other) => other !== undefined && other.line < line)];
    const message = `The block "${excerpt(block.text)}" is not in the plan. Say where it runs, or why it is skipped.`;
    questions.push({ line, message, about: "block", after: (after?.commands.at(-1) ?? after)?.path });
  }
  const reviewed = review(passages, rows, plan.reviewed);
  return { ...reviewed, rows, questions: [...questions, ...reviewed.questions] };
}

function placeEntries(list: "before" | "steps", { questions, source }: Context): readonly Placed[] {
  const placed: Placed[] = [];
  for (const [index, entry] of (source.plan[list] ?? []).entries()) {
    const [own, parent] = [{ entry, path: [list, index], commands: [] }, placed.at(-1)];
    const refuse = (message: string): void => void questions.push({ line: own.path, message });
    if (list === "steps" && ((entry.block ?? entry.command ?? entry.text) === undefined || entry.backup === true))
      refuse(`A backup, or a command without a quote, belongs under "before".`);
    else if (entry.namesCluster === true && (list === "before" || entry.on !== "workstation"))
      refuse("Only a step of the recovery on the workstation can name the cluster.");
    else if (entry.command === undefined) placed.push(own);
    else if (parent?.entry.block !== undefined && parent.entry.skip === undefined && parent.entry.run === undefined)
      parent.commands.push(own);
    else refuse(`"command" must follow the entry of a block that runs.`);
  }
  return placed;
}

function planBlock(block: Passage, placed: Placed, context: Context): void {
  const { entry, path } = placed;
  const { commands, line, output, text } = block;
  if (entry.run !== undefined) {
    // A block of settings is the command's input, so that it follows the runbook.
    const input = commands.length === 0 ? ` <<'END_OF_BLOCK'\n${text}\nEND_OF_BLOCK` : "";
    return addRow(
      block,
      placed,
      { line, text: input === "" ? entry.run : `{ ${entry.run}\n}${input}` },
      entry,
      context,
    );
  }
  if (commands.length === 0 && entry.skip === undefined && placed.commands.length === 0)
    return void context.questions.push({
      line: path,
      message: `The block on line ${line} has no command. Give it "skip" or "run".`,
    });
  const own = new Map<Command, Placed>();
  for (const [quote = "", entries] of Map.groupBy(placed.commands, (command) => command.entry.command)) {
    const candidates = [...commands, ...output];
    const exact = candidates.filter((command) => command.text === quote);
    const hits =
      exact.length > 0 ? exact : candidates.filter((command) => hasQuote(`${command.comment}\n${command.text}`, quote));
    const message = `"${quote}" fits ${hits.length} commands of the block on line ${line}. Quote one.`;
    if (hits.length !== entries.length || hits.some((hit) => own.has(hit)))
      context.questions.push({ line: entries[0]?.path ?? path, message });
    else for (const [index, hit] of hits.entries()) own.set(hit, entries[index] as Placed);
  }
  const running = [...commands, ...output.filter((command) => own.has(command))].sort((a, b) => a.line - b.line);
  const { expect, namesCluster, on: firstOn, ...shared } = entry;
  let on = firstOn;
  for (const command of running) {
    const override = own.get(command);
    // A command's `on` holds for the rest of its block.
    on = override?.entry.on ?? on;
    const fields: Entry = {
      ...shared,
      ...(command === running.at(-1) && { expect, namesCluster }),
      ...override?.entry,
      on,
    };
    addRow(block, placed, { ...command, text: fields.run ?? command.text }, fields, context, override?.path);
    if (fields.skip === undefined) on = SAME_SHELL;
  }
}

/** A repeat also copies earlier repeats, so each can double the plan. */
const MAX_ROWS = 500;

function planText(placed: Placed, context: Context): void {
  const { entry, path } = placed;
  const { repeat, run, skip, text: quote = "" } = entry;
  const refuse = (message: string): void => void context.questions.push({ line: path, message });
  const hits = context.passages.filter(({ kind, text }) => kind === "text" && hasQuote(text, quote));
  const [paragraph] = hits;
  if (paragraph === undefined) return refuse(`No paragraph of a followed section has "${quote}".`);
  if (hits.length > 1) return refuse(`"${quote}" fits lines ${hits.map(({ line }) => line).join(", ")}. Quote more.`);
  if (repeat === undefined) {
    if (run === undefined && skip === undefined) return refuse(`Give the entry "run", "repeat" or "skip".`);
    return addRow(paragraph, placed, { line: paragraph.line, text: run ?? "" }, entry, context);
  }
  const repeated = context.passages.filter(
    (passage) => isUnder(repeat, passage) || itemsAround(passage).some((item) => hasQuote(item, repeat)),
  );
  const rows = context.rows.filter(({ block }) => repeated.some(({ line }) => line === block));
  if (rows.length === 0) return refuse(`No heading or list item "${repeat}" has steps before this entry.`);
  if (context.rows.length + rows.length > MAX_ROWS) {
    return refuse(`With this repeat, the plan has more than ${MAX_ROWS} commands. Repeat less.`);
  }

  const renames = entry.with ?? {};
  const words = Object.keys(renames).sort((a, b) => b.length - a.length);
  const rename = (text: string): string =>
    words.length === 0
      ? text
      : text.replaceAll(new RegExp(words.map(wholeWord).join("|"), "g"), (word) => renames[word] ?? word);
  const machines = new Map(
    Object.entries(renames).map(([from, to]) => [machinesOf(from, context), machinesOf(to, context)]),
  );
  for (const row of rows) {
    const [command, shells, on] = [rename(row.command), row.shells.map(rename), machines.get(row.on) ?? row.on];
    context.rows.push({
      ...row,
      command,
      shells,
      on,
      name: entry.name ?? nameOf(paragraph, context),
      repeatedAt: paragraph.line,
      path: [...row.path, ...path],
    });
  }
}

/** Plans what the runbook presumes and does not say, such as its backup. */
function planOwnCommand({ entry, path }: Placed, context: Context): void {
  const on = machinesOf(entry.on, context);
  if (entry.on === undefined)
    context.questions.push({ line: path, message: `Say with "on" which machines this is for.` });
  context.rows.push({
    line: 1,
    block: 0,
    path,
    name: entry.name ?? "Before the fault",
    part: "preparation",
    on,
    shells: [],
    entry,
    command: entry.run ?? `etcdctl snapshot save ${entry.snapshot}`,
    how: "replaced",
    isOwnText: false,
    quote: "before",
    planLine: context.source.lineOf(path),
  });
}

function addRow(
  passage: Passage,
  { path }: Placed,
  { line, text }: Pick<Command, "line" | "text">,
  entry: Entry,
  context: Context,
  ownPath = path,
): void {
  const part = path[0] === "before" ? "preparation" : "recovery";
  const quote = entry.command ?? entry.block ?? entry.text ?? "";
  const place = { line, block: passage.line, path, part, entry, name: entry.name ?? nameOf(passage, context) } as const;
  if (entry.skip !== undefined)
    return void context.rows.push({
      ...place,
      on: null,
      shells: [],
      command: entry.skip,
      how: "skipped",
      isOwnText: false,
      quote,
    });
  const previous = context.rows.findLast((row) => row.how !== "skipped" && row.part === part);
  const staysInShell = entry.on === SAME_SHELL && previous !== undefined;
  const on = staysInShell ? previous.on : machinesOf(entry.on, context);
  if (entry.on === undefined || (entry.on === SAME_SHELL && !staysInShell))
    context.questions.push({ line: ownPath, message: `Say with "on" where "${quote}" runs.` });
  // A paragraph's own `code` counts as written.
  const isWritten = entry.run === undefined || (passage.kind === "text" && passage.text.includes(`\`${entry.run}\``));
  context.rows.push({
    ...place,
    on,
    shells: staysInShell ? shellsAfter(previous) : [],
    command: text,
    isOwnText: entry.run === undefined,
    ...(isWritten ? { how: "as written" } : { how: "replaced", quote }),
    ...(!isWritten && entry.expect === undefined && { planLine: context.source.lineOf(ownPath) }),
  });
}

/** Translates the runbook's words for machines into the drill's. */
function machinesOf(on: string | undefined, { source }: Context): string | null {
  if (on === undefined) return null;
  const machines = new Map(Object.entries(source.plan.machines ?? {}));
  const names = (machines.has(on) ? [on] : on.split(/,\s*/)).map((word) => machines.get(word) ?? word);
  return names.includes(UNANSWERED) ? null : names.join(", ");
}

/** The list items that hold the passage, and a paragraph itself. */
function itemsAround({ items, kind, text }: Passage): readonly string[] {
  return kind === "text" ? [...items, text] : items;
}

function nameOf(passage: Passage, { source }: Context): string {
  const item = itemsAround(passage).findLast((text) => /^\d+[.)] /.test(text));
  return (
    excerpt(sentencesOf(item ?? "")[0] ?? "") || passage.headings.at(passage.tab === null ? -1 : -2) || source.file
  );
}

/** Returns a pattern that matches the phrase only as whole words, so that `etcd-1` does not match in `etcd-10`. */
export function wholeWord(phrase: string): string {
  return `${/^\w/.test(phrase) ? String.raw`(?<![\w$-])` : ""}${RegExp.escape(phrase)}${/\w$/.test(phrase) ? String.raw`(?![\w-])` : ""}`;
}
