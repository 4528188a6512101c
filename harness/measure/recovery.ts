import {
  wasServed,
  type FaultEntry,
  type GridPlan,
  type JudgementPlan,
  type Ledger,
  type LedgerEntry,
  type Phase,
  type PhaseEntry,
  type StepEntry,
} from "../ledger/index.ts";
import { nodePlaces, startingNodes, type NodePlace } from "./cluster.ts";
import { steadyTracker, type SteadyPlan, type SteadyStatus, type SteadyTracker, type WrongAtEnd } from "./steady.ts";

export interface Timeline {
  readonly injectedAtMs: number | null;
  /** Send time of the first operation or probe sent after the injection that was not acknowledged. */
  readonly firstFailureAtMs: number | null;
  readonly detectedAtMs: number | null;
  /** Null unless the fault healed by itself. */
  readonly faultEndedAtMs: number | null;
  readonly runbookStartedAtMs: number | null;
  readonly runbookEndedAtMs: number | null;
  /** Answer time of the first write that was acknowledged again. */
  readonly firstServiceAtMs: number | null;
  /** The start of the hold: the high end of recovery. */
  readonly steadyAgainSinceMs: number | null;
}

export interface RecoveryPart {
  readonly part: "visible-after" | "detection" | "reaction" | "runbook" | "until-fault-ends" | "settling";
  readonly durationMs: number;
  /** Only for the runbook's part; they add up to it. */
  readonly steps: readonly StepPart[];
}

/** A null id stands for the time outside the steps. */
export interface StepPart {
  readonly id: string | null;
  readonly line: number | null;
  readonly durationMs: number;
}

/** An interval that holds the recovery time: [last seen down, first seen up], from injection. */
export interface RecoveryTime {
  /** Null when nothing was injected. */
  readonly low: number | null;
  /** Null if the cluster did not converge. */
  readonly high: number | null;
  /** The cluster did not converge, so only `low` is known. */
  readonly censored: boolean;
}

export interface Recovery {
  readonly timeline: Timeline;
  readonly recoveryTimeMs: RecoveryTime;
  /** The parts of the recovery time in order; their sum is `recoveryTimeMs.high`. Empty when there is no recovery. */
  readonly parts: readonly RecoveryPart[];
  readonly relapses: number;
  /** At the end of the wait; null if nothing was injected. */
  readonly status: SteadyStatus | null;
  readonly wrongAtEnd: WrongAtEnd | null;
  /** Entries between the injection and the read-back. */
  readonly watched: readonly LedgerEntry[];
  /** False if the ledger ends during the wait. */
  readonly waitEnded: boolean;
  readonly watchedForMs: number | null;
}

export function nodeNames(entries: readonly LedgerEntry[]): readonly string[] {
  return [...new Set(entries.filter((entry) => entry.kind === "node").map((entry) => entry.node))];
}

