/** Compares each fully read member with the recorded writes. `Account` documents the fields. */
import type { HeldKey } from "../ledger/index.ts";
import { provesDelete } from "./recovery-point.ts";
import {
  explainKey,
  isPlain,
  type Histories,
  type KeyHistory,
  type KeyVerdict,
  type WriteEntry,
} from "./key-histories.ts";
import type { MemberReadBack } from "./read-backs.ts";

export interface KeyOnMember {
  readonly key: string;
  /** E.g. `n2 after-convergence`. */
  readonly on: string;
}

export type DuplicatedKey = KeyOnMember & Duplicate;

export interface TornOnMember extends TornTransaction {
  readonly on: string;
}

export interface Seen {
  readonly lost: ReadonlyMap<WriteEntry, readonly string[]>;
  readonly resurrected: readonly KeyOnMember[];
  readonly phantoms: readonly KeyOnMember[];
  readonly heldTwice: readonly KeyOnMember[];
  readonly visibleRefusals: readonly KeyOnMember[];
  readonly duplicated: readonly DuplicatedKey[];
  readonly wouldShowDuplicates: number;
  readonly tornTransactions: readonly TornOnMember[];
  readonly unknownLost: ReadonlySet<WriteEntry>;
}

export const NOTHING_SEEN: Seen = {
  lost: new Map(),
  resurrected: [],
  phantoms: [],
  heldTwice: [],
  visibleRefusals: [],
  duplicated: [],
  wouldShowDuplicates: 0,
  tornTransactions: [],
  unknownLost: new Set(),
};

export interface Rules {
  /** Whether the runbook may rewrite this write. */
  readonly isExempt: IsExempt;
  readonly isAfterPoint: (write: WriteEntry) => boolean;
  readonly late: ReadonlySet<WriteEntry>;
  /** Infinity if it never started. */
  readonly runbookBeganAtMs: number;
}

export function examine(histories: Histories, members: readonly MemberReadBack[], rules: Rules): Seen {
  const lost = new Map<WriteEntry, string[]>();
  const resurrected: KeyOnMember[] = [];
  const phantoms: KeyOnMember[] = [];
  const heldTwice: KeyOnMember[] = [];
  const visibleRefusals: KeyOnMember[] = [];
  const duplicated: DuplicatedKey[] = [];
  const torn: TornOnMember[] = [];
  const unknownLost = new Set<WriteEntry>();
  let wouldShowDuplicates = 0;
  const explained = new Map<MemberReadBack["held"], Explained>();
  for (const member of members) {
    if (!member.complete) continue;
    const on = `${member.node} ${member.pass}`;
    // Members with identical data share one map (read-backs.ts), so it is examined once.
    const earlier = member.pass === "after-restart" ? firstPassOf(members, member) : null;
    const early =
      earlier === null ? NO_WRITES : deletesThatCameTooEarly(histories, earlier.held, member.held, rules.late);
    const known = early.size === 0 ? explained.get(member.held) : undefined;
    const found = known ?? explainAll(histories, member.held, rules, early);
    if (early.size === 0) explained.set(member.held, found);
    for (const { key, verdict } of found.keys) {
      for (const write of verdict.lost) {
        const missingOn = lost.get(write);
        if (missingOn === undefined) lost.set(write, [on]);
        else missingOn.push(on);
      }
      if (verdict.resurrected) resurrected.push({ key, on });
      if (verdict.phantom) phantoms.push({ key, on });
      if (verdict.visibleRefusal !== null) visibleRefusals.push({ key, on });
      if (verdict.unknown?.applied === false) unknownLost.add(verdict.unknown.write);
    }
    for (const key of found.foreign) phantoms.push({ key, on });
    for (const key of member.heldTwice) heldTwice.push({ key, on });
    for (const { key, duplicate } of found.duplicates) duplicated.push({ key, on, ...duplicate });
    for (const one of found.torn) torn.push({ ...one, on });
    wouldShowDuplicates += found.wouldShowDuplicates;
  }
  return {
    lost,
    resurrected,
    phantoms,
    heldTwice,
    visibleRefusals,
    duplicated,
    wouldShowDuplicates,
    tornTransactions: torn,
    unknownLost,
  };
}

interface Explained {
  /** Only keys with an anomaly or an unanswered write. */
  readonly keys: readonly { readonly key: string; readonly verdict: KeyVerdict }[];
  /** Keys that no client wrote. */
  readonly foreign: readonly string[];
  readonly duplicates: readonly { readonly key: string; readonly duplicate: Duplicate }[];
  readonly wouldShowDuplicates: number;
  readonly torn: readonly TornTransaction[];
}

