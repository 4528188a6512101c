import { expect, test } from "vitest";
import { fakeCluster, healthyStatus, unreachableStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry, MemberStatus } from "../../ledger/index.ts";
import type { MachineDriver } from "../../sandbox/machine/index.ts";
import { QuorumWatcher } from "./quorum-watch.ts";
import type { PhaseContext } from "./stage.ts";

interface Situation {
  /** The members that run when the block begins. */
  readonly running?: readonly string[];
  readonly statusOf?: (node: string) => MemberStatus;
  readonly isInWrapper?: boolean;
}

function recoveryWith({ isInWrapper = false, running = [], statusOf = unreachableStatus }: Situation) {
  const clock = manualClock();
  const listeners = new Set<(entry: LedgerEntry) => void>();
  const runningNodes = new Set(running);
  const nodes = fakeCluster({ nodes: ["n1", "n2", "n3"] }).nodes.map((node) => ({
    ...node,
    process: "etcd",
    machine: { isRunning: () => runningNodes.has(node.name) },
  }));

  const watcher = new QuorumWatcher({
    cluster: { nodes, status: async (node: string) => statusOf(node), starts: { isInWrapper: () => isInWrapper } },
    spec: { electionTimeoutMs: 1000 },
    settings: { clusterProbePeriodMs: 250, clusterProbeTimeoutMs: 1000 },
    run: { clock, signal: new AbortController().signal },
    ledger: {
      subscribe: (listener: (entry: LedgerEntry) => void) => {
        listeners.add(listener);
        return { [Symbol.dispose]: () => listeners.delete(listener) };
      },
    },
  } as unknown as PhaseContext);

  const record = (fields: object): void => {
    for (const listener of listeners) listener({ atMs: clock.nowMs(), ...fields } as LedgerEntry);
  };
  return { clock, watcher, machine: nodes[0]?.machine as unknown as MachineDriver, record, runningNodes };
}

const START = { kind: "process", event: "started", node: "n1", process: "etcd", actor: "runbook" };

const MEMBERS = ["n1", "n2", "n3"].map((name) => ({
  name,
  memberId: name,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
}));
const WITH_LEADER = (node: string): MemberStatus => ({ ...healthyStatus(node), leaderId: "n2", members: MEMBERS });
const SILENT_N1 = (node: string): MemberStatus => (node === "n1" ? unreachableStatus(node) : WITH_LEADER(node));

/** Like `SILENT_N1`, in a cluster that also lists a fourth member. */
function withFourthMember({ isLearner }: { readonly isLearner: boolean }): (node: string) => MemberStatus {
  const members = [...MEMBERS, { name: "n4", memberId: "n4", peerUrls: [], clientUrls: [], isLearner }];
  return (node) => (node === "n1" ? unreachableStatus(node) : { ...WITH_LEADER(node), members });
}

test.for<[string, Situation, object | undefined, boolean]>([
  ["all members were down", {}, START, true],
  ["a lone member still names its leader", { running: ["n2"], statusOf: SILENT_N1 }, START, true],
  ["the cluster had a quorum", { running: ["n2", "n3"], statusOf: SILENT_N1 }, START, false],
  [
    "exactly half of the voters run",
    { running: ["n2", "n3"], statusOf: withFourthMember({ isLearner: false }) },
    START,
    true,
  ],
  [
    "two of three voters run, and a learner is down",
    { running: ["n2", "n3"], statusOf: withFourthMember({ isLearner: true }) },
    START,
    false,
  ],
  ["a wrapper has yet to start the member", { isInWrapper: true }, START, false],
  ["the member finds a leader", { statusOf: WITH_LEADER }, START, false],
  ["the member ran before the block", { running: ["n1"] }, undefined, false],
])("decides whether a start waits for a quorum if %s", async ([, situation, entry, waits]) => {
  const { clock, watcher, machine, record, runningNodes } = recoveryWith(situation);
  const stepEnd = new AbortController();

  const decision = watcher.watchBlock()(machine, stepEnd.signal);
  runningNodes.add("n1");
  if (entry !== undefined) record(entry);
  for (let second = 0; second < 5; second++) await clock.advance(1000);
  stepEnd.abort();

  expect(await decision).toBe(waits);
});

test.for([
  { clusterId: "restored", waits: true },
  { clusterId: healthyStatus("n2").clusterId, waits: false },
])("counts the others' quorum only if they share the member's cluster $clusterId", async ({ clusterId, waits }) => {
  const { clock, watcher, machine, record } = recoveryWith({ running: ["n1", "n2", "n3"], statusOf: SILENT_N1 });
  const stepEnd = new AbortController();

  const decision = watcher.watchBlock()(machine, stepEnd.signal);
  record({ kind: "member-state", node: "n1", data: { clusterId } });
  record(START);
  for (let second = 0; second < 5; second++) await clock.advance(1000);
  stepEnd.abort();

  expect(await decision).toBe(waits);
});
