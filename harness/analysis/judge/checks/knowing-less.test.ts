/** Missing or doubtful evidence never turns a pass into a failure. Each group also tests what still fails. */
import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  without,
  withEntries,
  withoutReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import {
  noFaultLedger,
  noRecoveryLedger,
  recoveryOnlyLedger,
  restartOnlyLedger,
} from "../../../../fixtures/builders/ledgers/controls.ts";
import { withRollbackTo } from "../../../../fixtures/builders/ledgers/rolled-back.ts";
import { MUTANTS } from "../../../../fixtures/suites/mutants/index.ts";
import { findingOf, findingText } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, Ledger, MemberStatus, OperationEntry, RestartEntry } from "../../../ledger/index.ts";
import { judge, type DrillResult } from "../index.ts";

const healthy = healthyLedger();

/** Service probes through a node go unanswered from one instant to another, by send time. */
const withResetProbes = (ledger: Ledger, node: string, fromMs: number, untilMs: number): Ledger =>
  mapEntries(ledger, "service-probe", (probe) =>
    probe.node === node && probe.sentAtMs >= fromMs && probe.sentAtMs < untilMs
      ? { ...probe, ok: false, reason: "reset" }
      : probe,
  );

/** Simulates a stall of the harness by removing all probes that were sent in this period. */
const stalled = (ledger: Ledger, fromMs: number, untilMs: number): Ledger => {
  const during = (entry: { readonly sentAtMs: number }): boolean =>
    entry.sentAtMs >= fromMs && entry.sentAtMs < untilMs;
  return without(without(ledger, "service-probe", during), "cluster-probe", during);
};

/** Changes the statuses in the cluster probes from `fromMs` on. */
const withStatusesFrom = (ledger: Ledger, fromMs: number, change: (status: MemberStatus) => MemberStatus): Ledger =>
  mapEntries(ledger, "cluster-probe", (probe) =>
    probe.sentAtMs < fromMs ? probe : { ...probe, statuses: probe.statuses.map((status) => change(status)) },
  );

describe("survives-rolling-restart, after the drill has recorded not-steady", () => {
  const notSteady = (ledger: Ledger, detail = "healthy, but not for long enough yet"): Ledger =>
    mapEntries(ledger, "restart", (entry): RestartEntry =>
      entry.event === "steady-again" ? { ...entry, event: "not-steady", node: "n3", detail } : entry,
    );

  test.each<readonly [string, Ledger, RegExp]>([
    ["all probes succeed", notSteady(healthy), /healthy, but not for long enough yet/],
    [
      "the wait ended early in the hold",
      notSteady(withResetProbes(healthy, "n2", AT.allRestarted, 26_500)),
      /restart of n3: healthy, but not for long enough yet/,
    ],
    ["no probe ran", notSteady(stalled(healthy, AT.allRestarted, AT.teardown)), /no probe/],
    [
      "the probes stop after one failure",
      notSteady(stalled(withResetProbes(healthy, "n2", 24_200, 24_300), 24_300, AT.teardown)),
      /after the restart of n3/,
    ],
    [
      "no member was restarted",
      without(notSteady(healthy), "restart", (entry) => entry.event === "restarted"),
      /not recorded|not known/,
    ],
  ])("is inconclusive when %s", (_title, ledger, expectedText) => {
    const finding = findingOf(ledger, "survives-rolling-restart");
    expect(finding.outcome).toBe("inconclusive");
    expect(findingText(finding)).toMatch(expectedText);
  });

  test.each<readonly [string, Ledger, RegExp]>([
    [
      "a member refuses writes to the end",
      notSteady(withResetProbes(healthy, "n2", AT.allRestarted, AT.teardown), "the wait's own words"),
      /through n2 was not acknowledged[^]*the wait's own words/,
    ],
    [
      "--force-new-cluster was left in place, so the first member is a cluster of its own",
      notSteady(
        withStatusesFrom(healthy, 22_900, (status) =>
          status.node === "n1" ? { ...status, members: status.members?.slice(0, 1) ?? null } : status,
        ),
      ),
      /n1 lists 1 member, not 3/,
    ],
    [
      "the members are healthy, but have new ids",
      notSteady(
        withStatusesFrom(healthy, AT.rollingRestart, (status) => ({
          ...status,
          memberId: `${status.memberId}9`,
          members: status.members?.map((member) => ({ ...member, memberId: `${member.memberId}9` })) ?? null,
          leaderId: "119",
        })),
      ),
      /was member 11 .* is member 119/,
    ],
  ])("fails when %s", (_title, ledger, expectedText) => {
    const finding = findingOf(ledger, "survives-rolling-restart");
    expect(finding.outcome).toBe("failed");
    expect(findingText(finding)).toMatch(expectedText);
  });
});

