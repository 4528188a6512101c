/** Time series for charts. No verdict depends on them. */
import {
  K6_SUCCESS_DURATION_METRIC,
  isFirstOfRequest,
  K6_FAIL_METRIC,
  type ProbeSchedule,
  type LedgerEntry,
  type LoadEntry,
  type OperationEntry,
  type ServiceProbeEntry,
} from "../../ledger/index.ts";
import { APPLICATION_WRITES } from "../measure/index.ts";

/** A time interval, in milliseconds since the start of the run. */
export interface SeriesSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Outcomes of the writes scheduled in one interval. A transaction counts once. */
export interface WriteBucket extends SeriesSpan {
  readonly acknowledged: number;
  readonly refused: number;
  readonly unknown: number;
  /** Latency of acknowledged writes, measured from their scheduled time. Null if no write was acknowledged. */
  readonly latencyMs: { readonly p50: number; readonly p99: number; readonly max: number } | null;
}

const BUCKET_WIDTHS_MS = [100, 200, 250, 500, 1000, 2000, 5000, 10_000, 20_000, 30_000, 60_000] as const;
/** The maximum number of buckets in a chart. With more, each bar would be only a pixel or two wide. */
const MAX_BUCKETS = 120;

/**
 * Groups the writes scheduled in [fromMs, toMs) into time buckets. The buckets end at the last write, because empty
 * ones after it would look like an outage.
 */
export function bucketWrites(
  entries: readonly LedgerEntry[],
  span: SeriesSpan & { writesPerSecond: number },
): readonly WriteBucket[] {
  const writes = entries.filter(
    (entry): entry is OperationEntry =>
      entry.kind === "operation" &&
      entry.op !== "get" &&
      isFirstOfRequest(entry) &&
      entry.scheduledAtMs >= span.fromMs &&
      entry.scheduledAtMs < span.toMs,
  );
  return splitIntoBuckets(writes, 1000 / span.writesPerSecond, span.toMs);
}

/** Buckets the k6 requests sent in [fromMs, toMs). A failed request counts as refused. */
export function bucketLoadRequests(
  entries: readonly LedgerEntry[],
  { fromMs, toMs }: SeriesSpan,
): readonly WriteBucket[] {
  const requests = entries
    .filter((entry) => entry.kind === "load")
    .flatMap(requestsOf)
    .filter(({ scheduledAtMs }) => scheduledAtMs >= fromMs && scheduledAtMs < toMs);
  return splitIntoBuckets(requests, BUCKET_WIDTHS_MS[0], toMs);
}

/** An application gets only five writes a second, so narrower buckets would show gaps where there are none. */
const MIN_APPLICATION_BUCKET_MS = 1000;

/** Buckets the writes that were sent to the user's application in [fromMs, toMs). */
export function bucketApplicationWrites(
  entries: readonly LedgerEntry[],
  { fromMs, toMs }: SeriesSpan,
): readonly WriteBucket[] {
  const writes = entries
    .filter((entry) => entry.kind === "application-write")
    .filter(({ sentAtMs }) => sentAtMs >= fromMs && sentAtMs < toMs)
    .flatMap(({ atMs, outcome, sentAtMs }) => (outcome === "paused" ? [] : { atMs, outcome, scheduledAtMs: sentAtMs }));
  return splitIntoBuckets(writes, APPLICATION_WRITES.periodMs, toMs, MIN_APPLICATION_BUCKET_MS);
}

function requestsOf({ metric, samples }: LoadEntry): readonly Write[] {
  if (metric === K6_SUCCESS_DURATION_METRIC) {
    return samples.map(([, atMs, tookMs]) => ({ outcome: "acknowledged", scheduledAtMs: atMs - tookMs, atMs }));
  }
  if (metric !== K6_FAIL_METRIC) return [];

  // Give a failed request no latency, because k6 reports 0 for a refused connection.
  const failures = samples.filter(([, , failed]) => failed !== 0);
  return failures.map(([, atMs]) => ({ outcome: "refused", scheduledAtMs: atMs, atMs }));
}

type Write = Pick<OperationEntry, "atMs" | "outcome" | "scheduledAtMs">;

