/** Checks whether a run that is expected to fail has failed in the expected way. */
import { worstOutcome } from "../../../core/index.ts";
import type { ExpectedFailureSpec, ExpectedSpec, StepEntry } from "../../../ledger/index.ts";
import { CHECKS } from "../checks/index.ts";
import type { EvidenceGap } from "./gaps.ts";
import { isAboutDeadService, isAboutLostData } from "./severity.ts";
import type { Reason } from "../outcome.ts";
import { followsFromDefect } from "../result/defect.ts";
import type { ExpectedResult, Finding } from "../result/result.ts";
import { couldNotRun, type StoppingStep } from "../evidence.ts";

export interface CheckedRun {
  readonly findings: readonly Finding[];
  readonly gapsOf: (finding: Finding) => readonly EvidenceGap[];
  /** Problems that no check covers. If there are any, the run does not count as having failed as expected. */
  readonly reasons: readonly Reason[];
  readonly stop: StoppingStep;
}

/**
 * Compares a run's failed checks with those that the drill expects to fail. Returns null if it expects no failure.
 * The result's `asExpected` field is null if missing evidence could hide an unexpected failure.
 */
export function asExpected(expected: ExpectedSpec, run: CheckedRun): ExpectedResult | null {
  if (expected.kind === "passed") return null;

  const { gapsOf, reasons, stop } = run;
  const expectsFailure = ({ checkId }: Finding): boolean => expected.findings.includes(checkId);
  const findings = run.findings.filter((finding) => expectsFailure(finding) || !followsFromDefect(finding));
  const failures = findings.filter(({ outcome }) => outcome === "failed");
  const mayFail = (finding: Finding): boolean =>
    expectsFailure(finding) ||
    expected.mayAlsoFail.includes(finding.checkId) ||
    isConsequence(finding, gapsOf(finding), failures.filter(expectsFailure));
  const expectedFailures = failures.filter(mayFail);
  const isRunValid = reasons.length === 0;

  const unexpectedFailures = failures.filter((finding) => !mayFail(finding));
  const surprisePasses = isRunValid
    ? findings.filter((finding) => expectsFailure(finding) && finding.outcome === "passed")
    : [];

  // A check in mayAlsoFail may pass or fail, so an excused failure is fine. The exception is every-step-ran, because it
  // matters where the runbook stopped.
  const isExcusedAndAllowed = (finding: Finding): boolean =>
    finding.isExcused === true && mayFail(finding) && finding.checkId !== "every-step-ran";

  const undecidedChecks = findings.filter((finding) => !isPassedOrFailed(finding) && finding.outcome !== "skipped");
  const explainedChecks = undecidedChecks.filter(
    (finding) =>
      finding.outcome === "inconclusive" &&
      !expectsFailure(finding) &&
      (isExcusedAndAllowed(finding) || explainsAllGaps(expectedFailures, gapsOf(finding))),
  );
  const unexplainedChecks = undecidedChecks.filter((finding) => !explainedChecks.includes(finding));
  const undecidedExpectedCheckIds = expected.findings.filter(
    (id) => !findings.some((finding) => finding.checkId === id && isPassedOrFailed(finding)),
  );

  const mismatches = [
    ...unexpectedFailures.map((finding) => `${finding.checkId} failed, which is not expected: ${finding.summary}`),
    ...surprisePasses.map(
      (finding) => `${finding.checkId} was expected to fail, but passed. Update the drill's expected failure.`,
    ),
  ];
  const missingResults = [
    ...unexplainedChecks.map(
      (finding) =>
        `${finding.checkId} is ${finding.outcome}, and no expected failure explains that: ${finding.summary}`,
    ),
    ...undecidedExpectedCheckIds
      .filter((id) => !unexplainedChecks.some((finding) => finding.checkId === id))
      .map((id) => `${id} was expected to fail, but was not evaluated.`),
  ];

  // A run that ended early leaves dozens of checks without a result. Listing them would bury the reason.
  const hasEndedEarly = reasons.some(({ outcome }) => outcome === "broken" || outcome === "interrupted");
  const uncertainties = reasons.map(({ text }) => text);
  if (!hasEndedEarly) uncertainties.push(...missingResults);

  const didStopEarly = failures.some(({ checkId }) => checkId === "every-step-ran");
  if (isRunValid && didStopEarly) {
    const { mismatch, uncertainty } = compareStop(expected, stop);
    if (mismatch !== undefined) mismatches.push(mismatch);
    if (uncertainty !== undefined) uncertainties.unshift(uncertainty);
  }

  const result = {
    findings: expected.findings,
    reason: expected.reason,
    docsHeading: expected.docsHeading,
    undecidedChecks: explainedChecks.map(({ checkId }) => checkId),
    details: [...mismatches, ...uncertainties],
  };
  if (mismatches.length > 0) return { ...result, asExpected: false, countsAs: "failed" };
  if (uncertainties.length > 0) {
    const outcomes = [...reasons, ...unexplainedChecks].map(({ outcome }) => outcome);
    const countsAs = worstOutcome(["inconclusive", ...outcomes.filter((outcome) => outcome !== "skipped")]);
    return { ...result, asExpected: null, countsAs };
  }

  const stopText = didStopEarly && stop.known && stop.at !== null ? ` The runbook stops at ${stop.at.id}.` : "";
  const failedIds = failures.filter(expectsFailure).map(({ checkId }) => checkId);
  const summary = `The drill expects these checks to fail: ${failedIds.join(", ")}.${stopText}`;
  const furtherFailures = failures
    .filter((finding) => !expectsFailure(finding))
    .map((finding) => describeFurtherFailure(finding, expected));
  return { ...result, asExpected: true, countsAs: "passed", details: [summary, ...furtherFailures] };
}