describe("converged", () => {
  test.each<readonly [string, Ledger]>([
    [
      "the probes stall after one early failure",
      stalled(withResetProbes(healthy, "n3", 17_900, 18_000), 18_600, 21_400),
    ],
    [
      "the probes stop after one early failure",
      stalled(withResetProbes(healthy, "n3", 17_900, 18_000), 18_000, 21_700),
    ],
    [
      "the hashes cannot be compared after one early failure",
      withStatusesFrom(withResetProbes(healthy, "n3", 17_900, 18_000), AT.lastAction, (status) => ({
        ...status,
        stateHash: null,
      })),
    ],
  ])("is inconclusive and gives a reason when %s", (_title, ledger) => {
    const finding = findingOf(ledger, "converged");
    expect(finding.outcome).toBe("inconclusive");
    expect(finding.details.length).toBeGreaterThan(0);
  });

  test.each<readonly [string, Ledger, RegExp]>([
    [
      "the runbook left a member out",
      withStatusesFrom(healthy, AT.lastAction, (status) => ({
        ...status,
        members: status.members?.slice(0, 2) ?? null,
      })),
      /lists 2 members, not 3/,
    ],
    ["a probe fails during the hold", withResetProbes(healthy, "n2", 20_000, 20_100), /through n2/],
    [
      "one member is not probed, and another keeps failing",
      without(
        withResetProbes(healthy, "n2", 18_000, 22_000),
        "service-probe",
        (probe) => probe.node === "n3" && probe.sentAtMs > AT.lastAction,
      ),
      /through n2/,
    ],
  ])("fails when %s", (_title, ledger, expectedText) => {
    const finding = findingOf(ledger, "converged");
    expect(finding.outcome).toBe("failed");
    expect(findingText(finding)).toMatch(expectedText);
  });
});

describe("roles-bound, with an unbound role", () => {
  const unbound = mapEntries(healthy, "role", (entry, index) =>
    index === 0 ? { ...entry, node: null, reason: "nobody answers" } : entry,
  );
  const diagnosed = (change: (status: MemberStatus) => MemberStatus): Ledger =>
    mapEntries(unbound, "diagnosis", (entry) => ({
      ...entry,
      statuses: entry.statuses.map((status) => change(status)),
    }));

  test("fails when the state of every member is known", () => {
    expect(findingOf(unbound, "roles-bound")).toMatchObject({ outcome: "failed" });
  });

  test.each<readonly [string, Ledger, RegExp]>([
    [
      "a member did not answer in time",
      diagnosed((status) => (status.node === "n2" ? { ...status, answered: false, reason: "deadline" } : status)),
      /n2 .*deadline/,
    ],
    [
      "a member reported no member list",
      diagnosed((status) => (status.node === "n1" ? { ...status, members: null } : status)),
      /n1 .*incomplete status/,
    ],
    [
      "a member reported only its member list",
      diagnosed((status) =>
        status.node === "n1" ? { ...status, memberId: null, clusterId: null, revision: null, alarms: null } : status,
      ),
      /n1 .*incomplete status/,
    ],
    [
      "a member was not asked",
      mapEntries(unbound, "diagnosis", (entry) => ({ ...entry, statuses: entry.statuses.slice(1) })),
      /n1 .*not asked/,
    ],
    ["no diagnosis is recorded", without(unbound, "diagnosis"), /status was not recorded/],
  ])("is inconclusive when %s", (_title, ledger, expectedText) => {
    const finding = findingOf(ledger, "roles-bound");
    expect(finding.outcome).toBe("inconclusive");
    expect(findingText(finding)).toMatch(/survivor: nobody answers/);
    expect(findingText(finding)).toMatch(expectedText);
  });
});

