/**
 * From a ledger to the marks of the run's clock and to the recovery time, an interval. Pure.
 * Not its business: whether that is good enough (integrity/).
 */
import {
  wasServed,
  type FaultEntry,
  type GridPlan,
  type Ledger,
  type LedgerEntry,
  type StepEntry,
} from "../ledger/index.ts";
import { nodePlaces, startingNodes, type NodePlace } from "./cluster.ts";
import { steadyTracker, type SteadyPlan, type SteadyStatus, type SteadyTracker, type WrongAtEnd } from "./steady.ts";

/** The marks of the run's clock. */
export interface Timeline {
  readonly injectedAtMs: number | null;
  /** Send time of the first operation or probe sent after the injection that was not acknowledged. */
  readonly firstFailureAtMs: number | null;
  readonly detectedAtMs: number | null;
  /** When a fault that ends by itself had ended; null of one that is for good, or did not end. */
  readonly faultEndedAtMs: number | null;
  readonly runbookStartedAtMs: number | null;
  readonly runbookEndedAtMs: number | null;
  /** Answer time of the first write that was acknowledged again. */
  readonly firstServiceAtMs: number | null;
  /** The start of the hold: the high end of recovery. */
  readonly steadyAgainSinceMs: number | null;
}

/** A part of the recovery time. */
export interface RecoveryPart {
  readonly part: "visible-after" | "detection" | "reaction" | "runbook" | "until-fault-ends" | "settling";
  readonly durationMs: number;
  /** What of the runbook's part each of its steps took, and the time between them, adding up to it; empty for other parts. */
  readonly steps: readonly StepPart[];
}

/** What one step took of the runbook's part, or (id null) what lay before, between and after the steps. */
export interface StepPart {
  readonly id: string | null;
  /** The line of the runbook; null with the id. */
  readonly line: number | null;
  readonly durationMs: number;
}

/** An interval that holds the recovery time: [last seen down, first seen up], from injection. */
export interface RecoveryTime {
  /** Null when nothing was injected. */
  readonly low: number | null;
  /** Null when it never converged while it was watched. */
  readonly high: number | null;
  /** True when it never converged: then it is longer than `low`. */
  readonly censored: boolean;
}

/** Everything about time that a ledger says. */
export interface Recovery {
  readonly timeline: Timeline;
  readonly recoveryTimeMs: RecoveryTime;
  /** The parts of the recovery time in order; their sum is `recoveryTimeMs.high`. Empty when there is no recovery. */
  readonly parts: readonly RecoveryPart[];
  readonly relapses: number;
  /** How steady state stood when the wait for it ended; null when nothing was injected. */
  readonly status: SteadyStatus | null;
  /** What was seen to be wrong when the wait ended; null when nothing was injected. */
  readonly wrongAtEnd: WrongAtEnd | null;
  /** What is watched: entries after the injection and before the read-back, in the ledger's order. */
  readonly watched: readonly LedgerEntry[];
  /** Whether the wait for convergence was ended by the drill, not by the end of the record. */
  readonly waitEnded: boolean;
  /** How long it was watched for convergence, from the injection on; null when nothing was injected. */
  readonly watchedForMs: number | null;
}

/** The names of the nodes, in the order in which they were made. */
export function nodeNames(entries: readonly LedgerEntry[]): readonly string[] {
  return [...new Set(entries.filter((entry) => entry.kind === "node").map((entry) => entry.node))];
}

/** Measures the recovery that a ledger records. */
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
  // While the runbook may still act, nothing is steady "again" (convergence, docs/glossary.md).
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

/** Whether this entry announces the injection: its time is the instant from which recovery is measured. */
function isInjecting(entry: LedgerEntry): entry is FaultEntry {
  return entry.kind === "fault" && entry.event === "injecting";
}

/** Whether the fault was begun to be ended and its end is not on record: it may act yet. */
function isBeingLifted(watched: readonly LedgerEntry[]): boolean {
  return watched.findLast((entry): entry is FaultEntry => entry.kind === "fault")?.event === "lifting";
}

