/** The caveats that follow a report's summary. */
import { hasCompleteChangeLog, stepsAt, stepsToBlame } from "../changes/index.ts";
import { docsPath, formatLimit, formatProbed, unique } from "../../core/index.ts";
import { figuresOf, type DrillResult } from "../judge/index.ts";
import { CHECKS_NEEDING_PODS, entriesOf, hasSucceeded, type ControlKind, type Ledger } from "../../ledger/index.ts";
import { lastChangeOf, recoveredAtMsOf } from "../measure/index.ts";
import { gapNote } from "./changes.ts";
import { describeMirrorGap } from "./downloads.ts";
import { toSentence } from "./format.ts";
import { describeWaitEnd } from "./wait-end.ts";

/** What the reader must know about this run to understand its verdict. */
export function remarksOf(ledger: Ledger, result: DrillResult): readonly string[] {
  const remarks = [
    controlNote(result),
    correctedNote(result),
    graceNote(ledger, result) ??
      hopelessWaitNote(ledger) ??
      describeWaitEnd(ledger, result) ??
      timeoutNote(ledger, result),
    gapNote(result),
    result.outcome === "passed" ? null : describeMirrorGap(ledger),
  ];
  return remarks.filter((remark) => remark !== null);
}

export function timingRemarksOf(ledger: Ledger, result: DrillResult): readonly string[] {
  const remarks = [
    noiseNote(result),
    laterOutagesNote(ledger, result),
    unseenChangesNote(result) ?? lateChangeNote(ledger, result),
  ];
  return remarks.filter((remark) => remark !== null);
}

/** What a pass shows for each of the extra runs of `--controls`, which omit the fault or the runbook. */
const CONTROL_MEANING: Readonly<Record<ControlKind, string>> = {
  "no-fault": "this run injects no fault, and passes if the cluster stays healthy",
  "no-recovery":
    "this run skips the runbook, and passes if the damage remains (or heals, if the drill sets selfHealing)",
  "restart-only": "this run only restarts the stopped members, and passes if that is not enough to recover",
  "recovery-only":
    "this run follows the runbook on a healthy cluster, and passes if it has exactly the side effects that the drill expects",
};

function controlNote({ control }: DrillResult): string | null {
  return control === "none" ? null : `Control run “${control}”: ${CONTROL_MEANING[control]}.`;
}

function correctedNote({ runbookKind }: DrillResult): string | null {
  return runbookKind === "corrected" ? "This run used the corrected version of the runbook, not the original." : null;
}

function graceNote(ledger: Ledger, { findings }: DrillResult): string | null {
  const graceMs = entriesOf(ledger, "failure-proven").at(-1)?.graceMs;
  if (graceMs === undefined || findings.every(({ reason }) => reason !== "cut-short")) return null;

  return `The drill had already failed, so Drillbook waited only ${graceMs / 1000} s for the remaining checks.`;
}

function hopelessWaitNote(ledger: Ledger): string | null {
  // With `--debug`, the user may have continued after such a step.
  const starts = entriesOf(ledger, "step").filter((step) => step.hopelessBecause !== undefined && !hasSucceeded(step));
  if (starts.length > 0) {
    return "Drillbook cancelled the start before its timeout, because members with different cluster IDs can never form a quorum.";
  }

  if (entriesOf(ledger, "stranded-pods").at(-1)?.hopelessBecause === undefined) return null;
  return "Drillbook did not wait for Kubernetes to evict pods from unreachable nodes, because the runbook left the cluster with too few members to recover.";
}

/** Explains a row such as "not recovered after 20 s (RTO 5m)" in a ledger of 0.8.0 or earlier, whose waits had fixed limits. */
function timeoutNote(ledger: Ledger, result: DrillResult): string | null {
  const { objectives, recovery } = figuresOf(result);
  if (recovery.state !== "not recovered" || entriesOf(ledger, "waiting").length > 0) return null;

  const hasEndedBeforeRto = recovery.observedMs < (objectives.rto?.limit ?? 0);
  if (!hasEndedBeforeRto) return null;

  const hasFailed = (id: string): boolean =>
    result.findings.some(({ checkId, outcome }) => checkId === id && outcome === "failed");
  if (hasFailed("converged") && recovery.healthy === undefined) {
    return "Drillbook's wait for a healthy cluster has its own timeout, so it can end before the RTO.";
  }

  const podCheck = ledger.header.spec.checks.find(({ id }) => hasFailed(id) && CHECKS_NEEDING_PODS.has(id));
  if (podCheck === undefined || !("withinMs" in podCheck)) return null;

  return `Drillbook stopped waiting for Kubernetes before the RTO, because its timeout is ${formatLimit(podCheck.withinMs)} (settings.kubernetesWithinMs).`;
}