describe("a drill with a broken precondition", () => {
  const withUnhealthyMember = (ledger: Ledger): Ledger => withResetProbes(ledger, "n2", 10_000, 10_001);
  const withoutSymptoms = (ledger: Ledger): Ledger =>
    mapEntries(ledger, "witness", (entry) => (entry.when === "after" ? { ...entry, seen: false } : entry));
  const withEarlySymptoms = (ledger: Ledger): Ledger =>
    mapEntries(ledger, "witness", (entry) => (entry.when === "before" ? { ...entry, seen: true } : entry));
  const stepFails = mapEntries(healthy, "step", (step, index) => (index === 4 ? { ...step, exitCode: 1 } : step));
  const late = withSpec(healthy, { objectives: { ...healthy.header.spec.objectives, rtoMs: 5000 } });
  const lossy = without(healthy, "recovery-point");
  const key = entriesOf(healthy, "read-back")[0]?.items[0]?.key ?? "";
  const lost = mapEntries(
    mapEntries(lossy, "read-back", (page) => ({ ...page, items: page.items.filter((item) => item.key !== key) })),
    "read-back-end",
    (entry) => ({ ...entry, keys: entry.keys - 1 }),
  );

  test.each<readonly [string, (ledger: Ledger) => Ledger, RegExp]>([
    ["a member was unhealthy before the fault", withUnhealthyMember, /not healthy when the fault was injected/],
    ["the fault showed no symptoms", withoutSymptoms, /symptoms did not appear/],
    ["the symptoms were there before the fault", withEarlySymptoms, /already showed a symptom/],
  ])("reports the runbook's failures as inconclusive when %s", (_title, spoil, why) => {
    const failingCases: readonly (readonly [Ledger, CheckId, RegExp])[] = [
      [stepFails, "every-step-ran", /The runbook stopped: .* exited with/],
      [late, "recovery-time-within-objective", /The recovery took [\d.]+ to [\d.]+ s/],
      [withResetProbes(healthy, "n3", 21_000, 22_000), "converged", /did not recover/],
    ];

    for (const [ledger, id, expectedText] of failingCases) {
      expect(judge(ledger).outcome).toBe("failed");

      const result = judge(spoil(ledger));
      expect(result.outcome).toBe("inconclusive");

      const finding = result.findings.find(({ checkId }) => checkId === id);
      expect(finding?.outcome).toBe("inconclusive");
      expect(finding?.summary).toMatch(expectedText);
      expect(finding?.summary).toMatch(why);
      expect(result.objectives.filter((entry) => entry.met === false)).toEqual([]);
    }
  });

  test.each([
    ["a member was unhealthy before the fault", withUnhealthyMember],
    ["the fault showed no symptoms", withoutSymptoms],
  ])("still fails for lost data when %s", (_title, spoil) => {
    const result = judge(spoil(lost));
    expect(result.outcome).toBe("failed");
    expect(result.findings.find((finding) => finding.checkId === "acknowledged-writes-kept")?.outcome).toBe("failed");
  });

  test("does not excuse a failed step when the fault was merely unobserved", () => {
    const unseen = mapEntries(stepFails, "witness", (entry) => ({ ...entry, seen: null }));
    expect(findingOf(unseen, "every-step-ran").outcome).toBe("failed");
  });
});

test("passes when a probe fails just after the last action and the cluster then holds", () => {
  const blip = withEntries(healthy, [
    { kind: "service-probe", atMs: 17_860, node: "n3", sentAtMs: 17_850, ok: false, reason: "reset" },
  ]);
  expect(judge(blip).outcome).toBe("passed");
});

test("does not blame the runbook for a step that fails after a harness error", () => {
  const failing = mapEntries(healthyLedger(), "step", (step, index) => (index === 4 ? { ...step, exitCode: 1 } : step));
  expect(judge(failing).outcome).toBe("failed");

  const runError = {
    kind: "run-error",
    atMs: AT.injecting + 1,
    outcome: "broken",
    phase: "provision",
    message: "late",
  } as const;
  const result = judge(withEntries(failing, [runError]));

  expect(result.outcome).toBe("broken");
  expect(result.findings.find(({ checkId }) => checkId === "every-step-ran")?.outcome).toBe("inconclusive");
});

