/** Renders the history of runs as text, for the terminal and for history.html. */
import { formatBytes, formatProbed, printable } from "../../core/index.ts";
import { attemptNumberOf, type RunRecord } from "../judge/index.ts";
import { count, describeData, describeRecordedLoss, describeRecordedRecovery } from "../report/index.ts";
import { ALARM, backupSeriesOf, DAY_MS, dayOf, type Trend } from "./history.ts";

export const CHANGE_DETECTION_NOTE: string = `To detect a change in recovery time, Drillbook compares the last ${ALARM.recentNights} nights with the ${ALARM.recentNights} to ${ALARM.baselineNights} nights before them. Expect at most 1 false alarm per drill in ${count(1 / ALARM.falseAlarmRate)} nights.`;

export function nameOf(run: RunRecord): string {
  return `${run.drillId} (${conditionsOf(run)})`;
}

/** What sets the run's trend apart from the other trends of its drill. */
export function conditionsOf(run: RunRecord): string {
  const { generatedBytes, member, options, programs, runbook, substrate } = run;
  const size = generatedBytes === undefined ? undefined : formatBytes(generatedBytes);
  return [programs, substrate, runbook?.file, member, options, backupSeriesOf(run), size].filter(Boolean).join(", ");
}

export function verdictOf({ expectsFailure, outcome }: RunRecord): string {
  return expectsFailure && outcome === "passed" ? "failed as expected" : outcome;
}

/** The verdict, and which attempt it was if `runs` has several. */
export function verdictOfAttempt(run: RunRecord, runs: readonly RunRecord[]): string {
  const attempt = attemptNumberOf(run, runs);
  return attempt === undefined ? verdictOf(run) : `${verdictOf(run)} (attempt ${attempt})`;
}

/** The facts of one drill, as the rows of a table with two columns. */
export function factRows(trend: Trend, now: Date): [label: string, value: string][] {
  const { change, failingSince, flaky, last, lastValid, recoveryMs, runs } = trend;
  const facts = new Map<string, string>();

  if (failingSince) facts.set("failing since", `${dayOf(failingSince)}. ${lastValid?.messages[0]}`);
  if (change) {
    const direction = change.newMs < change.oldMs ? "faster" : "slower";
    facts.set(
      direction,
      `from ${formatProbed(change.oldMs)} to ${formatProbed(change.newMs)}, flagged on ${change.day}`,
    );
  }

  const figures = `recovery time: ${describeRecordedRecovery(last)}; lost writes: ${describeRecordedLoss(last)}`;
  facts.set("last run", `${verdictOfAttempt(last, runs)} on ${dayOf(last)}; ${figures}`);
  if (typeof last.runbookMs === "number") {
    const alertWait = formatProbed(last.alertWaitMs ?? 0);
    facts.set("time by phase", `time to detect ${alertWait}; runbook ${formatProbed(last.runbookMs)}`);
  }
  if (typeof last.runbookEndMs === "number") {
    facts.set("runbook ended", `${formatProbed(last.runbookEndMs)} after the fault`);
  }

  facts.set("data", describeData(last));
  facts.set("last tested", lastValid ? describeAge(lastValid, now) : "never; no run has passed or failed");

  if (!Number.isNaN(recoveryMs.median)) facts.set("median recovery", describeMedian(recoveryMs));
  if (flaky.of > 0) {
    facts.set("flakiness", `the verdict flipped in ${flaky.flips} of ${flaky.of} reruns without a change`);
  }

  const retryCount = runs.filter(({ earlierAttempts }) => earlierAttempts).length;
  if (retryCount > 0) facts.set("retries", `${retryCount} of ${runs.length} runs`);

  return [...facts];
}

function describeAge({ startedAt }: RunRecord, now: Date): string {
  const ageDays = Math.floor((now.getTime() - Date.parse(startedAt)) / DAY_MS);
  return new Intl.RelativeTimeFormat("en", { numeric: "auto" }).format(-ageDays, "day");
}

function describeMedian({ high, low, median }: Trend["recoveryMs"]): string {
  const interval =
    high === Infinity
      ? "a confidence interval needs 6 nights"
      : `95% confidence interval: ${formatProbed(low)} to ${formatProbed(high)}`;
  return `${formatProbed(median, "up")} (${interval})`;
}

/** Renders the trends as text for the terminal. */
export function renderHistory(trends: readonly Trend[], now: Date): string {
  const blocks = trends.map((trend) => {
    const rows = factRows(trend, now).map(([label, value]) => `  ${label.padEnd(17)}${value}`);
    return [nameOf(trend.last), ...rows].map(printable).join("\n");
  });
  return `${[...blocks, CHANGE_DETECTION_NOTE].join("\n\n")}\n`;
}
