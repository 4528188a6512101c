/** Probes on a fixed schedule, and the event-loop monitor that validates them. */
import { DrillError, formatMs, withTimeout, type Clock, type RunContext } from "../core/index.ts";
import {
  HARNESS_STOOD_STILL,
  type GridPlan,
  type LoopLagEntry,
  type Recorder,
  type ServiceProbeEntry,
  type ServiceReadEntry,
} from "../ledger/index.ts";
import type { Cluster, StoreClient } from "./cluster.ts";

/** Not part of the workload's account. */
const PROBE_PREFIX = "drillbook/probe/";

export interface ProbedMember {
  readonly node: string;
  readonly client: StoreClient;
}

export interface ServiceProbesOptions {
  readonly members: readonly ProbedMember[];
  readonly grid: GridPlan;
  readonly clock: Clock;
  readonly record: (entry: ServiceProbeEntry) => void;
  /** Total event-loop stall so far. */
  readonly stalledMs: () => number;
  readonly signal: AbortSignal;
}

/** A longer stall invalidates a failed probe. A healthy member needs only a twentieth of the timeout. */
const MAX_STALL_SHARE = 0.5;

export function stalledTooLong(stalledMs: number, timeoutMs: number): boolean {
  return stalledMs > MAX_STALL_SHARE * timeoutMs;
}

/** Runs until aborted, then waits for probes in flight and closes the clients. */
export async function runServiceProbes(options: ServiceProbesOptions): Promise<void> {
  const { clock, grid, members, signal } = options;
  const grids = members.map(async (member) =>
    runGrid({
      clock,
      signal,
      grid,
      what: `writes of the service probe through ${member.node}`,
      onTick: serviceProbe(options, member),
    }),
  );
  try {
    await Promise.allSettled(grids);
    await Promise.all(grids);
  } finally {
    await Promise.all(members.map(async ({ client }) => client[Symbol.asyncDispose]()));
  }
}

function serviceProbe(options: ServiceProbesOptions, { client, node }: ProbedMember): () => Promise<void> {
  const { clock, grid, record, stalledMs } = options;
  const key = `${PROBE_PREFIX}${node}`;
  return async () => {
    const stalledBeforeMs = stalledMs();
    const sentAtMs = clock.nowMs();
    const { outcome, reason } = await client.put(key, String(sentAtMs));
    const seen = { kind: "service-probe", atMs: clock.nowMs(), node, sentAtMs } as const;
    if (outcome === "acknowledged") record({ ...seen, ok: true, reason: null });
    else if (stalledTooLong(stalledMs() - stalledBeforeMs, grid.timeoutMs))
      record({ ...seen, ok: null, reason: HARNESS_STOOD_STILL });
    else record({ ...seen, ok: false, reason });
  };
}

export interface GridOptions {
  readonly clock: Clock;
  readonly grid: GridPlan;
  /** A plural noun for error messages. */
  readonly what: string;
  readonly signal: AbortSignal;
  /** Must finish within the timeout. It never delays the next tick. */
  readonly onTick: () => Promise<void>;
}

/** Allows for a loaded host. */
const GRACE_MS = 5000;

/** Ticks until aborted, then waits for ticks in flight. Missed ticks are skipped, since a burst would hide the gap. */
export async function runGrid(options: GridOptions): Promise<void> {
  const { clock, grid, onTick, what } = options;
  const { periodMs, timeoutMs } = grid;
  const failed = new AbortController();
  const ending = AbortSignal.any([options.signal, failed.signal]);
  const inFlight = new Set<Promise<void>>();
  const startMs = clock.nowMs();
  for (let turn = 0; !ending.aborted;) {
    const tick = onTick()
      .catch((error: unknown) => failed.abort(error))
      .finally(() => inFlight.delete(tick));
    inFlight.add(tick);
    turn = Math.max(turn + 1, Math.floor((clock.nowMs() - startMs) / periodMs));
    try {
      await clock.sleep(startMs + turn * periodMs - clock.nowMs(), ending);
    } catch (error) {
      if (!ending.aborted) throw error;
    }
  }
  const withinMs = timeoutMs + GRACE_MS;
  const ended = await withTimeout(clock, Promise.all(inFlight), withinMs);
  if (failed.signal.aborted) throw failed.signal.reason;
  if (ended) return;
  const message = `${inFlight.size} ${what} were still under way ${formatMs(withinMs)} after the last one was sent: the client does not keep its time-out of ${formatMs(timeoutMs)}, or tries again without end`;
  throw new DrillError("harness", "probes", message);
}

