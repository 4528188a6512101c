import { describe, expect, test } from "vitest";
import {
  ACKNOWLEDGED,
  fakeCluster,
  healthyStatus,
  sessionsThatCall,
} from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { seededRandom, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, LedgerFeed, MemberStatus, OperationEntry } from "../../../../ledger/index.ts";
import { armFault, type ArmedFault } from "../../arm-fault.ts";
import { fallBehind, type FallBehindOptions } from "./fall-behind.ts";

const NODES = ["n1", "n2", "n3"];
const OPTIONS: FallBehindOptions = { targets: "leader", stopMode: "killed", othersStopMode: "stopped", missed: "few" };

const PUT: OperationEntry = {
  kind: "operation",
  atMs: 0,
  id: 0,
  transaction: null,
  client: "c1",
  node: "n2",
  op: "put",
  key: "k",
  valueHash: "h",
  scheduledAtMs: 0,
  sentAtMs: 0,
  outcome: "acknowledged",
  revision: null,
  reason: null,
};

interface Fixture {
  readonly armed: ArmedFault;
  readonly log: string[];
  readonly entries: LedgerEntry[];
}

/** Arms the fault on members with these last log indexes. A client writes at each of the fault's polls. */
async function arm(
  change: Partial<FallBehindOptions> = {},
  lastIndexes: Readonly<Record<string, number | null>> = {},
): Promise<Fixture> {
  const log: string[] = [];
  const entries: LedgerEntry[] = [];
  let nowMs = 0;
  let lastStopAtMs = 0;
  const listeners = new Set<(entry: LedgerEntry) => void>();

  const feed: LedgerFeed = {
    subscribe: (listener) => {
      listeners.add(listener);
      for (let index = 0; index < 50; index++) listener({ ...PUT, sentAtMs: -1 });

      return { [Symbol.dispose]: () => void listeners.delete(listener) };
    },
  };

  const write = (): void => {
    log.push("client writes");
    for (let index = 0; index < 15; index++) for (const notify of listeners) notify({ ...PUT, sentAtMs: nowMs });
  };

  const run: RunContext = {
    runId: "r",
    clock: {
      baseInstantNs: null,
      nowMs: () => nowMs,
      sleep: async (ms) => {
        // Timeouts never fire.
        if (ms >= 1000) return new Promise(() => undefined);

        nowMs += ms;
        write();
      },
    },
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const status = async (node: string): Promise<MemberStatus> => {
    const end = lastIndexes[node];
    const stored =
      end === undefined || end === null
        ? null
        : { lastTerm: "1", lastIndex: String(end), fileNameIndex: null, writtenAtUnixMs: null, flaws: [] };

    // n2 takes over from n1, and steps down soon after n3 has stopped, too.
    const hasSteppedDown = log.includes("n3: systemctl stop 'etcd'") && nowMs > lastStopAtMs;
    const leaderId = log.includes("n1: systemctl stop 'etcd'") ? "2" : "1";
    return Promise.resolve({ ...healthyStatus(node), leaderId: hasSteppedDown ? null : leaderId, stored });
  };

  const cluster = fakeCluster({
    nodes: NODES,
    status,
    put: async (node) => {
      log.push(`${node}: put`);

      return Promise.resolve(
        node === "n2" ? { ...ACKNOWLEDGED, outcome: "unknown", reason: "deadline" } : ACKNOWLEDGED,
      );
    },
    machine: (node) => ({
      signal: async (_process, signal, actor) => void log.push(`${signal} ${actor}`),
      exited: async () => void log.push("exited"),
      openSession: sessionsThatCall((command) => {
        log.push(`${node}: ${command}`);
        lastStopAtMs = nowMs;
      }),
    }),
  });

  const armed = await armFault(fallBehind({ ...OPTIONS, ...change }), {
    cluster,
    run,
    recorder: { record: (entry) => void entries.push(entry), flush: () => undefined },
    feed,
    statuses: NODES.map((node) => healthyStatus(node)),
  });

  return { armed, log, entries };
}

describe("fallBehind", () => {
  test("stops the target, waits for writes, then stops the new leader last, once it has stepped down", async () => {
    const { armed, log } = await arm();
    await armed.inject();
    expect(armed.targets).toEqual(["n1", "n2", "n3"]);
    expect(log).toEqual([
      ...["SIGKILL fault", "exited", "n1: systemctl stop 'etcd'"],
      // Writes from before the kill do not count as missed.
      ...["client writes", "client writes", "client writes"],
      ...["n3: systemctl stop 'etcd'", "client writes", "n2: systemctl stop 'etcd'"],
    ]);
  });

  test("kills the others at once if othersStopMode is killed", async () => {
    const { armed, log } = await arm({ stopMode: "stopped", othersStopMode: "killed" });
    await armed.inject();
    expect(log.filter((line) => !line.includes("client"))).toEqual([
      "n1: systemctl stop 'etcd'",
      ...["SIGKILL fault", "SIGKILL fault", "exited", "exited"],
      ...["n2: systemctl stop 'etcd'", "n3: systemctl stop 'etcd'"],
    ]);
  });

  test("writes 1200 acknowledged values through the others if missed is many", async () => {
    const { armed, log } = await arm({ missed: "many" });
    await armed.inject();
    expect(log.filter((line) => line.includes(": put"))).toEqual(["n2: put", ...Array(1200).fill("n3: put")]);
  });

  test.each<[what: string, lastIndexes: Readonly<Record<string, number | null>>, seen: boolean | null]>([
    ["the target is far behind both peers", { n1: 60, n2: 100, n3: 101 }, true],
    ["a peer is behind too", { n1: 60, n2: 100, n3: 61 }, false],
    ["all are level", { n1: 100, n2: 100, n3: 99 }, false],
    ["an index is unknown", { n1: 60, n2: 100, n3: null }, null],
  ])("compares the stored logs when %s", async (_what, lastIndexes, seen) => {
    const { armed, entries } = await arm({}, lastIndexes);
    await armed.observe("after");
    const symptoms = entries.flatMap((entry) => (entry.kind === "witness" ? [[entry.symptom, entry.seen]] : []));

    expect(symptoms).toContainEqual(["one-folder-is-behind", seen]);
  });
});
