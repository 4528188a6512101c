/** The recovery time and the lost writes as a sentence. A failed run has them only in its table. */
import { formatProbed, plural } from "../../core/index.ts";
import { figuresOf, isAboutLostData, type DrillResult, type Loss, type Recovered } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { count, toStore } from "./format.ts";
import { describeRecoveryTime, describeRpo } from "./objectives.ts";

/** The first sentence is the headline of a pass. */
export function describeFigures(ledger: Ledger, result: DrillResult): readonly string[] {
  const { mainLoss, recovery } = figuresOf(result);
  const loss = describeLoss(ledger, result);

  // Without the runbook, the store may be steady at once while the damage remains.
  const control = result.findings.find(({ checkId }) => checkId === "did-not-converge");
  if (control?.outcome === "passed") return [control.summary, ...lossSentence(loss)];
  if (recovery.state !== "recovered") return [...describeMissingRecovery(result), ...lossSentence(loss)];

  const opening = `Recovered in ${describeRecoveryTime(result, recovery)}${selfHealingNote(result, recovery)}`;
  if (loss === undefined) return [`${opening}.`];

  // The count covers the clients' writes. A plan may also allow the loss of other keys.
  const isLossAllowed = result.findings.some((finding) => isAboutLostData(finding) && finding.allowed !== undefined);
  const isLossless = mainLoss.lost === 0 && !isLossAllowed && toStore(result) === "";
  return [isLossless ? `${opening} with no data loss.` : `${opening}, and lost ${loss}.`];
}

function lossSentence(loss: string | undefined): readonly string[] {
  return loss === undefined ? [] : [`The cluster lost ${loss}.`];
}

function selfHealingNote({ runbook, timeline }: DrillResult, { parts }: Recovered): string {
  const settling = parts.find(({ part }) => part === "settling");
  if (runbook !== null || timeline.faultEndedAtMs === null || settling === undefined) return "";

  return ` (${formatProbed(settling.durationMs, "up")} after the fault had ended)`;
}

function describeMissingRecovery(result: DrillResult): readonly string[] {
  const { recovery } = figuresOf(result);
  if (recovery.state === "recovered" || recovery.state === "not measured" || recovery.healthy !== undefined) return [];

  const unsteadyState =
    recovery.state === "not confirmed" ? "The recovery was not confirmed" : "The cluster had not recovered";
  const { applicationBackAtMs, steadyAgainSinceMs } = result.timeline;
  const steadyState =
    applicationBackAtMs === null ? "The application had not recovered" : "No new pod was serving requests";
  const state = steadyAgainSinceMs === null ? unsteadyState : steadyState;
  return [`${state} after ${formatProbed(recovery.observedMs, "down")}.`];
}

/** Continues "lost". Undefined if the loss is not known. */
function describeLoss({ header }: Ledger, result: DrillResult): string | undefined {
  const { application, mainLoss } = figuresOf(result);
  if (application !== undefined) return describeLostRows(application.loss, result);

  const { isLowerBound, lost, required, spanMs } = mainLoss;
  if (lost === undefined || isLowerBound) return undefined;
  if (lost === 0) return `no acknowledged write${toStore(result)}`;

  const amount = spanMs === undefined ? count(lost) : `${formatProbed(spanMs, "up")} of`;
  const noun = (lost === 1 && spanMs === undefined ? "write" : "writes") + toStore(result);
  if (required !== 0) return `${amount} acknowledged ${noun}`;

  return header.spec.recoveryPoint.kind === "backup"
    ? `${amount} ${noun} made after the backup${rpoNote(result)}`
    : `${amount} acknowledged ${noun}${rpoNote(result)}, which the drill's recovery point allows`;
}

/** A control run has no objectives. */
function rpoNote(result: DrillResult): string {
  return result.control === "none" ? ` (${describeRpo(result)})` : "";
}

/** Continues "lost". The verdict's table also has the store's writes. */
function describeLostRows({ lost, name, required, spanMs }: Loss, result: DrillResult): string | undefined {
  if (lost === undefined) return undefined;
  if (required !== 0) return `${plural(lost, "row")} of ${name}`;
  if (lost === 0) return `no acknowledged write to ${name}`;

  const amount = spanMs === undefined ? plural(lost, "write") : `${formatProbed(spanMs, "up")} of writes`;
  return `${amount} to ${name} made after the backup${rpoNote(result)}`;
}