const NO_WRITES: ReadonlySet<WriteEntry> = new Set();

function firstPassOf(members: readonly MemberReadBack[], { node }: MemberReadBack): MemberReadBack | null {
  return members.find((one) => one.node === node && one.pass === "after-convergence" && one.complete) ?? null;
}

function explainAll(
  histories: Histories,
  heldKeys: MemberReadBack["held"],
  { isExempt, isAfterPoint, runbookBeganAtMs }: Rules,
  early: ReadonlySet<WriteEntry>,
): Explained {
  const { byKey } = histories;
  const verdicts = new Map<string, KeyVerdict>();
  const duplicates: { key: string; duplicate: Duplicate }[] = [];
  let found = 0;
  let wouldShowDuplicates = 0;
  for (const history of byKey.values()) {
    const { key } = history;
    const held: HeldKey | null = heldKeys.get(key) ?? null;
    const verdict = explainKey(history, held, early);
    if (!isPlain(verdict)) verdicts.set(key, verdict);
    if (held === null) continue;
    found++;
    if (canDetectDuplicate(history, held, verdict, isExempt)) wouldShowDuplicates++;
    const duplicate = duplicateOf(history, held, verdict, isExempt);
    if (duplicate !== null) duplicates.push({ key, duplicate });
  }
  const foreign = found === heldKeys.size ? [] : [...heldKeys.keys()].filter((key) => !byKey.has(key));
  // A store that rolled back too far also lacks all later writes up to the runbook's start.
  let keptUntilMs = 0;
  for (const { atMs, key, outcome, sentAtMs, valueHash } of histories.writes)
    if (outcome === "acknowledged" && atMs < runbookBeganAtMs && heldKeys.get(key)?.valueHash === valueHash)
      keptUntilMs = Math.max(keptUntilMs, sentAtMs);
  const mayBeGone = (write: WriteEntry): boolean =>
    isAfterPoint(write) || (write.atMs > keptUntilMs && write.atMs < runbookBeganAtMs);
  const isThere = (write: WriteEntry): boolean => provesDelete(write, histories, mayBeGone);
  const disproved = new Set(early);
  const unapplied = (fresh: Iterable<KeyVerdict>): readonly WriteEntry[] =>
    deletesOfUnapplied(histories, heldKeys, fresh, isThere, disproved);
  // Repeat, because one missing transaction can prove another one missing.
  for (let deletes = unapplied(verdicts.values()); deletes.length > 0;) {
    for (const one of deletes) disproved.add(one);
    const again = [...new Set(deletes.map((one) => one.key))].flatMap((key) => byKey.get(key) ?? []);
    const fresh = again.map((history) => ({ key: history.key, verdict: explainKey(history, null, disproved) }));
    for (const { key, verdict } of fresh) verdicts.set(key, verdict);
    deletes = unapplied(fresh.map((one) => one.verdict));
  }
  const torn = tornTransactions(histories, heldKeys, verdicts.values(), { isThere, isExempt });
  const keys = [...verdicts].map(([key, verdict]) => ({ key, verdict }));
  return { keys, foreign, duplicates, wouldShowDuplicates, torn };
}

type Duplicate =
  /** An acknowledged put is stored at another revision. */
  | { readonly kind: "rewritten"; readonly acknowledged: string; readonly held: string }
  /** The key's version exceeds the number of puts sent. */
  | { readonly kind: "put-again"; readonly sent: number; readonly version: string };

type IsExempt = (write: WriteEntry) => boolean;

/**
 * Counts all puts sent, even refused ones and those before a delete: any may have been applied, and the delete may be
 * lost.
 */
export function duplicateOf(
  { writes }: KeyHistory,
  held: HeldKey,
  { index, rewritten }: KeyVerdict,
  isExempt: IsExempt,
): Duplicate | null {
  const [first] = writes;
  if (index < 0 || first === undefined) return null;
  const acknowledged = rewritten?.revision ?? null;
  if (rewritten !== null && acknowledged !== null && held.revision !== null && !isExempt(rewritten))
    return { kind: "rewritten", acknowledged, held: held.revision };
  const { version } = held;
  // Fast path: most keys are put once.
  if (version === null || version === "1" || isExempt(first)) return null;
  const sent = writes.reduce((puts, write, at) => (write.op === "put" && at <= index ? puts + 1 : puts), 0);
  return BigInt(version) > BigInt(sent) ? { kind: "put-again", sent, version } : null;
}

