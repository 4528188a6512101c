/**
 * What a watcher was told wrongly, or not told: events out of order, given twice, left out, or none at all.
 *
 * A watch that was taken owes its watcher every change from the revision that was asked for on; and every change that
 * is made while it is open, whatever its revision: a member of a store whose revisions went back takes a watch "from a
 * revision to come" and is silent until then, and the watcher cannot tell that from a store where nothing happens.
 */
import type { WatchEndEntry, WatcherStoppedEntry, WatchEvent, WatchOpenEntry } from "../ledger/index.ts";
import { printable, type Evidence } from "./evidence.ts";
import type { Histories, KeyHistory, WriteEntry } from "./key-histories.ts";
import { keysByRevision, revisionOf, type KeysByRevision, type Revision } from "./revision.ts";

/** What is wrong with one watcher, in sentences; and how much of it was put to the proof. */
export interface WatchFaults {
  /** Proven by what was delivered: out of order, twice, or later changes and not these. */
  readonly faults: readonly string[];
  /** Nothing came any more, although the watch was open: proven only if the harness did listen. */
  readonly silences: readonly string[];
  /**
   * Acknowledged writes that a watch was open for and was never told, because their revisions lie before the one that it
   * asked for: the store's revisions went back.
   */
  readonly overtaken: readonly OwedWrite[];
  /** Acknowledged writes that its last watch, which we ended, had to deliver; 0 when it was not open in the end. */
  readonly owedInTheEnd: number;
}

/** What a watcher may be held to. */
export interface WatchTerms {
  readonly deliverWithinMs: number;
  /** From when on revisions may start again lower, as the drill declares: the runbook's beginning. Infinity: never. */
  readonly startsAgainAtMs: number;
}

/** Holds one watcher's record against what it was owed. */
export function watchFaults(record: WatchRecord, owed: readonly OwedWrite[], options: WatchTerms): WatchFaults {
  const faults: string[] = [];
  const silences: string[] = [];
  let chain = keysByRevision();
  const overtaken: OwedWrite[] = [];
  let owedInTheEnd = 0;
  for (const session of record.sessions) {
    // A watch that begins anew does not go on from the one before: it knows nothing of what that one was told.
    if (session.open.fromRevision === null) chain = keysByRevision();
    const { wrong, highest } = inOrder(record, session, chain);
    faults.push(...wrong);
    const due = dueIn(session, owed, { deliverWithinMs: options.deliverWithinMs, highest });
    if (session.end?.how === "ended") owedInTheEnd = due.length;
    const told = chain;
    const untold = due.filter(({ revision, write }) => !told.has(revision, write.key));
    const asked = askedFrom(session);
    // A store that starts revisions again gives those of before to other changes: what a watch of then asks for tells
    // nothing of the writes that were sent before it.
    const isAnew = session.open.atMs >= options.startsAgainAtMs;
    const isOvertaken = ({ revision, write }: OwedWrite): boolean =>
      asked !== null && (revision < asked || (isAnew && write.sentAtMs < options.startsAgainAtMs));
    overtaken.push(...untold.filter(isOvertaken));
    const missing = untold.filter((one) => !isOvertaken(one));
    const passed = missing.filter(({ revision }) => highest !== null && revision <= highest);
    if (passed.length > 0) faults.push(`${describeWatch(record, session)} has a gap: ${describeMissing(passed)}`);
    else if (missing.length > 0) {
      const fell = highest === null ? "was taken and then silent" : `fell silent after revision ${highest}`;
      silences.push(`${describeWatch(record, session)} ${fell}: ${describeMissing(missing)}`);
    }
  }
  return { faults, silences, overtaken, owedInTheEnd };
}

/** The revision that a watch asked for; null: from now on. */
function askedFrom({ open }: WatchSession): Revision | null {
  return open.fromRevision === null ? null : revisionOf(open.fromRevision);
}

/** What one watch delivered. */
interface Order {
  /** Events that go back or come again. */
  readonly wrong: readonly string[];
  /** The highest revision among them; null without any. */
  readonly highest: Revision | null;
}

/** Looks through the events of one watch; adds them to what the chain of watches has delivered. */
function inOrder({ watcher }: WatchRecord, session: WatchSession, chain: KeysByRevision): Order {
  const wrong: string[] = [];
  const asked = askedFrom(session);
  let highest: Revision | null = null;
  for (const [index, { key, op, revision }] of session.events.entries()) {
    const at = session.revisions[index] ?? 0;
    const accuse = (how: string): number =>
      wrong.push(`${watcher}: ${op} of ${printable(key)} at revision ${revision} came ${how}`);
    if (chain.add(at, key)) accuse("twice");
    else if (highest !== null && at < highest) accuse(`after revision ${highest}`);
    else if (asked !== null && at < asked) accuse(`to a watch from revision ${asked} on`);
    if (highest === null || at > highest) highest = at;
  }
  return { wrong, highest };
}

