/** Tests which inconclusive checks an expected failure explains, so that no other defect can hide behind it. */
import { describe, expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { mapEntries, entriesOf, withReadBackKeys, without } from "../../../fixtures/builders/ledgers/edit.ts";
import {
  newClusterIdAfterRestartLedger,
  withExpectedFailures,
  laggingLedger,
  NEVER_STEADY_FAILING_CHECKS,
  withoutRollingRestart,
  neverSteadyLedger,
  withFailedReadBack,
  withLateWatch,
  restartFailedLedger,
  restartNotSurvivedLedger,
  withWatchRefused,
  withoutOldDataAndUpgrade,
  noMemberWritesLedger,
} from "../../../fixtures/builders/ledgers/expected-failures.ts";
import { AT } from "../../../fixtures/builders/ledgers/world.ts";
import { MUTANTS } from "../../../fixtures/suites/mutants/index.ts";
import {
  DATABASE_CORRUPT,
  HARNESS_STALLED,
  type CheckId,
  type Ledger,
  type MemberStatus,
  type ReadBackPass,
} from "../../ledger/index.ts";
import { KUBERNETES_CHECK_IDS } from "../../ledger/parts.ts";
import { explainsAllGaps } from "./failure/as-expected.ts";
import type { EvidenceGap } from "./failure/gaps.ts";
import { CHECKS, judge, type ExpectedResult } from "./index.ts";

function expectedOf(ledger: Ledger): ExpectedResult {
  const { expected } = judge(ledger);
  if (expected === null) throw new Error("nothing is declared");
  return expected;
}

const neverSteady = neverSteadyLedger();

/** Removes a key from a member whose read-back then fails, so that the loss cannot be proven. */
function hiddenLoss(ledger: Ledger, node: string, pass: ReadBackPass): Ledger {
  return withFailedReadBack(
    withReadBackKeys(ledger, (items) => items.slice(1), { node }),
    node,
    pass,
    "deadline",
  );
}

/** The reads that were sent before the fault were not answered. */
function unansweredReads(ledger: Ledger): Ledger {
  return mapEntries(ledger, "operation", (operation) =>
    operation.op === "get" && operation.sentAtMs < AT.injecting
      ? { ...operation, outcome: "unknown", valueHash: null, revision: null }
      : operation,
  );
}

describe("counts as expected when", () => {
  test("a member exits, and the cluster never becomes steady", () => {
    const { asExpected, countsAs, undecidedChecks, details } = expectedOf(neverSteady);

    expect([asExpected, countsAs, details]).toEqual([
      true,
      "passed",
      [expect.stringMatching(/^The drill expects these checks to fail/)],
    ]);
    expect(new Set(undecidedChecks)).toEqual(
      new Set<CheckId>([
        "read-back-complete",
        "acknowledged-writes-kept",
        "loss-within-objective",
        "no-stale-values",
        "no-duplicate-writes",
        "transactions-atomic",
        "linearizable",
        "members-agree",
        "restart-keeps-data",
        "membership-as-promised",
        "cluster-id-as-promised",
        "member-lists-agree",
        "no-learner",
        "no-alarm",
        "quota-as-promised",
        "configuration-kept",
        "no-fatal-log-line",
        "old-data-cannot-rejoin",
        "can-be-upgraded",
        "survives-rolling-restart",
        "watches-complete",
        "recovery-time-within-objective",
      ]),
    );
  });

  test("no member accepts the marker write, so that nothing is read back", () => {
    const { asExpected, details } = expectedOf(noMemberWritesLedger());
    expect([asExpected, details]).toEqual([true, [expect.stringMatching(/^The drill expects these checks to fail/)]]);
  });

  test("every member refuses the marker and its probes, though a probe gets through now and then", () => {
    const ledger = mapEntries(noMemberWritesLedger(), "service-probe", (probe, index) =>
      probe.node === "n1" && probe.sentAtMs > 20_000 && index % 2 === 0 ? { ...probe, ok: true, reason: null } : probe,
    );
    expect(expectedOf(ledger).undecidedChecks).toContain("read-back-complete");
  });

  test("a member takes writes, and cannot be read because its database is corrupt", () => {
    const corrupt = withFailedReadBack(healthyLedger(), "n2", "after-convergence", DATABASE_CORRUPT);
    const { asExpected, details } = expectedOf(withExpectedFailures(corrupt, "read-back-complete"));
    expect([asExpected, details]).toEqual([true, [expect.stringMatching(/^The drill expects these checks to fail/)]]);
  });

  test("a member answers, but never reaches the marker's revision", () => {
    const { asExpected, details } = expectedOf(laggingLedger());
    expect([asExpected, details]).toEqual([true, [expect.stringMatching(/^The drill expects these checks to fail/)]]);
  });

  test("a watch reopens after the last accepted write", () => {
    const { asExpected, undecidedChecks, details } = expectedOf(withLateWatch(noMemberWritesLedger()));
    expect([asExpected, details]).toEqual([true, [expect.stringMatching(/^The drill expects these checks to fail/)]]);
    expect(undecidedChecks).toContain("watches-complete");
  });

  test("a member cannot be started again in the restart", () => {
    const { asExpected, undecidedChecks, details } = expectedOf(restartFailedLedger());
    expect([asExpected, details]).toEqual([true, [expect.stringMatching(/^The drill expects these checks to fail/)]]);
    expect(undecidedChecks).toContain("no-fatal-log-line");
  });

  test("a member stays down after the restart", () => {
    const { asExpected, countsAs, undecidedChecks, details } = expectedOf(restartNotSurvivedLedger());
    expect([asExpected, countsAs, details]).toEqual([
      true,
      "passed",
      [expect.stringMatching(/^The drill expects these checks to fail/)],
    ]);
    expect(undecidedChecks).toContain("acknowledged-writes-kept");
    expect(undecidedChecks).toContain("old-data-cannot-rejoin");
  });
});

/** Makes n3 report a revision beyond the marker. */
function reaching(status: MemberStatus): MemberStatus {
  return status.node === "n3" && status.revision !== null ? { ...status, revision: "9999999999999999999" } : status;
}

type Hidden = readonly [what: string, check: CheckId, ledger: () => Ledger];

/** Defects that an expected failure of `converged` must not hide. */
const BEHIND_CONVERGED: readonly Hidden[] = [
  [
    "a loss on a member that served, whose read-back the harness gave up",
    "acknowledged-writes-kept",
    () => hiddenLoss(neverSteady, "n2", "after-convergence"),
  ],
  [
    "a loss on every member, since the harness wrote no marker though members took writes",
    "read-back-complete",
    () => {
      const lost = withReadBackKeys(neverSteady, (items) => items.slice(1));
      const unread = without(without(lost, "read-back"), "read-back-end");
      return mapEntries(unread, "marker", (marker) => ({
        ...marker,
        acknowledged: false,
        revision: null,
        reason: "n1: deadline",
      }));
    },
  ],
  [
    "a member that took writes again when it was to be read",
    "no-stale-values",
    () =>
      mapEntries(neverSteady, "service-probe", (probe) =>
        probe.node === "n3" && probe.sentAtMs >= AT.workloadStopped ? { ...probe, ok: true, reason: null } : probe,
      ),
  ],
  [
    "an unread member whose probes have no result",
    "read-back-complete",
    () =>
      mapEntries(neverSteady, "service-probe", (probe) =>
        probe.node === "n3" && Math.abs(probe.sentAtMs - AT.marker) < 800
          ? { ...probe, ok: null, reason: HARNESS_STALLED }
          : probe,
      ),
  ],
  [
    "an unread member that had reached the marker",
    "restart-keeps-data",
    () =>
      mapEntries(laggingLedger(), "cluster-probe", (probe) =>
        probe.atMs > AT.marker + 1000 ? { ...probe, statuses: probe.statuses.map(reaching) } : probe,
      ),
  ],
  [
    "a member that served and was passed over by the read-back",
    "members-agree",
    () => {
      const parts = without(neverSteady, "read-back", (page) => page.node === "n2");
      return without(parts, "read-back-end", (entry) => entry.node === "n2");
    },
  ],
  ["that no read was answered before the fault", "linearizable", () => unansweredReads(neverSteady)],
  [
    "a serving member without a member list in the last probe",
    "no-learner",
    () => {
      const lastMs = entriesOf(neverSteady, "cluster-probe").at(-1)?.sentAtMs;
      return mapEntries(neverSteady, "cluster-probe", (probe) => ({
        ...probe,
        statuses: probe.statuses.map((status) =>
          probe.sentAtMs === lastMs && status.node === "n2" ? { ...status, members: null } : status,
        ),
      }));
    },
  ],
  [
    "a serving member without a member list before the read-back",
    "membership-as-promised",
    () =>
      mapEntries(neverSteady, "cluster-probe", (probe) => ({
        ...probe,
        statuses: probe.statuses.map((status) =>
          status.node === "n2" && Math.abs(probe.sentAtMs - AT.readBack) < 500 ? { ...status, members: null } : status,
        ),
      })),
  ],
  [
    "a missing hash although every member was read",
    "members-agree",
    () => {
      const relapsed = withoutRollingRestart(MUTANTS.converged.plant(healthyLedger()));
      const unhashed = mapEntries(relapsed, "read-back-end", (entry) =>
        entry.node === "n2" ? { ...entry, stateHash: null } : entry,
      );
      return withExpectedFailures(unhashed, "converged");
    },
  ],
  [
    "a cluster id that was not known before the fault either",
    "cluster-id-as-promised",
    () =>
      mapEntries(neverSteady, "cluster-probe", (probe) => ({
        ...probe,
        statuses: probe.statuses.map((status) =>
          probe.sentAtMs < AT.injecting ? { ...status, clusterId: null } : status,
        ),
      })),
  ],
  [
    "a quota that was not known before the fault either",
    "quota-as-promised",
    () =>
      mapEntries(neverSteady, "cluster-probe", (probe) => ({
        ...probe,
        statuses: probe.statuses.map((status) =>
          probe.sentAtMs < AT.injecting ? { ...status, quotaBytes: null } : status,
        ),
      })),
  ],
  [
    "a watcher whose record was cut off",
    "watches-complete",
    () => without(neverSteady, "watcher-stopped", (entry) => entry.node === "n1"),
  ],
  ["a watch that a serving member refused", "watches-complete", () => withWatchRefused(neverSteady, "n1", 15_100)],
  [
    "a watch that reopened after the last write although members served",
    "watches-complete",
    () => withLateWatch(neverSteady),
  ],
  [
    "a start command that may hide a setting",
    "configuration-kept",
    () =>
      mapEntries(neverSteady, "process", (entry) =>
        entry.event === "started" && entry.node === "n2" ? { ...entry, command: ["sh", "start-etcd"] } : entry,
      ),
  ],
];

/** Defects that an expected failure of `survives-rolling-restart` must not hide. */
const BEHIND_THE_RESTART: readonly Hidden[] = [
  [
    "a loss on a member whose read-back before the restart was missed",
    "acknowledged-writes-kept",
    () => hiddenLoss(restartNotSurvivedLedger(), "n3", "after-convergence"),
  ],
  [
    "a loss on a member that came back, whose read-back after the restart the harness gave up",
    "acknowledged-writes-kept",
    () => withFailedReadBack(restartNotSurvivedLedger(), "n2", "after-restart", "deadline"),
  ],
  ["that no read was answered before the fault", "linearizable", () => unansweredReads(restartNotSurvivedLedger())],
  [
    "untested old data although the restart finished",
    "old-data-cannot-rejoin",
    () => withoutOldDataAndUpgrade(newClusterIdAfterRestartLedger()),
  ],
  [
    "a log that was not scanned",
    "no-fatal-log-line",
    () => without(restartNotSurvivedLedger(), "log-scan", (entry) => entry.node === "n1"),
  ],
];

describe.each([
  ["converged", BEHIND_CONVERGED],
  ["survives-rolling-restart", BEHIND_THE_RESTART],
] as const)("an expected failure of %s", (_failure, hidden) => {
  test.each(hidden)("does not explain %s", (_title, check, ledger) => {
    const { asExpected, countsAs, details } = expectedOf(ledger());
    expect([asExpected, countsAs]).toEqual([null, "inconclusive"]);
    expect(details.join("\n")).toContain(`${check} is inconclusive, and no expected failure explains that`);
  });
});

test("lets a failed check explain only the gaps that it declares", () => {
  const gaps: readonly EvidenceGap[] = [
    "never-steady-again",
    "never-restarted",
    "restart-not-survived",
    "member-unwell",
    "corrupt",
    "unexplained",
  ];

  const explained = (checkId: CheckId): readonly EvidenceGap[] =>
    gaps.filter((gap) => explainsAllGaps([{ checkId, outcome: "failed", summary: "", details: [] }], [gap]));
  expect(explained("converged")).toEqual(["never-steady-again", "never-restarted", "member-unwell"]);
  expect(explained("survives-rolling-restart")).toEqual(["restart-not-survived"]);
  expect(explained("read-back-complete")).toEqual(["corrupt"]);

  const explaining = new Set<CheckId>([
    "converged",
    "survives-rolling-restart",
    "read-back-complete",
    ...KUBERNETES_CHECK_IDS,
    "application-data-kept",
    "application-answers",
  ]);
  const others = (Object.keys(CHECKS) as CheckId[]).filter((id) => !explaining.has(id));

  for (const id of KUBERNETES_CHECK_IDS) expect(explained(id)).toEqual(["never-steady-again", "never-restarted"]);

  expect(others.flatMap(explained)).toEqual([]);
});

test("explains no inconclusive check when the failure is not declared", () => {
  const served = withExpectedFailures(neverSteady, "every-member-writes");
  expect(expectedOf(served)).toMatchObject({ asExpected: false, undecidedChecks: [] });
  expect(NEVER_STEADY_FAILING_CHECKS).toContain("converged");
});
