/** Compares the entries of two versions of a plan, whose runbook may have changed too. */
import { isDeepStrictEqual } from "node:util";
import { compareFields, HARMLESS_IN_ENTRY, type Difference, type Fields } from "./fields.ts";

/** An entry of a plan, with the text that it selects in the runbook. */
export interface DescribedEntry {
  readonly list: string;
  /** `own` is a command or a snapshot that the plan adds. Its quote and its selected text are empty. */
  readonly kind: "block" | "command" | "text" | "own";
  readonly quote: string;
  readonly selected: string;
  /** All fields except the quote. */
  readonly fields: Fields;
  /** The entries for the commands and comments of its block. */
  readonly parts: readonly DescribedEntry[];
}

/** A plan's entries, and each block, paragraph, command and comment of its runbook. */
export interface DescribedSteps {
  readonly entries: readonly DescribedEntry[];
  readonly texts: readonly string[];
}

/** The texts that only one version of the runbook has. An edited text is in both lists. */
interface RunbookEdit {
  readonly removed: readonly string[];
  readonly added: readonly string[];
}

type Entries = readonly DescribedEntry[];
type EntryTest = (before: DescribedEntry, after: DescribedEntry) => boolean;

/** Lists the differences, except those by which the plan only follows its runbook. */
export function compareSteps(base: DescribedSteps, head: DescribedSteps): readonly Difference[] {
  const edit = { removed: without(base.texts, head.texts), added: without(head.texts, base.texts) };
  return compareEntries(base.entries, head.entries, edit);
}

/** Removes one text for each of `others`, because a runbook can have the same command twice. */
function without(texts: readonly string[], others: readonly string[]): readonly string[] {
  const remaining = [...texts];

  for (const other of others) {
    if (remaining.includes(other)) remaining.splice(remaining.indexOf(other), 1);
  }
  return remaining;
}

function compareEntries(base: Entries, head: Entries, edit: RunbookEdit): readonly Difference[] {
  const baseByHead = matchEntries(base, head, edit);
  const kept = new Set(baseByHead.values());
  const differences: Difference[] = [];

  for (const entry of base) {
    if (kept.has(entry) || isHarmlessToRemove(entry, edit)) continue;
    differences.push({ subject: subjectOf(entry), before: formatEntry(entry), after: undefined });
  }

  for (const entry of head) {
    const before = baseByHead.get(entry);

    if (before !== undefined) {
      differences.push(...compareEntry(before, entry));
    } else if (!isPlainBlock(entry)) {
      differences.push({ subject: subjectOf(entry), before: undefined, after: formatEntry(entry) });
    }
    differences.push(...compareEntries(before?.parts ?? [], entry.parts, edit));
  }

  return [...differences, ...compareOrder(base, head, baseByHead)];
}

/** A quote that now selects another text, while the old one is still there, is a removed entry and a new one. */
function matchEntries(base: Entries, head: Entries, edit: RunbookEdit): ReadonlyMap<DescribedEntry, DescribedEntry> {
  const hasSameText: EntryTest = (a, b) => a.selected === b.selected;
  const isEdited: EntryTest = (a, b) => edit.removed.includes(a.selected) && edit.added.includes(b.selected);

  const surestFirst: readonly EntryTest[] = [
    (a, b) => hasSameText(a, b) && hasSameFields(a, b) && a.quote === b.quote,
    (a, b) => hasSameText(a, b) && hasSameFields(a, b),
    hasSameText,
    (a, b) => isEdited(a, b) && a.quote === b.quote,
    (a, b) => isEdited(a, b) && hasSameFields(a, b) && base.indexOf(a) === head.indexOf(b),
    (a, b) => isEdited(a, b) && sharesMostWords(a, b),
  ];

  const baseByHead = new Map<DescribedEntry, DescribedEntry>();
  const unmatched = new Set(base);
  for (const isSameEntry of surestFirst) {
    for (const after of head.filter((entry) => !baseByHead.has(entry))) {
      const before = unmatched.values().find((entry) => entry.kind === after.kind && isSameEntry(entry, after));
      if (before === undefined) continue;

      baseByHead.set(after, before);
      unmatched.delete(before);
    }
  }
  return baseByHead;
}

function hasSameFields(a: DescribedEntry, b: DescribedEntry): boolean {
  return a.list === b.list && isDeepStrictEqual(a.fields, b.fields);
}

function sharesMostWords(a: DescribedEntry, b: DescribedEntry): boolean {
  const words = new Set(a.selected.split(/\s+/));
  const otherWords = new Set(b.selected.split(/\s+/));
  return 2 * words.intersection(otherWords).size >= Math.max(words.size, otherWords.size);
}

function isHarmlessToRemove({ fields, kind, quote, selected }: DescribedEntry, edit: RunbookEdit): boolean {
  const isTextGone = edit.removed.includes(selected) && !edit.added.some((text) => text.includes(quote));
  const isOnlyAllowance = kind === "command" && compareFields(fields, {}, HARMLESS_IN_ENTRY).length === 0;
  return isTextGone || isOnlyAllowance;
}

/** Such an entry is in the runbook's order, because any other order needs a `reason`. */
function isPlainBlock({ fields, kind }: DescribedEntry): boolean {
  return kind === "block" && Object.keys(fields).every((name) => name === "on");
}

function compareEntry(before: DescribedEntry, after: DescribedEntry): readonly Difference[] {
  const isNoLongerSkipped = before.fields["skip"] !== undefined && before.list === after.list && isPlainBlock(after);
  if (isNoLongerSkipped) return [];

  const fieldsOf = ({ fields, list }: DescribedEntry): Fields => ({ ...fields, list });
  return compareFields(fieldsOf(before), fieldsOf(after), HARMLESS_IN_ENTRY).map((difference) => ({
    ...difference,
    subject: `${subjectOf(after)}.${difference.subject}`,
  }));
}

/** Reports each entry that has passed another one, unless the runbook decides their order. */
function compareOrder(
  base: Entries,
  head: Entries,
  baseByHead: ReadonlyMap<DescribedEntry, DescribedEntry>,
): readonly Difference[] {
  const oldIndexOf = (entry: DescribedEntry): number => base.indexOf(baseByHead.get(entry) ?? entry);
  const isPlacedByPlan = ({ fields, kind }: DescribedEntry): boolean => kind === "own" || "reason" in fields;
  const isOrderedByPlan: EntryTest = (a, b) =>
    isPlacedByPlan(a) || isPlacedByPlan(b) || (a.selected === b.selected && !hasSameFields(a, b));

  const kept = head.filter((entry) => baseByHead.has(entry));
  return kept.flatMap((entry, index) => {
    const later = kept.slice(index + 1);
    const passed = later.find((other) => oldIndexOf(other) < oldIndexOf(entry) && isOrderedByPlan(entry, other));
    if (passed === undefined) return [];

    const other = subjectOf(passed);
    return { subject: subjectOf(entry), before: `runs after ${other}`, after: `runs before ${other}` };
  });
}

function subjectOf({ fields, kind, list, quote }: DescribedEntry): string {
  const ownField = "snapshot" in fields ? "snapshot" : "run";
  const label = kind === "own" ? `${ownField}: ${String(fields[ownField])}` : `${kind}: ${quote}`;
  return `plan.${list}[${label}]`;
}

function formatEntry({ fields }: DescribedEntry): string {
  const pairs = Object.entries(fields).map(([name, value]) => `${name}: ${String(value)}`);
  return `{ ${pairs.join(", ")} }`;
}
