/** The timeline chart of the outage: service, throughput, logs and steps on one time axis. */
import type { Element } from "hast";
import type { DrillResult } from "../../judge/index.ts";
import type { Ledger } from "../../../ledger/index.ts";
import { APPLICATION_PROBE, applicationProbesOf } from "../../measure/index.ts";
import { hostLabel } from "../hosts.ts";
import { toMemberEvent } from "../member-events.ts";
import { stepOutcome } from "../steps.ts";
import { bucketLoadRequests, serviceSpans, bucketWrites, type SeriesSpan, type WriteBucket } from "../series.ts";
import { count, sinceFault, seconds, toStore } from "../format.ts";
import { applicationRowGroups } from "./application.ts";
import { section } from "./parts.ts";
import { LATENCY_LEGEND, latencyRows, serviceRow, throughputRows } from "./rows.ts";
import { anchorOf, startedStepsOf, stepLink } from "./step-links.ts";
import { drawTracks, type Bar, type TimelineRow, type RowGroup, type TimeAxis } from "./tracks.ts";

/** How much time the chart shows before the fault, as a fraction of the time after the fault. */
const PRE_FAULT_SHARE = 0.2;
const EVENT_STYLES = {
  start: { tone: "good", height: 0.5 },
  stop: { tone: "none", height: 0.1 },
  error: { tone: "bad" },
} as const;

/** Renders the timeline. */
export function timelineSection(ledger: Ledger, result: DrillResult): Element {
  const axis = timeAxis(ledger, result);
  const { writesPerSecond } = ledger.header.spec.workload;
  const cluster = [
    serviceRowGroup(ledger, result, axis),
    ...trafficRowGroups(result.storeProgram, "writes", bucketWrites(ledger.entries, { ...axis, writesPerSecond })),
    ...trafficRowGroups("k6", "requests", bucketLoadRequests(ledger.entries, axis)),
    logRowGroup(ledger, axis),
  ];
  const steps = runbookRowGroup(ledger, result, axis);

  // The steps stand directly below what they recover.
  const application = applicationRowGroups(ledger, result, axis);
  const groups = application.length === 0 ? [...cluster, steps] : [...application, steps, ...cluster];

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
    .map(([node, nodeProbes]) =>
      serviceRow(hostLabel(ledger, node), serviceSpans(nodeProbes, ledger.header.spec.serviceProbe, axis)),
    );

  if (measurements.downtime !== undefined) {
    rows.push(serviceRow("Drillbook's sample app", serviceSpans(applicationProbesOf(ledger), APPLICATION_PROBE, axis)));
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
  const title = measurements.application === undefined ? "Service" : "Cluster";
  return { title, legend: { good, bad: "down", none: "not probed" }, rows };
}

/** @param source whose requests these are, such as `etcd` or `k6`. */
function trafficRowGroups(source: string, noun: string, buckets: readonly WriteBucket[]): readonly RowGroup[] {
  const label = `${source} ${noun}`;
  const legend = { good: "acknowledged", bad: "refused", warn: "unknown" };

  return [
    { title: `Throughput of ${source}`, legend, rows: throughputRows(label, buckets, "warn") },
    { title: `Latency of ${source}, log scale`, legend: LATENCY_LEGEND, rows: latencyRows(label, buckets) },
  ];
}

function logRowGroup(ledger: Ledger, axis: TimeAxis): RowGroup {
  const events = ledger.entries
    .flatMap((entry) => toMemberEvent(entry) ?? [])
    .filter(({ atMs }) => spanContains(axis, atMs));
  const rows = groupByNode(events).map(([node, nodeEvents]): TimelineRow => ({
    label: hostLabel(ledger, node),
    value: `errors: ${count(nodeEvents.filter(({ type }) => type === "error").length)}`,
    style: "marks",
    bars: nodeEvents.map(({ atMs, type }) => ({ fromMs: atMs, toMs: atMs, ...EVENT_STYLES[type] })),
  }));
  return { title: "Logs", legend: { good: "started", none: "stopped", bad: "crash or cluster ID mismatch" }, rows };
}

function runbookRowGroup(ledger: Ledger, result: DrillResult, axis: TimeAxis): RowGroup {
  const { timeline } = result;
  const milestoneRows = (label: string, atMs: number | null): readonly TimelineRow[] => {
    if (atMs === null) return [];
    return [{ label, value: `at ${sinceFault(atMs, timeline)}`, bars: [{ fromMs: atMs, toMs: atMs, tone: "warn" }] }];
  };

  const rows = [
    ...milestoneRows("alert fired", timeline.detectedAtMs),
    ...milestoneRows("fault ended", timeline.faultEndedAtMs),
    ...stepRows(ledger, axis),
    ...milestoneRows(`writes${toStore(result)} possible again`, timeline.firstServiceAtMs),
    ...milestoneRows(
      "control plane healthy",
      timeline.podServedAtMs === undefined ? null : timeline.steadyAgainSinceMs,
    ),
    ...milestoneRows("a new pod serves", timeline.podServedAtMs ?? null),
    ...milestoneRows("the application has its data", timeline.applicationBackAtMs ?? null),
  ].toSorted((a, b) => (a.bars[0]?.fromMs ?? 0) - (b.bars[0]?.fromMs ?? 0));
  return { title: "Steps", legend: { info: "succeeded", bad: "failed", warn: "event" }, rows };
}

/** The commands under one heading, or the rounds of a loop, share a row. */
function stepRows(ledger: Ledger, axis: TimeAxis): readonly TimelineRow[] {
  const shownSteps = startedStepsOf(ledger).filter(({ endMs }) => endMs !== null && endMs >= axis.fromMs);
  const stepsByLabel = Map.groupBy(shownSteps, ({ id, node, role }) => `${id} · ${hostLabel(ledger, node ?? role)}`);

  return [...stepsByLabel].map(([label, steps]): TimelineRow => {
    const bars = steps.map((step): Bar => ({
      fromMs: step.startMs,
      toMs: step.endMs ?? step.startMs,
      tone: stepOutcome(step).ok ? "info" : "bad",
      anchor: anchorOf(ledger, step),
    }));

    const failure = steps.find((step) => !stepOutcome(step).ok);
    const total = seconds(bars.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0));
    const value = failure === undefined ? total : `${stepOutcome(failure).text}, ${total}`;

    const linkedStep = failure ?? steps[0];
    return { label: linkedStep === undefined ? label : stepLink(ledger, linkedStep, label), value, bars };
  });
}

function groupByNode<T extends { readonly node: string }>(items: readonly T[]): readonly [string, T[]][] {
  return [...Map.groupBy(items, ({ node }) => node)].toSorted(([a], [b]) => (a < b ? -1 : 1));
}

function spanContains({ fromMs, toMs }: SeriesSpan, atMs: number): boolean {
  return atMs >= fromMs && atMs <= toMs;
}
