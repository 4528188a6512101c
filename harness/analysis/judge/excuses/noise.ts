/** Measures how a busy host and Drillbook itself have slowed a run down. */
import { formatMs, memoize } from "../../../core/index.ts";
import type { ProcessorWaitEntry, StepEntry } from "../../../ledger/index.ts";
import {
  compareHashes,
  longestProbeGapMs,
  loopLag,
  MAX_HOLD_GAP_MS,
  undisturbedUntilMs,
  warmUpStartOf,
  type Span,
} from "../../measure/index.ts";
import { spanOfStep, type Evidence } from "../evidence.ts";
import { hasRefusedStart } from "./refused-start.ts";
import { hasWrongMembers } from "./wrong-members.ts";

/**
 * The host counts as overloaded if members wait longer than this for a CPU, on average over any second. Measured on two
 * cores: up to 3 ms under harmless load, and 8 to 35 ms when most writes timed out.
 */
export const MAX_CPU_WAIT_MS = 5;

/** A longer lag of Drillbook's event loop is a stall. Measured in runs without noise: 10 to 120 ms. */
export const MAX_LAG_MS = 250;

/** A cluster that drops more probes than this before the fault may drop them afterwards, whatever the runbook does. */
const MIN_WARM_UP_SHARE = 0.95;

/** Code can wait outside its steps. So only this much of the time between two of them counts as Drillbook's. */
const MAX_DELAY_IN_CODE_MS = 1000;

/** An overload this long before the fault can still show at the injection. */
const BEFORE_FAULT_MS = 5000;

/** A sign that the host was too slow. */
export interface Noise {
  /** False if samples are missing, so that an overload cannot be ruled out. */
  readonly isMeasured: boolean;
  readonly text: string;
}

/** Returns undefined if the members are known to have got a CPU in time throughout this span. */
export function findOverload(
  { all }: Evidence,
  { fromMs, untilMs }: Span,
  limitMs: number = MAX_CPU_WAIT_MS,
): Noise | undefined {
  const samples = all("processor-wait").filter(({ atMs, sinceMs }) => atMs >= fromMs && sinceMs <= untilMs);
  if (samples.length === 0) return { isMeasured: false, text: "the members' CPU wait was not measured" };

  if (lacksSchedulerStatistics({ all })) {
    const problem = "Drillbook found no scheduler statistics for the members, so it cannot rule out an overloaded host";
    return { isMeasured: false, text: `${problem}. Run the drill on a host whose kernel has CONFIG_SCHEDSTATS` };
  }

  const worstWaitMs = Math.max(...samples.map(averageWaitMs));
  if (worstWaitMs <= limitMs) return undefined;

  const measurement = `in the worst second, the members' average wait for a CPU was ${formatMs(worstWaitMs, "up")}`;
  const remedy = "Run the drill with fewer parallel jobs, or on a bigger machine";
  return { isMeasured: true, text: `the host was overloaded (${measurement}; the limit is ${limitMs} ms). ${remedy}` };
}

/** Whether the CPU wait was sampled, but the kernel never reported any. */
export function lacksSchedulerStatistics({ all }: Pick<Evidence, "all">): boolean {
  const samples = all("processor-wait");
  return samples.length > 0 && samples.every(({ timeslices }) => timeslices === 0);
}

function averageWaitMs({ timeslices, waitedMs }: ProcessorWaitEntry): number {
  return waitedMs / Math.max(1, timeslices);
}

/**
 * A request waits for a CPU on every member, so a larger cluster times out at a shorter wait. Measured with eight
 * members on two cores: up to 1.5 ms when they served, and 2 to 5 ms when every write timed out.
 */
export function cpuWaitLimitMs({ startingNodes }: Evidence): number {
  return Math.min(MAX_CPU_WAIT_MS, Math.ceil((3 * MAX_CPU_WAIT_MS) / startingNodes.length));
}

