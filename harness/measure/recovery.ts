/** Measures the recovery: its timeline, its duration, and where the time went. */
import { z } from "zod";
import { memoize } from "../core/index.ts";
import {
  entriesOf,
  wasServed,
  type EntryOf,
  type Infer,
  type JudgementPlan,
  type Ledger,
  type LedgerEntry,
  type Phase,
  type StepEntry,
} from "../ledger/index.ts";
import { nodeInfosOf, startingNodes, type NodeInfo } from "./cluster.ts";
import { steadyTracker, type SteadyStatus, type ProblemsAtEnd } from "./steady.ts";

const ms = z.number();

export const TIMELINE = z.strictObject({
  injectedAtMs: ms.nullable(),
  /** For a gradual fault: its first failure, or else its end. Recovery time then counts from here. */
  tookEffectAtMs: ms.exactOptional(),
  /** The send time of the first request that failed after the fault. */
  firstFailureAtMs: ms.nullable(),
  detectedAtMs: ms.nullable(),
  /** When a temporary fault ended. Null for a permanent fault. */
  faultEndedAtMs: ms.nullable(),
  runbookStartedAtMs: ms.nullable(),
  runbookEndedAtMs: ms.nullable(),
  /** When the first write after the outage was acknowledged. */
  firstServiceAtMs: ms.nullable(),
  /** When the cluster became healthy and stayed so. This time gives the recovery time's upper bound. */
  steadyAgainSinceMs: ms.nullable(),
  /** On kubeadm: when a new pod served, or null if none did. The recovery lasts until then. */
  podServedAtMs: ms.nullable().exactOptional(),
});
export type Timeline = Infer<typeof TIMELINE>;

export const RECOVERY_PART = z.strictObject({
  part: z.enum(["visible-after", "detection", "reaction", "runbook", "until-fault-ends", "settling", "new-pod"]),
  durationMs: ms,
  /** A per-step breakdown, for the runbook phase only. A null id is time between steps. */
  steps: z.array(z.strictObject({ id: z.string().nullable(), line: z.int().positive().nullable(), durationMs: ms })),
});
export type RecoveryPart = Infer<typeof RECOVERY_PART>;

export const RECOVERY_TIME = z.strictObject({
  /** The lower bound of the recovery time. Null if no fault was injected. */
  low: ms.nullable(),
  /** The upper bound of the recovery time. Null if the cluster did not recover. */
  high: ms.nullable(),
  /** True if the cluster did not recover, so that only `low` is known. */
  censored: z.boolean(),
});
/** The recovery time, counted from the fault, as an interval: from last seen down to first seen up. */
export type RecoveryTime = Infer<typeof RECOVERY_TIME>;

export interface Recovery {
  readonly timeline: Timeline;
  readonly recoveryTimeMs: RecoveryTime;
  /** The consecutive parts of the recovery time, which add up to `recoveryTimeMs.high`. Empty without a recovery. */
  readonly parts: readonly RecoveryPart[];
  readonly laterOutages: number;
  /** The cluster's status when the wait for recovery ended. Null if no fault was injected. */
  readonly status: SteadyStatus | null;
  readonly endProblems: ProblemsAtEnd | null;
  /** The ledger entries from the fault until the end of the wait for recovery. */
  readonly entriesDuringWait: readonly LedgerEntry[];
  /** False if the run was cut short while waiting for the recovery. */
  readonly waitCompleted: boolean;
  readonly waitDurationMs: number | null;
}

