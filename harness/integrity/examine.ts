/**
 * What each completely read member proves of the writes: which are gone there, and what is there that should not be.
 * Not its business: what may be gone (account.ts).
 */
import type { HeldKey } from "../ledger/index.ts";
import { provesDelete } from "./by-design.ts";
import {
  explainKey,
  isPlain,
  type Histories,
  type KeyHistory,
  type KeyVerdict,
  type WriteEntry,
} from "./key-histories.ts";
import type { MemberReadBack } from "./read-backs.ts";

/** A key on a member. */
export interface KeyOnMember {
  readonly key: string;
  /** E.g. `n2 after-convergence`. */
  readonly on: string;
}

/** A key of which a member proves that a write was applied again. */
export type DuplicatedKey = KeyOnMember & Duplicate;

/** A transaction that a member does not hold whole. */
export interface TornOnMember extends TornTransaction {
  readonly on: string;
}

/** What the members prove together. */
export interface Seen {
  /** Acknowledged writes that are gone, and where. */
  readonly lost: ReadonlyMap<WriteEntry, readonly string[]>;
  readonly resurrected: readonly KeyOnMember[];
  readonly phantoms: readonly KeyOnMember[];
  /** Keys of which a member holds more than one value at once. */
  readonly heldTwice: readonly KeyOnMember[];
  readonly visibleRefusals: readonly KeyOnMember[];
  readonly duplicated: readonly DuplicatedKey[];
  /** On how many keys, counted on each member, a write that was applied again would show. */
  readonly wouldShowDuplicates: number;
  readonly tornTransactions: readonly TornOnMember[];
  /** Writes of unknown outcome that are missing on some completely read member. */
  readonly unknownLost: ReadonlySet<WriteEntry>;
}

/** What is seen where nothing may be concluded. */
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

/** What else is to be known of the writes. */
export interface Rules {
  /** Whether the drill lets a write be put anew. */
  readonly isExempt: IsExempt;
  /** Whether a write lies beyond the recovery point. */
  readonly isAfterPoint: (write: WriteEntry) => boolean;
  /** Writes that may have taken effect only after the first pass (key-histories.ts). */
  readonly late: ReadonlySet<WriteEntry>;
  /** Infinity when it was never begun. */
  readonly runbookBeganAtMs: number;
}

/** Examines all members that were read completely. */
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
    // Members that hold the same share the map (read-backs.ts): what is so once is so of each of them.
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

/** What a member's state says of the keys. */
interface Explained {
  /** Those of which it says more than that their acknowledged writes are kept. */
  readonly keys: readonly { readonly key: string; readonly verdict: KeyVerdict }[];
  /** Those that nobody wrote. */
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
    if (wouldShow(history, held, verdict, isExempt)) wouldShowDuplicates++;
    const duplicate = duplicateOf(history, held, verdict, isExempt);
    if (duplicate !== null) duplicates.push({ key, duplicate });
  }
  const foreign = found === heldKeys.size ? [] : [...heldKeys.keys()].filter((key) => !byKey.has(key));
  // A store that went back further than it may lacks all that came later until the runbook began, whatever had to be kept.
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
  // A key that is explained otherwise then may show that another transaction is not there either, and so on.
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

// Whether a member holds what only a write that was applied again explains: a log entry applied twice, a runbook that dumps
// and puts. Not its business: what reads saw of it in between (read-faults.ts).

/** How it shows that a write was applied again. */
type Duplicate =
  /** An acknowledged put is held at another revision than the one that its writer was told. */
  | { readonly kind: "rewritten"; readonly acknowledged: string; readonly held: string }
  /** The store counts more puts of the key than were ever sent up to the one that is held, also to nobody's knowledge. */
  | { readonly kind: "put-again"; readonly sent: number; readonly version: string };

/** Whether the drill lets a write be put anew. */
type IsExempt = (write: WriteEntry) => boolean;

