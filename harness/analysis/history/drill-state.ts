/** Decides whether a drill shows that its recovery works today. The state is never better than the runs. */
import { listOf } from "../../core/index.ts";
import { isReplaced, type RunRecord } from "../judge/index.ts";
import { changedPartsOf } from "./changes.ts";
import { dayOf, startMsOf, type Trend } from "./history.ts";
import type { ProjectDrill } from "./project.ts";
import { runsSinceLastChange } from "./proof.ts";

/** Only `recovered` is a success. */
export const STATES_WORST_FIRST = [
  "failed",
  "known failure",
  "stale",
  "never run",
  "no result",
  "changed",
  "recovered",
] as const;
export type DrillState = (typeof STATES_WORST_FIRST)[number];

/** A reason why a drill is not ready, or a remark on one that is. */
export interface Verdict {
  readonly state: DrillState;
  readonly reason: string;
}

/** When the page is made, and how old a drill's last run may be. */
export interface Moment {
  readonly now: Date;
  readonly maxAgeMs: number;
}

/** The runs that started this shortly before a drill's last run belong to the same night. */
const NIGHT_MS = 12 * 3_600_000;

/** Lists all that keeps the trend from being `recovered`. */
export function findObjections(trend: Trend, drill: ProjectDrill | undefined): readonly Verdict[] {
  const lastNightStartMs = startMsOf(trend.last) - NIGHT_MS;
  const lastNight = runsSinceLastChange(trend.runs).filter((run) => startMsOf(run) >= lastNightStartMs);

  return [
    ...findFailure(trend, lastNight),
    ...findMissingResult(lastNight),
    ...(drill === undefined ? [] : findChange(trend.last, drill)),
  ];
}

/** Says so if the run is too old to show that the recovery works today. */
export function findStaleness(last: RunRecord, { maxAgeMs, now }: Moment): readonly Verdict[] {
  const isStale = now.getTime() - startMsOf(last) > maxAgeMs;
  return isStale ? [{ state: "stale", reason: `It has not run since ${dayOf(last)}.` }] : [];
}

/** For a run that was skipped or refused, or whose shard died. */
export function describeUnstarted(run: RunRecord): Verdict {
  return { state: "no result", reason: withMessage(`It could not run on ${dayOf(run)}.`, run) };
}

function findFailure({ failingSince, lastValid }: Trend, lastNight: readonly RunRecord[]): readonly Verdict[] {
  // A drill may fail for another reason today than when it began to fail.
  if (failingSince && lastValid) {
    return [{ state: "failed", reason: withMessage(`Failing since ${dayOf(failingSince)}.`, lastValid) }];
  }

  const failure = lastNight.findLast(({ outcome }) => outcome === "failed");
  if (failure !== undefined) {
    return [{ state: "failed", reason: withMessage("It failed, and passed only when it was repeated.", failure) }];
  }

  if (!lastValid?.expectsFailure) return [];
  return [{ state: "known failure", reason: withMessage("This recovery is known not to work.", lastValid) }];
}

function findMissingResult(lastNight: readonly RunRecord[]): readonly Verdict[] {
  // A retry replaces an attempt that only lacked evidence, but not one in which a check failed.
  const counts = (run: RunRecord): boolean => run.excusedFailures !== undefined || !isReplaced(run, lastNight);
  const isUnproven = ({ expectsFailure, outcome, rtoClass = "met" }: RunRecord): boolean =>
    outcome === "passed" ? !expectsFailure && rtoClass !== "met" : outcome !== "failed";

  const run = lastNight.filter(counts).findLast(isUnproven);
  return run === undefined ? [] : [{ state: "no result", reason: describeUnproven(run) }];
}

function describeUnproven(run: RunRecord): string {
  const subject = `A run on ${dayOf(run)}`;
  if (run.wasHelped) return `${subject} had a person's help, so it does not show that the runbook works.`;
  if (run.outcome === "passed") return `${subject} passed its checks, but does not show that the RTO is met.`;

  return withMessage(`${subject} neither passed nor failed.`, run);
}

function findChange(last: RunRecord, { digests, runbook }: ProjectDrill): readonly Verdict[] {
  if (digests === undefined) return [UNREADABLE];

  const parts = new Set(changedPartsOf(last.digests, digests));
  // The records of 0.8.0 have only the digest of the runbook's text.
  const isOwnRunbook = runbook !== undefined && last.runbook?.kind === "as-written";
  if (isOwnRunbook && last.runbook?.sha256 !== runbook.sha256) parts.add("runbook");
  if (parts.size === 0) return [];

  const names = [...parts].map((part) => (part === "site" ? "the servers' configuration" : `the ${part}`));
  return [{ state: "changed", reason: `Not run since ${listOf(names)} changed.` }];
}

/** For a drill of the project that has no digests. */
export const UNREADABLE: Verdict = {
  state: "no result",
  reason: "The drill or its runbook cannot be read, so it may have changed. Run it to see why.",
};

function withMessage(sentence: string, { messages, problems }: RunRecord): string {
  const [message] = [...messages, ...problems];
  return message === undefined ? sentence : `${sentence} ${message.split("\n", 1)[0]}`;
}