export function measureRecovery(ledger: Ledger): Recovery {
  const { entries } = ledger;
  const injectionStartIndex = entries.findIndex(isInjectionStart);
  const injection = entries[injectionStartIndex];
  const injectedAtMs = injection?.atMs ?? null;
  const endIndex = entries.findIndex((entry, index) => index > injectionStartIndex && endsRecoveryWait(entry));
  const waitEntries =
    injection === undefined ? [] : entries.slice(injectionStartIndex + 1, endIndex < 0 ? undefined : endIndex);
  const nodeInfos = nodeInfosOf(ledger);
  const tracker = injection && steadyTracker(ledger.header.plan, nodeInfos, { notBeforeMs: injection.atMs });
  for (const entry of waitEntries) tracker?.observe(entry);
  const status = tracker?.status() ?? null;
  const endEntry = entries[endIndex];
  const waitEndedAtMs = (endEntry ?? entries.at(-1))?.atMs ?? 0;

  const runbook = entriesOf(ledger, "runbook").filter(({ part }) => part === "recovery");
  const runbookStartedAtMs = runbook.find(({ event }) => event === "started")?.atMs ?? null;
  const runbookEndedAtMs = runbook.find(({ event }) => event === "ended")?.atMs ?? null;
  // The cluster cannot count as recovered while the runbook is still running or the fault is still being lifted.
  const isRunbookIdle = runbookStartedAtMs === null || runbookEndedAtMs !== null;
  const isFaultBeingLifted = waitEntries.findLast((entry) => entry.kind === "fault")?.event === "lifting";
  const steadySince = status?.isSteadyLongEnough === true && isRunbookIdle && !isFaultBeingLifted ? status.since : null;
  const failedAtMs = injectedAtMs === null ? null : firstFailureAtMs(waitEntries, injectedAtMs, nodeInfos);
  const gradual = waitEntries.find((entry) => entry.kind === "fault" && entry.event === "injected" && entry.isGradual);
  const tookEffectAtMs = gradual && Math.min(gradual.atMs, failedAtMs ?? Infinity);
  const msSinceInjection = (atMs: number | undefined): number | null =>
    injectedAtMs === null || atMs === undefined
      ? null
      : toMicroseconds(Math.max(0, atMs - (tookEffectAtMs ?? injectedAtMs))) / 1000;

  const pod = newPodOf(waitEntries);
  const timeline: Timeline = {
    injectedAtMs,
    ...(tookEffectAtMs !== undefined && { tookEffectAtMs }),
    firstFailureAtMs: failedAtMs,
    detectedAtMs: waitEntries.find((entry) => entry.kind === "detection")?.atMs ?? null,
    faultEndedAtMs: waitEntries.findLast((entry) => entry.kind === "fault" && entry.event === "lifted")?.atMs ?? null,
    runbookStartedAtMs,
    runbookEndedAtMs,
    firstServiceAtMs: injectedAtMs === null ? null : firstServiceAtMs(ledger, waitEntries, injectedAtMs),
    steadyAgainSinceMs: steadySince?.highMs ?? null,
    ...(pod && { podServedAtMs: pod.highMs }),
  };
  const recoveredAtMs = recoveredAtMsOf(timeline);
  return {
    timeline,
    recoveryTimeMs: {
      // The lower bound is the send time of the last failed probe, when the cluster was certainly still down.
      low: msSinceInjection(status ? Math.max(status.earliestSteadyAtMs, pod?.lowMs ?? -Infinity) : undefined),
      high: msSinceInjection(recoveredAtMs ?? undefined),
      censored: status !== null && recoveredAtMs === null,
    },
    parts: recoveryParts(timeline, entriesOf(ledger, "step")),
    laterOutages: status?.laterOutages ?? 0,
    status,
    endProblems: tracker?.endProblems(waitEndedAtMs) ?? null,
    entriesDuringWait: waitEntries,
    waitDurationMs: injectedAtMs === null ? null : waitEndedAtMs - injectedAtMs,
    // If the teardown follows the wait directly, the drill was cut short.
    waitCompleted: injectionStartIndex >= 0 && endEntry?.kind === "phase" && endEntry.phase !== "teardown",
  };
}

/** When a new pod last did not serve, and when it first did. Undefined if that was not tried. */
function newPodOf(
  entries: readonly LedgerEntry[],
): { readonly lowMs: number; readonly highMs: number | null } | undefined {
  const tries = entries
    .filter((entry) => entry.kind === "kubernetes-check")
    .filter(({ check }) => check === "new-pods-run" || check === "services-routed");
  if (tries.length === 0) return undefined;
  const successes = tries.filter(({ holds }) => holds === true);
  return {
    lowMs: tries.findLast(({ holds }) => holds === false)?.sentAtMs ?? -Infinity,
    highMs: successes[1]?.atMs ?? null,
  };
}

