/** The timeline chart of the outage: service, throughput, logs and steps on one time axis. */
import type { Element } from "hast";
import { h, s } from "hastscript";
import type { DrillResult } from "../../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { toMemberEvent, stepOutcome } from "../run-report.ts";
import { bucketLoadRequests, serviceSpans, bucketWrites, type Span, type WriteBucket } from "../series.ts";
import { count, sinceFault, seconds } from "../format.ts";
import { section } from "./parts.ts";

interface TimeAxis extends Span {
  /** The origin of the axis: the time of the fault, or the start of the run if there was no fault. */
  readonly zeroMs: number;
}

/** The CSS class of a colour, as defined in the style sheet in document.ts. */
type Tone = "good" | "bad" | "warn" | "info" | "pale" | "none";

/** A bar in the chart, aligned to the bottom of its row. */
interface Bar extends Span {
  readonly tone: Tone;
  /** The bar's height as a fraction of the row's height. Defaults to 1. */
  readonly height?: number;
}

interface Row {
  readonly label: string;
  readonly value: string;
  /** Bars are painted colour by colour, in the order in which each colour first appears here. */
  readonly bars: readonly Bar[];
  readonly style?: "chart" | "marks";
}

interface RowGroup {
  readonly title: string;
  readonly legend: Partial<Record<Tone, string>>;
  readonly rows: readonly Row[];
}

/** How much time the chart shows before the fault, as a fraction of the time after the fault. */
const PRE_FAULT_SHARE = 0.2;
/** How a member's availability is drawn. Heights differ as well as colours, for colour-blind readers and for print. */
const SERVICE_STYLES = {
  up: { tone: "good", height: 0.4 },
  down: { tone: "bad" },
  "not-probed": { tone: "none", height: 0.1 },
} as const;
const EVENT_STYLES = {
  start: { tone: "good", height: 0.5 },
  stop: { tone: "none", height: 0.1 },
  error: { tone: "bad" },
} as const;

/** Renders the timeline. Labels are HTML and only the bars stretch, so the text is readable at any width. */
export function timelineSection(ledger: Ledger, result: DrillResult): Element {
  const axis = timeAxis(ledger, result);
  const { writesPerSecond } = ledger.header.plan.workload;
  const groups = [
    serviceRowGroup(ledger, result, axis),
    ...trafficRowGroups("writes", bucketWrites(ledger.entries, { ...axis, writesPerSecond })),
    ...trafficRowGroups("k6 requests", bucketLoadRequests(ledger.entries, axis)),
    logRowGroup(ledger, axis),
    runbookRowGroup(result, axis),
  ];
  const originLabel = result.timeline.injectedAtMs === null ? "start" : "fault";
  const tickLabels = tickOffsetsMs(axis).map((ms) =>
    h("span", { style: `left:${percentAlong(axis, axis.zeroMs + ms)}%` }, ms === 0 ? originLabel : `${ms / 1000} s`),
  );
  return section("timeline", "Timeline", [
    h(".tracks", [h(".scale", tickLabels), ...groups.flatMap((group) => drawGroup(group, axis))]),
  ]);
}

/** The axis ends when the workload stops, or when the cluster has been healthy for `holdForMs`, whichever is later. */
function timeAxis({ entries, header }: Ledger, { timeline }: DrillResult): TimeAxis {
  const { injectedAtMs, steadyAgainSinceMs } = timeline;
  const workloadEntries = entries.filter(({ kind }) => kind === "operation" || kind === "workload-stopped");
  const holdEndMs = steadyAgainSinceMs === null ? 0 : steadyAgainSinceMs + header.plan.holdForMs;
  const endMs = Math.max(workloadEntries.at(-1)?.atMs ?? 0, holdEndMs) || (entries.at(-1)?.atMs ?? 0);
  const zeroMs = injectedAtMs ?? 0;
  const fromMs = Math.min(zeroMs, Math.max(workloadEntries[0]?.atMs ?? 0, zeroMs - (endMs - zeroMs) * PRE_FAULT_SHARE));
  return { fromMs, toMs: Math.max(endMs, fromMs + 1000), zeroMs };
}

