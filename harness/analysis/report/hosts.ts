/** Shows the user's host names beside the names of the test machines. */
import { memoize, unique } from "../../core/index.ts";
import { entriesOf, hostLabelsOf, type HostLabels, type Ledger } from "../../ledger/index.ts";

/** The fields of a report that hold sentences. All others, such as logs and details, stay as they are. */
const PROSE_FIELDS: ReadonlySet<string> = new Set([
  "action",
  "advice",
  "explanation",
  "fix",
  "headline",
  "help",
  "note",
  "stop",
  "summary",
  "title",
  "value",
]);

/** A note in a code frame. Its other rows are commands and output. */
const FRAME_NOTE = /^ +\| \^ /;

/** Output can have quotes of its own, so a quotation lasts until the last quote. */
const QUOTED = String.raw`"[^]*"|"[^]*|\x60[^\x60]*\x60|(?<!\w)'[^']*'`;

/** A fix has commands without quotes, such as `member add n2`. No command has one of these words before a host. */
const AFTER_PROSE_WORD =
  /(?:^|[ (])(?:after|and|at|because|before|between|but|by|for|from|is|of|on|once|only|so|than|that|to|until|when|while|with|added|brought|did remove|left|lists|member,?|removed) $/i;
const AT_CLAUSE_START = /(?:^|[.,:;] |(?:^| )\()$/;
const BEFORE_PREDICATE = /^(?:'s|:| [a-z])/;

/** The labels of the machines that have another name in the runbook. */
export const labelsOf = memoize((ledger: Ledger): HostLabels =>
  hostLabelsOf(ledger.header.runbook?.hosts ?? [], entriesOf(ledger, "role")),
);

/** `etcd-a (n1)` if the plan or the drill maps that host to the machine, and otherwise `n1`. */
export function hostLabel(ledger: Ledger, node: string): string {
  return labelsOf(ledger).get(node) ?? node;
}

/** Labels the machines that a sentence mentions. Leaves quotations, commands, paths and settings as they are. */
export function labelHostsIn(ledger: Ledger, sentence: string): string {
  if (labelsOf(ledger).size === 0) return sentence;

  return sentence.replaceAll(mentionPatternOf(ledger), (match: string, nodes: string | undefined, index: number) => {
    if (nodes === undefined) return match;

    const before = sentence.slice(0, index);
    const after = sentence.slice(index + match.length);
    const isSubject = AT_CLAUSE_START.test(before) && BEFORE_PREDICATE.test(after);
    if (!isSubject && !AFTER_PROSE_WORD.test(before)) return match;

    return nodes.replaceAll(/[^ ,]+/g, (word) => hostLabel(ledger, word));
  });
}

/** Matches text that must stay as it is, or else, as group 1, a list such as `n1, n2 and n3`. */
const mentionPatternOf = memoize((ledger: Ledger): RegExp => {
  const labels = labelsOf(ledger);
  const nodes = unique([...entriesOf(ledger, "node").map(({ node }) => node), ...labels.keys()]);
  const node = String.raw`(?:${anyOf(nodes)})(?=$|[ )]|'s|[.,:;](?: |$))`;

  // Some sentences include a step's name or its last words without quotes.
  const stepTexts = entriesOf(ledger, "step")
    .flatMap(({ id, outputTail }) => [id, ...outputTail.split("\n")])
    .map((text) => text.trim())
    .filter((text) => text.includes(" ") && nodes.some((name) => text.includes(name)));

  const verbatim = anyOf(unique([...stepTexts, ...labels.values()]));
  return new RegExp(`${QUOTED}|${verbatim}|(?<![^ (])(${node}(?:(?:,| and| or) ${node})*)`, "g");
});

function anyOf(texts: readonly string[]): string {
  return texts.map((text) => RegExp.escape(text)).join("|");
}

/** Copies a report, and labels the machines in all its sentences. */
export function withHostLabels<Report extends object>(ledger: Ledger, report: Report): Report {
  if (labelsOf(ledger).size === 0) return report;

  // A finding is in several lists, and must remain one object.
  const copyObject = memoize((owner: object): object =>
    Object.fromEntries(Object.entries(owner).map(([field, value]) => [field, copy(value, field)])),
  );

  function copy(value: unknown, field: string): unknown {
    if (typeof value === "string") return isProse(value, field) ? labelHostsIn(ledger, value) : value;
    if (Array.isArray(value)) return value.map((item) => copy(item, field));
    if (typeof value !== "object" || value === null || value instanceof Map) return value;

    // Callers look a step up among the ledger's entries.
    return field === "step" ? value : copyObject(value);
  }

  return copyObject(report) as Report;
}

function isProse(text: string, field: string): boolean {
  return field === "frame" ? FRAME_NOTE.test(text) : PROSE_FIELDS.has(field);
}