function recoveredAtMsOf({ podServedAtMs = -Infinity, steadyAgainSinceMs }: Timeline): number | null {
  return steadyAgainSinceMs === null || podServedAtMs === null ? null : Math.max(steadyAgainSinceMs, podServedAtMs);
}

/** Whether this entry marks the start of the fault, from which the recovery time is measured. */
function isInjectionStart(entry: LedgerEntry): boolean {
  return entry.kind === "fault" && entry.event === "injecting";
}

export function endsRecoveryWait(entry: LedgerEntry): boolean {
  return entry.kind === "phase" && ["read-back", "rolling-restart", "teardown"].includes(entry.phase);
}

/** The send time of the first failed request after the fault. Ignores probes of spare nodes, which run no member. */
export function firstFailureAtMs(
  entries: readonly LedgerEntry[],
  injectedAtMs: number,
  nodeInfos: readonly NodeInfo[],
): number | null {
  const spareNodes = new Set(nodeInfos.flatMap(({ node, initialRole }) => (initialRole === "spare" ? [node] : [])));
  let earliestSentAtMs: number | null = null;
  for (const entry of entries) {
    const isFailure =
      (entry.kind === "operation" && !wasServed(entry)) ||
      (entry.kind === "service-probe" && entry.ok === false && !spareNodes.has(entry.node));
    if (!isFailure || entry.sentAtMs < injectedAtMs) continue;
    if (earliestSentAtMs === null || entry.sentAtMs < earliestSentAtMs) earliestSentAtMs = entry.sentAtMs;
  }
  return earliestSentAtMs;
}

/** Returns the time of the first successful write probe after an outage longer than the probe timeout. */
function firstServiceAtMs(ledger: Ledger, entries: readonly LedgerEntry[], injectedAtMs: number): number | null {
  if (!entriesOf(ledger, "service-probe").some(({ atMs, ok }) => ok === true && atMs <= injectedAtMs)) return null;
  const { timeoutMs } = ledger.header.plan.serviceProbe;
  let lastServedAtMs = injectedAtMs;
  for (const entry of entries) {
    if (entry.kind !== "service-probe" || entry.ok !== true) continue;
    if (entry.atMs - lastServedAtMs > timeoutMs && entry.sentAtMs > lastServedAtMs) return entry.atMs;
    lastServedAtMs = Math.max(lastServedAtMs, entry.atMs);
  }
  return null;
}

/** Converts to whole microseconds, so that durations add up without rounding errors. */
function toMicroseconds(durationMs: number): number {
  return Math.round(durationMs * 1000);
}

/** Splits the recovery time into consecutive parts. If a part has no recorded end, its time goes to the next part. */
export function recoveryParts(timeline: Timeline, steps: readonly StepEntry[] = []): readonly RecoveryPart[] {
  const { steadyAgainSinceMs } = timeline;
  const injectedAtMs = timeline.tookEffectAtMs ?? timeline.injectedAtMs;
  const recoveredAtMs = recoveredAtMsOf(timeline);
  if (injectedAtMs === null || recoveredAtMs === null) return [];
  const totalUs = toMicroseconds(Math.max(0, recoveredAtMs - injectedAtMs));
  const sinceInjectionUs = (atMs: number): number => Math.min(toMicroseconds(atMs - injectedAtMs), totalUs);
  const executedSteps = steps
    .filter(({ part, startMs }) => part === "recovery" && startMs !== null)
    .toSorted((a, b) => (a.startMs ?? 0) - (b.startMs ?? 0));
  const stepDurationsBetween = (fromUs: number, untilUs: number): RecoveryPart["steps"] => {
    let [cursorUs, betweenStepsUs] = [fromUs, untilUs - fromUs];
    const stepTimes = executedSteps.map(({ atMs, endMs, id, line, startMs }) => {
      const beginUs = Math.max(sinceInjectionUs(startMs ?? atMs), cursorUs);
      cursorUs = Math.max(beginUs, Math.min(sinceInjectionUs(endMs ?? atMs), untilUs));
      betweenStepsUs -= cursorUs - beginUs;
      return { id, line, durationMs: (cursorUs - beginUs) / 1000 };
    });
    return stepTimes.length === 0 ? [] : [...stepTimes, { id: null, line: null, durationMs: betweenStepsUs / 1000 }];
  };
  const partEndTimes: readonly (readonly [RecoveryPart["part"], number | null])[] = [
    ["visible-after", timeline.firstFailureAtMs],
    ["detection", timeline.detectedAtMs],
    ["reaction", timeline.runbookStartedAtMs],
    ["runbook", timeline.runbookEndedAtMs],
    ["until-fault-ends", timeline.runbookStartedAtMs === null ? timeline.faultEndedAtMs : null],
    ["settling", steadyAgainSinceMs],
    ["new-pod", timeline.podServedAtMs ?? null],
  ];
  const parts: RecoveryPart[] = [];
  let fromUs = 0;
  for (const [part, endMs] of partEndTimes) {
    if (endMs === null) continue;
    const untilUs = Math.max(sinceInjectionUs(endMs), fromUs);
    const durationMs = (untilUs - fromUs) / 1000;
    parts.push({ part, durationMs, steps: part === "runbook" ? stepDurationsBetween(fromUs, untilUs) : [] });
    fromUs = untilUs;
  }
  return parts;
}

