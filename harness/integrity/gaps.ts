/** Why a check lacks data. as-expected.ts decides whether an expected failure explains the gap. */
import type { GridPlan, Ledger, LedgerEntry, ReadBackPass } from "../ledger/index.ts";
import type { Span } from "../measure/index.ts";

/**
 * `member-unwell`: before any restart, a member took no writes or stayed behind the marker. `unexplained`: the harness
 * or its host may be at fault.
 */
export type Gap = "never-steady-again" | "never-restarted" | "restart-not-survived" | "member-unwell" | "unexplained";

export interface OpenPoint {
  readonly what: string;
  readonly gap: Gap;
}

export function gapOfRestart({ entries }: Ledger): Gap {
  if (!entries.some(isOfRestart)) return "never-restarted";
  const said = entries.findLast((one) => one.kind === "restart" && ENDS_OF_RESTART.has(one.event));
  return said === undefined || (said.kind === "restart" && said.event === "steady-again")
    ? "unexplained"
    : "restart-not-survived";
}

const ENDS_OF_RESTART: ReadonlySet<string> = new Set(["steady-again", "not-steady", "failed"]);

function isOfRestart(entry: LedgerEntry): boolean {
  return (
    entry.kind === "restart" ||
    (entry.kind === "phase" && entry.phase === "rolling-restart") ||
    (entry.kind === "marker" && entry.pass === "after-restart")
  );
}

export function gapOfMember(ledger: Ledger, pass: ReadBackPass, isUnwell: boolean): Gap {
  if (pass === "after-convergence") return isUnwell ? "member-unwell" : "unexplained";
  const restart = gapOfRestart(ledger);
  return restart === "restart-not-survived" && !isUnwell ? "unexplained" : restart;
}

/** True if the span has usable probes through the node and none succeeded. */
export function tookNoWrite({ entries, header }: Ledger, node: string, { fromMs, untilMs }: Span): boolean {
  const sinceMs = fromMs - longestWaitMs(header.plan.serviceProbe);
  let failed = false;
  for (const one of entries) {
    if (one.kind !== "service-probe" || one.node !== node) continue;
    if (one.sentAtMs < sinceMs || one.sentAtMs > untilMs || one.ok === null) continue;
    if (one.ok) return false;
    failed = true;
  }
  return failed;
}

function longestWaitMs({ periodMs, timeoutMs }: GridPlan): number {
  return periodMs + timeoutMs;
}

export function stayedBehind(ledger: Ledger, node: string, revision: string, span: Span): boolean {
  const told = reportedRevisions(ledger, node, span);
  return told.length > 0 && told.every((one) => one < BigInt(revision));
}

export function reachedRevision(ledger: Ledger, node: string, revision: string, span: Span): boolean {
  return reportedRevisions(ledger, node, span).some((one) => one >= BigInt(revision));
}

function reportedRevisions({ entries }: Ledger, node: string, { fromMs, untilMs }: Span): readonly bigint[] {
  return entries.flatMap((one) =>
    one.kind === "cluster-probe" && one.atMs >= fromMs && one.atMs <= untilMs
      ? one.views.flatMap((view) => (view.node === node && view.revision !== null ? [BigInt(view.revision)] : []))
      : [],
  );
}
