/** Injects the fault into a fake cluster, and probes real sockets. */
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { expect, test } from "vitest";
import {
  fakeNode,
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  unreachableStatus,
} from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom, systemClock, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry } from "../../../../ledger/index.ts";
import { armFault } from "../../arm-fault.ts";
import { countWorkloadWrites } from "../../client-writes.ts";
import { loseOneByOne } from "./lose-one-by-one.ts";
import { closedPortSymptoms } from "../../probes.ts";

const NODES = ["n1", "n2", "n3"];
const PROBE_TIMEOUT_MS = 1500;

function context(seed: number, clock: RunContext["clock"]): RunContext {
  const { signal } = new AbortController();
  return { runId: "r", clock, random: seededRandom(seed), signal, workDir: "", evidenceDir: "" };
}

/** Runs the fault to its end. With `keepsDeadLeader`, the survivors never elect another. */
async function runFault(
  seed: number,
  keepsDeadLeader = false,
): Promise<{ readonly entries: LedgerEntry[]; readonly log: string[] }> {
  const clock = manualClock();
  const entries: LedgerEntry[] = [];
  const log: string[] = [];
  const alive = new Set(NODES);

  const bare = fakeCluster({
    nodes: NODES,
    get: async () => ACKNOWLEDGED,
    status: async (node) => {
      if (!alive.has(node)) return unreachableStatus(node);
      if (keepsDeadLeader) return { ...healthyStatus(node), leaderId: "9" };

      const [first = ""] = alive;
      const leaderId = alive.size > 1 ? healthyStatus(first).memberId : null;

      return { ...healthyStatus(node), leaderId };
    },
  });

  const nodes = bare.nodes.map((node) => ({
    ...node,
    machine: {
      ...node.machine,
      signal: async (process: string, signal: string, actor: string) => {
        alive.delete(node.name);
        log.push(`${signal} ${node.name}/${process} ${actor}`);
      },
      exited: async () => Promise.resolve(),
      start: async (process: string, actor: string) => void log.push(`start ${node.name}/${process} ${actor}`),
    },
  }));

  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => {} };
  const statuses = NODES.map((node) => healthyStatus(node));
  const cluster = Object.defineProperty(bare, "nodes", { value: nodes });
  const run = context(seed, clock);
  const armed = await armFault(loseOneByOne(), { cluster, run, recorder, statuses, probeTimeoutMs: PROBE_TIMEOUT_MS });
  const injected = armed.inject();

  await clock.advance(keepsDeadLeader ? 50_000 : 10_000);
  await injected;
  await armed.temporary?.lift();

  return { entries, log };
}

test("kills in seeded order, measures for a second and a probe timeout after each loss, and restarts all", async () => {
  const { entries, log } = await runFault(1);
  const killed = log.slice(0, 3).map((line) => /^SIGKILL (n\d)\/etcd fault$/.exec(line)?.[1] ?? line);
  expect(killed.toSorted()).toEqual(NODES);
  expect(log.slice(3).toSorted()).toEqual(NODES.map((node) => `start ${node}/etcd fault`));

  const windows = entries.filter((entry) => entry.kind === "measurement-window");
  expect(windows.map(({ event, lost }) => [event, lost])).toEqual(
    [1, 2, 3].flatMap((count) => [
      ["begins", killed.slice(0, count)],
      ["ends", killed.slice(0, count)],
    ]),
  );

  for (const [index, { atMs, event }] of windows.entries()) {
    if (event === "ends") expect(atMs - (windows[index - 1]?.atMs ?? 0)).toBe(1000 + PROBE_TIMEOUT_MS);
  }

  const events = entries.flatMap((entry) => (entry.kind === "fault" ? [entry.event] : []));
  expect(events).toEqual(["armed", "injecting", "injected", "lifting", "lifted"]);
  expect(entries.filter((entry) => entry.kind === "service-read").length).toBeGreaterThan(30);

  const orders = await Promise.all([2, 3, 4, 5].map(async (seed) => (await runFault(seed)).log.slice(0, 3).join()));
  expect(new Set(orders).size).toBeGreaterThan(1);
});

test("measures after a timeout if the survivors elect no leader", async () => {
  const { entries } = await runFault(1, true);
  const begins = entries.find((entry) => entry.kind === "measurement-window");
  expect(begins?.atMs).toBeGreaterThanOrEqual(15_000);
});

async function listen() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");

  const { port } = server.address() as AddressInfo;
  return { url: `https://127.0.0.1:${port}`, close: async () => server[Symbol.asyncDispose]() };
}

test.for([
  { member: "etcd", features: ["etcd", "keys"], ownsClientPort: true },
  { member: "kine", features: ["dqlite"], ownsClientPort: false },
] as const)("sees $member's ports as closed once its own refuse connections", async ({ features, ownsClientPort }) => {
  const client = await listen();
  const peer = await listen();
  const cluster = fakeCluster({ nodes: NODES });
  const nodes = cluster.nodes.slice(0, 1).map((node) => ({ ...node, clientUrl: client.url, peerUrl: peer.url }));

  const probing = {
    cluster,
    run: context(1, systemClock()),
    workstation: fakeNode("workstation", {}),
    countWrites: () => countWorkloadWrites(undefined),
    statuses: [],
    when: "after",
  } as const;

  const probes = Object.values(closedPortSymptoms({ features }));
  const runProbes = async () =>
    Promise.all(probes.map(async (probe) => probe({ nodes }, { ...probing, armedAtUnixMs: 0 })));
  expect(await runProbes()).toMatchObject(probes.map(() => ({ seen: false })));

  await peer.close();
  expect(await runProbes()).toMatchObject(ownsClientPort ? [{ seen: false }, { seen: true }] : [{ seen: true }]);

  await client.close();
  expect(await runProbes()).toMatchObject(probes.map(() => ({ seen: true })));
});
