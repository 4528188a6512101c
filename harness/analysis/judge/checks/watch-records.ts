/** Collects what the ledger records about each watcher. */
import { plural } from "../../../core/index.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import type { Evidence } from "../evidence.ts";

/** One watch that a member accepted. */
export interface WatchSession {
  readonly open: EntryOf<"watch-open">;
  readonly batches: readonly EntryOf<"watch-events">[];
  readonly end: EntryOf<"watch-end"> | null;
}

export interface WatchRecord {
  /** The watcher's name in messages, such as `watcher-etcd-1`. */
  readonly watcher: string;
  readonly node: string;
  readonly sessions: readonly WatchSession[];
  /** How often the watcher tried to open a watch. */
  readonly attempts: number;
  /** How many events it received. */
  readonly events: number;
  readonly stopped: EntryOf<"watcher-stopped"> | null;
}

/** Groups the ledger's watch entries by watcher, and then into sessions. */
export function groupByWatcher({ all, hostOf }: Evidence): readonly WatchRecord[] {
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
    const node = attempts[0]?.node ?? "";
    const name = `watcher-${hostOf(node)}`;
    return { watcher: name, node, sessions, attempts: attempts.length, events, stopped: stopEntry };
  });
}

function countEvents(batches: readonly EntryOf<"watch-events">[]): number {
  return batches.reduce((sum, { events }) => sum + events.length, 0);
}

/** Describes a mismatch between the ledger and the watcher's own counts, or returns null. */
export function describeCountMismatch({ attempts, events, sessions, stopped, watcher }: WatchRecord): string | null {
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

export function describeWatcher({ watcher, sessions, attempts }: WatchRecord): string {
  const sessionEnds = sessions.map((session) => session.end);
  const disconnectCount = sessionEnds.filter((end) => end?.how === "lost").length;
  const compactionCount = sessionEnds.filter((end) => end?.how === "cancelled" && end.compactRevision !== null).length;
  const otherCancelCount = sessionEnds.filter((end) => end?.how === "cancelled").length - compactionCount;
  const refusedCount = attempts - sessions.length;

  const parts: string[] = [];
  if (disconnectCount > 0) parts.push(`lost its connection ${plural(disconnectCount, "time")}`);
  if (otherCancelCount > 0) parts.push(`was cancelled ${plural(otherCancelCount, "time")}`);
  if (compactionCount > 0) parts.push(`hit a compacted revision ${plural(compactionCount, "time")}`);
  if (refusedCount > 0) parts.push(`was refused ${plural(refusedCount, "time")}`);
  if (parts.length === 0) return `${watcher} stayed open.`;

  const wasOpenAtEnd = sessionEnds.at(-1)?.how === "ended";
  return `${watcher} ${parts.join(", ")} and ${wasOpenAtEnd ? "resumed" : "was not open at the end"}.`;
}
