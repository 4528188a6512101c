/** Compares two versions of a runbook from pairs of runs with the same seed. */
import { unique, type Outcome } from "../../core/index.ts";
import {
  figuresOf,
  hasVerdict,
  findWeakenings,
  recoveryMsOf,
  runRecord,
  summaryOutcome,
  type DrillResult,
} from "../judge/index.ts";
import { count, describeDowntimes, lossRow, recoveryRow, seconds, summarizeConcessions } from "../report/index.ts";
import { describeDiscardedPairs, qualifyAnswer } from "./discarded-pairs.ts";
import { compareMembers } from "./compare-members.ts";
import { ALPHA, binomialCdf, medianWithCi, type MedianWithCi } from "../statistics/index.ts";
import { bothHaveVerdict, type ComparedRun, type PartialPair, type RunPair } from "./run-pair.ts";
import { describeContributingSteps } from "./step-differences.ts";

type Verdict = "worse" | "inconclusive" | "better" | "no difference";

/** The overall verdict is the first of these that any metric has. */
const VERDICT_PRECEDENCE: readonly Verdict[] = ["worse", "inconclusive", "better", "no difference"];

/** A difference counts only if its whole confidence interval exceeds this fraction of the old runbook's median. */
const MIN_RELATIVE_DIFFERENCE = 0.05;
/** A median difference above this fraction of the old runbook's median is never reported as "no difference". */
const MAX_NO_DIFFERENCE_SHARE = 0.25;

export const WEAKENED_ANSWER = "passes a weakened drill";
const DIFFERENT_OBJECTIVES = "The two versions have different objectives (RTO or RPO).";

interface MetricChange {
  readonly base: number;
  readonly head: number;
  readonly difference: MedianWithCi;
  readonly verdict: Verdict;
}

export const OUTCOME_BY_VERDICT: Readonly<Record<Verdict, Outcome>> = {
  worse: "failed",
  inconclusive: "inconclusive",
  better: "passed",
  "no difference": "passed",
};

export interface ComparisonOptions {
  /** Whether a reviewer has accepted a weakened drill. */
  readonly acceptWeakened?: boolean | undefined;
  /** The members that `--each-member` must try, and the runs that it has added to the pairs. */
  readonly members?: readonly string[];
  readonly extraRuns?: readonly PartialPair[];
}

export interface Comparison extends PairComparison {
  /** How the head is easier to pass than the base, in sentences. */
  readonly weakenings: readonly string[];
}

/** What the pairs alone show. */
interface PairComparison {
  readonly verdict: Verdict;
  /** The verdict in the comment's heading. */
  readonly answer: string;
  readonly reasons: readonly string[];
  readonly rows: readonly (readonly string[])[];
  readonly methodNote: string;
}

function metricChange(
  pairs: readonly RunPair[],
  readMetric: (result: DrillResult) => number | undefined,
): MetricChange {
  const valueOf = ({ result }: ComparedRun): number => readMetric(result) ?? NaN;
  const medianOf = (read: (pair: RunPair) => number): MedianWithCi =>
    medianWithCi(pairs.map(read).filter(Number.isFinite));

  const base = medianOf((pair) => valueOf(pair.base)).median;
  const head = medianOf((pair) => valueOf(pair.head)).median;
  const difference = medianOf((pair) => valueOf(pair.head) - valueOf(pair.base));
  return { base, head, difference, verdict: judgeDifference(difference, base) };
}

function judgeDifference({ high, low, median }: MedianWithCi, base: number): Verdict {
  if (low > MIN_RELATIVE_DIFFERENCE * base) return "worse";
  if (high < -MIN_RELATIVE_DIFFERENCE * base) return "better";

  const toleratedShare = low > 0 ? MIN_RELATIVE_DIFFERENCE : MAX_NO_DIFFERENCE_SHARE;
  const isSmall = high <= base && Math.abs(median) <= toleratedShare * base;
  return isSmall ? "no difference" : "inconclusive";
}

function isSignificant({ verdict }: MetricChange): boolean {
  return verdict === "worse" || verdict === "better";
}

/** Compares two runbook versions by their failures first, then by recovery time and lost writes. */
export function compareRuns(pairs: readonly RunPair[], options: ComparisonOptions = {}): Comparison {
  return conclude(compareMetrics(pairs, options), pairs, options);
}

