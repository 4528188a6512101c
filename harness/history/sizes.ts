/** Recovery time against the size of the data: a table, a plot, and up to which size the objective holds. */
import { toHtml } from "hast-util-to-html";
import { s } from "hastscript";
import { formatBytes, worstOutcome } from "../core/index.ts";
import { alertAndRunbookMs, type DrillResult } from "../judge/index.ts";
import { hasSucceeded, type StepEntry } from "../ledger/index.ts";
import { markdownTable, mdEscape, seconds } from "../report/index.ts";
import { isValidFor, totalRecoveryMs } from "./rto.ts";
import { medianWithCi } from "./statistics.ts";

/** The runs with one size of data. */
export interface SizeSample {
  readonly gigabytes: number;
  /** The time to copy a file of this size once. */
  readonly copyMs: number;
  readonly runs: readonly { readonly result: DrillResult; readonly steps: readonly StepEntry[] }[];
}

interface Point extends SizeSample {
  /** The valid runs. */
  readonly results: readonly DrillResult[];
  /** The bounds of the fastest and the slowest recovery. `highMs` is Infinity if one failed, and negative without any. */
  readonly lowMs: number;
  readonly highMs: number;
  readonly outcome: "passed" | "failed" | "inconclusive";
}

const FIXED_WAIT = /\bsleep\s+[\d.]+\w?|\btimeout\s+[\d.]+\w?|--[\w-]*timeout[= ][\d.]+\w*/;

/** Renders `sizes.md` and `sizes.svg`. The outcome is `passed` if every run at every size met the objective. */
export function renderSizes(
  samples: readonly SizeSample[],
  objectiveMs: number,
): { readonly outcome: Point["outcome"]; readonly markdown: string; readonly svg: string } {
  const points = samples.map((sample) => pointOf(sample, objectiveMs)).sort((a, b) => a.gigabytes - b.gigabytes);
  const row = (label: string, cell: (point: Point) => string): string[] => [label, ...points.map(cell)];
  const median =
    (format: (value: number) => string, read: (result: DrillResult) => number | null | undefined) =>
    ({ results }: Point): string => {
      const values = results.flatMap((result) => read(result) ?? []);
      return values.length === 0 ? "" : format(medianWithCi(values).median);
    };
  const stepsOf = ({ measurements }: DrillResult) => measurements.parts.flatMap(({ steps }) => steps);
  const stepRows = [
    ...Map.groupBy(
      points.flatMap(({ results }) => results.flatMap(stepsOf)),
      ({ id }) => id,
    ),
  ].flatMap(([id, [first]]) => {
    const total = (result: DrillResult): number | null =>
      stepsOf(result).reduce<number | null>((sum, step) => (step.id === id ? (sum ?? 0) + step.durationMs : sum), null);
    return id === null ? [] : [row(`${id}, line ${first?.line}`, median(seconds, total))];
  });
  const table = markdownTable(
    row("data", ({ gigabytes }) => `${gigabytes} GB`),
    [
      row(
        "database",
        median(formatBytes, ({ measurements }) => measurements.dataBytes),
      ),
      row("valid runs", ({ results, runs }) => `${results.length} of ${runs.length}`),
      row("recovery", ({ highMs, lowMs }) =>
        highMs === Infinity
          ? "failed"
          : highMs < 0
            ? "not known"
            : `${seconds(lowMs, "down")} to ${seconds(highMs, "up")}`,
      ),
      row(
        "Drillbook's wait for the alert",
        median(seconds, (result) => alertAndRunbookMs(result).alertWaitMs),
      ),
      ...stepRows,
      row(
        "settling",
        median(seconds, ({ measurements }) => measurements.parts.at(-1)?.durationMs),
      ),
      row("limit: copying the file once", ({ copyMs }) => seconds(copyMs)),
    ],
  );
  const sentences = [...conclusionOf(points, objectiveMs), ...points.flatMap((point) => breaksAt(point, points))];
  const note = "Recovery is the range of all runs, and no confidence interval. The other times are medians.";
  return {
    outcome: worstOutcome(points.map(({ outcome }) => outcome)) as Point["outcome"],
    markdown: `${[...sentences.map(mdEscape), table.join("\n"), note].join("\n\n")}\n`,
    svg: plotOf(points, objectiveMs),
  };
}

function pointOf(sample: SizeSample, objectiveMs: number): Point {
  const all = sample.runs.map(({ result }) => result);
  const results = all.filter((result) => isValidFor(result, objectiveMs));
  const highMs = Math.max(...results.map(totalRecoveryMs));
  const lowMs = Math.min(
    ...results.map((run) => (run.measurements.recoveryTimeMs.low ?? 0) + (run.assumedReactionMs ?? 0)),
  );
  // As in `decideRto`, a slow run without a verdict counts against a pass.
  const isMet =
    results.length > 0 && all.every((run) => run.fault.proof !== "confirmed" || totalRecoveryMs(run) <= objectiveMs);
  return {
    ...sample,
    results,
    lowMs,
    highMs,
    outcome: highMs > objectiveMs ? "failed" : isMet ? "passed" : "inconclusive",
  };
}

