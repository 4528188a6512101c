/** The alert rule. The drill and the judge share it, so that the judge detects a premature alert. */
import { formatMs } from "../core/index.ts";
import type { JudgementPlan, LedgerEntry } from "../ledger/index.ts";
import { startingNodes, type NodePlace } from "./cluster.ts";
import { steadyTracker, type SteadyPlan } from "./steady.ts";

export type AlertPlan = SteadyPlan & Pick<JudgementPlan, "detection">;

/** Takes entries in ledger order and ignores unrelated kinds. */
export interface AlertRule {
  observe(entry: LedgerEntry): void;
  firedAtMs(): number | null;
  readonly words: string;
}

/** Ignores probes sent before the given time. */
export function alertRule(
  plan: AlertPlan,
  places: readonly NodePlace[],
  { notBeforeMs }: { readonly notBeforeMs: number },
): AlertRule {
  const { detection } = plan;
  switch (detection.kind) {
    case "none":
      return { observe: () => undefined, firedAtMs: () => null, words: detection.because };
    case "no-member-serves":
      return firesWhen(`no member acknowledged a write for ${formatMs(detection.unavailableForMs)}`, {
        forMs: detection.unavailableForMs,
        wrongSince: outage(notBeforeMs),
      });
    case "not-steady":
      return firesWhen(`the cluster was seen not to be steady for ${formatMs(detection.unavailableForMs)}`, {
        forMs: detection.unavailableForMs,
        wrongSince: unsteadiness(plan, places, notBeforeMs),
      });
  }
}

interface Condition {
  readonly forMs: number;
  /** Returns when the current problem began, null if healthy, or undefined for an unrelated entry. */
  readonly wrongSince: (entry: LedgerEntry) => number | null | undefined;
}

function firesWhen(words: string, { forMs, wrongSince }: Condition): AlertRule {
  let firedAtMs: number | null = null;
  return {
    words,
    observe: (entry) => {
      const sinceMs = wrongSince(entry);
      if (sinceMs === null || sinceMs === undefined) return;
      if (entry.atMs - sinceMs >= forMs) firedAtMs ??= entry.atMs;
    },
    firedAtMs: () => firedAtMs,
  };
}

function outage(notBeforeMs: number): Condition["wrongSince"] {
  let servedAtMs = notBeforeMs;
  return (entry) => {
    // An undecided probe does not indicate an outage.
    if (entry.kind !== "service-probe" || entry.ok === null) return undefined;
    if (entry.ok) servedAtMs = Math.max(servedAtMs, entry.atMs);
    return servedAtMs;
  };
}

/** Only failed probes raise this alert; missing or incomplete ones do not. */
function unsteadiness(plan: AlertPlan, places: readonly NodePlace[], notBeforeMs: number): Condition["wrongSince"] {
  // The alert expects the members from before the runbook.
  const steadyState = { voters: startingNodes(places).length };
  const tracker = steadyTracker({ ...plan, steadyState }, places, { notBeforeMs });
  let sinceMs: number | null = null;
  return (entry) => {
    tracker.observe(entry);
    if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") return undefined;
    if (tracker.wrongAtEnd(entry.atMs).standing.length === 0) sinceMs = null;
    else sinceMs ??= entry.atMs;
    return sinceMs;
  };
}
