/** Accounts for every write on every member. The checks decide which results are acceptable. */
import type { Ledger, OperationEntry } from "../ledger/index.ts";
import { nodePlaces, startingNodes, type Timeline } from "../measure/index.ts";
import { objectionsToRollback, pointOf, type Point } from "./recovery-point.ts";
import {
  examine,
  NOTHING_SEEN,
  type DuplicatedKey,
  type KeyOnMember,
  type Rules,
  type Seen,
  type TornOnMember,
} from "./examine.ts";
import type { Gap } from "./gaps.ts";
import {
  explainKey,
  keyHistories,
  lateWrites,
  missingOperations,
  type Histories,
  type KeyHistory,
  type WriteEntry,
} from "./key-histories.ts";
import { lossRanges, lostTimeMs, type LostWrite } from "./loss-ranges.ts";
import { readBacks, type MemberReadBack } from "./read-backs.ts";
import type { WriteAccount } from "./result.ts";
import { unsupportedOf } from "./unsupported-features.ts";

/** Includes findings from each fully read member, even if others could not be read. */
export interface Account {
  readonly totals: WriteAccount;
  readonly histories: Histories;
  readonly lost: readonly LostWrite[];
  /** Unanswered writes that are missing on a fully read member. */
  readonly unknownLost: readonly WriteEntry[];
  /** Old values that are back, although the write that replaced them had to survive. */
  readonly resurrected: readonly KeyOnMember[];
  /** Values that no client wrote. */
  readonly phantoms: readonly KeyOnMember[];
  /** Keys with several values on one member. */
  readonly heldTwice: readonly KeyOnMember[];
  readonly visibleRefusals: readonly KeyOnMember[];
  /** Writes applied twice, except those that `mayBeRewritten` allows. */
  readonly duplicated: readonly DuplicatedKey[];
  /** Number of keys, summed over members, on which a duplicate would be detectable. */
  readonly wouldShowDuplicates: number;
  /** Acknowledged transactions with several writes. */
  readonly transactions: number;
  readonly tornTransactions: readonly TornOnMember[];
  readonly readFaults: readonly ReadFault[];
  /** Unanswered writes that may have been applied after the first read-back. */
  readonly late: ReadonlySet<WriteEntry>;
  /** Broken workload rules. With any of them, all totals are null and nothing fails. */
  readonly violations: readonly string[];
  readonly complete: boolean;
  /** Why read-backs are incomplete. */
  readonly gaps: readonly Gap[];
  readonly readBacks: readonly MemberReadBack[];
  /** Null if unknown; undefined if the drill recorded none. */
  readonly recoveryPointRevision: string | null | undefined;
  readonly mustKeepEverything: boolean;
}

