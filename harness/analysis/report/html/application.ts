/** The user's application in report.html: its rows of the timeline, and its client's errors. */
import type { Element } from "hast";
import { formatProbed } from "../../../core/index.ts";
import { phaseStartMs } from "../../changes/index.ts";
import { figuresOf, type DrillResult } from "../../judge/index.ts";
import { entriesOf, type Ledger } from "../../../ledger/index.ts";
import { APPLICATION_WRITES, applicationHistoryOf, applicationWritesOf, lossIn } from "../../measure/index.ts";
import { count, sinceFault } from "../format.ts";
import { describeDowntime } from "../objectives.ts";
import { bucketApplicationWrites, serviceSpans, type ServiceSpan } from "../series.ts";
import { note, section, table } from "./parts.ts";
import { LATENCY_LEGEND, latencyRows, SERVICE_STYLES, serviceRow, throughputRows } from "./rows.ts";
import type { Bar, TimelineRow, RowGroup, TimeAxis } from "./tracks.ts";

const MAX_ERRORS_SHOWN = 10;
/** The drill reads about once a second. After a longer gap, the state of the data is not known. */
const READ_VALID_MS = 1500;
const ROWS_MISSING = { tone: "warn", height: 0.7 } as const;

/** Empty if the drill has no application. */
export function applicationRowGroups(ledger: Ledger, result: DrillResult, axis: TimeAxis): readonly RowGroup[] {
  const { application, downtimes } = figuresOf(result);
  const downtime = downtimes.find(({ kind }) => kind === "application");
  if (application === undefined || downtime === undefined) return [];

  const { name } = application;

  // A bucket across the fault would show errors before it.
  const beforeFault = bucketApplicationWrites(ledger.entries, { ...axis, toMs: axis.zeroMs });
  const afterFault = bucketApplicationWrites(ledger.entries, { ...axis, fromMs: axis.zeroMs });
  const buckets = [...beforeFault, ...afterFault];

  const spans = serviceSpans(applicationWritesOf(ledger), APPLICATION_WRITES, axis);
  const laterOutage = application.isDownSinceReboot ? outageSinceReboot(ledger, axis) : [];
  const availability = serviceRow("downtime", [...spans, ...laterOutage], describeDowntime(downtime));

  return [
    {
      title: `Application ${name}`,
      legend: { good: "OK", bad: "error or timeout", warn: "rows missing", none: "not known" },
      rows: [availability, dataRow(ledger, result, axis), ...throughputRows("writes", buckets, "bad")],
    },
    { title: `Latency of ${name}, log scale`, legend: LATENCY_LEGEND, rows: latencyRows("writes", buckets) },
  ];
}

/** Nothing is written during the reboot, so the outage is seen from the first of the reads that keep failing. */
function outageSinceReboot(ledger: Ledger, { toMs }: TimeAxis): readonly ServiceSpan[] {
  const reads = entriesOf(ledger, "application-read");
  const firstFailure = reads[reads.findLastIndex(({ found }) => found !== null) + 1];
  return firstFailure === undefined ? [] : [{ state: "down", fromMs: firstFailure.sentAtMs, toMs }];
}

/** An empty database accepts writes, so only the reads show whether the data is there. */
function dataRow(ledger: Ledger, result: DrillResult, axis: TimeAxis): TimelineRow {
  const history = applicationHistoryOf(ledger.entries, ledger.header.spec);
  const reads = entriesOf(ledger, "application-read").filter(({ sentAtMs }) => sentAtMs < axis.toMs);

  const bars = reads.flatMap((read, index): readonly Bar[] => {
    const nextReadMs = reads[index + 1]?.atMs ?? Infinity;
    const nextFaultMs = read.atMs < history.faultAtMs ? history.faultAtMs : Infinity;
    const toMs = Math.min(read.atMs + READ_VALID_MS, nextReadMs, nextFaultMs);
    if (toMs <= axis.fromMs) return [];

    const loss = lossIn(read, history);
    if (loss === undefined) return [{ fromMs: read.sentAtMs, toMs, ...SERVICE_STYLES.down }];

    // A read can hang until the restore is over, so its result counts only from its answer.
    return [{ fromMs: read.atMs, toMs, ...(loss.isAllowed ? SERVICE_STYLES.up : ROWS_MISSING) }];
  });

  const unknown = { fromMs: axis.fromMs, toMs: axis.toMs, ...SERVICE_STYLES["not-probed"] };
  return { label: "data", value: describeReturn(result), bars: [unknown, ...bars] };
}

function describeReturn(result: DrillResult): string {
  const { back, loss } = figuresOf(result).application ?? {};
  if (back === undefined) return "";
  if (loss?.required) return "lost later";

  return back.afterMs > 0 ? `back after ${formatProbed(back.afterMs, "up")}` : "";
}

/** Null if no call has failed since the fault. Errors during Drillbook's reboot count only if they have lasted. */
export function applicationErrorsSection(ledger: Ledger, result: DrillResult): Element | null {
  const { timeline } = result;
  const faultAtMs = timeline.injectedAtMs ?? -Infinity;
  const untilMs = figuresOf(result).application?.isDownSinceReboot ? Infinity : phaseStartMs(ledger, "rolling-restart");
  const failures = ledger.entries
    .filter((entry) => entry.kind === "application-write" || entry.kind === "application-read")
    .filter((call) => call.kind === "application-read" || call.outcome !== "paused")
    .flatMap(({ atMs, error }) => (error === null ? [] : { atMs, error }))
    .filter(({ atMs }) => atMs >= faultAtMs && atMs < untilMs);
  if (failures.length === 0) return null;

  const groups = [...Map.groupBy(failures, ({ error }) => error)].toSorted(([, a], [, b]) => b.length - a.length);
  const rows = groups.slice(0, MAX_ERRORS_SHOWN).map(([error, calls]) => {
    const times = calls.map(({ atMs }) => atMs);
    return [
      error,
      count(calls.length),
      sinceFault(Math.min(...times), timeline),
      sinceFault(Math.max(...times), timeline),
    ];
  });

  return section("application-errors", "Application errors", [
    note(
      `${count(failures.length)} of your client's calls failed after the fault. These are the most frequent errors.`,
    ),
    table(["error", "calls", "first seen", "last seen"], rows, [1, 2, 3]),
  ]);
}