export function measureRecovery(ledger: Ledger): Recovery {
  const { entries } = ledger;
  const injectedIndex = entries.findIndex(isInjecting);
  const injection = entries[injectedIndex];
  const injectedAtMs = injection?.atMs ?? null;
  const endIndex = entries.findIndex((entry, index) => index > injectedIndex && endsTheWait(entry));
  const watched = injection === undefined ? [] : entries.slice(injectedIndex + 1, endIndex < 0 ? undefined : endIndex);
  const tracker = injectedAtMs === null ? null : observed(ledger, watched, injectedAtMs);
  const status = tracker?.status() ?? null;
  const waitEndedAtMs = (entries[endIndex] ?? entries.at(-1))?.atMs ?? 0;

  const runbook = (event: "started" | "ended"): number | null =>
    entries.find((entry) => entry.kind === "runbook" && entry.part === "recovery" && entry.event === event)?.atMs ??
    null;
  const runbookStartedAtMs = runbook("started");
  const runbookEndedAtMs = runbook("ended");
  // Convergence cannot begin while the runbook may still act.
  const runbookIsOver = runbookStartedAtMs === null || runbookEndedAtMs !== null;
  const since = status?.holdComplete === true && runbookIsOver && !isBeingLifted(watched) ? status.since : null;

  const timeline: Timeline = {
    injectedAtMs,
    firstFailureAtMs: injectedAtMs === null ? null : firstFailureAtMs(watched, injectedAtMs, nodePlaces(entries)),
    detectedAtMs: watched.find((entry) => entry.kind === "detection")?.atMs ?? null,
    faultEndedAtMs: watched.findLast((entry) => entry.kind === "fault" && entry.event === "lifted")?.atMs ?? null,
    runbookStartedAtMs,
    runbookEndedAtMs,
    firstServiceAtMs:
      injectedAtMs === null ? null : firstServiceAtMs(entries, watched, injectedAtMs, ledger.header.plan.serviceProbe),
    steadyAgainSinceMs: since?.highMs ?? null,
  };
  return {
    timeline,
    recoveryTimeMs: recoveryTime(injectedAtMs, since, status),
    parts: recoveryParts(timeline, entries),
    relapses: status?.relapses ?? 0,
    status,
    wrongAtEnd: tracker?.wrongAtEnd(waitEndedAtMs) ?? null,
    watched,
    watchedForMs: injectedAtMs === null ? null : waitEndedAtMs - injectedAtMs,
    waitEnded: injectedIndex >= 0 && endIndex >= 0 && !isTeardown(entries[endIndex]),
  };
}

/** Recovery time is measured from this entry. */
function isInjecting(entry: LedgerEntry): entry is FaultEntry {
  return entry.kind === "fault" && entry.event === "injecting";
}

/** The fault is still healing and may act again. */
function isBeingLifted(watched: readonly LedgerEntry[]): boolean {
  return watched.findLast((entry): entry is FaultEntry => entry.kind === "fault")?.event === "lifting";
}

/** A teardown before the read-back means that the drill was cut short. */
function isTeardown(entry: LedgerEntry | undefined): boolean {
  return entry?.kind === "phase" && entry.phase === "teardown";
}

export function endsTheWait(entry: LedgerEntry): boolean {
  return entry.kind === "phase" && ["read-back", "rolling-restart", "teardown"].includes(entry.phase);
}

function observed(ledger: Ledger, watched: readonly LedgerEntry[], injectedAtMs: number): SteadyTracker {
  const tracker = steadyTracker(ledger.header.plan, nodePlaces(ledger.entries), { notBeforeMs: injectedAtMs });
  for (const entry of watched) tracker.observe(entry);
  return tracker;
}

function recoveryTime(
  injectedAtMs: number | null,
  since: { readonly lowMs: number; readonly highMs: number } | null,
  status: SteadyStatus | null,
): RecoveryTime {
  if (injectedAtMs === null || status === null) return { low: null, high: null, censored: false };
  const sinceInjection = (ms: number): number => microseconds(ms - injectedAtMs) / 1000;
  if (since !== null) return { low: sinceInjection(since.lowMs), high: sinceInjection(since.highMs), censored: false };
  // Claim only what was observed: the send time of the last failed probe.
  return { low: sinceInjection(status.notSteadyBeforeMs), high: null, censored: true };
}

/** Ignores spares, which have no member. */
export function firstFailureAtMs(
  watched: readonly LedgerEntry[],
  injectedAtMs: number,
  places: readonly NodePlace[],
): number | null {
  const spares = new Set(places.flatMap(({ node, startsAs }) => (startsAs === "spare" ? [node] : [])));
  let firstMs: number | null = null;
  for (const entry of watched) {
    const failed =
      (entry.kind === "operation" && !wasServed(entry)) ||
      (entry.kind === "service-probe" && entry.ok === false && !spares.has(entry.node));
    if (!failed || entry.sentAtMs < injectedAtMs) continue;
    if (firstMs === null || entry.sentAtMs < firstMs) firstMs = entry.sentAtMs;
  }
  return firstMs;
}

