/** Describes a failure: the worst thing that happened in one sentence, and then what the code frame does not say. */
import { isLeftEmpty } from "../changes/index.ts";
import { unique } from "../../core/index.ts";
import {
  defectOfRecovery,
  isAboutDeadService,
  isAboutLostData,
  sortBySeverity,
  type DrillResult,
  type Finding,
} from "../judge/index.ts";
import type { CheckId, Ledger } from "../../ledger/index.ts";
import { conditionOf, describeQuote, stateBehindStop } from "./causes.ts";
import { count, OUTCOME_MEANING, toClause, toSentence, toStore } from "./format.ts";
import { hasSentence, plainText, sentencesOf } from "./plain-text.ts";
import { countCommands, describeLine, type FailedStep } from "./steps.ts";

/** Continues a sentence about lost data. */
const OUTAGE_CLAUSES: Partial<Record<CheckId, string>> = {
  converged: "the cluster did not recover",
  "credentials-accepted": "the old credentials are not accepted",
  "new-pods-run": "new pods do not run",
  "services-routed": "a Service does not work",
  "application-answers": "the application does not work",
  "survives-rolling-restart": "the cluster did not survive a restart",
  "every-member-writes": "a member stopped accepting writes",
};

/** The user has written these checks, so no cause speaks for them. */
const CUSTOM_CHECKS: ReadonlySet<CheckId> = new Set(["user-checks", "load-within-thresholds", "application-answers"]);

/** Of a failure without a known cause. The report has the rest. */
const MAX_FINDINGS = 3;

export function describeStop(ledger: Ledger, result: DrillResult, { location, step }: FailedStep): string {
  const stop = `Stopped at ${describeLine(ledger, location)}`;
  if (step.part === "preparation") return `${stop}, before the fault.`;

  const loss = failuresOf(result).find(isAboutLostData);
  if (loss !== undefined) {
    // Otherwise the lost writes would cast doubt on the backup.
    const link = isLeftEmpty(ledger) ? " before any data was restored, so" : ", and";
    return `${stop}${link} ${toClause(describeFinding(result, loss))}.`;
  }

  const reason = stateBehindStop(ledger, result, step);
  if (reason !== undefined) return `${stop}, because ${toClause(conditionOf(reason))}.`;

  const { total, unreached } = countCommands(ledger);
  if (unreached > 0) return `${stop}, so ${unreached} of ${total} commands did not run.`;

  const state = result.troubles?.[0];
  return state === undefined ? `${stop}.` : `${stop}, and ${toClause(conditionOf(state))}.`;
}

export function describeWorstFailure(result: DrillResult): string {
  const failures = failuresOf(result);
  const [worst] = failures;
  if (worst === undefined) {
    return result.expected === null ? OUTCOME_MEANING.failed : "No check failed, but the drill expects one to.";
  }

  // The state says why the cluster is down. The check only says that it is.
  const state = result.troubles?.[0];
  if (worst.checkId === "converged" && state !== undefined) return conditionOf(state);

  // What a short wait has seen of a dead service is more severe than the failure that has ended the wait.
  const glimpse = sortBySeverity(result.findings).find(({ reason }) => reason === "cut-short");
  const isSevere = isAboutLostData(worst) || isAboutDeadService(worst);
  if (!isSevere && glimpse !== undefined && isAboutDeadService(glimpse)) return describeFinding(result, glimpse);

  // Members serve on from deleted files. After their restart they are not read back, so no check counts the loss.
  const missingData = result.troubles?.find((failureState) => failureState.state === "data-missing");
  const wasHealthy = defectOfRecovery(result) === "dead-service";
  if (missingData !== undefined && wasHealthy) return withOutage(missingData.summary, worst);
  if (worst.checkId === "survives-rolling-restart" && state?.state === "member-down") return conditionOf(state);

  const sentence = describeFinding(result, worst);
  const mayHideOutage = isAboutLostData(worst) && worst.reason !== "lost-at-restart";
  const outage = mayHideOutage ? failures.find(isAboutDeadService) : undefined;
  return outage === undefined ? sentence : withOutage(sentence, outage);
}

/**
 * The members' states.
 * @param shown the verdict so far. Of a state that it names, only the member's error is added.
 */
export function describeStates({ troubles: failureStates = [] }: DrillResult, shown: string): readonly string[] {
  return failureStates.flatMap((state) =>
    hasSentence(shown, conditionOf(state)) ? (describeQuote(state) ?? []) : state.summary,
  );
}

/** What the failed checks have found, unless a cause speaks for them. */
export function describeUnexplainedChecks(result: DrillResult, problems: readonly Finding[]): readonly string[] {
  const unexplained = problems.filter(({ checkId }) => result.causes === undefined || CUSTOM_CHECKS.has(checkId));
  return unique(describeFindings(result, unexplained));
}

function describeFindings({ troubles: failureStates }: DrillResult, problems: readonly Finding[]): readonly string[] {
  const isShown = ({ checkId }: Finding): boolean =>
    checkId === "every-step-ran" || (checkId === "converged" && failureStates !== undefined);
  const failures = problems.filter((finding) => finding.outcome === "failed" && !isShown(finding));

  return failures.slice(0, MAX_FINDINGS).flatMap((finding) => {
    const { checkId, reason, summary } = finding;
    const sentences = sentencesOf(plainText(summary));
    // The headline has its own count of the lost writes.
    if (reason === "lost-writes") return sentences.slice(1);

    const isSpecific = isAboutLostData(finding) || finding.allowedBy !== undefined;
    const needsExample = finding === problems[0] && failureStates === undefined && !isSpecific;
    return needsExample || checkId === "application-answers" ? [...sentences, ...examplesOf(finding)] : sentences;
  });
}

/** One detail is usually enough. An application's outage has two sides: the state of its pods, and its client's errors. */
export function examplesOf({ checkId, details }: Finding): readonly string[] {
  const examples = checkId === "application-answers" ? details : details.slice(0, 1);
  return examples.map(plainText).map(toSentence);
}

function failuresOf({ findings }: DrillResult): readonly Finding[] {
  return sortBySeverity(findings.filter(({ outcome }) => outcome === "failed"));
}

function describeFinding(result: DrillResult, finding: Finding): string {
  const [firstSentence = ""] = sentencesOf(plainText(finding.summary));
  return toSentence(describeLostWrites(result, finding) ?? firstSentence);
}

function withOutage(sentence: string, { checkId }: Finding): string {
  return `${sentence.slice(0, -1)}, and ${OUTAGE_CLAUSES[checkId] ?? "the service is down"}.`;
}

/** Counts as the verdict's table does. Undefined unless the finding is about the clients' lost writes. */
function describeLostWrites(result: DrillResult, { checkId, reason }: Finding): string | undefined {
  const { acknowledged, lost, lostAtLeast = 0, lostGuaranteed } = result.measurements.writes;
  const lostCount = lost?.low ?? lostAtLeast;
  if (checkId !== "acknowledged-writes-kept" || reason !== "lost-writes") return undefined;

  const bound = lost === null ? "at least " : "";
  const loss = `${bound}${count(lostCount)} of ${count(acknowledged)} acknowledged writes${toStore(result)} ${lostCount === 1 ? "is" : "are"} lost`;
  const isPartlyAllowed = lostGuaranteed !== null && lostGuaranteed.low < lostCount;
  return isPartlyAllowed ? `${loss}, of which ${count(lostGuaranteed.low)} should have survived` : loss;
}
