/** Builds the content that all report formats share. Does no I/O. */
import { unique, type Outcome } from "../../core/index.ts";
import {
  hostNamesOf,
  installFailureOf,
  separateOtherServices,
  type HostNames,
  type Ledger,
} from "../../ledger/index.ts";
import { CHECKS, followsFromDefect, sortBySeverity, type DrillResult, type Finding } from "../judge/index.ts";
import { quoteUnreadyPods } from "./application.ts";
import { describeCause, describeCausesWithFixes, describeQuote, stateBehindStop } from "./causes.ts";
import { linesOfBlock, numberBlocks, splitFailure, type FailureBlock } from "./blocks.ts";
import { caveatsOf } from "./caveats.ts";
import { backupFacts, factsOf, volumeFacts, type Fact } from "./facts.ts";
import { openingOf } from "./headline.ts";
import { blocksOfInstall } from "./install.ts";
import { lastMemberErrors } from "./member-events.ts";
import { describeDowntimes, objectivesOf, type Objective } from "./objectives.ts";
import { siteYamlOf } from "./site-entries.ts";
import { describeFailedStep, failedStepOf, type FailedStep } from "./steps.ts";

/** The content of one run's report. All text is untrusted, so each output format must escape it. */
export interface RunReport {
  readonly result: DrillResult;
  /** The outcome, and whether it was expected. */
  readonly verdict: string;
  /** The result in one sentence. */
  readonly headline: string;
  /** One block for each cause, the decisive one first. */
  readonly blocks: readonly FailureBlock[];
  /** What belongs to no block, such as why a failure is excused. */
  readonly explanation: readonly string[];
  /** The lines to add to site.yaml, which follow the explanation. */
  readonly siteYaml: readonly string[];
  /** The headline and the explanation, for a format that has one field for both. */
  readonly summary: string;
  readonly objectives: readonly Objective[];
  /** What the run tolerated, simulated or did not test. */
  readonly caveats: readonly Fact[];
  /** The step at which the runbook stopped, or null. */
  readonly failedStep: FailedStep | null;
  /** Whether the site's installer has left no cluster, so that no drill ran. */
  readonly hasInstallFailed: boolean;
  /** That step's name, ending and place in one sentence. */
  readonly stop: string | null;
  /** What the member that the step started has logged, if that explains the stop. The code frame has it too. */
  readonly stopQuote: string | undefined;
  /** Each member's last error, unless the member accepted a write afterwards. Empty if the run passed, or the verdict quotes them. */
  readonly logs: readonly string[];
  readonly facts: readonly Fact[];
  /**
   * The checks that decided the outcome, the most severe first, and those that they cut short. Checks that failed only
   * as a result of these are in `consequences`.
   */
  readonly problems: readonly Finding[];
  /** The checks that failed as a result of another failed check. */
  readonly consequences: readonly Finding[];
  /** The inconclusive or interrupted checks, unless they are already listed in `problems`. */
  readonly undecided: readonly Finding[];
  readonly skipped: readonly Finding[];
  /** For a table with a column of machines. The sentences above have these names already. */
  readonly hostNames: HostNames;
}

