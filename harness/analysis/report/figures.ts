/** The recovery time and the lost writes in words. A failed run has them only in its table. */
import { formatProbed, plural } from "../../core/index.ts";
import { defectOfRecovery, isAboutLostData, type ApplicationResult, type DrillResult } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { unreliableTimeNote } from "./facts.ts";
import { count, formatUpperBound, toStore } from "./format.ts";
import { describeRpo, lostSpansOf } from "./lost-span.ts";
import { isRecoveryUndecided, omittedWaitsNote } from "./objectives.ts";

/** The first sentence is the headline of a pass. */
export function describeFigures(ledger: Ledger, result: DrillResult): readonly string[] {
  const loss = describeLoss(ledger, result);

  // Without the runbook, the store may be steady at once while the damage remains.
  const control = result.findings.find(({ checkId }) => checkId === "did-not-converge");
  if (control?.outcome === "passed") return [control.summary, ...lossSentence(loss)];
  if (defectOfRecovery(result) !== undefined) return [];

  const recovery = describeRecovery(result);
  if (recovery === undefined) return [...describeMissingRecovery(result), ...lossSentence(loss)];

  if (loss === undefined) return [`${recovery}.`];

  // The count covers the clients' writes. A plan may also allow the loss of other keys.
  const { lost } = result.measurements.writes;
  const isLossAllowed = result.findings.some((finding) => isAboutLostData(finding) && finding.allowed !== undefined);
  const isLossless = lost?.low === 0 && !isLossAllowed && toStore(result) === "" && !result.measurements.application;
  return [isLossless ? `${recovery} with no data loss.` : `${recovery}, and lost ${loss}.`];
}

function lossSentence(loss: string | undefined): readonly string[] {
  return loss === undefined ? [] : [`The cluster lost ${loss}.`];
}

function describeRecovery(result: DrillResult): string | undefined {
  const { measurements, runbook, timeline } = result;
  const time = formatUpperBound(measurements.recoveryTimeMs);
  if (time === undefined) return undefined;

  const settling = measurements.parts.find(({ part }) => part === "settling");
  const selfHealingNote =
    runbook !== null || timeline.faultEndedAtMs === null || settling === undefined
      ? ""
      : ` (${formatProbed(settling.durationMs, "up")} after the fault had ended)`;
  return `Recovered in ${time}${omittedWaitsNote(result)}${unreliableTimeNote(result)}${selfHealingNote}`;
}

function describeMissingRecovery(result: DrillResult): readonly string[] {
  const { low } = result.measurements.recoveryTimeMs;
  if (low === null) return [];

  const unsteadyState = isRecoveryUndecided(result)
    ? "The recovery was not confirmed"
    : "The cluster had not recovered";
  const { applicationBackAtMs, steadyAgainSinceMs } = result.timeline;
  const steadyState =
    applicationBackAtMs === null ? "The application had not recovered" : "No new pod was serving requests";
  const state = steadyAgainSinceMs === null ? unsteadyState : steadyState;
  return [`${state} after ${formatProbed(low, "down")}.`];
}

/** Continues "lost". Undefined if the loss is not known. */
function describeLoss({ header }: Ledger, result: DrillResult): string | undefined {
  const { application, writes } = result.measurements;
  if (application !== undefined) return describeLostRows(application, result);

  const { lost, lostGuaranteed } = writes;
  if (lost === null) return undefined;
  if (lost.low === 0) return `no acknowledged write${toStore(result)}`;

  const { storeMs } = lostSpansOf(result);
  const amount = storeMs === undefined ? count(lost.low) : `${formatProbed(storeMs, "up")} of`;
  const noun = (lost.low === 1 && storeMs === undefined ? "write" : "writes") + toStore(result);
  if (lostGuaranteed?.low !== 0) return `${amount} acknowledged ${noun}`;

  return header.spec.recoveryPoint.kind === "backup"
    ? `${amount} ${noun} made after the backup${rpoNote(result)}`
    : `${amount} acknowledged ${noun}${rpoNote(result)}, which the drill's recovery point allows`;
}

/** A control run has no objectives. */
function rpoNote(result: DrillResult): string {
  return result.control === "none" ? ` (${describeRpo(result)})` : "";
}

/** Continues "lost". The verdict's table also has the store's writes. */
function describeLostRows({ lost, name }: ApplicationResult, result: DrillResult): string | undefined {
  if (lost === null) return undefined;
  if (lost.guaranteedWrites + lost.earlierIds > 0) return `${plural(lost.writes + lost.earlierIds, "row")} of ${name}`;
  if (lost.writes === 0) return `no acknowledged write to ${name}`;

  const { applicationMs } = lostSpansOf(result);
  const amount =
    applicationMs === undefined ? plural(lost.writes, "write") : `${formatProbed(applicationMs, "up")} of writes`;
  return `${amount} to ${name} made after the backup${rpoNote(result)}`;
}