/** The first successful probe after an outage longer than the probe timeout. */
export function firstServiceAtMs(
  entries: readonly LedgerEntry[],
  watched: readonly LedgerEntry[],
  injectedAtMs: number,
  grid: GridPlan,
): number | null {
  let servedAtMs = injectedAtMs;
  if (!entries.some((entry) => entry.kind === "service-probe" && entry.ok === true && entry.atMs <= injectedAtMs))
    return null;
  for (const entry of watched) {
    if (entry.kind !== "service-probe" || entry.ok !== true) continue;
    if (entry.atMs - servedAtMs > grid.timeoutMs && entry.sentAtMs > servedAtMs) return entry.atMs;
    servedAtMs = Math.max(servedAtMs, entry.atMs);
  }
  return null;
}

/** Integers, so that the parts add up exactly. */
function microseconds(ms: number): number {
  return Math.round(ms * 1000);
}

/** Marks are clamped, so that no part is negative and the parts add up. A missing mark's time goes to the next part. */
export function recoveryParts(timeline: Timeline, entries: readonly LedgerEntry[] = []): readonly RecoveryPart[] {
  const { injectedAtMs, steadyAgainSinceMs } = timeline;
  if (injectedAtMs === null || steadyAgainSinceMs === null) return [];
  const wholeUs = microseconds(steadyAgainSinceMs - injectedAtMs);
  const sinceInjectionUs = (ms: number): number => Math.min(microseconds(ms - injectedAtMs), wholeUs);
  const ends: readonly (readonly [RecoveryPart["part"], number | null])[] = [
    ["visible-after", timeline.firstFailureAtMs],
    ["detection", timeline.detectedAtMs],
    ["reaction", timeline.runbookStartedAtMs],
    ["runbook", timeline.runbookEndedAtMs],
    ["until-fault-ends", timeline.runbookStartedAtMs === null ? timeline.faultEndedAtMs : null],
    ["settling", steadyAgainSinceMs],
  ];
  const parts: RecoveryPart[] = [];
  let fromUs = 0;
  for (const [part, endMs] of ends) {
    if (endMs === null) continue;
    const untilUs = Math.max(sinceInjectionUs(endMs), fromUs);
    const steps = part === "runbook" ? stepParts(entries, { fromUs, untilUs, sinceInjectionUs }) : [];
    parts.push({ part, durationMs: (untilUs - fromUs) / 1000, steps });
    fromUs = untilUs;
  }
  return parts;
}

function stepParts(
  entries: readonly LedgerEntry[],
  span: {
    readonly fromUs: number;
    readonly untilUs: number;
    readonly sinceInjectionUs: (ms: number) => number;
  },
): readonly StepPart[] {
  // Preparation steps are not part of the recovery.
  const ran = entries.filter(
    (entry): entry is StepEntry => entry.kind === "step" && entry.part === "recovery" && entry.startMs !== null,
  );
  let coveredUs = span.fromUs;
  let restUs = span.untilUs - span.fromUs;
  const steps = ran
    .toSorted((a, b) => (a.startMs ?? 0) - (b.startMs ?? 0))
    .map(({ atMs, endMs, id, line, startMs }): StepPart => {
      const beginUs = Math.max(span.sinceInjectionUs(startMs ?? atMs), coveredUs);
      const endUs = Math.max(beginUs, Math.min(span.sinceInjectionUs(endMs ?? atMs), span.untilUs));
      const tookUs = Math.max(0, Math.min(endUs, span.untilUs) - Math.min(beginUs, span.untilUs));
      coveredUs = Math.max(coveredUs, endUs);
      restUs -= tookUs;
      return { id, line, durationMs: tookUs / 1000 };
    });
  return steps.length === 0 ? [] : [...steps, { id: null, line: null, durationMs: restUs / 1000 }];
}