/** Returns undefined if the cluster answered nearly all write probes of the warm-up. */
export function findPoorWarmUp(evidence: Evidence): Noise | undefined {
  const share = warmUpServedShare(evidence);
  if (share >= MIN_WARM_UP_SHARE) return undefined;

  const text = `even before the fault, the cluster answered only ${Math.floor(100 * share)} % of the probes`;
  return { isMeasured: true, text };
}

const warmUpServedShare = memoize(({ all, ledger, startingNodes }: Evidence): number => {
  const fromMs = warmUpStartOf(ledger) ?? Infinity;
  const untilMs = all("phase").find(({ phase }) => phase === "fault")?.atMs ?? -Infinity;

  const warmUpProbes = all("service-probe").filter(({ atMs, sentAtMs }) => sentAtMs >= fromMs && atMs <= untilMs);
  const probes = startingNodes.flatMap((member) => {
    const ownProbes = warmUpProbes.filter(({ node }) => node === member);
    // Ignore probes before the member's first success, because one that the backup steps stopped takes a while to
    // return.
    const backAtMs = ownProbes.find(({ ok }) => ok === true)?.sentAtMs ?? fromMs;
    return ownProbes.filter(({ sentAtMs }) => sentAtMs >= backAtMs);
  });

  return probes.length === 0 ? 1 : probes.filter(({ ok }) => ok !== false).length / probes.length;
});

/** Describes an overload or a stall that was measured in this span. */
export function describeNoise(evidence: Evidence, span: Span): string | undefined {
  const overload = findOverload(evidence, span);
  if (overload?.isMeasured) return overload.text;

  const lagMs = loopLag(evidence.all("loop-lag"), "drill", span).maxMs ?? 0;
  return lagMs > MAX_LAG_MS ? `Drillbook stalled for ${formatMs(lagMs)}` : undefined;
}

/** The span in which a slow host can explain that the cluster is down. Undefined if a member refused to start. */
export function excusableSpan(evidence: Evidence, span: Span): Span | undefined {
  return hasRefusedStart(evidence, span.untilMs) ? undefined : span;
}

/** Like `excusableSpan`, for a wait without a recovery. Undefined if it ended with wrong members or different data. */
export function excusableSpanOfWait(evidence: Evidence, span: Span): Span | undefined {
  const statuses = evidence.inRecovery("cluster-probe").at(-1)?.statuses ?? [];
  return hasWrongMembers(evidence) || compareHashes(statuses).differ ? undefined : excusableSpan(evidence, span);
}

/** The span in which slowness can explain that this step has failed, if it can at all. */
export function excusableSpanOfStep(evidence: Evidence, step: StepEntry): Span | undefined {
  // bash exits with 126 if a command is not executable, and with 127 if it is not found.
  const lacksCommand = step.exitCode === 126 || step.exitCode === 127;
  return lacksCommand ? undefined : excusableSpan(evidence, spanOfStep(step));
}

export function spanBeforeFault({ timeline }: Evidence): Span {
  const untilMs = undisturbedUntilMs(timeline) ?? 0;
  return { fromMs: untilMs - BEFORE_FAULT_MS, untilMs };
}

export function spanAfterFault({ recovery, timeline }: Evidence): Span {
  const fromMs = timeline.injectedAtMs ?? 0;
  return { fromMs, untilMs: fromMs + (recovery.waitDurationMs ?? 0) };
}

/** From the injection to the upper bound of the recovery or, without one, to when the cluster was last seen down. */
export function spanOfRecovery({ recovery, spec, timeline }: Evidence): Span {
  const { high, low } = recovery.recoveryTimeMs;
  const injectedAtMs = timeline.injectedAtMs ?? 0;
  const startMs = timeline.tookEffectAtMs ?? injectedAtMs;

  // Making a new cluster loads the host, and is no part of the recovery.
  return { fromMs: spec.replacesCluster ? startMs : injectedAtMs, untilMs: startMs + (high ?? low ?? 0) };
}

