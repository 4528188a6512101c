/** Finds missing, repeated and reordered watch events. */
import { formatMs, memoize, plural } from "../../core/index.ts";
import type { EntryOf, OperationEntry, WatchEvent } from "../../ledger/index.ts";
import { spanAfterFault } from "../blame.ts";
import { broken, failed, inconclusive, inconclusiveDueTo, passed, skipped, FULL_RUNS, type Checks } from "../check.ts";
import { printable, type Evidence } from "../evidence.ts";
import { memberGapCause, allWritesFailed, type DataGap } from "../gaps.ts";
import type { KeyHistory, WriteEntry } from "../key-histories.ts";
import { createRevisionKeySet, revisionOf, type Revision } from "../revision.ts";

/** Checks of etcd watches. A watch may disconnect or be cancelled, but it must not silently skip events. */
export const WATCH_CHECKS = {
  "watches-complete": {
    proves:
      "A watcher on each member, open since before the fault, received every acknowledged change in order and once, or was notified that its watch had ended.",
    reason:
      "Watches are ordered, unique, reliable and resumable: no event is left out or comes twice, and a broken watch goes on after the last event seen. A restore to older revisions breaks that unseen (etcd-io/etcd#14303, #16028).",
    source: "https://etcd.io/docs/v3.6/learning/api_guarantees/#watch-apis",
    appliesTo: FULL_RUNS,
    parameters: ({ deliverWithinMs, membership }) => ({ deliverWithinMs, mayGoBack: membership.revisionMayGoBack }),
    needs: "watches",
    ignoresUnansweredWrites: true,
    judge: (evidence, { deliverWithinMs, mayGoBack }) => {
      const [noWatches] = evidence.all("no-watches");
      const records = groupByWatcher(evidence);
      if (records.length === 0 && noWatches !== undefined) return skipped(`There are no watches: ${noWatches.reason}.`);
      const contradictions = records.flatMap((record) => describeCountMismatch(record) ?? []);
      if (contradictions.length > 0) return broken("The record of a watcher contradicts itself.", contradictions);
      if (evidence.audit.violations.length > 0) {
        return inconclusive("Could not determine which events the watches should have delivered.");
      }
      const requiredEvents = expectedEvents(evidence);
      const resetAtMs = mayGoBack ? (evidence.audit.rollbackEndMs ?? Infinity) : Infinity;
      const results = records.map((record) => judgeWatcher(record, requiredEvents, deliverWithinMs, resetAtMs));
      const strays = describePhantomEvents(evidence, records, mayGoBack);
      const stuckWatches = results.flatMap(({ watcher, missedBelowStart }) =>
        missedBelowStart.length === 0
          ? []
          : `${watcher} waited for a future revision after the store's revision went back: ${describeMissing(missedBelowStart)}`,
      );
      const missedWrites = new Set(results.flatMap(({ missedBelowStart }) => missedBelowStart));
      const missedText = `Watches missed ${plural(missedWrites.size, "acknowledged write")}`;
      const errors = [...strays, ...results.flatMap((finding) => finding.errors), ...(mayGoBack ? [] : stuckWatches)];
      const silences = results.flatMap((finding) => finding.silences);
      const stallReason = silences.length === 0 ? null : describeHarnessStall(evidence, deliverWithinMs);
      const provenErrors = stallReason === null ? [...errors, ...silences] : errors;
      const waitSpan = errors.length === 0 ? spanAfterFault(evidence) : undefined;
      if (provenErrors.length > 0) {
        return failed(
          stuckWatches.length > 0 && !mayGoBack
            ? `${missedText}, because the revision went back.`
            : `Watchers missed events or received wrong ones in ${plural(provenErrors.length, "case")}.`,
          provenErrors,
          waitSpan,
        );
      }
      if (stallReason !== null) return inconclusive(`Watchers stopped receiving events, but ${stallReason}.`, silences);
      const dataGaps = evidenceGaps(evidence, results);
      if (dataGaps.length > 0) {
        return inconclusiveDueTo("It is not known whether every watcher received every event.", dataGaps);
      }
      const eventCount = records.reduce((sum, record) => sum + record.events, 0);
      const exceptClause = ` but for ${plural(stuckWatches.length, "watcher")} stranded by the revision reset, as the drill declares: clients must restart their watches`;
      const summary = `${records.length} watchers received ${eventCount} changes in order, each once and none left out${stuckWatches.length > 0 ? exceptClause : ""}.`;
      return {
        ...passed([summary, ...records.map(describeWatcher), ...stuckWatches.map((note) => `${note}.`)].join(" ")),
        ...(missedWrites.size > 0 && { allowed: `${missedText} after that.` }),
      };
    },
  },
} satisfies Partial<Checks>;