/** `nodes` are the members after the recovery. */
export function accountOf(ledger: Ledger, timeline: Timeline, nodes: readonly string[]): Account {
  const histories = keyHistories(ledger.entries);
  const members = readBacks(ledger, nodes);
  const violations = [...histories.violations, ...writesAfterTheMarker(ledger), ...missingOperations(ledger.entries)];
  const point = pointOf(ledger, timeline, histories);
  const isExempt = mayBeRewritten(ledger, timeline);
  const isSound = violations.length === 0;
  // A read-back always follows the runbook.
  const rules: Rules = {
    isExempt: (write) => isExempt(write, Infinity),
    isAfterPoint: point.isAfter,
    runbookBeganAtMs: timeline.runbookStartedAtMs ?? Infinity,
    late: lateWrites(ledger.entries, startingNodes(nodePlaces(ledger.entries)), histories.writes),
  };
  const seen = isSound ? examine(histories, members, rules) : NOTHING_SEEN;
  const objections = objectionsToRollback({
    ...{ entries: ledger.entries, timeline, histories, members, ...rules },
    hasRevisions: unsupportedOf(ledger).unsupported.revisions === undefined,
  });
  const lost = [...seen.lost].map(([write, missingOn]): LostWrite => {
    const isAfter = point.isAfter(write);
    const objection = isAfter ? objections.toLoss(write, missingOn) : null;
    return { write, missingOn, afterRecoveryPoint: isAfter && objection === null, objection };
  });
  const lostBy = new Map(lost.map((one) => [one.write, one.afterRecoveryPoint]));
  lost.sort((a, b) => a.write.id - b.write.id);
  const gaps = isSound ? gapsOfReadBacks(ledger, members) : (["unexplained"] as const);
  const complete = gaps.length === 0;
  const mustBeKept = new Set(lost.filter((one) => !one.afterRecoveryPoint).map((one) => one.write.key));
  return {
    totals: {
      ...totalsOf(histories, seen, lost, point, complete),
      lostTimeMs: complete ? lostTimeMs(lost, timeline.injectedAtMs) : null,
    },
    histories,
    lost,
    unknownLost: [...seen.unknownLost].sort((a, b) => a.id - b.id),
    resurrected: seen.resurrected.filter((one) => mustBeKept.has(one.key)),
    phantoms: seen.phantoms,
    heldTwice: seen.heldTwice,
    visibleRefusals: seen.visibleRefusals,
    duplicated: seen.duplicated,
    wouldShowDuplicates: seen.wouldShowDuplicates,
    transactions: [...histories.transactions.values()].filter(
      (parts) => parts.length > 1 && parts[0]?.outcome === "acknowledged",
    ).length,
    tornTransactions: seen.tornTransactions,
    readFaults: isSound
      ? readFaults(ledger, histories, {
          isExempt,
          isLostByDesign: (write, read) =>
            timeline.runbookStartedAtMs !== null &&
            read.atMs >= timeline.runbookStartedAtMs &&
            point.isAfter(write) &&
            (lostBy.get(write) ?? !objections.wasThere(write)),
        })
      : [],
    late: rules.late,
    violations,
    complete,
    gaps,
    readBacks: members,
    recoveryPointRevision: point.revision,
    mustKeepEverything: ledger.header.plan.recoveryPoint.kind === "everything",
  };
}

/** With `mayGoBack`, the runbook may rewrite earlier writes, so these may have new revisions once it has started. */
function mayBeRewritten(
  ledger: Ledger,
  { runbookStartedAtMs }: Timeline,
): (write: WriteEntry, seenAtMs: number) => boolean {
  const declared = ledger.header.plan.checks.some((plan) => plan.id === "revision-not-back" && plan.mayGoBack);
  return (write, seenAtMs) =>
    declared && runbookStartedAtMs !== null && write.sentAtMs < runbookStartedAtMs && seenAtMs >= runbookStartedAtMs;
}

function totalsOf(
  { writes }: Histories,
  seen: Seen,
  lost: readonly LostWrite[],
  point: Point,
  complete: boolean,
): Omit<WriteAccount, "lostTimeMs"> {
  const count = (outcome: WriteEntry["outcome"]): number => writes.filter((write) => write.outcome === outcome).length;
  const acknowledged = count("acknowledged");
  const unknown = count("unknown");
  const known = { attempted: writes.length, acknowledged, refused: count("refused"), unknown };
  if (!complete) {
    const nothing = { lostToBeKept: null, lostAfterRecoveryPoint: null, lostKeys: null };
    const neither = { resurrected: null, duplicated: null, unknownKept: null, unknownLost: null };
    return { ...known, kept: null, lost: null, ...nothing, ...neither };
  }
  const { isKnown: pointIsKnown, sidesOf } = point;
  return {
    ...known,
    kept: acknowledged - lost.length,
    ...lossRanges({ lost, unknown: [...seen.unknownLost], sidesOf, pointIsKnown }),
    resurrected: new Set(seen.resurrected.map((one) => one.key)).size,
    duplicated: new Set(seen.duplicated.map((one) => one.key)).size,
    unknownKept: unknown - seen.unknownLost.size,
    unknownLost: seen.unknownLost.size,
  };
}