function canDetectDuplicate({ writes }: KeyHistory, held: HeldKey, { index }: KeyVerdict, isExempt: IsExempt): boolean {
  const [first] = writes;
  const source = writes[index];
  if (source === undefined || first === undefined) return false;
  return (held.version !== null && !isExempt(first)) || (source.revision !== null && !isExempt(source));
}

interface TornTransaction {
  readonly id: number;
  readonly there: readonly WriteEntry[];
  /** Empty if all writes are present, but at different revisions. */
  readonly missing: readonly WriteEntry[];
}

export interface TearingRules {
  /** Whether the missing key proves this delete. */
  readonly isThere: (write: WriteEntry) => boolean;
  readonly isExempt: (write: WriteEntry) => boolean;
}

/**
 * A transaction is torn only if one write is provably present and another provably missing; overwritten ones prove
 * neither. Unanswered transactions must be atomic too. `verdicts` must include all that are not `isPlain`.
 */
function tornTransactions(
  { byKey, transactions }: Histories,
  held: ReadonlyMap<string, HeldKey>,
  verdicts: Iterable<KeyVerdict>,
  { isThere, isExempt }: TearingRules,
): readonly TornTransaction[] {
  const torn: TornTransaction[] = [];
  for (const id of affectedTransactions(verdicts)) {
    const parts = transactions.get(id) ?? [];
    if (parts.length < 2 || parts[0]?.outcome === "refused") continue;
    const there: WriteEntry[] = [];
    const missing: WriteEntry[] = [];
    for (const part of parts) {
      const history = byKey.get(part.key);
      const item = held.get(part.key) ?? null;
      if (history === undefined) continue;
      if (item !== null && item.valueHash === part.valueHash) there.push(part);
      else if (item === null && isThere(part)) there.push(part);
      else if (explainKey(history, item).index < history.writes.indexOf(part)) missing.push(part);
    }
    const revisions = new Set(
      there.flatMap((part) => (part.op === "delete" || isExempt(part) ? [] : [held.get(part.key)?.revision])),
    );
    if (there.length > 0 && (missing.length > 0 || revisions.size > 1)) torn.push({ id, there, missing });
  }
  return torn;
}

export function affectedTransactions(verdicts: Iterable<KeyVerdict>): ReadonlySet<number> {
  const ids = new Set<number>();
  for (const { lost, unknown, rewritten } of verdicts) {
    for (const write of [
      ...lost,
      ...(unknown === null ? [] : [unknown.write]),
      ...(rewritten === null ? [] : [rewritten]),
    ])
      if (write.transaction !== null) ids.add(write.transaction);
  }
  return ids;
}

type Held = ReadonlyMap<string, HeldKey>;

/** If part of a transaction is missing and none is provably present, its deletes cannot explain a missing key. */
function deletesOfUnapplied(
  { byKey, transactions }: Histories,
  held: Held,
  verdicts: Iterable<KeyVerdict>,
  isThere: (write: WriteEntry) => boolean,
  disproved: ReadonlySet<WriteEntry>,
): readonly WriteEntry[] {
  const found: WriteEntry[] = [];
  const isMissing = (part: WriteEntry): boolean => {
    const history = byKey.get(part.key);
    if (history === undefined) return false;
    return explainKey(history, held.get(part.key) ?? null, disproved).index < history.writes.indexOf(part);
  };
  for (const id of affectedTransactions(verdicts)) {
    const parts = transactions.get(id) ?? [];
    if (parts.length < 2 || parts[0]?.outcome === "refused") continue;
    const deletes = parts.filter((one) => one.op === "delete" && !held.has(one.key) && !disproved.has(one));
    if (deletes.length === 0 || deletes.some(isThere)) continue;
    if (parts.some((one) => one.op === "put" && held.get(one.key)?.valueHash === one.valueHash)) continue;
    if (parts.some(isMissing)) found.push(...deletes);
  }
  return found;
}

/** A key that vanished between two read-backs was not deleted by the workload, unless by a `late` write. */
function deletesThatCameTooEarly(
  { byKey }: Histories,
  earlier: Held,
  now: Held,
  late: ReadonlySet<WriteEntry>,
): ReadonlySet<WriteEntry> {
  const found = new Set<WriteEntry>();
  if (earlier === now) return found;
  for (const key of earlier.keys()) {
    if (now.has(key)) continue;
    for (const write of byKey.get(key)?.writes ?? []) if (write.op === "delete" && !late.has(write)) found.add(write);
  }
  return found;
}
