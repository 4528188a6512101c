/** Checks whether a run that is expected to fail has failed in the expected way. */
import { worstOutcome, type Outcome } from "../core/index.ts";
import type { ExpectedPlan, StepEntry } from "../ledger/index.ts";
import { CHECKS } from "./checks/index.ts";
import type { Gap } from "./gaps.ts";
import type { ExpectedResult, Finding } from "./result.ts";
import { couldNotRun, type StoppingStep } from "./evidence.ts";

/** A problem that no check covers, such as a harness error, and the outcome that it causes. */
export interface Reason {
  readonly outcome: Outcome;
  readonly text: string;
}

export interface JudgedRun {
  readonly findings: readonly Finding[];
  readonly gapsOf: (finding: Finding) => readonly Gap[];
  /** Problems that no check covers. If there are any, the run does not count as having failed as expected. */
  readonly reasons: readonly Reason[];
  readonly stop: StoppingStep;
}

/**
 * Compares a run's failed checks with those that the drill expects to fail. Returns null if it expects no failure.
 * The result's `asExpected` field is null if missing evidence could hide an unexpected failure.
 */
export function asExpected(
  expected: ExpectedPlan,
  { findings, gapsOf, reasons, stop }: JudgedRun,
): ExpectedResult | null {
  if (expected.kind === "passed") return null;
  const expectsFailure = ({ checkId }: Finding): boolean => expected.findings.includes(checkId);
  const mayFail = (finding: Finding): boolean =>
    expectsFailure(finding) || expected.mayAlsoFail.includes(finding.checkId);
  const failures = findings.filter(({ outcome }) => outcome === "failed");
  const expectedFailures = failures.filter(mayFail);
  const isRunValid = reasons.length === 0;

  const unexpectedFailures = failures.filter((finding) => !mayFail(finding));
  const surprisePasses = isRunValid
    ? findings.filter((finding) => expectsFailure(finding) && finding.outcome === "passed")
    : [];
  const undecidedChecks = findings.filter((finding) => !isPassedOrFailed(finding) && finding.outcome !== "skipped");
  const explainedChecks = undecidedChecks.filter(
    (finding) =>
      finding.outcome === "inconclusive" &&
      !expectsFailure(finding) &&
      explainsAllGaps(expectedFailures, gapsOf(finding)),
  );
  const unexplainedChecks = undecidedChecks.filter((finding) => !explainedChecks.includes(finding));
  const undecidedExpectedCheckIds = expected.findings.filter(
    (id) => !findings.some((finding) => finding.checkId === id && isPassedOrFailed(finding)),
  );

  const mismatches = [
    ...unexpectedFailures.map((finding) => `${finding.checkId} failed, which is not expected: ${finding.summary}`),
    ...surprisePasses.map((finding) => `${finding.checkId} is expected to fail, and passed: the declaration is stale.`),
  ];
  const uncertainties = [
    ...reasons.map(({ text }) => text),
    ...unexplainedChecks.map(
      (finding) =>
        `${finding.checkId} is ${finding.outcome}, and no expected failure explains that: ${finding.summary}`,
    ),
    ...undecidedExpectedCheckIds
      .filter((id) => !unexplainedChecks.some((finding) => finding.checkId === id))
      .map((id) => `${id} is expected to fail, and was not judged.`),
  ];
  const didStopEarly = failures.some(({ checkId }) => checkId === "every-step-ran");
  // If the drill names the steps at which the runbook may stop, check that it stopped at one of them.
  if (isRunValid && didStopEarly && expected.stopsAt !== null) {
    const expectedStopClause = `and the scenario says that it stops at ${expected.stopsAt.join(" or ")}.`;
    if (!stop.known) uncertainties.unshift(stop.reason);
    else if (stop.at === null) mismatches.push(`The runbook is followed to its end, ${expectedStopClause}`);
    else if (!expected.stopsAt.includes(stop.at.id))
      mismatches.push(`The runbook stops at ${stop.at.id} (${describeExit(stop.at)}), ${expectedStopClause}`);
    else if (couldNotRun(stop.at))
      uncertainties.unshift(
        `The runbook's step ${stop.at.id} could not be run (${describeExit(stop.at)}), so that it is not known where the runbook stops.`,
      );
  }
  const stopText = didStopEarly && stop.known && stop.at !== null ? ` The runbook stops at ${stop.at.id}.` : "";
  const matchSummary = `Exactly what is expected failed: ${failures.map(({ checkId }) => checkId).join(", ")}.${stopText}`;
  const undecidedOutcomes = [...reasons, ...unexplainedChecks].flatMap(({ outcome }) =>
    outcome === "skipped" ? [] : [outcome],
  );
  const { findings: expectedToFail, reason, docsHeading } = expected;
  const isAsExpected = mismatches.length > 0 ? false : uncertainties.length > 0 ? null : true;
  return {
    findings: expectedToFail,
    reason,
    docsHeading,
    asExpected: isAsExpected,
    countsAs:
      isAsExpected === null ? worstOutcome(["inconclusive", ...undecidedOutcomes]) : isAsExpected ? "passed" : "failed",
    undecidedChecks: explainedChecks.map(({ checkId }) => checkId),
    details: isAsExpected === true ? [matchSummary] : [...mismatches, ...uncertainties],
  };
}

function isPassedOrFailed({ outcome }: Finding): boolean {
  return outcome === "failed" || outcome === "passed";
}

function describeExit({ exitCode, status }: StepEntry): string {
  return exitCode === null && status !== "ran" ? status : `${status}, exit ${exitCode}`;
}

/** Whether the failed checks explain all `gaps`, which are the reasons why an inconclusive check lacks data. */
export function explainsAllGaps(failures: readonly Finding[], gaps: readonly Gap[]): boolean {
  const explainedGaps = new Set(failures.flatMap(({ checkId }) => CHECKS[checkId].explainsGaps ?? []));
  return gaps.length > 0 && gaps.every((gap) => explainedGaps.has(gap));
}
