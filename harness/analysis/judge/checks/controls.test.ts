/** Tests the checks of the four control runs. */
import { expect, test } from "vitest";
import {
  AT,
  mapEntries,
  cutAt,
  entriesOf,
  healthyLedger,
  without,
  withoutReadBackKeys,
  withSpec,
  withEntries,
} from "../../../../fixtures/builders/ledgers/build.ts";
import {
  selfHealedLedger,
  noFaultLedger,
  noRecoveryLedger,
  recoveryOnlyLedger,
  restartOnlyLedger,
} from "../../../../fixtures/builders/ledgers/controls.ts";
import {
  findingOf,
  registerPlantedBugTests,
  type PlantedBugCase,
} from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, CheckSpec, ControlSpec, ExpectedSideEffects, Ledger, StepEntry } from "../../../ledger/index.ts";
import { judge } from "../index.ts";

const WAITING = { waitMs: 8508, waitReason: "it was seen" } as const;

/** A drill that recovered, judged as if it had been this control. */
function recoveredUnder(control: ControlSpec, check: CheckSpec): Ledger {
  return withSpec(without(without(healthyLedger(), "runbook"), "step"), { control, checks: [check] });
}

function withExpectedSideEffects(expected: ExpectedSideEffects, ledger: Ledger = recoveryOnlyLedger()): Ledger {
  const checks = ledger.header.spec.checks.map((spec) =>
    spec.id === "harm-as-expected" ? { ...spec, expected } : spec,
  );
  return withSpec(ledger, { checks });
}

const harmful = (...findings: readonly CheckId[]): ExpectedSideEffects => ({
  kind: "harmful",
  findings,
  reason: "it says so",
  stopsAt: null,
});

/** Changes a ledger so that the cluster never becomes steady after the runbook. */
const neverSteady = (ledger: Ledger): Ledger =>
  mapEntries(ledger, "service-probe", (probe) =>
    probe.node === "n2" && probe.sentAtMs > AT.lastAction && probe.sentAtMs < AT.readBack
      ? { ...probe, ok: false, reason: "deadline" }
      : probe,
  );

/** A step of the runbook fails. */
const failingStep = (ledger: Ledger, how: Partial<StepEntry> = { exitCode: 1 }): Ledger =>
  mapEntries(ledger, "step", (step) => (step.id === "look" ? { ...step, ...how } : step));

/** One probe is bad just before the wait is over. */
const withLastProbeFailed = (ledger: Ledger): Ledger =>
  mapEntries(ledger, "service-probe", (probe) =>
    probe.node === "n2" && probe.sentAtMs === AT.readBack - 100
      ? { ...probe, ok: false, reason: "deadline", atMs: AT.readBack - 20 }
      : probe,
  );

test.each([
  ["no-fault", noFaultLedger()],
  ["no-recovery", noRecoveryLedger()],
  ["restart-only", restartOnlyLedger()],
  ["recovery-only", recoveryOnlyLedger()],
] as const)("passes the %s control when it behaves as expected", (control, ledger) => {
  const result = judge(ledger);
  expect(result.findings.filter((finding) => finding.outcome !== "passed")).toEqual([]);
  expect(result.control).toBe(control);
  expect(result.outcome).toBe("passed");
});

