/** Generates sets of judged runs, and checks that a summary's outcome is never better than that of its runs. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { patchEntries, withSpec } from "../../../../fixtures/builders/ledgers/edit.ts";
import { MUTANTS } from "../../../../fixtures/suites/mutants/index.ts";
import { judge, judgeSuite, runRecord, type DrillResult } from "../index.ts";
import type { CheckId, Ledger } from "../../../ledger/index.ts";
import { compareOutcomes, OUTCOME_BY_VERDICT } from "../../compare/compare.ts";
import { decideRto } from "../../rto/rto.ts";
import type { ComparedRun } from "../../compare/run-pair.ts";
import { renderSizes } from "../../rto/sizes.ts";

function missingOwnRto(ledger: Ledger): Ledger {
  return withSpec(ledger, { objectives: { ...ledger.header.spec.objectives, rtoMs: 1 } });
}

function withoutEntries(ledger: Ledger, prefix: string): Ledger {
  return { ...ledger, entries: ledger.entries.filter(({ kind }) => !kind.startsWith(prefix)) };
}

function declaring(checkId: CheckId, ledger: Ledger): Ledger {
  const fields = { findings: [checkId], mayAlsoFail: [], stopsAt: null, reason: "known", docsHeading: "Known" };
  return withSpec(ledger, { expected: { kind: "failed", ...fields } });
}

const HEALTHY = healthyLedger();
const WITH_SIDE_EFFECT = MUTANTS["configuration-kept"].plant(HEALTHY);
const OVERLOADED = patchEntries(HEALTHY, "processor-wait", {}, { waitedMs: 3000, timeslices: 100 });
const TIMEOUT = { status: "timed-out", exitCode: null } as const;

const RESULTS = {
  passed: judge(HEALTHY),
  "failed as declared": judge(declaring("configuration-kept", WITH_SIDE_EFFECT)),
  excused: judge(patchEntries(OVERLOADED, "step", { id: "replace-first" }, TIMEOUT)),
  unread: judge(withoutEntries(HEALTHY, "read-back")),
  unfinished: judge(withoutEntries(HEALTHY, "end")),
  "side effect": judge(WITH_SIDE_EFFECT),
  "lost writes": judge(MUTANTS["acknowledged-writes-kept"].plant(HEALTHY)),
  "timed out": judge(patchEntries(HEALTHY, "step", { id: "replace-first" }, TIMEOUT)),
  "failed differently": judge(declaring("converged", WITH_SIDE_EFFECT)),
  "lacks the declared failure": judge(declaring("converged", HEALTHY)),
  late: judge(missingOwnRto(HEALTHY)),
  "late and unread": judge(missingOwnRto(withoutEntries(HEALTHY, "read-back"))),
  "late and unfinished": judge(missingOwnRto(withoutEntries(HEALTHY, "end"))),
};
type Kind = keyof typeof RESULTS;

const KINDS = Object.keys(RESULTS) as Kind[];
const WITHOUT_FAILURE = new Set<Kind>(["passed", "failed as declared", "excused", "unread", "unfinished"]);

const anyKind = fc.constantFrom(...KINDS);
const unexcusedFailure = anyKind.filter((kind) => !WITHOUT_FAILURE.has(kind));
/**
 * Generate mostly passes. With uniformly drawn runs, a second failure would usually hide that a summary dropped the
 * first.
 */
const mostlyPassed = fc.oneof(
  { arbitrary: fc.constant<Kind>("passed"), weight: 20 },
  { arbitrary: anyKind, weight: 1 },
);

test("fails a suite and a merge after an unexcused failure, even if it was retried or no shard lists it", () => {
  const request = { drills: ["a", "b"], shard: null, versions: [], seeds: 1, controls: false, allowSkips: true };
  const suite = { suiteId: "suite", startedAt: RESULTS.passed.startedAt, interrupted: false, request };
  const place = fc.record({
    drillId: fc.constantFrom("a", "b", "unlisted"),
    version: fc.constantFrom(null, "etcd 3.5"),
  });

  fc.assert(
    fc.property(
      unexcusedFailure,
      place,
      fc.array(mostlyPassed, { minLength: 2 }),
      fc.boolean(),
      (failure, where, others, isRetried) => {
        const failedRun = { ...runRecord(RESULTS[failure]), ...where, runId: "failure" };
        const otherRuns = others.map((kind, index) => ({
          ...runRecord(RESULTS[kind]),
          drillId: index % 2 === 0 ? "a" : "b",
          earlierAttempts: isRetried ? ["failure"] : [],
        }));

        // `merge` makes this call with the runs of all its shards.
        const { drills, outcome } = judgeSuite(suite, [failedRun, ...otherRuns]);

        expect(outcome).toBe("failed");
        expect(drills).toContainEqual(expect.objectContaining({ ...where, outcome: "failed" }));
      },
    ),
  );
});

const toRun = (kind: Kind): ComparedRun => ({ result: RESULTS[kind], summary: "" });

test("never passes a comparison after an unexcused failure of the head", () => {
  const inputs = fc.record({
    failedPair: fc.record({ base: anyKind.map(toRun), head: unexcusedFailure.map(toRun) }),
    base: fc.constantFrom<Kind>("passed", "side effect").map(toRun),
    heads: fc.array(mostlyPassed.map(toRun), { minLength: 1, maxLength: 2 }),
    position: fc.nat(2),
    isExtraRun: fc.boolean(),
  });

  fc.assert(
    fc.property(inputs, ({ base, failedPair, heads, isExtraRun, position }) => {
      const pairs = heads.map((head) => ({ base, head }));

      const { verdict } = isExtraRun
        ? compareOutcomes(pairs, { extraRuns: [failedPair] })
        : compareOutcomes(pairs.toSpliced(position, 0, failedPair));

      expect(OUTCOME_BY_VERDICT[verdict]).not.toBe("passed");
    }),
  );
});

test("counts a run as a success of rto only if it passed, or missed nothing but the drill's own RTO", () => {
  const objectiveMs = 600_000;

  fc.assert(
    fc.property(fc.array(anyKind, { minLength: 1 }), (kinds) => {
      const results: DrillResult[] = kinds.map((kind) => RESULTS[kind]);
      const successCount = kinds.filter((kind) => kind === "passed" || kind === "late").length;
      const sample = { gigabytes: 1, copyMs: 1, runs: results.map((result) => ({ result, steps: [] })) };

      expect(decideRto(results, { objectiveMs, percentile: 50, runs: 5 }).tally.met).toBe(successCount);
      expect(renderSizes([sample], objectiveMs).outcome === "passed").toBe(successCount === kinds.length);
    }),
  );
});
