/** Sends the workload through each host's API server. Member status and restarts still use etcd. */
import { createSecureContext } from "node:tls";
import type { Clock, RunContext } from "../../core/index.ts";
import { MARKER_NOT_HELD, type HeldKey, type StateHash } from "../../ledger/index.ts";
import type { KeyPair } from "../authority.ts";
import type { Cluster, ClusterNode, HeldEnd, HeldOptions, Marker } from "../cluster.ts";
import { hashValue } from "../value-hash.ts";
import { openApi, type Api } from "./api.ts";
import { objectClient, readCached, rowOf } from "./client.ts";
import { keyOf, NAMESPACE, storedIn } from "./object.ts";
import { openObjectWatch } from "./watch.ts";

export interface ObjectClusterOptions {
  /** The etcd cluster; disposed with this one. */
  readonly store: Cluster;
  readonly apiUrlOf: (node: ClusterNode) => string;
  /** CA certificate, PEM. */
  readonly authority: string;
  readonly admin: KeyPair;
  readonly run: RunContext;
}

const HASH_WITHIN_MS = 10_000;

export function objectCluster({ admin, apiUrlOf, authority, run, store }: ObjectClusterOptions): Cluster {
  const credentials = createSecureContext({ ca: authority, cert: admin.certificate, key: admin.key });
  const urls = new Map(store.nodes.map((node) => [node.name, apiUrlOf(node)]));
  const linkTo = (node: string): Parameters<typeof openApi>[0] => {
    const clientUrl = urls.get(node);
    if (clientUrl === undefined) throw new RangeError(`there is no node ${node} in this cluster`);
    return { clientUrl, credentials };
  };
  const opened = new Set<Api>();
  const apiOf = (node: string): Api => {
    const api = openApi(linkTo(node));
    opened.add(api);
    return {
      call: api.call,
      [Symbol.dispose]: () => {
        opened.delete(api);
        api[Symbol.dispose]();
      },
    };
  };
  return {
    ...store,
    openClient: (node, { timeoutMs }) => objectClient(apiOf(node), timeoutMs),
    // An API server can be connected to any etcd member.
    openMemberClient: store.openClient,
    probeAccess: (node) => ({
      kind: "kubernetes",
      clientUrl: linkTo(node).clientUrl,
      authority,
      certificate: admin.certificate,
      privateKey: admin.key,
    }),
    watches: {
      open: async function* (node, watch) {
        using api = apiOf(node);
        return yield* openObjectWatch(linkTo(node), api, watch);
      },
    },
    held: async function* (node, held) {
      using api = apiOf(node);
      const hashAt = async (hashAtRevision: string) =>
        (await store.view(node, { timeoutMs: HASH_WITHIN_MS, hashAtRevision })).stateHash;
      return yield* readHeldObjects({ api, clock: run.clock, signal: run.signal, hashAt }, held);
    },
    [Symbol.asyncDispose]: async () => {
      for (const api of opened) api[Symbol.dispose]();
      await store[Symbol.asyncDispose]();
    },
  };
}

export interface CacheReader {
  readonly api: Api;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The hash of the etcd member on the same host. */
  readonly hashAt: (revision: string) => Promise<StateHash | null>;
}

const PAGE_KEYS = 1000;
const POLL_INTERVAL_MS = 100;

/** Lists the server's watch cache. Waits for the marker first, so that lag does not look like loss. */
async function* readHeldObjects(
  held: CacheReader,
  { marker, prefix, timeoutMs }: HeldOptions,
): AsyncGenerator<readonly HeldKey[], HeldEnd> {
  const none = { complete: false, revision: null, stateHash: null };
  if (marker === null) return { ...none, markerValueHash: null, reason: "there is no marker to read behind" };
  const seen = await awaitMarker(held, marker, timeoutMs);
  if (seen !== null) return { ...none, ...seen };
  // No paging: the cache ignores limits (apiserver, pkg/storage/cacher).
  const reply = await held.api.call(
    async (core) => core.listNamespacedPodTemplate({ namespace: NAMESPACE, resourceVersion: "0" }),
    {
      timeoutMs,
    },
  );
  if (reply.kind !== "answer") return { ...none, markerValueHash: null, reason: failureReason(reply) };
  const keys = reply.body.items.flatMap(heldKey);
  const found = keys.find(({ key }) => key === marker.key);
  const markerValueHash = found?.valueHash ?? null;
  if (found === undefined || markerValueHash !== hashValue(marker.value))
    return { ...none, markerValueHash, reason: MARKER_NOT_HELD };
  const items = keys.filter(({ key }) => key.startsWith(prefix));
  for (let from = 0; from < items.length; from += PAGE_KEYS) yield items.slice(from, from + PAGE_KEYS);
  const { revision } = found;
  const stateHash = revision === null ? null : await held.hashAt(revision);
  return { complete: true, revision, markerValueHash, reason: null, stateHash };
}

/** Returns null on success. */
async function awaitMarker(
  { api, clock, signal }: CacheReader,
  { key, value }: Marker,
  timeoutMs: number,
): Promise<Pick<HeldEnd, "markerValueHash" | "reason"> | null> {
  const untilMs = clock.nowMs() + timeoutMs;
  for (;;) {
    const attempt = await readCached(api, key, timeoutMs);
    if (attempt.value === value) return null;
    if (clock.nowMs() + POLL_INTERVAL_MS >= untilMs) {
      const markerValueHash = attempt.value === null ? null : hashValue(attempt.value);
      return { markerValueHash, reason: attempt.reason ?? MARKER_NOT_HELD };
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

/** A foreign object gets an empty value, so that the judge reports it. */
function heldKey(object: Parameters<typeof storedIn>[0]): readonly HeldKey[] {
  const stored = storedIn(object);
  const name = object.metadata?.name;
  if (stored === null || name === undefined) return [];
  const { revision, value, version } = stored;
  return [{ key: keyOf(name), valueHash: hashValue(value ?? ""), revision, version }];
}

function failureReason(reply: Parameters<typeof rowOf>[0]): string {
  return reply.kind === "refusal" ? reply.message : rowOf(reply).reason;
}
