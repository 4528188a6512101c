import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { MemberWorkerData } from "../../../fixtures/fakes/cluster/member-worker.ts";
import { systemClock } from "../../core/index.ts";
import type { ProbeAccess } from "./store.ts";
import { loopbackCertificates } from "../../../fixtures/builders/certificates.ts";
import { runProbeThread, type ProbeThreadMessage } from "./probe-thread.ts";

const SCHEDULE = { periodMs: 5, timeoutMs: 60_000 };
const calls = new Int32Array(new SharedArrayBuffer(4));
let member: Worker;
let access: Extract<ProbeAccess, { readonly kind: "etcd" }>;

beforeAll(async () => {
  const { client, server } = await loopbackCertificates();
  const task: MemberWorkerData = {
    certificate: server.certificate ?? "",
    privateKey: server.key ?? "",
    calls,
  };
  member = new Worker(new URL("../../../fixtures/fakes/cluster/member-worker.ts", import.meta.url), {
    workerData: task,
  });

  const [port] = (await once(member, "message")) as [number];
  access = {
    kind: "etcd",
    clientUrl: `https://127.0.0.1:${port}`,
    authority: client.authority,
    certificate: client.certificate,
    privateKey: client.key,
  };
});
afterAll(async () => member.terminate());

test("keeps probing on the shared clock while the main thread is blocked", async () => {
  const clock = systemClock();
  const baseInstantNs = clock.baseInstantNs ?? 0n;
  const stopping = new AbortController();
  const entries: ProbeThreadMessage[] = [];
  const record = (entry: ProbeThreadMessage): void => void entries.push(entry);
  const running = runProbeThread({
    members: [{ node: "n1", access }],
    schedule: SCHEDULE,
    baseInstantNs,
    record,
    signal: stopping.signal,
  });
  await vi.waitFor(() => expect(entries.length).toBeGreaterThan(0), { timeout: 30_000 });

  const standsStillFromMs = clock.nowMs();
  const until = Atomics.load(calls, 0) + 10;
  for (let seen = Atomics.load(calls, 0); seen < until; seen = Atomics.load(calls, 0)) Atomics.wait(calls, 0, seen);
  const standsStillToMs = clock.nowMs();

  stopping.abort();
  await running;
  const probes = entries.filter((entry) => entry.kind === "service-probe");
  expect(probes.every((probe) => probe.ok === true && probe.sentAtMs <= probe.atMs)).toBe(true);
  const meanwhile = probes.filter((probe) => probe.sentAtMs > standsStillFromMs && probe.sentAtMs < standsStillToMs);
  // Some of the ten were sent before the block began.
  expect(meanwhile.length).toBeGreaterThanOrEqual(5);
  expect(entries).toContainEqual(expect.objectContaining({ kind: "loop-lag", loop: "probes" }));
});

test("stops the thread and rethrows when recording fails", async () => {
  const running = runProbeThread({
    members: [{ node: "n1", access }],
    schedule: SCHEDULE,
    baseInstantNs: 0n,
    record: () => {
      throw new Error("disk full");
    },
    signal: new AbortController().signal,
  });
  await expect(running).rejects.toThrow("disk full");
});

test("rejects when the thread fails", async () => {
  const running = runProbeThread({
    members: [{ node: "n1", access: { ...access, privateKey: "no key" } }],
    schedule: SCHEDULE,
    baseInstantNs: 0n,
    record: () => undefined,
    signal: new AbortController().signal,
  });
  await expect(running).rejects.toThrow("the thread of the service probes failed");
});