/** Builds the report content of a judged run. */
export function runReport(recorded: Ledger, result: DrillResult): RunReport {
  const ledger = separateOtherServices(recorded);
  const findingsWithOutcome = (...outcomes: readonly Finding["outcome"][]): readonly Finding[] =>
    result.findings.filter(({ outcome }) => outcomes.includes(outcome));
  const failedChecks = findingsWithOutcome("failed", "broken");
  const undecidedChecks = findingsWithOutcome("inconclusive", "interrupted");

  const consequenceIds = new Set(findingsWithOutcome("failed").flatMap(({ checkId }) => CHECKS[checkId].causes ?? []));
  const consequences = findingsWithOutcome("failed").filter(
    (finding) => consequenceIds.has(finding.checkId) || followsFromDefect(finding),
  );
  const rootCauses = sortBySeverity(failedChecks.filter((finding) => !consequences.includes(finding)));
  const cutShort = undecidedChecks.filter(({ reason }) => reason === "cut-short");
  const isUndecided = failedChecks.length === 0 && result.outcome === "inconclusive";
  const problems = isUndecided ? undecidedChecks : [...rootCauses, ...cutShort];

  const failedStep = result.outcome === "passed" ? null : failedStepOf(ledger);
  const { headline, notes, rest, sources: used } = openingOf(ledger, result, failedStep);
  const { blocks, explanation: remainder } = splitFailure({ ledger, result, failedStep, problems, used });
  // A failed check of the application has quoted the pods already.
  const explanation = unique([...rest, ...remainder, ...quoteUnreadyPods(ledger, result)]);

  return {
    result,
    verdict: verdictOf(result),
    headline,
    blocks: [...blocksOfInstall(ledger), ...blocks],
    explanation,
    siteYaml: siteYamlOf(ledger),
    summary: [headline, ...explanation].join(" "),
    objectives: objectivesOf(result),
    caveats: caveatsOf(ledger, result, notes),
    failedStep,
    hasInstallFailed: installFailureOf(ledger) !== undefined,
    stop: failedStep && describeFailedStep(ledger, failedStep),
    stopQuote: failedStep === null ? undefined : describeQuote(stateBehindStop(ledger, result, failedStep.step)),
    logs:
      result.outcome === "passed" || result.troubles?.some(({ quote }) => quote !== null)
        ? []
        : lastMemberErrors(ledger, result),
    facts: [...factsOf(result), ...backupFacts(ledger, result), ...volumeFacts(ledger, result)],
    problems,
    consequences,
    undecided: undecidedChecks.filter((finding) => !problems.includes(finding)),
    skipped: findingsWithOutcome("skipped"),
    hostNames: hostNamesOf(ledger),
  };
}

/** A failure in one line, for the history, a suite and the nightly job's issue: the headline, the cause and its line. */
export function briefOf({ headline, result, stop }: RunReport): string {
  const cause = result.causes?.[0];
  const hasLine = cause !== undefined && cause.places.length > 0;
  return [headline, cause && describeCause(cause), !hasLine && stop].filter(Boolean).join(" ");
}

/** The objectives as rows of a table. */
export function objectiveFacts({ objectives }: RunReport): readonly Fact[] {
  return objectives.map(({ label, note, value }) => ({ label, value: `${value} (${note})` }));
}

/** The recovery time, data loss and downtime, for a format that shows no other facts. */
export function figureFacts(report: RunReport): readonly Fact[] {
  const downtime = describeDowntimes(report.result);
  return [...objectiveFacts(report), ...(downtime === undefined ? [] : [{ label: "downtime", value: downtime }])];
}

/** The verdict without code frames and waivers. */
export interface Prose {
  readonly summary: string;
  /** The lines that are at fault, and their fixes. */
  readonly advice: readonly string[];
}

/** For a comparison of two runbooks. */
export function proseOf({ blocks, result, stop, stopQuote, summary }: RunReport): Prose {
  const effects = blocks.flatMap(({ explanation, title }) => [title ?? [], explanation].flat());
  const stopLines = [stop ?? [], stopQuote ?? []].flat();

  return { summary: [summary, ...effects].join(" "), advice: [...describeCausesWithFixes(result), ...stopLines] };
}

/** The lines that follow the summary in JUnit and Allure. */
export function detailsOf({ blocks, caveats, failedStep, logs, siteYaml, stop }: RunReport): readonly string[] {
  const caveatLines = caveats.map(({ label, value }) => `${label}: ${value}`);
  const blockLines = numberBlocks(blocks).flatMap(linesOfBlock);
  const lines = [...siteYaml, ...blockLines, stop ?? "", failedStep?.output ?? "", ...logs, ...caveatLines];
  return lines.filter((line) => line !== "");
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
