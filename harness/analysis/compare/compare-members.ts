/** For a fault that can hit any member: the members for which the head of a comparison works. */
import { listOf, PROGRAM, type Outcome } from "../../core/index.ts";
import { hasVerdict, runRecord, summaryOutcome } from "../judge/index.ts";
import type { PartialPair, RunPair } from "./run-pair.ts";

interface MemberComparison {
  /** Undefined if the head has passed for every member. */
  readonly problem?: { readonly verdict: "worse" | "inconclusive"; readonly answer: string };
  readonly paragraphs: readonly string[];
}

export function compareMembers(
  members: readonly string[],
  pairs: readonly RunPair[],
  extraRuns: readonly PartialPair[],
): MemberComparison {
  if (members.length === 0) return { paragraphs: describeUntriedMembers(pairs) };

  const runs = [...pairs, ...extraRuns];
  const { failed, inconclusive, passed } = Object.groupBy(members, (member) => outcomeForMember(member, runs));

  const sentences: string[] = [];
  if (failed) sentences.push(`The head failed for ${listOf(failed)}.`);
  if (inconclusive) sentences.push(`The head has no verdict for ${listOf(inconclusive)}.`);
  if (passed) sentences.push(`The head passed for ${listOf(passed)}.`);
  const paragraphs = [sentences.join(" "), ...extraRuns.flatMap(describeExtraRun), ...suggestDebugging(runs)];

  const regressed = runs
    .filter(({ base, head }) => base?.result.outcome === "passed" && head.result.outcome === "failed")
    .flatMap(({ head }) => head.result.member ?? []);

  if (regressed.length > 0) {
    return { paragraphs, problem: { verdict: "worse", answer: `no longer works for ${listOf(regressed.toSorted())}` } };
  }
  if (failed) return { paragraphs, problem: { verdict: "inconclusive", answer: `fails for ${listOf(failed)}` } };
  if (inconclusive) return { paragraphs, problem: { verdict: "inconclusive", answer: "inconclusive" } };
  return { paragraphs };
}

/** `inconclusive` until a run of the head has passed or failed for this member. */
export function outcomeForMember(member: string, runs: readonly PartialPair[]): Outcome {
  const results = runs.map(({ head }) => head.result).filter((result) => result.member === member);
  const verdicts = results.filter(hasVerdict).map(({ outcome }) => outcome);
  return summaryOutcome(verdicts, results);
}

function describeExtraRun({ base, head }: PartialPair): readonly string[] {
  const { member, outcome } = head.result;
  if (outcome === "passed") return [];

  const { excusedFailures = [] } = runRecord(head.result);
  return [
    `Head (${member}), ${outcome}: ${head.summary}`,
    ...excusedFailures.map((failure) => `In that run, the head failed ${failure}`),
    ...(head.advice ?? []),
    ...(base === undefined ? [] : [`Base (${member}), ${base.result.outcome}: ${base.summary}`]),
  ];
}

function suggestDebugging(runs: readonly PartialPair[]): readonly string[] {
  const failure = runs.map(({ head }) => head.result).find(({ outcome }) => outcome === "failed");
  if (failure === undefined) return [];

  return [`To debug it: ${PROGRAM} run ${failure.drillId} --member ${failure.member} --seed ${failure.seed} --debug`];
}

function describeUntriedMembers([pair]: readonly RunPair[]): readonly string[] {
  const { choosesAnyMember = false, voters = 1 } = pair?.head.result.criteria ?? {};
  const hasChoice = voters > 1 && choosesAnyMember;
  return hasChoice ? ["The seed chose which member to break. To try every member, add --each-member."] : [];
}
