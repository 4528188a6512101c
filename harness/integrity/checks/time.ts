/** Checks whether the recovery time is reliable and meets the RTO. */
import { formatMs } from "../../core/index.ts";
import { alertRule, longestUnwatched, loopLag, type Span } from "../../measure/index.ts";
import { overload, MAX_CPU_WAIT_MS } from "../blame.ts";
import { failed, inconclusive, passed, type Checks, type Judged } from "../check.ts";
import type { Evidence } from "../evidence.ts";

/** Stalls of the drill's event loop add to the recovery time. Measured: 10 to 60 ms idle, 120 ms beside a compiler. */
const MAX_DRILL_LAG_MS = 250;

/** A shorter relapse can go unseen. The shortest real outage, an election, takes five times as long. */
const MAX_PROBE_GAP_MS = 200;

/** An unreliable time neither meets nor misses its objective. */
export const TIME: Checks<"time-trustworthy" | "recovery-time-within-objective"> = {
  "time-trustworthy": {
    proves: `The members found a processor within ${MAX_CPU_WAIT_MS} ms on average, the harness itself did not delay the recovery by more than ${MAX_DRILL_LAG_MS} ms at a time, its probes looked away for no more than ${MAX_PROBE_GAP_MS} ms from the last failure to the end of the hold, and the runbook was begun on an alert that was true.`,
    because:
      "While the event loop of Node.js stands still no timer fires and no answer is heard: what is measured then is the harness.",
    source: "https://nodejs.org/en/docs/guides/dont-block-the-event-loop",
    judge: judgeTime,
  },

  /** Met only if the whole interval is within the limit, missed only if the whole interval is beyond it. */
  "recovery-time-within-objective": {
    proves: "The whole interval that holds the recovery time is within the objective.",
    because:
      "A recovery time objective is the longest that a system may be in recovery before its mission is harmed; a measurement is an interval, and only the whole of it meets or misses the limit.",
    source: "https://csrc.nist.gov/glossary/term/recovery_time_objective",
    judge: (evidence) => {
      const { low, high, censored } = evidence.recovery.recoveryTimeMs;
      const limitMs = evidence.plan.objectives.rtoMs;
      const objective = `the objective is ${formatMs(limitMs)}`;
      if (low === null) return inconclusive(`No recovery time was measured; ${objective}.`);
      const trust = judgeTime(evidence);
      if (trust.outcome !== "passed")
        return inconclusive(`The recovery time cannot be trusted; ${objective}.`, [trust.summary]);
      const atLeast = formatMs(low, "down");
      const took = high === null ? `more than ${atLeast}` : `between ${atLeast} and ${formatMs(high, "up")}`;
      const sentence = `The recovery took ${took}; ${objective}.`;
      if (low > limitMs) return failed(sentence);
      if (censored) return inconclusive(sentence, [], ["never-steady-again"]);
      return high === null || high > limitMs ? inconclusive(sentence) : passed(sentence);
    },
  },
};

function judgeTime(evidence: Evidence): Judged {
  const { injectedAtMs } = evidence.timeline;
  if (injectedAtMs === null) return inconclusive("No fault was injected, so no time was measured.");
  return (
    overloaded(evidence, injectedAtMs) ??
    loopStalls(evidence, injectedAtMs) ??
    probeGaps(evidence, injectedAtMs) ??
    answeredTooLate(evidence, injectedAtMs) ??
    prematureStart(evidence) ??
    awake(evidence, injectedAtMs)
  );
}

function overloaded(evidence: Evidence, injectedAtMs: number): Judged | null {
  const why = overload(evidence, measuredSpan(evidence, injectedAtMs));
  return why === null ? null : inconclusive(`The time is not the recovery's own: ${why}.`);
}

function loopStalls(evidence: Evidence, injectedAtMs: number): Judged | null {
  const { maxMs, uncoveredMs } = drillLag(evidence, injectedAtMs);
  if (maxMs === null) return inconclusive("The harness's event loop was not watched.");
  if (uncoveredMs > MAX_DRILL_LAG_MS) {
    return inconclusive(`The harness's event loop was not watched for ${formatMs(uncoveredMs)} of the recovery.`);
  }
  return maxMs <= MAX_DRILL_LAG_MS
    ? null
    : inconclusive(
        `The harness's event loop stood still for ${formatMs(maxMs)}, more than the ${formatMs(MAX_DRILL_LAG_MS)} by which it may delay the runbook.`,
      );
}

/** A gap in the probes could hide a relapse. */
function probeGaps(evidence: Evidence, injectedAtMs: number): Judged | null {
  const unwatched = unwatchedOf(evidence, injectedAtMs);
  if (unwatched === null || unwatched.longestMs <= MAX_PROBE_GAP_MS) return null;
  const where = unwatched.node === null ? "the whole cluster" : `writes through ${unwatched.node}`;
  return inconclusive(
    `Nobody looked at ${where} for ${formatMs(unwatched.longestMs)} beyond the probe period, between the last failure and the end of the hold: a relapse of that length would not have been seen.`,
  );
}

/** The alert is confirmed only if each member failed a probe that was sent before it. */
function unconfirmedAlert(
  { all, startingNodes }: Evidence,
  detectedAtMs: number,
  unavailableForMs: number,
): Judged | null {
  const fromMs = detectedAtMs - unavailableForMs;
  const refused = all("service-probe").filter(
    (probe) => probe.ok === false && probe.atMs > fromMs && probe.sentAtMs <= detectedAtMs,
  );
  const unknown = startingNodes.filter((node) => !refused.some((probe) => probe.node === node));
  return unknown.length === 0
    ? null
    : inconclusive(
        `Nobody knows whether the alert was true: no probe through ${unknown.join(", ")} proved anything while none was acknowledged.`,
      );
}

