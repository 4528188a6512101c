/** The table that answers "are we ready?": one row for each drill. */
import { formatBytes, formatLimit, plural, unique } from "../../core/index.ts";
import { recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { describeRecordedLoss, describeRecordedRecovery } from "../report/index.ts";
import { formatMeasured } from "../rto/index.ts";
import {
  describeUnstarted,
  findObjections,
  findStaleness,
  STATES_WORST_FIRST,
  UNREADABLE,
  type DrillState,
  type Moment,
  type Verdict,
} from "./drill-state.ts";
import { dayOf, isSuperseded, startMsOf, type Trend } from "./history.ts";
import type { ProjectDrill } from "./project.ts";
import { describeProof, runsSinceLastChange } from "./proof.ts";
import { conditionsOf } from "./render.ts";

/** What is known about one drill. */
export interface DrillRuns {
  readonly id: string;
  /** Undefined if the project does not have it. */
  readonly drill: ProjectDrill | undefined;
  /** One for each version, member, amount of data and so on. */
  readonly trends: readonly Trend[];
  /** Its last run that did not start. */
  readonly unstarted: RunRecord | undefined;
}

/** A drill's row, in words that every format shows. */
export interface Row {
  readonly drillId: string;
  readonly disaster: string;
  readonly state: DrillState;
  /** Whether it has a recent run that passed or failed. */
  readonly isDrilled: boolean;
  /** The trend that the figures come from. Undefined if no run has started. */
  readonly trend: Trend | undefined;
  readonly lastPass: RunRecord | undefined;
  readonly recovery: string;
  readonly loss: string;
  readonly data: string;
  /** Whether the drill had only Drillbook's default test data. */
  readonly hasOnlyTestData: boolean;
  /** Why the state is not `recovered`. */
  readonly reasons: readonly string[];
  /** What the runs prove, and what they leave out. */
  readonly proof: string;
}

const NO_FIGURE = "–";

/** A drill that runs under several conditions gets the state and the figures of the worst. */
export function rowOf({ drill, id, trends, unstarted }: DrillRuns, moment: Moment): Row {
  const judgedTrends = currentTrendsOf(trends, moment).map((trend) => ({
    trend,
    objections: findObjections(trend, drill),
  }));
  const [worst] = judgedTrends.toSorted(
    (a, b) => rankOf(a.objections) - rankOf(b.objections) || b.trend.runs.length - a.trend.runs.length,
  );

  const lastStarted = latestOf(trends.map(({ last }) => last));
  const last = latestOf([lastStarted, unstarted]);
  const objections = [
    ...(worst?.objections ?? []),
    ...(last === undefined ? [neverRun(drill)] : findStaleness(last, moment)),
    ...(unstarted !== undefined && last === unstarted ? [describeUnstarted(unstarted)] : []),
  ];

  const trend = worst?.trend;
  // The runs before an edit prove nothing about the drill as it is now.
  const isChanged = objections.some(({ state }) => state === "changed");
  const shownRun = trend?.lastValid ?? trend?.last;
  const lastValid = latestOf(trends.map((other) => other.lastValid));

  return {
    drillId: id,
    disaster: drill?.title ?? shownRun?.title ?? id,
    state: STATES_WORST_FIRST[rankOf(objections)] ?? "recovered",
    isDrilled: lastValid !== undefined && findStaleness(lastValid, moment).length === 0,
    trend,
    lastPass: trend?.runs.findLast(({ expectsFailure, outcome }) => outcome === "passed" && !expectsFailure),
    ...figuresOfRun(shownRun, drill),
    reasons: objections.map(({ reason }) => reason),
    proof: trend === undefined || isChanged ? "" : describeEvidence(trend, trends, judgedTrends.length),
  };
}

/** The date of the drill's last pass, or "never". */
export function describeLastPass({ lastPass }: Row): string {
  return lastPass === undefined ? "never" : dayOf(lastPass);
}

/** Returns the run that started last. */
export function latestOf(runs: readonly (RunRecord | undefined)[]): RunRecord | undefined {
  const givenRuns = runs.filter((run) => run !== undefined);
  return givenRuns.toSorted((a, b) => a.startedAt.localeCompare(b.startedAt)).at(-1);
}

/** Those that ran with the drill's latest run, and those that failed in the week before it. */
function currentTrendsOf(trends: readonly Trend[], { maxAgeMs }: Moment): readonly Trend[] {
  const latest = latestOf(trends.map(({ last }) => last));

  return trends.filter(({ failingSince, last }) => {
    if (failingSince !== undefined) return !isSuperseded(last, trends);

    const isRecent = startMsOf(latest ?? last) - startMsOf(last) <= maxAgeMs;
    return isRecent && JSON.stringify(last.digests) === JSON.stringify(latest?.digests);
  });
}

function rankOf(objections: readonly Verdict[]): number {
  const states: readonly DrillState[] = [...objections.map(({ state }) => state), "recovered"];
  return Math.min(...states.map((state) => STATES_WORST_FIRST.indexOf(state)));
}

function neverRun(drill: ProjectDrill | undefined): Verdict {
  const reason = drill?.digests === undefined ? UNREADABLE.reason : "The history has no run of this drill.";
  return { state: "never run", reason };
}

function figuresOfRun(
  run: RunRecord | undefined,
  drill: ProjectDrill | undefined,
): Pick<Row, "data" | "hasOnlyTestData" | "loss" | "recovery"> {
  if (run === undefined) {
    return {
      recovery: withLimit(NO_FIGURE, "RTO", drill?.rtoMs),
      loss: NO_FIGURE,
      data: NO_FIGURE,
      hasOnlyTestData: false,
    };
  }

  return {
    recovery: withLimit(describeRecovery(run), "RTO", run.rtoMs),
    loss: withLimit(describeLoss(run), "RPO", run.rpoMs),
    data: describeAmount(run),
    hasOnlyTestData: run.startBackup === undefined && run.generatedBytes === undefined,
  };
}

function withLimit(figure: string, name: string, limitMs: number | null | undefined): string {
  return typeof limitMs === "number" ? `${figure} (${name} ${formatLimit(limitMs)})` : figure;
}

function describeRecovery(run: RunRecord): string {
  const timeMs = recoveryMsOf(run);
  if (timeMs === null) return describeRecordedRecovery(run);

  const assumed = run.assumedMs === undefined ? "" : ` + ${formatMeasured(run.assumedMs)} assumed`;
  return formatMeasured(timeMs.high) + assumed;
}

function describeLoss(run: RunRecord): string {
  const { hasLostData, lostSpanMs, lostWrites } = run;
  if (lostWrites === null) return hasLostData ? "data was lost" : describeRecordedLoss(run);
  if (lostSpanMs !== undefined) return `${formatMeasured(lostSpanMs)} of data`;

  // The count covers only the test clients' writes, and not the data from before the drill.
  if (lostWrites.low === 0 && hasLostData) return "data was lost";
  if (lostWrites.low === 0) return lostWrites.isLowerBound ? "not known" : "none";

  return `${describeRecordedLoss(run)} ${lostWrites.low === 1 ? "write" : "writes"}`;
}

function describeAmount({ application, dataBytes, generatedBytes, startBackup }: RunRecord): string {
  const size = dataBytes === undefined ? "size not known" : formatBytes(dataBytes);
  const rowCount = application?.recoveredRows;
  const amount = typeof rowCount === "number" ? `${plural(rowCount, "row")} and ${size}` : size;

  if (startBackup !== undefined) return `${amount}, from your backup`;
  return generatedBytes === undefined ? `${amount}, only test data` : `${amount}, generated`;
}

function describeEvidence(trend: Trend, allTrends: readonly Trend[], currentCount: number): string {
  const sentences = [describeProof(runsSinceLastChange(trend.runs))];

  if (currentCount > 1) {
    sentences.push(`This is the worst of ${currentCount} variants: ${conditionsOf(trend.last)}.`);
  } else if (trend.last.options !== undefined) {
    sentences.push(`It ran with ${trend.last.options}.`);
  }

  const abandonedFailures = allTrends.filter(({ failingSince, last }) => failingSince && isSuperseded(last, allTrends));
  for (const { last } of abandonedFailures) {
    sentences.push(`A failing variant has not run since ${dayOf(last)}: ${conditionsOf(last)}.`);
  }

  const { concessions = [], earlierAttempts } = trend.last;
  if (earlierAttempts !== undefined) sentences.push(`The last run took ${earlierAttempts.length + 1} attempts.`);
  if (concessions.length > 0) {
    const kinds = unique(concessions.map(({ kind }) => kind)).join(", ");
    sentences.push(`The last pass had exceptions (${kinds}); see its report.`);
  }
  return sentences.join(" ");
}
