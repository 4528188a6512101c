import { formatMs } from "../../core/index.ts";
import type { WatchEndEntry, WatcherStoppedEntry, WatchEvent, WatchOpenEntry } from "../../ledger/index.ts";
import { waitAfterFault } from "../blame.ts";
import { broken, failed, inconclusive, inconclusiveAt, passed, skipped, THE_END, type Checks } from "../check.ts";
import { printable, type Evidence } from "../evidence.ts";
import { gapOfMember, tookNoWrite, type OpenPoint } from "../gaps.ts";
import type { Histories, KeyHistory, WriteEntry } from "../key-histories.ts";
import { keysByRevision, revisionOf, type KeysByRevision, type Revision } from "../revision.ts";

/** Clients can handle a broken, cancelled or compacted watch. They cannot detect an open watch that skips events. */
export const WATCHES: Checks<"watches-told"> = {
  "watches-told": {
    proves:
      "A watcher on each member, open since before the fault, was told every acknowledged change in order and once, or was told that its watch had ended.",
    because:
      "Watches are ordered, unique, reliable and resumable: no event is left out or comes twice, and a broken watch goes on after the last event seen. A restore to older revisions breaks that unseen (etcd-io/etcd#14303, #16028).",
    source: "https://etcd.io/docs/v3.6/learning/api_guarantees/#watch-apis",
    judges: THE_END,
    parameters: ({ deliverWithinMs, membership }) => ({ deliverWithinMs, mayGoBack: membership.revisionMayGoBack }),
    needs: "watches",
    restsOnReplies: true,
    judge: (evidence, { deliverWithinMs, mayGoBack }) => {
      const [none] = evidence.all("no-watches");
      const records = watchRecords(evidence);
      if (records.length === 0 && none !== undefined) return skipped(`There are no watches: ${none.reason}.`);
      const contradictions = records.flatMap((one) =>
        one.contradiction === null ? [] : [`${one.watcher}: ${one.contradiction}`],
      );
      if (contradictions.length > 0) return broken("The record of a watcher contradicts itself.", contradictions);
      if (evidence.account.violations.length > 0)
        return inconclusive("It is not known what the watchers had to be told.");
      const owed = expectedEvents(evidence);
      const startsAgainAtMs = mayGoBack ? (evidence.timeline.runbookStartedAtMs ?? Infinity) : Infinity;
      const judged = records.map((record) => ({
        record,
        ...watchFaults(record, owed, { deliverWithinMs, startsAgainAtMs }),
      }));
      const made = sentWrites(evidence);
      const foreign = made === null ? [] : records.flatMap((record) => foreignEvents(record, made, mayGoBack));
      const behind = judged.flatMap(({ record, overtaken }) =>
        overtaken.length === 0 ? [] : [leftBehind(record, overtaken)],
      );
      const faults = [...foreign, ...judged.flatMap((one) => one.faults), ...(mayGoBack ? [] : behind)];
      const silences = judged.flatMap((one) => one.silences);
      const deaf = silences.length === 0 ? null : notListening(evidence, deliverWithinMs);
      const certain = deaf === null ? [...faults, ...silences] : faults;
      if (certain.length > 0)
        return failed(
          `Watchers were told something wrong, or nothing: ${certain.length} time(s).`,
          certain,
          faults.length === 0 ? waitAfterFault(evidence) : undefined,
        );
      if (deaf !== null) return inconclusive(`Watchers were told nothing any more, but ${deaf}.`, silences);
      const open = openQuestions(evidence, judged);
      if (open.length > 0) return inconclusiveAt("It is not known whether every watcher was told everything.", open);
      return passed(
        [described(records, behind.length), ...records.map(describeWatcher), ...behind.map((one) => `${one}.`)].join(
          " ",
        ),
      );
    },
  },
};

type JudgedWatcher = WatchFaults & { readonly record: WatchRecord };

