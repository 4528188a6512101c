/** What a verdict stands on: it was steady before, the fault was proven, nobody but the runbook acted, and nothing was left. */
import {
  AT,
  mapEntries,
  cutAt,
  entriesOf,
  healthyLedger,
  withEntries,
  without,
  withPlan,
} from "../../../fixtures/ledgers/build.ts";
import { withFailedProbes } from "../../../fixtures/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../fixtures/ledgers/planted.ts";
import type { Actor, FaultEntry, LedgerEntry } from "../../ledger/index.ts";

const healthy = healthyLedger();

const started = (atMs: number, actor: Actor | null = "harness"): LedgerEntry => ({
  kind: "process",
  atMs,
  event: "started",
  node: "n1",
  process: "etcd",
  pid: 1,
  actor,
  command: [],
  variables: [],
  exitCode: null,
  signal: null,
});

const planted: readonly PlantedBugCase[] = [
  [
    "steady-before-fault",
    "a member is ill at the injection",
    withFailedProbes(healthy, "n2", 10_000),
    "broken",
    /not steady/,
  ],
  [
    "steady-before-fault",
    "the members were never one cluster",
    mapEntries(healthy, "cluster-probe", (one) =>
      one.sentAtMs < 10_000
        ? {
            ...one,
            statuses: one.statuses.map((status) => ({
              ...status,
              leaderId: status.node === "n1" ? "12" : status.leaderId,
            })),
          }
        : one,
    ),
    "broken",
    /different leaders/,
  ],
  ["steady-before-fault", "it has only just become steady", withFailedProbes(healthy, "n2", 9000), "passed", /steady/],
  [
    "steady-before-fault",
    "it has not been steady for long enough",
    without(
      without(healthy, "service-probe", (one) => one.sentAtMs < 9000),
      "cluster-probe",
      (one) => one.sentAtMs < 9000,
    ),
    "inconclusive",
    /had not been steady/,
  ],
  [
    "fault-confirmed",
    "the injector did nothing",
    mapEntries(healthy, "witness", (one) => (one.when === "after" ? { ...one, seen: false } : one)),
    "broken",
    /not there after/,
  ],
  [
    "fault-confirmed",
    "one symptom was there before",
    mapEntries(healthy, "witness", (one, index) => (index === 1 ? { ...one, seen: true } : one)),
    "broken",
    /seen before/,
  ],
  [
    "fault-confirmed",
    "the witness could not look",
    mapEntries(healthy, "witness", (one) => ({ ...one, seen: null })),
    "inconclusive",
    /not observed/,
  ],
  [
    "fault-confirmed",
    "the witness came too late",
    mapEntries(healthy, "witness", (one) => (one.when === "after" ? { ...one, atMs: 12_200 } : one)),
    "inconclusive",
    /between the injection and the runbook/,
  ],
  [
    "fault-confirmed",
    "the fault was being ended while the witness looked",
    withEntries(healthy, [
      { ...(entriesOf(healthy, "fault")[0] as FaultEntry), atMs: AT.symptomsSeen - 1, event: "lifting" },
    ]),
    "inconclusive",
    /between the injection and the runbook or the fault's end/,
  ],
  [
    "fault-confirmed",
    "the witness looked before it happened",
    mapEntries(healthy, "witness", (one) => (one.when === "after" ? { ...one, sentAtMs: 9000 } : one)),
    "inconclusive",
    /between the injection and the runbook/,
  ],
  [
    "fault-confirmed",
    "the fault has no symptom",
    withPlan(healthy, { checks: [{ id: "fault-confirmed", symptoms: [] }] }),
    "inconclusive",
    /no symptom/,
  ],
  [
    "no-interference",
    "an API server exits, and the member beside it answers on",
    mapEntries(withEntries(healthy, [started(AT.injecting + 100)]), "process", (one) =>
      one.atMs === AT.injecting + 100 ? { ...one, event: "exited", process: "api", pid: 99, actor: null } : one,
    ),
    "passed",
    /runbook/,
  ],
  [
    "no-interference",
    "the harness starts a member",
    withEntries(healthy, [started(13_000)]),
    "broken",
    /n1: etcd started/,
  ],
  [
    "no-interference",
    "the fault starts a member although it was not being ended",
    withEntries(
      mapEntries(healthy, "process", (one) =>
        one.event === "started" && one.actor === "runbook" ? { ...one, actor: "fault" } : one,
      ),
      [],
    ),
    "broken",
    /acted on the cluster 4 time/,
  ],
  [
    "no-interference",
    "somebody unnamed signals a member",
    withEntries(healthy, [
      {
        ...started(13_000),
        kind: "process",
        event: "signalled",
        node: "n1",
        process: "etcd",
        pid: 1,
        actor: null,
        command: null,
        variables: null,
        exitCode: null,
        signal: "SIGHUP",
      },
    ]),
    "broken",
    /signalled/,
  ],
  [
    "no-interference",
    "an engine restarts members by itself, whenever",
    withEntries(healthy, [started(11_000, null), started(13_000, null), started(AT.readBack - 1, null)]),
    "passed",
    /The runbook started or stopped processes 6 times.*the harness never, and an engine restarted one by itself 3 times/,
  ],
  [
    "no-interference",
    "a member is started as the runbook would, before the runbook began",
    withEntries(healthy, [started(AT.runbookStarted - 1, "runbook")]),
    "inconclusive",
    /n1: etcd started at 12099 ms/,
  ],
  [
    "no-interference",
    "a member is started as the runbook would, long after the runbook's end",
    withEntries(
      mapEntries(healthy, "runbook", (one) => (one.event === "ended" ? { ...one, atMs: 13_000 } : one)),
      [started(18_001, "runbook")],
    ),
    "inconclusive",
    /n1: etcd started at 18001 ms/,
  ],
  [
    "no-interference",
    "what the runbook's last step started is told of a moment after the runbook's end",
    withEntries(healthy, [started(AT.runbookEnded + 1000, "runbook")]),
    "passed",
    /7 times/,
  ],
  [
    "no-interference",
    "a member is started as the runbook would, and no runbook was followed",
    without(healthy, "runbook", () => true),
    "inconclusive",
    /no recorded action explains/,
  ],
  ["no-interference", "the record ends before", cutAt(healthy, 20_000), "inconclusive", /ends before/],
  [
    "no-leftovers",
    "a process is left",
    mapEntries(healthy, "residue", (one) => ({ ...one, processes: ["101 etcd"] })),
    "broken",
    /101 etcd/,
  ],
  [
    "no-leftovers",
    "the cluster was kept",
    mapEntries(healthy, "residue", (one) => ({ ...one, audited: false, processes: ["101 etcd"] })),
    "skipped",
    /kept on request/,
  ],
];

registerPlantedBugTests(planted);
