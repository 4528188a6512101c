import type { HeldKey, Ledger, RecoveryPointEntry } from "../ledger/index.ts";
import type { Timeline } from "../measure/index.ts";
import { explainKey, type Histories, type WriteEntry } from "./key-histories.ts";
import type { Sides } from "./loss-ranges.ts";
import { revisionOf, type Revision } from "./revision.ts";
import { unsupportedOf } from "./unsupported-features.ts";

export interface Point {
  /** Null if unknown; undefined if the drill recorded none. */
  readonly revision: string | null | undefined;
  readonly isKnown: boolean;
  /** For acknowledged writes. */
  readonly isAfter: (write: WriteEntry) => boolean;
  /** For unanswered writes. */
  readonly sidesOf: (write: WriteEntry) => Sides;
}

const NOTHING_BEYOND: Pick<Point, "isAfter" | "sidesOf"> = {
  isAfter: () => false,
  sidesOf: () => ({ toBeKept: true, afterRecoveryPoint: false }),
};

export function pointOf(ledger: Ledger, { runbookStartedAtMs }: Timeline, histories: Histories): Point {
  const { entries, header } = ledger;
  const { recoveryPoint } = header.plan;
  if (recoveryPoint.kind === "everything") return { revision: undefined, isKnown: true, ...NOTHING_BEYOND };
  const seen = entries.findLast((one) => one.kind === "recovery-point");
  const entry =
    seen === undefined || recoveryPoint.kind !== "backup"
      ? seen
      : { ...seen, revision: mustBeBackedUp(ledger, recoveryPoint.step, histories) };
  const revision = entry?.revision;
  const isBeyond = entry === undefined ? null : beyondOf(ledger, entry, histories);
  if (entry === undefined || isBeyond === null || runbookStartedAtMs === null) {
    const sides = { toBeKept: true, afterRecoveryPoint: runbookStartedAtMs !== null };
    return { revision, isKnown: false, isAfter: () => false, sidesOf: () => sides };
  }
  const isAfter = (write: WriteEntry): boolean => write.atMs < runbookStartedAtMs && isBeyond(write);
  // Writes sent after this time have a revision beyond the point.
  let passedAtMs = entry.atMs;
  for (const write of histories.writes)
    if (write.outcome === "acknowledged" && write.atMs < passedAtMs && isAfter(write)) passedAtMs = write.atMs;
  return {
    revision,
    isKnown: true,
    isAfter,
    sidesOf: ({ sentAtMs, atMs }) => ({
      toBeKept: sentAtMs <= passedAtMs || atMs >= runbookStartedAtMs,
      afterRecoveryPoint: sentAtMs < runbookStartedAtMs,
    }),
  };
}

/**
 * A backup must contain all writes acknowledged one election timeout before it began, since these have reached every
 * healthy member.
 */
function mustBeBackedUp({ entries, header }: Ledger, step: string, { writes }: Histories): string | null {
  const begun = entries.flatMap((one) =>
    one.kind === "step" && one.part === "preparation" && one.startMs !== null
      ? [{ id: one.id, untilMs: one.startMs - header.plan.electionTimeoutMs }]
      : [],
  );
  const backup = begun.find(({ id }) => id === step) ?? begun[0];
  if (backup === undefined) return null;
  let last: Revision = 0;
  for (const { atMs, outcome, revision } of writes) {
    if (outcome !== "acknowledged" || revision === null || atMs >= backup.untilMs) continue;
    const at = revisionOf(revision);
    if (at > last) last = at;
  }
  return String(last);
}

/** Null if the recovery point is unknown. */
function beyondOf(
  ledger: Ledger,
  entry: RecoveryPointEntry,
  histories: Histories,
): ((write: WriteEntry) => boolean) | null {
  const hasRevisions = unsupportedOf(ledger).unsupported.revisions === undefined;
  // If the runbook promises to keep nothing, every write is after the point.
  if (!hasRevisions && ledger.header.plan.recoveryPoint.kind === "nothing") return () => true;
  if (!hasRevisions) return beyondWhatWasHeld(ledger, entry, histories);
  if (entry.revision === null) return null;
  const limit = revisionOf(entry.revision);
  return ({ revision }) => revision !== null && revisionOf(revision) > limit;
}

/** Without revisions, the survivor's value of each key defines the point. A phantom value excuses nothing. */
function beyondWhatWasHeld(
  { entries }: Ledger,
  { values }: RecoveryPointEntry,
  { byKey }: Histories,
): ((write: WriteEntry) => boolean) | null {
  if (values === null) return null;
  const items = entries.flatMap((one) =>
    one.kind === "recovery-point-held" && one.node === values.node ? one.items : [],
  );
  const held = new Map<string, HeldKey>(items.map((item) => [item.key, item]));
  if (items.length !== values.keys || held.size !== values.keys) return null;
  return (write) => {
    const history = byKey.get(write.key);
    if (history === undefined) return false;
    const { index, phantom } = explainKey(history, held.get(write.key) ?? null);
    return !phantom && history.writes.indexOf(write) > index;
  };
}
