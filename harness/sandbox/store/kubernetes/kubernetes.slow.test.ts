/** Checks the behaviour that the harness relies on against a real API server on etcd. */
import { afterAll, expect, test, vi, type TestContext } from "vitest";
import {
  startKubeApi,
  apiProgramsOrSkip,
  N1,
  REQUEST_TIMEOUT_MS,
  type ApiOnEtcd,
} from "../../../../fixtures/helpers/live/api-on-etcd.ts";
import { storeContract } from "../../../../fixtures/contracts/store.ts";
import type { Cluster } from "../../cluster/index.ts";
import type { WatchEvent } from "../../../ledger/index.ts";
import { storeOf } from "../index.ts";
import type { WatchEnd } from "../watches.ts";

const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());

let shared: Promise<ApiOnEtcd> | undefined;
/** One server for all tests of this file, in their order; started by the first that does not skip. */
const served = async (context: TestContext): Promise<ApiOnEtcd> => {
  const programs = await apiProgramsOrSkip(context);
  return (shared ??= startKubeApi({ cleanup, programs }));
};

storeContract(storeOf({ store: "etcd", workloadKind: "objects" }), served);

test("gives each create, update and delete its own etcd revision", async (context) => {
  const { client, store } = await served(context);
  const key = "drillbook/key/c1/0000000";
  const attempts = [
    await client.put(key, "first"),
    await client.put(key, "second"),
    await client.delete(key),
    await client.put(key, "third"),
  ];

  expect(attempts.map(({ outcome }) => outcome)).toEqual(Array<string>(4).fill("acknowledged"));
  const revisions = attempts.map(({ revision }) => Number(revision));
  expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
  expect(new Set(revisions).size).toBe(4);

  const now = Number((await store.status(N1, { timeoutMs: REQUEST_TIMEOUT_MS })).revision);
  expect(now).toBeGreaterThanOrEqual(revisions[3] ?? Infinity);

  const found = { outcome: "acknowledged", revision: attempts[3]?.revision, value: "third", reason: null };
  expect(await client.get(key)).toEqual(found);

  await vi.waitFor(async () => expect(await client.getLocal(key)).toEqual(found), { timeout: REQUEST_TIMEOUT_MS });
});

test("refuses to delete a missing object", async (context) => {
  const { client } = await served(context);
  expect(await client.delete("drillbook/key/never")).toMatchObject({ outcome: "refused", reason: "not-there" });
});

/** Opens a watch and collects its events. */
function watching(
  cluster: Cluster,
  options: { readonly prefix: string; readonly fromRevision: string | null; readonly signal: AbortSignal },
): {
  readonly created: Promise<string | null>;
  readonly events: readonly WatchEvent[];
  readonly end: Promise<WatchEnd>;
} {
  const events: WatchEvent[] = [];
  const { promise: created, resolve } = Promise.withResolvers<string | null>();
  const listen = async (): Promise<WatchEnd> => {
    const messages = cluster.watches?.open(N1, { ...options, openWithinMs: REQUEST_TIMEOUT_MS });
    if (messages === undefined) throw new Error("the API has watches");

    for (;;) {
      const next = await messages.next();
      if (next.done === true) return next.value;
      if (next.value.kind === "created") resolve(next.value.revision);
      else events.push(...next.value.events);
    }
  };

  return { created, events, end: listen() };
}

test("watches every change under a prefix in order, and resumes at a given revision", async (context) => {
  const { client, cluster } = await served(context);
  const ending = new AbortController();
  const { signal } = ending;
  const prefix = "drillbook/key/watched/";
  const before = await client.put("drillbook/key/elsewhere", "before");
  const first = watching(cluster, { prefix, fromRevision: null, signal });

  expect(Number(await first.created)).toBeGreaterThanOrEqual(Number(before.revision));
  const written = [
    await client.put(`${prefix}a`, "1"),
    await client.put(`${prefix}a`, "2"),
    await client.delete(`${prefix}a`),
  ];
  await client.put("drillbook/key/elsewhere", "after");
  await vi.waitFor(() => expect(first.events).toHaveLength(3), { timeout: REQUEST_TIMEOUT_MS });

  expect(first.events).toEqual([
    { op: "put", key: `${prefix}a`, revision: written[0]?.revision },
    { op: "put", key: `${prefix}a`, revision: written[1]?.revision },
    { op: "delete", key: `${prefix}a`, revision: written[2]?.revision },
  ]);

  const again = watching(cluster, { prefix, fromRevision: written[1]?.revision ?? null, signal });
  await vi.waitFor(() => expect(again.events).toEqual(first.events.slice(1)), { timeout: REQUEST_TIMEOUT_MS });
  ending.abort();
  expect(await Promise.all([first.end, again.end])).toEqual([{ kind: "ended" }, { kind: "ended" }]);
});

test("serves only local reads while etcd is frozen", async (context) => {
  const { client, cluster, store } = await served(context);
  const key = "drillbook/key/stalled";
  await client.put(key, "before");

  const machine = store.nodes[0]?.machine;
  await machine?.signal("etcd", "SIGSTOP", "harness");

  await using hasty = cluster.openClient(N1, { timeoutMs: 1500 });
  const [put, read, local] = await Promise.all([hasty.put(key, "stalled"), hasty.get(key), hasty.getLocal(key)]);
  await machine?.signal("etcd", "SIGCONT", "harness");
  expect(put).toMatchObject({ outcome: "unknown" });
  expect(read).toMatchObject({ outcome: "unknown" });
  expect(local).toMatchObject({ outcome: "acknowledged", value: "before" });
});

test("loses watches when the API server is killed, and cannot resume them after its restart", async (context) => {
  const { client, cluster, kill, restart } = await served(context);
  const { signal } = new AbortController();
  const prefix = "drillbook/key/forgotten/";
  const before = await client.put(`${prefix}a`, "before");
  const watch = watching(cluster, { prefix, fromRevision: null, signal });
  await watch.created;
  await kill();
  expect(await watch.end).toMatchObject({ kind: "lost" });
  expect(await client.put(`${prefix}b`, "1")).toMatchObject({ outcome: "refused", reason: "connection-refused" });
  const refused = watching(cluster, { prefix, fromRevision: null, signal });
  expect(await refused.end).toEqual({ kind: "not-opened", reason: "connection-refused" });

  await restart();
  expect(await client.get(`${prefix}a`)).toMatchObject({ value: "before", revision: before.revision });
  const late = watching(cluster, { prefix, fromRevision: before.revision, signal });
  const end = await late.end;
  expect(end).toMatchObject({ kind: "cancelled", reason: expect.stringMatching(/^too old resource version/) });
  if (end.kind !== "cancelled" || end.compactRevision === null) throw new Error("it does not say what it still has");
  expect(Number(end.compactRevision)).toBeGreaterThan(Number(before.revision));
});