/** Whether a failure follows from the expected failures in `causes`, so that the drill need not list it. */
function isConsequence(
  { checkId, reason }: Finding,
  gaps: readonly EvidenceGap[],
  causes: readonly Finding[],
): boolean {
  // If no recovery is seen, the RTO's check fails once the drill has waited beyond the RTO, and is inconclusive before
  // that. The length of the wait must not change the result, so the same failures explain both.
  if (checkId === "recovery-time-within-objective") return explainsAllGaps(causes, gaps);

  return reason === "stays-down" && causes.some((cause) => isAboutDeadService(cause) || isAboutLostData(cause));
}

function describeFurtherFailure({ checkId }: Finding, expected: ExpectedFailureSpec): string {
  const { mayAlsoFail, mayAlsoFailBecause } = expected;
  if (!mayAlsoFail.includes(checkId)) return `${checkId} failed as a consequence.`;

  const reason = mayAlsoFailBecause?.[checkId];
  return `${checkId} also failed, as the drill allows${reason === undefined ? "" : `: ${reason}`}.`;
}

interface StopComparison {
  readonly mismatch?: string;
  readonly uncertainty?: string;
}

/** If the drill names the steps at which the runbook may stop, checks that it stopped at one of them. */
function compareStop({ stopsAt }: ExpectedFailureSpec, stop: StoppingStep): StopComparison {
  if (stopsAt === null) return {};
  if (!stop.known) return { uncertainty: stop.reason };

  const step = stop.at;
  const expectation = `but the drill expects it to stop at ${stopsAt.join(" or ")}.`;
  if (step === null) return { mismatch: `The runbook ran to completion, ${expectation}` };
  if (!step.isExpectedStop) {
    return { mismatch: `The runbook stops at ${step.id} (${describeExit(step)}), ${expectation}` };
  }
  if (!couldNotRun(step)) return {};

  const failure = `The runbook's step ${step.id} could not be run (${describeExit(step)})`;
  return { uncertainty: `${failure}, so it is not known where the runbook stops.` };
}

function isPassedOrFailed({ outcome }: Finding): boolean {
  return outcome === "failed" || outcome === "passed";
}

function describeExit({ exitCode, status }: StepEntry): string {
  return exitCode === null && status !== "ran" ? status : `${status}, exit ${exitCode}`;
}

/** Whether the failed checks explain all `gaps`, which are the reasons why an inconclusive check lacks data. */
export function explainsAllGaps(failures: readonly Finding[], gaps: readonly EvidenceGap[]): boolean {
  const explainedGaps = new Set(failures.flatMap(({ checkId }) => CHECKS[checkId].explainsGaps ?? []));
  return gaps.length > 0 && gaps.every((gap) => explainedGaps.has(gap));
}
