/** Compares the fields of two versions. A difference is reported unless this file lists it as harmless. */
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

type Rule = readonly [path: RegExp, isHarmless: (before: Value, after: Value) => boolean];

/** The harmless changes to a drill, and to its plan apart from the entries. */
export const HARMLESS_IN_DRILL: readonly Rule[] = [
  [/^title$|^plan\.reviewed\b/, () => true],
  // This is how you edit a runbook that is on the web.
  [/^plan\.runbook\.(?:url|sha256)$/, () => true],
  [/^objectives\.(?:rto|rpo)$/, isNoLonger],
  [/^(?:mayChange|mayDelete|clientPrefixes|plan\.promises\.settings)$/, hasNoNewItem],
  [/^(?:allowOutside|controls\.selfHealing|membership\.(?:quota|revisionMayGoBack))$/, isOff],
  [/^plan\.promises\.(?:names|quota|revisions)$|^expected\.mayAlsoFail\b/, isOff],
  [/^plan\.skip\.|^application\.workload$/, isRemoved],
];

/** The harmless changes to an entry of a plan. */
export const HARMLESS_IN_ENTRY: readonly Rule[] = [
  [/^mayFail$/, isOff],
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

/** For a field that holds the user's own text. A section that is skipped for the reason "kept" is still skipped. */
function isRemoved(_before: Value, after: Value): boolean {
  return after === undefined;
}

function isOff(_before: Value, after: Value): boolean {
  return after === undefined || ["false", "null", "kept", "{}"].includes(String(after));
}

/** Lists the fields that differ, except where a rule finds the change harmless. */
export function compareFields(base: Fields, head: Fields, rules: readonly Rule[] = []): readonly Difference[] {
  return unique([...Object.keys(base), ...Object.keys(head)]).flatMap((subject) => {
    const before = base[subject];
    const after = head[subject];
    if (isDeepStrictEqual(before, after)) return [];
    if (rules.some(([path, isHarmless]) => path.test(subject) && isHarmless(before, after))) return [];

    return { subject, before: formatValue(before), after: formatValue(after) };
  });
}

/** Escapes nothing, so that the filter still recognizes a secret. */
function formatValue(value: Value): string | undefined {
  return typeof value === "object" ? `[${value.join(", ")}]` : value;
}
