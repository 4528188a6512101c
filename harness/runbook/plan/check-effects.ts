/** Refuses the entries, fields and `with` keys that change nothing, because their author expects something of them. */
import { UNANSWERED, type Entry, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { quoteIn, type LocatedEntry } from "./locate-entries.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { fillEntryValues } from "./values.ts";

type Field = keyof Entry;

const FIELDS_OF_SKIPPED_TEXT: ReadonlySet<Field> = new Set(["block", "command", "text", "skip", "if", "name"]);
const FIELDS_OF_LAST_COMMAND: ReadonlySet<Field> = new Set(["expect", "namesCluster", "saveOutput"]);

/** @param plannedCommands the commands before values are put in. */
export function* checkEffects(
  entries: readonly LocatedEntry[],
  plannedCommands: readonly PlannedCommand[],
  source: RunbookSource,
): Iterable<Question> {
  const commandsByEntry = Map.groupBy(plannedCommands, ({ path }) => path);
  const entriesByBlock = Map.groupBy(entries, ({ block }) => block);
  const running = plannedCommands.filter(({ how }) => how !== "skipped");
  const runningByList = Map.groupBy(running, ({ path }) => path[0]);

  for (const located of entries) {
    const { block, entry, parts, path } = located;
    const commands = commandsByEntry.get(path) ?? [];
    const firstRunning = runningByList.get(path[0])?.[0];
    const lastCommand = commands.findLast((planned) => planned.entry.text === undefined);
    const situation = { isFirst: firstRunning?.path === path, endsSkipped: lastCommand?.how === "skipped" };

    yield* checkFields(located, situation, source);
    for (const part of parts) yield* checkFields(part, { isPart: true }, source);
    if (entry.block !== undefined && entry.skip === undefined) yield* checkWith(located, commands, source);

    const hasOtherEntry = entriesByBlock.get(block)?.length !== 1;
    const skipsBlock = entry.block !== undefined && entry.skip !== undefined && entry.if === undefined;
    if (block !== undefined && skipsBlock && hasOtherEntry) {
      yield askAboutEntry(path, "another entry selects the same block", source);
    }

    for (const part of parts.filter((candidate) => Object.keys(candidate.entry).length === 1)) {
      // Such an entry does have an effect on a line that looks like output, which it turns into a command.
      const selected = commands.find(({ commandPath }) => commandPath === part.path);
      const runsAnyway = block?.commands.some(({ line }) => line === selected?.line);
      if (runsAnyway) yield askAboutEntry(part.path, "its command runs in the same way without it", source);
    }
  }
}

function askAboutEntry(path: PlanPath, why: string, source: RunbookSource): Question {
  return ask("entry-without-effect", locationIn(source, path), { why });
}

interface Situation {
  /** Whether the entry selects a command or a comment of a block. */
  readonly isPart?: boolean;
  /** Whether no other entry of its list runs before it. */
  readonly isFirst?: boolean;
  /** Whether the plan skips the last command of its block. */
  readonly endsSkipped?: boolean;
}

function* checkFields({ entry, path }: LocatedEntry, situation: Situation, source: RunbookSource): Iterable<Question> {
  for (const name of Object.keys(entry) as Field[]) {
    const why = whyIgnored(name, entry, situation);
    if (why !== undefined) yield ask("field-without-effect", locationIn(source, [...path, name]), { name, why });
  }
}

function whyIgnored(field: Field, entry: Entry, { endsSkipped, isFirst, isPart }: Situation): string | undefined {
  const selectsText = quoteIn(entry) !== undefined;

  if (entry.skip !== undefined && selectsText) {
    const holdsForRestOfBlock = field === "on" && entry.command !== undefined;
    return FIELDS_OF_SKIPPED_TEXT.has(field) || holdsForRestOfBlock ? undefined : "the entry is skipped";
  }
  if (FIELDS_OF_LAST_COMMAND.has(field) && endsSkipped) {
    return "it applies to the block's last command, which is skipped";
  }

  switch (field) {
    case "rootPrompt":
    case "with":
      return entry.block === undefined ? 'only a "block" entry can have it' : undefined;
    case "reason":
    case "skip":
      if (isPart) return "the commands of a block always run in the runbook's order";
      return selectsText ? undefined : "the entry selects no text of the runbook";
    case "parallel":
      return isFirst && entry.parallel === "with previous" ? "no entry runs before this one" : undefined;
    default:
      return undefined;
  }
}

/** A key has an effect if the commands differ without it. */
function* checkWith(
  { entry, path }: LocatedEntry,
  commands: readonly PlannedCommand[],
  source: RunbookSource,
): Iterable<Question> {
  const running = commands.filter(({ how }) => how !== "skipped");
  if (commands.length === 0) return;

  const pairs = Object.entries(entry.with ?? {});
  const scriptWith = (some: typeof pairs): string =>
    running.map((planned) => fillEntryValues(planned, Object.fromEntries(some), source).command).join("\n");

  for (const [name, value] of pairs) {
    const otherPairs = pairs.filter(([key]) => key !== name);
    if (value === UNANSWERED || scriptWith(otherPairs) !== scriptWith(pairs)) continue;

    yield ask("with-without-effect", locationIn(source, [...path, "with", name]), { name });
  }
}