const planted: readonly PlantedBugCase[] = [
  [
    "stayed-steady",
    "probes fail repeatedly",
    mapEntries(noFaultLedger(), "service-probe", (probe, index) =>
      probe.sentAtMs > 15_000 && index % 7 === 0 ? { ...probe, ok: false, reason: "deadline" } : probe,
    ),
    "failed",
    /became unhealthy/,
  ],
  [
    "stayed-steady",
    "a single probe fails",
    mapEntries(noFaultLedger(), "service-probe", (probe) =>
      probe.node === "n2" && probe.sentAtMs === 12_000 ? { ...probe, ok: false, reason: "deadline" } : probe,
    ),
    "failed",
    [/became unhealthy[^]*a write through n2/, "a write through n2 was not acknowledged: deadline"],
  ],
  [
    "stayed-steady",
    "one cluster probe lacks the alarms",
    mapEntries(noFaultLedger(), "cluster-probe", (probe) =>
      probe.sentAtMs === 15_000
        ? { ...probe, statuses: probe.statuses.map((status) => ({ ...status, alarms: null })) }
        : probe,
    ),
    "passed",
    /no probe or request failed/,
  ],
  [
    "stayed-steady",
    "an alert is raised",
    withEntries(noFaultLedger(), [{ kind: "detection", atMs: 15_000, rule: "a rule" }]),
    "failed",
    /alert/,
  ],
  [
    "stayed-steady",
    "no cluster probe ran",
    without(noFaultLedger(), "cluster-probe"),
    "inconclusive",
    /too short to show/,
  ],
  [
    "stayed-steady",
    "no phase marks the start of the restarts",
    without(noFaultLedger(), "phase"),
    "inconclusive",
    /when the observation ended/,
  ],
  [
    "did-not-converge",
    "the cluster recovers without the runbook",
    recoveredUnder({ kind: "no-recovery", ...WAITING }, { id: "did-not-converge", selfHealing: null }),
    "failed",
    /without intervention/,
  ],
  [
    "did-not-converge",
    "the wait was too short",
    withSpec(noRecoveryLedger(), { control: { kind: "no-recovery", waitMs: 60_000, waitReason: "it was seen" } }),
    "inconclusive",
    /60/,
  ],
  [
    "did-not-converge",
    "no probe ran",
    without(without(noRecoveryLedger(), "service-probe"), "cluster-probe"),
    "inconclusive",
    /No probe ran/,
  ],
  [
    "did-not-converge",
    "the runbook was started",
    withSpec(healthyLedger(), {
      control: { kind: "no-recovery", ...WAITING },
      checks: [{ id: "did-not-converge", selfHealing: null }],
    }),
    "inconclusive",
    /runbook was started/,
  ],
  [
    "did-not-converge",
    "a cluster that should heal by itself stays down",
    noRecoveryLedger("the process is restarted"),
    "failed",
    /did not heal/,
  ],
  [
    "did-not-converge",
    "the cluster heals by itself as declared",
    recoveredUnder(
      { kind: "no-recovery", ...WAITING },
      { id: "did-not-converge", selfHealing: "the process is restarted" },
    ),
    "passed",
    /as expected/,
  ],
  [
    "restart-does-not-suffice",
    "nothing was started",
    without(restartOnlyLedger(), "process", (entry) => entry.actor === "control"),
    "inconclusive",
    /did not restart every stopped member/,
  ],
  [
    "restart-does-not-suffice",
    "no member had stopped, and the cluster stays down",
    nothingStopped(),
    "passed",
    /did not recover/,
  ],
  [
    "restart-does-not-suffice",
    "a restart suffices",
    asRestartOnly(healthyLedger()),
    "failed",
    /does not show that the runbook is needed/,
  ],
  [
    "restart-does-not-suffice",
    "the cluster recovers with lost writes",
    asRestartOnly(withLostKey(healthyLedger())),
    "passed",
    /acknowledged writes lost/,
  ],
  [
    "restart-does-not-suffice",
    "an unanswered write from before the outage is missing",
    asRestartOnly(withMissingUnansweredPut(healthyLedger())),
    "inconclusive",
    /1 of the writes with an unknown outcome may have been lost/,
  ],
  [
    "restart-does-not-suffice",
    "the read-back is incomplete",
    asRestartOnly(without(healthyLedger(), "read-back-end")),
    "inconclusive",
    /not known/,
  ],
  [
    "harm-as-expected",
    "the harm is not declared",
    neverSteady(recoveryOnlyLedger()),
    "failed",
    /unexpected side effects.*: converged/,
  ],
  [
    "harm-as-expected",
    "the expected harm does not occur",
    withExpectedSideEffects(harmful("converged")),
    "failed",
    /did not occur: converged/,
  ],
  [
    "harm-as-expected",
    "an unanswered write may hide the expected loss",
    withExpectedSideEffects(harmful("acknowledged-writes-kept")),
    "inconclusive",
    "not known whether these expected side effects occurred: acknowledged-writes-kept",
  ],
  [
    "harm-as-expected",
    "the expected loss does not occur",
    withExpectedSideEffects(harmful("acknowledged-writes-kept"), allAnswered(recoveryOnlyLedger())),
    "failed",
    /did not occur: acknowledged-writes-kept/,
  ],
  [
    "harm-as-expected",
    "the expected harm occurs",
    withExpectedSideEffects(harmful("converged"), neverSteady(recoveryOnlyLedger())),
    "passed",
    /the expected side effects .*\(converged\)/,
  ],
  [
    "harm-as-expected",
    "the runbook stops at the declared step",
    withExpectedSideEffects({ kind: "harmless", stopsAt: "look" }, failingStep(recoveryOnlyLedger())),
    "passed",
    /stopped at step look/,
  ],
  [
    "harm-as-expected",
    "the runbook stops unexpectedly",
    failingStep(recoveryOnlyLedger()),
    "failed",
    "stopped at step look, but the expected result is that it ran to completion",
  ],
  [
    "harm-as-expected",
    "a command of the runbook is not found",
    withExpectedSideEffects(
      { kind: "harmless", stopsAt: "look" },
      failingStep(recoveryOnlyLedger(), { exitCode: 127 }),
    ),
    "inconclusive",
    /gave no conclusive result/,
  ],
  [
    "harm-as-expected",
    "a step of the runbook timed out",
    withExpectedSideEffects(
      { kind: "harmless", stopsAt: "look" },
      failingStep(recoveryOnlyLedger(), { exitCode: null, status: "timed-out" }),
    ),
    "inconclusive",
    /gave no conclusive result/,
  ],
  [
    "harm-as-expected",
    "no step is recorded",
    without(recoveryOnlyLedger(), "step"),
    "inconclusive",
    /does not show that the runbook was followed/,
  ],
  [
    "harm-as-expected",
    "the expected harm occurs, and other checks are undecided",
    withExpectedSideEffects(harmful("converged"), without(neverSteady(recoveryOnlyLedger()), "read-back-end")),
    "inconclusive",
    /may have other side effects/,
  ],
  [
    "harm-as-expected",
    "writes are lost, even within the RPO",
    withSpec(withLostKey(recoveryOnlyLedger()), {
      objectives: { rtoMs: 60_000, rpoMs: 60_000 },
    }),
    "failed",
    /unexpected side effects.*acknowledged-writes-kept/,
  ],
  [
    "stayed-steady",
    "a fault was injected",
    mapEntries(noFaultLedger(), "fault", (entry) => ({ ...entry, targets: ["n2"] })),
    "broken",
    /n2/,
  ],
  [
    "stayed-steady",
    "the workload is not served",
    mapEntries(noFaultLedger(), "operation", (operation) =>
      operation.op === "get" && operation.sentAtMs > 12_000 && operation.sentAtMs < 14_000
        ? { ...operation, outcome: "unknown", valueHash: null, revision: null, reason: "deadline" }
        : operation,
    ),
    "failed",
    /not acknowledged/,
  ],
  [
    "stayed-steady",
    "a write gets no reply",
    mapEntries(noFaultLedger(), "operation", (operation) =>
      operation.op === "put" &&
      operation.transaction === null &&
      operation.sentAtMs > 12_000 &&
      operation.sentAtMs < 12_100
        ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" }
        : operation,
    ),
    "inconclusive",
    /not acknowledged/,
  ],
  [
    "stayed-steady",
    "the probes pause",
    without(
      without(noFaultLedger(), "service-probe", (probe) => probe.sentAtMs > 11_000 && probe.sentAtMs < 14_000),
      "cluster-probe",
      (probe) => probe.sentAtMs > 11_000 && probe.sentAtMs < 14_000,
    ),
    "inconclusive",
    /No probe ran for/,
  ],
  [
    "did-not-converge",
    "the cluster held steady before a last probe failed",
    withLastProbeFailed(selfHealedLedger()),
    "failed",
    /without intervention/,
  ],
  [
    "did-not-converge",
    "the probes pause for longer than the hold",
    without(
      without(noRecoveryLedger(), "service-probe", (probe) => probe.sentAtMs > 12_000 && probe.sentAtMs < 18_000),
      "cluster-probe",
      (probe) => probe.sentAtMs > 12_000 && probe.sentAtMs < 18_000,
    ),
    "inconclusive",
    /No probe ran for/,
  ],
  [
    "restart-does-not-suffice",
    "only one of two stopped members was started",
    without(restartOnlyLedger(), "process", (entry) => entry.actor === "control" && entry.node === "n3"),
    "inconclusive",
    /n3 was not started/,
  ],
  [
    "restart-does-not-suffice",
    "the members were started just before the end of the wait",
    mapEntries(restartOnlyLedger(), "process", (entry) =>
      entry.actor === "control" ? { ...entry, atMs: AT.readBack - 100 } : entry,
    ),
    "inconclusive",
    /waited only/,
  ],
  [
    "restart-does-not-suffice",
    "writes before the recovery point are lost, even within the RPO",
    withSpec(asRestartOnly(withLostKey(healthyLedger())), {
      objectives: { rtoMs: 60_000, rpoMs: 60_000 },
    }),
    "passed",
    /acknowledged writes lost/,
  ],
  [
    "harm-as-expected",
    "the check of the expected harm is undecided",
    withExpectedSideEffects(harmful("survives-rolling-restart"), without(recoveryOnlyLedger(), "restart")),
    "inconclusive",
    /not evaluated/,
  ],
  [
    "harm-as-expected",
    "no harm is expected, and a check is undecided",
    without(recoveryOnlyLedger(), "restart"),
    "inconclusive",
    /may have other side effects/,
  ],
];

