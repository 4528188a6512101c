/** Checks the behaviour of watches that the harness relies on against the real etcd. */
import { afterAll, expect, test, vi, type TestContext } from "vitest";
import {
  distinctLeaderIds,
  startTestCluster,
  runInFreshShell,
  statusesOf,
  type TestCluster,
} from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { requiredPrograms, type Cluster } from "../../cluster/index.ts";
import type { WatchEvent } from "../../../ledger/index.ts";
import type { WatchEnd, WatchOptions } from "../watches.ts";
import { etcd } from "../../../platforms/etcd/etcd.ts";

const platform = etcd({ members: 3 });
const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());

let shared: Promise<TestCluster> | undefined;
/** One cluster for all tests of this file, in their order; provisioned by the first that does not skip. */
const healthy = async (context: TestContext): Promise<TestCluster> => {
  const programs = await programsOrSkip(context, ...requiredPrograms(platform));
  return (shared ??= startTestCluster(platform, { cleanup, programs }));
};

/** Opens a watch and collects its events. */
function watching(
  cluster: Cluster,
  node: string,
  options: Omit<WatchOptions, "openWithinMs">,
): { readonly created: Promise<void>; readonly events: readonly WatchEvent[]; readonly end: Promise<WatchEnd> } {
  const events: WatchEvent[] = [];
  const { promise: created, resolve } = Promise.withResolvers<void>();
  const listen = async (): Promise<WatchEnd> => {
    const messages = cluster.watches?.open(node, { ...options, openWithinMs: 5000 });
    if (messages === undefined) throw new Error("etcd has watches");

    for (;;) {
      const next = await messages.next();
      if (next.done === true) return next.value;
      if (next.value.kind === "created") resolve();
      else events.push(...next.value.events);
    }
  };

  return { created, events, end: listen() };
}

test("delivers every change in order, and resumes at a given revision", async (context) => {
  const { cluster } = await healthy(context);
  await using client = cluster.openClient("n1", { timeoutMs: 5000 });
  const ending = new AbortController();
  const prefix = "watched/go-on/";
  const first = watching(cluster, "n2", { prefix, fromRevision: null, signal: ending.signal });
  await first.created;

  const written = [
    await client.put(`${prefix}a`, "1"),
    await client.put(`${prefix}b`, "2"),
    await client.delete(`${prefix}a`),
  ];
  await vi.waitFor(() => expect(first.events).toHaveLength(3), { timeout: 10_000 });

  expect(first.events).toEqual([
    { op: "put", key: `${prefix}a`, revision: written[0]?.revision },
    { op: "put", key: `${prefix}b`, revision: written[1]?.revision },
    { op: "delete", key: `${prefix}a`, revision: written[2]?.revision },
  ]);

  const again = watching(cluster, "n3", {
    prefix,
    fromRevision: written[1]?.revision ?? null,
    signal: ending.signal,
  });
  await vi.waitFor(() => expect(again.events).toEqual(first.events.slice(1)), { timeout: 10_000 });
  ending.abort();

  expect(await Promise.all([first.end, again.end])).toEqual([{ kind: "ended" }, { kind: "ended" }]);
});

test("accepts a future revision, and delivers nothing before it", async (context) => {
  const { cluster } = await healthy(context);
  await using client = cluster.openClient("n1", { timeoutMs: 5000 });
  const ending = new AbortController();
  const prefix = "watched/to-come/";
  const now = BigInt((await client.put("elsewhere", "1")).revision ?? 0);
  const wanted = String(now + 3n);
  const watch = watching(cluster, "n1", { prefix, fromRevision: wanted, signal: ending.signal });
  await watch.created;
  for (const name of ["a", "b", "c", "d"]) await client.put(`${prefix}${name}`, "1");
  await vi.waitFor(() => expect(watch.events.map((event) => event.key)).toContain(`${prefix}d`), { timeout: 10_000 });

  expect(watch.events.every((event) => BigInt(event.revision) >= BigInt(wanted))).toBe(true);
  expect(watch.events.map((event) => event.key)).not.toContain(`${prefix}a`);

  ending.abort();
  expect(await watch.end).toEqual({ kind: "ended" });
});

test("cancels a watch from a compacted revision", async (context) => {
  const { cluster } = await healthy(context);
  await using client = cluster.openClient("n1", { timeoutMs: 5000 });
  const { revision } = await client.put("elsewhere", "2");
  expect(await runInFreshShell(cluster.workstation, `etcdctl compact ${revision}`)).toMatchObject({ exitCode: 0 });
  const { signal } = new AbortController();
  const watch = watching(cluster, "n1", { prefix: "watched/", fromRevision: "2", signal });
  expect(await watch.end).toMatchObject({ kind: "cancelled", compactRevision: revision });
});

test("loses a watch when its member is killed, and opens none while it is down", async (context) => {
  const { cluster } = await healthy(context);
  const { signal } = new AbortController();
  const watch = watching(cluster, "n3", { prefix: "watched/", fromRevision: null, signal });
  await watch.created;

  const machine = cluster.nodes.find((node) => node.name === "n3")?.machine;
  await machine?.signal("etcd", "SIGKILL", "harness");
  await machine?.exited("etcd");
  expect(await watch.end).toMatchObject({ kind: "lost" });

  const refused = watching(cluster, "n3", { prefix: "watched/", fromRevision: null, signal });
  expect(await refused.end).toEqual({ kind: "not-opened", reason: "ECONNREFUSED" });

  await machine?.start("etcd", "harness");
  await vi.waitFor(async () => expect(distinctLeaderIds(await statusesOf(cluster))).toHaveLength(1), {
    timeout: 60_000,
  });
});

test("ends a watch with 'no leader' when its member loses quorum", async (context) => {
  const { cluster } = await healthy(context);
  const { signal } = new AbortController();
  const watch = watching(cluster, "n1", { prefix: "watched/", fromRevision: null, signal });
  await watch.created;

  const others = cluster.nodes.filter((node) => node.name !== "n1").map((node) => node.machine);
  for (const machine of others) await machine.signal("etcd", "SIGKILL", "harness");
  expect(await watch.end).toEqual({ kind: "lost", reason: "etcdserver: no leader" });

  for (const machine of others) await machine.start("etcd", "harness");
  await vi.waitFor(async () => expect(distinctLeaderIds(await statusesOf(cluster))).toHaveLength(1), {
    timeout: 60_000,
  });
});