function openQuestions(evidence: Evidence, judged: readonly JudgedWatcher[]): readonly OpenPoint[] {
  const { ledger, nodes, startingNodes, timeline } = evidence;
  // A control run may have no fault.
  const openBeforeMs = timeline.injectedAtMs ?? Infinity;
  const overAtMs = timeline.runbookEndedAtMs ?? timeline.injectedAtMs ?? -Infinity;
  const questions: OpenPoint[] = [];
  const ask = (what: string, isUnwell = false): number =>
    questions.push({ what, gap: gapOfMember(ledger, "after-convergence", isUnwell) });
  const servedNothing = (node: string, untilMs: number): boolean =>
    tookNoWrite(ledger, node, { fromMs: untilMs, untilMs });
  if (startingNodes.length === 0) ask("no member is on record");
  for (const node of startingNodes) {
    if (!judged.some((one) => one.record.node === node)) ask(`${node} was not watched`);
  }
  const [wrote] = evidence.all("workload-stopped");
  for (const { record, owedInTheEnd } of judged) {
    const { watcher, sessions, stopped } = record;
    const [first] = sessions;
    const last = sessions.at(-1);
    if (first === undefined || first.open.atMs > openBeforeMs) ask(`${watcher} was not open before the fault`);
    else if (stopped === null) ask(`${watcher} was not stopped in order, so that its record may go on`);
    // A watcher on a node without a member sees its connection fail.
    else if (!nodes.includes(record.node)) continue;
    else if (last !== undefined && last.end?.how !== "ended" && (last.end?.atMs ?? Infinity) < overAtMs)
      ask(`${watcher} could not watch again once the runbook was over`, servedNothing(record.node, stopped.atMs));
    else if (last?.end?.how === "ended" && owedInTheEnd === 0)
      ask(
        `${watcher} was open in the end, but nothing was acknowledged that it had to be told`,
        wrote !== undefined && nodes.every((node) => servedNothing(node, wrote.atMs)),
      );
  }
  return questions;
}

/** Why the harness may have missed events for `withinMs`, or null. */
function notListening({ all }: Evidence, withinMs: number): string | null {
  const lags = all("loop-lag").map((entry) => entry.maxLagMs);
  if (lags.length === 0) return "the harness's event loop was not watched";
  const worst = lags.reduce((a, b) => Math.max(a, b));
  return worst < withinMs ? null : `the harness's own event loop lagged by ${formatMs(worst)}`;
}

function leftBehind({ watcher }: WatchRecord, overtaken: readonly ExpectedEvent[]): string {
  return `${watcher} waited for revisions to come while the store's went back: ${describeMissing(overtaken)}`;
}

function described(records: readonly WatchRecord[], behind: number): string {
  const events = records.flatMap((one) => one.sessions).reduce((sum, session) => sum + session.events.length, 0);
  return `${records.length} watchers were told ${events} changes in order, each once and ${behind === 0 ? "none left out" : `none left out but for ${behind} watcher(s) that revisions which start again leave behind, as the drill declares: clients that watch must begin anew`}.`;
}

function describeWatcher({ watcher, sessions, attempts }: WatchRecord): string {
  const ends = sessions.map((one) => one.end);
  const lost = ends.filter((end) => end?.how === "lost").length;
  const compacted = ends.filter((end) => end?.how === "cancelled" && end.compactRevision !== null).length;
  const cancelled = ends.filter((end) => end?.how === "cancelled").length - compacted;
  const refused = attempts - sessions.length;
  const parts = [
    ...(lost > 0 ? [`lost its connection ${lost} time(s)`] : []),
    ...(cancelled > 0 ? [`was cancelled ${cancelled} time(s)`] : []),
    ...(compacted > 0 ? [`was told ${compacted} time(s) that its revisions are gone`] : []),
    ...(refused > 0 ? [`was turned away ${refused} time(s)`] : []),
  ];
  const wasOpen = ends.at(-1)?.how === "ended";
  if (parts.length === 0) return `${watcher} stayed open.`;
  return `${watcher} ${parts.join(", ")} and ${wasOpen ? "went on" : "was not open in the end"}.`;
}

// Finds missing, repeated and reordered watch events. A watch must deliver every change from its start revision, and
// every change made while it is open: after a rollback it silently waits for a future revision.