type WatchRecord = ReturnType<typeof groupByWatcher>[number];
type JudgedWatcher = ReturnType<typeof judgeWatcher>;

/** Groups the ledger's watch entries by watcher, and then into sessions: one for each watch that a member accepted. */
function groupByWatcher({ all }: Evidence) {
  return [...Map.groupBy(all("watch-open"), (entry) => entry.watcher)].map(([watcher, attempts]) => {
    const batches = all("watch-events").filter((entry) => entry.watcher === watcher);
    const sessions = attempts
      .filter((openEntry) => openEntry.opened)
      .map((openEntry) => ({
        open: openEntry,
        batches: batches.filter(({ attempt }) => attempt === openEntry.attempt),
        end: all("watch-end").find((entry) => entry.watcher === watcher && entry.attempt === openEntry.attempt) ?? null,
      }));
    const stopEntry = all("watcher-stopped").findLast((entry) => entry.watcher === watcher) ?? null;
    const events = countEvents(batches);
    return { watcher, node: attempts[0]?.node ?? "", sessions, attempts: attempts.length, events, stopped: stopEntry };
  });
}

function countEvents(batches: readonly EntryOf<"watch-events">[]): number {
  return batches.reduce((sum, { events }) => sum + events.length, 0);
}

/** Describes a mismatch between the ledger and the watcher's own counts, or returns null. */
function describeCountMismatch({ attempts, events, sessions, stopped, watcher }: WatchRecord): string | null {
  const orphanEventCount = events - countEvents(sessions.flatMap(({ batches }) => batches));
  if (orphanEventCount !== 0) return `${watcher}: ${orphanEventCount} events belong to no watch that was opened`;
  if (stopped === null) return null;
  if (stopped.attempts !== attempts) {
    return `${watcher}: it made ${stopped.attempts} attempts, and ${attempts} are recorded`;
  }
  if (stopped.events !== events) return `${watcher}: it saw ${stopped.events} events, and ${events} are recorded`;
  const openWatch = sessions.find((session) => session.end === null);
  return openWatch === undefined
    ? null
    : `${watcher}: the end of its attempt ${openWatch.open.attempt} is not recorded`;
}

function evidenceGaps(evidence: Evidence, watchers: readonly JudgedWatcher[]): readonly DataGap[] {
  const { ledger, nodes, startingNodes, timeline } = evidence;
  // The watches must be open before the fault. In a run without a fault, there is no such limit.
  const mustOpenByMs = timeline.injectedAtMs ?? Infinity;
  const endedAtMs = timeline.runbookEndedAtMs ?? timeline.injectedAtMs ?? -Infinity;
  const gaps: DataGap[] = [];
  const addGap = (description: string, isUnhealthy = false): number =>
    gaps.push({ description, gap: memberGapCause(ledger, "after-convergence", isUnhealthy) });
  const isFailingWrites = (node: string, untilMs: number): boolean =>
    allWritesFailed(ledger, node, { fromMs: untilMs, untilMs });
  if (startingNodes.length === 0) addGap("no member is recorded");
  for (const node of startingNodes) {
    if (!watchers.some((finding) => finding.node === node)) addGap(`${node} was not watched`);
  }
  const [workloadEnd] = evidence.all("workload-stopped");
  for (const { watcher, sessions, stopped, dueCountOfLastWatch, ...record } of watchers) {
    const [firstWatch] = sessions;
    const lastWatch = sessions.at(-1);
    if (firstWatch === undefined || firstWatch.open.atMs > mustOpenByMs) {
      addGap(`${watcher} was not open before the fault`);
    } else if (stopped === null) {
      addGap(`${watcher} did not stop cleanly, so its record may be incomplete`);
    }
    // Skip nodes that no longer host a member: their watchers got a connection error.
    else if (!nodes.includes(record.node)) {
      continue;
    } else if (
      lastWatch !== undefined &&
      lastWatch.end?.how !== "ended" &&
      (lastWatch.end?.atMs ?? Infinity) < endedAtMs
    ) {
      addGap(`${watcher} could not watch again once the runbook was over`, isFailingWrites(record.node, stopped.atMs));
    } else if (lastWatch?.end?.how === "ended" && dueCountOfLastWatch === 0) {
      addGap(
        `${watcher} was open in the end, but nothing was acknowledged that it had to receive`,
        workloadEnd !== undefined && nodes.every((node) => isFailingWrites(node, workloadEnd.atMs)),
      );
    }
  }
  return gaps;
}

/** Describes a stall of the harness that may have delayed watch events. Returns null if a stall is ruled out. */
function describeHarnessStall({ all }: Evidence, deadlineMs: number): string | null {
  const lags = all("loop-lag").map((entry) => entry.maxLagMs);
  if (lags.length === 0) return "the harness's event loop was not watched";
  const maxLagMs = lags.reduce((a, b) => Math.max(a, b));
  return maxLagMs < deadlineMs ? null : `the harness's own event loop lagged by ${formatMs(maxLagMs)}`;
}

