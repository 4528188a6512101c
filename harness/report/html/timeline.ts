/** The timeline chart of the outage: service, throughput, logs and steps on one time axis. */
import { scaleLinear, scaleSymlog } from "d3-scale";
import type { Element } from "hast";
import type { DrillResult } from "../../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import {
  APPLICATION_PROBE,
  APPLICATION_WRITES,
  applicationProbesOf,
  applicationWritesOf,
} from "../../measure/index.ts";
import { toMemberEvent } from "../member-events.ts";
import { stepOutcome } from "../steps.ts";
import {
  bucketLoadRequests,
  serviceSpans,
  bucketWrites,
  type ServiceSpan,
  type Span,
  type WriteBucket,
} from "../series.ts";
import { count, sinceFault, seconds } from "../format.ts";
import { section } from "./parts.ts";
import { drawTracks, type Bar, type Row, type RowGroup, type TimeAxis, type Tone } from "./tracks.ts";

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

/** Renders the timeline. */
export function timelineSection(ledger: Ledger, result: DrillResult): Element {
  const axis = timeAxis(ledger, result);
  const { writesPerSecond } = ledger.header.spec.workload;
  const groups = [
    serviceRowGroup(ledger, result, axis),
    ...trafficRowGroups("writes", bucketWrites(ledger.entries, { ...axis, writesPerSecond })),
    ...trafficRowGroups("k6 requests", bucketLoadRequests(ledger.entries, axis)),
    logRowGroup(ledger, axis),
    runbookRowGroup(result, axis),
  ];

  const originLabel = result.timeline.injectedAtMs === null ? "start" : "fault";
  return section("timeline", "Timeline", [drawTracks(groups, axis, originLabel)]);
}

/** The axis ends when the workload stops, or when the cluster has been healthy for `holdForMs`, whichever is later. */
function timeAxis({ entries, header }: Ledger, { timeline }: DrillResult): TimeAxis {
  const { injectedAtMs, steadyAgainSinceMs } = timeline;
  const workloadEntries = entries.filter(({ kind }) => kind === "operation" || kind === "workload-stopped");
  const holdEndMs = steadyAgainSinceMs === null ? 0 : steadyAgainSinceMs + header.spec.holdForMs;
  const endMs = Math.max(workloadEntries.at(-1)?.atMs ?? 0, holdEndMs) || (entries.at(-1)?.atMs ?? 0);

  const zeroMs = injectedAtMs ?? 0;
  const workloadStartMs = workloadEntries[0]?.atMs ?? 0;
  const leadMs = (endMs - zeroMs) * PRE_FAULT_SHARE;
  const fromMs = Math.min(zeroMs, Math.max(workloadStartMs, zeroMs - leadMs));
  return { fromMs, toMs: Math.max(endMs, fromMs + 1000), zeroMs };
}

function serviceRowGroup(ledger: Ledger, { measurements, timeline }: DrillResult, axis: TimeAxis): RowGroup {
  const { entries } = ledger;
  const spareNodes = new Set(
    entries.flatMap((entry) => (entry.kind === "node" && entry.initialRole === "spare" ? entry.node : [])),
  );
  const probes = entries
    .filter((entry) => entry.kind === "service-probe")
    .filter((entry) => spanContains(axis, entry.sentAtMs));
  const rows = groupByNode(probes)
    .filter(([node, nodeProbes]) => !spareNodes.has(node) || nodeProbes.some(({ ok }) => ok))
    .map(([node, nodeProbes]) => serviceRow(node, serviceSpans(nodeProbes, ledger.header.spec.serviceProbe, axis)));

  if (measurements.downtime !== undefined) {
    rows.push(serviceRow("Drillbook's shop", serviceSpans(applicationProbesOf(ledger), APPLICATION_PROBE, axis)));
  }

  if (measurements.application !== undefined) {
    const spans = serviceSpans(applicationWritesOf(ledger), APPLICATION_WRITES, axis);
    rows.push(serviceRow(measurements.application.name, spans));
  }

  const { high, low } = measurements.recoveryTimeMs;
  if (low !== null) {
    const fromMs = timeline.tookEffectAtMs ?? axis.zeroMs;
    rows.unshift({
      label: "recovery time",
      value: high === null ? `> ${seconds(low, "down")}` : `≤ ${seconds(high, "up")}`,
      bars: [{ fromMs, toMs: fromMs + (high ?? low), tone: "warn" }],
    });
  }

  const good = measurements.downtime === undefined ? "accepts writes" : "serves";
  return { title: "Service", legend: { good, bad: "down", none: "not probed" }, rows };
}

