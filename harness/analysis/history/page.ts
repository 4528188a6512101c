/** history.html: one table of all drills, then a chart for each. It has no script, and works offline. */
import type { Element } from "hast";
import { h } from "hastscript";
import { isReplaced, recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { formatLimit, formatSeconds } from "../../core/index.ts";
import { describeData, describeRecordedLoss, describeRecordedRecovery, html, renderDocument } from "../report/index.ts";
import { dayOf, type Trend } from "./history.ts";
import { CHANGE_DETECTION_NOTE, factRows, nameOf, verdictOfAttempt } from "./render.ts";
import { drawChart, drawSparkline } from "./chart.ts";

/** How many runs the page shows per drill: three months of nightly runs. */
const RUNS_SHOWN = 90;

/** The pages that exist beside history.html, by their paths from it. */
export interface HistoryLinks {
  readonly reportByRunId?: ReadonlyMap<string | null, string>;
  readonly allurePage?: string | undefined;
}

/** Renders the trends of all drills as one self-contained HTML page. */
export function renderHistoryPage(trends: readonly Trend[], now: Date, links: HistoryLinks = {}): string {
  const countOf = (outcome: string): number => trends.filter((trend) => stateOf(trend).outcome === outcome).length;
  const undecided = trends.length - countOf("passed") - countOf("failed");
  const undecidedNote = undecided > 0 ? `, ${undecided} without a verdict` : "";
  const title = `Drill history: ${countOf("failed")} of ${trends.length} failing${undecidedNote}`;

  const columns = ["drill", "state", "since", "recovery time", "trend", "last run"];
  const rows = trends.map((trend, index) => {
    const { drillId } = trend.last;
    const isAmbiguous = trends.some((other) => other !== trend && other.last.drillId === drillId);
    const link = h("a", { href: `#drill-${index}` }, isAmbiguous ? nameOf(trend.last) : drillId);

    // A drill may fail for another reason today than when it began to fail.
    const latest = (trend.failingSince && trend.lastValid) ?? trend.last;
    return [withReason(link, latest), ...overviewCells(trend, links)];
  });

  return renderDocument({
    title,
    main: [
      h("h1", title),
      ...(links.allurePage === undefined ? [] : [h("p", html.fileLink(links.allurePage, "Open the Allure report"))]),
      h(".overview", html.table(columns, rows)),
      ...trends.map((trend, index) => drillSection(trend, `drill-${index}`, now, links)),
    ],
    footer: `As of ${now.toISOString()}. Dates are in UTC. ${CHANGE_DETECTION_NOTE}`,
  });
}

/** The run with which the present state began. A run without a verdict does not end a failure. */
function stateOf({ failingSince, last, runs: attempts }: Trend): RunRecord {
  const runs = attempts.filter((run) => !isReplaced(run, attempts));
  return failingSince ?? runs[runs.findLastIndex(({ outcome }) => outcome !== last.outcome) + 1] ?? last;
}

/** Adds below the cell's content why the run did not pass. */
function withReason(content: html.Cell, { messages, outcome, problems }: RunRecord): html.Cell {
  const [reason] = [...messages, ...problems];
  return outcome === "passed" || reason === undefined ? content : h("div", [content, html.note(reason)]);
}

/** Plain text if the run's report is gone. */
function linkToRun({ runId }: RunRecord, text: string, { reportByRunId }: HistoryLinks): html.Cell {
  const report = reportByRunId?.get(runId);
  return report === undefined ? text : html.fileLink(report, text);
}

function overviewCells(trend: Trend, links: HistoryLinks): readonly html.Cell[] {
  const { change, last, lastValid, runs } = trend;
  const state = stateOf(trend);
  const failsAsExpected = state.expectsFailure && state.outcome === "passed";

  return [
    h("span", [html.outcomeChip(state.outcome), failsAsExpected ? " fails as expected" : ""]),
    linkToRun(state, dayOf(state), links),
    recoveryTimeCell(lastValid ?? last),
    h("span", [drawSparkline(runs.slice(-RUNS_SHOWN)), describeShift(change)]),
    linkToRun(last, dayOf(last), links),
  ];
}

function recoveryTimeCell(run: RunRecord): Element {
  const highMs = recoveryMsOf(run)?.high;
  const time = highMs === undefined ? describeRecordedRecovery(run) : formatSeconds(highMs, "up");
  const text = run.rtoMs ? `${time} (RTO ${formatLimit(run.rtoMs)})` : time;

  const isLate = (highMs ?? 0) > (run.rtoMs ?? Infinity);
  return isLate ? h("span.bad", `✗ ${text}`) : h("span", text);
}

function describeShift(shift: Trend["change"]): string {
  if (shift === undefined) return "";

  const percent = Math.round((100 * (shift.newMs - shift.oldMs)) / shift.oldMs);
  return `${Math.abs(percent)} % ${percent > 0 ? "slower" : "faster"}`;
}

function drillSection(trend: Trend, id: string, now: Date, links: HistoryLinks): Element {
  const runs = trend.runs.slice(-RUNS_SHOWN);
  const rows = runs
    .toReversed()
    .map((run) => [
      linkToRun(run, run.runId ?? "", links),
      withReason(verdictOfAttempt(run, runs), run),
      describeRecordedRecovery(run),
      describeRecordedLoss(run),
      describeData(run),
    ]);
  const changes = runs.flatMap((run, index) => {
    const text = describeChange(runs[index - 1] ?? run, run);
    return text === "" ? [] : { run, text };
  });

  const changedRuns = changes.map(({ run }) => run);

  return h("section", { id }, [
    h("h2", [html.outcomeChip(stateOf(trend).outcome), " ", nameOf(trend.last)]),
    h(".plot", drawChart(runs, changedRuns)),
    h("p.legend.note", [
      h("span.good", "● passed"),
      h("span.bad", "✕ failed"),
      h("span.warn", "? no verdict"),
      h("span", "Each bar spans the lower and upper bound of the recovery time. Dates and times are in UTC."),
    ]),
    html.terms([
      ...changes.map(({ run, text }, index) => [`change ${index + 1}`, `${dayOf(run)}: ${text}`] as const),
      ...factRows(trend, now),
    ]),
    html.folded("Runs", [html.table(["run", "outcome", "recovery time", "lost writes", "data"], rows)]),
  ]);
}

function describeChange(before: RunRecord, run: RunRecord): string {
  const changes: string[] = [];
  if (before.runbook?.sha256 !== run.runbook?.sha256) changes.push("the runbook was edited");
  if (before.runbook?.planSha256 !== run.runbook?.planSha256) changes.push("the plan was edited");
  if (before.programs !== run.programs) changes.push(`changed from ${before.programs} to ${run.programs}`);
  if (before.writesPerSecond && run.writesPerSecond && before.writesPerSecond !== run.writesPerSecond) {
    changes.push(`the load changed from ${before.writesPerSecond} to ${run.writesPerSecond} writes/s`);
  }
  return changes.join("; ");
}
