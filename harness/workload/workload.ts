/** An open-loop workload: a stalled server neither slows the schedule nor hides its latency. Nothing is retried. */
import { DrillError, withTimeout, formatMs, type Random, type RunContext } from "../core/index.ts";
import { wasServed, type OperationEntry, type Recorder, type StorePlan, type WorkloadPlan } from "../ledger/index.ts";
import {
  hashValue,
  type Attempt,
  type Cluster,
  type StoreClient,
  type StoreWrite,
  type TransactionAttempt,
} from "../system/index.ts";
import {
  clientKeys,
  endpointOf,
  endpointsOf,
  startingMembers,
  stoppingOnce,
  type ClientKeys,
  type Endpoint,
  type PlannedRequest,
} from "./clients.ts";

/** The size of a small object, with room to make every value unique. */
const VALUE_BYTES = 128;

/** A safety limit. Ticks beyond it are counted but not sent. */
const MAX_IN_FLIGHT = 20_000;

/** Grace beyond the timeout, for a loaded host. */
const ENDS_WITHIN_MS = 5000;

export interface WorkloadOptions {
  readonly cluster: Cluster;
  readonly plan: WorkloadPlan;
  readonly store: StorePlan;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

export interface Workload extends AsyncDisposable {
  /** Drains operations and records their count. Idempotent. Throws if an operation or a connection hangs. */
  stop(): Promise<void>;
}

interface WorkloadClient {
  readonly name: string;
  readonly node: string;
  readonly endpoint: Endpoint;
  readonly stores: ReadonlyMap<string, StoreClient>;
  readonly keys: ClientKeys;
}

export function startWorkload(options: WorkloadOptions): Workload {
  const { plan, run, recorder } = options;
  const random = run.random.fork("workload");
  const clients = openClients(options, random);
  const stopping = new AbortController();
  const inFlight = new Set<Promise<void>>();
  let sent = 0;
  let skippedTicks = 0;
  /** The first unexpected error, for stop() to throw. */
  let defect: { readonly error: unknown } | undefined;

  const record = (
    client: WorkloadClient,
    request: Pick<OperationEntry, "atMs" | "node" | "scheduledAtMs" | "sentAtMs" | "transaction">,
    operation: Pick<OperationEntry, "id" | "op" | "key">,
    value: string | null,
    { outcome, revision, reason }: Attempt,
  ): void =>
    recorder.record({
      kind: "operation",
      atMs: request.atMs,
      id: operation.id,
      transaction: request.transaction,
      client: client.name,
      node: request.node,
      op: operation.op,
      key: operation.key,
      valueHash: value === null ? null : hashValue(value),
      scheduledAtMs: request.scheduledAtMs,
      sentAtMs: request.sentAtMs,
      outcome,
      revision,
      reason,
    });

  const read = async (client: WorkloadClient, key: string, scheduledAtMs: number): Promise<void> => {
    const id = sent++;
    const sentAtMs = run.clock.nowMs();
    const { node, store } = currentTarget(client);
    const attempt = await store.get(key);
    failOver(client, node, attempt);
    const request = { node, atMs: run.clock.nowMs(), scheduledAtMs, sentAtMs, transaction: null };
    record(client, request, { id, op: "get", key }, attempt.value, attempt);
  };

  const write = async (client: WorkloadClient, planned: PlannedRequest, scheduledAtMs: number): Promise<void> => {
    const writes = planned.writes.map(({ op, key }) => {
      const id = sent++;
      return { id, op, key, value: op === "put" ? valueOf(run.runId, id) : null };
    });
    const [first] = writes;
    if (first === undefined) return;
    const sentAtMs = run.clock.nowMs();
    const { node, store } = currentTarget(client);
    const { attempt, found } = await attemptOf(store, planned, writes);
    failOver(client, node, attempt);
    // All writes of a transaction share one reply time.
    const transaction = isTransaction(planned) ? first.id : null;
    const request = { node, atMs: run.clock.nowMs(), scheduledAtMs, sentAtMs, transaction };
    client.keys.settle(planned, attempt, found);
    for (const one of writes) record(client, request, one, one.value, attempt);
    if (found === null || planned.onlyIf === null) return;
    record(client, request, { id: sent++, op: "get", key: planned.onlyIf.key }, found.value, found);
  };

  const tick = (client: WorkloadClient, kind: "write" | "read", scheduledAtMs: number): void => {
    if (inFlight.size >= MAX_IN_FLIGHT) {
      skippedTicks++;
      return;
    }
    const key = kind === "read" ? keyToRead(client, clients, random) : null;
    if (kind === "read" && key === null) return;
    const operation =
      key === null ? write(client, client.keys.planWrite(), scheduledAtMs) : read(client, key, scheduledAtMs);
    inFlight.add(operation);
    void operation
      .finally(() => inFlight.delete(operation))
      .catch((error: unknown) => {
        defect ??= { error };
      });
  };

  const schedules = [
    runSchedule(
      plan.writesPerSecond,
      (turn, atMs) => tick(clientAt(clients, turn), "write", atMs),
      run,
      stopping.signal,
    ),
    runSchedule(plan.readsPerSecond, (turn, atMs) => tick(clientAt(clients, turn), "read", atMs), run, stopping.signal),
  ];
  // stop() reports the error.
  for (const schedule of schedules) schedule.catch(() => undefined);

  const stop = async (): Promise<void> => {
    stopping.abort();
    await Promise.all(schedules);
    const withinMs = plan.timeoutMs + ENDS_WITHIN_MS;
    const ended = await withTimeout(run.clock, Promise.allSettled(inFlight), withinMs);
    const closing = Promise.all(
      clients.flatMap((client) => [...client.stores.values()].map(async (store) => store[Symbol.asyncDispose]())),
    );
    const closed = await withTimeout(run.clock, closing, ENDS_WITHIN_MS);
    if (defect !== undefined) throw defect.error;
    if (!ended) {
      throw hangError(
        `${inFlight.size} operations of the workload were still under way ${formatMs(withinMs)} after the last one was sent: the client does not keep its time-out of ${formatMs(plan.timeoutMs)}, or tries again without end`,
      );
    }
    if (!closed) throw hangError(`the workload's connections could not be closed in ${formatMs(ENDS_WITHIN_MS)}`);
    recorder.record({ kind: "workload-stopped", atMs: run.clock.nowMs(), sent, skippedTicks });
  };
  return stoppingOnce(stop);
}

function hangError(message: string): DrillError {
  return new DrillError("harness", "workload", message);
}

function openClients({ cluster, plan, store }: WorkloadOptions, random: Random): readonly WorkloadClient[] {
  return Array.from({ length: plan.clients }, (_, index) => {
    const members = startingMembers(cluster);
    const node = members[index % members.length];
    if (node === undefined) throw new RangeError("a workload needs a cluster with at least one node");
    const name = `c${index + 1}`;
    const nodes = endpointsOf(cluster, node.name);
    return {
      name,
      node: node.name,
      endpoint: endpointOf(nodes),
      stores: new Map(nodes.map((one) => [one, cluster.openClient(one, { timeoutMs: plan.timeoutMs })])),
      keys: clientKeys(name, random.fork(name), store.unsupported),
    };
  });
}

function currentTarget({ endpoint, stores }: WorkloadClient): { readonly node: string; readonly store: StoreClient } {
  const node = endpoint.current();
  const store = stores.get(node);
  if (store === undefined) throw new RangeError(`no client was opened for ${node}`);
  return { node, store };
}

function failOver({ endpoint }: WorkloadClient, node: string, attempt: Attempt): void {
  if (!wasServed(attempt)) endpoint.failOverFrom(node);
}

/** Catches up on late ticks instead of dropping them. */
async function runSchedule(
  perSecond: number,
  due: (turn: number, scheduledAtMs: number) => void,
  run: RunContext,
  stopping: AbortSignal,
): Promise<void> {
  if (perSecond <= 0) return;
  const startMs = run.clock.nowMs();
  for (let turn = 0; !stopping.aborted; turn++) {
    const scheduledAtMs = startMs + (turn * 1000) / perSecond;
    try {
      await run.clock.sleep(scheduledAtMs - run.clock.nowMs(), stopping);
    } catch (error) {
      if (stopping.aborted) return;
      throw error;
    }
    due(turn, scheduledAtMs);
  }
}

function isTransaction({ writes, onlyIf }: PlannedRequest): boolean {
  return writes.length > 1 || onlyIf !== null;
}

async function attemptOf(
  store: StoreClient,
  planned: PlannedRequest,
  writes: readonly StoreWrite[],
): Promise<TransactionAttempt> {
  const [first] = writes;
  if (first === undefined || isTransaction(planned)) return store.transact({ writes, onlyIf: planned.onlyIf });
  const { key, value } = first;
  return { attempt: await (value === null ? store.delete(key) : store.put(key, value)), found: null };
}

/** Only reads of keys written through another member can reveal stale data. */
const FOREIGN_READ_SHARE = 0.6;

function keyToRead(client: WorkloadClient, clients: readonly WorkloadClient[], random: Random): string | null {
  const others = random.next() < FOREIGN_READ_SHARE ? clients.filter((one) => one.node !== client.node) : [];
  const other = others[random.integer(others.length)];
  return other === undefined ? client.keys.planRead() : other.keys.planForeignRead();
}

function clientAt(clients: readonly WorkloadClient[], turn: number): WorkloadClient {
  const client = clients[turn % clients.length];
  if (client === undefined) throw new RangeError("a workload needs at least one client");
  return client;
}

/** Unique, so that a stored value identifies its write. */
function valueOf(runId: string, operationId: number): string {
  return `${runId}/${operationId}/`.padEnd(VALUE_BYTES, ".");
}
