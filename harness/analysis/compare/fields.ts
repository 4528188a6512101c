/** Compares the fields of two versions. A difference is reported unless this file lists it as stricter. */
import { isDeepStrictEqual } from "node:util";
import { parseDurationMs, unique } from "../../core/index.ts";

type Value = string | readonly string[] | undefined;

/** Values by their paths, such as `cluster.auth`. */
export type Fields = Readonly<Record<string, Value>>;

/** A change to a drill that needs a reviewer's consent. A side is undefined if that version lacks the subject. */
export interface Difference {
  readonly subject: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

type Rule = readonly [path: RegExp, isStricter: (before: Value, after: Value) => boolean];

/** The changes by which a plan makes its drill stricter, apart from its commands. */
export const STRICTER_PLAN: readonly Rule[] = [
  [/^objectives\.(?:rto|rpo)$/, isNoLonger],
  [/^(?:mayDelete|plan\.promises\.settings)$/, hasNoNewItem],
  [/^plan\.promises\.(?:names|quota|revisions)$|^plan\.skip\./, isRemoved],
];

/** The changes by which a plan makes one command stricter. */
export const STRICTER_COMMAND: readonly Rule[] = [
  [/^mayFail$/, (_before, after) => after === undefined || after === "false"],
  [/^(?:reason|retry|skip)$/, isRemoved],
];

/** An RPO of null allows any loss. */
function isNoLonger(before: Value, after: Value): boolean {
  const limitOf = (value: Value): number => parseDurationMs(String(value)) ?? Infinity;
  return limitOf(after) <= limitOf(before);
}

function hasNoNewItem(before: Value = [], after: Value = []): boolean {
  return [after].flat().every((item) => [before].flat().includes(item));
}

function isRemoved(_before: Value, after: Value): boolean {
  return after === undefined;
}

/** Lists the fields that differ, except where a rule finds the head stricter. */
export function compareFields(base: Fields, head: Fields, rules: readonly Rule[] = []): readonly Difference[] {
  return unique([...Object.keys(base), ...Object.keys(head)]).flatMap((subject) => {
    const before = base[subject];
    const after = head[subject];
    if (isDeepStrictEqual(before, after)) return [];
    if (rules.some(([path, isStricter]) => path.test(subject) && isStricter(before, after))) return [];

    return { subject, before: formatValue(before), after: formatValue(after) };
  });
}

/** Escapes nothing, so that the filter still recognizes a secret. */
function formatValue(value: Value): string | undefined {
  return typeof value === "object" ? `[${value.join(", ")}]` : value;
}