/**
 * What this watch had to deliver: if we ended it, all that was acknowledged long enough before that, once it had been open
 * for as long; if it broke, all up to the highest revision that it did deliver, since a watch is told everything in order.
 */
function dueIn(
  session: WatchSession,
  owed: readonly OwedWrite[],
  { deliverWithinMs, highest }: Pick<WatchTerms, "deliverWithinMs"> & Pick<Order, "highest">,
): readonly OwedWrite[] {
  const { open, end } = session;
  const asked = askedFrom(session);
  const dueMs = end?.how === "ended" ? end.atMs - deliverWithinMs : null;
  const untilMs = dueMs !== null && open.atMs <= dueMs ? dueMs : null;
  return owed.filter(({ write, revision, mayBeGone }) => {
    const madeMeanwhile = write.sentAtMs > open.atMs;
    const askedFor = asked !== null && revision >= asked;
    // In a store whose revisions went back, what was made after this watch may have revisions that it had passed.
    const madeLater = end !== null && write.sentAtMs >= end.atMs;
    if (mayBeGone || madeLater || !(madeMeanwhile || askedFor)) return false;
    const passed = highest !== null && revision <= highest;
    return passed || (untilMs !== null && write.atMs <= untilMs);
  });
}

function describeWatch({ watcher }: WatchRecord, { open }: WatchSession): string {
  const from = open.fromRevision === null ? "now" : `revision ${open.fromRevision}`;
  return `${watcher}: the watch of attempt ${open.attempt}, from ${from} on,`;
}

/** What the workload may have changed. */
export interface MadeWrites {
  readonly byKey: Histories["byKey"];
  /** What was acknowledged at a revision, which explains nearly every event. */
  readonly acknowledged: Readonly<Record<WatchEvent["op"], KeysByRevision>>;
}

/**
 * Everything that the workload sent. Also what was refused: a member that tells of it was given it, so that the harness's
 * own table of outcomes is wrong, which nothing-resurrected says. Null before the workload was stopped: more may have been sent.
 */
export function madeWrites({ all, account }: Evidence): MadeWrites | null {
  if (all("workload-stopped").length === 0) return null;
  const { byKey, writes } = account.histories;
  const acknowledged = { put: keysByRevision(), delete: keysByRevision() };
  for (const { key, op, outcome, revision } of writes)
    if (outcome === "acknowledged" && revision !== null) acknowledged[op].add(revisionOf(revision), key);
  return { byKey, acknowledged };
}

/**
 * One sentence for each event of a key that nobody wrote, of a kind of change that nobody made to its key, or of another
 * kind than the one write that was acknowledged at its revision. `revisionsStartAgain`: one revision may then stand for two
 * changes, and the runbook may have cleared keys to put them anew, so that only a foreign key proves anything.
 */
export function foreignEvents(
  { watcher, sessions }: WatchRecord,
  { acknowledged, byKey }: MadeWrites,
  revisionsStartAgain: boolean,
): readonly string[] {
  const foreign: string[] = [];
  for (const { events, revisions } of sessions) {
    for (const [index, event] of events.entries()) {
      const { key, op, revision } = event;
      if (acknowledged[op].has(revisions[index] ?? 0, key)) continue;
      const why = whyForeign(event, byKey.get(key), revisionsStartAgain);
      if (why !== null) foreign.push(`${watcher}: ${op} of ${printable(key)} at revision ${revision} ${why}`);
    }
  }
  return foreign;
}

/** Null when a write of the key may have made the change. */
function whyForeign(
  { op, revision }: WatchEvent,
  history: KeyHistory | undefined,
  revisionsStartAgain: boolean,
): string | null {
  if (history === undefined) return "is of a key that nobody wrote";
  if (revisionsStartAgain) return null;
  const alike = history.writes.filter((write) => write.op === op);
  if (alike.length === 0) return "is a change that nobody made";
  if (alike.some((write) => write.outcome !== "acknowledged" || write.revision === null)) return null;
  const there = history.writes.filter((write) => write.outcome === "acknowledged" && write.revision === revision);
  const kinds = new Set(there.map((write) => write.op));
  return kinds.size === 0 || kinds.has(op) ? null : `was acknowledged as a ${[...kinds].join(", ")}`;
}

/** A write that every watch of its time owes its watcher. */
export interface OwedWrite {
  readonly write: WriteEntry;
  readonly revision: Revision;
  /** Acknowledged before the runbook began and not known to be within the recovery point: it may be lost by design. */
  readonly mayBeGone: boolean;
}

