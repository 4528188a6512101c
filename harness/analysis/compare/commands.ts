/** Compares the commands that two versions of a plan run, whose runbook may have changed too. */
import { isDeepStrictEqual } from "node:util";
import { compareFields, STRICTER_COMMAND, type Difference, type Fields } from "./fields.ts";

/** One run of a command, with all that the plan says about it. */
export interface DescribedCommand {
  /** Its source: a command or block of the runbook, a step in prose, or only the plan. */
  readonly kind: "code" | "prose" | "own";
  readonly text: string;
  readonly line: number;
  /** The path in the plan of the entry for its block or paragraph, and the words that this entry quotes. */
  readonly entryPath: string;
  readonly quote: string;
  /** Whether it also has an entry of its own, below that of its block. */
  readonly hasOwnEntry: boolean;
  readonly isBeforeFault: boolean;
  /** Its machines, and the merged options of its entries. */
  readonly options: Fields;
}

/** The steps of a Markdown runbook. */
export interface DescribedSteps {
  readonly commands: readonly DescribedCommand[];
  /** The plan's entries, as they are written. */
  readonly entries: unknown;
  /** Each block, paragraph, command and comment of the runbook, whether or not it runs. */
  readonly texts: readonly string[];
  /** The commands in the sections that the plan skips. */
  readonly skippedTexts: readonly string[];
}

/** The texts that only one version of the runbook has. An edited text is in both lists. */
type RunbookEdit = Readonly<Record<"removed" | "added", readonly string[]>>;
/** The same command in both versions. */
type Pair = Readonly<Record<"before" | "after", DescribedCommand>>;
type CommandTest = (a: DescribedCommand, b: DescribedCommand) => boolean;

/** Lists the differences, except those that follow from an edit of the runbook. */
export function compareSteps(base: DescribedSteps, head: DescribedSteps): readonly Difference[] {
  const edit = { removed: without(base.texts, head.texts), added: without(head.texts, base.texts) };
  const pairs = pairCommands(base, head, edit);
  const paired = new Set(pairs.flatMap(({ after, before }) => [before, after]));
  const isSamePlan = isDeepStrictEqual(base.entries, head.entries);

  const newlySkipped = without(head.skippedTexts, base.skippedTexts);
  const isStillOnPage = (command: DescribedCommand): boolean =>
    newlySkipped.some((text) => sharesMostWords(command, { text })) || !(isSamePlan || isDeletedBy(edit, command));
  const removals = base.commands
    .filter((command) => !paired.has(command) && isStillOnPage(command))
    .map((command) => ({ subject: subjectOf(command), before: formatCommand(command), after: undefined }));

  // Without a change to the plan, a command can still move into a skipped section, or before the fault.
  const movedEarlier = pairs.filter(({ after, before }) => after.isBeforeFault && !before.isBeforeFault);
  if (isSamePlan) return [...removals, ...movedEarlier.flatMap(comparePair)];

  const added = head.commands.filter((command) => !paired.has(command) && !followsRunbook(command, pairs));
  return [
    ...removals,
    ...added.map((command) => ({ subject: subjectOf(command), before: undefined, after: formatCommand(command) })),
    ...pairs.flatMap(comparePair),
    ...compareOrder(pairs, base),
  ];
}

/** Removes one text for each of `others`, because a runbook can have the same command twice. */
function without(texts: readonly string[], others: readonly string[]): readonly string[] {
  const remaining = [...texts];

  for (const other of others) {
    if (remaining.includes(other)) remaining.splice(remaining.indexOf(other), 1);
  }
  return remaining;
}

const hasSameOptions: CommandTest = (a, b) => isDeepStrictEqual(fieldsOf(a), fieldsOf(b));

