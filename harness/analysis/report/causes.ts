/** Words the facts of a failure: the cluster's state, the steps that led there, and what to do. */
import { docsPath, listOf, unique } from "../../core/index.ts";
import type { Cause, DrillResult, SourceLocation } from "../judge/index.ts";
import { entriesOf, type Ledger, type StepEntry } from "../../ledger/index.ts";
import { hasSentence } from "./plain-text.ts";

type FailureState = NonNullable<DrillResult["troubles"]>[number];

/** result.json has the rest. */
const MAX_OTHER_STEPS = 4;

const HEADING_BY_STATE: Readonly<Record<NonNullable<FailureState["state"]>, string | undefined>> = {
  "outside-unit": "outside-its-unit",
  "data-missing": "data-is-missing",
  "stale-process": "never-restarted",
  exits: "a-member-exits",
  split: "different-clusters",
  "no-quorum": "no-quorum",
  "member-down": "a-member-is-down",
  // This state covers every other failure, so no advice fits it.
  "no-writes": undefined,
};

/** The state's sentence, without its quote. */
export function conditionOf({ condition, summary }: FailureState): string {
  return condition ?? summary;
}

export function describeQuote(state: FailureState | undefined): string | undefined {
  return state?.quote ? `${state.quoteSource} logged: "${state.quote}"` : undefined;
}

/** The state that made this step fail: the step started a member, which then exited or had no quorum. */
export function stateBehindStop(
  ledger: Ledger,
  { troubles: failureStates = [] }: DrillResult,
  step: StepEntry,
): FailureState | undefined {
  const { endMs, startMs } = step;
  if (startMs === null || endMs === null) return undefined;

  // A process event tells a step's start from a restart by systemd, but may be recorded after the step has ended.
  const runbookStarts = entriesOf(ledger, "process").filter(
    ({ actor, atMs, event }) => event === "started" && actor === "runbook" && atMs >= startMs,
  );
  const starts = entriesOf(ledger, "member-state")
    .filter(({ startedAtMs }) => startMs <= startedAtMs && startedAtMs <= endMs)
    .filter(({ node }) => runbookStarts.some((start) => start.node === node));

  return failureStates
    .filter(({ state }) => state === "exits" || state === "no-quorum")
    .find(({ nodes }) => starts.some(({ node }) => nodes.includes(node)));
}

/**
 * For the reports: the members' errors, the causes with their fixes, other changes, and how to recover.
 * @param shown the text of the verdict, which is not repeated.
 */
export function adviceOf({ causes = [], troubles: failureStates = [] }: DrillResult, shown = ""): readonly string[] {
  const unquotedStates = failureStates.filter(({ quote }) => !shown.includes(quote ?? ""));
  const otherCauses = causes.filter(({ action, fix }) => !hasSentence(shown, fix ?? action));

  return [
    ...unquotedStates.flatMap((state) => describeQuote(state) ?? []),
    ...otherCauses.map((cause) => describeCause(cause) + (cause.fix === null ? "" : ` Fix: ${cause.fix}`)),
    ...describeOtherSteps(failureStates, causes),
    ...describeHowToRecover(failureStates).filter((link) => !shown.includes(link)),
  ];
}

export function describeCause({ action, places }: Pick<Cause, "action" | "places">): string {
  return `${describeLocations(places)} ${action}`;
}

/** Names each line once. These steps have changed a sick member, and may all be sound. */
function describeOtherSteps(failureStates: readonly FailureState[], causes: readonly Cause[]): readonly string[] {
  const namedLocations = new Set(causes.flatMap(({ places }) => places.map(describeLocation)));
  const lines: string[] = [];

  for (const { action, places } of failureStates.flatMap(({ differences }) => differences)) {
    const names = places.map(describeLocation);
    if (names.length > 0 && names.every((name) => namedLocations.has(name))) continue;

    for (const name of names) namedLocations.add(name);
    lines.push(`Since the fault: ${describeLocations(places)} ${action}.`);
  }
  return unique(lines).slice(0, MAX_OTHER_STEPS);
}

export function describeHowToRecover(failureStates: readonly FailureState[] = []): readonly string[] {
  const page = docsPath("how-to/bring-a-cluster-back.md");
  const headings = failureStates.flatMap(({ state }) => (state && HEADING_BY_STATE[state]) ?? []);
  const anchors = headings.map((heading) => `#${heading}`);

  return anchors.length === 0 ? [] : [`To recover from this state, see ${page}${listOf(anchors)}`];
}

function describeLocations(places: readonly SourceLocation[]): string {
  return places.length === 0 ? "The runbook" : listOf(places.map(describeLocation));
}

function describeLocation({ calledAt, file, line }: SourceLocation): string {
  return calledAt === undefined ? `${file}:${line}` : `${file}:${line} (called at line ${calledAt})`;
}
