/** Builds the content that all report formats share. Does no I/O. */
import type { Outcome } from "../core/index.ts";
import type { Ledger } from "../ledger/index.ts";
import { CHECKS, sortGravestFirst, type DrillResult, type Finding } from "../judge/index.ts";
import { adviceOf } from "./causes.ts";
import { objectivesOf, type Objective } from "./objectives.ts";
import { excerptOf, type Excerpt } from "./excerpt.ts";
import { factsOf, standInFacts, volumeFacts, type Fact } from "./facts.ts";
import { lastMemberErrors } from "./member-events.ts";
import { openingOf } from "./headline.ts";
import { plainText, sentencesOf } from "./plain-text.ts";
import { remarksOf } from "./remarks.ts";
import { scopeOf } from "./scope.ts";
import { describeFailedStep, describeFailure, failedStepOf, type FailedStep } from "./steps.ts";
import { tipsOf } from "./tips.ts";

/** The content of one run's report. All text is untrusted, so each output format must escape it. */
export interface RunReport {
  readonly result: DrillResult;
  /** The outcome, and whether it was expected. */
  readonly verdict: string;
  /** One sentence with the worst thing that has happened. */
  readonly headline: string;
  /** What follows the headline: the rest of the reason, and what was tolerated or not tested. May be empty. */
  readonly context: string;
  /** The headline and its context, for a format that has one field for both. */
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
  /** How that step failed. Null if there is none, or the headline says it. */
  readonly stop: string | null;
  /** A runbook excerpt with line numbers: the decisive line, or else the failed step. */
  readonly source: Excerpt | null;
  /** Each member's last error, unless the member accepted a write afterwards. Empty if the run passed, or `advice` quotes them. */
  readonly logs: readonly string[];
  readonly facts: readonly Fact[];
  /** The checks that decided the outcome, the gravest first, and those that they cut short. Checks that failed only as a result of these are in `consequences`. */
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
  const rootCauses = sortGravestFirst(failedChecks.filter((finding) => !consequences.includes(finding)));
  const cutShort = undecidedChecks.filter(({ reason }) => reason === "cut-short");
  const isUndecided = failedChecks.length === 0 && result.outcome === "inconclusive";
  const problems = isUndecided ? undecidedChecks : [...rootCauses, ...cutShort];

  const failedStep = result.outcome === "passed" ? null : failedStepOf(ledger);
  const { headline, notes, rest } = openingOf(ledger, result, failedStep);
  const context = [...rest, ...scopeOf(ledger, result)].join(" ");
  const summary = `${headline} ${context}`.trimEnd();
  const advice = adviceOf(result, headline);
  const source = excerptOf(ledger, failedStep, problems, result.causes?.[0]?.places[0]);

  return {
    result,
    verdict: verdictOf(result),
    headline,
    context,
    summary,
    advice,
    remarks: remarksOf(ledger, result, notes),
    tips: tipsOf(ledger, result, failedChecks),
    objectives: objectivesOf(result),
    failedStep,
    stop: failedStep && describeStop(failedStep, { advice, source, summary }),
    source,
    logs:
      result.outcome === "passed" || result.troubles?.some(({ quote }) => quote !== null)
        ? []
        : lastMemberErrors(ledger, result),
    facts: [...factsOf(result), ...volumeFacts(ledger), ...standInFacts(ledger.header.spec.standIns)],
    problems,
    consequences,
    undecided: undecidedChecks.filter((finding) => !problems.includes(finding)),
    skipped: findingsWithOutcome("skipped"),
  };
}

/** The verdict names the failed step once. */
function describeStop(
  failedStep: FailedStep,
  { advice, source, summary }: Pick<RunReport, "advice" | "source" | "summary">,
): string | null {
  const sentence = describeFailedStep(failedStep);
  if (summary.includes(sentence)) return null;

  const isNamed = source?.at === failedStep.at && advice.some((line) => line.startsWith(`${failedStep.at} `));
  return isNamed ? `It ${describeFailure(failedStep.step)}.` : sentence;
}

/** The sentences of a finding that the report's opening has not said. May be empty. */
export function newsOf({ checkId, excuse = "", reason, summary }: Finding, report: RunReport): string {
  const { failedStep, result } = report;
  // The report has its own words for the failed step and for the count of lost writes.
  const isAboutStep = checkId === "every-step-ran" && failedStep !== null;
  const isCounted = reason === "lost-writes" && result.outcome === "failed";
  // The finding about the watches gives this one as its reason.
  if (checkId === "revision-monotonic" && result.findings.some((other) => other.reason === "revision-went-back")) {
    return "";
  }

  const sentences = sentencesOf(plainText(isAboutStep ? excuse : summary)).slice(isCounted ? 1 : 0);
  return sentences.filter((sentence) => !report.summary.includes(sentence)).join(" ");
}

/** A failure in one line, for the history, a suite and the nightly job's issue: the headline, the cause and its line. */
export function briefOf({ advice, headline, result, stop }: RunReport): string {
  const place = result.causes?.[0]?.places[0];
  const lineIndex = place === undefined ? -1 : advice.findIndex((line) => line.includes(`${place.file}:${place.line}`));
  const cause = lineIndex < 0 ? [advice[0], stop] : advice.slice(0, lineIndex + 1);
  return [headline, ...cause].filter(Boolean).join(" ");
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