function describeWatcher({ watcher, sessions, attempts }: WatchRecord): string {
  const sessionEnds = sessions.map((session) => session.end);
  const disconnectCount = sessionEnds.filter((end) => end?.how === "lost").length;
  const compactionCount = sessionEnds.filter((end) => end?.how === "cancelled" && end.compactRevision !== null).length;
  const otherCancelCount = sessionEnds.filter((end) => end?.how === "cancelled").length - compactionCount;
  const refusedCount = attempts - sessions.length;
  const parts = [
    ...(disconnectCount > 0 ? [`lost its connection ${plural(disconnectCount, "time")}`] : []),
    ...(otherCancelCount > 0 ? [`was cancelled ${plural(otherCancelCount, "time")}`] : []),
    ...(compactionCount > 0 ? [`hit a compacted revision ${plural(compactionCount, "time")}`] : []),
    ...(refusedCount > 0 ? [`was refused ${plural(refusedCount, "time")}`] : []),
  ];
  const wasOpenAtEnd = sessionEnds.at(-1)?.how === "ended";
  if (parts.length === 0) return `${watcher} stayed open.`;
  return `${watcher} ${parts.join(", ")} and ${wasOpenAtEnd ? "went on" : "was not open in the end"}.`;
}

/**
 * Checks one watcher's events. A watch must deliver every change from its start revision on, and every change made
 * while it is open. `resetAtMs` is the time from which revisions are allowed to go back, or else Infinity.
 */
function judgeWatcher(record: WatchRecord, expected: readonly ExpectedEvent[], withinMs: number, resetAtMs: number) {
  /** Duplicates, gaps and wrong order among the delivered events. */
  const errors: string[] = [];
  /** Open watches that stopped delivering events. They count as failures only if the harness itself did not stall. */
  const silences: string[] = [];
  /** Writes that the watch missed because revisions went back below its start revision. */
  const eventsBeforeWatchStart: ExpectedEvent[] = [];
  /** How many writes the watcher's last watch had to deliver. 0 if no watch was open at the end. */
  let finalDueCount = 0;
  let seenEvents = createRevisionKeySet();
  for (const { open: openEntry, batches, end } of record.sessions) {
    const startRevision = openEntry.fromRevision === null ? null : revisionOf(openEntry.fromRevision);
    // A watch without a start revision does not resume the previous watch.
    if (startRevision === null) seenEvents = createRevisionKeySet();
    let maxRevision: Revision = -1;
    const addViolation = (event: WatchEvent, problem: string): number =>
      errors.push(`${describeEvent(record, event)} came ${problem}`);
    for (const { events } of batches) {
      for (const event of events) {
        const revision = revisionOf(event.revision);
        if (seenEvents.add(revision, event.key)) {
          addViolation(event, "twice");
        } else if (revision < maxRevision) {
          addViolation(event, `after revision ${maxRevision}`);
        } else if (startRevision !== null && revision < startRevision) {
          addViolation(event, `to a watch from revision ${startRevision} on`);
        }
        if (revision > maxRevision) maxRevision = revision;
      }
    }

    // A watch must deliver every write up to its last delivered revision and, if it stayed open, every overdue write.
    const deadlineMs = end?.how === "ended" && openEntry.atMs <= end.atMs - withinMs ? end.atMs - withinMs : -Infinity;
    const dueEvents = expected.filter(({ write, revision }) => {
      const isInWatchRange = write.sentAtMs > openEntry.atMs || (startRevision !== null && revision >= startRevision);
      // Ignore writes sent after the watch ended. After a restore they can reuse revisions that the watch had passed.
      const isAfterWatchEnd = end !== null && write.sentAtMs >= end.atMs;
      return isInWatchRange && !isAfterWatchEnd && (revision <= maxRevision || write.atMs <= deadlineMs);
    });
    if (end?.how === "ended") finalDueCount = dueEvents.length;
    const unseenEvents = dueEvents.filter(({ revision, write }) => !seenEvents.has(revision, write.key));
    // A write precedes the watch's start if its revision is lower, or if a restore reset the revisions in between.
    const isBeforeWatchStart = ({ revision, write }: ExpectedEvent): boolean =>
      startRevision !== null &&
      (revision < startRevision || (openEntry.atMs >= resetAtMs && write.sentAtMs < resetAtMs));
    eventsBeforeWatchStart.push(...unseenEvents.filter(isBeforeWatchStart));
    const missedEvents = unseenEvents.filter((expectedEvent) => !isBeforeWatchStart(expectedEvent));
    const eventsInGap = missedEvents.filter(({ revision }) => revision <= maxRevision);
    const watchLabel = `${record.watcher}: the watch of attempt ${openEntry.attempt}, from ${startRevision === null ? "now" : `revision ${startRevision}`} on,`;
    const silenceText = maxRevision < 0 ? "was accepted and then silent" : `fell silent after revision ${maxRevision}`;
    if (eventsInGap.length > 0) errors.push(`${watchLabel} has a gap: ${describeMissing(eventsInGap)}`);
    else if (missedEvents.length > 0) silences.push(`${watchLabel} ${silenceText}: ${describeMissing(missedEvents)}`);
  }
  return { ...record, errors, silences, missedBelowStart: eventsBeforeWatchStart, dueCountOfLastWatch: finalDueCount };
}

