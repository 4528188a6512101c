/** Checks the behaviour that the harness relies on against the real etcd. */
import { createSecureContext } from "node:tls";
import { afterAll, describe, expect, test, vi, type TestContext } from "vitest";
import {
  readAllKeys,
  distinctLeaderIds,
  startTestCluster,
  runInFreshShell,
  statusesOf,
  type TestCluster,
} from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { storeContract } from "../../../../fixtures/contracts/store.ts";
import { requiredPrograms } from "../../cluster/index.ts";
import { storeOf } from "../index.ts";
import type { Attempt } from "../store.ts";
import { hashValue, readProcessLog } from "../members.ts";
import { openChannel } from "./channel.ts";
import { etcd } from "../../../platforms/etcd/etcd.ts";
import { RPC } from "./rpc.ts";

const platform = etcd({ members: 3 });

describe("a healthy cluster", () => {
  const cleanup = new AsyncDisposableStack();
  afterAll(async () => cleanup.disposeAsync());
  let shared: Promise<TestCluster> | undefined;
  /** One cluster for all tests of this group, in their order; provisioned by the first that does not skip. */
  const healthy = async (context: TestContext): Promise<TestCluster> => {
    const programs = await programsOrSkip(context, ...requiredPrograms(platform));
    // The current version stands in for the next one, which would take minutes to build.
    return (shared ??= startTestCluster(platform, {
      cleanup,
      programs: { ...programs, "etcd-next": programs["etcd"] ?? "" },
    }));
  };

  storeContract(storeOf(platform), healthy);

  test("reports the default quota and no alarm", async (context) => {
    const { cluster } = await healthy(context);
    expect(await cluster.status("n1", { timeoutMs: 2000 })).toMatchObject({ alarms: [], quotaBytes: "2147483648" });
  });

  test("keeps empty values and keys with control characters", async (context) => {
    const stage = await healthy(context);
    for (const { name } of stage.cluster.nodes) {
      await using client = stage.cluster.openClient(name, { timeoutMs: 5000 });
      const key = `text/${name}/ä\u0000\n🗝`;
      const put = await client.put(key, "wért 🗄");
      expect(put).toEqual({
        outcome: "acknowledged",
        revision: expect.stringMatching(/^\d+$/),
        value: null,
        reason: null,
      });
      expect(await client.get(key)).toEqual({ ...put, value: "wért 🗄" });
      expect(await client.put(key, "")).toMatchObject({ outcome: "acknowledged" });
      expect(await client.get(key)).toMatchObject({ outcome: "acknowledged", value: "" });

      const removed = await client.delete(key);
      expect(BigInt(removed.revision ?? 0)).toBe(BigInt(put.revision ?? 0) + 2n);
      expect(await client.get(key)).toEqual({ outcome: "acknowledged", revision: null, value: null, reason: null });
    }
  });

  test("applies a transaction at one revision, or not at all if its condition fails", async (context) => {
    const stage = await healthy(context);
    await using client = stage.cluster.openClient("n2", { timeoutMs: 5000 });
    const before = await client.put("txn/gone", "old");
    const { attempt, found } = await client.transact({
      writes: [
        { key: "txn/a", value: "ä" },
        { key: "txn/b", value: "" },
        { key: "txn/gone", value: null },
      ],
      onlyIf: null,
    });
    expect(found).toBeNull();
    expect(attempt).toMatchObject({ outcome: "acknowledged", reason: null });
    expect(BigInt(attempt.revision ?? 0)).toBeGreaterThan(BigInt(before.revision ?? 0));
    expect(await client.get("txn/a")).toEqual({ ...attempt, value: "ä" });
    expect(await client.get("txn/b")).toEqual({ ...attempt, value: "" });
    expect(await client.get("txn/gone")).toMatchObject({ outcome: "acknowledged", revision: null, value: null });

    const guarded = async (key: string, revision: string, value: string): ReturnType<typeof client.transact> =>
      client.transact({ writes: [{ key, value }], onlyIf: { key, revision } });
    expect(await guarded("txn/a", attempt.revision ?? "", "second")).toMatchObject({
      attempt: { outcome: "acknowledged" },
      found: null,
    });
    const late = await guarded("txn/a", attempt.revision ?? "", "third");
    expect(late).toMatchObject({
      attempt: { outcome: "refused", revision: null, reason: "compare-failed" },
      found: { outcome: "acknowledged", value: "second" },
    });
    expect(await client.get("txn/a")).toMatchObject({ value: "second", revision: late.found?.revision });
    expect(await guarded("txn/gone", before.revision ?? "", "back")).toMatchObject({
      attempt: { outcome: "refused", reason: "compare-failed" },
      found: { outcome: "acknowledged", revision: null, value: null },
    });
    // Revision 0: the key must be absent.
    expect(await guarded("txn/gone", "0", "new")).toMatchObject({ attempt: { outcome: "acknowledged" } });
    const twice = await client.transact({
      writes: [
        { key: "txn/a", value: "1" },
        { key: "txn/a", value: "2" },
      ],
      onlyIf: null,
    });
    expect(twice.attempt).toMatchObject({ outcome: "refused", reason: "invalid-argument" });
  });

  test("classifies an invalid request as refused", async (context) => {
    const stage = await healthy(context);
    await using client = stage.cluster.openClient("n1", { timeoutMs: 5000 });
    expect(await client.put("", "value")).toMatchObject({ outcome: "refused", reason: "invalid-argument" });
    // gRPC's own size limit rejects this one. That error is not on the allow-list, so the outcome stays unknown.
    const large = await client.put("large", "x".repeat(2 * 1024 * 1024));
    expect(large).toMatchObject({ outcome: "unknown", reason: "other-error" });
  });

  test("scans several pages at the marker's revision, with equal hashes on all members", async (context) => {
    const stage = await healthy(context);
    await using client = stage.cluster.openClient("n1", { timeoutMs: 10_000 });
    const keys = Array.from({ length: 2001 }, (_, index) => `held/${index}`);
    const attempts: Attempt[] = [];

    for (let from = 0; from < keys.length; from += 50) {
      const batch = keys.slice(from, from + 50);
      attempts.push(...(await Promise.all(batch.map(async (key) => client.put(key, `value of ${key}`)))));
    }

    expect(attempts.every((attempt) => attempt.outcome === "acknowledged")).toBe(true);
    await client.put("helf", "after the prefix");

    const marker = await client.put("marker", "");
    await client.put("held/later", "after the marker");

    const revision = marker.revision ?? "";
    const hashes = new Set<string>();
    for (const { name } of stage.cluster.nodes) {
      await expect
        .poll(async () => BigInt((await stage.cluster.status(name, { timeoutMs: 2000 })).revision ?? 0))
        .toBeGreaterThan(BigInt(revision));

      const { keys: held, end } = await readAllKeys(stage.cluster, name, { prefix: "held/", key: "marker", value: "" });
      expect([...held.keys()].toSorted()).toEqual(keys.toSorted());
      expect(held.get("held/7")).toEqual({
        key: "held/7",
        valueHash: hashValue("value of held/7"),
        revision: attempts[7]?.revision,
        version: "1",
      });
      expect(end).toMatchObject({ complete: true, revision, reason: null, stateHash: { revision } });

      hashes.add(JSON.stringify(end.stateHash));
    }

    expect(hashes.size).toBe(1);
  });

  test("reports the state hash at a revision, and null for a future revision", async (context) => {
    const stage = await healthy(context);
    const revisions = async (): Promise<Set<string | null>> =>
      new Set((await statusesOf(stage.cluster)).map((status) => status.revision));
    await expect.poll(async () => (await revisions()).size).toBe(1);

    const [revision] = await revisions();
    if (typeof revision !== "string") throw new Error("no member told its revision");

    const statuses = await Promise.all(
      platform.members.map(async (node) => stage.cluster.status(node, { timeoutMs: 2000, hashAtRevision: revision })),
    );
    expect(statuses[0]?.stateHash).toEqual({ revision, compactRevision: "-1", hash: expect.stringMatching(/^\d+$/) });
    expect(new Set(statuses.map((status) => JSON.stringify(status.stateHash))).size).toBe(1);

    const ahead = await stage.cluster.status("n1", { timeoutMs: 2000, hashAtRevision: "9000000000000000000" });
    expect(ahead).toMatchObject({ answered: true, stateHash: null });
  });

  test("keeps private keys at mode 0600, and rejects a client without a certificate", async (context) => {
    const stage = await healthy(context);
    const [node] = stage.cluster.nodes;
    for (const [machine, file] of [
      [node?.machine, "etc/etcd/pki/member.key"],
      [node?.machine, "etc/etcd/pki/client.key"],
      [stage.cluster.workstation, "etc/etcd/pki/client.key"],
    ] as const) {
      expect(machine?.disk.stat(`/${file}`).mode).toBe(0o600);
    }

    const authority = stage.cluster.workstation.disk.readText("/etc/etcd/pki/ca.crt");
    const stranger = openChannel({
      clientUrl: node?.clientUrl ?? "",
      credentials: createSecureContext({ ca: authority }),
    });

    // In TLS 1.3 the refusal comes after the handshake, when the request may be on its way already.
    expect(await stranger.call(RPC.range, { key: Buffer.from("x") }, 5000)).toEqual({
      kind: "failure",
      stage: "sent",
      code: "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED",
    });

    stranger[Symbol.dispose]();
  });

  test("runs etcdctl and etcdutl on each node and on the workstation", async (context) => {
    const stage = await healthy(context);
    const machines = [stage.cluster.workstation, ...stage.cluster.nodes.map((node) => node.machine)];
    const results = await Promise.all(
      machines.map(async (machine) => runInFreshShell(machine, "etcdctl endpoint health && etcdutl version")),
    );

    expect(
      results.map((result) => result.exitCode),
      JSON.stringify(results),
    ).toEqual([0, 0, 0, 0]);

    const node = await runInFreshShell(
      stage.cluster.nodes[1]?.machine ?? stage.cluster.workstation,
      'test -d /var/lib/etcd/member && grep -c "^name: $(hostname)$" /etc/etcd/etcd.conf.yml',
    );

    expect(node).toEqual({ exitCode: 0, output: "1\n" });
  });

  test("keeps acknowledged writes and no refused ones when a member is killed under load", async (context) => {
    const stage = await healthy(context);
    const node = stage.cluster.nodes[2];
    await using client = stage.cluster.openClient("n3", { timeoutMs: 5000 });
    const attempts = new Map<string, Promise<Attempt>>();
    for (let batch = 0; batch < 20; batch++) {
      for (let index = 0; index < 20; index++) {
        attempts.set(`kill/${batch}/${index}`, client.put(`kill/${batch}/${index}`, "x"));
      }
      if (batch === 10) await node?.machine.signal("etcd", "SIGKILL", "fault");
      await attempts.get(`kill/${batch}/0`);
    }
    const outcomes = new Map<string, Attempt>();
    for (const [key, attempt] of attempts) outcomes.set(key, await attempt);
    const keysThatWere = (outcome: string): string[] =>
      [...outcomes].filter(([, attempt]) => attempt.outcome === outcome).map(([key]) => key);
    expect(keysThatWere("acknowledged").length).toBeGreaterThan(0);
    expect(keysThatWere("refused").length).toBeGreaterThan(0);
    expect(await client.put("kill/late", "x")).toMatchObject({ outcome: "refused", reason: "connection-refused" });

    await node?.machine.exited("etcd");
    await node?.machine.start("etcd", "harness");
    await expect
      .poll(async () => (await client.put("marker", "killed")).outcome, { timeout: 60_000 })
      .toBe("acknowledged");
    await client.put("marker", "killed, once more");
    const marker = { key: "marker", value: "killed, once more" };
    const { keys, end } = await readAllKeys(stage.cluster, "n3", { prefix: "kill/", ...marker });
    expect(end.complete).toBe(true);
    expect(keysThatWere("acknowledged").filter((key) => !keys.has(key))).toEqual([]);
    expect(keysThatWere("refused").filter((key) => keys.has(key))).toEqual([]);
  });

  test("keeps the member id across a graceful restart", async (context) => {
    const stage = await healthy(context);
    const before = await stage.cluster.status("n1", { timeoutMs: 2000 });
    const recorded = stage.entries.length;
    await stage.cluster.restart("n1");

    const events = stage.entries
      .slice(recorded)
      .filter((entry) => entry.kind === "process")
      .map(({ event, actor, node }) => [node, event, actor]);

    expect(events).toEqual([
      ["n1", "signalled", "harness"],
      ["n1", "exited", "harness"],
      ["n1", "started", "harness"],
    ]);
    await expect
      .poll(async () => distinctLeaderIds(await statusesOf(stage.cluster)), { timeout: 60_000 })
      .toHaveLength(1);
    expect((await stage.cluster.status("n1", { timeoutMs: 2000 })).memberId).toBe(before.memberId);
  });

  test("starts the next version on a member's data, and logs a fatal line when the WAL is gone", async (context) => {
    const { cluster } = await healthy(context);
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error("there is no node");
    const { dataDir, machine, name } = node;
    const before = await cluster.status(name, { timeoutMs: 2000 });
    const next = async (): Promise<void> => {
      await machine.signal("etcd", "SIGKILL", "harness");
      await machine.exited("etcd");
      await cluster.startUpgraded?.(name);
    };
    await next();
    await using client = cluster.openClient(name, { timeoutMs: 5000 });
    await expect.poll(async () => (await client.put("next", "")).outcome, { timeout: 60_000 }).toBe("acknowledged");
    expect((await cluster.status(name, { timeoutMs: 2000 })).memberId).toBe(before.memberId);

    await machine.disk.remove(`${dataDir}/member/wal`);
    const { length } = await readProcessLog(machine, "etcd");
    await machine.signal("etcd", "SIGKILL", "harness");
    await machine.exited("etcd");
    await machine.start("etcd", "harness");
    await machine.exited("etcd");
    const log = (await readProcessLog(machine, "etcd", length)).toString("utf8").split("\n");
    expect(log.filter((line) => cluster.isFatalLogLine(line))).toEqual([expect.stringContaining('"error":"')]);
  });
});