/** Removes one key from every member's read-back. */
function withLostKey(ledger: Ledger): Ledger {
  const shorter = mapEntries(ledger, "read-back", (part, index) =>
    index % 2 === 0 ? { ...part, items: part.items.slice(1) } : part,
  );
  return mapEntries(shorter, "read-back-end", (end) => ({ ...end, keys: end.keys - 1 }));
}

/** Removes a put from before the injection, and records it as unanswered. */
function withMissingUnansweredPut(ledger: Ledger): Ledger {
  const writes = entriesOf(ledger, "operation").filter((operation) => operation.op !== "get");
  const put = writes.find(
    (write) =>
      write.op === "put" &&
      write.transaction === null &&
      writes.every((other) => other === write || other.key !== write.key),
  );
  const gone = withoutReadBackKeys(ledger, (item) => item.key === put?.key);

  return mapEntries(gone, "operation", (operation) =>
    operation === put ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" } : operation,
  );
}

/** As if every write had been answered. */
function allAnswered(ledger: Ledger): Ledger {
  return mapEntries(ledger, "operation", (operation) =>
    operation.outcome === "unknown" ? { ...operation, outcome: "refused", reason: "connect-refused" } : operation,
  );
}

/** Turns a recovered run into a `restart-only` control run in which the restart recovered the cluster. */
function asRestartOnly(ledger: Ledger): Ledger {
  const started = mapEntries(ledger, "process", (entry) =>
    entry.actor === "runbook" ? { ...entry, actor: "control" } : entry,
  );
  return withSpec(without(without(started, "runbook"), "step"), {
    control: { kind: "restart-only", ...WAITING },
    checks: [{ id: "restart-does-not-suffice" }],
  });
}