export interface SteadyWindow {
  readonly status: SteadyStatus;
  /** A full hold was completed at some point. */
  readonly heldOnce: boolean;
  readonly wrongAtEnd: WrongAtEnd;
}

export function steadyBeforeFault(ledger: Ledger): SteadyWindow {
  const index = ledger.entries.findIndex(isInjecting);
  const endIndex = index < 0 ? ledger.entries.length : index;
  // The runbook may promise other members than the starting ones.
  const voters = startingNodes(nodePlaces(ledger.entries)).length;
  return fold(ledger, endIndex, 0, {
    ...ledger.header.plan,
    steadyState: { ...ledger.header.plan.steadyState, voters },
  });
}

/** For controls in which the cluster must stay down. */
export function steadyWhileWaiting(ledger: Ledger): SteadyWindow | null {
  const index = ledger.entries.findIndex(isInjecting);
  const injection = ledger.entries[index];
  if (injection === undefined) return null;
  const end = ledger.entries.findIndex((entry, at) => at > index && endsTheWait(entry));
  return fold(ledger, end < 0 ? ledger.entries.length : end, injection.atMs);
}

const afterRestart = new WeakMap<Ledger, SteadyWindow | null>();

/** Cached, because many checks use it. Null if the rolling restart has no result. */
export function steadyAfterRestart(ledger: Ledger): SteadyWindow | null {
  const known = afterRestart.get(ledger);
  if (known !== undefined) return known;
  const lastRestart = ledger.entries.findLast((entry) => entry.kind === "restart" && entry.event === "restarted");
  const end = ledger.entries.findLastIndex(
    (entry) => entry.kind === "restart" && (entry.event === "steady-again" || entry.event === "not-steady"),
  );
  const window = lastRestart === undefined || end < 0 ? null : fold(ledger, end, lastRestart.atMs);
  afterRestart.set(ledger, window);
  return window;
}

function fold(
  ledger: Ledger,
  endIndex: number,
  notBeforeMs: number,
  plan: SteadyPlan = ledger.header.plan,
): SteadyWindow {
  const entries = ledger.entries.slice(0, endIndex);
  const endMs = (ledger.entries[endIndex] ?? entries.at(-1))?.atMs ?? notBeforeMs;
  const tracker = steadyTracker(plan, nodePlaces(ledger.entries), { notBeforeMs });
  let heldOnce = false;
  for (const entry of entries) {
    tracker.observe(entry);
    // Evaluated only on cluster probes, so a hold that breaks before the next one does not count.
    if (!heldOnce && entry.kind === "cluster-probe") heldOnce = tracker.status().holdComplete;
  }
  return {
    status: tracker.status(),
    heldOnce: heldOnce || tracker.status().holdComplete,
    wrongAtEnd: tracker.wrongAtEnd(endMs),
  };
}

// Breaks down a run's duration for the report. It does not affect the verdict.

/** Milliseconds that add up to the run's duration. */
export interface TimeSpent {
  readonly runbook: number;
  /** Elections, starts, catching up and graceful stops. */
  readonly cluster: number;
  /** Planned waits: warm-up, alert delay, fault duration, holds and watch delivery. */
  readonly waits: number;
  /** Provisioning, injection, read-backs and teardown. */
  readonly harness: number;
}

const WAITS_FOR_THE_CLUSTER: ReadonlySet<Phase> = new Set([
  "steady-state",
  "detection",
  "convergence",
  "watches",
  "rolling-restart",
  "old-data",
  "upgrade",
]);

