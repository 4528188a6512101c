/** Tests the preconditions of a verdict: steady state, a confirmed fault, no interference and no leftovers. */
import {
  AT,
  mapEntries,
  cutAt,
  entriesOf,
  healthyLedger,
  withEntries,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { withFailedProbes } from "../../../../fixtures/builders/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Actor, FaultEntry, ProcessEntry } from "../../../ledger/index.ts";

const healthy = healthyLedger();

const started = (atMs: number, actor: Actor | null = "harness"): ProcessEntry => ({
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

/** The runbook ends at 13 s, and n1 restarts at 19 s. */
function slowRestart(requestedAtMs: number) {
  const early = mapEntries(healthy, "runbook", (entry) =>
    entry.event === "ended" ? { ...entry, atMs: 13_000 } : entry,
  );
  const stop = { ...started(19_000, "runbook"), event: "signalled", signal: "SIGTERM", requestedAtMs } as const;
  return withEntries(early, [stop, started(19_050, "runbook")]);
}

const planted: readonly PlantedBugCase[] = [
  [
    "steady-before-fault",
    "a member is unhealthy at the injection",
    withFailedProbes(healthy, "n2", 10_000),
    "inconclusive",
    /not healthy/,
  ],
  [
    "steady-before-fault",
    "the members report different leaders",
    mapEntries(healthy, "cluster-probe", (probe) =>
      probe.sentAtMs < 10_000
        ? {
            ...probe,
            statuses: probe.statuses.map((status) => ({
              ...status,
              leaderId: status.node === "n1" ? "12" : status.leaderId,
            })),
          }
        : probe,
    ),
    "inconclusive",
    /different leaders/,
  ],
  [
    "steady-before-fault",
    "the cluster had been steady before one failed probe",
    withFailedProbes(healthy, "n2", 9000),
    "passed",
    /had been healthy/,
  ],
  [
    "steady-before-fault",
    "the cluster has not been healthy for long enough",
    without(
      without(healthy, "service-probe", (probe) => probe.sentAtMs < 9000),
      "cluster-probe",
      (probe) => probe.sentAtMs < 9000,
    ),
    "inconclusive",
    /had not been healthy/,
  ],
  [
    "fault-confirmed",
    "the injector did nothing",
    mapEntries(healthy, "witness", (entry) => (entry.when === "after" ? { ...entry, seen: false } : entry)),
    "inconclusive",
    /not there after/,
  ],
  [
    "fault-confirmed",
    "a symptom was present before the fault",
    mapEntries(healthy, "witness", (entry, index) => (index === 1 ? { ...entry, seen: true } : entry)),
    "inconclusive",
    /already showed a symptom of the fault.*seen before/s,
  ],
  [
    "fault-confirmed",
    "the symptoms could not be observed",
    mapEntries(healthy, "witness", (entry) => ({ ...entry, seen: null })),
    "inconclusive",
    /not observed/,
  ],
  [
    "fault-confirmed",
    "the symptoms were observed after the runbook began",
    mapEntries(healthy, "witness", (entry) => (entry.when === "after" ? { ...entry, atMs: 12_200 } : entry)),
    "inconclusive",
    /between the injection and the runbook/,
  ],
  [
    "fault-confirmed",
    "the fault was lifted while the symptoms were observed",
    withEntries(healthy, [
      { ...(entriesOf(healthy, "fault")[0] as FaultEntry), atMs: AT.symptomsSeen - 1, event: "lifting" },
    ]),
    "inconclusive",
    /between the injection and the runbook or the fault's end/,
  ],
  [
    "fault-confirmed",
    "the probe for the symptoms was sent before the injection",
    mapEntries(healthy, "witness", (entry) => (entry.when === "after" ? { ...entry, sentAtMs: 9000 } : entry)),
    "inconclusive",
    /between the injection and the runbook/,
  ],
  [
    "fault-confirmed",
    "the fault has no symptom",
    withSpec(healthy, { checks: [{ id: "fault-confirmed", symptoms: [] }] }),
    "inconclusive",
    /no symptom/,
  ],
  [
    "no-interference",
    "an API server exits, and the member on its node keeps answering",
    mapEntries(withEntries(healthy, [started(AT.injecting + 100)]), "process", (entry) =>
      entry.atMs === AT.injecting + 100 ? { ...entry, event: "exited", process: "api", pid: 99, actor: null } : entry,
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
    "the fault starts a member without being lifted",
    withEntries(
      mapEntries(healthy, "process", (entry) =>
        entry.event === "started" && entry.actor === "runbook" ? { ...entry, actor: "fault" } : entry,
      ),
      [],
    ),
    "broken",
    /acted on the cluster 4 time/,
  ],
  [
    "no-interference",
    "an unknown actor signals a member",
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
    "the container engine restarts members",
    withEntries(healthy, [started(11_000, null), started(13_000, null), started(AT.readBack - 1, null)]),
    "passed",
    "The runbook started or stopped processes 6 times during the recovery, and Drillbook never did; a process was restarted automatically 3 times",
  ],
  [
    "no-interference",
    "a start is attributed to the runbook before it began",
    withEntries(healthy, [started(AT.runbookStarted - 1, "runbook")]),
    "inconclusive",
    /n1: etcd started at 12099 ms/,
  ],
  [
    "no-interference",
    "a start is attributed to the runbook long after it ended",
    withEntries(
      mapEntries(healthy, "runbook", (entry) => (entry.event === "ended" ? { ...entry, atMs: 13_000 } : entry)),
      [started(18_001, "runbook")],
    ),
    "inconclusive",
    /n1: etcd started at 18001 ms/,
  ],
  [
    "no-interference",
    "a restart that a step asked for ends late",
    slowRestart(12_900),
    "passed",
    /Drillbook never did/,
  ],
  [
    "no-interference",
    "a restart is asked for long after the runbook",
    slowRestart(18_500),
    "inconclusive",
    /signalled/,
  ],
  [
    "no-interference",
    "a start by the last step is reported just after the runbook ended",
    withEntries(healthy, [started(AT.runbookEnded + 1000, "runbook")]),
    "passed",
    /7 times/,
  ],
  [
    "no-interference",
    "a start is attributed to a runbook that never ran",
    without(healthy, "runbook", () => true),
    "inconclusive",
    /no recorded action explains/,
  ],
  ["no-interference", "the ledger ends during the recovery", cutAt(healthy, 20_000), "inconclusive", /ended before/],
  [
    "no-leftovers",
    "a process is left",
    mapEntries(healthy, "residue", (entry) => ({ ...entry, processes: ["101 etcd"] })),
    "broken",
    /101 etcd/,
  ],
  [
    "no-leftovers",
    "the cluster was kept",
    mapEntries(healthy, "residue", (entry) => ({ ...entry, audited: false, processes: ["101 etcd"] })),
    "skipped",
    /kept on request/,
  ],
];

registerPlantedBugTests(planted);
