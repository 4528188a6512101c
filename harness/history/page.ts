/** history.html: one table of all drills, then a chart for each. It has no script, and works offline. */
import type { Element } from "hast";
import { h, s } from "hastscript";
import { recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { describeData, formatLimit, html, renderDocument, seconds } from "../report/index.ts";
import { dayOf, type Trend } from "./history.ts";
import { CHANGE_DETECTION_NOTE, factRows, lossText, nameOf, recoveryText, verdictOf } from "./render.ts";

/** How many runs the page shows per drill: three months of nightly runs. */
const RUNS_SHOWN = 90;
const DAY_MS = 86_400_000;

/** The chart's rows, in pixels from its top. Horizontal positions are percentages, so text keeps its size on a phone. */
const Y = { changes: 10, top: 30, zero: 170, unmeasured: 188, dates: 208 };

/** Renders the trends of all drills as one self-contained HTML page. */
export function renderHistoryPage(trends: readonly Trend[], now: Date): string {
  const countOf = (outcome: string): number => trends.filter((trend) => stateOf(trend).outcome === outcome).length;
  const undecided = trends.length - countOf("passed") - countOf("failed");
  const title = `Drill history: ${countOf("failed")} of ${trends.length} failing${undecided > 0 ? `, ${undecided} undecided` : ""}`;
  const columns = ["drill", "state", "since", "recovery time", "trend", "last run"];
  const rows = trends.map((trend, index) => {
    const { drillId } = trend.last;
    const isAmbiguous = trends.some((other) => other !== trend && other.last.drillId === drillId);
    return [h("a", { href: `#drill-${index}` }, isAmbiguous ? nameOf(trend.last) : drillId), ...overviewCells(trend)];
  });
  return renderDocument({
    title,
    main: [
      h("h1", title),
      h(".overview", html.table(columns, rows)),
      ...trends.map((trend, index) => drillSection(trend, `drill-${index}`, now)),
    ],
    footer: `As of ${now.toISOString()}. Dates are in UTC. ${CHANGE_DETECTION_NOTE}`,
  });
}

/** The run with which the present state began. A run without a verdict does not end a failure. */
function stateOf({ failingSince, last, runs }: Trend): RunRecord {
  return failingSince ?? runs[runs.findLastIndex(({ outcome }) => outcome !== last.outcome) + 1] ?? last;
}

function overviewCells(trend: Trend): readonly html.Cell[] {
  const { change, last, lastValid = last, runs } = trend;
  const state = stateOf(trend);
  const [highMs, { rtoMs }] = [recoveryMsOf(lastValid)?.high, lastValid];
  const isLate = (highMs ?? 0) > (rtoMs ?? Infinity);
  const time = `${highMs === undefined ? recoveryText(lastValid) : seconds(highMs, "up")}${rtoMs ? ` (RTO ${formatLimit(rtoMs)})` : ""}`;
  const times = runs.slice(-RUNS_SHOWN).flatMap((run) => recoveryMsOf(run)?.high ?? []);
  const points = times.map((ms, index) => [(100 * index) / (times.length - 1), 21 - (20 * ms) / Math.max(1, ...times)]);
  const percent = change && Math.round((100 * (change.newMs - change.oldMs)) / change.oldMs);
  return [
    h("span", [
      html.outcomeChip(state.outcome),
      state.expectsFailure && state.outcome === "passed" ? " fails as expected" : "",
    ]),
    dayOf(state),
    h("span", { className: isLate ? "bad" : undefined }, `${isLate ? "✗ " : ""}${time}`),
    h("span", [
      times.length < 2
        ? null
        : s(
            "svg.info",
            { width: 100, height: 22, ariaHidden: "true" },
            s("polyline", { points: points.flat().map(Math.round).join(" ") }),
          ),
      percent === undefined ? "" : `${Math.abs(percent)} % ${percent > 0 ? "slower" : "faster"}`,
    ]),
    dayOf(last),
  ];
}

function drillSection(trend: Trend, id: string, now: Date): Element {
  const runs = trend.runs.slice(-RUNS_SHOWN);
  const rows = runs
    .toReversed()
    .map((run) => [run.runId ?? "", verdictOf(run), recoveryText(run), lossText(run), describeData(run)]);
  const changes = runs.flatMap((run, index) => {
    const text = describeChange(runs[index - 1] ?? run, run);
    return text === "" ? [] : { run, text };
  });
  return h("section", { id }, [
    h("h2", [html.outcomeChip(stateOf(trend).outcome), " ", nameOf(trend.last)]),
    h(
      ".plot",
      drawChart(
        runs,
        changes.map(({ run }) => run),
      ),
    ),
    h("p.legend.note", [
      h("span.good", "● passed"),
      h("span.bad", "✕ failed"),
      h("span.warn", "? no verdict"),
      h("span", "A bar is the interval in which the recovery ended."),
    ]),
    html.terms([
      ...changes.map(({ run, text }, index) => [`change ${index + 1}`, `${dayOf(run)}: ${text}`] as const),
      ...factRows(trend, now),
    ]),
    html.folded("Runs", [html.table(["run", "outcome", "recovery time", "lost writes", "data"], rows)]),
  ]);
}

function describeChange(before: RunRecord, run: RunRecord): string {
  return [
    before.runbook?.sha256 !== run.runbook?.sha256 && "the runbook was edited",
    before.runbook?.planSha256 !== run.runbook?.planSha256 && "the plan was edited",
    before.programs !== run.programs && `${before.programs} became ${run.programs}`,
  ]
    .filter(Boolean)
    .join("; ");
}

function drawChart(runs: readonly RunRecord[], changed: readonly RunRecord[]): Element {
  const startOf = ({ startedAt }: RunRecord): number => Date.parse(startedAt);
  const firstDay = Math.floor(Math.min(...runs.map(startOf)) / DAY_MS);
  const dayCount = Math.floor(Math.max(...runs.map(startOf)) / DAY_MS) + 1 - firstDay;
  const x = (atMs: number): string => `${((100 * (atMs / DAY_MS - firstDay)) / dayCount).toFixed(2)}%`;

  // An objective far above every recovery would flatten the chart, so it is only named then.
  const longestMs = Math.max(...runs.map((run) => recoveryMsOf(run)?.high ?? 0));
  const rtoMs = runs.at(-1)?.rtoMs ?? 0;
  const neededMs = Math.max(1000, longestMs, longestMs > 0 && rtoMs > 6 * longestMs ? 0 : rtoMs);
  const magnitude = 10 ** Math.floor(Math.log10(neededMs / 5));
  const tickMs = magnitude * ([1, 2, 5].find((factor) => 5 * factor * magnitude >= neededMs) ?? 10);
  const tickCount = Math.ceil(neededMs / tickMs);
  const y = (ms: number): number => Math.round(Y.zero - ((Y.zero - Y.top) * ms) / (tickCount * tickMs));
  const across = (ms: number, dashes?: string): Element =>
    s("line", { x2: "100%", y1: y(ms), y2: y(ms), strokeDasharray: dashes });
  const upright = (left: string, y1: number, y2: number, style = {}): Element =>
    s("line", { x1: left, x2: left, y1, y2, ...style });
  const label = (left: number | string, top: number, textAnchor: string, text: string): Element =>
    s("text", { x: left, y: top, textAnchor }, text);

  const timeTicks = Array.from({ length: tickCount + 1 }, (_, index) => index * tickMs).flatMap((ms) => [
    across(ms),
    label(-6, y(ms) + 4, "end", `${ms / 1000} s`),
  ]);
  const daysPerTick = Math.ceil(dayCount / 5);
  const dateTicks = Array.from({ length: Math.ceil(dayCount / daysPerTick) }, (_, index) => {
    const noon = new Date((firstDay + index * daysPerTick + 0.5) * DAY_MS);
    const text = noon.toLocaleDateString("en-US", { month: "short", day: "numeric", timeZone: "UTC" });
    return [upright(x(noon.getTime()), Y.top, Y.zero + 4), label(x(noon.getTime()), Y.dates, "middle", text)];
  });
  const isRtoInChart = y(rtoMs) >= Y.top;
  const objective = s("g.bad", [
    isRtoInChart ? across(rtoMs, "6 4") : null,
    label(4, (isRtoInChart ? y(rtoMs) : Y.top) - 4, "start", `RTO ${formatLimit(rtoMs)}${isRtoInChart ? "" : " ↑"}`),
  ]);
  const changeMarks = changed.map((run, index) =>
    s("g.info", [
      upright(x(startOf(run)), Y.top - 4, Y.zero, { strokeDasharray: "2 3" }),
      // Two rows keep the numbers of consecutive nights apart.
      label(x(startOf(run)), Y.changes + 12 * (index % 2), "middle", String(index + 1)),
    ]),
  );
  const runMarks = runs.map((run) => {
    const [left, time, { outcome }] = [x(startOf(run)), recoveryMsOf(run), run];
    const top = time === null ? Y.unmeasured - 4 : y(time.high);
    return s(`g.${outcome === "passed" ? "good" : outcome === "failed" ? "bad" : "warn"}`, [
      s("title", `${dayOf(run)}: ${verdictOf(run)}, ${recoveryText(run)}`),
      time === null ? null : upright(left, top, y(time.low), { strokeWidth: 2 }),
      outcome === "passed"
        ? s("circle", { cx: left, cy: top, r: 2.5 })
        : label(left, top + 4, "middle", outcome === "failed" ? "✕" : "?"),
    ]);
  });
  const hasUnmeasured = runs.some((run) => recoveryMsOf(run) === null);
  return s("svg", { height: Y.dates + 4, role: "img", ariaLabel: "Recovery time of each run" }, [
    s("g.axis", [...timeTicks, ...dateTicks.flat(), hasUnmeasured ? label(-6, Y.unmeasured, "end", "no time") : null]),
    rtoMs > 0 ? objective : null,
    ...changeMarks,
    ...runMarks,
  ]);
}
