/**
 * One watcher per member. Like etcd's client (client/v3/watch.go), it resumes after the last revision that it saw.
 * After a compaction it restarts from now.
 */
import { endpointOf, endpointsOf, startingMembers, stoppingOnce, WORKLOAD_PREFIX } from "./clients.ts";
import type { RunContext } from "../core/index.ts";
import type { Recorder, WatchEvent } from "../ledger/index.ts";
import type { Cluster, WatchEnd, Watches } from "../system/index.ts";

/** etcd's client waits up to 100 ms. A longer wait keeps an outage from filling the ledger. */
const REOPEN_AFTER_MS = 250;

/** A stuck member must not block the watcher forever. */
const OPEN_WITHIN_MS = 2000;

/** Events within this window share a ledger entry. */
const BATCH_MS = 100;

export interface WatchersOptions {
  readonly cluster: Cluster;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

export interface Watchers extends AsyncDisposable {
  /** Records each watcher's own count. Idempotent. */
  stop(): Promise<void>;
}

export function startWatchers(options: WatchersOptions): Watchers {
  const { cluster, run, recorder } = options;
  const { watches } = cluster;
  if (watches === null) {
    const reason = "the system under recovery has no watches";
    recorder.record({ kind: "no-watches", atMs: run.clock.nowMs(), reason });
  }
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);
  const watchers =
    watches === null
      ? []
      : startingMembers(cluster).map(async ({ name }) => follow({ ...options, watches, node: name, signal }));
  // stop() reports the error.
  for (const watcher of watchers) watcher.catch(() => undefined);
  const stop = async (): Promise<void> => {
    stopping.abort();
    await Promise.all(watchers);
  };
  return stoppingOnce(stop);
}

interface WatcherContext extends WatchersOptions {
  readonly watches: Watches;
  readonly node: string;
  readonly signal: AbortSignal;
}

async function follow(following: WatcherContext): Promise<void> {
  const { cluster, node: own, recorder, run, signal } = following;
  const endpoint = endpointOf(endpointsOf(cluster, own));
  const watcher = `watcher-${own}`;
  let attempts = 0;
  let events = 0;
  /** Null: from now on. */
  let fromRevision: string | null = null;
  while (!signal.aborted) {
    attempts++;
    const node = endpoint.current();
    const attempt = { watcher, node, attempt: attempts, fromRevision };
    const { end, nextRevision, delivered } = await listen(following, attempt);
    events += delivered;
    // Fail over only if the watch could not be opened.
    if (end.kind === "not-opened") endpoint.failOverFrom(node);
    fromRevision = end.kind === "cancelled" && end.compactRevision !== null ? null : nextRevision;
    await run.clock.sleep(REOPEN_AFTER_MS, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
  }
  recorder.record({ kind: "watcher-stopped", atMs: run.clock.nowMs(), watcher, node: own, attempts, events });
}

interface WatchAttempt {
  readonly watcher: string;
  readonly node: string;
  readonly attempt: number;
  readonly fromRevision: string | null;
}

interface AttemptResult {
  readonly end: WatchEnd;
  readonly nextRevision: string | null;
  readonly delivered: number;
}

async function listen(
  { watches, run, recorder, signal }: WatcherContext,
  attempt: WatchAttempt,
): Promise<AttemptResult> {
  const { clock } = run;
  const { watcher, fromRevision } = attempt;
  const sentAtMs = clock.nowMs();
  const batch = batchOf((events, atMs) => {
    recorder.record({ kind: "watch-events", atMs, watcher, attempt: attempt.attempt, events });
  });
  let nextRevision = fromRevision;
  let delivered = 0;
  const messages = watches.open(attempt.node, {
    prefix: WORKLOAD_PREFIX,
    fromRevision,
    openWithinMs: OPEN_WITHIN_MS,
    signal,
  });
  for (;;) {
    const next = await messages.next();
    const atMs = clock.nowMs();
    if (next.done === true) {
      batch.flush();
      recordEnd(recorder, { ...attempt, atMs, sentAtMs, end: next.value });
      return { end: next.value, nextRevision, delivered };
    }
    if (next.value.kind === "created") {
      const { revision } = next.value;
      recorder.record({ kind: "watch-open", atMs, sentAtMs, ...attempt, opened: true, revision, reason: null });
      // Until the first event, resume from the store's revision, as etcd's client does.
      nextRevision ??= revision;
      continue;
    }
    const { events } = next.value;
    delivered += events.length;
    nextRevision = revisionAfter(events) ?? nextRevision;
    batch.add(events, atMs);
  }
}

/** etcd delivers all events of one revision in one message. */
function revisionAfter(events: readonly WatchEvent[]): string | null {
  const last = events.at(-1);
  return last === undefined ? null : String(BigInt(last.revision) + 1n);
}

function recordEnd(
  recorder: Recorder,
  ended: WatchAttempt & { readonly atMs: number; readonly sentAtMs: number; readonly end: WatchEnd },
): void {
  const { end, sentAtMs, fromRevision, node, ...common } = ended;
  if (end.kind === "not-opened") {
    const refusal = { opened: false, revision: null, reason: end.reason } as const;
    recorder.record({ kind: "watch-open", sentAtMs, fromRevision, node, ...common, ...refusal });
    return;
  }
  const reason = end.kind === "ended" ? null : end.reason;
  const compactRevision = end.kind === "cancelled" ? end.compactRevision : null;
  recorder.record({ kind: "watch-end", ...common, how: end.kind, compactRevision, reason });
}

interface Batch {
  add(events: readonly WatchEvent[], atMs: number): void;
  flush(): void;
}

function batchOf(emit: (events: readonly WatchEvent[], atMs: number) => void): Batch {
  let gathered: WatchEvent[] = [];
  let firstAtMs = 0;
  let lastAtMs = 0;
  const flush = (): void => {
    if (gathered.length > 0) emit(gathered, lastAtMs);
    gathered = [];
  };
  return {
    flush,
    add: (events, atMs) => {
      if (gathered.length > 0 && atMs - firstAtMs >= BATCH_MS) flush();
      if (gathered.length === 0) firstAtMs = atMs;
      lastAtMs = atMs;
      gathered.push(...events);
    },
  };
}
