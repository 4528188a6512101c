/** Words the facts of a failure: the cluster's state, the steps that led there, and what to do. */
import { docsPath, listOf } from "../../core/index.ts";
import { locationOfStep, type Cause, type DrillResult, type SourceLocation } from "../judge/index.ts";
import { entriesOf, type Ledger, type StepEntry } from "../../ledger/index.ts";
import type { FailedStep } from "./steps.ts";

type FailureState = NonNullable<DrillResult["troubles"]>[number];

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

/** @param hosts where it was logged, if the context does not say that. */
export function describeQuote(state: FailureState | undefined, hosts?: string): string | undefined {
  const source = hosts === undefined ? state?.quoteSource : `${state?.quoteSource} on ${hosts}`;
  return state?.quote ? `${source} logged: "${state.quote}"` : undefined;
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

  const candidates = failureStates
    .filter(({ state }) => state === "exits" || state === "no-quorum")
    .filter(({ nodes }) => starts.some(({ node }) => nodes.includes(node)));

  // Members that start in parallel may fail with different errors.
  return candidates.find(({ nodes }) => step.node !== null && nodes.includes(step.node)) ?? candidates[0];
}

/** The mistake at the failed step itself, or else an earlier one that has left a member unhealthy. */
export function findCauseOfStop(ledger: Ledger, result: DrillResult, failedStep: FailedStep): Cause | undefined {
  const candidates = (result.causes ?? []).filter(({ isSideEffect }) => !isSideEffect);
  const atStop = candidates.find(({ places }) => hasLocation(places, failedStep.location));
  if (atStop !== undefined) return atStop;

  // A step that has missed a dependency would also have failed without a mistake at another line.
  if (result.stop?.hint !== undefined || result.troubles === undefined) return undefined;

  const earlierLocations = entriesOf(ledger, "step")
    .filter(({ startMs }) => startMs !== null && startMs < (failedStep.step.endMs ?? Infinity))
    .map((step) => locationOfStep(ledger, step));
  return candidates.find(
    ({ places }) => places.length === 0 || places.some((place) => hasLocation(earlierLocations, place)),
  );
}

export function hasLocation(locations: readonly SourceLocation[], { file, line }: SourceLocation): boolean {
  return locations.some((location) => location.file === file && location.line === line);
}

/** For a text without code frames: each cause with its lines and its fix. */
export function describeCausesWithFixes({ causes = [] }: DrillResult): readonly string[] {
  return causes.map((cause) => describeCause(cause) + (cause.fix === null ? "" : ` Fix: ${cause.fix}`));
}

export function describeCause({ action, places }: Pick<Cause, "action" | "places">): string {
  return `${describeLocations(places)} ${action}`;
}

/** Only helps while the cluster is still there: in a pause of `--debug`, or after `--keep`. */
export function describeHowToRecover({ troubles: failureStates = [] }: DrillResult): readonly string[] {
  const page = docsPath("how-to/bring-a-cluster-back.md");
  const [heading] = failureStates.flatMap(({ state }) => (state && HEADING_BY_STATE[state]) ?? []);

  return heading === undefined ? [] : [`To recover from this state, see ${page}#${heading}`];
}

function describeLocations(places: readonly SourceLocation[]): string {
  return places.length === 0 ? "The runbook" : listOf(places.map(describeLocation));
}

function describeLocation({ calledAt, file, line }: SourceLocation): string {
  return calledAt === undefined ? `${file}:${line}` : `${file}:${line} (called at line ${calledAt})`;
}