function serviceRowGroup(
  { entries, header }: Ledger,
  { measurements, timeline }: DrillResult,
  axis: TimeAxis,
): RowGroup {
  const spareNodes = new Set(
    entries.flatMap((entry) => (entry.kind === "node" && entry.initialRole === "spare" ? entry.node : [])),
  );
  const probes = entries
    .filter((entry) => entry.kind === "service-probe")
    .filter((entry) => spanContains(axis, entry.sentAtMs));
  const rows = groupByNode(probes)
    .filter(([node, nodeProbes]) => !spareNodes.has(node) || nodeProbes.some(({ ok }) => ok))
    .map(([node, nodeProbes]): Row => {
      const spans = serviceSpans(nodeProbes, header.plan.serviceProbe, axis);
      const downMs = spans.reduce((sum, span) => sum + (span.state === "down" ? span.toMs - span.fromMs : 0), 0);
      const bars = spans.map((span) => ({ ...span, ...SERVICE_STYLES[span.state] }));
      return { label: node, value: `down ${seconds(downMs)}`, bars };
    });
  const { high, low } = measurements.recoveryTimeMs;
  if (low !== null) {
    const fromMs = timeline.tookEffectAtMs ?? axis.zeroMs;
    rows.unshift({
      label: "recovery time",
      value: high === null ? `> ${seconds(low, "down")}` : `≤ ${seconds(high, "up")}`,
      bars: [{ fromMs, toMs: fromMs + (high ?? low), tone: "warn" }],
    });
  }
  return { title: "Service", legend: { good: "accepts writes", bad: "down", none: "not probed" }, rows };
}

function trafficRowGroups(label: string, buckets: readonly WriteBucket[]): readonly RowGroup[] {
  /** Overlays the series in one row, scaled to the highest value. Returns no row if all values are zero. */
  const chartRows = (unit: string, series: readonly [Tone, (bucket: WriteBucket) => number][]): readonly Row[] => {
    const points = series.flatMap(([tone, readValue]) =>
      buckets.map((bucket) => ({ ...bucket, tone, value: readValue(bucket) })),
    );
    const peak = Math.max(...points.map(({ value }) => value));
    const scaleValue = unit === "ms" ? Math.log1p : Number;
    const bars = points
      .filter(({ value }) => value > 0)
      .map((point) => ({ ...point, height: scaleValue(point.value) / scaleValue(peak) }));
    return peak > 0 ? [{ label, value: `peak ${count(Math.ceil(peak))} ${unit}`, bars, style: "chart" }] : [];
  };
  const ratePerSecond = ({ fromMs, toMs }: Span, writes: number): number => (1000 * writes) / (toMs - fromMs);
  const throughput = chartRows("per s", [
    ["warn", (bucket) => ratePerSecond(bucket, bucket.acknowledged + bucket.refused + bucket.unknown)],
    ["bad", (bucket) => ratePerSecond(bucket, bucket.acknowledged + bucket.refused)],
    ["good", (bucket) => ratePerSecond(bucket, bucket.acknowledged)],
  ]);
  const latencyRows = chartRows("ms", [
    ["none", (bucket) => bucket.latencyMs?.max ?? 0],
    ["pale", (bucket) => bucket.latencyMs?.p99 ?? 0],
    ["info", (bucket) => bucket.latencyMs?.p50 ?? 0],
  ]);
  return [
    { title: "Throughput", legend: { good: "acknowledged", bad: "refused", warn: "no reply" }, rows: throughput },
    { title: "Latency, log scale", legend: { info: "p50", pale: "p99", none: "max" }, rows: latencyRows },
  ];
}

function logRowGroup({ entries }: Ledger, axis: TimeAxis): RowGroup {
  const events = entries.flatMap((entry) => toMemberEvent(entry) ?? []).filter(({ atMs }) => spanContains(axis, atMs));
  const rows = groupByNode(events).map(([node, nodeEvents]): Row => ({
    label: node,
    value: `errors: ${count(nodeEvents.filter(({ type }) => type === "error").length)}`,
    style: "marks",
    bars: nodeEvents.map(({ atMs, type }) => ({ fromMs: atMs, toMs: atMs, ...EVENT_STYLES[type] })),
  }));
  return { title: "Logs", legend: { good: "started", none: "stopped", bad: "crash or cluster ID mismatch" }, rows };
}

