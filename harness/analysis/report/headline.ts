/** The sentence that opens a verdict. It states the result, or why there is none. */
import { listOf, unique } from "../../core/index.ts";
import {
  describeBlockedRequest,
  followsFromDefect,
  locationOfStep,
  sortBySeverity,
  type DrillResult,
  type Finding,
} from "../judge/index.ts";
import { entriesOf, installFailureOf, type Ledger, type SecretSource } from "../../ledger/index.ts";
import { describeFailure, describeStop, examplesOf, sentencesIn } from "./failure.ts";
import { describeFigures } from "./figures.ts";
import { OUTCOME_MEANING, toSentence } from "./format.ts";
import { plainText, sentencesOf } from "./plain-text.ts";
import { introduceSiteYaml } from "./site-entries.ts";
import { describeLine, type FailedStep } from "./steps.ts";

export interface Opening {
  readonly headline: string;
  /** The sentences that belong to the headline, such as why a failure proves nothing. */
  readonly rest: readonly string[];
  /** The sentences of causes, states and checks that these have used. */
  readonly sources: readonly string[];
  /** The result's notes that are not used here. */
  readonly notes: readonly string[];
}

export function openingOf(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Opening {
  const { notes, sources = [], texts } = explainOutcome(ledger, result, failedStep);

  // The excuse for a stop may already describe the blocked request or the refused command.
  const refusals = [describeExternalNetwork(ledger, result), ...(result.refusedCommands ?? [])];
  const [first = "", ...others] = unique([...texts, ...refusals, describeLeftOutOutput(ledger)]).map(plainText);
  const [headline = OUTCOME_MEANING[result.outcome], ...following] = sentencesOf(first);
  const rest = [following.join(" "), ...others].filter((text) => text !== "");
  return { headline, rest, sources, notes };
}

interface Explanation extends Partial<Pick<Opening, "sources">> {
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
    const statements = describeFailure(ledger, result, failedStep);
    return { texts: statements.map(({ text }) => text), sources: statements.flatMap(({ sources }) => sources), notes };
  }

  return explainMissingVerdict(ledger, result, failedStep);
}

function explainMissingVerdict(ledger: Ledger, result: DrillResult, failedStep: FailedStep | null): Explanation {
  const { notes, outcome } = result;

  const installFailure = installFailureOf(ledger);
  if (installFailure !== undefined) {
    return {
      texts: [
        ...installFailure.message.split("\n").map(toSentence),
        "No drill ran, so this says nothing about the runbook.",
      ],
      notes: [],
    };
  }

  // This may also mean that the runbook is out of date. The other notes only say that nothing was tested.
  const missing = entriesOf(ledger, "missing-dependency").map(({ advice, file, line }) => `${file}:${line}: ${advice}`);
  if (missing.length > 0) {
    return { texts: [toSentence(notes[0] ?? ""), ...missing, ...introduceSiteYaml(ledger)], notes: [] };
  }

  const hasRunError = entriesOf(ledger, "run-error").length > 0;
  const excuse = result.findings.find(({ checkId }) => checkId === "every-step-ran")?.excuse;
  if (failedStep !== null && excuse !== undefined && !hasRunError) {
    const { sources, text } = describeStop(ledger, result, failedStep);
    return { texts: [text, excuse], sources, notes: notes.filter((note) => note !== excuse) };
  }

  const unsteadyStart = unsteadyStartOf(result);
  const finding = unsteadyStart ?? findingWithoutVerdict(result);
  const isNoteFirst = finding === undefined || hasRunError || (unsteadyStart === undefined && hasReasonInNotes(result));
  const reason = isNoteFirst ? notes[0] : finding.summary;
  const reasons = reason === undefined ? [] : [toSentence(reason)];
  if (!isNoteFirst && !finding.isExcused) reasons.push(...examplesOf(finding));
  if (outcome === "broken") reasons.push(OUTCOME_MEANING.broken);

  const sources = isNoteFirst ? [] : sentencesIn(finding);
  return { texts: reasons, sources, notes: notes.slice(isNoteFirst ? 1 : 0) };
}

/** A fault cannot be confirmed on a cluster that was unhealthy before it, so that earlier problem is the reason. */
function unsteadyStartOf({ findings, outcome, timeline }: DrillResult): Finding | undefined {
  const open = findings.filter((finding) => finding.outcome === "inconclusive");
  const isFaultUnconfirmed =
    timeline.injectedAtMs !== null && open.some(({ checkId }) => checkId === "fault-confirmed");
  if (outcome !== "inconclusive" || !isFaultUnconfirmed) return undefined;

  return open.find(({ checkId }) => checkId === "steady-before-fault");
}

/** Whether the first note says more than a check. A manual intervention, for example, explains no broken check. */
function hasReasonInNotes({ notes, outcome, person }: DrillResult): boolean {
  return outcome === "inconclusive" && notes.length > (person === undefined ? 0 : 1);
}

/** The check that keeps a broken or inconclusive run from a verdict. A failure that was excused says the most. */
function findingWithoutVerdict({ findings, outcome }: DrillResult): Finding | undefined {
  const candidates = findings.filter((finding) => finding.outcome === outcome && !followsFromDefect(finding));
  const excused = sortBySeverity(candidates).find(({ isExcused }) => isExcused);
  const withMissingRows = candidates.find(({ reason }) => reason === "rows-missing");
  const withOverload = candidates.find(({ reason }) => reason === "host-overloaded");

  return excused ?? withMissingRows ?? withOverload ?? candidates[0];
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

const SECRET_SOURCE_NAMES: Readonly<Record<SecretSource, string>> = {
  "plan-secrets": "the plan's secrets",
  vault: "an Ansible Vault",
  "external-network": "allowOutside",
};

function describeLeftOutOutput({ header }: Ledger): string {
  if (header.secretSources === undefined) return "";

  const sources = listOf(header.secretSources.map((source) => SECRET_SOURCE_NAMES[source]));
  return `The steps' output was left out, except for a failed step's stderr, because it may hold secrets from ${sources}. To see it, run the drill with --show-data.`;
}

function describeExternalNetwork(ledger: Ledger, { allowOutside, blockedDestinations = [] }: DrillResult): string {
  if (allowOutside) {
    return "The machines were allowed to reach the external network (allowOutside).";
  }

  const destination = blockedDestinations.at(-1);
  if (destination === undefined) {
    return "";
  }

  const request = entriesOf(ledger, "blocked-request").findLast((entry) => entry.destination === destination);
  return describeBlockedRequest(request ?? { destination });
}
