/**
 * The one rule that names a run's outcome, as docs/explanation/verdicts.md states it. A failure counts unless Drillbook's
 * own interference can have caused it. What a program printed, and who wrote a command, play no part.
 */
import { awaitsRestore } from "../changes/index.ts";
import { memoize, worstOutcome, type Outcome } from "../../core/index.ts";
import { installFailureOf, type CheckId } from "../../ledger/index.ts";
import type { CheckResult } from "./check.ts";
import { isFailedStep, stopOf, type Evidence } from "./evidence.ts";
import { findEarlyEnd } from "./excuses/early-end.ts";
import { faultProof } from "./fault-proof.ts";
import {
  findBackupLag,
  findInvalidSetup,
  findOverloadIn,
  findRefusalAtStop,
  findRefusalAwaitedByCheck,
  findRefusalAwaitedByStep,
  findSlownessIn,
  hasMissedAlert,
  ledgerProblems,
  type Interference,
} from "./excuses/interference.ts";
import { describeNoise, excusableSpanOfStep, findPoorWarmUp, lacksSchedulerStatistics } from "./excuses/noise.ts";
import { hasManualIntervention, MANUAL_INTERVENTION } from "./manual-intervention.ts";
import { describeSelfHealing, findSelfHealing } from "./self-healing.ts";
import { describeUncheckedOwnership } from "./unchecked-ownership.ts";
import { unsupportedFeaturesOf } from "./unsupported-features.ts";

/** A problem that no check covers, such as a harness error, and the outcome that it causes. */
export interface Reason {
  readonly outcome: Outcome;
  readonly text: string;
}

interface Decision {
  readonly outcome: Outcome;
  /** The problems that no check covers. Those that only make the run inconclusive come last. */
  readonly reasons: readonly Reason[];
}

/** The checks that see the writes that a backup lacks. */
const FAILED_BY_BACKUP_LAG: ReadonlySet<CheckId> = new Set([
  "backup-usable",
  "acknowledged-writes-kept",
  "loss-within-objective",
  "no-stale-values",
  "linearizable",
  "watches-complete",
]);

/** These checks are about the time before the fault's end. */
const DECIDED_BEFORE_HEALING: ReadonlySet<CheckId> = new Set([
  "backup-usable",
  "commands-known",
  "service-as-promised",
]);

/** The worst of the checks' outcomes, after `applyExcuses`, and of all else that prevents a pass. */
export function decideOutcome(evidence: Evidence, checkOutcomes: readonly Outcome[]): Decision {
  // After a failed install, no drill has run whose limits would be of interest.
  const limits = installFailureOf(evidence.ledger) ? [] : limitsOfRun(evidence, checkOutcomes);
  const reasons = [...failuresOfRun(evidence), ...limits];
  const outcome = worstOutcome([...checkOutcomes, ...reasons.map((reason) => reason.outcome)]);

  const lacksDeclaredFailure = outcome === "passed" && evidence.spec.expected.kind === "failed";
  return { outcome: lacksDeclaredFailure ? "failed" : outcome, reasons };
}

/** Makes a check's result inconclusive if interference can have caused it. */
export function applyExcuses(evidence: Evidence, checkId: CheckId, checked: CheckResult): CheckResult {
  const { period, isProven: _isProven, ...result } = checked;
  if (result.outcome === "inconclusive") {
    const noise = period && describeNoise(evidence, period);
    const poorWarmUp = period && findPoorWarmUp(evidence);
    if (noise === undefined && poorWarmUp === undefined) return result;

    // Failed probes show that something was wrong, but not what.
    const remark = noise === undefined ? `Note that ${poorWarmUp?.text}.` : `Possible cause: ${noise}.`;

    // The summary of an excused RTO miss already mentions the delay.
    const summary = result.isExcused ? result.summary : `${result.summary} ${remark}`;
    return { ...result, reason: "host-overloaded", summary };
  }

  // An overload can also fake a pass: a control run passes if the cluster stays down.
  const hasFailed = result.outcome === "failed";
  const excuse = hasFailed ? findExcuse(evidence, checkId, checked) : findOverloadIn(evidence, period);
  if (excuse === undefined) return result;

  return {
    ...result,
    ...(hasFailed && { isExcused: true }),
    ...(excuse.kind === "overload" && { reason: "host-overloaded" }),
    ...(excuse.kind === "unmeasured-load" && lacksSchedulerStatistics(evidence) && { reason: "no-statistics" }),
    outcome: "inconclusive",
    summary: `${result.summary} ${excuse.text}`,
    excuse: excuse.text,
    summaryWithoutExcuse: result.summary,
  };
}

function findExcuse(evidence: Evidence, checkId: CheckId, { isProven, period }: CheckResult): Interference | undefined {
  const stopExcuse = findExcuseForStop(evidence);
  if (checkId === "every-step-ran") return stopExcuse;

  // `backup-usable` measures the lag itself, from the backup's revision.
  const provenLag = isProven ? period : undefined;
  const backupLag = FAILED_BY_BACKUP_LAG.has(checkId) ? findBackupLag(evidence, provenLag) : undefined;
  if (backupLag !== undefined) return backupLag;

  // This covers a proven loss too: a runbook that runs on a healthy cluster may discard its newest writes.
  const healing = findSelfHealing(evidence, period?.untilMs ?? Infinity);
  if (healing !== undefined && !DECIDED_BEFORE_HEALING.has(checkId)) return healing;

  // Before the restore, missing data is the fault's doing, and proves nothing about the runbook.
  if (isProven) return awaitsRestore(evidence.ledger) || hasMissedAlert(evidence) ? stopExcuse : undefined;

  return (
    stopExcuse ??
    findInvalidSetup(evidence, period?.untilMs ?? Infinity) ??
    findRefusalAwaitedByCheck(evidence, checkId) ??
    findEarlyEnd(evidence, checkId) ??
    findSlownessIn(evidence, period)
  );
}

