/** The charts of history.html. */
import { scaleLinear, scaleUtc, type ScaleLinear, type ScaleTime } from "d3-scale";
import type { Element } from "hast";
import { s } from "hastscript";
import { recoveryMsOf, type RunRecord } from "../judge/index.ts";
import { formatLimit } from "../../core/index.ts";
import { DAY_MS, dayOf } from "./history.ts";
import { describeRecordedRecovery } from "../report/index.ts";
import { verdictOf } from "./render.ts";

type Scale = ScaleLinear<number, number>;
type DateScale = ScaleTime<number, number>;

/** The chart's rows, in pixels from its top. Horizontal positions are percentages, so text keeps its size on a phone. */
const Y = { changes: 10, top: 30, zero: 170, unmeasured: 188, dates: 208 };

const TICK_COUNT = 4;
/** d3 may return twice as many, and more than six dates overlap on a phone. */
const DATE_TICK_COUNT = 3;

/** The space before the first run and after the last, as a share of the time between them. */
const MARGIN_SHARE = 0.02;
/** Gives the axis a length if there is only one run. */
const MIN_MARGIN_MS = 120_000;

/** Draws the recovery times as a small line without axes. Returns null for fewer than two times. */
export function drawSparkline(runs: readonly RunRecord[]): Element | null {
  const timesMs = runs.flatMap((run) => recoveryMsOf(run)?.high ?? []);
  if (timesMs.length < 2) return null;

  const x = scaleLinear()
    .domain([0, timesMs.length - 1])
    .rangeRound([0, 100]);
  const y = scaleLinear()
    .domain([0, Math.max(1, ...timesMs)])
    .rangeRound([21, 1]);
  const points = timesMs.map((ms, index) => `${x(index)} ${y(ms)}`).join(" ");
  return s("svg.info", { width: 100, height: 22, ariaHidden: "true" }, s("polyline", { points }));
}

/** Draws the recovery time of each run over its date, and numbers the runs that followed a change. */
export function drawChart(runs: readonly RunRecord[], changedRuns: readonly RunRecord[]): Element {
  const x = startTimeScale(runs);
  const leftOf = (run: RunRecord): string => percent(x(Date.parse(run.startedAt)));

  const rtoMs = runs.at(-1)?.rtoMs ?? 0;
  const y = recoveryTimeScale(runs, rtoMs);

  const axes = [...drawTimeTicks(y), ...drawDateTicks(x)];
  if (runs.some((run) => recoveryMsOf(run) === null)) axes.push(label(-6, Y.unmeasured, "end", "no time"));

  return s("svg", { height: Y.dates + 4, role: "img", ariaLabel: "Recovery time of each run" }, [
    s("g.axis", axes),
    rtoMs > 0 ? drawObjective(rtoMs, y) : null,
    ...changedRuns.map((run, index) => drawChange(index, leftOf(run))),
    ...runs.map((run) => drawRun(run, leftOf(run), y)),
  ]);
}

function startTimeScale(runs: readonly RunRecord[]): DateScale {
  const startsMs = runs.map(({ startedAt }) => Date.parse(startedAt));
  const firstMs = Math.min(...startsMs);
  const lastMs = Math.max(...startsMs);

  const marginMs = Math.max(MIN_MARGIN_MS, MARGIN_SHARE * (lastMs - firstMs));
  return scaleUtc([firstMs - marginMs, lastMs + marginMs], [0, 100]);
}

function recoveryTimeScale(runs: readonly RunRecord[], rtoMs: number): Scale {
  const longestMs = Math.max(...runs.map((run) => recoveryMsOf(run)?.high ?? 0));
  // An objective far above every recovery would flatten the chart, so it is only named then.
  const isRtoFarAbove = longestMs > 0 && rtoMs > 6 * longestMs;
  const maxMs = Math.max(1000, longestMs, isRtoFarAbove ? 0 : rtoMs);
  return scaleLinear().domain([0, maxMs]).rangeRound([Y.zero, Y.top]).nice(TICK_COUNT);
}

function drawTimeTicks(y: Scale): Element[] {
  return y.ticks(TICK_COUNT).flatMap((ms) => [horizontalLine(y(ms)), label(-6, y(ms) + 4, "end", `${ms / 1000} s`)]);
}

/** Labels a tick at midnight with its date, and any other with its time of day. */
function drawDateTicks(x: DateScale): Element[] {
  const formatDate = x.tickFormat(DATE_TICK_COUNT, "%b %-d");
  const formatTime = x.tickFormat(DATE_TICK_COUNT, "%H:%M");

  return x.ticks(DATE_TICK_COUNT).flatMap((tick) => {
    const left = percent(x(tick));
    const isMidnight = tick.getTime() % DAY_MS === 0;
    const text = isMidnight ? formatDate(tick) : formatTime(tick);
    return [verticalLine(left, Y.top, Y.zero + 4), label(left, Y.dates, "middle", text)];
  });
}

function drawObjective(rtoMs: number, y: Scale): Element {
  const text = `RTO ${formatLimit(rtoMs)}`;
  const top = y(rtoMs);
  if (top < Y.top) return s("g.bad", [label(4, Y.top - 4, "start", `${text} ↑`)]);
  return s("g.bad", [horizontalLine(top, "6 4"), label(4, top - 4, "start", text)]);
}

function drawChange(index: number, left: string): Element {
  return s("g.info", [
    verticalLine(left, Y.top - 4, Y.zero, { strokeDasharray: "2 3" }),
    // Two rows keep the numbers of consecutive nights apart.
    label(left, Y.changes + 12 * (index % 2), "middle", String(index + 1)),
  ]);
}

function drawRun(run: RunRecord, left: string, y: Scale): Element {
  const time = recoveryMsOf(run);
  const top = time === null ? Y.unmeasured - 4 : y(time.high);
  const tooltip = s("title", `${dayOf(run)}: ${verdictOf(run)}, ${describeRecordedRecovery(run)}`);
  const bar = time === null ? null : verticalLine(left, top, y(time.low), { strokeWidth: 2 });

  if (run.outcome === "passed") return s("g.good", [tooltip, bar, s("circle", { cx: left, cy: top, r: 2.5 })]);
  if (run.outcome === "failed") return s("g.bad", [tooltip, bar, label(left, top + 4, "middle", "✕")]);
  return s("g.warn", [tooltip, bar, label(left, top + 4, "middle", "?")]);
}

function percent(value: number): string {
  return `${value.toFixed(2)}%`;
}

function horizontalLine(top: number, strokeDasharray?: string): Element {
  return s("line", { x2: "100%", y1: top, y2: top, strokeDasharray });
}

function verticalLine(left: string, y1: number, y2: number, style = {}): Element {
  return s("line", { x1: left, x2: left, y1, y2, ...style });
}

function label(left: number | string, top: number, textAnchor: string, text: string): Element {
  return s("text", { x: left, y: top, textAnchor }, text);
}