/** A teardown that comes before the read-back ends a drill that was cut short: nothing was decided by then. */
function isTeardown(entry: LedgerEntry | undefined): boolean {
  return entry?.kind === "phase" && entry.phase === "teardown";
}

/** The phases that follow the wait for convergence. */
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
  // Only what was seen is claimed: it was last seen not to be steady by the probe that was sent then.
  return { low: sinceInjection(status.notSteadyBeforeMs), high: null, censored: true };
}

/**
 * Send time of the first operation or service probe, sent after the injection, that was not served. That a spare refuses a probe is
 * no failure: it has no member.
 */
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

/**
 * Answer time of the first acknowledged service probe after the service was gone: after no member had acknowledged one
 * for longer than a probe may take. Null when it was never gone, or never came back.
 */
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

/** A time in whole microseconds: the finest that the run's clock tells. Floats do not add up. */
export function microseconds(ms: number): number {
  return Math.round(ms * 1000);
}

/**
 * Splits the time from injection to steady-again at the marks between them; empty when one of the two is missing.
 *
 * Each mark is kept between the one before it and steady-again, so that no part is negative and the sum is the whole. A
 * mark that is missing ends no part: its part is left out, and its time belongs to the next part that has an end. The
 * hold can begin before the runbook's last look is over; then the runbook's part ends there and settling is 0. Where nobody
 * follows a runbook, the end of a fault that ends by itself is a mark too: settling is then the time of healing.
 */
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

/** Each step that ran, cut to the span and to what the step before it left; last, when any ran, the rest of the span. */
function stepParts(
  entries: readonly LedgerEntry[],
  span: {
    readonly fromUs: number;
    readonly untilUs: number;
    readonly sinceInjectionUs: (ms: number) => number;
  },
): readonly StepPart[] {
  // What was prepared before the disaster is no part of the recovery.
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

// The steady-state rule on other stretches of a drill: before the fault, during a wait that must be in vain, after the rolling restart. Pure.

/** Steady state on one stretch of the record. */
export interface SteadyWindow {
  /** How it stood at the end of the stretch. */
  readonly status: SteadyStatus;
  /** Whether a whole hold was completed at any time within it. */
  readonly heldOnce: boolean;
  /** What was seen to be wrong at its end. */
  readonly wrongAtEnd: WrongAtEnd;
}

/** From the first probe to the injection (to the end of the record when nothing was injected). */
export function steadyBeforeFault(ledger: Ledger): SteadyWindow {
  const index = ledger.entries.findIndex(isInjecting);
  const endIndex = index < 0 ? ledger.entries.length : index;
  // The members that the runbook promises may be others than those of the start.
  const voters = startingNodes(nodePlaces(ledger.entries)).length;
  return fold(ledger, endIndex, 0, {
    ...ledger.header.plan,
    steadyState: { ...ledger.header.plan.steadyState, voters },
  });
}

/**
 * From the injection until the wait for convergence was over: what a control asks whose cluster must not come back. Null when
 * nothing was injected.
 */
export function steadyWhileWaiting(ledger: Ledger): SteadyWindow | null {
  const index = ledger.entries.findIndex(isInjecting);
  const injection = ledger.entries[index];
  if (injection === undefined) return null;
  const end = ledger.entries.findIndex((entry, at) => at > index && endsTheWait(entry));
  return fold(ledger, end < 0 ? ledger.entries.length : end, injection.atMs);
}

const afterRestart = new WeakMap<Ledger, SteadyWindow | null>();

/**
 * From the last restart of a member until the drill says how it ended. Null when no member was restarted, or the drill
 * did not say. Folded once for a ledger: many checks ask.
 */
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

/** The entries before the one that ends the stretch. */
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
    // Asked on the slow grid only: a hold that is broken again before the next look at the cluster is not counted.
    if (!heldOnce && entry.kind === "cluster-probe") heldOnce = tracker.status().holdComplete;
  }
  return {
    status: tracker.status(),
    heldOnce: heldOnce || tracker.status().holdComplete,
    wrongAtEnd: tracker.wrongAtEnd(endMs),
  };
}