function prematureStart(evidence: Evidence): Judged | null {
  const { detectedAtMs, runbookStartedAtMs } = evidence.timeline;
  const { detection } = evidence.plan;
  if (detection.kind === "none") {
    return detectedAtMs === null
      ? null
      : inconclusive("An alert is on record of a drill in which nobody is alerted.", [detection.because]);
  }
  if (runbookStartedAtMs !== null && (detectedAtMs === null || detectedAtMs > runbookStartedAtMs)) {
    return inconclusive("The runbook was begun before the fault was detected: a time without its detection flatters.");
  }
  if (detectedAtMs === null) return null;
  if (detection.kind === "not-steady") return seenUnsteady(evidence, detectedAtMs);
  const { unavailableForMs } = detection;
  const servedMs = servedBeforeAlertMs(evidence, detectedAtMs);
  if (servedMs === null || servedMs >= unavailableForMs)
    return unconfirmedAlert(evidence, detectedAtMs, unavailableForMs);
  return inconclusive(
    `A service probe was acknowledged ${formatMs(servedMs)} before the alert, which says that none was for ${formatMs(unavailableForMs)}: a detection that comes too early flatters.`,
  );
}

/** Replays the alert rule, which must have fired by the recorded time. */
function seenUnsteady({ places, plan, recovery, timeline }: Evidence, detectedAtMs: number): Judged | null {
  const rule = alertRule(plan, places, { notBeforeMs: timeline.injectedAtMs ?? 0 });
  for (const entry of recovery.watched) {
    if (entry.kind === "detection") break;
    rule.observe(entry);
  }
  const firedAtMs = rule.firedAtMs();
  return firedAtMs !== null && firedAtMs <= detectedAtMs
    ? null
    : inconclusive(
        "The alert says that the cluster was not steady for a time, and the record does not show that: a detection that comes too early flatters.",
      );
}

function awake(evidence: Evidence, injectedAtMs: number): Judged {
  const { maxMs } = drillLag(evidence, injectedAtMs);
  const unwatched = unwatchedOf(evidence, injectedAtMs);
  const looked =
    unwatched === null
      ? ""
      : ` The probes looked away for at most ${formatMs(unwatched.longestMs)} beyond their period.`;
  return passed(`The harness's event loop stood still for at most ${formatMs(maxMs ?? 0)}.${looked}`);
}

function drillLag(evidence: Evidence, injectedAtMs: number): ReturnType<typeof loopLag> {
  return loopLag(evidence.all("loop-lag"), "drill", measuredSpan(evidence, injectedAtMs));
}

/** Without a recovery, the span ends at the lower bound. */
function measuredSpan({ recovery }: Evidence, injectedAtMs: number): Span {
  const { high, low } = recovery.recoveryTimeMs;
  return { fromMs: injectedAtMs, untilMs: injectedAtMs + (high ?? low ?? 0) };
}

function unwatchedOf(evidence: Evidence, injectedAtMs: number): ReturnType<typeof longestUnwatched> | null {
  const { all, nodes, plan, recovery } = evidence;
  const { low, high } = recovery.recoveryTimeMs;
  if (low === null || high === null) return null;
  const untilMs = injectedAtMs + high + plan.holdForMs;
  return longestUnwatched([...all("service-probe"), ...all("cluster-probe")], plan, {
    nodes,
    fromMs: injectedAtMs + low,
    untilMs,
  });
}

/** Needs no tolerance: the drill waits by the same timestamps that it records. */
function servedBeforeAlertMs({ all }: Evidence, detectedAtMs: number): number | null {
  const servedAtMs = all("service-probe").reduce(
    (last, probe) => (probe.ok === true && probe.atMs <= detectedAtMs ? Math.max(last, probe.atMs) : last),
    -Infinity,
  );
  return servedAtMs === -Infinity ? null : detectedAtMs - servedAtMs;
}

/**
 * A probe that succeeds after its timeout was retried (law 5) or missed its deadline. The tolerance is one period plus
 * twice the event-loop lag, which delays both the timer and the reply.
 */
function answeredTooLate(evidence: Evidence, injectedAtMs: number): Judged | null {
  const { all, plan } = evidence;
  const { periodMs, timeoutMs } = plan.serviceProbe;
  const { fromMs, untilMs } = measuredSpan(evidence, injectedAtMs);
  const lags = all("loop-lag");
  const late = all("service-probe").find(({ atMs, ok, sentAtMs }) => {
    const dueAtMs = sentAtMs + timeoutMs;
    if (ok !== true || sentAtMs > untilMs || atMs < fromMs || atMs <= dueAtMs + periodMs) return false;
    const { maxMs } = loopLag(lags, "probes", { fromMs: dueAtMs, untilMs: atMs });
    return atMs > dueAtMs + periodMs + 2 * (maxMs ?? 0);
  });
  return late === undefined
    ? null
    : inconclusive(
        `Through ${late.node}, a probe that is given ${formatMs(timeoutMs)} was acknowledged after ${formatMs(late.atMs - late.sentAtMs)}: it was tried again, or its time-out is not kept.`,
      );
}