/** Every node must be read after convergence, and again after a rolling restart. */
function gapsOfReadBacks(ledger: Ledger, members: readonly MemberReadBack[]): readonly Gap[] {
  const restarted = ledger.entries.some(
    (entry) => entry.kind === "restart" || (entry.kind === "marker" && entry.pass === "after-restart"),
  );
  const needed = members.filter((member) => member.pass === "after-convergence" || restarted);
  return needed.length > 0 ? needed.flatMap(({ gap }) => gap ?? []) : ["unexplained"];
}

/** A write that is answered after the first marker may legitimately be missing from the read-back. */
function writesAfterTheMarker({ entries }: Ledger): readonly string[] {
  const marker = entries.find((entry) => entry.kind === "marker");
  if (marker === undefined) return [];
  const found: string[] = [];
  for (const entry of entries)
    if (entry.kind === "operation" && entry.op !== "get" && entry.atMs > marker.atMs)
      found.push(`${entry.key}: operation ${entry.id} ended after the marker write of the read-back`);
  return found;
}

/**
 * What is wrong with a read.
 *
 * - `absent`: it found nothing, although an acknowledged put was not followed by any delete.
 * - `old`: it found a value that an acknowledged write had replaced or deleted before the read was sent.
 * - `foreign`: it found a value that nobody had sent to this key by the time of the answer.
 * - `refused`: it found the value of a refused write, so the table of outcomes is wrong.
 * - `rewritten`: it found the value of an acknowledged put at another revision than the one acknowledged.
 */
export type ReadFaultKind = "absent" | "old" | "foreign" | "refused" | "rewritten";

export interface ReadFault {
  readonly read: OperationEntry;
  readonly kind: ReadFaultKind;
  /** The acknowledged write that the read should have seen. */
  readonly missed: WriteEntry | null;
}

export interface ReadExemptions {
  /** Whether the write may have another revision at this time. */
  readonly isExempt: (write: WriteEntry, seenAtMs: number) => boolean;
  /** Whether the read may miss the write: it is after the recovery point, and the runbook had started. */
  readonly isLostByDesign: (write: WriteEntry, read: OperationEntry) => boolean;
}

function readFaults(ledger: Ledger, { byKey }: Histories, excuses: ReadExemptions): readonly ReadFault[] {
  const faults: ReadFault[] = [];
  for (const entry of ledger.entries) {
    if (entry.kind !== "operation" || entry.op !== "get" || entry.outcome !== "acknowledged") continue;
    const fault = faultOf(entry, byKey.get(entry.key)?.writes ?? [], excuses);
    if (fault !== null) faults.push(fault);
  }
  return faults;
}

function faultOf(read: OperationEntry, writes: readonly WriteEntry[], excuses: ReadExemptions): ReadFault | null {
  const { valueHash } = read;
  const held = valueHash === null ? null : { valueHash, revision: read.revision ?? "" };
  const verdict = explainKey(asSeenBy(read, writes), held);
  const missed = verdict.lost.find((write) => !excuses.isLostByDesign(write, read)) ?? null;
  if (verdict.phantom) return { read, kind: "foreign", missed };
  if (verdict.visibleRefusal !== null) return { read, kind: "refused", missed: null };
  if (missed !== null) return { read, kind: held === null ? "absent" : "old", missed };
  const { rewritten } = verdict;
  return rewritten !== null && read.revision !== null && !excuses.isExempt(rewritten, read.atMs)
    ? { read, kind: "rewritten", missed: rewritten }
    : null;
}

/** Treats writes that overlap the read as unknown. Equal times count as overlap, to avoid false failures. */
function asSeenBy(read: OperationEntry, writes: readonly WriteEntry[]): KeyHistory {
  return {
    key: read.key,
    writes: writes
      .filter((write) => write.sentAtMs <= read.atMs)
      .map((write) =>
        write.outcome === "acknowledged" && write.atMs >= read.sentAtMs ? { ...write, outcome: "unknown" } : write,
      ),
  };
}
