/** history.html: the answer to "are we ready?", and then the trends. It works offline. */
import type { Element } from "hast";
import { h } from "hastscript";
import { isReplaced, recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { formatLimit, formatSeconds } from "../../core/index.ts";
import { describeData, describeRecordedLoss, describeRecordedRecovery, html, renderDocument } from "../report/index.ts";
import type { Answer } from "./answer.ts";
import { answerSection, EXPIRY_SCRIPT, type AnswerLinks } from "./answer-html.ts";
import { listChanges } from "./changes.ts";
import { findStaleness, type Moment } from "./drill-state.ts";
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

/** Renders the answer and the trends as one self-contained HTML page. */
export function renderHistoryPage(answer: Answer, links: HistoryLinks = {}): string {
  const { headline, now, trends } = answer;
  const answerLinks: AnswerLinks = {
    anchorOf: (trend) => `drill-${trends.indexOf(trend)}`,
    linkToRun: (run, text) => linkToRun(run, text, links),
  };

  return renderDocument({
    title: headline,
    main: [answerSection(answer, answerLinks), ...(trends.length === 0 ? [] : [trendsSection(answer, links)])],
    footer: `As of ${now.toISOString()}. Dates are in UTC.`,
    script: EXPIRY_SCRIPT,
  });
}

function trendsSection(answer: Answer, links: HistoryLinks): Element {
  const { trends } = answer;
  const columns = ["drill", "last outcome", "since", "recovery time", "trend", "last run"];
  const rows = trends.map((trend, index) => {
    const { drillId } = trend.last;
    const isAmbiguous = trends.some((other) => other !== trend && other.last.drillId === drillId);
    const link = h("a", { href: `#drill-${index}` }, isAmbiguous ? nameOf(trend.last) : drillId);

    // A drill may fail for another reason today than when it began to fail.
    const latest = (trend.failingSince && trend.lastValid) ?? trend.last;
    return [withReason(link, latest), ...overviewCells(trend, answer, links)];
  });

  return h(".trends", [
    h("h2", "Trends"),
    links.allurePage === undefined ? null : h("p", html.fileLink(links.allurePage, "Open the Allure report")),
    h(".overview", html.table(columns, rows)),
    ...trends.map((trend, index) => drillSection(trend, `drill-${index}`, answer, links)),
    html.note(CHANGE_DETECTION_NOTE),
  ]);
}

/** The run with which the present state began. A run without a verdict does not end a failure. */
function stateOf({ failingSince, last, runs: attempts }: Trend): RunRecord {
  const retries = attempts.filter(({ earlierAttempts }) => earlierAttempts !== undefined);
  const runs = attempts.filter((run) => !isReplaced(run, retries));
  return failingSince ?? runs[runs.findLastIndex(({ outcome }) => outcome !== last.outcome) + 1] ?? last;
}

/** An old pass is not green. */
function chipOf(trend: Trend, moment: Moment): Element {
  const { outcome } = stateOf(trend);
  const isStale = outcome === "passed" && findStaleness(trend.last, moment).length > 0;
  return isStale ? h("span.chip.inconclusive", "stale") : html.outcomeChip(outcome);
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

function overviewCells(trend: Trend, moment: Moment, links: HistoryLinks): readonly html.Cell[] {
  const { change, last, lastValid, runs } = trend;
  const state = stateOf(trend);
  const failsAsExpected = state.expectsFailure && state.outcome === "passed";

  return [
    h("span", [chipOf(trend, moment), failsAsExpected ? " fails as expected" : ""]),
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

function drillSection(trend: Trend, id: string, moment: Moment, links: HistoryLinks): Element {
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
  const changes = listChanges(trend.runs).filter(({ run }) => runs.includes(run));
  const changedRuns = changes.map(({ run }) => run);

  return h("section", { id }, [
    h("h2", [chipOf(trend, moment), " ", nameOf(trend.last)]),
    h(".plot", drawChart(runs, changedRuns)),
    h("p.legend.note", [
      h("span.good", "● passed"),
      h("span.bad", "✕ failed"),
      h("span.warn", "? no verdict"),
      h("span", "Each bar spans the lower and upper bound of the recovery time. Dates and times are in UTC."),
    ]),
    html.terms([
      ...changes.map(
        ({ clauses, run }, index) => [`change ${index + 1}`, `${dayOf(run)}: ${clauses.join("; ")}`] as const,
      ),
      ...factRows(trend, moment.now),
    ]),
    html.folded("Runs", [html.table(["run", "outcome", "recovery time", "lost writes", "data"], rows)]),
  ]);
}
