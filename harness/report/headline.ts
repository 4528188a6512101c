/** The sentence that opens a verdict. It states the result, or why there is none. */
import { sortGravestFirst, type DrillResult, type Finding } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../ledger/index.ts";
import { describeStop, describeWorstFailure } from "./failure.ts";
import { describeFigures } from "./figures.ts";
import { OUTCOME_MEANING, toSentence } from "./format.ts";
import { plainText, sentencesOf } from "./plain-text.ts";
import { describeLine, placeOfStep, type FailedStep } from "./steps.ts";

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

  if (outcome === "passed" || person?.hasRecovered) return { texts: describeFigures(ledger, result), notes };
  if (outcome === "interrupted") {
    return { texts: [describeInterruption(ledger, notes), "This says nothing about the runbook."], notes: [] };
  }
  if (outcome === "failed") {
    const failure = failedStep === null ? describeWorstFailure(result) : describeStop(ledger, result, failedStep);
    return { texts: [failure], notes };
  }

  return explainMissingVerdict(ledger, result, failedStep);
}

function explainMissingVerdict(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Explanation {
  const { notes, outcome } = result;

  // A step that a busy host or the plan has stopped is also the reason for the notes, such as a missing fault.
  const stop = result.findings.find(({ checkId, isExcused }) => checkId === "every-step-ran" && isExcused);
  if (outcome === "inconclusive" && stop !== undefined && failedStep !== null) {
    return { texts: [describeStop(ledger, result, failedStep), stop.excuse ?? ""], notes };
  }

  const finding = findingWithoutVerdict(result);
  const isNoteFirst = finding === undefined || hasReasonInNotes(ledger, result);
  const reason = isNoteFirst ? notes[0] : finding.summary;
  const reasons = reason === undefined ? [] : [toSentence(reason)];
  if (!isNoteFirst && !finding.isExcused) reasons.push(...finding.details.slice(0, 1).map(toSentence));
  // A lack may also mean that the runbook is stale.
  const isLack = entriesOf(ledger, "missing-dependency").length > 0;
  if (outcome === "broken" && !isLack) reasons.push(OUTCOME_MEANING.broken);
  return { texts: reasons, notes: notes.slice(isNoteFirst ? 1 : 0) };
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

  return `Stopped after ${describeLine(ledger, placeOfStep(ledger, step))}. ${reason}`;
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
