/** Checks whether the recovery time is reliable and meets the RTO. */
import { formatLimit, formatMs, formatProbed, formatProbedRange } from "../../../core/index.ts";
import { listHosts } from "../../../ledger/index.ts";
import { alertRule, loopLag, MAX_HOLD_GAP_MS, type Span } from "../../measure/index.ts";
import { failed, inconclusive, passed, type Checks, type CheckResult } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import {
  findOverload,
  lacksSchedulerStatistics,
  MAX_LAG_MS,
  possibleDelayMs,
  spanOfRecovery,
  excusableSpanOfWait,
} from "../excuses/noise.ts";
import { timeAfterFaultMs } from "../result/figures.ts";
import { omittedWaitsOf, totalOmittedMs } from "../result/omitted-waits.ts";

/**
 * A stall or a slow host makes a recovery look longer, never shorter. So it can excuse a missed RTO, but it cannot
 * invalidate a pass.
 */
export const TIME_CHECKS = {
  "timing-reliable": {
    proves: `The measured times are reliable. The runbook started after a real alert, and no probe exceeded its timeout. Probing never paused for more than ${MAX_HOLD_GAP_MS} ms during the hold period.`,
    reason: "If Drillbook stalls on a busy host, its probes can miss an outage.",
    source: "https://nodejs.org/en/docs/guides/dont-block-the-event-loop",
    judge: judgeTimeReliability,
  },

  /** The recovery time is a range. Passes if its upper bound meets the RTO; fails if its lower bound misses it by more than our delays. */
  "recovery-time-within-objective": {
    proves: "The upper bound of the measured recovery time is within the RTO.",
    reason:
      "The cluster recovers at some point between two probes, so the measurement is a range. The whole range must meet the objective.",
    source: "https://csrc.nist.gov/glossary/term/recovery_time_objective",
    judge: (evidence) => {
      const { low, high, censored } = evidence.recovery.recoveryTimeMs;
      const rtoMs = evidence.spec.objectives.rtoMs;
      const objectiveText = `the RTO is ${formatLimit(rtoMs)}`;
      if (low === null) return inconclusive(`No recovery time was measured; ${objectiveText}.`);

      const reliability = judgeTimeReliability(evidence);
      if (reliability.outcome !== "passed") {
        return inconclusive(`The recovery time cannot be trusted; ${objectiveText}.`, [reliability.summary]);
      }

      const measured =
        high === null
          ? `No recovery was seen for more than ${formatProbed(low, "down")}`
          : `The recovery took ${formatProbedRange(low, high)}`;
      const omittedMs = totalOmittedMs(omittedWaitsOf(evidence));
      const omittedText =
        omittedMs === 0 ? "" : `, plus an assumed ${formatProbed(omittedMs)} for waits that the simulation omits`;
      const summary = `${measured}${omittedText}; ${objectiveText}.`;

      const allowedMs = rtoMs - omittedMs;
      if (low > allowedMs) return judgeMiss(evidence, low - allowedMs, summary);
      if (censored) return inconclusive(summary, [], ["never-steady-again"]);

      if (evidence.spec.applicationHoldMs !== undefined && !evidence.recovery.waitCompleted) {
        return inconclusive(`The run ended before the application's recovery was confirmed; ${objectiveText}.`);
      }

      const isMet = high !== null && high <= allowedMs;
      if (isMet) return passed(summary);

      const explained = [summary, explainClosingSteps(evidence, allowedMs)].filter(Boolean).join(" ");
      return { ...inconclusive(explained), period: spanOfRecovery(evidence) };
    },
  },
} satisfies Partial<Checks>;

/** Says why the range includes the RTO, if the RTO would be met without the steps after the cluster's return. */
function explainClosingSteps({ timeline }: Evidence, allowedMs: number): string | undefined {
  const { steadyAgainSinceMs, unseenChangesUntilMs } = timeline;
  const steadyAfterMs = timeAfterFaultMs(steadyAgainSinceMs, timeline) ?? Infinity;
  if (unseenChangesUntilMs === undefined || steadyAfterMs > allowedMs) return undefined;

  const duration = formatProbed(unseenChangesUntilMs - (steadyAgainSinceMs ?? 0));
  return `The runbook went on for ${duration} after the cluster was healthy, and on this platform Drillbook can't tell whether the recovery needed those steps. If they only check, skip them in the plan, or move them to the drill's \`verify\`.`;
}

function judgeMiss(evidence: Evidence, missMs: number, summary: string): CheckResult {
  const period = spanOfRecovery(evidence);
  // If an overload excuses that the cluster stayed down, it also excuses the missed RTO.
  if (evidence.recovery.recoveryTimeMs.censored) {
    return { ...failed(summary, [], excusableSpanOfWait(evidence, period)), gaps: ["never-steady-again"] };
  }

  const delayMs = possibleDelayMs(evidence);
  if (missMs > delayMs) return failed(summary);
  // Pass the period, so that outcome.ts excuses the miss and reports that scheduler statistics are missing.
  if (lacksSchedulerStatistics(evidence)) return failed(summary, [], period);

  const excuse = `Drillbook's own delays and the members' wait for a CPU can explain up to ${formatMs(delayMs, "up")}.`;
  return { ...inconclusive(`${summary} ${excuse}`), isExcused: true, excuse, period };
}

