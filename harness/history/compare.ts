/** Compares two versions of a runbook from pairs of runs with the same seed. */
import { recoveryMsOf, runRecord, type DrillResult } from "../judge/index.ts";
import { count, formatRecoveryTime, mdEscape, markdownTable, seconds } from "../report/index.ts";
import { hasVerdict } from "./history.ts";
import { ALPHA, binomialCdf, medianWithCi, type MedianWithCi } from "./statistics.ts";

interface ComparedRun {
  readonly result: DrillResult;
  /** The runbook's text. */
  readonly runbook: string;
  /** The first line of the run's verdict. */
  readonly summary: string;
  /** The line that is at fault and its fix, if they are known. */
  readonly advice?: readonly string[];
}

/** One run of each runbook version, with the same fault and seed. */
export type RunPair = Readonly<Record<"base" | "head", ComparedRun>>;

/** The possible verdicts, in order of precedence. The overall verdict is the first of these that any metric has. */
const VERDICTS = ["worse", "inconclusive", "better", "no difference"] as const;
type Verdict = (typeof VERDICTS)[number];

/** A difference counts only if its whole confidence interval exceeds this fraction of the old runbook's median. */
const MIN_RELATIVE_DIFFERENCE = 0.05;
/** A median difference above this fraction of the old runbook's median is never reported as "no difference". */
const MAX_NO_DIFFERENCE_SHARE = 0.25;

interface MetricChange {
  readonly base: number;
  readonly head: number;
  readonly difference: MedianWithCi;
  readonly verdict: Verdict;
}

interface Comparison {
  readonly verdict: Verdict;
  /** The verdict in the comment's heading. */
  readonly answer: string;
  readonly reasons: readonly string[];
  readonly rows: readonly (readonly string[])[];
  readonly methodNote: string;
}

/** Whether each of the two runs ended as `passed` or `failed`, so that they can be compared. */
export function bothHaveVerdict({ base, head }: RunPair): boolean {
  return hasVerdict(base.result) && hasVerdict(head.result);
}

function metricDifference(
  pairs: readonly RunPair[],
  readMetric: (result: DrillResult) => number | undefined,
): MetricChange {
  const values = pairs.map(
    ({ base, head }) => [readMetric(base.result) ?? NaN, readMetric(head.result) ?? NaN] as const,
  );
  const median = (side: 0 | 1): number => medianWithCi(values.map((pair) => pair[side]).filter(Number.isFinite)).median;
  const [base, head] = [median(0), median(1)];
  const difference = medianWithCi(values.map(([before, after]) => after - before).filter(Number.isFinite));
  const meetsVerdictCondition = {
    worse: difference.low > MIN_RELATIVE_DIFFERENCE * base,
    better: difference.high < -MIN_RELATIVE_DIFFERENCE * base,
    "no difference":
      difference.high <= base &&
      Math.abs(difference.median) <= (difference.low > 0 ? MIN_RELATIVE_DIFFERENCE : MAX_NO_DIFFERENCE_SHARE) * base,
  };
  const verdict =
    VERDICTS.find((candidate) => candidate !== "inconclusive" && meetsVerdictCondition[candidate]) ?? "inconclusive";
  return { base, head, difference, verdict };
}