/** Answers "does it still work?". Judges no time. */
export function compareOutcomes(pairs: readonly RunPair[], options: ComparisonOptions = {}): Comparison {
  return conclude(compareOnePair(pairs), pairs, options);
}

/** Adds what the figures must never hide: a failure of the head, a weakened drill, and what the head's passes allowed. */
function conclude(comparison: PairComparison, pairs: readonly RunPair[], options: ComparisonOptions): Comparison {
  const { acceptWeakened = false, extraRuns = [], members = [] } = options;
  const heads = [...pairs, ...extraRuns].map(({ head }) => head);
  const headResults = heads.map(({ result }) => result);
  const { problem, paragraphs } = compareMembers(members, pairs, extraRuns);

  let verdict = overallVerdict([comparison.verdict, problem?.verdict ?? comparison.verdict]);
  let answer = problem?.verdict === verdict ? problem.answer : comparison.answer;

  if (isPass(verdict) && summaryOutcome(["passed"], headResults) === "failed") {
    verdict = "inconclusive";
    answer = "fails in some runs";
  }

  const weakenings = unique(
    pairs.flatMap(({ base, head }) => findWeakenings(base.result.criteria, head.result.criteria)),
  );
  if (isPass(verdict) && weakenings.length > 0) {
    verdict = acceptWeakened ? verdict : "inconclusive";
    answer = WEAKENED_ANSWER;
  }

  const passes = heads.filter(({ result }) => result.outcome === "passed");
  const concessions = summarizeConcessions(passes.map((run) => run.concessions ?? []));
  return {
    ...comparison,
    verdict,
    answer,
    weakenings,
    reasons: [...paragraphs, ...comparison.reasons, ...concessions],
  };
}

function isPass(verdict: Verdict): boolean {
  return OUTCOME_BY_VERDICT[verdict] === "passed";
}

/** Leaves out the figures of a pair that lacks a verdict. */
function compareMetrics(allPairs: readonly RunPair[], options: ComparisonOptions): PairComparison {
  const pairs = allPairs.filter(bothHaveVerdict);
  const failures = metricChange(pairs, ({ outcome }) => Number(outcome === "failed"));
  const quietPairs = pairs.filter(({ base, head }) => !isNoisy(base.result) && !isNoisy(head.result));
  const time = metricChange(quietPairs, (result) => recoveryMsOf(runRecord(result))?.high);
  const loss = metricChange(pairs, (result) => figuresOf(result).mainLoss.lost);
  const failureReasons = [...describeFailures(allPairs, "head"), ...describeFailures(pairs, "base")];
  const caveats = findCaveats(allPairs, options);

  // A caveat never hides a regression.
  const measured = isSignificant(failures) ? failures.verdict : overallVerdict([time.verdict, loss.verdict]);
  const isUncertain = caveats.length > 0 || (failureReasons.length > 0 && !isSignificant(failures));
  const verdict = isUncertain && measured !== "worse" ? "inconclusive" : measured;

  const reasons = [...failureReasons, ...caveats];
  if (isSignificant(time)) reasons.push(...describeContributingSteps(time.difference.median, quietPairs));
  if (loss.verdict === "worse") reasons.push("The new version (head) loses more acknowledged writes.");
  if (verdict === "inconclusive" && reasons.length === 0) {
    reasons.push("There are too few runs, or their results vary too much. Raise --pairs, or use a less busy host.");
  }

  const noisyCount = pairs.length - quietPairs.length;
  if (noisyCount > 0) {
    reasons.push(
      `The times of ${noisyCount} of ${pairs.length} pairs were excluded, because a busy host may have distorted them.`,
    );
  }

  const passes = (side: keyof RunPair): string =>
    `${allPairs.filter((pair) => pair[side].result.outcome === "passed").length} of ${allPairs.length}`;
  const { drillId, seed } = allPairs[0]?.head.result ?? {};
  return {
    verdict,
    answer: qualifyAnswer(verdict, allPairs, pairs),
    reasons: [...describeDiscardedPairs(allPairs, pairs), ...reasons],
    rows: [
      ["runs passed", passes("base"), passes("head"), "", ""],
      ["recovery time", ...differenceCells(time, seconds)],
      ["lost writes", ...differenceCells(loss, count)],
    ],
    methodNote: `${drillId}, ${pairs.length} valid pairs of ${allPairs.length}, seeds from ${seed}. Figures are medians. A difference is reported only if its whole confidence interval exceeds ${100 * MIN_RELATIVE_DIFFERENCE} % of the base.`,
  };
}

