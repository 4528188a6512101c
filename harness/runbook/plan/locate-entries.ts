/** Finds the code block or paragraph that each entry of a plan selects. */
import { hasQuote, type Block } from "../markdown/blocks.ts";
import { findBlocks } from "./align.ts";
import type { Entry, PlanPath, RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { quoteSearchIn } from "./quote-index.ts";

/** An entry with its path in the plan. */
export interface LocatedEntry {
  readonly entry: Entry;
  readonly path: PlanPath;
  /** Below a `block` entry: the entries that select one of its commands or comments. */
  readonly parts: LocatedEntry[];
  /** Unset for the plan's own command, and if the quote does not select exactly one block. */
  readonly block?: Block | undefined;
}

/** An entry whose block or paragraph was found. */
export type PlacedEntry = LocatedEntry & { readonly block: Block };

interface Context {
  readonly source: RunbookSource;
  readonly blocks: readonly Block[];
  readonly questions: Question[];
}

/** Returns the entries of `before`, then those of `steps`. Adds a question for each that is misplaced or selects nothing. */
export function locateEntries(context: Context): readonly LocatedEntry[] {
  const { blocks, questions, source } = context;
  const all = [...entriesOf("before", context), ...entriesOf("steps", context)];
  const blockByEntry = pairWithBlocks(all, context);
  const hasProseSteps = all.some(({ entry }) => entry.text !== undefined);
  const paragraphsWith = quoteSearchIn(hasProseSteps ? blocks.filter(({ kind }) => kind === "text") : []);
  const entries: LocatedEntry[] = [];

  for (const located of all) {
    const { command, text } = located.entry;
    const parent = entries.at(-1);
    const canBePart = parent !== undefined && parent.path[0] === located.path[0] && runsItsCommands(parent.entry);
    const paragraphs = text === undefined ? [] : paragraphsWith(text);
    const isComment = text !== undefined && parent?.block?.comments.some((comment) => hasQuote(comment.text, text));

    if (canBePart && (command !== undefined || (isComment && paragraphs.length === 0))) {
      parent.parts.push(located);
    } else if (command !== undefined) {
      questions.push(ask("command-without-block", locationIn(source, located.path)));
    } else if (text === undefined) {
      entries.push({ ...located, block: blockByEntry.get(located) });
    } else {
      entries.push({ ...located, block: onlyBlockOf(paragraphs, located, context) });
    }
  }
  return entries;
}

/** The words by which the entry selects a part of the runbook. */
export function quoteIn({ block, command, text }: Entry): string | undefined {
  return command ?? text ?? block;
}

function runsItsCommands({ block, run, skip }: Entry): boolean {
  return block !== undefined && run === undefined && skip === undefined;
}

/** Refuses the entries that belong to the other list. */
function entriesOf(list: "before" | "steps", { questions, source }: Context): readonly LocatedEntry[] {
  const entries: LocatedEntry[] = [];

  for (const [index, entry] of (source.plan[list] ?? []).entries()) {
    const path = [list, index];

    if (list === "steps" && (quoteIn(entry) === undefined || entry.backup === true)) {
      questions.push(ask("belongs-before", locationIn(source, path)));
    } else if (entry.namesCluster === true && (list === "before" || entry.on !== "workstation")) {
      questions.push(ask("cannot-name-cluster", locationIn(source, path)));
    } else {
      entries.push({ entry, path, parts: [] });
    }
  }
  return entries;
}

function pairWithBlocks(
  entries: readonly LocatedEntry[],
  context: Context,
): ReadonlyMap<LocatedEntry, Block | undefined> {
  const blockEntries = entries.filter(({ entry }) => entry.block !== undefined);
  const quotes = blockEntries.map(({ entry, path }) => ({
    quote: entry.block ?? "",
    isBefore: path[0] === "before",
    isReordered: entry.reason !== undefined,
  }));

  const codeBlocks = context.blocks.filter(({ kind }) => kind === "code");
  const candidates = findBlocks(quotes, codeBlocks, context.source.plan.reviewed !== undefined);
  return new Map(
    blockEntries.map((located, index) => [located, onlyBlockOf(candidates[index] ?? [], located, context)]),
  );
}

function onlyBlockOf(
  candidates: readonly Block[],
  { entry, path }: LocatedEntry,
  { questions, source }: Context,
): Block | undefined {
  if (candidates.length === 1) return candidates[0];

  const kind = entry.text === undefined ? "block" : "paragraph";
  const problem = candidates.length === 0 ? "unknown" : "ambiguous";
  const details = { quote: quoteIn(entry) ?? "", lines: candidates.map(({ line }) => line) };
  questions.push(ask(`${problem}-${kind}`, locationIn(source, path), details));
  return undefined;
}
