/**
 * What an expected failure explains of a check that is undecided, and what it does not: planted ledgers in which something that nobody
 * declared hides behind one, and honest ones that must stay as expected.
 */
import { describe, expect, test } from "vitest";
import { healthyLedger } from "../../fixtures/ledgers/build.ts";
import { mapEntries, entriesOf, withReadBackKeys, without } from "../../fixtures/ledgers/edit.ts";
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
} from "../../fixtures/ledgers/expected-failures.ts";
import { AT } from "../../fixtures/ledgers/world.ts";
import { MUTANTS } from "../../fixtures/mutants/index.ts";
import {
  DATABASE_CORRUPT,
  HARNESS_STALLED,
  type CheckId,
  type Ledger,
  type MemberStatus,
  type ReadBackPass,
} from "../ledger/index.ts";
import { KUBERNETES_CHECK_IDS } from "../ledger/parts.ts";
import { explainsAllGaps } from "./as-expected.ts";
import type { Gap } from "./gaps.ts";
import { CHECKS, judge, type ExpectedResult } from "./index.ts";

function expectedOf(ledger: Ledger): ExpectedResult {
  const { expected } = judge(ledger);
  if (expected === null) throw new Error("nothing is declared");
  return expected;
}

const neverSteady = neverSteadyLedger();

/** Keys that this member holds no more, and the harness gave up its read-back: nobody can prove the loss. */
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
  return mapEntries(ledger, "operation", (one) =>
    one.op === "get" && one.sentAtMs < AT.injecting
      ? { ...one, outcome: "unknown", valueHash: null, revision: null }
      : one,
  );
}