/**
 * What proves that a write of this key was applied again; null when nothing does.
 *
 * All puts that were sent count, whatever they were answered, and also those before a delete: one that was refused or
 * never answered may have been applied all the same, and a delete may be among what was lost. So nobody is accused for
 * a put that there was. A key to which anything was written that may be put anew can have any count.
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
  // One put there was: the one that is held. Nearly all keys have been put once.
  if (version === null || version === "1" || isExempt(first)) return null;
  const sent = writes.reduce((puts, write, at) => (write.op === "put" && at <= index ? puts + 1 : puts), 0);
  return BigInt(version) > BigInt(sent) ? { kind: "put-again", sent, version } : null;
}

/** Whether there is anything on record by which a write that was applied again would show. */
function wouldShow({ writes }: KeyHistory, held: HeldKey, { index }: KeyVerdict, isExempt: IsExempt): boolean {
  const [first] = writes;
  const source = writes[index];
  if (source === undefined || first === undefined) return false;
  return (held.version !== null && !isExempt(first)) || (source.revision !== null && !isExempt(source));
}

// Whether members hold transactions whole. Not its business: whether what is missing may be lost (account.ts); half a
// transaction is wrong wherever the recovery point lies, since all of it has one revision.

/** A transaction that is held in part, or not as one. */
interface TornTransaction {
  readonly id: number;
  /** Puts whose very values are there, and deletes that the absence of their keys proves. */
  readonly there: readonly WriteEntry[];
  /** Writes whose effect is certainly not there. Empty when all are there, but not at one revision. */
  readonly missing: readonly WriteEntry[];
}

/** What is to be known of single writes. */
export interface TearingRules {
  /** Whether the absence of its key proves this delete. */
  readonly isThere: (write: WriteEntry) => boolean;
  /** Whether a put may be held at another revision than its own. */
  readonly isExempt: (write: WriteEntry) => boolean;
}

/**
 * The transactions of several writes that one completely read member does not hold whole.
 *
 * Proven there is a put whose value is held, and a delete where nothing else can be why the key is absent. Proven missing
 * is a write that comes after the one that explains its key, for that one is the latest that can. Whatever was superseded,
 * and any other delete of a key that is absent, proves neither: so a transaction is accused only if one of its parts is there and another one is gone. What it was answered does not matter:
 * also one of unknown outcome is applied whole or not at all.
 * @param verdicts at least those that are not plain (`isPlain`): a transaction of which no part is in one of them is whole.
 */
function tornTransactions(
  { byKey, transactions }: Histories,
  held: ReadonlyMap<string, HeldKey>,
  verdicts: Iterable<KeyVerdict>,
  { isThere, isExempt }: TearingRules,
): readonly TornTransaction[] {
  const torn: TornTransaction[] = [];
  for (const id of concernedBy(verdicts)) {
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

/** The transactions whose writes these verdicts say something about. */
export function concernedBy(verdicts: Iterable<KeyVerdict>): ReadonlySet<number> {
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

/**
 * Of the transactions of which a part is proven missing, the deletes of absent keys: a transaction is applied whole or not
 * at all, so none of its parts explains anything. Nothing is said of one of which a part is proven to be there: that is
 * held in part, and told of as such (transactions.ts).
 * @param isThere whether the absence of its key proves this delete.
 * @param verdicts of the keys to begin with; only their transactions are looked at.
 * @param disproved those that are disproved already.
 */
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
  for (const id of concernedBy(verdicts)) {
    const parts = transactions.get(id) ?? [];
    if (parts.length < 2 || parts[0]?.outcome === "refused") continue;
    const deletes = parts.filter((one) => one.op === "delete" && !held.has(one.key) && !disproved.has(one));
    if (deletes.length === 0 || deletes.some(isThere)) continue;
    if (parts.some((one) => one.op === "put" && held.get(one.key)?.valueHash === one.valueHash)) continue;
    if (parts.some(isMissing)) found.push(...deletes);
  }
  return found;
}

/**
 * The deletes of keys that a member held in an earlier state, when the workload was silent already, and holds no more: none
 * of them had taken effect then, and nobody has sent one since.
 * @param late writes that may have taken effect only in between.
 */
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