interface WatchFaults {
  /** Proven by the delivered events. */
  readonly faults: readonly string[];
  /** An open watch went quiet. Counts only if the harness was listening. */
  readonly silences: readonly string[];
  /** Writes that the watch missed because revisions went back below its start revision. */
  readonly overtaken: readonly ExpectedEvent[];
  /** Writes that the final watch had to deliver; 0 if none was open. */
  readonly owedInTheEnd: number;
}

export interface WatchTerms {
  readonly deliverWithinMs: number;
  /** When revisions may be reset; Infinity for never. */
  readonly startsAgainAtMs: number;
}

function watchFaults(record: WatchRecord, owed: readonly ExpectedEvent[], options: WatchTerms): WatchFaults {
  const faults: string[] = [];
  const silences: string[] = [];
  let chain = keysByRevision();
  const overtaken: ExpectedEvent[] = [];
  let owedInTheEnd = 0;
  for (const session of record.sessions) {
    // A watch from "now" does not continue the previous one.
    if (session.open.fromRevision === null) chain = keysByRevision();
    const { wrong, highest } = inOrder(record, session, chain);
    faults.push(...wrong);
    const due = dueIn(session, owed, { deliverWithinMs: options.deliverWithinMs, highest });
    if (session.end?.how === "ended") owedInTheEnd = due.length;
    const told = chain;
    const untold = due.filter(({ revision, write }) => !told.has(revision, write.key));
    const asked = askedFrom(session);
    // After a reset, revisions are reused, so the start revision says nothing about earlier writes.
    const isAnew = session.open.atMs >= options.startsAgainAtMs;
    const isOvertaken = ({ revision, write }: ExpectedEvent): boolean =>
      asked !== null && (revision < asked || (isAnew && write.sentAtMs < options.startsAgainAtMs));
    overtaken.push(...untold.filter(isOvertaken));
    const missing = untold.filter((one) => !isOvertaken(one));
    const skippedPast = missing.filter(({ revision }) => highest !== null && revision <= highest);
    if (skippedPast.length > 0)
      faults.push(`${describeWatch(record, session)} has a gap: ${describeMissing(skippedPast)}`);
    else if (missing.length > 0) {
      const fell = highest === null ? "was taken and then silent" : `fell silent after revision ${highest}`;
      silences.push(`${describeWatch(record, session)} ${fell}: ${describeMissing(missing)}`);
    }
  }
  return { faults, silences, overtaken, owedInTheEnd };
}

function askedFrom({ open }: WatchSession): Revision | null {
  return open.fromRevision === null ? null : revisionOf(open.fromRevision);
}

interface Order {
  readonly wrong: readonly string[];
  readonly highest: Revision | null;
}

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
 * A watch that the harness closed must deliver all writes that are old enough. A broken watch must deliver all up to
 * its highest revision.
 */
function dueIn(
  session: WatchSession,
  owed: readonly ExpectedEvent[],
  { deliverWithinMs, highest }: Pick<WatchTerms, "deliverWithinMs"> & Pick<Order, "highest">,
): readonly ExpectedEvent[] {
  const { open, end } = session;
  const asked = askedFrom(session);
  const dueMs = end?.how === "ended" ? end.atMs - deliverWithinMs : null;
  const untilMs = dueMs !== null && open.atMs <= dueMs ? dueMs : null;
  return owed.filter(({ write, revision, mayBeGone }) => {
    const madeMeanwhile = write.sentAtMs > open.atMs;
    const askedFor = asked !== null && revision >= asked;
    // After a rollback, later writes can reuse revisions that this watch had passed.
    const madeLater = end !== null && write.sentAtMs >= end.atMs;
    if (mayBeGone || madeLater || !(madeMeanwhile || askedFor)) return false;
    const skippedPast = highest !== null && revision <= highest;
    return skippedPast || (untilMs !== null && write.atMs <= untilMs);
  });
}

function describeWatch({ watcher }: WatchRecord, { open }: WatchSession): string {
  const from = open.fromRevision === null ? "now" : `revision ${open.fromRevision}`;
  return `${watcher}: the watch of attempt ${open.attempt}, from ${from} on,`;
}