function judgeTimeReliability(evidence: Evidence): CheckResult {
  const { all, recovery, timeline } = evidence;
  if (timeline.injectedAtMs === null) return inconclusive("No fault was injected, so no time was measured.");

  const span = spanOfRecovery(evidence);
  const overload = findOverload(evidence, span);
  const lacksSamples = overload?.isMeasured === false && !lacksSchedulerStatistics(evidence);
  if (lacksSamples) return inconclusive(`The recovery time is unreliable: ${overload.text}.`);

  const { maxMs, unmeasuredMs } = loopLag(all("loop-lag"), "drill", span);
  if (maxMs === null) return inconclusive("Drillbook's own delays were not measured.");
  if (unmeasuredMs > MAX_LAG_MS) {
    return inconclusive(`Drillbook's own delays were not measured for ${formatMs(unmeasuredMs)} of the recovery.`);
  }

  const gap = recovery.gapInHold;
  if (gap !== undefined) {
    const summary = `Each attempt to confirm the recovery had a gap in probing that could hide an outage. In the last attempt, ${gap.stream} paused for ${formatMs(gap.durationMs)}.`;
    return { ...inconclusive(summary), reason: "host-overloaded" };
  }

  const problem = describeLateProbe(evidence, span) ?? describePrematureAlert(evidence);
  if (problem !== null) return { ...inconclusive(problem), period: span };

  return passed(`The measured times are reliable. Drillbook stalled for at most ${formatMs(maxMs)}.`);
}

/** Returns a message if the simulated alert or the runbook came too early, which understates the recovery time. */
function describePrematureAlert(evidence: Evidence): string | null {
  const { all, ledger, nodeInfos, spec, recovery, startingNodes, timeline } = evidence;
  const { detectedAtMs, injectedAtMs, runbookStartedAtMs } = timeline;
  const { detection } = spec;
  if (detection.kind === "none") {
    return detectedAtMs === null ? null : "The ledger has an alert, but this drill has no alert rule.";
  }
  if (runbookStartedAtMs !== null && (detectedAtMs === null || detectedAtMs > runbookStartedAtMs)) {
    return "The runbook started before the fault was detected, so the recovery time would be understated.";
  }
  if (detectedAtMs === null) return null;
  if (detection.kind === "not-steady") {
    const rule = alertRule(spec, nodeInfos, { notBeforeMs: injectedAtMs ?? 0 });
    for (const entry of recovery.entriesDuringWait) {
      if (entry.kind === "detection") break;
      rule.observe(entry);
    }
    if ((rule.firedAtMs() ?? Infinity) <= detectedAtMs) return null;
    return "The simulated alert fired before the probes showed a long enough outage, so the recovery time would be understated.";
  }

  // This comparison needs no tolerance, because the drill raised the alert from these same timestamps.
  const probes = all("service-probe").filter(({ atMs }) => detectedAtMs - atMs < detection.unavailableForMs);
  const lastSuccess = probes.findLast(({ atMs, ok }) => ok === true && atMs <= detectedAtMs);
  if (lastSuccess !== undefined) {
    return `A service probe was acknowledged ${formatMs(detectedAtMs - lastSuccess.atMs)} before the simulated alert, which requires an outage of ${formatMs(detection.unavailableForMs)}, so the recovery time would be understated.`;
  }

  // The alert was justified only if every member had failed a probe before it fired.
  const failedProbes = probes.filter(({ ok, sentAtMs }) => ok === false && sentAtMs <= detectedAtMs);
  const nodesWithoutFailedProbe = startingNodes.filter((node) => !failedProbes.some((probe) => probe.node === node));
  if (nodesWithoutFailedProbe.length === 0) return null;
  return `The alert is not confirmed: no probe through ${listHosts(ledger, nodesWithoutFailedProbe)} definitely failed during the outage.`;
}

/**
 * Describes a probe that succeeded long after its timeout, which means that it was retried or ignored its deadline. The
 * tolerance is one period plus twice the event-loop lag, which delays both the timer and the reply.
 */
function describeLateProbe({ all, hostOf, spec }: Evidence, { fromMs, untilMs }: Span): string | null {
  const { periodMs, timeoutMs } = spec.serviceProbe;
  const loopLagEntries = all("loop-lag");
  const probe = all("service-probe").find(({ atMs, ok, sentAtMs }) => {
    const dueAtMs = sentAtMs + timeoutMs;
    if (ok !== true || sentAtMs > untilMs || atMs < fromMs || atMs <= dueAtMs + periodMs) return false;
    const { maxMs } = loopLag(loopLagEntries, "probes", { fromMs: dueAtMs, untilMs: atMs });
    return atMs > dueAtMs + periodMs + 2 * (maxMs ?? 0);
  });

  if (probe === undefined) return null;
  return `A probe of ${hostOf(probe.node)} with a timeout of ${formatMs(timeoutMs)} was acknowledged after ${formatMs(probe.atMs - probe.sentAtMs)}: it was retried, or its timeout is not enforced.`;
}
