import type { HeldKey, Ledger, LedgerEntry, RecoveryPointEntry } from "../ledger/index.ts";
import type { Timeline } from "../measure/index.ts";
import { explainKey, type Histories, type WriteEntry } from "./key-histories.ts";
import type { Sides } from "./loss-ranges.ts";
import type { MemberReadBack } from "./read-backs.ts";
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

// A restore rolls the store back, so it loses all writes after some point. Any other pattern of loss is a failure, even
// after the recovery point.

export interface RollbackInput {
  readonly entries: readonly LedgerEntry[];
  readonly timeline: Timeline;
  readonly histories: Histories;
  readonly members: readonly MemberReadBack[];
  readonly isAfterPoint: (write: WriteEntry) => boolean;
  /** The runbook may rewrite this write, so its revision does not show how far the store went back. */
  readonly isExempt: (write: WriteEntry) => boolean;
  /** Without revisions, client timestamps order the writes. */
  readonly hasRevisions: boolean;
}

export interface Objections {
  /** Why a rollback cannot explain this loss, or null. */
  readonly toLoss: (write: WriteEntry, missingOn: readonly string[]) => string | null;
  /** Whether the write was certainly present after the runbook. */
  readonly wasThere: (write: WriteEntry) => boolean;
}

export function objectionsToRollback(ground: RollbackInput): Objections {
  const members = ground.members.filter((one) => one.complete);
  const readBy = once(() => readsAfterTheRunbook(ground));
  const kept = new Map<MemberReadBack["held"], WriteEntry | null>();
  const lastKept = ({ held }: MemberReadBack): WriteEntry | null => {
    const known = kept.get(held);
    if (known !== undefined) return known;
    const found = newestSurvivingPut(ground, held);
    kept.set(held, found);
    return found;
  };
  const isLater = (one: WriteEntry, other: WriteEntry): boolean =>
    ground.hasRevisions ? BigInt(one.revision ?? 0) > BigInt(other.revision ?? 0) : one.sentAtMs > other.atMs;
  const holeIn = (member: MemberReadBack, write: WriteEntry): WriteEntry | null => {
    const later = lastKept(member);
    return later !== null && isLater(later, write) ? later : null;
  };
  return {
    toLoss: (write, missingOn) => {
      const lacking = new Set(missingOn);
      for (const member of members) {
        const { node, pass } = member;
        if (!lacking.has(`${node} ${pass}`)) {
          if (pass === "after-convergence" && lacking.has(`${node} after-restart`))
            return `${node} had kept it until the restart`;
          continue;
        }
        const later = holeIn(member, write);
        if (later !== null) return `${node} holds ${later.op} ${later.id} ${howLater(later)}`;
      }
      const read = write.valueHash === null ? undefined : readBy().get(write.valueHash);
      return read === undefined ? null : `read ${read} found it after the runbook`;
    },
    wasThere: (write) =>
      (write.valueHash !== null && readBy().has(write.valueHash)) ||
      members.some((member) => isApplied(write, member, ground) || holeIn(member, write) !== null),
  };
}

function howLater({ revision }: WriteEntry): string {
  return revision === null ? "which was sent after its answer" : `at the later revision ${revision}`;
}

/** Its value is present, or only this delete explains the missing key. */
function isApplied(write: WriteEntry, { held }: MemberReadBack, { histories, isAfterPoint }: RollbackInput): boolean {
  if (write.op === "put") return held.get(write.key)?.valueHash === write.valueHash;
  return !held.has(write.key) && provesDelete(write, histories, isAfterPoint);
}

/** A missing key proves a delete if that was the last write and the put before it had to survive. */
export function provesDelete(
  write: WriteEntry,
  { byKey }: Histories,
  isAfterPoint: (write: WriteEntry) => boolean,
): boolean {
  if (write.op !== "delete" || write.outcome !== "acknowledged") return false;
  const applicable = (byKey.get(write.key)?.writes ?? []).filter((one) => one.outcome !== "refused");
  const before = applicable.at(-2);
  return (
    applicable.at(-1) === write && before?.op === "put" && before.outcome === "acknowledged" && !isAfterPoint(before)
  );
}

/** Read ids by the value that they returned. */
function readsAfterTheRunbook({ entries, timeline }: RollbackInput): ReadonlyMap<string, number> {
  const { runbookEndedAtMs } = timeline;
  const found = new Map<string, number>();
  if (runbookEndedAtMs === null) return found;
  for (const one of entries) {
    if (one.kind !== "operation" || one.op !== "get" || one.outcome !== "acknowledged") continue;
    if (one.valueHash !== null && one.sentAtMs > runbookEndedAtMs) found.set(one.valueHash, one.id);
  }
  return found;
}

/** The newest surviving put from before the runbook: the store cannot have rolled back further. */
function newestSurvivingPut(
  { hasRevisions, histories, timeline: { runbookStartedAtMs }, isExempt }: RollbackInput,
  held: MemberReadBack["held"],
): WriteEntry | null {
  if (runbookStartedAtMs === null) return null;
  let last: WriteEntry | null = null;
  for (const write of histories.writes) {
    const { outcome, op, atMs, revision, key, sentAtMs, valueHash } = write;
    if (outcome !== "acknowledged" || op !== "put" || atMs >= runbookStartedAtMs) continue;
    const item = held.get(key);
    if (item?.valueHash !== valueHash || item.revision !== revision || isExempt(write)) continue;
    if (!hasRevisions && (last === null || sentAtMs > last.sentAtMs)) last = write;
    if (hasRevisions && revision !== null && (last === null || BigInt(revision) > BigInt(last.revision ?? 0)))
      last = write;
  }
  return last;
}

function once<T>(make: () => T): () => T {
  let made: { readonly value: T } | null = null;
  return () => (made ??= { value: make() }).value;
}
