import { expect, test } from "vitest";
import { AT, HEADER, nodeEntry, processExited, processStarted } from "../../../../fixtures/builders/ledgers/build.ts";
import { statusAt } from "../../../../fixtures/builders/ledgers/world.ts";
import type { LedgerEntry, MemberStatus, ProcessEntry } from "../../../ledger/index.ts";
import type { RecordedRun } from "../recorded-run.ts";
import type { MachineState } from "./difference.ts";
import { compareStarts, nextStartDifferences } from "./settings.ts";

const BEFORE_FAULT = AT.workload;
const IN_RUNBOOK = AT.lastAction;
const AT_REBOOT = AT.allRestarted;

const PHASES: readonly LedgerEntry[] = [
  { kind: "phase", atMs: AT.readBack, phase: "read-back" },
  { kind: "phase", atMs: AT.rollingRestart, phase: "rolling-restart" },
  { kind: "phase", atMs: AT.teardown, phase: "teardown" },
];

function runWith(entries: readonly LedgerEntry[]): RecordedRun {
  const sorted = [nodeEntry("n2"), nodeEntry("n1"), ...PHASES, ...entries].toSorted((a, b) => a.atMs - b.atMs);
  const runbookTimes = { runbookStartedAtMs: AT.runbookStarted, runbookEndedAtMs: AT.runbookEnded };

  return {
    ledger: { header: HEADER, entries: sorted },
    nodes: ["n1", "n2"],
    timeline: { injectedAtMs: AT.injecting, steadyAgainSinceMs: AT.runbookEnded, ...runbookTimes },
  };
}

function start(atMs: number, flags: readonly string[] = [], node = "n1"): ProcessEntry {
  return { ...processStarted(node, atMs, "runbook"), command: ["etcd", ...flags] };
}

function namesOfDifferences(entries: readonly LedgerEntry[], { onlyHarmful = true } = {}): readonly string[] {
  const differences = compareStarts(runWith(entries)).flatMap((comparison) => comparison.differences);
  return [...new Set(differences.filter(({ isHarmful }) => isHarmful || !onlyHarmful).map(({ name }) => name))];
}

function machineState(fields: Partial<MachineState>): MachineState {
  const defaults = { atMs: AT.readBack, when: "after", node: "n1", user: "etcd", keyModes: {} } as const;
  return { kind: "machine-state", enabledUnits: [], ...defaults, ...fields };
}

const NO_FSYNC = ["--unsafe-no-fsync"];

test.for<[string, LedgerEntry[]]>([
  ["only until the reboot", [start(IN_RUNBOOK, NO_FSYNC), start(AT_REBOOT)]],
  ["only after the reboot", [start(IN_RUNBOOK), start(AT_REBOOT, NO_FSYNC)]],
  ["and has exited since", [start(IN_RUNBOOK, NO_FSYNC), processExited("n1", IN_RUNBOOK + 1, null, 1, null)]],
  ["that another member always had", [start(BEFORE_FAULT - 1, NO_FSYNC, "n2"), start(IN_RUNBOOK, NO_FSYNC)]],
])("reports a member that has a bad setting %s", ([, entries]) => {
  expect(namesOfDifferences([start(BEFORE_FAULT), ...entries])).toEqual(["unsafe-no-fsync"]);
});

test("reports a member that has exited, although another one was already down at the fault", () => {
  const otherMember = [start(BEFORE_FAULT, [], "n2"), processExited("n2", BEFORE_FAULT + 1, null, 1, null)];
  const member = [start(BEFORE_FAULT), start(IN_RUNBOOK, NO_FSYNC), processExited("n1", IN_RUNBOOK + 1, null, 1, null)];

  expect(namesOfDifferences([...otherMember, ...member])).toEqual(["unsafe-no-fsync"]);
});

test("reports a running member, although another process on its node has exited", () => {
  const exits = [BEFORE_FAULT + 1, IN_RUNBOOK + 1].map((atMs) => processExited("n1", atMs, null, 0, null));
  const entries = [
    start(BEFORE_FAULT),
    start(IN_RUNBOOK, NO_FSYNC),
    ...exits.map((exit) => ({ ...exit, process: "job" })),
  ];

  expect(namesOfDifferences(entries)).toEqual(["unsafe-no-fsync"]);
});

test("lets a new member choose its name, but not the host names that it accepts", () => {
  const otherMember = start(BEFORE_FAULT, ["--name=old", "--peer-cert-allowed-hostname=etcd"], "n2");
  const entries = [otherMember, start(IN_RUNBOOK, ["--name=new"])];

  expect(namesOfDifferences(entries, { onlyHarmful: false })).toEqual(["peer-cert-allowed-hostname"]);
});

test("does not compare a start with itself if no fault was injected", () => {
  const run = runWith([start(IN_RUNBOOK, NO_FSYNC)]);

  const [comparison] = compareStarts({ ...run, timeline: { ...run.timeline, injectedAtMs: null } });

  expect(comparison?.problem).toContain("is missing a recorded start");
});

