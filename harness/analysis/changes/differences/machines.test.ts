import { expect, test } from "vitest";
import { withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type EntryOf, type LedgerEntry } from "../../../ledger/index.ts";
import { judge } from "../../judge/index.ts";
import { differencesOf, type Difference } from "./index.ts";
import { comparedMachines, isWorker } from "./machines.ts";

const SOUND = await readRecording("markdown.restore");
const { timeline } = judge(SOUND);
const READ_AT_MS = entriesOf(SOUND, "machine-state").findLast(({ when }) => when === "after")?.atMs ?? NaN;
const IN_RUNBOOK_MS = (timeline.runbookStartedAtMs ?? NaN) + 1;
const HOST = "host1";

type State = Partial<EntryOf<"machine-state">>;

const JOB = { source: "/etc/cron.d/backup", digest: "1", programs: [] };
const RUNNING: State = {
  machineId: "first",
  enabledUnits: ["etcd.service", "kubelet.service", "app.service"],
  activeServices: ["app.service"],
  activeTimers: ["backup.timer"],
};

function stateOf(when: "before" | "after", state: State): LedgerEntry {
  const atMs = when === "before" ? 1 : READ_AT_MS;
  return { kind: "machine-state", atMs, when, node: HOST, user: null, enabledUnits: [], keyModes: {}, ...state };
}

/** The differences of a further host, which has no member after the recovery. A worker has no `node` entry. */
function differencesOn(role: "member" | "spare" | "worker", entries: readonly LedgerEntry[]): readonly Difference[] {
  const declaration = { kind: "node", atMs: 0, node: HOST, address: "a", clientUrl: "b", peerUrl: "c" } as const;
  const declarations = role === "worker" ? [] : [{ ...declaration, initialRole: role }];

  const ledger = withEntries(SOUND, [...declarations, ...entries]);
  const spec = { ...ledger.header.spec, memberServices: ["etcd"] };
  const run = { ledger: { ...ledger, header: { ...ledger.header, spec } }, timeline, nodes: ["n1", "n2", "n3"] };
  return differencesOf(run).filter(({ node }) => node === HOST);
}

function sideEffectsOn(...args: Parameters<typeof differencesOn>): readonly string[] {
  return differencesOn(...args).flatMap(({ isHarmful, name }) => (isHarmful ? name : []));
}

const STOP = { kind: "unit-change", atMs: READ_AT_MS, changedAtMs: IN_RUNBOOK_MS, event: "stopped" } as const;

test.for(["spare", "worker", "member"] as const)(
  "finds the side effects on a %s that ends without a member",
  (role) => {
    const before = stateOf("before", { ...RUNNING, jobs: [JOB] });
    const after = stateOf("after", { ...RUNNING, activeServices: [], activeTimers: [], writableFiles: ["/etc/app"] });
    const stop = { ...STOP, node: HOST, unit: "app.service" };

    expect(sideEffectsOn(role, [before, stop, after])).toEqual(["backup.timer", "app.service", JOB.source, "/etc/app"]);
  },
);

test("lets only a former member disable the member's own service", () => {
  const states = [stateOf("before", RUNNING), stateOf("after", { ...RUNNING, enabledUnits: ["app.service"] })];

  expect(sideEffectsOn("member", states)).toEqual(["kubelet.service"]);
  expect(sideEffectsOn("worker", states)).toEqual(["etcd.service", "kubelet.service"]);
});

test("compares the replacement of a machine, unless it is that of a former member", () => {
  const before = stateOf("before", { machineId: "first", enabledUnits: ["app.service"] });
  const states = [before, stateOf("after", { machineId: "second" })];

  expect(sideEffectsOn("member", states)).toEqual([]);
  expect(sideEffectsOn("spare", states)).toEqual(["app.service"]);
});

test("fails a job that only a former member still has", () => {
  const states = [stateOf("before", { user: "etcd", jobs: [JOB] }), stateOf("after", { jobs: [JOB] })];

  expect(sideEffectsOn("member", states)).toEqual([JOB.source]);
});

const OFF = { kind: "machine-unreadable", atMs: READ_AT_MS, when: "after", node: HOST, reason: "off" } as const;
const FAULT = entriesOf(SOUND, "fault")[0] ?? expect.unreachable();

test.for([
  ["a service", { activeServices: ["app.service"] }],
  ["a timer", { activeTimers: ["backup.timer"] }],
] as const)("fails a host with %s that is left powered off", ([, before]) => {
  expect(sideEffectsOn("spare", [stateOf("before", before), OFF])).toEqual([HOST]);
});

test.for([
  ["ran nothing", [stateOf("before", {}), OFF]],
  ["the fault has hit", [stateOf("before", RUNNING), { ...FAULT, targets: [HOST] }, OFF]],
  ["was off before the fault, too", [{ ...OFF, when: "before" }, OFF]],
] as const)("ignores a powered-off host that %s", ([, entries]) => {
  expect(differencesOn("spare", entries)).toEqual([]);
});

test.for([
  ["before the fault", [{ ...OFF, when: "before", reason: "no-answer" }, stateOf("after", RUNNING)]],
  [
    "before the fault hits it",
    [
      { ...OFF, when: "before", reason: "no-answer" },
      { ...FAULT, targets: [HOST] },
    ],
  ],
  ["after the recovery", [stateOf("before", RUNNING), { ...OFF, reason: "no-answer" }]],
] as const)("cannot rule out side effects on a host that does not answer %s", ([, entries]) => {
  expect(differencesOn("spare", entries)).toMatchObject([{ isHarmful: false, isUnknown: true }]);
});

test("holds each machine to its own state before the fault first, and then to that of the others", () => {
  const machine = comparedMachines({ ledger: SOUND, timeline, nodes: ["n2"] }).find(({ node }) => node === "n2");
  const [own, ...others] = machine?.models.map(({ node }) => node) ?? [];

  expect(own).toBe("n2");
  expect(others.toSorted()).toEqual(["n1", "n3"]);
});

test("takes only a Kubernetes node that can have no member for a worker", () => {
  const kubelet = { kind: "component-settings", atMs: 1, when: "before", component: "kubelet", path: "/a" } as const;
  const settings = ["n1", HOST].map((node) => ({ ...kubelet, node, settings: {} }));
  const ledger = withEntries(SOUND, settings);

  expect(["n1", HOST, "workstation"].filter((node) => isWorker(node, ledger))).toEqual([HOST]);
});