/** What excuses the stop also excuses what the runbook has left undone. */
const findExcuseForStop = memoize((evidence: Evidence): Interference | undefined => {
  const stop = stopOf(evidence);
  if (stop === undefined) {
    // An error of the harness ends the runbook without a failed step.
    const hasEnded = evidence.all("runbook").some(({ event, part }) => part === "recovery" && event === "ended");
    const wasAborted = evidence.all("run-error").some(({ phase }) => !hasEnded || phase === "runbook");
    return wasAborted || hasMissedAlert(evidence) ? findInvalidSetup(evidence, Infinity) : undefined;
  }

  // Undefined if no wait can explain the failure, as with a command that does not exist.
  const wait = excusableSpanOfStep(evidence, stop);
  const awaitedRefusal = wait && findRefusalAwaitedByStep(evidence, stop);

  return (
    findInvalidSetup(evidence, stop.atMs) ??
    findSelfHealing(evidence, stop.atMs) ??
    findRefusalAtStop(evidence, stop) ??
    awaitedRefusal ??
    findSlownessIn(evidence, wait)
  );
});

/** Whether the runbook stopped because the sandbox refused something, such as a request to the external network. */
export function wasStoppedBySandbox(evidence: Evidence): boolean {
  return findExcuseForStop(evidence)?.kind === "refusal";
}

/** Why the run is broken or interrupted. */
function failuresOfRun(evidence: Evidence): readonly Reason[] {
  const { all, ledger } = evidence;
  const reasons: Reason[] = [];
  const addReason = (outcome: Outcome, text: string): void => void reasons.push({ outcome, text });

  for (const { outcome, message } of all("run-error")) addReason(outcome, message);
  for (const { advice, file, line } of all("missing-dependency")) {
    addReason("broken", `${file}:${line}: ${advice}`);
  }
  for (const problem of ledgerProblems(evidence)) addReason("broken", `The ledger is inconsistent: ${problem}.`);
  for (const contradiction of unsupportedFeaturesOf(ledger).contradicted) addReason("broken", contradiction);

  const stopExcuse = findExcuseForStop(evidence);
  const hasOwnCommandFailed = stopOf(evidence)?.isOwn === true && stopExcuse !== undefined;
  if (hasOwnCommandFailed || stopExcuse?.kind === "refusal") addReason("broken", stopExcuse.text);

  if (all("end").length === 0) addReason("interrupted", "The ledger is incomplete: the run did not finish.");

  return reasons;
}

/** Why the run proves too little for a pass. A drill cannot turn these rules off. */
function limitsOfRun(evidence: Evidence, outcomes: readonly Outcome[]): readonly Reason[] {
  const { audit, ledger, spec } = evidence;
  const reasons: Reason[] = [];
  const addLimit = (text: string): void => void reasons.push({ outcome: "inconclusive", text });

  if (ledger.header.isRecording) {
    addLimit("No drill ran here: this run was RECORDED on another host, and is excluded from the history.");
  }

  if (hasMissedAlert(evidence) && faultProof(evidence) === "confirmed") {
    addLimit(
      'No alert fired, so the runbook never started. If your fault causes no outage of the cluster, add `detection: { kind: "none", reason: "..." }` to the drill.',
    );
  }

  const selfHealing = describeSelfHealing(evidence);
  if (selfHealing !== undefined) addLimit(selfHealing);

  const { runbook } = ledger.header;
  const [unreviewedLine] = runbook?.plan?.unreviewed ?? [];
  if (unreviewedLine !== undefined) {
    addLimit(
      `The runbook has text that you have not reviewed (${runbook?.file}:${unreviewedLine}), which may describe a step that did not run. Review it with \`drillbook read\`, then confirm it with --accept.`,
    );
  }

  const uncheckedOwnership = describeUncheckedOwnership(ledger);
  if (uncheckedOwnership !== undefined) addLimit(uncheckedOwnership);

  if (outcomes.length === 0) addLimit("No check ran, so the drill cannot pass.");
  const hasFault = spec.control.kind !== "no-fault" && spec.control.kind !== "recovery-only";
  if (hasFault && faultProof(evidence) !== "confirmed") {
    addLimit(describeUnconfirmedFault(evidence));
  }
  if (audit.totals.acknowledged === 0) {
    addLimit("No write was acknowledged: data loss was not tested.");
  }

  if (hasManualIntervention(evidence, outcomes)) reasons.push(MANUAL_INTERVENTION);
  return reasons;
}

function describeUnconfirmedFault({ all, timeline }: Evidence): string {
  const hasPreparationFailed = all("step").some((step) => step.part === "preparation" && isFailedStep(step));

  if (timeline.injectedAtMs !== null) return "The fault was not confirmed by the probes, so the drill cannot pass.";

  return hasPreparationFailed
    ? "A backup or other preparation step failed, so no fault was injected."
    : "No fault was injected, so the drill cannot pass.";
}