/** The acknowledged writes that made a revision: puts, and deletes of a key that was certainly there. */
export function owedWrites({ all, timeline, account }: Evidence): readonly OwedWrite[] {
  const { runbookStartedAtMs } = timeline;
  const known = account.recoveryPointRevision ?? null;
  const point = known === null ? null : revisionOf(known);
  const mayBeGone = (atMs: number, revision: Revision): boolean =>
    !account.mustKeepEverything &&
    runbookStartedAtMs !== null &&
    atMs < runbookStartedAtMs &&
    (point === null || revision > point);
  /** What was put before the runbook may be lost by it, by design or not: other checks say so, and it is no fault of a watch. */
  const isLostPerhaps = (put: WriteEntry, { atMs }: WriteEntry): boolean =>
    mayBeGone(put.atMs, revisionOf(put.revision ?? "")) ||
    (runbookStartedAtMs !== null && put.sentAtMs < runbookStartedAtMs && atMs >= runbookStartedAtMs);
  const owed: OwedWrite[] = [];
  for (const entry of all("operation")) {
    if (entry.op === "get" || entry.outcome !== "acknowledged" || entry.revision === null) continue;
    const write = entry as WriteEntry;
    // A delete that finds nothing changes nothing and is told to nobody.
    if (write.op === "delete") {
      const before = acknowledgedBefore(write, account.histories);
      if (before?.op !== "put" || isLostPerhaps(before, write)) continue;
    }
    const revision = revisionOf(entry.revision);
    owed.push({ write, revision, mayBeGone: mayBeGone(entry.atMs, revision) });
  }
  return owed;
}

/** The last write of the same key before this one that was acknowledged at a revision. */
function acknowledgedBefore(write: WriteEntry, { byKey }: Histories): WriteEntry | null {
  const writes = byKey.get(write.key)?.writes ?? [];
  for (let at = writes.lastIndexOf(write) - 1; at >= 0; at--) {
    const before = writes[at];
    if (before?.outcome === "acknowledged" && before.revision !== null) return before;
  }
  return null;
}

/** How many they are, and the first by name. */
export function describeMissing(missing: readonly OwedWrite[]): string {
  const [first] = missing;
  const named = first === undefined ? "" : `, the first is ${printable(first.write.key)} at revision ${first.revision}`;
  return `${missing.length} acknowledged write(s) were never told to it${named}`;
}

// What each watcher saw, put together from its entries. Not its business: whether it is right (watch-faults.ts).

/** One open watch, from the member's yes to its end. */
interface WatchSession {
  readonly open: WatchOpenEntry;
  /** In the order in which they came. */
  readonly events: readonly WatchEvent[];
  /** Of each event. */
  readonly revisions: readonly Revision[];
  /** Null when the record ends before the watch does. */
  readonly end: WatchEndEntry | null;
}

/** One watcher. */
export interface WatchRecord {
  readonly watcher: string;
  readonly node: string;
  readonly sessions: readonly WatchSession[];
  readonly attempts: number;
  /** Null when it was not stopped in order. */
  readonly stopped: WatcherStoppedEntry | null;
  /** How the entries contradict the watcher's own count; null when they do not. Then nothing is held against anybody. */
  readonly contradiction: string | null;
}

/** Every watcher on record, in the order of their first entries. */
export function watchRecords({ all }: Evidence): readonly WatchRecord[] {
  const opens = Map.groupBy(all("watch-open"), (one) => one.watcher);
  const events = Map.groupBy(all("watch-events"), (one) => one.watcher);
  const ends = Map.groupBy(all("watch-end"), (one) => one.watcher);
  const stops = Map.groupBy(all("watcher-stopped"), (one) => one.watcher);
  return [...opens].map(([watcher, attempts]): WatchRecord => {
    const delivered = Map.groupBy(events.get(watcher) ?? [], (one) => one.attempt);
    const own = ends.get(watcher) ?? [];
    const sessions = attempts
      .filter((open) => open.opened)
      .map((open) => {
        const told = (delivered.get(open.attempt) ?? []).flatMap((entry) => entry.events);
        const end = own.find((one) => one.attempt === open.attempt) ?? null;
        return { open, events: told, revisions: told.map((one) => revisionOf(one.revision)), end };
      });
    const stopped = stops.get(watcher)?.at(-1) ?? null;
    const count = (events.get(watcher) ?? []).reduce((sum, entry) => sum + entry.events.length, 0);
    const contradiction = contradictionOf(stopped, attempts.length, count, sessions);
    return { watcher, node: attempts[0]?.node ?? "", sessions, attempts: attempts.length, stopped, contradiction };
  });
}

function contradictionOf(
  stopped: WatcherStoppedEntry | null,
  attempts: number,
  events: number,
  sessions: readonly WatchSession[],
): string | null {
  const heard = sessions.reduce((sum, session) => sum + session.events.length, 0);
  if (heard !== events) return `${events - heard} events belong to no watch that was opened`;
  if (stopped === null) return null;
  if (stopped.attempts !== attempts) return `it made ${stopped.attempts} attempts, and ${attempts} are on record`;
  if (stopped.events !== events) return `it saw ${stopped.events} events, and ${events} are on record`;
  const open = sessions.find((session) => session.end === null);
  return open === undefined ? null : `the end of its attempt ${open.open.attempt} is not on record`;
}