/**
 * A run whose fault stops no process but changes the members' data, so the cluster keeps running and never becomes
 * steady.
 */
function nothingStopped(): Ledger {
  const running = without(
    restartOnlyLedger(),
    "process",
    (entry) => entry.actor === "control" || (entry.event !== "started" && entry.atMs < AT.readBack),
  );
  return withEntries(running, [{ kind: "phase", atMs: 12_000, phase: "runbook" }]);
}

test("lets the harness start members only in the restart-only control", () => {
  const ledger = restartOnlyLedger();
  expect(findingOf(ledger, "no-interference").outcome).toBe("passed");
  expect(findingOf(withSpec(ledger, { control: { kind: "none" } }), "no-interference").outcome).toBe("broken");
});

registerPlantedBugTests(planted);

test.each([
  ["stayed-steady", noFaultLedger()],
  ["did-not-converge", noRecoveryLedger()],
  ["restart-does-not-suffice", restartOnlyLedger()],
  ["harm-as-expected", recoveryOnlyLedger()],
] as const)("%s does not decide without data", (id, ledger) => {
  expect(findingOf({ ...ledger, entries: [] }, id).outcome).toBe("inconclusive");
  for (const atMs of [AT.workload, AT.injecting + 1, 15_000]) {
    expect(findingOf(cutAt(ledger, atMs), id).outcome).toBe("inconclusive");
  }
});