/** Compares two runbook versions by their failures first, then by recovery time and lost writes. Ignores invalid pairs. */
export function compareRuns(allPairs: readonly RunPair[]): Comparison {
  const pairs = allPairs.filter(bothHaveVerdict);
  const failedRuns = (side: keyof RunPair): readonly ComparedRun[] =>
    pairs.map((pair) => pair[side]).filter((run) => run.result.outcome === "failed");
  const failureDiff = metricDifference(pairs, ({ outcome }) => Number(outcome === "failed"));
  const timeDiff = metricDifference(pairs, (result) => recoveryMsOf(runRecord(result))?.high);
  const lossDiff = metricDifference(pairs, ({ measurements }) => measurements.writes.lost?.low);
  const reasons = (["head", "base"] as const).flatMap((side) =>
    failedRuns(side)
      .slice(0, 1)
      .map(({ summary }) => `The ${side} failed ${failedRuns(side).length} of ${pairs.length} runs. ${summary}`),
  );
  let verdict =
    VERDICTS.find((candidate) => candidate === timeDiff.verdict || candidate === lossDiff.verdict) ?? "inconclusive";
  if (failureDiff.verdict === "worse" || failureDiff.verdict === "better") verdict = failureDiff.verdict;
  else if (reasons.length > 0 && verdict !== "worse") verdict = "inconclusive";
  const caveats = findCaveats(allPairs);
  if (caveats.length > 0 && verdict !== "worse") verdict = "inconclusive";
  reasons.push(...caveats);
  if (timeDiff.verdict === "worse" || timeDiff.verdict === "better")
    reasons.push(...describeContributingSteps(timeDiff.difference.median, pairs));
  if (lossDiff.verdict === "worse") reasons.push("The head loses more acknowledged writes.");
  if (verdict === "inconclusive" && reasons.length === 0)
    reasons.push("The runs are too few or vary too much. Raise --pairs, or use a quieter machine.");
  const { drillId, seed } = allPairs[0]?.head.result ?? {};
  return {
    verdict,
    answer: verdict,
    reasons,
    rows: [
      [
        "runs passed",
        ...(["base", "head"] as const).map((side) => `${pairs.length - failedRuns(side).length} of ${pairs.length}`),
        "",
        "",
      ],
      ["recovery time", ...differenceCells(timeDiff, seconds)],
      ["lost writes", ...differenceCells(lossDiff, count)],
    ],
    methodNote: `${drillId}, ${pairs.length} valid pairs of ${allPairs.length}, seeds from ${seed}. Figures are medians. A difference counts if its whole interval lies beyond ${100 * MIN_RELATIVE_DIFFERENCE} % of the base.`,
  };
}

const ANSWER_BY_OUTCOMES: Readonly<Record<string, readonly [Verdict, string]>> = {
  "passed passed": ["no difference", "still works"],
  "passed failed": ["worse", "no longer works"],
  "failed passed": ["better", "works again"],
  "failed failed": ["inconclusive", "still fails"],
};

/** Answers "does it still work?" from one pair: the last, unless the head has failed before. Judges no time. */
export function compareOutcomes(pairs: readonly RunPair[]): Comparison {
  const pair = pairs.reduce((chosen, next) =>
    chosen.head.result.outcome === "failed" && next.head.result.outcome !== "failed" ? chosen : next,
  );
  const { base, head } = pair;
  const caveats = head.result.outcome === "passed" ? findCaveats([pair]) : [];
  const known = caveats.length === 0 ? ANSWER_BY_OUTCOMES[`${base.result.outcome} ${head.result.outcome}`] : undefined;
  const [verdict, answer] = known ?? ["inconclusive", "inconclusive"];
  const row = (label: string, cell: (result: DrillResult) => string): string[] => [
    label,
    cell(base.result),
    cell(head.result),
  ];
  return {
    verdict,
    answer,
    reasons: [
      `Head: ${head.summary}`,
      ...(head.advice ?? []),
      ...(base.result.outcome === "passed" ? [] : [`Base: ${base.summary}`]),
      ...caveats,
    ],
    rows: [
      row("outcome", ({ outcome }) => outcome),
      row("recovery time", ({ measurements }) => formatRecoveryTime(measurements.recoveryTimeMs)),
      row("lost writes", ({ measurements }) => count(measurements.writes.lost?.low ?? null)),
    ],
    methodNote: `${head.result.drillId}, seed ${head.result.seed}. One run of each version cannot show a difference in time or loss; --pairs 6 can.`,
  };
}

/** Lists the reasons why these runs could hide a regression in the new runbook. */
function findCaveats(pairs: readonly RunPair[]): readonly string[] {
  const countInvalid = (side: keyof RunPair): number => pairs.filter((pair) => !hasVerdict(pair[side].result)).length;
  const objectiveLimitsOf = (side: keyof RunPair): string =>
    String(pairs[0]?.[side].result.objectives.map(({ limit }) => limit));
  const isHeadFlakier = binomialCdf(countInvalid("base"), countInvalid("base") + countInvalid("head"), 0.5) <= ALPHA;
  return [
    ...(isHeadFlakier
      ? [`${countInvalid("head")} runs of the head had no verdict, and ${countInvalid("base")} of the base.`]
      : []),
    ...(objectiveLimitsOf("base") === objectiveLimitsOf("head") ? [] : ["The versions promise different objectives."]),
  ];
}

