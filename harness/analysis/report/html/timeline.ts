/** The timeline chart of a drill: service, throughput, logs, steps and checks on one time axis. */
import type { Element } from "hast";
import { phaseStartMs } from "../../changes/index.ts";
import { formatSeconds } from "../../../core/index.ts";
import { figuresOf, type DrillResult } from "../../judge/index.ts";
import { entriesOf, hostName, type Ledger } from "../../../ledger/index.ts";
import { APPLICATION_PROBE, applicationProbesOf } from "../../measure/index.ts";
import { toMemberEvent } from "../member-events.ts";
import { stepOutcome } from "../steps.ts";
import {
  bucketLoadRequests,
  serviceSpans,
  bucketWrites,
  type SeriesSpan,
  type ServiceSpan,
  type WriteBucket,
} from "../series.ts";
import { waitsAfterControlPlane } from "../facts.ts";
import { count, formatUpperBound, sinceFault, toStore } from "../format.ts";
import { describeDowntime } from "../objectives.ts";
import { applicationRowGroups } from "./application.ts";
import { checkRowGroup } from "./checks-track.ts";
import { section } from "./parts.ts";
import { LATENCY_LEGEND, latencyRows, serviceRow, throughputRows } from "./rows.ts";
import { anchorOf, startedStepsOf, stepLink } from "./step-links.ts";
import { drawTracks, type Bar, type TimelineRow, type RowGroup, type TimeAxis } from "./tracks.ts";

/** How much time the chart shows before the fault, as a fraction of the time after the fault. */
const PRE_FAULT_SHARE = 0.1;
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
    ...trafficRowGroups(
      figuresOf(result).storeName,
      "writes",
      bucketWrites(ledger.entries, { ...axis, writesPerSecond }),
    ),
    ...trafficRowGroups("k6", "requests", bucketLoadRequests(ledger.entries, axis)),
    logRowGroup(ledger, axis),
  ];
  const steps = runbookRowGroup(ledger, result, axis);

  // The steps stand directly below what they recover.
  const application = applicationRowGroups(ledger, result, axis);
  const groups = application.length === 0 ? [...cluster, steps] : [...application, steps, ...cluster];

  const originLabel = result.timeline.injectedAtMs === null ? "start" : "fault";
  return section("timeline", "Timeline", [
    drawTracks([...groups, checkRowGroup(ledger, result, axis)], axis, originLabel),
  ]);
}

/** The axis ends with the last check, so that it covers everything that can fail a drill. */
function timeAxis(ledger: Ledger, { timeline: { injectedAtMs } }: DrillResult): TimeAxis {
  const { entries } = ledger;
  const teardown = entriesOf(ledger, "phase").find(({ phase }) => phase === "teardown");
  const endMs = (teardown ?? entries.at(-1))?.atMs ?? 0;

  const zeroMs = injectedAtMs ?? 0;
  const workloadStartMs = entries.find(({ kind }) => kind === "operation")?.atMs ?? 0;
  const leadMs = (endMs - zeroMs) * PRE_FAULT_SHARE;
  const fromMs = Math.min(zeroMs, Math.max(workloadStartMs, zeroMs - leadMs));
  return { fromMs, toMs: Math.max(endMs, fromMs + 1000), zeroMs };
}

function serviceRowGroup(ledger: Ledger, result: DrillResult, axis: TimeAxis): RowGroup {
  const { entries } = ledger;
  const { application, downtimes } = figuresOf(result);

  const spareNodes = new Set(
    entries.flatMap((entry) => (entry.kind === "node" && entry.initialRole === "spare" ? entry.node : [])),
  );
  const probes = entries
    .filter((entry) => entry.kind === "service-probe")
    .filter((entry) => spanContains(axis, entry.sentAtMs));
  const rows = groupByNode(ledger, probes)
    .filter(([node, nodeProbes]) => !spareNodes.has(node) || nodeProbes.some(({ ok }) => ok))
    .map(([node, nodeProbes]) => {
      const spans = serviceSpans(nodeProbes, ledger.header.spec.serviceProbe, axis);
      return serviceRow(hostName(ledger, node), spans, describeMemberDowntime(ledger, spans));
    });

  const sampleApp = downtimes.find(({ kind }) => kind === "sample-app");
  if (sampleApp !== undefined) {
    const spans = serviceSpans(applicationProbesOf(ledger), APPLICATION_PROBE, axis);
    rows.push(serviceRow(`downtime of ${sampleApp.name}`, spans, describeDowntime(sampleApp)));
  }

  const good = sampleApp === undefined ? "accepts writes" : "serves";
  const title = application === undefined ? "Service" : "Cluster";
  return { title, legend: { good, bad: "down", none: "not probed" }, rows: [...recoveryRows(result, axis), ...rows] };
}