function runbookRowGroup({ runbook, timeline }: DrillResult, axis: TimeAxis): RowGroup {
  const milestoneRows = (label: string, atMs: number | null): readonly Row[] =>
    atMs === null
      ? []
      : [{ label, value: `at ${sinceFault(atMs, timeline)}`, bars: [{ fromMs: atMs, toMs: atMs, tone: "warn" }] }];
  const shownSteps = (runbook?.steps ?? []).flatMap(({ endMs: toMs, startMs: fromMs, ...step }) =>
    fromMs === null || toMs === null || toMs < axis.fromMs ? [] : { ...step, ...stepOutcome(step), fromMs, toMs },
  );
  // The commands under one heading, or the rounds of a loop, share a row.
  const stepRows = [...Map.groupBy(shownSteps, ({ id, node }) => `${id} · ${node}`)].map(([label, steps]): Row => {
    const failure = steps.find(({ ok }) => !ok);
    const total = seconds(steps.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0));
    const bars = steps.map(({ fromMs, ok, toMs }): Bar => ({ fromMs, toMs, tone: ok ? "info" : "bad" }));
    return { label, value: failure === undefined ? total : `${failure.text}, ${total}`, bars };
  });
  const rows = [
    ...milestoneRows("alert fired", timeline.detectedAtMs),
    ...milestoneRows("fault ended", timeline.faultEndedAtMs),
    ...stepRows,
    ...milestoneRows("writes possible again", timeline.firstServiceAtMs),
    ...milestoneRows(
      "control plane healthy",
      timeline.podServedAtMs === undefined ? null : timeline.steadyAgainSinceMs,
    ),
    ...milestoneRows("a new pod serves", timeline.podServedAtMs ?? null),
  ].toSorted((a, b) => (a.bars[0]?.fromMs ?? 0) - (b.bars[0]?.fromMs ?? 0));
  return { title: "Steps", legend: { info: "succeeded", bad: "failed", warn: "event" }, rows };
}

function groupByNode<T extends { readonly node: string }>(items: readonly T[]): readonly [string, T[]][] {
  return [...Map.groupBy(items, ({ node }) => node)].toSorted(([a], [b]) => (a < b ? -1 : 1));
}

function drawGroup({ legend, rows, title }: RowGroup, axis: TimeAxis): readonly Element[] {
  if (rows.length === 0) return [];
  const legendItems = Object.entries(legend).map(([tone, text]) => h("span", [h(`span.key.${tone}`), ` ${text}`]));
  return [h(".legend", [h("h3", title), ...legendItems]), ...rows.map((row) => drawRow(row, axis))];
}

/** Draws one SVG path per colour. Bars that round to the same position are drawn once, which limits the file size. */
function drawRow({ bars, label, style, value }: Row, axis: TimeAxis): Element {
  const barPathData = ({ fromMs, height = 1, toMs }: Bar): string =>
    `M${percentAlong(axis, fromMs)} 100v${-Math.round(100 * height)}H${percentAlong(axis, toMs)}V100z`;
  const paths = [...Map.groupBy(bars, ({ tone }) => tone)].map(([tone, toneBars]) =>
    s(`path.${tone}`, { d: [...new Set(toneBars.map(barPathData))].join("") }),
  );
  const barsSvg = s("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", ariaHidden: "true" }, paths);
  return h(".track", { className: style }, [h("span.label", label), barsSvg, h("span.value", value)]);
}

function spanContains({ fromMs, toMs }: Span, atMs: number): boolean {
  return atMs >= fromMs && atMs <= toMs;
}

/** Returns the position of a time on the axis, in percent, clamped to the range 0 to 100. */
function percentAlong({ fromMs, toMs }: Span, atMs: number): number {
  return Number((100 * Math.min(1, Math.max(0, (atMs - fromMs) / (toMs - fromMs)))).toFixed(1));
}

/** Returns the axis ticks as round offsets from the origin, few enough to fit a phone screen. */
function tickOffsetsMs({ fromMs, toMs, zeroMs }: TimeAxis): readonly number[] {
  const minIntervalMs = (toMs - fromMs) / 8;
  const magnitude = 10 ** Math.floor(Math.log10(minIntervalMs));
  const tickIntervalMs = magnitude * ([1, 2, 5].find((factor) => factor * magnitude >= minIntervalMs) ?? 10);
  const firstTick = Math.ceil((fromMs - zeroMs) / tickIntervalMs);
  const lastTick = Math.floor((toMs - zeroMs) / tickIntervalMs);
  return Array.from({ length: lastTick - firstTick + 1 }, (_, index) => (firstTick + index) * tickIntervalMs);
}
