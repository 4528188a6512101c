/** Words the facts of a failure: the cluster's state, the steps that led there, and what to do. */
import { docsPath, listOf, unique } from "../core/index.ts";
import type { Cause, DrillResult, Place } from "../judge/index.ts";
import { entriesOf, type Ledger, type StepEntry } from "../ledger/index.ts";

type Trouble = NonNullable<DrillResult["troubles"]>[number];

/** result.json has the rest. */
const MAX_OTHER_STEPS = 4;

const HEADING_BY_STATE: Readonly<Record<NonNullable<Trouble["state"]>, string>> = {
  "outside-unit": "outside-its-unit",
  "data-missing": "data-is-missing",
  "stale-process": "never-restarted",
  exits: "a-member-exits",
  split: "different-clusters",
  "no-quorum": "no-quorum",
  "member-down": "a-member-is-down",
  "no-writes": "no-writes",
};

/** The state's sentence, without its quote. */
export function conditionOf({ condition, summary }: Trouble): string {
  return condition ?? summary;
}

export function describeQuote(state: Trouble | undefined): string | undefined {
  return state?.quote ? `${state.quoteSource} logged: "${state.quote}"` : undefined;
}

/** The state that made this step fail: a member first started while the step ran, and then exited or had no quorum. */
export function stateBehindStop(ledger: Ledger, { troubles = [] }: DrillResult, step: StepEntry): Trouble | undefined {
  const starts = entriesOf(ledger, "process").filter(
    ({ actor, atMs, event }) =>
      event === "started" && actor === "runbook" && (step.startMs ?? Infinity) <= atMs && atMs <= (step.endMs ?? 0),
  );

  return troubles
    .filter(({ state }) => state === "exits" || state === "no-quorum")
    .find(({ nodes }) => starts.some(({ node }) => nodes.includes(node)));
}

/** What the reports add to the verdict: every cause with its fix, other changes to the members, and how to recover. */
export function adviceOf({ causes = [], troubles = [] }: DrillResult): readonly string[] {
  return [
    ...causes.map((cause) => describeCause(cause) + (cause.fix === null ? "" : ` Fix: ${cause.fix}`)),
    ...describeOtherSteps(troubles, causes),
    ...describeHowToRecover(troubles),
  ];
}

export function describeCause({ action, places }: Pick<Cause, "action" | "places">): string {
  return `${describePlaces(places)} ${action}`;
}

/** Names each line once. These steps have changed a sick member, and may all be sound. */
function describeOtherSteps(troubles: readonly Trouble[], causes: readonly Cause[]): readonly string[] {
  const namedPlaces = new Set(causes.flatMap(({ places }) => places.map(describePlace)));
  const lines: string[] = [];

  for (const { action, places } of troubles.flatMap(({ differences }) => differences)) {
    const names = places.map(describePlace);
    if (names.length > 0 && names.every((name) => namedPlaces.has(name))) continue;

    for (const name of names) namedPlaces.add(name);
    lines.push(`Since the fault: ${describePlaces(places)} ${action}.`);
  }
  return unique(lines).slice(0, MAX_OTHER_STEPS);
}

export function describeHowToRecover(troubles: readonly Trouble[] = []): readonly string[] {
  const page = docsPath("how-to/bring-a-cluster-back.md");
  const headings = troubles.flatMap(({ state }) => (state === undefined ? [] : `#${HEADING_BY_STATE[state]}`));
  return headings.length === 0 ? [] : [`To recover from this state, see ${page}${listOf(headings)}`];
}

function describePlaces(places: readonly Place[]): string {
  return places.length === 0 ? "The runbook" : listOf(places.map(describePlace));
}

function describePlace({ calledAt, file, line }: Place): string {
  return calledAt === undefined ? `${file}:${line}` : `${file}:${line} (called at line ${calledAt})`;
}
