/** The sentence that opens a verdict. It states the result, or why there is none. */
import { unique } from "../../core/index.ts";
import { hasComeBack, sortBySeverity, type DrillResult, type Finding } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";
import { describeStop, describeWorstFailure, examplesOf } from "./failure.ts";
import { describeFigures } from "./figures.ts";
import { OUTCOME_MEANING, toClause, toSentence } from "./format.ts";
import { plainText, sentencesOf } from "./plain-text.ts";
import { describeLine, locationOfStep, type FailedStep } from "./steps.ts";

export interface Opening {
  readonly headline: string;
  /** The sentences that belong to the headline, such as why a failure proves nothing. */
  readonly rest: readonly string[];
  /** The result's notes that are not used here. */
  readonly notes: readonly string[];
}

export function openingOf(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Opening {
  const { notes, texts } = explainOutcome(ledger, result, failedStep);

  // The excuse for a stop may already describe the blocked request.
  const [first = "", ...others] = unique([...texts, describeExternalNetwork(result)]).map(plainText);
  const [headline = OUTCOME_MEANING[result.outcome], ...following] = sentencesOf(first);
  const rest = [following.join(" "), ...others].filter((text) => text !== "");
  return { headline, rest, notes };
}

/** Opens the headline of a failure with the recovery, if the cluster and its data did come back. */
export function withRecoveryFirst(headline: string, result: DrillResult): string {
  const [worst] = sortBySeverity(result.findings.filter(({ outcome }) => outcome === "failed"));
  if (result.outcome !== "failed" || worst === undefined || !hasComeBack(result)) return headline;

  // A side effect begins with its machine as a label, which can't stand in the middle of a sentence.
  const problem = worst.checkId === "configuration-kept" ? headline.replace(/^([\w.-]+): /, "on $1, ") : headline;

  const subject = result.stop === undefined ? "" : "the runbook ";
  const helper = result.person === undefined ? "" : " after a manual intervention";
  return `The cluster and its data came back${helper}, but ${subject}${toClause(problem)}.`;
}

interface Explanation {
  readonly texts: readonly string[];
  readonly notes: readonly string[];
}

function explainOutcome(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Explanation {
  const { notes, outcome, person } = result;

  if (outcome === "passed" || person?.hasRecovered) return { texts: describeFigures(ledger, result), notes };

  // The ledger of a drill that is paused at a failed step is unfinished, too.
  const isAtStop = result.stop !== undefined && entriesOf(ledger, "run-error").length === 0;
  if (outcome === "interrupted" && !isAtStop) {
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

  // This may also mean that the runbook is out of date. The other notes only say that nothing was tested.
  const missing = entriesOf(ledger, "missing-dependency").map(({ advice, file, line }) => `${file}:${line}: ${advice}`);
  if (missing.length > 0) {
    return { texts: [toSentence(notes[0] ?? ""), ...missing], notes: [] };
  }

  const hasRunError = entriesOf(ledger, "run-error").length > 0;
  const excuse = result.findings.find(({ checkId }) => checkId === "every-step-ran")?.excuse;
  if (failedStep !== null && excuse !== undefined && !hasRunError) {
    const otherNotes = notes.filter((note) => note !== excuse);
    return { texts: [describeStop(ledger, result, failedStep), excuse], notes: otherNotes };
  }

  const finding = findingWithoutVerdict(result);
  const isNoteFirst = finding === undefined || hasRunError || hasReasonInNotes(result);
  const reason = isNoteFirst ? notes[0] : finding.summary;
  const reasons = reason === undefined ? [] : [toSentence(reason)];
  if (!isNoteFirst && !finding.isExcused) reasons.push(...examplesOf(finding));
  if (outcome === "broken") reasons.push(OUTCOME_MEANING.broken);

  return { texts: reasons, notes: notes.slice(isNoteFirst ? 1 : 0) };
}

/** Whether the first note says more than a check. A manual intervention, for example, explains no broken check. */
function hasReasonInNotes({ notes, outcome, person }: DrillResult): boolean {
  return outcome === "inconclusive" && notes.length > (person === undefined ? 0 : 1);
}

/** The check that keeps a broken or inconclusive run from a verdict. A failure that was excused says the most. */
function findingWithoutVerdict({ findings, outcome }: DrillResult): Finding | undefined {
  const candidates = findings.filter((finding) => finding.outcome === outcome);
  const excused = sortBySeverity(candidates).find(({ isExcused }) => isExcused);
  return excused ?? candidates.find(({ reason }) => reason === "rows-missing") ?? candidates[0];
}

/** Names the step that was running. If the run was killed, the ledger has only the last step that ended. */
function describeInterruption(ledger: Ledger, notes: readonly string[]): string {
  const [error] = entriesOf(ledger, "run-error");
  const reason = toSentence(notes[0] ?? "The run was interrupted");

  const step = entriesOf(ledger, "step").findLast(({ startMs }) => startMs !== null);
  if (step === undefined || error?.stoppedStep || entriesOf(ledger, "runbook").at(-1)?.event === "ended") {
    return reason;
  }

  return `Stopped after ${describeLine(ledger, locationOfStep(ledger, step))}. ${reason}`;
}

function describeExternalNetwork({ allowOutside, blockedDestinations = [] }: DrillResult): string {
  if (allowOutside) {
    return "The machines were allowed to reach the external network (allowOutside).";
  }

  const destination = blockedDestinations.at(-1);
  if (destination === undefined) {
    return "";
  }

  // Never advise `allowOutside`: the destination may be the real cluster, and the command may delete its data.
  return `Drillbook blocked a request to ${destination}. If that is one of your cluster's servers, map it to one of the drill's machines. Otherwise, add a stub for its URL to your site, or skip the command.`;
}
