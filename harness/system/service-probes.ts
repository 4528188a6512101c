/**
 * The fast grid: writes through each member, as an open model. Runs in whatever thread it is called in, and knows of none.
 * They record what they see and decide nothing.
 */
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

/** Keys of the service probes begin with this; they are not in the workload's account. */
const PROBE_PREFIX = "drillbook/probe/";

/** A member, and the client by which it is probed. */
export interface ProbedMember {
  readonly node: string;
  readonly client: StoreClient;
}

export interface ServiceProbesOptions {
  readonly members: readonly ProbedMember[];
  readonly grid: GridPlan;
  readonly clock: Clock;
  readonly record: (entry: ServiceProbeEntry) => void;
  /** How long the loop that these probes run in has stood still so far. */
  readonly stoodStillMs: () => number;
  readonly signal: AbortSignal;
}

/**
 * A loop that stood still for more than this share of a probe's time-out gave the member too little of it. A smaller
 * standstill leaves enough: a healthy member answers within a twentieth of any time-out that makes sense.
 */
const STANDSTILL_SHARE = 0.5;

/** Whether a silence of the members proves nothing, since the loop that listened stood still for so much of the time-out. */
export function stoodStillTooLong(stoodStillMs: number, timeoutMs: number): boolean {
  return stoodStillMs > STANDSTILL_SHARE * timeoutMs;
}

/**
 * Probes every member on the grid until aborted, waits for the probes under way (at most their time-out), and closes
 * the clients.
 * @throws what `record` threw first.
 */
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

/** One write through one member: `ok` only if it was acknowledged. */
function serviceProbe(options: ServiceProbesOptions, { client, node }: ProbedMember): () => Promise<void> {
  const { clock, grid, record, stoodStillMs } = options;
  const key = `${PROBE_PREFIX}${node}`;
  return async () => {
    const stoodStillBeforeMs = stoodStillMs();
    const sentAtMs = clock.nowMs();
    const { outcome, reason } = await client.put(key, String(sentAtMs));
    const seen = { kind: "service-probe", atMs: clock.nowMs(), node, sentAtMs } as const;
    if (outcome === "acknowledged") record({ ...seen, ok: true, reason: null });
    else if (stoodStillTooLong(stoodStillMs() - stoodStillBeforeMs, grid.timeoutMs))
      record({ ...seen, ok: null, reason: HARNESS_STOOD_STILL });
    else record({ ...seen, ok: false, reason });
  };
}

// A fixed-rate grid: an open model on the run's clock. What is done on a tick never delays the next tick.

export interface GridOptions {
  readonly clock: Clock;
  /** Its period, and the time-out that whatever is done on a tick must keep. */
  readonly grid: GridPlan;
  /** What is done on a tick, in the plural, for the message of those that never end. */
  readonly what: string;
  /** Ends the grid. */
  readonly signal: AbortSignal;
  /** Called on each tick; it must end by itself within the time-out. */
  readonly onTick: () => Promise<void>;
}

/** What has a time-out ends milliseconds after it; on a loaded machine within seconds. */
const BEYOND_TIMEOUT_MS = 5000;

/**
 * Ticks now and then every `periodMs` until aborted, and then waits for what is still under way, so that the record of
 * it is whole. A tick that the event loop came too late for, by more than a period, is left out: the gap shows that
 * nobody looked, where a burst would pretend that somebody did.
 * @throws what `onTick` threw first; the grid ends with it. DrillError `harness` when what is under way does not end:
 * nothing of it is on record, and whoever waits for it would hang with it.
 */
export async function runGrid(options: GridOptions): Promise<void> {
  const { clock, grid, onTick, what } = options;
  const { periodMs, timeoutMs } = grid;
  const failed = new AbortController();
  const ending = AbortSignal.any([options.signal, failed.signal]);
  const underWay = new Set<Promise<void>>();
  const startMs = clock.nowMs();
  for (let turn = 0; !ending.aborted;) {
    const tick = onTick()
      .catch((error: unknown) => failed.abort(error))
      .finally(() => underWay.delete(tick));
    underWay.add(tick);
    turn = Math.max(turn + 1, Math.floor((clock.nowMs() - startMs) / periodMs));
    try {
      await clock.sleep(startMs + turn * periodMs - clock.nowMs(), ending);
    } catch (error) {
      if (!ending.aborted) throw error;
    }
  }
  const withinMs = timeoutMs + BEYOND_TIMEOUT_MS;
  const ended = await withTimeout(clock, Promise.all(underWay), withinMs);
  if (failed.signal.aborted) throw failed.signal.reason;
  if (ended) return;
  const message = `${underWay.size} ${what} were still under way ${formatMs(withinMs)} after the last one was sent: the client does not keep its time-out of ${formatMs(timeoutMs)}, or tries again without end`;
  throw new DrillError("harness", "probes", message);
}

// Reads through members, from what each holds and from what all have agreed on, on a grid. They record what they see and decide nothing.

export interface ServiceReadsOptions {
  readonly cluster: Cluster;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

/** Both are for a stretch of a second: several looks, each of which a healthy member has answered long before it is given up. */
const GRID: GridPlan = { periodMs: 200, timeoutMs: 900 };

/**
 * Reads through every node, dead or not, on connections of its own. Disposing ends it, and waits for the reads under way
 * (at most their time-out).
 */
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
  // Nobody awaits it before the disposal; until then its failure must not end the process.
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

/** The key of that node's own service probe: it is there since before the fault. */
async function readOnce(
  client: StoreClient,
  node: string,
  read: ServiceReadEntry["read"],
): Promise<Pick<ServiceReadEntry, "ok" | "reason">> {
  const key = `${PROBE_PREFIX}${node}`;
  const { outcome, reason } = await (read === "local" ? client.getLocal(key) : client.get(key));
  return outcome === "acknowledged" ? { ok: true, reason: null } : { ok: false, reason };
}

// How late one of the harness's own event loops is: what was measured by a loop that stood still is no measurement.
//
// Own timers instead of perf_hooks' monitorEventLoopDelay: its reset() also forgets when the last sample was, so that a
// standstill that begins just before a reset is never counted.

/** A standstill is seen up to this much shorter than it was. Below the period of any probe. */
const SAMPLE_EVERY_MS = 10;

/** One entry in this time. */
const RECORD_EVERY_MS = 1000;

/** A timer of an idle loop is late by about a millisecond; what is below this is no standstill. */
const JITTER_MS = 5;

export interface LoopLagOptions {
  readonly loop: LoopLagEntry["loop"];
  readonly clock: Clock;
  readonly record: (entry: LoopLagEntry) => void;
  readonly signal: AbortSignal;
}

/** A watch on the loop that it runs in. */
export interface LoopWatch {
  /** How long the loop has stood still since the watch began, all standstills together. */
  stoodStillMs(): number;
  /** Resolves when the watch has ended and its last entry is recorded. */
  readonly ended: Promise<void>;
}

/** Records loop-lag entries until aborted, without a gap between them; the last one covers the rest. */
export function watchLoopLag(options: LoopLagOptions): LoopWatch {
  const { clock, loop, signal } = options;
  let sinceMs = clock.nowMs();
  let maxLagMs = 0;
  let stoodStillMs = 0;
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
      if (lagMs > JITTER_MS) stoodStillMs += lagMs;
      if (signal.aborted || nowMs - sinceMs >= RECORD_EVERY_MS) record(nowMs);
    }
  };
  return { stoodStillMs: () => stoodStillMs, ended: watch() };
}
