/** Checks whether the recovery time is reliable and meets the RTO. */
import { formatMs } from "../../core/index.ts";
import { alertRule, longestProbeGap, loopLag, type Span } from "../../measure/index.ts";
import { dueTo, findOverload, MAX_CPU_WAIT_MS } from "../blame.ts";
import { failed, inconclusive, passed, type Checks, type CheckResult, type DrillSpec } from "../check.ts";
import type { Evidence } from "../evidence.ts";

/** The most that the harness's own stalls may add to the recovery time. Measured: 10 to 120 ms, depending on load. */
const MAX_MAIN_THREAD_LAG_MS = 250;

/** The longest tolerated gap between probes. The shortest real outage, an election, lasts five times as long. */
const MAX_PROBE_GAP_MS = 200;

/** Checks that the measured recovery time is reliable and meets the RTO. An unreliable time is inconclusive. */
export const TIME_CHECKS = {
  "timing-reliable": {
    proves: `The members on this host got a CPU within ${MAX_CPU_WAIT_MS} ms on average, the harness itself did not delay the recovery by more than ${MAX_MAIN_THREAD_LAG_MS} ms at a time, its probes paused for no more than ${MAX_PROBE_GAP_MS} ms from the last failure to the end of the hold, and the runbook started after a real alert.`,
    reason:
      "While the event loop of Node.js is blocked, timers and replies are delayed, so the measurement would include the harness.",
    source: "https://nodejs.org/en/docs/guides/dont-block-the-event-loop",
    parameters: unlessInterrupted,
    judge: judgeTimeReliability,
  },

  /** The recovery time is a range. Passes if its upper bound meets the RTO; fails if its lower bound misses it. */
  "recovery-time-within-objective": {
    proves: "The whole interval that holds the recovery time is within the objective.",
    reason:
      "A recovery time objective is the longest that a system may be in recovery before its mission is harmed; a measurement is an interval, and only the whole of it meets or misses the limit.",
    source: "https://csrc.nist.gov/glossary/term/recovery_time_objective",
    parameters: unlessInterrupted,
    judge: (evidence) => {
      const { low, high, censored } = evidence.recovery.recoveryTimeMs;
      const rtoMs = evidence.plan.objectives.rtoMs;
      const objectiveText = `the objective is ${formatMs(rtoMs)}`;
      if (low === null) return inconclusive(`No recovery time was measured; ${objectiveText}.`);

      const reliability = judgeTimeReliability(evidence);
      if (reliability.outcome !== "passed") {
        return inconclusive(`The recovery time cannot be trusted; ${objectiveText}.`, [reliability.summary]);
      }

      const lowText = formatMs(low, "down");
      const durationText = high === null ? `more than ${lowText}` : `between ${lowText} and ${formatMs(high, "up")}`;
      const summary = `The recovery took ${durationText}; ${objectiveText}.`;
      if (low > rtoMs) return failed(summary);
      if (censored) return inconclusive(summary, [], ["never-steady-again"]);
      return high === null || high > rtoMs ? inconclusive(summary) : passed(summary);
    },
  },
} satisfies Partial<Checks>;

/** The time of an interrupted run includes Drillbook's searches for copies, and no objective covers it. */
function unlessInterrupted({ interruptAfter }: DrillSpec): object | null {
  return interruptAfter === undefined ? {} : null;
}

function judgeTimeReliability(evidence: Evidence): CheckResult {
  const { all, ledger, nodes, plan, recovery, timeline } = evidence;
  const fromMs = timeline.injectedAtMs;
  if (fromMs === null) return inconclusive("No fault was injected, so no time was measured.");

  const { high, low } = recovery.recoveryTimeMs;
  // If the cluster never recovered, the period ends when it was last seen down.
  const span = { fromMs, untilMs: fromMs + (high ?? low ?? 0) };
  const overload = findOverload(evidence, span);
  if (overload) return dueTo(overload, inconclusive(`The recovery time is unreliable: ${overload.text}.`));

  const { maxMs, unmeasuredMs } = loopLag(all("loop-lag"), "drill", span);
  if (maxMs === null) return inconclusive("The harness's event loop was not watched.");
  if (unmeasuredMs > MAX_MAIN_THREAD_LAG_MS) {
    return inconclusive(`The harness's event loop was not watched for ${formatMs(unmeasuredMs)} of the recovery.`);
  }
  if (maxMs > MAX_MAIN_THREAD_LAG_MS) {
    return inconclusive(
      `The harness's event loop stalled for ${formatMs(maxMs)}, more than the ${formatMs(MAX_MAIN_THREAD_LAG_MS)} by which it may delay the runbook.`,
    );
  }

  const spanAfterLastFailure = { nodes, fromMs: fromMs + (low ?? 0), untilMs: span.untilMs + plan.holdForMs };
  const probeGap = high === null ? null : longestProbeGap(ledger.entries, plan, spanAfterLastFailure);
  if (probeGap !== null && probeGap.longestMs > MAX_PROBE_GAP_MS) {
    const target = probeGap.node === null ? "the whole cluster" : `writes through ${probeGap.node}`;
    return inconclusive(
      `No probe checked ${target} for ${formatMs(probeGap.longestMs)} beyond the probe period, between the last failure and the end of the hold: a relapse of that length would not have been seen.`,
    );
  }

  const problem = describeLateProbe(evidence, span) ?? describePrematureAlert(evidence);
  if (problem !== null) return inconclusive(problem);

  const pauseNote = probeGap && ` The probes paused for at most ${formatMs(probeGap.longestMs)} beyond their period.`;
  return passed(`The harness's event loop stalled for at most ${formatMs(maxMs)}.${pauseNote ?? ""}`);
}

