/** Draws rows of bars on one time axis. */
import { scaleLinear, type ScaleLinear } from "d3-scale";
import type { Element } from "hast";
import { h, s } from "hastscript";
import type { SeriesSpan } from "../series.ts";

export interface TimeAxis extends SeriesSpan {
  /** The origin of the axis: the time of the fault, or the start of the run if there was no fault. */
  readonly zeroMs: number;
}

/** The CSS class of a colour, as defined in style.css. */
export type Tone = "good" | "bad" | "warn" | "info" | "pale" | "none";

/** A bar in the chart, aligned to the bottom of its row. */
export interface Bar extends SeriesSpan {
  readonly tone: Tone;
  /** The bar's height as a fraction of the row's height. Defaults to 1. */
  readonly height?: number;
  /** The id of the element that a click on the bar opens. */
  readonly anchor?: string | undefined;
}

export interface TimelineRow {
  readonly label: string | Element;
  readonly value: string;
  /** Bars are painted colour by colour, in the order in which each colour first appears here. */
  readonly bars: readonly Bar[];
  readonly style?: "chart" | "marks";
}

export interface RowGroup {
  readonly title: string;
  readonly legend: Partial<Record<Tone, string>>;
  readonly rows: readonly TimelineRow[];
}

/** Maps a time to its position on the axis, in percent. */
type Scale = ScaleLinear<number, number>;

/** d3 returns up to 1.6 times as many ticks, which still fit a phone screen. */
const TICK_COUNT = 5;

/** Draws the axis and the rows. Labels are HTML and only the bars stretch, so the text is readable at any width. */
export function drawTracks(
  groups: readonly RowGroup[],
  { fromMs, toMs, zeroMs }: TimeAxis,
  originLabel: string,
): Element {
  const x = scaleLinear([fromMs, toMs], [0, 100]).clamp(true);

  const offsetsMs = scaleLinear()
    .domain([fromMs - zeroMs, toMs - zeroMs])
    .ticks(TICK_COUNT);
  const ticks = offsetsMs.map((ms) => {
    const text = ms === 0 ? originLabel : `${ms / 1000} s`;
    return h("span", { style: `left:${roundedPosition(x, zeroMs + ms)}%` }, text);
  });

  return h(".tracks", [h(".scale", ticks), ...groups.flatMap((group) => drawGroup(group, x))]);
}

function drawGroup({ legend, rows, title }: RowGroup, x: Scale): readonly Element[] {
  if (rows.length === 0) return [];

  const legendItems = Object.entries(legend).map(([tone, text]) => h("span", [h(`span.key.${tone}`), ` ${text}`]));
  return [h(".legend", [h("h3", title), ...legendItems]), ...rows.map((row) => drawRow(row, x))];
}

/** Draws one SVG path per colour and anchor. Bars that round to the same position are drawn once, which limits the file size. */
function drawRow({ bars, label, style, value }: TimelineRow, x: Scale): Element {
  const barPathData = ({ fromMs, height = 1, toMs }: Bar): string =>
    `M${roundedPosition(x, fromMs)} 100v${-Math.round(100 * height)}H${roundedPosition(x, toMs)}V100z`;
  const groups = Map.groupBy(bars, ({ anchor, tone }) => `${tone} ${anchor}`);
  const paths = [...groups.values()].map((group) => {
    const { anchor, tone } = group[0] ?? {};
    const path = s(`path.${tone}`, { d: [...new Set(group.map(barPathData))].join("") });
    // The keyboard uses the row's label and the list of steps instead.
    return anchor === undefined ? path : s("a", { href: `#${anchor}`, tabIndex: -1 }, path);
  });

  const barsSvg = s("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", ariaHidden: "true" }, paths);
  return h(".track", { className: style }, [h("span.label", [label]), barsSvg, h("span.value", value)]);
}

function roundedPosition(x: Scale, atMs: number): number {
  return Number(x(atMs).toFixed(1));
}
