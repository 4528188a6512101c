/** The kinds of timeline rows that the application and the cluster share. */
import { scaleLinear, scaleSymlog } from "d3-scale";
import { count } from "../format.ts";
import type { ServiceSpan, SeriesSpan, WriteBucket } from "../series.ts";
import type { TimelineRow, Tone } from "./tracks.ts";

/** How availability is drawn. Heights differ as well as colours, for colour-blind readers and for print. */
export const SERVICE_STYLES = {
  up: { tone: "good", height: 0.4 },
  down: { tone: "bad" },
  "not-probed": { tone: "none", height: 0.1 },
} as const;

export function serviceRow(label: string, spans: readonly ServiceSpan[], value: string): TimelineRow {
  const bars = spans.map((span) => ({ ...span, ...SERVICE_STYLES[span.state] }));
  return { label, value, bars };
}

/** @param unknownTone the colour of the writes whose outcome is not known. */
export function throughputRows(
  label: string,
  buckets: readonly WriteBucket[],
  unknownTone: Tone,
): readonly TimelineRow[] {
  const rates = (tone: Tone, read: (bucket: WriteBucket) => number): Sample[] =>
    samplesOf(buckets, tone, (bucket) => ratePerSecond(bucket, read(bucket)));

  return chartRows(label, "per s", [
    ...rates(unknownTone, ({ acknowledged, refused, unknown }) => acknowledged + refused + unknown),
    ...rates("bad", ({ acknowledged, refused }) => acknowledged + refused),
    ...rates("good", ({ acknowledged }) => acknowledged),
  ]);
}

export const LATENCY_LEGEND = { info: "p50", pale: "p99", none: "max" } as const;

export function latencyRows(label: string, buckets: readonly WriteBucket[]): readonly TimelineRow[] {
  return chartRows(label, "ms", [
    ...samplesOf(buckets, "none", ({ latencyMs }) => latencyMs?.max ?? 0),
    ...samplesOf(buckets, "pale", ({ latencyMs }) => latencyMs?.p99 ?? 0),
    ...samplesOf(buckets, "info", ({ latencyMs }) => latencyMs?.p50 ?? 0),
  ]);
}

function samplesOf(buckets: readonly WriteBucket[], tone: Tone, read: (bucket: WriteBucket) => number): Sample[] {
  return buckets.map((bucket) => ({ fromMs: bucket.fromMs, toMs: bucket.toMs, tone, value: read(bucket) }));
}

function ratePerSecond({ fromMs, toMs }: SeriesSpan, writes: number): number {
  return (1000 * writes) / (toMs - fromMs);
}

interface Sample extends SeriesSpan {
  readonly tone: Tone;
  readonly value: number;
}

/** Overlays the samples in one row, scaled to the highest value. Returns no row if all values are zero. */
function chartRows(label: string, unit: "ms" | "per s", samples: readonly Sample[]): readonly TimelineRow[] {
  const visibleSamples = samples.filter(({ value }) => value > 0);
  if (visibleSamples.length === 0) return [];

  const peak = Math.max(...visibleSamples.map(({ value }) => value));
  const heightOf = unit === "ms" ? scaleSymlog([0, peak], [0, 1]) : scaleLinear([0, peak], [0, 1]);
  const bars = visibleSamples.map((sample) => ({ ...sample, height: heightOf(sample.value) }));
  return [{ label, value: `peak ${count(Math.ceil(peak))} ${unit}`, bars, style: "chart" }];
}
