/** Parses k6's `--out json` and keeps requests, checks and metrics with thresholds. */
import {
  ANSWERED_DURATION,
  checkMetric,
  REQUEST_FAILED,
  type LoadEntry,
  type LoadMetricType,
  type LoadSample,
} from "../ledger/index.ts";

export interface LoadSamples {
  read(line: string): void;
  /** Returns new samples. `all` includes unfinished iterations. */
  take(all?: boolean): readonly Pick<LoadEntry, "metric" | "type" | "samples">[];
}

/** A line of k6's output (https://grafana.com/docs/k6/latest/results-output/real-time/json/). */
type Line =
  | { readonly type: "Metric"; readonly metric: string; readonly data: { readonly type: LoadMetricType } }
  | {
      readonly type: "Point";
      readonly metric: string;
      readonly data: {
        readonly time: string;
        readonly value: number;
        readonly tags: Readonly<Record<string, string>> | null;
        readonly metadata?: Readonly<Record<string, string>>;
      };
    };

type Pending = readonly [metric: string, type: LoadMetricType, atMs: number, value: number];

/** `startedAtMs` and `unixMs` are the same instant on the run's clock and on the wall clock, which k6 uses. */
export function loadSamples(
  thresholds: readonly string[],
  startedAtMs: number,
  unixMs: number = Date.now(),
): LoadSamples {
  const series = [...new Set([REQUEST_FAILED, ANSWERED_DURATION, ...thresholds])].map(seriesOf);
  const wanted = new Set(["checks", "iteration_duration", ...series.map(({ metric }) => metric)]);
  const types = new Map<string, LoadMetricType>();
  const pending = new Map<string, Pending[]>();
  const iterationEndedAtMs = new Map<string, number>();
  let taken = new Map<string, { type: LoadMetricType; samples: LoadSample[] }>();

  /** k6 reveals an iteration's start only when it ends. */
  const settle = (user: string, beganAtMs: number): void => {
    for (const [metric, type, atMs, value] of pending.get(user) ?? []) {
      const known = taken.get(metric) ?? { type, samples: [] };
      taken.set(metric, known);
      known.samples.push([rounded(Math.min(beganAtMs, atMs)), rounded(atMs), rounded(value)]);
    }
    pending.delete(user);
  };

  return {
    read: (text) => {
      // Two of three lines are irrelevant, and parsing them would load the event loop.
      const named = /^\{"metric":"([^"]*)"/.exec(text)?.[1];
      if (named !== undefined && !wanted.has(named)) return;
      const line = parsed(text);
      if (line?.type === "Metric") types.set(line.metric, line.data.type);
      if (line?.type !== "Point") return;
      const { metadata, time, value } = line.data;
      const tags = line.data.tags ?? {};
      const atMs = startedAtMs + Date.parse(time) - unixMs;
      const user = metadata?.["vu"] ?? "";
      const names = new Set(
        series
          .filter((one) => one.metric === line.metric && one.tags.every(([name, is]) => tags[name] === is))
          .map(({ name }) => name),
      );
      if (line.metric === "checks") names.add(checkMetric(tags["check"] ?? ""));
      const own = pending.get(user) ?? [];
      pending.set(user, own);
      for (const name of names) own.push([name, types.get(line.metric) ?? "trend", atMs, value]);
      if (line.metric !== "iteration_duration") return;
      settle(user, atMs - value);
      iterationEndedAtMs.set(user, atMs);
    },
    take: (all = false) => {
      if (all) for (const user of [...pending.keys()]) settle(user, iterationEndedAtMs.get(user) ?? startedAtMs);
      const entries = [...taken].map(([metric, { samples, type }]) => ({ metric, type, samples }));
      taken = new Map();
      return entries;
    },
  };
}

/** `http_req_duration{name:login,status:200}`, as k6 reads it. */
function seriesOf(name: string): {
  readonly name: string;
  readonly metric: string;
  readonly tags: readonly (readonly [string, string])[];
} {
  const [, metric = name, filter = ""] = /^([^{]*)\{(.*)\}$/s.exec(name) ?? [];
  const tags = filter.split(",").flatMap((pair) => {
    const [tag = "", ...value] = pair.split(":");
    return pair.trim() === "" ? [] : [[bare(tag), bare(value.join(":"))] as const];
  });
  return { name, metric, tags };
}

function bare(text: string): string {
  return text.trim().replace(/^["']+|["']+$/g, "");
}

function parsed(text: string): Line | null {
  try {
    return JSON.parse(text) as Line;
  } catch {
    return null; // The script printed it.
  }
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}
