import { expect, test } from "vitest";
import { fakeCluster, healthyStatus, unreachableStatus } from "../../fixtures/in-memory/fake-cluster.ts";
import { manualClock } from "../../fixtures/in-memory/manual-clock.ts";
import type { LedgerEntry, MemberStatus } from "../ledger/index.ts";
import type { MachineDriver } from "../machine/index.ts";
import { RecoveryLeeway } from "./leeway.ts";
import type { Context } from "./stage.ts";

interface Situation {
  readonly drill?: object;
  readonly control?: string;
  /** The members that run when the block begins. */
  readonly running?: readonly string[];
  readonly statusOf?: (node: string) => MemberStatus;
}

function recoveryWith({ control = "none", drill, running = [], statusOf = unreachableStatus }: Situation) {
  const clock = manualClock();
  const listeners = new Set<(entry: LedgerEntry) => void>();
  const runningNodes = new Set(running);
  const nodes = fakeCluster({ nodes: ["n1", "n2", "n3"] }).nodes.map((node) => ({
    ...node,
    process: "etcd",
    machine: { isRunning: () => runningNodes.has(node.name) },
  }));

  const leeway = new RecoveryLeeway({
    cluster: { nodes, status: async (node: string) => statusOf(node) },
    drill: { expected: { kind: "passed" }, ...drill },
    spec: { control: { kind: control } },
    settings: { clusterProbePeriodMs: 250, clusterProbeTimeoutMs: 1000 },
    run: { clock, signal: new AbortController().signal },
    ledger: {
      subscribe: (listener: (entry: LedgerEntry) => void) => {
        listeners.add(listener);
        return { [Symbol.dispose]: () => listeners.delete(listener) };
      },
    },
  } as unknown as Context);

  const record = (fields: object): void => {
    for (const listener of listeners) listener({ atMs: clock.nowMs(), ...fields } as LedgerEntry);
  };
  record({ kind: "runbook", part: "recovery", event: "started" });
  return { clock, leeway, machine: nodes[0]?.machine as unknown as MachineDriver, record, runningNodes };
}

const START = { kind: "process", event: "started", node: "n1", process: "etcd", actor: "runbook" };

test.for<[string, Situation, object | undefined, boolean]>([
  ["nothing has changed", {}, undefined, true],
  [
    "the store has raised an alarm",
    {},
    { kind: "cluster-change", subject: "alarm", change: "added", untilMs: 0 },
    true,
  ],
  ["a file has changed", {}, { kind: "file-change", change: "removed" }, false],
  ["a member was started", {}, START, false],
  ["a member was removed", {}, { kind: "cluster-change", subject: "member", change: "removed", untilMs: 0 }, false],
  ["the change log has a gap", {}, { kind: "change-gap" }, false],
  ["the drill reaches the outside", { drill: { allowOutside: true } }, undefined, false],
  ["the drill expects a failure", { drill: { expected: { kind: "failed" } } }, undefined, false],
  ["it is a control run", { control: "recovery-only" }, undefined, false],
])("decides whether to go on after a failure if %s", async ([, situation, entry, goesOn]) => {
  const { leeway, record } = recoveryWith(situation);

  const decision = leeway.mayPassOver();
  if (entry !== undefined) record(entry);
  record({ kind: "cluster-probe", sentAtMs: 0 });

  expect(await decision).toBe(goesOn);
});

const MEMBERS = ["n1", "n2", "n3"].map((name) => ({
  name,
  memberId: name,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
}));
const WITH_LEADER = (node: string): MemberStatus => ({ ...healthyStatus(node), leaderId: "n2", members: MEMBERS });
const SILENT_N1 = (node: string): MemberStatus => (node === "n1" ? unreachableStatus(node) : WITH_LEADER(node));

test.for<[string, Situation, object | undefined, boolean]>([
  ["all members were down", {}, START, true],
  ["a lone member still names its leader", { running: ["n2"], statusOf: SILENT_N1 }, START, true],
  ["the cluster had a quorum", { running: ["n2", "n3"], statusOf: SILENT_N1 }, START, false],
  ["the member finds a leader", { statusOf: WITH_LEADER }, START, false],
  ["the member ran before the block", { running: ["n1"] }, undefined, false],
])("decides whether a start waits for a quorum if %s", async ([, situation, entry, waits]) => {
  const { clock, leeway, machine, record, runningNodes } = recoveryWith(situation);
  const stepEnd = new AbortController();

  const decision = leeway.watchQuorum()(machine, stepEnd.signal);
  runningNodes.add("n1");
  if (entry !== undefined) record(entry);
  for (let second = 0; second < 5; second++) await clock.advance(1000);
  stepEnd.abort();

  expect(await decision).toBe(waits);
});
