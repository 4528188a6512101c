/** Builds the content that all report formats share. Does no I/O. */
import type { Outcome } from "../core/index.ts";
import type { Ledger } from "../ledger/index.ts";
import { CHECKS, type DrillResult, type Finding } from "../judge/index.ts";
import { adviceOf, headlineOf } from "./causes.ts";
import { objectivesOf, type Objective } from "./objectives.ts";
import { excerptOf, type Excerpt } from "./excerpt.ts";
import { factsOf, standInFacts, type Fact } from "./facts.ts";
import { lastMemberErrors } from "./member-events.ts";
import { explainOutcome } from "./reasons.ts";
import { remarksOf } from "./remarks.ts";
import { scopeOf } from "./scope.ts";
import { failedStepOf, type FailedStep } from "./steps.ts";
import { tipsOf } from "./tips.ts";

/** The content of one run's report. All text is untrusted, so each output format must escape it. */
export interface RunReport {
  readonly result: DrillResult;
  /** The outcome, and whether it was expected. */
  readonly verdict: string;
  /** The reason for the outcome, the recovery time and the lost writes. */
  readonly summary: string;
  /** If the cause is known: the runbook's line with what it does, and the fix. */
  readonly advice: readonly string[];
  readonly objectives: readonly Objective[];
  /** Caveats, e.g. that this run omitted the fault or the runbook on purpose (`--controls`). */
  readonly remarks: readonly string[];
  /** What the reader could do next. */
  readonly tips: readonly string[];
  /** The step at which the runbook stopped, or null. */
  readonly failedStep: FailedStep | null;
  /** A runbook excerpt with line numbers: the failed step, or the line that a failed check points to. */
  readonly source: Excerpt | null;
  /** Each member's last error, unless the member accepted a write afterwards. Empty if the run passed, or `advice` quotes them. */
  readonly logs: readonly string[];
  readonly facts: readonly Fact[];
  /** The checks that decided the outcome. Checks that failed only as a result of these are in `consequences`. */
  readonly problems: readonly Finding[];
  /** The checks that failed as a result of another failed check. */
  readonly consequences: readonly Finding[];
  /** The inconclusive or interrupted checks, unless they are already listed in `problems`. */
  readonly undecided: readonly Finding[];
  readonly skipped: readonly Finding[];
}

/** Builds the report content of a judged run. */
export function runReport(ledger: Ledger, result: DrillResult): RunReport {
  const findingsWithOutcome = (...outcomes: readonly Finding["outcome"][]): readonly Finding[] =>
    result.findings.filter(({ outcome }) => outcomes.includes(outcome));
  const failedChecks = findingsWithOutcome("failed", "broken");
  const undecidedChecks = findingsWithOutcome("inconclusive", "interrupted");

  const consequenceIds = new Set(findingsWithOutcome("failed").flatMap(({ checkId }) => CHECKS[checkId].causes ?? []));
  const consequences = findingsWithOutcome("failed").filter(({ checkId }) => consequenceIds.has(checkId));
  const rootCauses = failedChecks.filter((finding) => !consequences.includes(finding));
  const problems = failedChecks.length === 0 && result.outcome === "inconclusive" ? undecidedChecks : rootCauses;

  const failedStep = result.outcome === "passed" ? null : failedStepOf(ledger);
  const { reasons, notes } = explainOutcome(ledger, result, failedStep, problems);
  const { causes = [] } = result;
  const headline = headlineOf(result, failedStep);

  // A blocked request that may have stopped the runbook makes the run inconclusive. Any other is not the cause.
  const outside = describeOutside(result);
  const isOutsideFirst = result.allowOutside === true || result.outcome === "inconclusive";
  const opening = isOutsideFirst ? [outside, headline, ...reasons] : [headline, ...reasons, outside];

  return {
    result,
    verdict: verdictOf(result),
    summary: [...opening, ...scopeOf(ledger, result)].filter((text) => text !== "").join(" "),
    advice: adviceOf(result, headline),
    remarks: remarksOf(ledger, result, notes),
    tips: tipsOf(ledger, result, failedChecks),
    objectives: objectivesOf(result),
    failedStep,
    source: excerptOf(ledger, failedStep, problems, causes[0]?.places[0]),
    logs:
      result.outcome === "passed" || result.troubles?.some(({ quote }) => quote !== null)
        ? []
        : lastMemberErrors(ledger, result),
    facts: [...factsOf(result), ...standInFacts(ledger.header.spec.standIns)],
    problems,
    consequences,
    undecided: problems === undecidedChecks ? [] : undecidedChecks,
    skipped: findingsWithOutcome("skipped"),
  };
}

/** Returns the outcome for JUnit and Allure. An expected failure shows as skipped, so that it does not fail the CI job. */
export function ciOutcome({ expected }: DrillResult, finding: Pick<Finding, "outcome">): Outcome | "skipped" {
  return expected?.asExpected === true && finding.outcome !== "passed" ? "skipped" : finding.outcome;
}

function verdictOf({ expected, isRecording, outcome, person }: DrillResult): string {
  if (isRecording) return "recorded";
  if (person !== undefined) return `${person.hasRecovered ? "recovered" : outcome} with a person`;
  return expected?.asExpected === true ? `${outcome} as expected` : outcome;
}

function describeOutside({ allowOutside, blockedDestinations = [] }: DrillResult): string {
  if (allowOutside) {
    return "The machines were allowed to reach the outside (allowOutside).";
  }

  const destination = blockedDestinations.at(-1);
  if (destination === undefined) {
    return "";
  }

  // Never advise `allowOutside`: the destination may be the real cluster, and the command may delete its data.
  return `Drillbook blocked a request to ${destination}. If that is a machine of your cluster, map it to a machine of the drill. If not, skip the command.`;
}