export interface ServiceReadsOptions {
  readonly cluster: Cluster;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

/** Fits several reads into a period of one second. */
const GRID: GridPlan = { periodMs: 200, timeoutMs: 900 };

/** Sends local and linearizable reads to every node until disposed. */
export function startServiceReads({ cluster, recorder, run }: ServiceReadsOptions): AsyncDisposable {
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);
  const clients = cluster.nodes.map(({ name }) => ({
    node: name,
    client: cluster.openClient(name, { timeoutMs: GRID.timeoutMs }),
  }));
  const readings = clients.flatMap(({ client, node }) =>
    (["local", "linearizable"] as const).map(async (read) =>
      runGrid({
        clock: run.clock,
        signal,
        grid: GRID,
        what: `${read} reads through ${node}`,
        onTick: async () => {
          const sentAtMs = run.clock.nowMs();
          const seen = await readOnce(client, node, read);
          recorder.record({ kind: "service-read", atMs: run.clock.nowMs(), node, sentAtMs, read, ...seen });
        },
      }),
    ),
  );
  const ended = Promise.all(readings);
  // Avoids an unhandled rejection before disposal.
  ended.catch(() => undefined);
  return {
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await Promise.allSettled(readings);
      await Promise.all(clients.map(async ({ client }) => client[Symbol.asyncDispose]()));
      await ended;
    },
  };
}

/** Reads the probe key, which exists from before the fault. */
async function readOnce(
  client: StoreClient,
  node: string,
  read: ServiceReadEntry["read"],
): Promise<Pick<ServiceReadEntry, "ok" | "reason">> {
  const key = `${PROBE_PREFIX}${node}`;
  const { outcome, reason } = await (read === "local" ? client.getLocal(key) : client.get(key));
  return outcome === "acknowledged" ? { ok: true, reason: null } : { ok: false, reason };
}

/** Below any probe period. Stalls are underestimated by up to this much. */
const SAMPLE_EVERY_MS = 10;

const RECORD_EVERY_MS = 1000;

/** Even an idle loop fires timers about a millisecond late. */
const JITTER_MS = 5;

export interface LoopLagOptions {
  readonly loop: LoopLagEntry["loop"];
  readonly clock: Clock;
  readonly record: (entry: LoopLagEntry) => void;
  readonly signal: AbortSignal;
}

export interface LoopWatch {
  stalledMs(): number;
  /** Resolves after the last entry is recorded. */
  readonly ended: Promise<void>;
}

/** Avoids monitorEventLoopDelay, which misses a stall that begins just before reset(). */
export function watchLoopLag(options: LoopLagOptions): LoopWatch {
  const { clock, loop, signal } = options;
  let sinceMs = clock.nowMs();
  let maxLagMs = 0;
  let stalledMs = 0;
  const record = (atMs: number): void => {
    options.record({ kind: "loop-lag", loop, atMs, sinceMs, maxLagMs });
    sinceMs = atMs;
    maxLagMs = 0;
  };
  const watch = async (): Promise<void> => {
    while (!signal.aborted) {
      const beforeMs = clock.nowMs();
      try {
        await clock.sleep(SAMPLE_EVERY_MS, signal);
      } catch (error) {
        if (!signal.aborted) throw error;
      }
      const nowMs = clock.nowMs();
      const lagMs = Math.max(0, nowMs - beforeMs - SAMPLE_EVERY_MS);
      maxLagMs = Math.max(maxLagMs, lagMs);
      if (lagMs > JITTER_MS) stalledMs += lagMs;
      if (signal.aborted || nowMs - sinceMs >= RECORD_EVERY_MS) record(nowMs);
    }
  };
  return { stalledMs: () => stalledMs, ended: watch() };
}