/** The size at which the line through the slowest runs of the smallest and the largest size reaches the objective. */
function extrapolate(points: readonly Point[], objectiveMs: number): number | null {
  const [first, last] = [points[0], points.at(-1)];
  // If the ranges overlap, or are those of single runs, the slope may be noise.
  if (!first || !last || points.some(({ outcome }) => outcome !== "passed") || last.lowMs <= first.highMs) return null;
  if (first.results.length < 2 || last.results.length < 2) return null;
  const msPerGigabyte = (last.highMs - first.highMs) / (last.gigabytes - first.gigabytes);
  return last.gigabytes + (objectiveMs - last.highMs) / msPerGigabyte;
}

function conclusionOf(points: readonly Point[], objectiveMs: number): readonly string[] {
  const next = points.find(({ outcome }) => outcome !== "passed");
  const held = points.slice(0, next && points.indexOf(next)).at(-1);
  const objective = `The objective of ${objectiveMs / 1000} s`;
  const reach = extrapolate(points, objectiveMs);
  return [
    ...(held ? [`${objective} held in every run up to ${held.gigabytes} GB.`] : []),
    ...(next
      ? [`${objective} is ${next.outcome === "failed" ? "missed" : "not decided"} at ${next.gigabytes} GB.`]
      : []),
    ...(reach === null ? [] : [`Extrapolated, not measured: it holds up to about ${Number(reach.toPrecision(2))} GB.`]),
  ];
}

/** Names the check or step that fails at this size. If a smaller size recovers, also a fixed wait at that step. */
function breaksAt({ gigabytes, runs }: Point, points: readonly Point[]): readonly string[] {
  const steps = runs.find((run) => run.steps.some(hasFailed))?.steps.filter(({ startMs }) => startMs !== null) ?? [];
  const step = steps.find(hasFailed);
  if (step === undefined) {
    const failure = runs.flatMap(({ result }) => result.findings).find(({ outcome }) => outcome === "failed");
    return failure ? [`At ${gigabytes} GB, check ${failure.checkId} failed: ${failure.summary}`] : [];
  }
  const place = `At ${gigabytes} GB, line ${step.line}`;
  if (step.status === "timed-out")
    return [
      `${place} timed out after ${seconds((step.endMs ?? 0) - (step.startMs ?? 0))}. Set its timeout in the plan.`,
    ];
  const worksSmaller = points.some((other) => other.gigabytes < gigabytes && Number.isFinite(other.highMs));
  const wait = [step, steps[steps.indexOf(step) - 1]].find((one) => FIXED_WAIT.test(one?.command ?? ""));
  const hint =
    wait && ` The fixed wait in line ${wait.line} may be too short: ${FIXED_WAIT.exec(wait.command ?? "")?.[0]}.`;
  return [`${place} fails${worksSmaller ? `, but not with less data.${hint ?? ""}` : "."}`];
}

function hasFailed(step: StepEntry): boolean {
  return step.startMs !== null && !hasSucceeded(step);
}

function plotOf(points: readonly Point[], objectiveMs: number): string {
  const measured = points.filter(({ highMs }) => Number.isFinite(highMs));
  const maxGigabytes = 1.05 * (points.at(-1)?.gigabytes ?? 1);
  const maxMs = 1.15 * Math.max(...measured.map(({ highMs }) => highMs), ...points.map(({ copyMs }) => copyMs));
  const x = (gigabytes: number): number => Math.round(70 + (550 * gigabytes) / maxGigabytes);
  const y = (ms: number): number => Math.round(290 - (250 * ms) / maxMs);
  const line = (stroke: string, strokeWidth: number, ...pairs: readonly (readonly [number, number])[]) =>
    s("polyline", {
      fill: "none",
      stroke,
      strokeWidth,
      strokeLinecap: "square",
      points: pairs.map(([size, ms]) => `${x(size)},${y(ms)}`).join(" "),
    });
  const label = (left: number, top: number, text: string, textAnchor = "start", fill = "black") =>
    s("text", { x: left, y: top, textAnchor, fill }, text);
  const plot = s(
    "svg",
    { xmlns: "http://www.w3.org/2000/svg", viewBox: "0 0 640 320", fontFamily: "sans-serif", fontSize: 12 },
    [
      s("rect", { width: 640, height: 320, fill: "white" }),
      line("black", 1, [0, maxMs], [0, 0], [maxGigabytes, 0]),
      ...[0, 0.25, 0.5, 0.75, 1].map((share) =>
        label(64, y(share * maxMs) + 4, `${Number(((share * maxMs) / 1000).toPrecision(3))} s`, "end"),
      ),
      ...points.map(({ gigabytes }) => label(x(gigabytes), 308, `${gigabytes} GB`, "middle")),
      line("gray", 2, ...points.map(({ copyMs, gigabytes }) => [gigabytes, copyMs] as const)),
      line("royalblue", 1, ...measured.map(({ gigabytes, highMs }) => [gigabytes, highMs] as const)),
      ...measured.map(({ gigabytes, highMs, lowMs }) => line("royalblue", 6, [gigabytes, lowMs], [gigabytes, highMs])),
      ...(objectiveMs > maxMs ? [] : [line("firebrick", 1, [0, objectiveMs], [maxGigabytes, objectiveMs])]),
      label(70, 20, "recovery, fastest to slowest run", "start", "royalblue"),
      label(300, 20, "copying the file once", "start", "gray"),
      label(620, 20, `objective: ${objectiveMs / 1000} s`, "end", "firebrick"),
    ],
  );
  return `${toHtml(plot, { space: "svg" })}\n`;
}