/** Leaves out Drillbook's own reboot, which the bars show. */
function describeMemberDowntime(ledger: Ledger, spans: readonly ServiceSpan[]): string {
  const rebootAtMs = phaseStartMs(ledger, "rolling-restart");
  const outages = spans.filter(({ fromMs, state }) => state === "down" && fromMs < rebootAtMs);
  const downMs = outages.reduce((sum, { fromMs, toMs }) => sum + Math.min(toMs, rebootAtMs) - fromMs, 0);

  const lastProbed = spans.findLast(({ state }) => state !== "not-probed");
  return `down ${formatSeconds(downMs)}${lastProbed?.state === "down" ? ", and at the end" : ""}`;
}

function recoveryRows(result: DrillResult, { toMs, zeroMs }: TimeAxis): readonly TimelineRow[] {
  const { recovery } = figuresOf(result);
  if (result.timeline.injectedAtMs === null) return [];

  const label = "recovery time";
  const fromMs = result.timeline.tookEffectAtMs ?? zeroMs;
  if (recovery.state === "recovered") {
    const bar = { fromMs, toMs: fromMs + recovery.timeMs.high, tone: "warn" } as const;
    return [{ label, value: formatUpperBound(recovery.timeMs), bars: [bar] }];
  }

  const tone = recovery.state === "not recovered" ? "bad" : "none";
  return [{ label, value: recovery.state, bars: [{ fromMs, toMs, tone }] }];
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
  // From here on, errors are expected: Drillbook starts a lost member, which the others must refuse.
  const rejoinAtMs = phaseStartMs(ledger, "rejoin");
  const events = ledger.entries
    .flatMap((entry) => toMemberEvent(ledger, entry) ?? [])
    .filter(({ atMs }) => spanContains(axis, atMs) && atMs < rejoinAtMs);
  const rows = groupByNode(ledger, events).map(([node, nodeEvents]): TimelineRow => ({
    label: hostName(ledger, node),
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
    ...milestoneRows("control plane healthy", waitsAfterControlPlane(timeline) ? timeline.steadyAgainSinceMs : null),
    ...milestoneRows("a new pod serves", timeline.podServedAtMs ?? null),
    ...milestoneRows("a controller acts", timeline.controllerActedAtMs ?? null),
    ...milestoneRows("the application has its data", timeline.applicationBackAtMs ?? null),
  ].toSorted((a, b) => (a.bars[0]?.fromMs ?? 0) - (b.bars[0]?.fromMs ?? 0));
  return { title: "Steps", legend: { info: "succeeded", bad: "failed", warn: "event" }, rows };
}

/** The commands under one heading, or the rounds of a loop, share a row. */
function stepRows(ledger: Ledger, axis: TimeAxis): readonly TimelineRow[] {
  const shownSteps = startedStepsOf(ledger).filter(({ endMs }) => endMs !== null && endMs >= axis.fromMs);
  const stepsByLabel = Map.groupBy(shownSteps, ({ id, node, role }) => `${id} · ${hostName(ledger, node ?? role)}`);

  return [...stepsByLabel].map(([label, steps]): TimelineRow => {
    const bars = steps.map((step): Bar => ({
      fromMs: step.startMs,
      toMs: step.endMs ?? step.startMs,
      tone: stepOutcome(step).ok ? "info" : "bad",
      anchor: anchorOf(ledger, step),
    }));

    const failure = steps.find((step) => !stepOutcome(step).ok);
    const total = formatSeconds(bars.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0));
    const value = failure === undefined ? total : `${stepOutcome(failure).text}, ${total}`;

    const linkedStep = failure ?? steps[0];
    return { label: linkedStep === undefined ? label : stepLink(ledger, linkedStep, label), value, bars };
  });
}

/** Sorted by the hosts' names. */
function groupByNode<T extends { readonly node: string }>(
  ledger: Ledger,
  items: readonly T[],
): readonly [string, T[]][] {
  const groups = [...Map.groupBy(items, ({ node }) => node)];
  return groups.toSorted(([first], [second]) => hostName(ledger, first).localeCompare(hostName(ledger, second), "en"));
}

function spanContains({ fromMs, toMs }: SeriesSpan, atMs: number): boolean {
  return atMs >= fromMs && atMs <= toMs;
}