/** Groups writes into time buckets. They end `writeIntervalMs` after the last write, at `maxEndMs` at the latest. */
function splitIntoBuckets(
  writes: readonly Write[],
  writeIntervalMs: number,
  maxEndMs: number,
  minWidthMs = 0,
): readonly WriteBucket[] {
  if (writes.length === 0) return [];

  const startMs = writes.reduce((earliestMs, write) => Math.min(earliestMs, write.scheduledAtMs), Infinity);
  const lastMs = writes.reduce((latestMs, write) => Math.max(latestMs, write.scheduledAtMs), -Infinity);
  const endMs = Math.min(lastMs + writeIntervalMs, maxEndMs);
  const neededWidthMs = Math.max(minWidthMs, (endMs - startMs) / MAX_BUCKETS);
  const widthMs = BUCKET_WIDTHS_MS.find((width) => width >= neededWidthMs) ?? neededWidthMs;
  const bucketCount = Math.max(1, Math.floor((endMs - startMs) / widthMs));

  const writesByBucket: Write[][] = Array.from({ length: bucketCount }, () => []);
  for (const write of writes) {
    const index = Math.floor((write.scheduledAtMs - startMs) / widthMs);
    writesByBucket[Math.min(bucketCount - 1, index)]?.push(write);
  }

  return writesByBucket.map((group, index) => {
    const fromMs = startMs + index * widthMs;
    return summarizeBucket(group, fromMs, index === bucketCount - 1 ? endMs : fromMs + widthMs);
  });
}

function summarizeBucket(writes: readonly Write[], fromMs: number, toMs: number): WriteBucket {
  const acknowledgedWrites = writes.filter((write) => write.outcome === "acknowledged");
  const unansweredCount = writes.filter((write) => write.outcome === "unknown").length;
  const latencies = acknowledgedWrites.map((write) => write.atMs - write.scheduledAtMs).sort((a, b) => a - b);
  const max = latencies.at(-1);
  return {
    fromMs,
    toMs,
    acknowledged: acknowledgedWrites.length,
    refused: writes.length - acknowledgedWrites.length - unansweredCount,
    unknown: unansweredCount,
    latencyMs: max === undefined ? null : { p50: quantile(latencies, 0.5), p99: quantile(latencies, 0.99), max },
  };
}

/** Returns the nearest-rank quantile, which is always one of the measured values. */
function quantile(sortedValues: readonly number[], share: number): number {
  return sortedValues[Math.max(0, Math.ceil(share * sortedValues.length) - 1)] ?? Number.NaN;
}

/** A span in which every probe of a member had the same result, or in which none was sent. */
export interface ServiceSpan extends SeriesSpan {
  readonly state: "up" | "down" | "not-probed";
}

/** How many probes in a row may be missing before the chart shows a gap. */
const MAX_MISSED_PROBES = 2;

/** Splits `range` into spans in which a member was up, down or not probed, based on when each probe was sent. */
export function serviceSpans(
  probes: readonly Pick<ServiceProbeEntry, "ok" | "sentAtMs">[],
  { periodMs }: ProbeSchedule,
  range: SeriesSpan,
): readonly ServiceSpan[] {
  const spans: { state: ServiceSpan["state"]; fromMs: number; toMs: number }[] = [];
  let coveredUntilMs = range.fromMs;
  const addGapUntil = (toMs: number): void => {
    if (toMs - coveredUntilMs > MAX_MISSED_PROBES * periodMs) {
      spans.push({ state: "not-probed", fromMs: coveredUntilMs, toMs });
    }
  };
  for (const { ok, sentAtMs } of probes.toSorted((a, b) => a.sentAtMs - b.sentAtMs)) {
    // `ok` is null if the harness itself stalled during the probe, which makes the result unreliable.
    if (ok === null || sentAtMs < range.fromMs || sentAtMs > range.toMs) continue;
    addGapUntil(sentAtMs);
    coveredUntilMs = Math.min(range.toMs, sentAtMs + periodMs);

    const lastSpan = spans.at(-1);
    const state = ok ? "up" : "down";
    if (lastSpan === undefined) {
      spans.push({ state, fromMs: range.fromMs, toMs: coveredUntilMs });
    } else if (lastSpan.state === state) {
      lastSpan.toMs = coveredUntilMs;
    } else {
      lastSpan.toMs = sentAtMs;
      spans.push({ state, fromMs: sentAtMs, toMs: coveredUntilMs });
    }
  }

  addGapUntil(range.toMs);
  return spans;
}
