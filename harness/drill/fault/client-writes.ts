/** Counts the workload's writes during a fault injection, and writes filler: bulk data that grows the raft log. */
import type { Cluster } from "../../sandbox/cluster/index.ts";
import { formatMs, waitUntil, type DrillError, type RunContext } from "../../core/index.ts";
import type { LedgerFeed } from "../../ledger/index.ts";
import { initialMembersOf, type Attempt, type ClusterNode, type StoreClient } from "../../sandbox/store/index.ts";
import type { ChosenTargets, ClusterRun, FaultContext, WorkloadWriteCounter } from "./fault.ts";
import { injectionError } from "./steps.ts";

/** Starts counting the workload's acknowledged puts. `feed` is undefined if no workload is running. */
export function countWorkloadWrites(feed: LedgerFeed | undefined): WorkloadWriteCounter {
  const puts: { readonly sentAtMs: number; readonly revision: string | null }[] = [];
  const subscription = feed?.subscribe((entry) => {
    if (entry.kind === "operation" && entry.op === "put" && entry.outcome === "acknowledged") puts.push(entry);
  });

  return {
    hasWorkload: feed !== undefined,
    putsSentSince: (atMs) => puts.filter(({ sentAtMs }) => sentAtMs >= atMs).length,
    putsAfter: (baseRevision) =>
      puts.filter(({ revision }) => revision !== null && BigInt(revision) > baseRevision).length,
    [Symbol.dispose]: () => subscription?.[Symbol.dispose](),
  };
}

const RETRY_AFTER_MS = 50;
/** How long a fault waits for the next acknowledged write. Their total has no limit, since a busy host stretches it. */
const WRITE_GAP_TIMEOUT_MS = 60_000;

/**
 * Waits until `putCount` more puts of the workload are acknowledged. Returns at once if there is no workload.
 * @throws DrillError `environment` on timeout.
 */
export async function waitForPuts(putCount: number, clients: WorkloadWriteCounter, run: RunContext): Promise<void> {
  if (!clients.hasWorkload) return;

  const sinceMs = run.clock.nowMs();
  let acked = 0;

  const hasMore = (): boolean => clients.putsSentSince(sinceMs) > acked;

  while (acked < putCount) {
    const isServing = await waitUntil(run, WRITE_GAP_TIMEOUT_MS, hasMore);
    if (!isServing) throw writeTimeoutError(`${acked} of ${putCount} writes of the clients`);

    acked = clients.putsSentSince(sinceMs);
  }
}

/** Enough data for dqlite to take a snapshot (every 1024 entries, src/server.c) and to close one 8 MiB log segment. */
export const FILLER_SIZE = { writes: 1200, valueBytes: 10_000 } as const;

/** The key prefix for bulk data that is written only to grow the raft log. The drill's clients do not use it. */
export const FILLER_PREFIX = "drillbook/fill";

/** How many keys the bulk writes use. Overwriting a few keys grows the raft log but not the database. */
const KEY_COUNT = 16;
const PUT_TIMEOUT_MS = 5000;

/**
 * Writes filler: bulk data that only grows the raft log. A write that fails is retried through the next member.
 * @throws DrillError `environment` on timeout.
 */
export async function writeFillerData(
  writeCount: number,
  members: readonly ClusterNode[],
  { cluster, run }: ClusterRun,
  valueBytes: number = FILLER_SIZE.valueBytes,
): Promise<void> {
  const value = "x".repeat(valueBytes);
  await using stack = new AsyncDisposableStack();
  const clients = members.map(({ name }) => stack.use(cluster.openClient(name, { timeoutMs: PUT_TIMEOUT_MS })));

  let clientIndex = 0;
  let acked = 0;
  let deadlineMs = run.clock.nowMs() + WRITE_GAP_TIMEOUT_MS;

  while (acked < writeCount) {
    run.signal.throwIfAborted();
    if (run.clock.nowMs() > deadlineMs) throw writeTimeoutError(`${acked} of ${writeCount} writes of the fault`);

    const client = clients[clientIndex % clients.length];
    const attempt = await client?.put(`${FILLER_PREFIX}/${acked % KEY_COUNT}`, value);
    if (attempt?.outcome === "acknowledged") {
      acked++;
      deadlineMs = run.clock.nowMs() + WRITE_GAP_TIMEOUT_MS;
    } else {
      clientIndex++;
      await run.clock.sleep(RETRY_AFTER_MS, run.signal);
    }
  }
}

/**
 * Repeats a write while etcd answers that it is unavailable, as it does when a busy host makes a request time out.
 * @returns the last attempt, also if etcd stays unavailable.
 */
export async function repeatWhileUnavailable(run: RunContext, write: () => Promise<Attempt>): Promise<Attempt> {
  const deadlineMs = run.clock.nowMs() + WRITE_GAP_TIMEOUT_MS;

  let attempt = await write();
  while (attempt.reason === "unavailable" && run.clock.nowMs() < deadlineMs) {
    await run.clock.sleep(RETRY_AFTER_MS, run.signal);
    attempt = await write();
  }

  return attempt;
}

function writeTimeoutError(progress: string): DrillError {
  const limitText = formatMs(WRITE_GAP_TIMEOUT_MS);
  return injectionError(
    `${progress} were acknowledged, and then none for ${limitText}; this fault can only be injected while the cluster accepts writes`,
  );
}

/** The size of a large value. It stays below etcd's default `--max-request-bytes` (1.5 MiB), even in base64. */
export const LARGE_VALUE_BYTES: number = 512 * 1024;
/** The timeout for a large write, which can take seconds on a shared disk. */
export const LARGE_WRITE_TIMEOUT_MS = 30_000;

const LARGE_VALUE = "x".repeat(LARGE_VALUE_BYTES);

/** Opens a client directly to the member, bypassing any API server: Kubernetes objects cannot hold large values. */
export function openMemberClient(
  { openClient, openMemberClient: openDirectly }: Cluster,
  node: string,
  timeoutMs: number,
): StoreClient {
  return (openDirectly ?? openClient)(node, { timeoutMs });
}

/** Writes one large value to fill the database and the log. */
export async function putLargeValue(client: StoreClient, keyIndex: number): Promise<Attempt> {
  return client.put(largeValueKey(keyIndex), LARGE_VALUE);
}

/** An object keeps its value in an annotation, and the API refuses more than 256 KiB of those. */
const LARGE_OBJECT_BYTES = 250 * 1024;

/** Builds a value that an API server accepts. Each one differs, because the API does not store an unchanged object. */
export function largeObjectValue(writeIndex: number): string {
  return String(writeIndex).padEnd(LARGE_OBJECT_BYTES, "x");
}

/** Returns the key for a large value. It lies outside the workload's key range. */
export function largeValueKey(keyIndex: number): string {
  return `${FILLER_PREFIX}/${keyIndex}`;
}

/** Targets all members. For faults that work by writing data, which is replicated to every member. */
export function targetAllMembers({ cluster }: FaultContext): ChosenTargets {
  return { nodes: initialMembersOf(cluster), rationale: "all members hold the same data" };
}
