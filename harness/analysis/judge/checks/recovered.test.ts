/** The recovery: that it converged, when, whether that time can be trusted, and whether it lasts. */
import {
  AT,
  mapEntries,
  cutAt,
  healthyLedger,
  withEntries,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { withFailedProbes, patchStatuses } from "../../../../fixtures/builders/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../../fixtures/builders/ledgers/planted.ts";

const healthy = healthyLedger();

const planted: readonly PlantedBugCase[] = [
  [
    "converged",
    "a member never comes back",
    mapEntries(healthy, "service-probe", (probe) =>
      probe.node === "n3" && probe.sentAtMs > 17_000 ? { ...probe, ok: false, reason: "deadline" } : probe,
    ),
    "failed",
    /through n3 was not acknowledged/,
  ],
  [
    "converged",
    "the members disagree",
    patchStatuses(healthy, (status) => ({
      ...status,
      stateHash:
        status.node === "n2" && status.stateHash !== null ? { ...status.stateHash, hash: "other" } : status.stateHash,
    })),
    "failed",
    /different data/,
  ],
  [
    "converged",
    "a probe fails just before the read-back",
    withFailedProbes(healthy, "n1", 21_300),
    "failed",
    /not stayed healthy for 2.00 s/,
  ],
  [
    "converged",
    "a member is in another cluster",
    withEntries(
      mapEntries(healthy, "service-probe", (probe) =>
        probe.node === "n3" && probe.sentAtMs > 17_000 ? { ...probe, ok: false, reason: "deadline" } : probe,
      ),
      ["n1", "n2", "n3"].map((node) => ({
        kind: "cluster-id-mismatch",
        atMs: 20_000,
        node,
        clusterId: node === "n3" ? "8f" : "5d",
      })),
    ),
    "failed",
    [/^The cluster did not recover: n3/, "recover: n3 belongs to a different cluster than n1 and n2."],
  ],
  ["converged", "the wait is cut short", cutAt(healthy, 19_000), "inconclusive", /ended while Drillbook was waiting/],
  [
    "converged",
    "hashes are never comparable",
    patchStatuses(healthy, (status) => ({ ...status, stateHash: null })),
    "inconclusive",
    /compared/,
  ],
  [
    "converged",
    "a member is never probed",
    without(healthy, "service-probe", (probe) => probe.node === "n3"),
    "inconclusive",
    /through n3: no probe result/,
  ],
  [
    "timing-reliable",
    "the probes of a member pause during the only hold",
    without(
      healthy,
      "service-probe",
      (probe) => probe.node === "n2" && probe.sentAtMs > 18_500 && probe.sentAtMs < 18_900,
    ),
    "inconclusive",
    /writes through n2 paused for 300 ms/,
  ],
  [
    "timing-reliable",
    "the event loop was not measured for a second",
    without(healthy, "loop-lag", (entry) => entry.atMs === 15_000),
    "inconclusive",
    /not measured for 1.00 s/,
  ],
  [
    "timing-reliable",
    "the runbook began before detection",
    mapEntries(healthy, "detection", (entry) => ({ ...entry, atMs: 12_200 })),
    "inconclusive",
    /before the fault was detected/,
  ],
  [
    "timing-reliable",
    "no probe between the fault and the alert has a result",
    mapEntries(healthy, "service-probe", (probe) =>
      probe.sentAtMs > 9900 && probe.sentAtMs < 11_050 ? { ...probe, ok: null, reason: "harness-stood-still" } : probe,
    ),
    "inconclusive",
    /alert is not confirmed: no probe through n1, n2 and n3/,
  ],
  [
    "timing-reliable",
    "a member is not probed between the fault and the alert",
    without(
      healthy,
      "service-probe",
      (probe) => probe.node === "n2" && probe.sentAtMs > 9900 && probe.sentAtMs < 11_050,
    ),
    "inconclusive",
    /alert is not confirmed: no probe through n2 definitely failed/,
  ],
  [
    "survives-rolling-restart",
    "a member does not come back",
    mapEntries(
      patchStatuses(
        healthy,
        (status) => (status.node === "n2" ? { ...status, answered: false } : status),
        AT.allRestarted,
      ),
      "restart",
      (entry) => (entry.event === "steady-again" ? { ...entry, event: "not-steady", node: "n2" } : entry),
    ),
    "failed",
    /n2 does not answer/,
  ],
  [
    "survives-rolling-restart",
    "a restart fails",
    mapEntries(healthy, "restart", (entry, index) => (index === 0 ? { ...entry, event: "failed" } : entry)),
    "failed",
    /restart of n1 failed/,
  ],
  [
    "survives-rolling-restart",
    "one member was left out",
    without(healthy, "restart", (entry) => entry.node === "n2"),
    "inconclusive",
    /n2/,
  ],
  [
    "survives-rolling-restart",
    "a restart is claimed, and no process started",
    without(
      healthy,
      "process",
      (entry) => entry.actor === "harness" && entry.node === "n3" && entry.atMs > AT.rollingRestart,
    ),
    "inconclusive",
    /n3/,
  ],
  [
    "survives-rolling-restart",
    "the probes contradict the recorded steady state",
    withFailedProbes(healthy, "n1", 27_000),
    "broken",
    /do not confirm that/,
  ],
  [
    "survives-rolling-restart",
    "the member ids change",
    patchStatuses(
      healthy,
      (status) => ({
        ...status,
        memberId: `${status.memberId}9`,
        members: status.members?.map((member) => ({ ...member, memberId: `${member.memberId}9` })) ?? null,
        leaderId: "119",
      }),
      AT.rollingRestart,
    ),
    "failed",
    /was member 11 .* is member 119/,
  ],
  [
    "recovery-time-within-objective",
    "the recovery exceeds the RTO",
    withSpec(healthy, { objectives: { ...healthy.header.spec.objectives, rtoMs: 5000 } }),
    "failed",
    /took 7\.9 to 8\.1 s/,
  ],
  [
    "recovery-time-within-objective",
    "the RTO lies within the measured interval",
    withSpec(healthy, { objectives: { ...healthy.header.spec.objectives, rtoMs: 7975 } }),
    "inconclusive",
    /7\.9 to 8\.1 s/,
  ],
  [
    "recovery-time-within-objective",
    "the cluster is still down after the RTO",
    withSpec(withFailedProbes(healthy, "n1", 21_300), {
      objectives: { ...healthy.header.spec.objectives, rtoMs: 5000 },
    }),
    "failed",
    /more than/,
  ],
  [
    "recovery-time-within-objective",
    "the ledger ends before both the recovery and the RTO",
    cutAt(healthy, 19_000),
    "inconclusive",
    /more than/,
  ],
  [
    "recovery-time-within-objective",
    "the time cannot be trusted",
    mapEntries(healthy, "detection", (entry) => ({ ...entry, atMs: 12_200 })),
    "inconclusive",
    /cannot be trusted/,
  ],
];

registerPlantedBugTests(planted);
