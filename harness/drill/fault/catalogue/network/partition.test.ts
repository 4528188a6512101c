/** The links that the fault cuts, and how its probes read the nodes' output. */
import { describe, expect, test } from "vitest";
import { fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry, MemberStatus } from "../../../../ledger/index.ts";
import type { NodeDriver } from "../../../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { armFault, type ArmedFault } from "../../arm-fault.ts";
import { partition, type PartitionKind, type PartitionOptions } from "./partition.ts";

const NODES = ["n1", "n2", "n3"];
const IPS: Readonly<Record<string, string>> = { n1: "198.18.50.1", n2: "198.18.50.2", n3: "198.18.50.3" };

/** The output of the connectivity test on a node. */
type Prints = (node: string) => string;

interface Fixture {
  readonly armed: ArmedFault;
  readonly log: string[];
  readonly symptoms: () => Readonly<Record<string, boolean | null>>;
  readonly observe: (when: "before" | "after") => Promise<void>;
}

async function arm(
  options: Pick<PartitionOptions, "targets" | "mode">,
  { prints = () => "", leaderId = "1" }: { prints?: Prints; leaderId?: string | null } = {},
): Promise<Fixture> {
  const clock = manualClock();
  const log: string[] = [];
  const entries: LedgerEntry[] = [];

  const bare = fakeCluster({
    nodes: NODES,
    status: async (node): Promise<MemberStatus> => ({ ...healthyStatus(node), leaderId }),
  });

  const nodes = bare.nodes.map((node): ClusterNode => {
    const machine: NodeDriver = {
      ...node.machine,
      address: IPS[node.name] ?? "",
      network: {
        harnessAddress: "198.18.50.254",
        cut: async (to, mode) => void log.push(`${node.name} ${mode} ${to.slice(-1)}`),
        impair: async () => Promise.resolve(),
        heal: async (to) => void log.push(`${node.name} heal ${to.slice(-1)}`),
      },
      openSession: async () => ({
        run: async (_block, { output }) => {
          output(new TextEncoder().encode(prints(node.name)));
          return { status: "ran", exitCode: 0 };
        },
        [Symbol.asyncDispose]: async () => Promise.resolve(),
      }),
    };

    return { ...node, machine };
  });

  const run: RunContext = {
    runId: "r",
    clock,
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => {} };
  const cluster = Object.defineProperty(bare, "nodes", { value: nodes });
  const statuses = NODES.map((node) => healthyStatus(node));

  const armed = await armFault(partition({ ...options, temporary: { forMs: 1000 } }), {
    cluster,
    run,
    recorder,
    statuses,
  });

  return {
    armed,
    log,
    symptoms: () =>
      Object.fromEntries(entries.flatMap((entry) => (entry.kind === "witness" ? [[entry.symptom, entry.seen]] : []))),
    observe: async (when) => {
      const observed = armed.observe(when);
      await clock.advance(4000);
      await observed;
    },
  };
}

describe("injection", () => {
  test.each<[PartitionKind, readonly string[]]>([
    ["drop", ["n1 drop 2", "n2 drop 1", "n2 drop 3", "n3 drop 2"]],
    ["refuse", ["n1 refuse 2", "n2 refuse 1", "n2 refuse 3", "n3 refuse 2"]],
    ["drop-sent", ["n2 drop 1", "n2 drop 3"]],
    ["drop-received", ["n1 drop 2", "n3 drop 2"]],
  ])("cuts the links for %s, and heals them when lifted", async (mode, cuts) => {
    const { armed, log } = await arm({ targets: { nodes: ["n2"] }, mode });
    expect(log).toEqual([]);

    await armed.inject();
    expect(log).toEqual(cuts);

    await armed.temporary?.lift();
    expect(log.slice(cuts.length)).toEqual(cuts.map((cut) => cut.replace(/drop|refuse/, "heal")));
  });

  test("cuts all links if it isolates two of three members", async () => {
    const { armed, log } = await arm({ targets: "majority", mode: "drop" });
    await armed.inject();
    expect(log).toHaveLength(6);
  });
});

describe("symptoms", () => {
  const reachesAllPeers: Prints = (node) =>
    NODES.filter((peer) => peer !== node)
      .map((peer) => `reached ${IPS[peer]}\n`)
      .join("");

  const HEAD = "tcp   sl  local_address rem_address   st tx_queue rx_queue\n";
  const row = (rest: string): string => `${HEAD}tcp    0: 013212C6:094C ${rest} 00000000:00000000\n`;

  test("sees no symptom while all nodes connect and a member leads", async () => {
    const { observe, symptoms } = await arm({ targets: "majority", mode: "drop-sent" }, { prints: reachesAllPeers });
    await observe("before");
    expect(new Set(Object.values(symptoms()))).toEqual(new Set([false]));
    expect(Object.keys(symptoms()).toSorted()).toEqual(
      partition({ targets: "majority", mode: "drop-sent", temporary: null }).symptoms.toSorted(),
    );
  });

  test("sees all symptoms with no connection, half-open requests and no leader", async () => {
    const prints: Prints = () => row("033212C6:D6F0 03");
    const { observe, symptoms } = await arm({ targets: "majority", mode: "drop-sent" }, { prints, leaderId: null });
    await observe("after");

    expect(new Set(Object.values(symptoms()))).toEqual(new Set([true]));
  });

  test.each(["033212C6:D6F0 01", "not a row at all", ""])(
    "does not parse %j as a half-open connection",
    async (rest) => {
      const { observe, symptoms } = await arm({ targets: "one", mode: "drop-sent" }, { prints: () => row(rest) });
      await observe("after");
      expect(symptoms()["requests-of-the-others-arrive"]).toBe(false);
      expect(symptoms()).not.toHaveProperty("no-leader");
    },
  );

  test("reports unknown symptoms if the shell fails", async () => {
    const prints: Prints = () => {
      throw new Error("planted");
    };

    const { observe, symptoms } = await arm({ targets: "majority", mode: "drop" }, { prints });
    await observe("after");
    expect(symptoms()).toMatchObject({
      "targets-reach-no-other-node": null,
      "no-other-node-reaches-the-targets": null,
    });
  });
});