function serviceRow(label: string, spans: readonly ServiceSpan[]): Row {
  const downMs = spans.reduce((sum, span) => sum + (span.state === "down" ? span.toMs - span.fromMs : 0), 0);
  const bars = spans.map((span) => ({ ...span, ...SERVICE_STYLES[span.state] }));
  return { label, value: `down ${seconds(downMs)}`, bars };
}

function trafficRowGroups(label: string, buckets: readonly WriteBucket[]): readonly RowGroup[] {
  const series = (tone: Tone, read: (bucket: WriteBucket) => number): Sample[] =>
    buckets.map((bucket) => ({ fromMs: bucket.fromMs, toMs: bucket.toMs, tone, value: read(bucket) }));

  const throughput = chartRows(label, "per s", [
    ...series("warn", (bucket) => ratePerSecond(bucket, bucket.acknowledged + bucket.refused + bucket.unknown)),
    ...series("bad", (bucket) => ratePerSecond(bucket, bucket.acknowledged + bucket.refused)),
    ...series("good", (bucket) => ratePerSecond(bucket, bucket.acknowledged)),
  ]);
  const latencyRows = chartRows(label, "ms", [
    ...series("none", (bucket) => bucket.latencyMs?.max ?? 0),
    ...series("pale", (bucket) => bucket.latencyMs?.p99 ?? 0),
    ...series("info", (bucket) => bucket.latencyMs?.p50 ?? 0),
  ]);

  return [
    { title: "Throughput", legend: { good: "acknowledged", bad: "refused", warn: "no reply" }, rows: throughput },
    { title: "Latency, log scale", legend: { info: "p50", pale: "p99", none: "max" }, rows: latencyRows },
  ];
}

function ratePerSecond({ fromMs, toMs }: Span, writes: number): number {
  return (1000 * writes) / (toMs - fromMs);
}

interface Sample extends Span {
  readonly tone: Tone;
  readonly value: number;
}

/** Overlays the samples in one row, scaled to the highest value. Returns no row if all values are zero. */
function chartRows(label: string, unit: "ms" | "per s", samples: readonly Sample[]): readonly Row[] {
  const visibleSamples = samples.filter(({ value }) => value > 0);
  if (visibleSamples.length === 0) return [];

  const peak = Math.max(...visibleSamples.map(({ value }) => value));
  const heightOf = unit === "ms" ? scaleSymlog([0, peak], [0, 1]) : scaleLinear([0, peak], [0, 1]);
  const bars = visibleSamples.map((sample) => ({ ...sample, height: heightOf(sample.value) }));
  return [{ label, value: `peak ${count(Math.ceil(peak))} ${unit}`, bars, style: "chart" }];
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
  const milestoneRows = (label: string, atMs: number | null): readonly Row[] => {
    if (atMs === null) return [];
    return [{ label, value: `at ${sinceFault(atMs, timeline)}`, bars: [{ fromMs: atMs, toMs: atMs, tone: "warn" }] }];
  };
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
    ...milestoneRows("the application has its data", timeline.applicationBackAtMs ?? null),
  ].toSorted((a, b) => (a.bars[0]?.fromMs ?? 0) - (b.bars[0]?.fromMs ?? 0));
  return { title: "Steps", legend: { info: "succeeded", bad: "failed", warn: "event" }, rows };
}

function groupByNode<T extends { readonly node: string }>(items: readonly T[]): readonly [string, T[]][] {
  return [...Map.groupBy(items, ({ node }) => node)].toSorted(([a], [b]) => (a < b ? -1 : 1));
}

function spanContains({ fromMs, toMs }: Span, atMs: number): boolean {
  return atMs >= fromMs && atMs <= toMs;
}
