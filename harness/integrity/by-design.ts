/**
 * A restore rolls the store back, so it loses all writes after some point. Any other pattern of loss is a failure, even
 * after the recovery point.
 */
import type { LedgerEntry } from "../ledger/index.ts";
import type { Timeline } from "../measure/index.ts";
import type { Histories, WriteEntry } from "./key-histories.ts";
import type { MemberReadBack } from "./read-backs.ts";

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