/** Says why the recovery may have been quicker on a quiet host. */
export function describeTimingNoise(evidence: Evidence): string | undefined {
  const { ledger, nodes, spec, recovery } = evidence;
  const { high, low } = recovery.recoveryTimeMs;
  if (high === null || low === null) return undefined;

  const span = spanOfRecovery(evidence);
  const betweenBounds = { nodes, fromMs: span.untilMs - (high - low), untilMs: span.untilMs };
  const longestMs = longestProbeGapMs(ledger.entries, spec, betweenBounds);
  const gapText = longestMs > MAX_HOLD_GAP_MS ? `the probes paused for ${formatMs(longestMs)}` : undefined;
  return describeNoise(evidence, span) ?? gapText ?? findOverload(evidence, span)?.text;
}

/**
 * How much of the recovery time's lower bound the host and Drillbook can explain. A sample with an overload or a stall
 * counts whole, about a second, because it does not say how much of that time was lost. Without statistics, all of it counts.
 */
export function possibleDelayMs(evidence: Evidence): number {
  const { all, recovery, timeline } = evidence;
  const lowMs = recovery.recoveryTimeMs.low ?? 0;
  if (lacksSchedulerStatistics(evidence)) return Math.ceil(lowMs);

  const limitMs = cpuWaitLimitMs(evidence);
  const overloads = all("processor-wait").filter((sample) => averageWaitMs(sample) > limitMs);
  const stalls = all("loop-lag").filter(({ loop, maxLagMs }) => loop === "drill" && maxLagMs > MAX_LAG_MS);
  const noisySpans = [...overloads, ...stalls].map(({ atMs, sinceMs }) => ({ fromMs: sinceMs, untilMs: atMs }));

  const fromMs = timeline.tookEffectAtMs ?? timeline.injectedAtMs ?? 0;
  const undelayed = subtract({ fromMs, untilMs: fromMs + lowMs }, [...noisySpans, ...spansBetweenSteps(evidence)]);
  const undelayedMs = undelayed.reduce((sum, span) => sum + span.untilMs - span.fromMs, 0);
  return Math.max(0, Math.round(lowMs - undelayedMs));
}

/** From the alert on, Drillbook binds the roles, opens shells and records what each step has changed. */
function spansBetweenSteps({ all, ledger, timeline }: Evidence): readonly Span[] {
  const { detectedAtMs, runbookEndedAtMs, runbookStartedAtMs } = timeline;
  if (runbookStartedAtMs === null || runbookEndedAtMs === null) return [];

  const steps = all("step").flatMap(({ atMs, endMs, startMs }) =>
    startMs === null ? [] : { fromMs: startMs, untilMs: endMs ?? atMs },
  );
  const maxDelayMs = ledger.header.runbook?.form === undefined ? Infinity : MAX_DELAY_IN_CODE_MS;
  const pauses = subtract({ fromMs: runbookStartedAtMs, untilMs: runbookEndedAtMs }, steps);

  return [
    { fromMs: detectedAtMs ?? runbookStartedAtMs, untilMs: runbookStartedAtMs },
    ...pauses.map(({ fromMs, untilMs }) => ({ fromMs, untilMs: Math.min(untilMs, fromMs + maxDelayMs) })),
  ];
}

/** The parts of `whole` that none of `spans` covers. */
function subtract(whole: Span, spans: readonly Span[]): readonly Span[] {
  const parts: Span[] = [];
  let { fromMs } = whole;

  for (const span of spans.toSorted((first, second) => first.fromMs - second.fromMs)) {
    parts.push({ fromMs, untilMs: Math.min(span.fromMs, whole.untilMs) });
    fromMs = Math.max(fromMs, span.untilMs);
  }
  parts.push({ fromMs, untilMs: whole.untilMs });

  return parts.filter((part) => part.fromMs < part.untilMs);
}
