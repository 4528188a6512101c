/** Words the facts of a failure: the cluster's state, the steps that led there, and what to do. */
import { listOf, unique } from "../core/index.ts";
import type { Cause, DrillResult, Place } from "../judge/index.ts";

type Trouble = NonNullable<DrillResult["troubles"]>[number];

/** result.json has the rest. */
const MAX_OTHER_STEPS = 4;

const WAYS_OUT = "docs/how-to/bring-a-cluster-back.md";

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

/** The lines below the headline: the state, the decisive step with its fix, the other facts, and the ways out. */
export function adviceOf({ causes = [], findings, troubles = [] }: DrillResult, headline: string): readonly string[] {
  const [decisive, ...otherCauses] = causes;
  const states = troubles.map(({ summary }) => summary);
  const isNew = (sentence: string): boolean => !headline.toLowerCase().includes(sentence.slice(0, -1).toLowerCase());

  // A state that opens another cause stays with that cause.
  const state =
    states.find((summary) => summary === decisive?.summary) ??
    states.find((summary) => otherCauses.every((cause) => cause.summary !== summary));
  // The checks have lines of their own.
  const isFinding = findings.some(({ summary }) => summary === decisive?.summary);
  const opening = unique([state, isFinding ? undefined : decisive?.summary].filter((text) => text !== undefined));
  const said = new Set([...opening, ...otherCauses.map(({ summary }) => summary)]);
  const lines = [
    opening.filter(isNew).join(" "),
    ...(decisive === undefined ? [] : describeCause(decisive, "")),
    ...otherCauses.flatMap((cause) =>
      describeCause(cause, opening.includes(cause.summary) ? "Also: " : `Also: ${cause.summary} `),
    ),
    states.filter((sentence) => !said.has(sentence) && isNew(sentence)).join(" "),
    ...describeOtherSteps(troubles, causes),
    describeWaysOut(troubles),
  ];
  return lines.filter((line) => line !== "");
}

/** A fix follows its step at once, since it may say "after that line". */
function describeCause({ action, fix, places }: Cause, leadIn: string): readonly string[] {
  const blame = `${leadIn}${describePlaces(places)} ${action}`;
  return fix === null ? [blame] : [blame, `Fix: ${fix}`];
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

function describeWaysOut(troubles: readonly Trouble[]): string {
  const headings = unique(
    troubles.flatMap(({ state }) => (state === undefined ? [] : [`#${HEADING_BY_STATE[state]}`])),
  );
  return headings.length === 0 ? "" : `Ways out: ${WAYS_OUT}${listOf(headings)}`;
}

function describePlaces(places: readonly Place[]): string {
  return places.length === 0 ? "The runbook" : listOf(places.map(describePlace));
}

function describePlace({ calledAt, file, line }: Place): string {
  return calledAt === undefined ? `${file}:${line}` : `${file}:${line} (called at line ${calledAt})`;
}