/** The failure that the drill declares, and how the run differs from it. */
export function describeExpectedFailure({ expected }: DrillResult): readonly string[] {
  if (expected === null) return [];

  const { asExpected, details, docsHeading, reason } = expected;
  const lines = [toSentence(reason), `See “${docsHeading}” in ${docsPath("explanation/findings.md")}`];
  if (asExpected === true) return lines;

  const verdict =
    asExpected === null ? "It is not certain that this is the expected failure." : "This is not the expected failure.";
  return [...lines, verdict, ...details];
}

function noiseNote(result: DrillResult): string | null {
  const { recovery } = figuresOf(result);
  if (recovery.state !== "recovered" || recovery.noise === undefined) return null;

  return `The recovery time may be overstated, and is excluded from trends: ${recovery.noise}.`;
}

/** Describes outages after writes first resumed, e.g. from a restart or `member add`. Null if there were none. */
function laterOutagesNote(ledger: Ledger, result: DrillResult): string | null {
  const { outcome, timeline } = result;
  const isStillDown = figuresOf(result).downtimes.some(({ stillDownSince }) => stillDownSince !== undefined);
  if (outcome !== "passed" || isStillDown) return null;

  const { firstServiceAtMs, injectedAtMs, steadyAgainSinceMs } = timeline;
  if (firstServiceAtMs === null || injectedAtMs === null || steadyAgainSinceMs === null) return null;

  const probes = entriesOf(ledger, "service-probe").filter(
    ({ atMs }) => atMs >= firstServiceAtMs && atMs <= steadyAgainSinceMs,
  );

  let lastWriteMs = Infinity;
  let hasFailedSinceLastWrite = false;
  let downMs = 0;
  let lastOutageEndMs = 0;
  for (const { atMs, ok } of probes) {
    hasFailedSinceLastWrite ||= ok === false;
    if (ok !== true) continue;
    if (hasFailedSinceLastWrite && atMs - lastWriteMs > ledger.header.spec.serviceProbe.timeoutMs) {
      downMs += atMs - lastWriteMs;
      lastOutageEndMs = atMs;
    }

    lastWriteMs = atMs;
    hasFailedSinceLastWrite = false;
  }
  if (downMs === 0) return null;

  const sinceFault = (atMs: number): string => formatProbed(atMs - injectedAtMs, "up");
  return `The cluster accepted writes again ${sinceFault(firstServiceAtMs)} after the fault, but was then down for another ${formatProbed(downMs)}. Its last outage ended ${sinceFault(lastOutageEndMs)} after the fault.`;
}

/** A shorter time without a failed write is part of every recovery. */
const MIN_QUIET_MS = 2000;

/** Says that the recovery time includes the runbook's last steps, which may have been mere checks. */
function unseenChangesNote({ outcome, timeline }: DrillResult): string | null {
  const { steadyAgainSinceMs, unseenChangesUntilMs } = timeline;
  const durationMs = (unseenChangesUntilMs ?? 0) - (steadyAgainSinceMs ?? 0);
  if (outcome !== "passed" || durationMs < MIN_QUIET_MS) return null;

  return `The recovery time includes the runbook's last ${formatProbed(durationMs)}, when the cluster was already healthy. On this platform, Drillbook can't see whether those steps changed data.`;
}

/** Names the line that has decided the recovery time, if the cluster was serving long before it. */
function lateChangeNote(ledger: Ledger, { timeline }: DrillResult): string | null {
  const change = hasCompleteChangeLog(ledger) ? lastChangeOf(ledger) : undefined;
  const recoveredAtMs = recoveredAtMsOf(timeline);
  if (change === undefined || recoveredAtMs === null || recoveredAtMs - change.untilMs > MIN_QUIET_MS) return null;

  const lastFailure = entriesOf(ledger, "service-probe").findLast(
    ({ atMs, ok }) => ok === false && atMs <= recoveredAtMs,
  );
  const quietMs = change.fromMs - (lastFailure?.atMs ?? Infinity);
  const steps = stepsToBlame(ledger, stepsAt(ledger, { sinceMs: change.fromMs, atMs: change.untilMs }));
  if (quietMs < MIN_QUIET_MS || steps.length === 0) return null;

  const locations = unique(steps.map(({ file = ledger.header.runbook?.file, line }) => `${file}:${line}`));
  return `The recovery time is measured up to the runbook's last change (${locations.join(" or ")}), which came ${formatProbed(quietMs)} after the last failed write.`;
}