export interface SteadyWindow {
  readonly status: SteadyStatus;
  /** Whether the cluster stayed steady for the required period at least once. */
  readonly wasSteady: boolean;
  readonly endProblems: ProblemsAtEnd;
}

/** Replays the probes from before the fault, and returns the steady state that they show for the initial members. */
export const replayPreFaultProbes = memoize((ledger: Ledger) =>
  steadyWindowUntil(ledger, ledger.entries.findIndex(isInjectionStart), 0, startingNodes(nodeInfosOf(ledger)).length),
);

/** Evaluates the cluster's health after the fault, for the runs that omit the runbook and expect it to stay down. */
export function healthWithoutRunbook(ledger: Ledger): SteadyWindow | null {
  const index = ledger.entries.findIndex(isInjectionStart);
  const injection = ledger.entries[index];
  if (injection === undefined) return null;
  const endIndex = ledger.entries.findIndex((entry, position) => position > index && endsRecoveryWait(entry));
  return steadyWindowUntil(ledger, endIndex, injection.atMs);
}

/** The ledger entry that says whether the cluster became healthy again after the rolling restart. */
export function restartEndEntry(ledger: Ledger): EntryOf<"restart"> | undefined {
  return entriesOf(ledger, "restart").findLast(({ event }) => event === "steady-again" || event === "not-steady");
}

/** Evaluates whether the cluster was healthy after the rolling restart. Null if the restart did not finish. */
export const healthAfterRestart = memoize((ledger: Ledger) => {
  const lastRestart = entriesOf(ledger, "restart").findLast(({ event }) => event === "restarted");
  const end = restartEndEntry(ledger);
  return lastRestart && end ? steadyWindowUntil(ledger, ledger.entries.lastIndexOf(end), lastRestart.atMs) : null;
});

/** Evaluates the cluster's health from the ledger entries before `endIndex`, or from all if it is -1. */
function steadyWindowUntil(ledger: Ledger, endIndex: number, notBeforeMs: number, voters?: number): SteadyWindow {
  const { plan } = ledger.header;
  const entries = endIndex < 0 ? ledger.entries : ledger.entries.slice(0, endIndex);
  const endMs = (ledger.entries[endIndex] ?? entries.at(-1))?.atMs ?? notBeforeMs;
  const steadyState = { voters: voters ?? plan.steadyState.voters };
  const tracker = steadyTracker({ ...plan, steadyState }, nodeInfosOf(ledger), { notBeforeMs });
  let wasSteady = false;
  for (const entry of entries) {
    tracker.observe(entry);
    // Only a cluster probe (a poll of all members' statuses) can confirm steady state, so check only after one.
    if (!wasSteady && entry.kind === "cluster-probe") wasSteady = tracker.status().isSteadyLongEnough;
  }
  const status = tracker.status();
  return { status, wasSteady: wasSteady || status.isSteadyLongEnough, endProblems: tracker.endProblems(endMs) };
}

