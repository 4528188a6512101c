/** Counts the workload's writes during a fault injection, and writes filler data. */
import { formatMs, type DrillError, type RunContext } from "../core/index.ts";
import type { Attempt, Cluster, ClusterNode, StoreClient } from "../cluster/index.ts";
import type { ClusterRun, FaultContext } from "./define-fault.ts";
import { failed, waitUntil } from "./steps.ts";
import { membersOf, type ChosenTargets } from "./targets.ts";

/** Counts the workload's acknowledged puts until disposed. */
export interface ClientWrites extends Disposable {
  readonly hasWorkload: boolean;
  /** Counts the puts with a revision above this one. */
  readonly putsAfter: (revision: bigint) => number;
  /** Counts the puts sent at or after this time on the run's clock. */
  readonly putsSentSince: (atMs: number) => number;
}

/** Starts counting the workload's acknowledged puts. `feed` is undefined if no workload is running. */
export function clientWrites({ feed }: Pick<FaultContext, "feed">): ClientWrites {
  const puts: { readonly sentAtMs: number; readonly revision: string | null }[] = [];
  const subscription = feed?.subscribe((entry) => {
    if (entry.kind === "operation" && entry.op === "put" && entry.outcome === "acknowledged") puts.push(entry);
  });
  return {
    hasWorkload: feed !== undefined,
    putsSentSince: (atMs) => puts.filter(({ sentAtMs }) => sentAtMs >= atMs).length,
    putsAfter: (threshold) => puts.filter(({ revision }) => revision !== null && BigInt(revision) > threshold).length,
    [Symbol.dispose]: () => subscription?.[Symbol.dispose](),
  };
}

const POLL_EVERY_MS = 50;
/** The timeout for the writes, which normally take 10 to 20 s plus a possible election. */
const WRITTEN_WITHIN_MS = 60_000;

/**
 * Waits until the workload, if any, has this many new puts acknowledged.
 * @throws DrillError `environment` on timeout.
 */
export async function waitForPuts(putCount: number, clients: ClientWrites, run: RunContext): Promise<void> {
  const sinceMs = run.clock.nowMs();
  if (await waitUntil(run, WRITTEN_WITHIN_MS, () => !clients.hasWorkload || clients.putsSentSince(sinceMs) >= putCount))
    return;
  throw tooSlow(`${clients.putsSentSince(sinceMs)} of ${putCount} writes of the clients`);
}

/** Enough data for dqlite to take a snapshot (every 1024 entries, src/server.c) and to close one 8 MiB log segment. */
export const FILLER = { writes: 1200, valueBytes: 10_000 } as const;

/** The key prefix for filler data. The workload does not use it. */
export const FILLER_KEY = "drillbook/fill";

/** How many keys the filler writes use. Overwriting a few keys grows the raft log but not the database. */
const KEY_COUNT = 16;
const TIMEOUT_MS = 5000;

/**
 * Writes filler data, retrying on the next member.
 * @throws DrillError `environment` on timeout.
 */
export async function fillStore(
  writes: number,
  members: readonly ClusterNode[],
  { cluster, run }: ClusterRun,
): Promise<void> {
  const value = "x".repeat(FILLER.valueBytes);
  const deadlineMs = run.clock.nowMs() + WRITTEN_WITHIN_MS;
  await using stack = new AsyncDisposableStack();
  const clients = members.map(({ name }) => stack.use(cluster.openClient(name, { timeoutMs: TIMEOUT_MS })));
  let clientIndex = 0;
  for (let count = 0; count < writes;) {
    run.signal.throwIfAborted();
    if (run.clock.nowMs() > deadlineMs) throw tooSlow(`${count} of ${writes} writes of the fault`);
    const attempt = await clients[clientIndex % clients.length]?.put(`${FILLER_KEY}/${count % KEY_COUNT}`, value);
    if (attempt?.outcome === "acknowledged") count++;
    else {
      clientIndex++;
      await run.clock.sleep(POLL_EVERY_MS, run.signal);
    }
  }
}

function tooSlow(progress: string): DrillError {
  const timeLimit = formatMs(WRITTEN_WITHIN_MS);
  return failed(`${progress} were acknowledged within ${timeLimit}; the members must serve for this disaster`);
}

/** The size of a large value. It stays below etcd's default `--max-request-bytes` (1.5 MiB), even in base64. */
export const LARGE_VALUE_BYTES: number = 512 * 1024;
/** The timeout for a large write, which can take seconds on a shared disk. */
export const LARGE_VALUE_WITHIN_MS = 30_000;

const LARGE_VALUE = "x".repeat(LARGE_VALUE_BYTES);

/** Opens a client that bypasses any API server, since objects cannot hold large values. */
export function openMemberClient(
  { openClient, openMemberClient: openDirectly }: Cluster,
  node: string,
  timeoutMs: number,
): StoreClient {
  return (openDirectly ?? openClient)(node, { timeoutMs });
}

/** Writes one large value to fill the database and the log. */
export async function putLargeValue(client: StoreClient, keyIndex: number): Promise<Attempt> {
  return client.put(largeKey(keyIndex), LARGE_VALUE);
}

/** A key outside the workload's range. */
export function largeKey(keyIndex: number): string {
  return `drillbook/fill/${keyIndex}`;
}

/** Targets all members, for faults whose writes are replicated to every database. */
export function allDatabases({ cluster }: FaultContext): ChosenTargets {
  return { nodes: membersOf(cluster), rationale: "all members hold the same data" };
}
