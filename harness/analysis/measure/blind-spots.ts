/** Finds times when the harness stalled, and so could have missed an outage between two probes. */
import { HARNESS_STALLED, type EntryOf, type DrillSpec, type LedgerEntry } from "../../ledger/index.ts";

export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

export function isInconclusiveProbe(entry: LedgerEntry): boolean {
  return (
    (entry.kind === "service-probe" && entry.ok === null) ||
    (entry.kind === "cluster-probe" && entry.statuses.some((status) => status.reason === HARNESS_STALLED))
  );
}

export interface LoopLag {
  /** The longest event-loop lag in the period, or null if it was not measured. */
  readonly maxMs: number | null;
  /** The longest stretch of the period in which the lag was not measured. */
  readonly unmeasuredMs: number;
}

export function loopLag(entries: readonly LedgerEntry[], loop: EntryOf<"loop-lag">["loop"], span: Span): LoopLag {
  const { fromMs, untilMs } = span;
  let maxMs: number | null = null;
  let coveredUntilMs = fromMs;
  let unmeasuredMs = 0;
  for (const entry of entries) {
    if (entry.kind !== "loop-lag" || entry.loop !== loop || entry.atMs < fromMs || entry.sinceMs > untilMs) continue;
    maxMs = Math.max(maxMs ?? 0, entry.maxLagMs);
    unmeasuredMs = Math.max(unmeasuredMs, entry.sinceMs - coveredUntilMs);
    coveredUntilMs = Math.max(coveredUntilMs, entry.atMs);
  }

  return { maxMs, unmeasuredMs: Math.max(unmeasuredMs, untilMs - coveredUntilMs) };
}

/** The longest time between two probes in the span, minus their period. Ignores those that a stall made invalid. */
export function longestProbeGapMs(
  entries: readonly LedgerEntry[],
  spec: Pick<DrillSpec, "serviceProbe" | "clusterProbe">,
  span: Span & { readonly nodes: readonly string[] },
): number {
  const sendTimesByNode = new Map<string | null, number[]>([...span.nodes, null].map((node) => [node, []]));
  for (const entry of entries) {
    if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") continue;
    if (entry.sentAtMs < span.fromMs || entry.sentAtMs > span.untilMs || isInconclusiveProbe(entry)) continue;
    sendTimesByNode.get(entry.kind === "service-probe" ? entry.node : null)?.push(entry.sentAtMs);
  }

  let longestMs = 0;
  for (const [node, sentAtMs] of sendTimesByNode) {
    const { periodMs } = node === null ? spec.clusterProbe : spec.serviceProbe;
    let lastProbeMs = span.fromMs;
    for (const nextProbeMs of [...sentAtMs.sort((a, b) => a - b), span.untilMs]) {
      longestMs = Math.max(longestMs, nextProbeMs - lastProbeMs - periodMs);
      lastProbeMs = nextProbeMs;
    }
  }

  return longestMs;
}