/** The half-second holds before the fault and between restarts count as cluster time. */
export function timeSpent(
  recorded: readonly LedgerEntry[],
  plan: Pick<JudgementPlan, "checks" | "holdForMs" | "detection">,
  { faultEndedAtMs, steadyAgainSinceMs }: Pick<Timeline, "faultEndedAtMs" | "steadyAgainSinceMs">,
): TimeSpent {
  const wholeUs = microseconds(recorded.reduce((latest, { atMs }) => Math.max(latest, atMs), 0));
  // Filtered once, because every phase scans the entries.
  const entries = recorded.filter(({ kind }) => kind !== "operation");
  const spentUs = { runbook: 0, cluster: 0, waits: 0 };
  for (const { phase, fromMs, untilMs } of spans(entries, wholeUs / 1000)) {
    const lengthUs = microseconds(untilMs) - microseconds(fromMs);
    const waitsUs = Math.min(
      lengthUs,
      microseconds(waitsMs(phase, { entries, plan, faultEndedAtMs, steadyAgainSinceMs, fromMs, untilMs })),
    );
    const runbookUs = Math.min(lengthUs - waitsUs, runbookTimeUs(entries, fromMs, untilMs));
    spentUs.waits += waitsUs;
    spentUs.runbook += runbookUs;
    if (WAITS_FOR_THE_CLUSTER.has(phase)) spentUs.cluster += lengthUs - waitsUs - runbookUs;
  }
  const { runbook, cluster, waits } = spentUs;
  return {
    runbook: runbook / 1000,
    cluster: cluster / 1000,
    waits: waits / 1000,
    harness: (wholeUs - runbook - cluster - waits) / 1000,
  };
}

interface Span {
  readonly phase: Phase;
  readonly fromMs: number;
  readonly untilMs: number;
}

function spans(entries: readonly LedgerEntry[], endMs: number): readonly Span[] {
  const phases = entries.filter((entry): entry is PhaseEntry => entry.kind === "phase");
  return phases.map(({ atMs, phase }, index) => ({ phase, fromMs: atMs, untilMs: phases[index + 1]?.atMs ?? endMs }));
}

function waitsMs(
  phase: Phase,
  run: {
    readonly entries: readonly LedgerEntry[];
    readonly plan: Pick<JudgementPlan, "checks" | "holdForMs" | "detection">;
    readonly faultEndedAtMs: number | null;
    readonly steadyAgainSinceMs: number | null;
    readonly fromMs: number;
    readonly untilMs: number;
  },
): number {
  switch (phase) {
    case "workload":
      return Infinity;
    case "preparation":
      // The warm-up begins when the last step of the preparation is over.
      return run.untilMs - preparedAtMs(run.entries, run.untilMs);
    case "detection":
      return run.plan.detection.kind === "none" ? 0 : run.plan.detection.unavailableForMs;
    case "convergence":
      // The hold can begin during the runbook's last read-only step.
      return (
        Math.max(0, (run.faultEndedAtMs ?? run.fromMs) - run.fromMs) +
        (run.steadyAgainSinceMs === null ? 0 : Math.min(run.plan.holdForMs, run.untilMs - run.steadyAgainSinceMs))
      );
    case "watches":
      return run.plan.checks.find((check) => check.id === "watches-told")?.deliverWithinMs ?? 0;
    case "rolling-restart":
      return run.entries.some((entry) => entry.kind === "restart" && entry.event === "steady-again")
        ? run.plan.holdForMs
        : 0;
    default:
      return 0;
  }
}

function preparedAtMs(entries: readonly LedgerEntry[], elseMs: number): number {
  const ended = entries.find((one) => one.kind === "runbook" && one.part === "preparation" && one.event === "ended");
  return ended?.atMs ?? elseMs;
}

function runbookTimeUs(entries: readonly LedgerEntry[], fromMs: number, untilMs: number): number {
  let us = 0;
  for (const entry of entries) {
    if (entry.kind !== "step" || entry.startMs === null || entry.startMs < fromMs || entry.startMs >= untilMs) continue;
    us += microseconds(Math.min(entry.endMs ?? entry.atMs, untilMs)) - microseconds(entry.startMs);
  }
  return us;
}
