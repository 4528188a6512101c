/** Recovery time against the size of the data: a table, a plot, and up to which size the objective holds. */
import { formatBytes, formatProbedRange, formatSeconds, worstOutcome } from "../../core/index.ts";
import {
  alertAndRunbookMs,
  figuresOf,
  outcomeWithoutOwnRto,
  type Concession,
  type DrillResult,
  type RecoveryPart,
} from "../judge/index.ts";
import { hasSucceeded, type StepEntry } from "../../ledger/index.ts";
import { markdownTable, mdEscape, summarizeConcessions, textTable } from "../report/index.ts";
import { formatDuration } from "./durations.ts";
import { assumedMs, isValidFor, measuredRecoveryMs, classifyRun, shortestRecoveryMs, totalRecoveryMs } from "./rto.ts";
import { medianWithCi } from "../statistics/index.ts";
import { renderSizesPlot } from "./sizes-plot.ts";

/** The runs with one size of data. */
export interface SizeSample {
  readonly gigabytes: number;
  /** The time to copy a file of this size once. */
  readonly copyMs: number;
  readonly runs: readonly {
    readonly result: DrillResult;
    readonly steps: readonly StepEntry[];
    readonly concessions?: readonly Concession[];
  }[];
}

interface Point extends SizeSample {
  /** The valid runs. */
  readonly results: readonly DrillResult[];
  /** The bounds of the fastest and the slowest recovery. `highMs` is Infinity if one failed, and negative without any. */
  readonly lowMs: number;
  readonly highMs: number;
  readonly outcome: "passed" | "failed" | "inconclusive";
}

/** Finds `sleep 5`, `timeout 30s` and `--command-timeout=5s`. It only adds a hint, and decides nothing. */
const FIXED_WAIT = /(?:\b(?:sleep|timeout)\s+|--[\w-]*timeout[= ])[\d.]+\w*/;

interface RenderedSizes {
  /** `passed` if every run at every size met the objective. */
  readonly outcome: Point["outcome"];
  /** For the terminal. */
  readonly text: string;
  readonly markdown: string;
  readonly svg: string;
}