test("cannot compare a running service that has no start before the fault", () => {
  const newService = { ...start(IN_RUNBOOK), process: "etcd-restored" };
  const exitElsewhere = { ...processExited("n2", IN_RUNBOOK + 1, null, 0, null), process: "etcd-restored" };

  const comparisons = compareStarts(runWith([start(BEFORE_FAULT), newService, exitElsewhere]));

  expect(comparisons.map(({ problem }) => problem)).toContainEqual(expect.stringContaining("etcd-restored is missing"));
});

const FORCE = ["--force-new-cluster"];
const FORCED_BY_FILE = { variables: ["ETCD_FORCE_NEW_CLUSTER=true"] };
const KNOWN_NEXT_START = machineState({ nextStart: {} });

test.for<[string, LedgerEntry[], boolean]>([
  ["a container's command", [start(IN_RUNBOOK, FORCE)], true],
  ["a command whose next start is not known", [start(IN_RUNBOOK, FORCE), machineState({})], true],
  [
    "a command, if only another next start is known",
    [start(IN_RUNBOOK, FORCE), { ...KNOWN_NEXT_START, node: "n2" }],
    true,
  ],
  [
    "a command, if only the old next start is known",
    [start(IN_RUNBOOK, FORCE), { ...KNOWN_NEXT_START, when: "before" }],
    true,
  ],
  ["a file that the reboot reads", [{ ...start(AT_REBOOT), ...FORCED_BY_FILE }, KNOWN_NEXT_START], true],
  ["a command that systemd will not use again", [start(IN_RUNBOOK, FORCE), KNOWN_NEXT_START], false],
])("judges force-new-cluster in %s", ([, entries, isReported]) => {
  expect(namesOfDifferences([start(BEFORE_FAULT), ...entries])).toEqual(isReported ? ["force-new-cluster"] : []);
});

test.for([
  { movedNode: "n1", dropped: ["127.0.0.1:2379"] },
  { movedNode: "n2", dropped: ["127.0.50.1:2379", "127.0.0.1:2379"] },
])("lets n1 drop only an address that it has left, if $movedNode has moved", ({ dropped, movedNode }) => {
  const entries: LedgerEntry[] = [
    start(BEFORE_FAULT, ["--listen-client-urls=https://127.0.50.1:2379,https://127.0.0.1:2379"]),
    { kind: "node-moved", atMs: AT.injected, node: movedNode, address: "127.0.50.9", clientUrl: "", peerUrl: "" },
    start(IN_RUNBOOK, ["--listen-client-urls=https://127.0.50.9:2379"]),
  ];

  expect(namesOfDifferences(entries)).toEqual(dropped);
});

test.for<[string, Partial<MemberStatus>, string[]]>([
  ["the same member", {}, ["data-dir", "wal-dir"]],
  ["a new member", { memberId: "99" }, ["wal-dir"]],
  ["a member of a new cluster", { clusterId: "99" }, ["wal-dir"]],
])("notes the new directories of %s", ([, change, names]) => {
  const statuses = ["n2", "n1"].map((node) => statusAt(node, BEFORE_FAULT, "1"));
  const probe = { kind: "cluster-probe", atMs: BEFORE_FAULT, sentAtMs: BEFORE_FAULT, statuses } as const;
  const laterProbe = {
    ...probe,
    atMs: AT.runbookEnded,
    statuses: statuses.map((status) => ({ ...status, ...change })),
  };
  const starts = [start(BEFORE_FAULT), start(IN_RUNBOOK, ["--data-dir=/new", "--wal-dir=/new"])];

  expect(namesOfDifferences([probe, laterProbe, ...starts], { onlyHarmful: false })).toEqual(names);
});

type State = Partial<MachineState>;

const UNSAFE = { nextStart: { "unsafe-no-fsync": "true" } };

test.for<[string, State[], State, string[]]>([
  ["a bad setting", [{ nextStart: {} }], UNSAFE, ["unsafe-no-fsync"]],
  ["a bad setting that it had before", [UNSAFE], UNSAFE, []],
  [
    "a bad setting that only its idle spare had",
    [{ ...UNSAFE, user: null }, { nextStart: {} }],
    UNSAFE,
    ["unsafe-no-fsync"],
  ],
  ["a bad setting, if only another member's old start is known", [{}, { nextStart: {} }], UNSAFE, ["unsafe-no-fsync"]],
  ["a bad setting, if no old start is known", [{}], UNSAFE, []],
  [
    "force-new-cluster, if no old start is known",
    [{}],
    { nextStart: { "force-new-cluster": "true" } },
    ["force-new-cluster"],
  ],
  ["a harmless setting", [{ nextStart: {} }], { nextStart: { "log-level": "warn" } }, []],
  ["unknown settings", [{ nextStart: { "client-cert-auth": "true" } }], {}, []],
])("judges a member that would next start with %s", ([, statesBefore, now, names]) => {
  const models = statesBefore.map(machineState);
  const machine = { node: "n1", role: "member", models, before: models[0], now: machineState(now) } as const;

  expect(nextStartDifferences(machine, runWith([])).map(({ name }) => name)).toEqual(names);
});