export const TIME_SPENT_SCHEMA = z.strictObject({
  runbook: ms,
  /** Time spent waiting for the cluster: elections, starts, catching up and graceful stops. */
  cluster: ms,
  /** Time spent in planned waits, such as the warm-up, the alert delay and the fault's duration. */
  waits: ms,
  /** Time spent in the harness: provisioning, injecting the fault, reading back keys and teardown. */
  harness: ms,
});
/** A breakdown of the run's duration, in milliseconds. Only the report uses it. */
export type TimeSpent = Infer<typeof TIME_SPENT_SCHEMA>;

const PHASES_WAITING_FOR_CLUSTER: ReadonlySet<Phase> = new Set([
  "steady-state",
  "detection",
  "convergence",
  "watches",
  "rolling-restart",
  "rejoin",
  "upgrade",
]);

/** Breaks down the run's duration. The short settling waits before the fault and between restarts count as `cluster`. */
export function timeSpent(
  entries: readonly LedgerEntry[],
  plan: Pick<JudgementPlan, "checks" | "holdForMs" | "detection">,
  { faultEndedAtMs, steadyAgainSinceMs }: Pick<Timeline, "faultEndedAtMs" | "steadyAgainSinceMs">,
): TimeSpent {
  const totalUs = toMicroseconds(entries.reduce((latestMs, { atMs }) => Math.max(latestMs, atMs), 0));
  const phases = entries.filter((entry) => entry.kind === "phase");
  const steps = entries.filter((entry) => entry.kind === "step");
  const preparationEnd = entries.find(
    (entry) => entry.kind === "runbook" && entry.part === "preparation" && entry.event === "ended",
  );
  const isSteadyAfterRestart = entries.some((entry) => entry.kind === "restart" && entry.event === "steady-again");
  const spentUs = { runbook: 0, cluster: 0, waits: 0 };
  for (const [index, { phase, atMs: fromMs }] of phases.entries()) {
    const untilMs = phases[index + 1]?.atMs ?? totalUs / 1000;
    const plannedWaitMs: Partial<Record<Phase, number>> = {
      workload: Infinity,
      // In the preparation phase, only the warm-up after the last step is a planned wait.
      preparation: untilMs - (preparationEnd?.atMs ?? untilMs),
      detection: plan.detection.kind === "none" ? 0 : plan.detection.unavailableForMs,
      // The cluster must stay healthy for `holdForMs`. That can begin during the runbook, so count only the rest.
      convergence:
        Math.max(0, (faultEndedAtMs ?? fromMs) - fromMs) +
        Math.min(plan.holdForMs, untilMs - (steadyAgainSinceMs ?? untilMs)),
      watches: plan.checks.find((check) => check.id === "watches-complete")?.deliverWithinMs ?? 0,
      "rolling-restart": isSteadyAfterRestart ? plan.holdForMs : 0,
    };
    let stepsUs = 0;
    for (const { atMs, endMs, startMs } of steps)
      if (startMs !== null && startMs >= fromMs && startMs < untilMs)
        stepsUs += toMicroseconds(Math.min(endMs ?? atMs, untilMs)) - toMicroseconds(startMs);
    const phaseUs = toMicroseconds(untilMs) - toMicroseconds(fromMs);
    const waitsUs = Math.min(phaseUs, toMicroseconds(plannedWaitMs[phase] ?? 0));
    const runbookUs = Math.min(phaseUs - waitsUs, stepsUs);
    spentUs.waits += waitsUs;
    spentUs.runbook += runbookUs;
    if (PHASES_WAITING_FOR_CLUSTER.has(phase)) spentUs.cluster += phaseUs - waitsUs - runbookUs;
  }
  const { runbook, cluster, waits } = spentUs;
  const harness = totalUs - runbook - cluster - waits;
  return { runbook: runbook / 1000, cluster: cluster / 1000, waits: waits / 1000, harness: harness / 1000 };
}
