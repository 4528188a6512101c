/** Edits a plan as a YAML document, so that its comments stay. */
import { isAlias, isMap, isSeq, parseDocument, visit, type Document, type YAMLSeq } from "yaml";
import type { Entry, PlanPath } from "../plan/plan-file.ts";

const ORDER = ["runbook", "machines", "values", "variables", "before", "steps", "skip", "promises", "reviewed"];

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

/** Inserts items after a position in a list. Without an index, they go first. */
export function insert(
  document: Document,
  [list = "steps", index = -1]: PlanPath,
  items: readonly (Entry | string)[],
): void {
  if (!isSeq(document.get(list))) document.set(list, document.createNode([], { flow: list === "variables" }));

  // The plan's schema has only strings.
  const flagAsText = (_key: unknown, value: unknown): unknown => (value === true ? "true" : value);
  const nodes = items.map((item) => document.createNode(item, flagAsText, { flow: true }));

  const sequence = document.get(list) as YAMLSeq;
  sequence.flow = list === "variables";
  sequence.items.splice(Number(index) + 1, 0, ...nodes);
}

/** Removes the list too, if this was its last key. */
export function removeKey(document: Document, list: "machines" | "skip" | "values", key: string): void {
  const map = document.get(list);
  if (!isMap(map)) return;

  map.delete(key);
  if (map.items.length === 0) document.delete(list);
}

/** Removes the `command` entries below a block's entry. */
export function removeCommandEntries(document: Document, [list = "steps", index]: PlanPath): void {
  const next = [list, Number(index) + 1];
  while (document.hasIn([...next, "command"])) document.deleteIn(next);
}

/** A block's entry takes those of its commands with it. */
export function removeEntry(document: Document, path: PlanPath): void {
  if (document.hasIn([...path, "block"])) removeCommandEntries(document, path);
  document.deleteIn(path);
}
