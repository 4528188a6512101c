/** Decides during a drill that a revision rollback has failed it, so that the wait for the recovery can end sooner. */
import type { DrillSpec, LedgerEntry } from "../../ledger/index.ts";
import { isInjectionStart } from "./recovery.ts";

/** How long a service such as Kubernetes may take to come back after a proven failure, instead of minutes. */
const RETURN_WITHIN_MS = 30_000;

/** What the entries so far say about a rollback. */
export interface RollbackEvidence {
  readonly isInjected: boolean;
  /** The highest revision of a put before the fault. */
  readonly revisionAtFault: bigint;
  /** When the wait for the recovery began. Infinity outside that wait. */
  readonly waitStartMs: number;
  /** Whether a put in this wait got a lower revision than `revisionAtFault`. */
  readonly isProven: boolean;
}

/** The evidence before the first entry. */
export const NO_ROLLBACK_EVIDENCE: RollbackEvidence = {
  isInjected: false,
  revisionAtFault: 0n,
  waitStartMs: Infinity,
  isProven: false,
};

/** Whether a rollback decides the verdict. An expected failure and a control must show all that follows it. */
export function endsEarlyAfterRollback({ checks, control, expected }: DrillSpec): boolean {
  const mustKeepRevision = checks.some((check) => check.id === "revision-monotonic" && !check.mayGoBack);
  return mustKeepRevision && control.kind === "none" && expected.kind === "passed";
}

/** How long the drill still waits for a service after the proof. An application that comes back can complete its hold. */
export function graceMsAfterRollback({ applicationHoldMs = 0 }: DrillSpec): number {
  return RETURN_WITHIN_MS + applicationHoldMs;
}

/** Adds the ledger's next entry to the evidence. */
export function addRollbackEvidence(evidence: RollbackEvidence, entry: LedgerEntry): RollbackEvidence {
  if (isInjectionStart(entry)) return { ...evidence, isInjected: true };

  if (entry.kind === "phase") {
    return { ...evidence, waitStartMs: entry.phase === "convergence" ? entry.atMs : Infinity, isProven: false };
  }

  const isAcknowledgedPut = entry.kind === "operation" && entry.op === "put" && entry.outcome === "acknowledged";
  if (!isAcknowledgedPut || entry.revision === null) return evidence;

  const revision = BigInt(entry.revision);
  if (!evidence.isInjected && revision > evidence.revisionAtFault) return { ...evidence, revisionAtFault: revision };

  const hasGoneBack = entry.sentAtMs >= evidence.waitStartMs && revision < evidence.revisionAtFault;
  return hasGoneBack ? { ...evidence, isProven: true } : evidence;
}