test("runs a second cluster with its own id and ledger entries, from the same workstation", async (context) => {
  await using cleanup = new AsyncDisposableStack();
  const twoClusters = etcd({ name: "main", members: 1, secondCluster: { name: "events", members: 1 } });
  const programs = await programsOrSkip(context, ...requiredPrograms(twoClusters));
  const { cluster, entries } = await startTestCluster(twoClusters, { cleanup, programs });
  const { secondCluster } = cluster;
  if (secondCluster === null) throw new Error("the second cluster is missing");

  await vi.waitFor(async () => expect(distinctLeaderIds(await statusesOf(secondCluster))).toHaveLength(1), {
    timeout: 60_000,
  });

  const ids = [...(await statusesOf(cluster)), ...(await statusesOf(secondCluster))].map((status) => status.clusterId);
  expect(new Set(ids).size).toBe(2);

  const put = 'ETCDCTL_ENDPOINTS="$EVENTS_ENDPOINTS" etcdctl put of events';
  const get =
    'for at in "$MAIN_ENDPOINTS" "$EVENTS_ENDPOINTS"; do ETCDCTL_ENDPOINTS="$at" etcdctl get of --print-value-only; done';
  expect(await runInFreshShell(cluster.workstation, `echo "$CLUSTERS"\n${put}\n${get}`)).toEqual({
    exitCode: 0,
    output: "main events\nOK\nevents\n",
  });
  expect(secondCluster.roleEnvironment([])).toMatchObject({ CLUSTER: "events" });

  const entryKinds = entries.map((entry) =>
    entry.kind === "second-cluster" ? `${entry.cluster}: ${entry.entry.kind}` : entry.kind,
  );
  expect(entryKinds.toSorted()).toEqual([
    "events: node",
    "events: process",
    "node",
    "process",
    "start-part",
    "start-part",
  ]);
});