export interface SentWrites {
  readonly byKey: Histories["byKey"];
  readonly acknowledged: Readonly<Record<WatchEvent["op"], KeysByRevision>>;
}

/** Includes refused writes, which nothing-resurrected reports. Null if the workload had not stopped. */
function sentWrites({ all, account }: Evidence): SentWrites | null {
  if (all("workload-stopped").length === 0) return null;
  const { byKey, writes } = account.histories;
  const acknowledged = { put: keysByRevision(), delete: keysByRevision() };
  for (const { key, op, outcome, revision } of writes)
    if (outcome === "acknowledged" && revision !== null) acknowledged[op].add(revisionOf(revision), key);
  return { byKey, acknowledged };
}

/**
 * Finds events that no write explains. After a revision reset only unknown keys count, since the runbook may have
 * rewritten the others.
 */
function foreignEvents(
  { watcher, sessions }: WatchRecord,
  { acknowledged, byKey }: SentWrites,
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

interface ExpectedEvent {
  readonly write: WriteEntry;
  readonly revision: Revision;
  /** The restore may have dropped this write. */
  readonly mayBeGone: boolean;
}

/** Only puts and deletes of existing keys produce events. */
function expectedEvents({ all, timeline, account }: Evidence): readonly ExpectedEvent[] {
  const { runbookStartedAtMs } = timeline;
  const known = account.recoveryPointRevision ?? null;
  const point = known === null ? null : revisionOf(known);
  const mayBeGone = (atMs: number, revision: Revision): boolean =>
    !account.mustKeepEverything &&
    runbookStartedAtMs !== null &&
    atMs < runbookStartedAtMs &&
    (point === null || revision > point);
  /** Other checks report lost writes; the watch is not at fault. */
  const isLostPerhaps = (put: WriteEntry, { atMs }: WriteEntry): boolean =>
    mayBeGone(put.atMs, revisionOf(put.revision ?? "")) ||
    (runbookStartedAtMs !== null && put.sentAtMs < runbookStartedAtMs && atMs >= runbookStartedAtMs);
  const owed: ExpectedEvent[] = [];
  for (const entry of all("operation")) {
    if (entry.op === "get" || entry.outcome !== "acknowledged" || entry.revision === null) continue;
    const write = entry as WriteEntry;
    // Deleting a missing key produces no event.
    if (write.op === "delete") {
      const before = acknowledgedBefore(write, account.histories);
      if (before?.op !== "put" || isLostPerhaps(before, write)) continue;
    }
    const revision = revisionOf(entry.revision);
    owed.push({ write, revision, mayBeGone: mayBeGone(entry.atMs, revision) });
  }
  return owed;
}

function acknowledgedBefore(write: WriteEntry, { byKey }: Histories): WriteEntry | null {
  const writes = byKey.get(write.key)?.writes ?? [];
  for (let at = writes.lastIndexOf(write) - 1; at >= 0; at--) {
    const before = writes[at];
    if (before?.outcome === "acknowledged" && before.revision !== null) return before;
  }
  return null;
}

function describeMissing(missing: readonly ExpectedEvent[]): string {
  const [first] = missing;
  const named = first === undefined ? "" : `, the first is ${printable(first.write.key)} at revision ${first.revision}`;
  return `${missing.length} acknowledged write(s) were never told to it${named}`;
}

interface WatchSession {
  readonly open: WatchOpenEntry;
  readonly events: readonly WatchEvent[];
  readonly revisions: readonly Revision[];
  /** Null if the ledger ends first. */
  readonly end: WatchEndEntry | null;
}

interface WatchRecord {
  readonly watcher: string;
  readonly node: string;
  readonly sessions: readonly WatchSession[];
  readonly attempts: number;
  readonly stopped: WatcherStoppedEntry | null;
  /** A mismatch with the watcher's own count, which invalidates the record. */
  readonly contradiction: string | null;
}

function watchRecords({ all }: Evidence): readonly WatchRecord[] {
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
