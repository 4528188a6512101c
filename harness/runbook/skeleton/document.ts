/** Edits a plan as a YAML document, so that its comments stay. */
import { isAlias, isMap, isNode, isSeq, parseDocument, visit, type Document, type YAMLSeq } from "yaml";
import { printable } from "../../core/index.ts";
import type { Entry, PlanPath } from "../plan/plan-file.ts";

const ORDER = [
  "runbook",
  "workingDirectory",
  "machines",
  "values",
  "secrets",
  "variables",
  "before",
  "steps",
  "skip",
  "promises",
  "reviewed",
];

export function parsePlanDocument(planText: string): Document {
  const document: Document = parseDocument(planText, { schema: "failsafe" });

  // Nothing can be added to a field that is an alias, so it gets a copy.
  for (const field of ORDER) {
    if (isAlias(document.get(field))) {
      document.set(field, document.createNode((document.toJS() as Record<string, unknown>)[field]));
    }
  }
  return document;
}

export function formatPlan(document: Document): string {
  const { contents } = document;
  // An anchor must stay above its aliases.
  if (isMap(contents) && !hasAlias(document)) {
    contents.items.sort((a, b) => ORDER.indexOf(String(a.key)) - ORDER.indexOf(String(b.key)));
  }
  return document.toString({ lineWidth: 0 });
}

function hasAlias(document: Document): boolean {
  let isFound = false;
  visit(document, {
    Alias: () => {
      isFound = true;
    },
  });
  return isFound;
}

/** Sets a field, unless the plan has it already. */
export function setNew(document: Document, path: PlanPath, value: string): void {
  if (!document.hasIn(path)) document.setIn(path, value);
}

/** Inserts an entry after a position in a list. Without an index, it goes first. */
export function insert(
  document: Document,
  [list = "steps", index = -1]: PlanPath,
  entry: Entry,
  comment: readonly string[] = [],
): void {
  if (!isSeq(document.get(list))) document.set(list, document.createNode([]));
  const sequence = document.get(list) as YAMLSeq;
  const position = Number(index) + 1;

  // The plan's schema has only strings.
  const flagAsText = (_key: unknown, value: unknown): unknown => (value === true ? "true" : value);
  const node = document.createNode(entry, flagAsText, { flow: true });
  node.commentBefore = toComment(comment);
  node.spaceBefore = position > 0;

  // The parser gives the first entry's comment to the list.
  const [first] = sequence.items;
  if (position === 0 && isNode(first)) {
    first.commentBefore = [sequence.commentBefore, first.commentBefore].filter(Boolean).join("\n");
    first.spaceBefore = true;
    sequence.commentBefore = null;
  }

  sequence.flow = false;
  sequence.items.splice(position, 0, node);
}

/** Adds an entry at the end of a list. */
export function append(document: Document, list: "before" | "steps", entry: Entry, comment?: readonly string[]): void {
  const sequence = document.get(list);
  const length = isSeq(sequence) ? sequence.items.length : 0;
  insert(document, [list, length - 1], entry, comment);
}

/** Joins lines to the text of a YAML comment. They may come from a runbook, so control characters are escaped. */
export function toComment(lines: readonly string[]): string {
  return lines.map((line) => ` ${printable(line)}`.trimEnd() || " ").join("\n");
}

/** Removes the list too, if this was its last key. */
export function removeKey(document: Document, list: "skip" | "values", key: string): void {
  const map = document.get(list);
  if (!isMap(map)) return;

  map.delete(key);
  if (map.items.length === 0) document.delete(list);
}

/** Removes the `command` entries below a block's entry. */
function removeCommandEntries(document: Document, [list = "steps", index]: PlanPath): void {
  const next = [list, Number(index) + 1];
  while (document.hasIn([...next, "command"])) document.deleteIn(next);
}

/** A block's entry takes those of its commands with it. */
export function removeEntry(document: Document, path: PlanPath): void {
  if (document.hasIn([...path, "block"])) removeCommandEntries(document, path);
  document.deleteIn(path);
}
