/** Compares two versions of a runbook from pairs of runs with the same seed. */
import type { Outcome } from "../../core/index.ts";
import { summaryOutcome, type DrillResult } from "../judge/index.ts";
import { describeDowntimes, lossRow, recoveryRow, summarizeConcessions } from "../report/index.ts";
import { describeDiscardedPairs, qualifyAnswer } from "./discarded-pairs.ts";
import { compareMembers } from "./compare-members.ts";
import type { PartialPair, RunPair } from "./run-pair.ts";

type Verdict = "worse" | "inconclusive" | "better" | "no difference";

export const OUTCOME_BY_VERDICT: Readonly<Record<Verdict, Outcome>> = {
  worse: "failed",
  inconclusive: "inconclusive",
  better: "passed",
  "no difference": "passed",
};

export interface ComparisonOptions {
  /** The members that `--each-member` must try, and the runs that it has added to the pairs. */
  readonly members?: readonly string[];
  readonly extraRuns?: readonly PartialPair[];
}

export interface Comparison {
  readonly verdict: Verdict;
  /** The verdict in the comment's heading. */
  readonly answer: string;
  readonly reasons: readonly string[];
  readonly rows: readonly (readonly string[])[];
  readonly methodNote: string;
}

/** Answers "does it still work?". Never hides a failure of the head, or what the head's passes allowed. */
export function compareOutcomes(pairs: readonly RunPair[], options: ComparisonOptions = {}): Comparison {
  const comparison = compareOnePair(pairs);
  const { extraRuns = [], members = [] } = options;
  const heads = [...pairs, ...extraRuns].map(({ head }) => head);
  const headResults = heads.map(({ result }) => result);
  const { problem, paragraphs } = compareMembers(members, pairs, extraRuns);

  // A member's problem decides, unless the pair has already shown that the head is worse.
  let verdict = problem === undefined || comparison.verdict === "worse" ? comparison.verdict : problem.verdict;
  let answer = problem?.verdict === verdict ? problem.answer : comparison.answer;

  if (isPass(verdict) && summaryOutcome(["passed"], headResults) === "failed") {
    verdict = "inconclusive";
    answer = "fails in some runs";
  }

  const passes = heads.filter(({ result }) => result.outcome === "passed");
  const concessions = summarizeConcessions(passes.map((run) => run.concessions ?? []));
  return {
    ...comparison,
    verdict,
    answer,
    reasons: [...paragraphs, ...comparison.reasons, ...concessions],
  };
}

function isPass(verdict: Verdict): boolean {
  return OUTCOME_BY_VERDICT[verdict] === "passed";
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
function compareOnePair(pairs: readonly RunPair[]): Comparison {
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
    answer: qualifyAnswer(answer, pairs, pair),
    reasons: [...describeDiscardedPairs(pairs, pair), ...reasons],
    rows: [
      row("outcome", ({ outcome }) => outcome),
      row("recovery time", (result) => recoveryRow(result).value),
      row("data loss", describeLoss),
      ...(hasDowntime ? [row("downtime", (result) => describeDowntimes(result) ?? "not measured")] : []),
    ],
    methodNote: `${head.result.drillId}${memberNote}, seed ${head.result.seed}. One run of each version is not enough to compare recovery time or data loss.`,
  };
}

function describeLoss(result: DrillResult): string {
  const { note, value } = lossRow(result);
  return `${value} (${note})`;
}