describe("stays as expected", () => {
  test("steady state never returns: what comes with it, and what the member that ended would have said", () => {
    const { asExpected, countsAs, undecidedChecks, details: why } = expectedOf(neverSteady);
    expect([asExpected, countsAs, why]).toEqual([true, "passed", [expect.stringMatching(/^Exactly what is expected/)]]);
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

  test("nobody takes a write any more, so that there is no marker and nothing is read back", () => {
    const { asExpected, details: why } = expectedOf(noMemberWritesLedger());
    expect([asExpected, why]).toEqual([true, [expect.stringMatching(/^Exactly what is expected/)]]);
  });

  test("every member refuses the marker and its probes, though a probe gets through now and then", () => {
    const ledger = mapEntries(noMemberWritesLedger(), "service-probe", (probe, index) =>
      probe.node === "n1" && probe.sentAtMs > 20_000 && index % 2 === 0 ? { ...probe, ok: true, reason: null } : probe,
    );
    expect(expectedOf(ledger).undecidedChecks).toContain("read-back-complete");
  });

  test("a member takes writes, and cannot be read because its database is corrupt", () => {
    const corrupt = withFailedReadBack(healthyLedger(), "n2", "after-convergence", DATABASE_CORRUPT);
    const { asExpected, details: why } = expectedOf(withExpectedFailures(corrupt, "read-back-complete"));
    expect([asExpected, why]).toEqual([true, [expect.stringMatching(/^Exactly what is expected/)]]);
  });

  test("a member answers, and never comes to the marker's revision", () => {
    const { asExpected, details: why } = expectedOf(laggingLedger());
    expect([asExpected, why]).toEqual([true, [expect.stringMatching(/^Exactly what is expected/)]]);
  });

  test("a watcher is taken in when nobody takes a write any more, so that there is nothing to tell it", () => {
    const { asExpected, undecidedChecks, details: why } = expectedOf(withLateWatch(noMemberWritesLedger()));
    expect([asExpected, why]).toEqual([true, [expect.stringMatching(/^Exactly what is expected/)]]);
    expect(undecidedChecks).toContain("watches-complete");
  });

  test("a member cannot be started again in the restart", () => {
    const { asExpected, undecidedChecks, details: why } = expectedOf(restartFailedLedger());
    expect([asExpected, why]).toEqual([true, [expect.stringMatching(/^Exactly what is expected/)]]);
    expect(undecidedChecks).toContain("no-fatal-log-line");
  });

  test("the restart is not survived: what the member that did not come back would have shown after it", () => {
    const { asExpected, countsAs, undecidedChecks, details: why } = expectedOf(restartNotSurvivedLedger());
    expect([asExpected, countsAs, why]).toEqual([true, "passed", [expect.stringMatching(/^Exactly what is expected/)]]);
    expect(undecidedChecks).toContain("acknowledged-writes-kept");
    expect(undecidedChecks).toContain("old-data-cannot-rejoin");
  });
});

/** Any revision that n3 tells is one beyond the marker. */
function reaching(status: MemberStatus): MemberStatus {
  return status.node === "n3" && status.revision !== null ? { ...status, revision: "9999999999999999999" } : status;
}

type Hidden = readonly [what: string, check: CheckId, ledger: () => Ledger];

/** Behind an expected failure to converge. */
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
      return mapEntries(unread, "marker", (one) => ({
        ...one,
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
      mapEntries(neverSteady, "service-probe", (one) =>
        one.node === "n3" && one.sentAtMs >= AT.workloadStopped ? { ...one, ok: true, reason: null } : one,
      ),
  ],
  [
    "a member of which nobody knows whether it served: the harness stood still",
    "read-back-complete",
    () =>
      mapEntries(neverSteady, "service-probe", (one) =>
        one.node === "n3" && Math.abs(one.sentAtMs - AT.marker) < 800
          ? { ...one, ok: null, reason: HARNESS_STALLED }
          : one,
      ),
  ],
  [
    "a member that had come to the marker and was not read",
    "restart-keeps-data",
    () =>
      mapEntries(laggingLedger(), "cluster-probe", (look) =>
        look.atMs > AT.marker + 1000 ? { ...look, statuses: look.statuses.map(reaching) } : look,
      ),
  ],
  [
    "a member that served and was passed over by the read-back",
    "members-agree",
    () => {
      const parts = without(neverSteady, "read-back", (one) => one.node === "n2");
      return without(parts, "read-back-end", (one) => one.node === "n2");
    },
  ],
  ["that no read was answered before the fault", "linearizable", () => unansweredReads(neverSteady)],
  [
    "a member that served and was not heard in the last look",
    "no-learner",
    () => {
      const lastMs = entriesOf(neverSteady, "cluster-probe").at(-1)?.sentAtMs;
      return mapEntries(neverSteady, "cluster-probe", (look) => ({
        ...look,
        statuses: look.statuses.map((one) =>
          look.sentAtMs === lastMs && one.node === "n2" ? { ...one, members: null } : one,
        ),
      }));
    },
  ],
  [
    "a member that served and told no list of members before the read-back",
    "membership-as-promised",
    () =>
      mapEntries(neverSteady, "cluster-probe", (look) => ({
        ...look,
        statuses: look.statuses.map((one) =>
          one.node === "n2" && Math.abs(look.sentAtMs - AT.readBack) < 500 ? { ...one, members: null } : one,
        ),
      })),
  ],
  [
    "hashes that were not had though every member was read",
    "members-agree",
    () => {
      const relapsed = withoutRollingRestart(MUTANTS.converged.plant(healthyLedger()));
      const unhashed = mapEntries(relapsed, "read-back-end", (one) =>
        one.node === "n2" ? { ...one, stateHash: null } : one,
      );
      return withExpectedFailures(unhashed, "converged");
    },
  ],
  [
    "a cluster id that was not known before the fault either",
    "cluster-id-as-promised",
    () =>
      mapEntries(neverSteady, "cluster-probe", (look) => ({
        ...look,
        statuses: look.statuses.map((one) => (look.sentAtMs < AT.injecting ? { ...one, clusterId: null } : one)),
      })),
  ],
  [
    "a quota that was not known before the fault either",
    "quota-as-promised",
    () =>
      mapEntries(neverSteady, "cluster-probe", (look) => ({
        ...look,
        statuses: look.statuses.map((one) => (look.sentAtMs < AT.injecting ? { ...one, quotaBytes: null } : one)),
      })),
  ],
  [
    "a watcher whose record was cut off",
    "watches-complete",
    () => without(neverSteady, "watcher-stopped", (one) => one.node === "n1"),
  ],
  [
    "a watcher that a member turned away, though it served",
    "watches-complete",
    () => withWatchRefused(neverSteady, "n1", 15_100),
  ],
  [
    "a watcher that was open in the end, to be told nothing, though members took writes",
    "watches-complete",
    () => withLateWatch(neverSteady),
  ],
  [
    "a start command that may hide a setting",
    "configuration-kept",
    () =>
      mapEntries(neverSteady, "process", (one) =>
        one.event === "started" && one.node === "n2" ? { ...one, command: ["sh", "start-etcd"] } : one,
      ),
  ],
];

/** Behind an expected failure to survive the restart. */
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
    "old data that nobody tried, though the restart came to its end",
    "old-data-cannot-rejoin",
    () => withoutOldDataAndUpgrade(newClusterIdAfterRestartLedger()),
  ],
  [
    "a log that was not scanned",
    "no-fatal-log-line",
    () => without(restartNotSurvivedLedger(), "log-scan", (one) => one.node === "n1"),
  ],
];

describe.each([
  ["converged", BEHIND_CONVERGED],
  ["survives-rolling-restart", BEHIND_THE_RESTART],
] as const)("is undecided, though %s is expected to fail and does: it does not explain", (_failure, hidden) => {
  test.each(hidden)("%s", (_what, check, ledger) => {
    const { asExpected, countsAs, details: why } = expectedOf(ledger());
    expect([asExpected, countsAs]).toEqual([null, "inconclusive"]);
    expect(why.join("\n")).toContain(`${check} is inconclusive, and no expected failure explains that`);
  });
});

test("each failure explains its own gaps, and no other check explains any", () => {
  const gaps: readonly Gap[] = [
    "never-steady-again",
    "never-restarted",
    "restart-not-survived",
    "member-unwell",
    "corrupt",
    "unexplained",
  ];
  const explained = (checkId: CheckId): readonly Gap[] =>
    gaps.filter((gap) => explainsAllGaps([{ checkId, outcome: "failed", summary: "", details: [] }], [gap]));
  expect(explained("converged")).toEqual(["never-steady-again", "never-restarted", "member-unwell"]);
  expect(explained("survives-rolling-restart")).toEqual(["restart-not-survived"]);
  expect(explained("read-back-complete")).toEqual(["corrupt"]);
  const explaining = new Set<CheckId>([
    "converged",
    "survives-rolling-restart",
    "read-back-complete",
    ...KUBERNETES_CHECK_IDS,
  ]);
  const others = (Object.keys(CHECKS) as CheckId[]).filter((id) => !explaining.has(id));
  for (const id of KUBERNETES_CHECK_IDS) expect(explained(id)).toEqual(["never-steady-again", "never-restarted"]);
  expect(others.flatMap(explained)).toEqual([]);
});

test("without the failure that is declared nothing is left open by it", () => {
  const served = withExpectedFailures(neverSteady, "every-member-writes");
  expect(expectedOf(served)).toMatchObject({ asExpected: false, undecidedChecks: [] });
  expect(NEVER_STEADY_FAILING_CHECKS).toContain("converged");
});