function describeEvent({ watcher }: WatchRecord, { key, op, revision }: WatchEvent): string {
  return `${watcher}: ${op} of ${printable(key)} at revision ${revision}`;
}

/** Finds events that match no recorded write. Refused writes are left to the no-stale-values check. */
function* describePhantomEvents({ audit, all }: Evidence, records: readonly WatchRecord[], mayGoBack: boolean) {
  // Skip this if the workload never stopped cleanly, because the ledger may then lack some writes.
  if (all("workload-stopped").length === 0) return;
  const phantomReason = (event: WatchEvent): string | null =>
    whyPhantom(event, audit.histories.byKey.get(event.key), mayGoBack);
  // Identical batches share one array (ledger/reader.ts), so cache the result per array.
  const findPhantomEvents = memoize((events: readonly WatchEvent[]) => events.filter(phantomReason));
  for (const record of records) {
    for (const { atMs, events } of record.sessions.flatMap(({ batches }) => batches)) {
      for (const event of audit.isUndone(atMs) ? [] : findPhantomEvents(events)) {
        yield `${describeEvent(record, event)} ${phantomReason(event)}`;
      }
    }
  }
}

function whyPhantom({ op, revision }: WatchEvent, history: KeyHistory | undefined, mayGoBack: boolean): string | null {
  if (history === undefined) return "is of a key that nobody wrote";
  const mayBeCause = (write: WriteEntry): boolean =>
    write.op === op && (write.revision === revision || write.revision === null || write.outcome !== "acknowledged");
  // If the runbook may reset revisions, it may also have rewritten any known key, which explains the event.
  if (mayGoBack || history.writes.some(mayBeCause)) return null;
  if (history.writes.every((write) => write.op !== op)) return "is a change that nobody made";
  const writeAtRevision = history.writes.find(
    (write) => write.outcome === "acknowledged" && write.revision === revision,
  );
  return writeAtRevision === undefined ? null : `was acknowledged as a ${writeAtRevision.op}`;
}

interface ExpectedEvent {
  readonly write: WriteEntry;
  readonly revision: Revision;
}

/** Lists the events that watches must deliver: all puts, and deletes of existing keys, except writes that may be lost. */
function expectedEvents({ audit, all, plan }: Evidence): readonly ExpectedEvent[] {
  const runbookStartMs = audit.rollbackEndMs ?? -Infinity;
  const lastKeptRevision =
    plan.recoveryPoint.kind === "everything" ? Infinity : revisionOf(audit.recoveryPointRevision ?? "-1");
  const isAckedWrite = (operation: OperationEntry): operation is WriteEntry & { readonly revision: string } =>
    operation.op !== "get" && operation.outcome === "acknowledged" && operation.revision !== null;
  const events: ExpectedEvent[] = [];
  for (const write of all("operation").filter(isAckedWrite)) {
    if (write.op === "delete") {
      const writes = audit.histories.byKey.get(write.key)?.writes ?? [];
      const put = writes.slice(0, writes.indexOf(write)).findLast(isAckedWrite);
      // Expect no delete event if the recovery may have lost the key. Other checks report that loss.
      if (put?.op !== "put" || (put.sentAtMs < runbookStartMs && write.atMs >= runbookStartMs)) continue;
      if (put.atMs < runbookStartMs && revisionOf(put.revision) > lastKeptRevision) continue;
    }
    const revision = revisionOf(write.revision);
    if (audit.isUndone(write.atMs)) continue;
    if (write.atMs >= runbookStartMs || revision <= lastKeptRevision) events.push({ write, revision });
  }
  return events;
}

function describeMissing(events: readonly ExpectedEvent[]): string {
  const [event] = events;
  const firstEventClause =
    event === undefined ? "" : `, the first is ${printable(event.write.key)} at revision ${event.revision}`;
  return `${plural(events.length, "acknowledged write")} never arrived${firstEventClause}`;
}