/** Returns a message if the simulated alert or the runbook came too early, which understates the recovery time. */
function describePrematureAlert({ all, nodeInfos, plan, recovery, startingNodes, timeline }: Evidence): string | null {
  const { detectedAtMs, injectedAtMs, runbookStartedAtMs } = timeline;
  const { detection } = plan;
  if (detection.kind === "none") {
    return detectedAtMs === null ? null : "The ledger has an alert, but this drill has no alert rule.";
  }
  if (runbookStartedAtMs !== null && (detectedAtMs === null || detectedAtMs > runbookStartedAtMs)) {
    return "The runbook was begun before the fault was detected: the recovery time would be too short.";
  }
  if (detectedAtMs === null) return null;
  if (detection.kind === "not-steady") {
    const rule = alertRule(plan, nodeInfos, { notBeforeMs: injectedAtMs ?? 0 });
    for (const entry of recovery.entriesDuringWait) {
      if (entry.kind === "detection") break;
      rule.observe(entry);
    }
    if ((rule.firedAtMs() ?? Infinity) <= detectedAtMs) return null;
    return "The alert says that the cluster was not steady for a time, and the record does not show that: an early alert makes the recovery time too short.";
  }

  // This comparison needs no tolerance, because the drill raised the alert from these same timestamps.
  const probes = all("service-probe").filter(({ atMs }) => detectedAtMs - atMs < detection.unavailableForMs);
  const lastSuccess = probes.findLast(({ atMs, ok }) => ok === true && atMs <= detectedAtMs);
  if (lastSuccess !== undefined) {
    return `A service probe was acknowledged ${formatMs(detectedAtMs - lastSuccess.atMs)} before the alert, which says that none was for ${formatMs(detection.unavailableForMs)}: an early alert makes the recovery time too short.`;
  }

  // The alert was justified only if every member had failed a probe before it fired.
  const failedProbes = probes.filter(({ ok, sentAtMs }) => ok === false && sentAtMs <= detectedAtMs);
  const nodesWithoutFailedProbe = startingNodes.filter((node) => !failedProbes.some((probe) => probe.node === node));
  if (nodesWithoutFailedProbe.length === 0) return null;
  return `The alert is not confirmed: no probe through ${nodesWithoutFailedProbe.join(", ")} proved anything while none was acknowledged.`;
}

/**
 * Describes a probe that succeeded long after its timeout, which means that it was retried or ignored its deadline. The
 * tolerance is one period plus twice the event-loop lag, which delays both the timer and the reply.
 */
function describeLateProbe({ all, plan }: Evidence, { fromMs, untilMs }: Span): string | null {
  const { periodMs, timeoutMs } = plan.serviceProbe;
  const loopLagEntries = all("loop-lag");
  const probe = all("service-probe").find(({ atMs, ok, sentAtMs }) => {
    const dueAtMs = sentAtMs + timeoutMs;
    if (ok !== true || sentAtMs > untilMs || atMs < fromMs || atMs <= dueAtMs + periodMs) return false;
    const { maxMs } = loopLag(loopLagEntries, "probes", { fromMs: dueAtMs, untilMs: atMs });
    return atMs > dueAtMs + periodMs + 2 * (maxMs ?? 0);
  });

  if (probe === undefined) return null;
  return `Through ${probe.node}, a probe that is given ${formatMs(timeoutMs)} was acknowledged after ${formatMs(probe.atMs - probe.sentAtMs)}: it was retried, or its timeout is not enforced.`;
}