function differenceCells(
  { base, difference: { high, low, median }, head }: MetricChange,
  format: (value: number) => string,
): readonly string[] {
  const formatValue = (value: number): string => (Number.isFinite(value) ? format(value) : "not known");
  const formatSigned = (value: number): string => `${value > 0 ? "+" : ""}${formatValue(value)}`;
  return [
    formatValue(base),
    formatValue(head),
    formatSigned(median),
    high === Infinity ? "not known" : `${formatSigned(low)} to ${formatSigned(high)}`,
  ];
}

/** Names the steps that each explain at least a quarter of the difference, largest first. */
function describeContributingSteps(differenceMs: number, pairs: readonly RunPair[]): readonly string[] {
  const differencesByStep = Map.groupBy(pairs.flatMap(stepDifferences), ({ name }) => name);
  const verb = differenceMs > 0 ? "adds" : "saves";
  const steps = [...differencesByStep]
    .map(([name, runs]) => ({ name, ms: medianWithCi(runs.map(({ ms }) => ms)).median * Math.sign(differenceMs) }))
    .filter(({ ms }) => ms >= Math.abs(differenceMs) / 4)
    .sort((a, b) => b.ms - a.ms)
    .map(({ ms, name }) => `${name} ${verb} ${seconds(ms)}.`);
  const totalSentence = `Recovery is ${seconds(Math.abs(differenceMs))} ${differenceMs > 0 ? "slower" : "faster"}.`;
  return [totalSentence, ...(steps.length > 0 ? steps : ["No single step explains it."])];
}

/** Returns the duration of each recovery step, summed over all machines on which the step ran. */
function stepDurationsOf({
  result,
  runbook,
}: ComparedRun): { id: string; place: string; text: string | undefined; ms: number }[] {
  const lines = runbook.split("\n");
  const steps = result.runbook?.steps.filter(({ part }) => part === "recovery") ?? [];
  return [...Map.groupBy(steps, ({ file, line }) => `${file}:${line}`).values()].map((runs) => {
    const { file, id = "", line = 0 } = runs[0] ?? {};
    const name = file?.split("/").at(-1);
    return {
      id,
      // The ledger has only the runbook's own text, not that of a role or a sourced file.
      place: file === undefined ? `line ${line}` : `line ${line} of ${name}`,
      text: file === undefined ? lines[line - 1]?.trim() : `${name}: ${id}`,
      ms: runs.reduce((sum, { endMs, startMs }) => sum + (endMs === null || startMs === null ? 0 : endMs - startMs), 0),
    };
  });
}

/** Returns how each step's duration changed. Pairs steps by text first, since several steps share a name. */
function stepDifferences({ base, head }: RunPair): readonly { name: string; ms: number }[] {
  const [removedSteps, addedSteps] = [new Set(stepDurationsOf(base)), new Set(stepDurationsOf(head))];
  const differences = [];
  for (const key of ["text", "id"] as const) {
    for (const step of addedSteps) {
      const baseStep = removedSteps.values().find((candidate) => candidate[key] === step[key]);
      if (baseStep === undefined) continue;
      removedSteps.delete(baseStep);
      addedSteps.delete(step);
      differences.push({ name: `Step ${step.id} on ${step.place}`, ms: step.ms - baseStep.ms });
    }
  }
  return [
    ...differences,
    ...addedSteps.values().map(({ id, ms, place }) => ({ name: `The new step ${id} on ${place}`, ms })),
    ...removedSteps.values().map(({ id, ms, place }) => ({ name: `Removing ${id} from ${place}`, ms: -ms })),
  ];
}

/** Renders the comparison as a Markdown comment for a pull request. */
export function renderComparison(
  { answer, methodNote, reasons, rows }: Comparison,
  names: Record<"runbook" | keyof RunPair, string>,
): string {
  const columns = ["", `base: ${names.base}`, `head: ${names.head}`, "difference", "95 % interval"];
  const table = markdownTable(columns.slice(0, rows[0]?.length), rows);
  return `${[`### ${mdEscape(names.runbook)}: ${answer}`, ...reasons.map(mdEscape), table.join("\n"), mdEscape(methodNote)].join("\n\n")}\n`;
}
