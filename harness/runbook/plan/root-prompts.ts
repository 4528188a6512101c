/** Applies the plan's `rootPrompt`, which says whether a `#` in a block is root's prompt or starts a comment. */
import type { Block } from "../markdown/blocks.ts";
import { locateEntries, type LocatedEntry, type PlacedEntry } from "./locate-entries.ts";
import type { RunbookSource } from "./plan-file.ts";
import { ask, locationIn, type Question } from "./question.ts";

/** For each block in which the plan takes `#` for a prompt, the block with those commands. */
export function promptedBlocksOf(blocks: readonly Block[], source: RunbookSource): ReadonlyMap<Block, Block> {
  const { before = [], steps = [] } = source.plan;
  if (![...before, ...steps].some(({ rootPrompt }) => rootPrompt === true)) return new Map();

  const entries = locateEntries({ blocks, source, questions: [] });
  const prompted = [...entriesByBlock(entries)].filter(([, ownEntries]) => answerOf(ownEntries) === true);
  return new Map(prompted.map(([block]) => [block, { ...block, ...block.rootPrompt?.content }]));
}

/** Asks about each block that may have root's prompt, and refuses an answer for a block that cannot have it. */
export function checkRootPrompts(entries: readonly PlacedEntry[], source: RunbookSource): readonly Question[] {
  return [...entriesByBlock(entries)].flatMap(([{ rootPrompt }, ownEntries]) => {
    const answering = ownEntries.filter(({ entry }) => entry.rootPrompt !== undefined);

    if (rootPrompt === undefined) {
      const details = { name: "rootPrompt", why: 'no command of the block follows a "#"' };
      return answering.map(({ path }) =>
        ask("field-without-effect", locationIn(source, [...path, "rootPrompt"]), details),
      );
    }

    const needsAnswer = rootPrompt.isPlausible || answering.length > 0;
    if (!needsAnswer || answerOf(ownEntries) !== undefined) return [];

    const paths = (answering.length > 0 ? answering : ownEntries.slice(0, 1)).map(({ path }) => path);
    const { promptedCommands } = rootPrompt;
    const location = { ...locationIn(source, promptedCommands[0]?.line ?? 1), after: paths[0] };
    return ask("root-prompt", location, {
      commands: promptedCommands.map(({ text }) => text),
      entries: paths.map((path) => `${source.planFile}:${source.lineOf(path)}`),
    });
  });
}

/** Leaves out the entries that skip their block, because nothing of it runs in either reading. */
function entriesByBlock(entries: readonly LocatedEntry[]): ReadonlyMap<Block, readonly LocatedEntry[]> {
  const running = entries.filter(
    (located): located is PlacedEntry => located.block?.kind === "code" && located.entry.skip === undefined,
  );
  return Map.groupBy(running, ({ block }) => block);
}

/** One entry answers for all entries of its block. Undefined if none does, or if they disagree. */
function answerOf(entries: readonly LocatedEntry[]): boolean | undefined {
  const [answer, otherAnswer] = new Set(entries.flatMap(({ entry }) => entry.rootPrompt ?? []));
  return typeof answer === "boolean" && otherAnswer === undefined ? answer : undefined;
}