interface Table {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function renderSizes(samples: readonly SizeSample[], objectiveMs: number, jobs = 1): RenderedSizes {
  const points = samples.map((sample) => pointOf(sample, objectiveMs)).sort((a, b) => a.gigabytes - b.gigabytes);
  const { columns, rows } = tableOf(points);
  const recoveries = samples
    .flatMap(({ runs }) => runs)
    .filter(({ result }) => outcomeWithoutOwnRto(result) === "passed");
  const sentences = [
    ...conclusionOf(points, objectiveMs),
    ...points.flatMap((point) => breaksAt(point, points)),
    ...summarizeConcessions(recoveries.map(({ concessions = [] }) => concessions)),
    ...(jobs > 1 ? [`Up to ${jobs} runs shared the host at once.`] : []),
  ];
  const note =
    "The recovery row shows the fastest and the slowest run, not a confidence interval. The other times are medians.";
  return {
    outcome: worstOutcome(points.map(({ outcome }) => outcome)) as Point["outcome"],
    text: `${[...sentences, "", ...textTable([columns, ...rows]), "", note].join("\n")}\n`,
    markdown: `${[...sentences.map(mdEscape), markdownTable(columns, rows).join("\n"), note].join("\n\n")}\n`,
    svg: renderSizesPlot(points, objectiveMs),
  };
}

function tableOf(points: readonly Point[]): Table {
  const row = (label: string, cell: (point: Point) => string): string[] => [label, ...points.map(cell)];
  const medianRow = (
    label: string,
    format: (value: number) => string,
    read: (result: DrillResult) => number | null | undefined,
  ): string[] =>
    row(label, ({ results }) => {
      const values = results.flatMap((result) => read(result) ?? []);
      return values.length === 0 ? "" : format(medianWithCi(values).median);
    });

  const allSteps = points.flatMap(({ results }) => results.flatMap(stepsOf));
  const stepRows: string[][] = [];
  for (const [id, steps] of Map.groupBy(allSteps, (step) => step.id)) {
    if (id === null) continue;
    stepRows.push(medianRow(`${id}, line ${steps[0]?.line}`, formatSeconds, (result) => totalStepMs(result, id)));
  }

  const columns = row("data", ({ gigabytes }) => `${gigabytes} GB`);
  const rows = [
    medianRow("database", formatBytes, (result) => figuresOf(result).conditions.dataBytes),
    row("valid runs", ({ results, runs }) => `${results.length} of ${runs.length}`),
    row("recovery", describeRange),
    medianRow("time to detect", formatSeconds, (result) => alertAndRunbookMs(result).alertWaitMs),
    ...stepRows,
    medianRow("stabilizing", formatSeconds, (result) => partsOf(result).at(-1)?.durationMs),
    row("baseline: copying the file once", ({ copyMs }) => formatSeconds(copyMs)),
  ];

  if (points.some(({ results }) => results.some((result) => assumedMs(result) > 0))) {
    rows.push(medianRow("assumed time (included in the verdict and the plot)", formatDuration, assumedMs));
  }
  return { columns, rows };
}

function partsOf(result: DrillResult): readonly RecoveryPart[] {
  const { recovery } = figuresOf(result);
  return recovery.state === "recovered" ? recovery.parts : [];
}

function stepsOf(result: DrillResult): RecoveryPart["steps"] {
  return partsOf(result).flatMap(({ steps }) => steps);
}

function totalStepMs(result: DrillResult, id: string): number | undefined {
  const steps = stepsOf(result).filter((step) => step.id === id);
  return steps.length === 0 ? undefined : steps.reduce((sum, step) => sum + step.durationMs, 0);
}

function describeRange({ highMs, results }: Point): string {
  if (highMs === Infinity) return "failed";
  if (highMs < 0) return "not known";

  const fastestMs = Math.min(...results.map(shortestRecoveryMs));
  return formatProbedRange(fastestMs, Math.max(...results.map(measuredRecoveryMs)));
}

function pointOf(sample: SizeSample, objectiveMs: number): Point {
  const all = sample.runs.map(({ result }) => result);
  const results = all.filter((result) => isValidFor(result, objectiveMs));
  const highMs = Math.max(...results.map(totalRecoveryMs));
  const lowMs = Math.min(...results.map((run) => shortestRecoveryMs(run) + assumedMs(run)));
  const point = { ...sample, results, lowMs, highMs };
  if (highMs > objectiveMs) return { ...point, outcome: "failed" };

  const isMet = results.length > 0 && all.every((run) => classifyRun(run, objectiveMs) === "met");
  return { ...point, outcome: isMet ? "passed" : "inconclusive" };
}

/** The size at which the line through the slowest runs of the smallest and the largest size reaches the objective. */
function extrapolate(points: readonly Point[], objectiveMs: number): number | null {
  const first = points[0];
  const last = points.at(-1);
  if (!first || !last || points.some(({ outcome }) => outcome !== "passed")) return null;

  // If the ranges overlap, or are those of single runs, the slope may be noise.
  if (last.lowMs <= first.highMs || first.results.length < 2 || last.results.length < 2) return null;

  const msPerGigabyte = (last.highMs - first.highMs) / (last.gigabytes - first.gigabytes);
  return last.gigabytes + (objectiveMs - last.highMs) / msPerGigabyte;
}

function conclusionOf(points: readonly Point[], objectiveMs: number): readonly string[] {
  const next = points.find(({ outcome }) => outcome !== "passed");
  const held = points.slice(0, next && points.indexOf(next)).at(-1);
  const objective = `The objective of ${formatDuration(objectiveMs)}`;
  const reach = extrapolate(points, objectiveMs);

  const sentences: string[] = [];
  if (held) sentences.push(`${objective} was met in every run up to ${held.gigabytes} GB.`);
  if (next?.highMs === Infinity) {
    sentences.push(`${objective} is not met at ${next.gigabytes} GB, because a run failed.`);
  } else if (next) {
    sentences.push(
      `${objective} is ${next.outcome === "failed" ? "missed" : "not confirmed"} at ${next.gigabytes} GB.`,
    );
  }
  if (reach !== null) {
    sentences.push(`An extrapolation suggests that it would be met up to about ${Number(reach.toPrecision(2))} GB.`);
  }

  return sentences;
}

/** Names the check or step that fails at this size. If a smaller size recovers, also a fixed wait at that step. */
function breaksAt({ gigabytes, runs }: Point, points: readonly Point[]): readonly string[] {
  const steps = runs.find((run) => run.steps.some(hasFailed))?.steps.filter(({ startMs }) => startMs !== null) ?? [];
  const step = steps.find(hasFailed);
  if (step === undefined) {
    const failure = runs.flatMap(({ result }) => result.findings).find(({ outcome }) => outcome === "failed");
    return failure ? [`At ${gigabytes} GB, check ${failure.checkId} failed: ${failure.summary}`] : [];
  }

  const location = `At ${gigabytes} GB, line ${step.line}`;
  if (step.status === "timed-out") {
    return [
      `${location} timed out after ${formatSeconds((step.endMs ?? 0) - (step.startMs ?? 0))}. Set its timeout in the plan.`,
    ];
  }

  const worksSmaller = points.some((other) => other.gigabytes < gigabytes && Number.isFinite(other.highMs));
  if (!worksSmaller) return [`${location} fails.`];

  const previousStep = steps[steps.indexOf(step) - 1];
  const hint = fixedWaitHint(step) ?? fixedWaitHint(previousStep) ?? "";
  return [`${location} fails, but not with less data.${hint}`];
}

function fixedWaitHint(step: StepEntry | undefined): string | undefined {
  const wait = step?.command?.match(FIXED_WAIT)?.[0];
  return wait && ` The fixed wait in line ${step?.line} may be too short: ${wait}.`;
}

function hasFailed(step: StepEntry): boolean {
  return step.startMs !== null && !hasSucceeded(step);
}
