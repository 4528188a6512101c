/** The user's application in report.html: its rows of the timeline, and its client's errors. */
import type { Element } from "hast";
import { formatProbed } from "../../../core/index.ts";
import type { DrillResult } from "../../judge/index.ts";
import { entriesOf, type Ledger } from "../../../ledger/index.ts";
import { APPLICATION_WRITES, applicationHistoryOf, applicationWritesOf, lossIn } from "../../measure/index.ts";
import { count, sinceFault } from "../format.ts";
import { bucketApplicationWrites, serviceSpans } from "../series.ts";
import { note, section, table } from "./parts.ts";
import { LATENCY_LEGEND, latencyRows, SERVICE_STYLES, serviceRow, throughputRows } from "./rows.ts";
import type { Bar, TimelineRow, RowGroup, TimeAxis } from "./tracks.ts";

const MAX_ERRORS_SHOWN = 10;
/** The drill reads about once a second. After a longer gap, the state of the data is not known. */
const READ_VALID_MS = 1500;
const ROWS_MISSING = { tone: "warn", height: 0.7 } as const;

/** Empty if the drill has no application. */
export function applicationRowGroups(ledger: Ledger, result: DrillResult, axis: TimeAxis): readonly RowGroup[] {
  const { application } = result.measurements;
  if (application === undefined) return [];

  const { downtime, name } = application;

  // A bucket across the fault would show errors before it.
  const beforeFault = bucketApplicationWrites(ledger.entries, { ...axis, toMs: axis.zeroMs });
  const afterFault = bucketApplicationWrites(ledger.entries, { ...axis, fromMs: axis.zeroMs });
  const buckets = [...beforeFault, ...afterFault];

  const spans = serviceSpans(applicationWritesOf(ledger), APPLICATION_WRITES, axis);
  const value = downtime === null ? "not measured" : `down ${formatProbed(downtime.totalMs)}`;
  const availability = { ...serviceRow("availability", spans), value };

  return [
    {
      title: `Application ${name}`,
      legend: { good: "OK", bad: "error or timeout", warn: "rows missing", none: "not known" },
      rows: [availability, dataRow(ledger, result, axis), ...throughputRows("writes", buckets, "bad")],
    },
    { title: `Latency of ${name}, log scale`, legend: LATENCY_LEGEND, rows: latencyRows("writes", buckets) },
  ];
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
  return { label: "data", value: describeReturn(result, axis), bars: [unknown, ...bars] };
}

function describeReturn({ measurements, timeline }: DrillResult, { zeroMs }: TimeAxis): string {
  const backAtMs = timeline.applicationBackAtMs ?? null;
  if (backAtMs === null) return "";

  // The axis ends before the reboot and the rollout, so no bar shows a loss there.
  const lost = measurements.application?.lost;
  if (lost && lost.guaranteedWrites + lost.earlierIds > 0) return "lost later";

  return backAtMs > zeroMs ? `back after ${formatProbed(backAtMs - zeroMs, "up")}` : "";
}

/** Null if no call has failed between the fault and the drill's own reboot. */
export function applicationErrorsSection(ledger: Ledger, { timeline }: DrillResult): Element | null {
  const faultAtMs = timeline.injectedAtMs ?? -Infinity;
  const rebootAtMs = entriesOf(ledger, "phase").find(({ phase }) => phase === "rolling-restart")?.atMs ?? Infinity;
  const failures = ledger.entries
    .filter((entry) => entry.kind === "application-write" || entry.kind === "application-read")
    .filter((call) => call.kind === "application-read" || call.outcome !== "paused")
    .flatMap(({ atMs, error }) => (error === null ? [] : { atMs, error }))
    .filter(({ atMs }) => atMs >= faultAtMs && atMs < rebootAtMs);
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
      `${count(failures.length)} of your client's calls failed during the recovery. These are the most frequent errors.`,
    ),
    table(["error", "calls", "first seen", "last seen"], rows, [1, 2, 3]),
  ]);
}