/** Returns the pairs in the head's order. */
function pairCommands(base: DescribedSteps, head: DescribedSteps, edit: RunbookEdit): readonly Pair[] {
  const isEdited: CommandTest = (a, b) => edit.removed.includes(a.text) && edit.added.includes(b.text);
  const surestFirst: readonly CommandTest[] = [
    (a, b) => a.text === b.text && a.quote === b.quote && hasSameOptions(a, b),
    (a, b) => a.text === b.text && a.quote === b.quote,
    (a, b) => a.text === b.text && hasSameOptions(a, b),
    (a, b) => a.text === b.text,
    (a, b) => isEdited(a, b) && sharesMostWords(a, b) && hasSameOptions(a, b),
    (a, b) => isEdited(a, b) && sharesMostWords(a, b),
    (a, b) => isEdited(a, b) && (a.quote === b.quote || a.entryPath === b.entryPath) && hasSameOptions(a, b),
    (a, b) => isEdited(a, b) && a.quote === b.quote,
  ];

  const pairByHead = new Map<DescribedCommand, Pair>();
  const unpaired = new Set(base.commands);
  for (const isSame of surestFirst) {
    for (const after of head.commands.filter((command) => !pairByHead.has(command))) {
      const before = unpaired.values().find((command) => command.kind === after.kind && isSame(command, after));
      if (before === undefined) continue;

      pairByHead.set(after, { before, after });
      unpaired.delete(before);
    }
  }
  return head.commands.flatMap((command) => pairByHead.get(command) ?? []);
}

function sharesMostWords(a: DescribedCommand, b: { readonly text: string }): boolean {
  const words = new Set(a.text.split(/\s+/));
  const otherWords = new Set(b.text.split(/\s+/));
  return 2 * words.intersection(otherWords).size >= Math.max(words.size, otherWords.size);
}

/** A step in prose is still in the runbook if its edited paragraph has the quoted words. */
function isDeletedBy({ added, removed }: RunbookEdit, { kind, quote, text }: DescribedCommand): boolean {
  const isReworded = kind === "prose" && added.some((paragraph) => paragraph.includes(quote));
  return kind !== "own" && removed.includes(text) && !isReworded;
}

/** Whether a new command only takes the options of its existing block, or runs as written in a new recovery block. */
function followsRunbook(command: DescribedCommand, pairs: readonly Pair[]): boolean {
  const isSecondRun = pairs.some(({ after }) => after.line === command.line && after.entryPath !== command.entryPath);
  const neighbors = pairs.filter(({ after, before }) => after.entryPath === command.entryPath && !before.hasOwnEntry);
  const takesBlockOptions = !command.hasOwnEntry && neighbors.some(({ before }) => hasSameOptions(before, command));

  return !isSecondRun && (takesBlockOptions || isPlainRecovery(command));
}

function isPlainRecovery({ isBeforeFault, options }: DescribedCommand): boolean {
  return !isBeforeFault && Object.keys(options).every((name) => name === "on");
}

function comparePair({ after, before }: Pair): readonly Difference[] {
  if ("skip" in before.options && isPlainRecovery(after)) return [];

  const differences = compareFields(fieldsOf(before), fieldsOf(after), STRICTER_COMMAND);
  return differences.map((difference) => ({ ...difference, subject: `${subjectOf(after)}: ${difference.subject}` }));
}

/** Reports each command that has passed another one, unless the runbook decides their order. */
function compareOrder(pairs: readonly Pair[], { commands }: DescribedSteps): readonly Difference[] {
  const isPlacedByPlan = ({ kind, options }: DescribedCommand): boolean => kind === "own" || "reason" in options;
  const isOrderedByPlan: CommandTest = (a, b) =>
    a.entryPath === b.entryPath ? a.text === b.text : a.line === b.line || isPlacedByPlan(a) || isPlacedByPlan(b);

  return pairs.flatMap(({ after, before }, index) => {
    const wasEarlier = new Set(commands.slice(0, commands.indexOf(before)));
    const passed = pairs.slice(index).find((pair) => wasEarlier.has(pair.before) && isOrderedByPlan(after, pair.after));
    if (passed === undefined) return [];

    const other = subjectOf(passed.after);
    return { subject: subjectOf(after), before: `runs after ${other}`, after: `runs before ${other}` };
  });
}

function fieldsOf({ isBeforeFault, options }: DescribedCommand): Fields {
  return { runs: isBeforeFault ? "before the fault" : "after the fault", ...options };
}

function subjectOf({ text }: DescribedCommand): string {
  return `step "${text}"`;
}

function formatCommand(command: DescribedCommand): string {
  const pairs = Object.entries(fieldsOf(command)).map(([name, value]) => `${name}: ${String(value)}`);
  return pairs.join(", ");
}