function isNoisy(result: DrillResult): boolean {
  return runRecord(result).isTimeDisturbed === true;
}

function overallVerdict(verdicts: readonly Verdict[]): Verdict {
  return VERDICT_PRECEDENCE.find((verdict) => verdicts.includes(verdict)) ?? "inconclusive";
}

function failedRuns(pairs: readonly RunPair[], side: keyof RunPair): readonly ComparedRun[] {
  return pairs.map((pair) => pair[side]).filter((run) => run.result.outcome === "failed");
}

function describeFailures(pairs: readonly RunPair[], side: keyof RunPair): readonly string[] {
  const failed = failedRuns(pairs, side);
  const [first] = failed;
  return first === undefined ? [] : [`The ${side} failed ${failed.length} of ${pairs.length} runs. ${first.summary}`];
}

/** The keys are the outcomes of the base and of the head. */
const ANSWER_BY_OUTCOMES: Readonly<Record<string, Pick<Comparison, "verdict" | "answer">>> = {
  "passed passed": { verdict: "no difference", answer: "still works" },
  "passed failed": { verdict: "worse", answer: "no longer works" },
  "failed passed": { verdict: "better", answer: "works again" },
  "failed failed": { verdict: "inconclusive", answer: "still fails" },
  // The change may repair what breaks the base, such as its site's setup.
  "broken passed": { verdict: "no difference", answer: "works, but the base could not be drilled" },
};

/** Uses the last pair, unless the head has failed before. */
function compareOnePair(pairs: readonly RunPair[]): PairComparison {
  const pair = pairs.reduce((chosen, next) =>
    chosen.head.result.outcome === "failed" && next.head.result.outcome !== "failed" ? chosen : next,
  );
  const { base, head } = pair;
  const known = ANSWER_BY_OUTCOMES[`${base.result.outcome} ${head.result.outcome}`];
  const { verdict = "inconclusive", answer = "inconclusive" } = known ?? {};

  const memberNote = head.result.member === undefined ? "" : ` (${head.result.member})`;
  const reasons = [`Head${memberNote}: ${head.summary}`, ...(head.advice ?? [])];
  if (base.result.outcome !== "passed") reasons.push(`Base${memberNote}: ${base.summary}`);

  const row = (label: string, cell: (result: DrillResult) => string): string[] => [
    label,
    cell(base.result),
    cell(head.result),
  ];
  const hasDowntime = describeDowntimes(head.result) !== undefined;

  return {
    verdict,
    answer: qualifyAnswer(answer, pairs, [pair]),
    reasons: [...describeDiscardedPairs(pairs, [pair]), ...reasons],
    rows: [
      row("outcome", ({ outcome }) => outcome),
      row("recovery time", (result) => recoveryRow(result).value),
      row("data loss", describeLoss),
      ...(hasDowntime ? [row("downtime", (result) => describeDowntimes(result) ?? "not measured")] : []),
    ],
    methodNote: `${head.result.drillId}${memberNote}, seed ${head.result.seed}. One run of each version is not enough to compare recovery time or data loss. To compare them, add --pairs 6.`,
  };
}

function describeLoss(result: DrillResult): string {
  const { note, value } = lossRow(result);
  return `${value} (${note})`;
}

/** Lists the reasons why these runs could hide a regression in the new runbook. */
function findCaveats(pairs: readonly RunPair[], { acceptWeakened }: ComparisonOptions): readonly string[] {
  const caveats: string[] = [];

  const invalidBases = pairs.filter(({ base }) => !hasVerdict(base.result)).length;
  const invalidHeads = pairs.filter(({ head }) => !hasVerdict(head.result)).length;
  const isHeadFlakier = binomialCdf(invalidBases, invalidBases + invalidHeads, 0.5) <= ALPHA;
  if (isHeadFlakier) caveats.push(`${invalidHeads} head runs and ${invalidBases} base runs had no verdict.`);

  const limitsOf = (side: keyof RunPair): string =>
    String(pairs[0]?.[side].result.objectives.map(({ limit }) => limit));
  if (limitsOf("base") !== limitsOf("head") && !acceptWeakened) caveats.push(DIFFERENT_OBJECTIVES);

  return caveats;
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