describe("a write that loses its reply", () => {
  const writes = entriesOf(healthy, "operation").filter((operation) => operation.op !== "get");
  const lastOfKey = new Map(writes.map((write) => [write.key, write.id]));
  const solePuts = writes.filter(
    (write) =>
      write.op === "put" &&
      write.outcome === "acknowledged" &&
      write.transaction === null &&
      writes.every((other) => other === write || other.key !== write.key),
  );

  const tail = solePuts.filter((entry) => entry.atMs < AT.injecting).slice(-3);
  const withLostTail = (ledger: Ledger): Ledger =>
    withoutReadBackKeys(ledger, (item) => tail.some((entry) => entry.key === item.key));
  const point = String(BigInt(tail[0]?.revision ?? "0") - 1n);
  const rolledBack = withRollbackTo(healthy, point);
  const byDesign = withSpec(rolledBack, {
    objectives: { ...healthy.header.spec.objectives, rpoMs: judge(rolledBack).measurements.writes.lostTimeMs },
  });

  const goingBack = withSpec(healthy, {
    checks: healthy.header.spec.checks.map((check) =>
      check.id === "revision-monotonic" ? { ...check, mayGoBack: true } : check,
    ),
  });
  const restarted = mapEntries(healthy, "process", (entry) =>
    entry.actor === "runbook" ? { ...entry, actor: "control" } : entry,
  );

  const restartOnly: Ledger = {
    ...without(without(withLostTail(restarted), "runbook"), "step"),
    header: restartOnlyLedger().header,
  };

  /** The runbook runs on a healthy cluster and has the declared side effect: it loses writes. */
  const harmful = withLostTail(
    withSpec(recoveryOnlyLedger(), {
      checks: recoveryOnlyLedger().header.spec.checks.map((check) =>
        check.id === "harm-as-expected"
          ? {
              ...check,
              expected: { kind: "harmful", findings: ["acknowledged-writes-kept"], reason: "a test", stopsAt: null },
            }
          : check,
      ),
    }),
  );

  const passing: readonly (readonly [string, Ledger])[] = [
    ["the healthy drill", healthy],
    ["a drill that rolls back within its RPO", byDesign],
    ["a drill whose revisions may go back", goingBack],
    ["no-fault", noFaultLedger()],
    ["no-recovery", noRecoveryLedger()],
    ["restart-only, with loss", restartOnly],
    ["recovery-only, harmless", recoveryOnlyLedger()],
    ["recovery-only, with the declared loss", harmful],
  ];

  /** Runs that do not pass. The checks that pass in them must not start to fail either. */
  const failing = (
    [
      "acknowledged-writes-kept",
      "no-stale-values",
      "no-duplicate-writes",
      "transactions-atomic",
      "linearizable",
      "members-agree",
      "revision-monotonic",
    ] as const
  ).map((id): readonly [string, Ledger] => [`the mutant of ${id}`, MUTANTS[id].plant(healthy)]);

  /** As if nobody had answered these requests: a transaction is answered as a whole. */
  const unanswered = (ledger: Ledger, requests: ReadonlySet<number>): Ledger =>
    mapEntries(ledger, "operation", (operation) =>
      operation.op !== "get" &&
      operation.outcome === "acknowledged" &&
      requests.has(operation.transaction ?? operation.id)
        ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" }
        : operation,
    );

  const requestsOf = (ledger: Ledger, matches: (operation: OperationEntry) => boolean): readonly number[] => [
    ...new Set(
      entriesOf(ledger, "operation").flatMap((operation) =>
        operation.op !== "get" && operation.outcome === "acknowledged" && matches(operation)
          ? [operation.transaction ?? operation.id]
          : [],
      ),
    ),
  ];

  const newFailures = (before: DrillResult, after: DrillResult): readonly string[] => [
    ...(before.outcome === "passed" && after.outcome === "failed" ? ["the verdict"] : []),
    ...after.findings
      .filter((finding, index) => finding.outcome === "failed" && before.findings[index]?.outcome === "passed")
      .map((finding) => `${finding.checkId}: ${finding.summary}`),
    ...after.objectives
      .filter((entry, index) => entry.met === false && before.objectives[index]?.met !== false)
      .map((entry) => `objective ${entry.id}`),
  ];

  test.each(passing)("starts from a passing ledger: %s", (_title, ledger) => {
    expect(judge(ledger).findings.filter((finding) => finding.outcome !== "passed")).toEqual([]);
    expect(judge(ledger).outcome).toBe("passed");
  });

  test.each([...passing, ...failing])("turns no pass into a failure in %s", (_title, ledger) => {
    const before = judge(ledger);
    // The last writes of their keys: the workload uses no key again after a write that was not answered.
    const last = requestsOf(ledger, (entry) => lastOfKey.get(entry.key) === entry.id);
    const whole = requestsOf(ledger, (entry) => entry.transaction !== null);
    const gone = requestsOf(ledger, (entry) => tail.some((lost) => lost.id === entry.id));
    const several = (from: readonly number[], maxLength: number): fc.Arbitrary<readonly number[]> =>
      from.length === 0 ? fc.constant([]) : fc.subarray([...from], { maxLength });
    const forgotten = fc.oneof(
      fc.tuple(several(last, 10), fc.constantFrom(gone, [])).map((some) => some.flat()),
      several(whole, 3),
      several(
        requestsOf(ledger, () => true),
        5,
      ),
      fc.constant(gone),
      fc.constant(last),
    );

    fc.assert(
      fc.property(forgotten, (requests) => {
        expect(newFailures(before, judge(unanswered(ledger, new Set(requests))))).toEqual([]);
      }),
      { numRuns: 25 },
    );
  });
});
