/** The one sentence that opens a verdict: the worst thing that has happened. */
import { isLeftEmpty } from "../changes/index.ts";
import {
  flawOfRecovery,
  isAboutDeadService,
  isAboutLostData,
  sortGravestFirst,
  type DrillResult,
  type Finding,
} from "../judge/index.ts";
import { entriesOf, type CheckId, type Ledger } from "../ledger/index.ts";
import { describeFigures } from "./figures.ts";
import { count, OUTCOME_MEANING, toSentence, toStore } from "./format.ts";
import { plainText, sentencesOf } from "./plain-text.ts";
import { describeFailedStep, type FailedStep } from "./steps.ts";

export interface Opening {
  readonly headline: string;
  /** The sentences that belong to the headline, such as why a failure proves nothing. */
  readonly rest: readonly string[];
  /** The result's notes that are not used here. */
  readonly notes: readonly string[];
}

export function openingOf(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Opening {
  const { notes, texts } = explainOutcome(ledger, result, failedStep);

  // A blocked request that may have stopped the runbook makes the run inconclusive. Any other is not the cause.
  const outside = describeOutside(result);
  const isOutsideFirst = result.outcome === "inconclusive" && result.blockedDestinations !== undefined;
  const orderedTexts = isOutsideFirst ? [outside, ...texts] : [...texts, outside];

  const sentences = orderedTexts.flatMap((text) => sentencesOf(plainText(text)));
  const [headline = OUTCOME_MEANING[result.outcome], ...rest] = sentences;
  return { headline, rest, notes };
}

interface Explanation {
  readonly texts: readonly string[];
  readonly notes: readonly string[];
}

function explainOutcome(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Explanation {
  const { notes, outcome, person } = result;
  const figures = describeFigures(ledger, result);
  if (outcome === "passed" || person?.hasRecovered) return { texts: figures, notes };
  if (outcome === "failed") {
    const harm = describeEarlyStop(ledger, result, failedStep) ?? describeWorstHarm(result, failedStep);
    return { texts: [harm, ...describeGrace(ledger, result)], notes };
  }
  if (outcome === "interrupted") {
    return {
      texts: [describeInterruption(ledger, notes), "This says nothing about the runbook.", ...figures],
      notes: [],
    };
  }

  // A step that a busy host or the plan has stopped is also the reason for the notes, such as a missing fault.
  const stop = result.findings.find(({ checkId, isExcused }) => checkId === "every-step-ran" && isExcused);
  if (outcome === "inconclusive" && stop !== undefined && failedStep !== null) {
    return { texts: [describeFailedStep(failedStep), stop.excuse ?? "", ...figures], notes };
  }

  const finding = findingWithoutVerdict(result);
  const isNoteFirst = finding === undefined || hasReasonInNotes(ledger, result);
  const reason = isNoteFirst ? notes[0] : finding.summary;
  const reasons = reason === undefined ? [] : [toSentence(reason)];
  // A lack may also mean that the runbook is stale.
  const isLack = entriesOf(ledger, "lack").some(({ effect }) => effect !== "went-on");
  if (outcome === "broken" && !isLack) reasons.push(OUTCOME_MEANING.broken);
  return { texts: [...reasons, ...figures], notes: notes.slice(isNoteFirst ? 1 : 0) };
}

/** Whether the first note says more than a check. That a person took part, for example, explains no broken check. */
function hasReasonInNotes(ledger: Ledger, { notes, outcome, person }: DrillResult): boolean {
  if (outcome === "broken" && entriesOf(ledger, "run-error").length > 0) return true;
  return outcome === "inconclusive" && notes.length > (person === undefined ? 0 : 1);
}

/** The check that keeps a broken or inconclusive run from a verdict. A failure that was excused says the most. */
function findingWithoutVerdict({ findings, outcome }: DrillResult): Finding | undefined {
  const candidates = findings.filter((finding) => finding.outcome === outcome);
  return sortGravestFirst(candidates).find(({ isExcused }) => isExcused) ?? candidates[0];
}

/** If the runbook has stopped before its restore, the lost writes alone would cast doubt on the backup. */
function describeEarlyStop(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): string | undefined {
  const [loss] = result.findings.flatMap((finding) => describeLostWrites(result, finding) ?? []);
  if (failedStep === null || loss === undefined || !isLeftEmpty(ledger)) return undefined;

  return `The runbook stopped at ${failedStep.at} before it restored any data: ${loss}.`;
}

function describeWorstHarm(result: DrillResult, failedStep: FailedStep | null): string {
  const failures = sortGravestFirst(result.findings.filter(({ outcome }) => outcome === "failed"));
  const [worst] = failures;
  if (worst === undefined) {
    return result.expected === null ? OUTCOME_MEANING.failed : "No check failed, but the drill expects one to.";
  }
  if (worst.checkId === "every-step-ran" && failedStep !== null) return describeFailedStep(failedStep);

  // What a short wait has seen of a dead service is graver than the failure that has ended the wait.
  const glimpse = sortGravestFirst(result.findings).find(({ reason }) => reason === "cut-short");
  const isGrave = isAboutLostData(worst) || isAboutDeadService(worst);
  if (!isGrave && glimpse !== undefined && isAboutDeadService(glimpse)) return glimpse.summary;

  // Members serve on from deleted files. After their restart they are not read back, so no check counts the loss.
  const missingData = result.troubles?.find(({ state }) => state === "data-missing");
  const wasHealthy = flawOfRecovery(result) === "dead-service";
  if (missingData !== undefined && wasHealthy) return withOutage(missingData.summary, worst);

  const [finding = ""] = sentencesOf(plainText(worst.summary));
  const harm = toSentence(describeLostWrites(result, worst) ?? finding);
  const mayHideOutage = isAboutLostData(worst) && worst.reason !== "lost-at-restart";
  const outage = mayHideOutage ? failures.find(isAboutDeadService) : undefined;
  return outage === undefined ? harm : withOutage(harm, outage);
}

function withOutage(sentence: string, { checkId }: Finding): string {
  return `${sentence.slice(0, -1)}, and ${OUTAGE_CLAUSES[checkId] ?? "the service is down"}.`;
}

function describeGrace(ledger: Ledger, { findings }: DrillResult): readonly string[] {
  const graceMs = entriesOf(ledger, "failure-proven").at(-1)?.graceMs;
  if (graceMs === undefined || findings.every(({ reason }) => reason !== "cut-short")) return [];

  return [`Once the failure was proven, the other checks got only ${graceMs / 1000} s.`];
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

/** Continues a sentence about lost data. */
const OUTAGE_CLAUSES: Partial<Record<CheckId, string>> = {
  converged: "the cluster did not recover",
  "credentials-accepted": "the old credentials are not accepted",
  "new-pods-run": "new pods do not run",
  "services-routed": "a Service does not work",
  "application-answers": "the application does not answer",
  "survives-rolling-restart": "the cluster did not survive a restart",
  "every-member-writes": "a member stopped taking writes",
};

/** Names the step that was running. If the run was killed, the ledger has only the last step that ended. */
function describeInterruption(ledger: Ledger, notes: readonly string[]): string {
  const [error] = entriesOf(ledger, "run-error");
  // A note begins with its phase, and "run" tells the reader nothing.
  const message = error?.phase === "run" ? error.message : notes[0];
  const reason = toSentence(message ?? "The run was interrupted");

  const step = entriesOf(ledger, "step").findLast(({ startMs }) => startMs !== null);
  if (step === undefined || error?.stoppedStep || entriesOf(ledger, "runbook").at(-1)?.event === "ended") {
    return reason;
  }

  return `Stopped after ${step.file ?? ledger.header.runbook?.file}:${step.line}. ${reason}`;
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
  return `Drillbook blocked a request to ${destination}. If that is a machine of your cluster, map it to a machine of the drill. If not, stub its URL in the site, or skip the command.`;
}
