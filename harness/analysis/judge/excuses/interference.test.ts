/** Each of these findings excuses a failure, so each must be absent as soon as one of its conditions is. */
import { describe, expect, test } from "vitest";
import {
  AT,
  entriesOf,
  healthyLedger,
  patchEntries,
  RUNBOOK_RECORD,
  withEntries,
  withFailedProbes,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { MEMBER_ENTRY_SAMPLES } from "../../../../fixtures/builders/ledgers/member-entries.ts";
import { ledgerWithBackup, SAVE_STEP, snapshotAt } from "../../../../fixtures/builders/ledgers/with-backup.ts";
import type { EntryOf, Ledger, LedgerEntry, OperationEntry, StepEntry } from "../../../ledger/index.ts";
import { evidenceOf } from "../evidence.ts";
import type { LostWrite } from "../writes/loss-ranges.ts";
import {
  findBackupLag,
  findInvalidSetup,
  findRefusalAtStop,
  findRefusalAwaitedByCheck,
  hasMissedAlert,
  ledgerProblems,
} from "./interference.ts";

const HEALTHY = healthyLedger();
const STEP = entriesOf(HEALTHY, "step")[0] ?? expect.unreachable();

describe("a missed alert", () => {
  const withoutRunbook = without(without(HEALTHY, ["runbook", "step"]), "phase", ({ phase }) => phase === "runbook");
  const missed = without(withoutRunbook, "detection");
  const start = entriesOf(HEALTHY, "runbook")[0] ?? expect.unreachable();

  test.for<[string, Ledger]>([
    ["the drill went on to its checks without the runbook", missed],
    ["only the backup steps have run", withEntries(missed, [{ ...start, part: "preparation" }])],
  ])("is found if %s", ([, ledger]) => {
    expect(hasMissedAlert(evidenceOf(ledger))).toBe(true);
  });

  test.for<[string, Ledger]>([
    ["the alert has fired", withoutRunbook],
    ["the drill has no runbook", { ...missed, header: { ...missed.header, runbook: null } }],
    ["the run is a control", withSpec(missed, { control: { kind: "recovery-only" } })],
    ["the drill waits for no alert", withSpec(missed, { detection: { kind: "none", reason: "" } })],
    ["the run ended before its checks", without(missed, "phase", ({ phase }) => phase === "convergence")],
    ["the runbook's phase has begun", without(HEALTHY, ["detection", "runbook", "step"])],
    ["the runbook was run later", withEntries(missed, [start])],
  ])("is not found if %s", ([, ledger]) => {
    expect(hasMissedAlert(evidenceOf(ledger))).toBe(false);
  });
});

describe("an invalid set-up", () => {
  const withError = (phase: string, atMs: number = AT.end): Ledger =>
    withEntries(HEALTHY, [{ kind: "run-error", atMs, outcome: "broken", phase, message: "" }]);
  const unhealthy = withFailedProbes(HEALTHY, "n2", AT.workload, AT.injected);

  test.for<[string, Ledger, number]>([
    ["an error of the whole run", withError("run"), 0],
    ["an error that names its phase", withError("read-back"), AT.readBack],
    ["an error that ends a phase", withError("drill"), AT.upgrade],
    ["an error at the very start of a phase", withError("drill", AT.readBack), AT.readBack],
    ["a cluster that was unhealthy at the fault", unhealthy, AT.injecting],
    ["a fault without symptoms", patchEntries(HEALTHY, "witness", { when: "after" }, { seen: false }), AT.injecting],
    ["an inconsistent ledger", withEntries(HEALTHY, entriesOf(HEALTHY, "detection")), 0],
    [
      "a repeated backup step",
      patchEntries(HEALTHY, "step", { id: STEP.id }, { repeated: true, exitCode: 1 }),
      STEP.atMs,
    ],
  ])("excuses only what follows %s", ([, ledger, sinceMs]) => {
    expect(findInvalidSetup(evidenceOf(ledger), sinceMs - 1)).toBeUndefined();
    expect(findInvalidSetup(evidenceOf(ledger), sinceMs)?.kind).toBe("invalid-setup");
  });

  test.for<[string, Ledger]>([
    ["no fault was injected", without(withFailedProbes(HEALTHY, "n2", AT.workload, Infinity), "fault")],
    ["a probe failed long before the fault", withFailedProbes(HEALTHY, "n2", AT.workload)],
    [
      "the cluster was not probed before the fault",
      without(HEALTHY, "service-probe", ({ atMs }) => atMs < AT.injected),
    ],
  ])("is not found if %s", ([, ledger]) => {
    expect(findInvalidSetup(evidenceOf(ledger), Infinity)).toBeUndefined();
  });
});

test.for([
  { stop: "between two commands", fields: {}, kind: "refusal" },
  { stop: "at a command", fields: { command: "systemctl start etcd" }, kind: undefined },
])("decides whether a role without a machine excuses a function that stops $stop", ({ fields, kind }) => {
  const unbound = patchEntries(HEALTHY, "role", { role: "replacement-1" }, { node: null });
  const runbook = { ...RUNBOOK_RECORD, form: "function" } as const;
  const stop: StepEntry = { ...STEP, exitCode: 1, ...fields };

  expect(findRefusalAtStop(evidenceOf({ ...unbound, header: { ...unbound.header, runbook } }), stop)?.kind).toBe(kind);
});

describe("a peer at the site's address", () => {
  const start = MEMBER_ENTRY_SAMPLES.find((entry) => entry.kind === "member-state") ?? expect.unreachable();
  const onSite = patchEntries(HEALTHY, "node", { node: "n1" }, { siteAddress: "10.0.0.1" });
  const listing = (peerUrl: string): Ledger =>
    withEntries(onSite, [{ ...start, data: start.data && { ...start.data, peerUrls: [peerUrl] } }]);

  const restored = listing("https://10.0.0.1:2380");
  const alone = withSpec(
    without(restored, "node", ({ node }) => node !== "n1"),
    { checks: HEALTHY.header.spec.checks.map((check) => ("voters" in check ? { ...check, voters: 1 } : check)) },
  );

  test("excuses a cluster that does not recover, but no lost write", () => {
    expect(findRefusalAwaitedByCheck(evidenceOf(restored), "converged")?.kind).toBe("refusal");
    expect(findRefusalAwaitedByCheck(evidenceOf(restored), "acknowledged-writes-kept")).toBeUndefined();
  });

  test.for<[string, Ledger]>([
    ["the member lists another address", listing("https://10.0.0.9:2380")],
    ["the member needs no peer", alone],
  ])("excuses nothing if %s", ([, ledger]) => {
    expect(findRefusalAwaitedByCheck(evidenceOf(ledger), "converged")).toBeUndefined();
  });
});

describe("a backup that fell behind", () => {
  const snapshot = snapshotAt(5000);
  const backedUp = ledgerWithBackup({ files: [snapshot] });
  const write = entriesOf(HEALTHY, "operation")[0] ?? expect.unreachable();
  const lagging = { atMs: 7500, revision: String(BigInt(snapshot.revision) + 100n) };

  const overloaded = (ledger: Ledger, where: Partial<EntryOf<"processor-wait">> = {}): Ledger =>
    patchEntries(ledger, "processor-wait", where, { waitedMs: 1e6 });

  function excuseFor(ledger: Ledger, writes: readonly Partial<OperationEntry>[]): string | undefined {
    const evidence = evidenceOf(ledger);
    const lost = writes.map((fields) => ({ write: { ...write, ...fields }, afterRecoveryPoint: false }) as LostWrite);

    return findBackupLag({ ...evidence, audit: { ...evidence.audit, lost } }, undefined)?.kind;
  }

  test("is excused by an overload since the oldest write that it lacks", () => {
    const writes = [
      { ...lagging, atMs: 5500 },
      { ...lagging, atMs: SAVE_STEP.atMs },
    ];

    expect(excuseFor(overloaded(backedUp, { atMs: 6000 }), writes)).toBe("overload");
    expect(excuseFor(overloaded(backedUp, { atMs: 5000 }), writes)).toBeUndefined();
  });

  test.for<[string, Ledger, Partial<OperationEntry>[]]>([
    ["no write is lost", overloaded(backedUp), []],
    ["the backup holds a lost write", overloaded(backedUp), [lagging, { ...lagging, revision: snapshot.revision }]],
    ["a lost write is newer than the backup", overloaded(backedUp), [lagging, { ...lagging, atMs: 8001 }]],
    ["no backup is usable", overloaded(ledgerWithBackup({ files: [] })), [lagging]],
    ["no step took the backup", overloaded(without(backedUp, ["step", "file-change"])), [{ ...lagging, atMs: 0 }]],
    ["the host's load was not measured", without(backedUp, "processor-wait"), [lagging]],
  ])("is no excuse if %s", ([, ledger, writes]) => {
    expect(excuseFor(ledger, writes)).toBeUndefined();
  });
});

describe("a consistent ledger", () => {
  const fault = entriesOf(HEALTHY, "fault")[0] ?? expect.unreachable();
  const lifts = (["lifting", "lifted", "lifting", "lifted"] as const).map((event) => ({ ...fault, event }));
  const backupBounds = entriesOf(HEALTHY, "runbook").map((entry) => ({ ...entry, part: "preparation" as const }));

  const otherNodes = entriesOf(HEALTHY, "node").map((entry) => ({ ...entry, node: `other-${entry.node}` }));
  const secondCluster = otherNodes.map((entry): LedgerEntry => ({
    kind: "second-cluster",
    atMs: 1,
    cluster: "b",
    entry,
  }));
  const withRoleThere = patchEntries(withEntries(HEALTHY, secondCluster), "role", {}, { node: "other-n1" });

  test.for<[string, Ledger]>([
    ["lift its fault twice", withEntries(HEALTHY, lifts)],
    ["have backup steps before its runbook", withEntries(HEALTHY, backupBounds)],
    ["bind a role to a node of the second cluster", withRoleThere],
    ["bind roles without listing any node", without(HEALTHY, "node")],
  ])("may %s", ([, ledger]) => {
    expect(ledgerProblems(evidenceOf(ledger))).toEqual([]);
  });
});
