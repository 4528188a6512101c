import { describe, expect, test } from "vitest";
import { healthyLedger } from "../../fixtures/ledgers/build.ts";
import { expectedFailure } from "../../fixtures/ledgers/expected-failures.ts";
import {
  mapEntries,
  cutAt,
  entriesOf,
  without,
  withEntries,
  withoutReadBackKeys,
  withPlan,
} from "../../fixtures/ledgers/edit.ts";
import { MUTANTS } from "../../fixtures/mutants/index.ts";
import type { CheckId, Ledger, StepEntry } from "../ledger/index.ts";
import { asExpected } from "./as-expected.ts";
import { evidenceOf, findStoppingStep } from "./evidence.ts";
import { judge, type ExpectedResult, type DrillResult, type Finding } from "./index.ts";

/** The synthetic drill with a runbook that is expected to fail so. */
function expecting(ledger: Ledger, ...findings: readonly CheckId[]): Ledger {
  return expectingAlso(ledger, findings, []);
}

function expectingAlso(ledger: Ledger, findings: readonly CheckId[], mayAlsoFail: readonly CheckId[]): Ledger {
  return withPlan(ledger, { expected: expectedFailure(findings, ["replace-first"], mayAlsoFail) });
}

function judged(ledger: Ledger): { readonly result: DrillResult; readonly expected: ExpectedResult } {
  const result = judge(ledger);
  if (result.expected === null) throw new Error("nothing is declared");
  return { result, expected: result.expected };
}

const stopped = MUTANTS["every-step-ran"].plant(healthyLedger());
const relapsed = MUTANTS.converged.plant(healthyLedger());

test("a drill that declares a pass says nothing of a declaration", () => {
  expect(judge(healthyLedger())).toMatchObject({ outcome: "passed", expected: null });
});

test("exactly what is declared failed: the true outcome stays, and it is as expected", () => {
  const { result, expected: came } = judged(expecting(stopped, "every-step-ran"));
  expect(result.outcome).toBe("failed");
  expect(came).toMatchObject({ asExpected: true, countsAs: "passed", undecidedChecks: [] });
  expect(came.details).toEqual([
    "Exactly what is expected failed: every-step-ran. The runbook stops at replace-first.",
  ]);
});

test("what the expected failure leaves without data is named, and does not count against it", () => {
  const { result, expected: came } = judged(expecting(relapsed, "converged"));
  expect(result.outcome).toBe("failed");
  expect(came).toMatchObject({ asExpected: true, countsAs: "passed" });
  expect(came.undecidedChecks).toEqual(["recovery-time-within-objective", "linearizable", "no-fatal-log-line"]);
});

test("what is declared as possible may fail or not; alone it is not what is declared", () => {
  const both = relapsedAndStopped();
  for (const ledger of [both, relapsed]) {
    expect(judged(expectingAlso(ledger, ["converged"], ["every-step-ran"])).expected.asExpected).toBe(true);
  }
  expect(judged(expectingAlso(stopped, ["converged"], ["every-step-ran"])).expected.asExpected).toBe(false);
});

describe("it is not as expected when", () => {
  test("the runbook passes: the declaration is stale, and the drill fails for that", () => {
    const { result, expected: came } = judged(expecting(healthyLedger(), "converged"));
    expect(result.outcome).toBe("failed");
    expect(came).toMatchObject({ asExpected: false, countsAs: "failed" });
    expect(came.details).toEqual(["converged is expected to fail, and passed: the declaration is stale."]);
  });

  test("it fails for another reason", () => {
    const { expected: came } = judged(expecting(stopped, "no-alarm"));
    expect(came).toMatchObject({ asExpected: false, countsAs: "failed" });
    expect(came.details.join(" ")).toMatch(
      /every-step-ran failed, which is not expected.*no-alarm is expected to fail, and passed/,
    );
  });

  test("something else fails beside what is declared", () => {
    const lost = withoutReadBackKeys(stopped, (item) => item.key === firstKey(stopped));
    const { expected: came } = judged(expecting(lost, "every-step-ran"));
    expect(came).toMatchObject({ asExpected: false, countsAs: "failed" });
    expect(came.details.join(" ")).toContain("acknowledged-writes-kept failed, which is not expected");
  });

  test.each([
    [["stop-survivor"], "stop-survivor"],
    [["stop-survivor", "check-members"], "stop-survivor or check-members"],
  ])(
    "the runbook stops at another step than %j, and the declared checks are exactly those that fail",
    (stopsAt, said) => {
      const elsewhere = withPlan(stopped, { expected: expectedFailure(["every-step-ran"], stopsAt) });
      const { expected: came } = judged(elsewhere);
      expect(came).toMatchObject({ asExpected: false, countsAs: "failed" });
      expect(came.details).toEqual([
        `The runbook stops at replace-first (ran, exit 1), and the scenario says that it stops at ${said}.`,
      ]);
    },
  );

  test("the runbook stops elsewhere where a stop is possible only", () => {
    const ledger = relapsedAndStopped();
    const expected = expectedFailure(["converged"], ["stop-survivor"], ["every-step-ran"]);
    expect(judged(withPlan(ledger, { expected })).expected.asExpected).toBe(false);
    expect(judged(withPlan(relapsed, { expected })).expected.asExpected).toBe(true);
  });

  test("a step that is not there to be run stops the runbook elsewhere", () => {
    const ledger = withPlan(stoppedBy({ exitCode: 127 }), { expected: expectedFailure(["every-step-ran"], ["check"]) });
    expect(judged(ledger).expected.asExpected).toBe(false);
  });

  test("only a part of what is declared fails", () => {
    expect(judged(expecting(stopped, "every-step-ran", "converged")).expected).toMatchObject({ asExpected: false });
  });
});

describe("it is not decided when", () => {
  test("a check is undecided that the expected failure does not explain", () => {
    const unheard = mapEntries(stopped, "loop-lag", (one) => (one.loop === "drill" ? { ...one, maxLagMs: 280 } : one));
    const { expected: came } = judged(expecting(unheard, "every-step-ran"));
    expect(came).toMatchObject({ asExpected: null, countsAs: "inconclusive" });
    expect(came.details.join(" ")).toContain("timing-reliable is inconclusive, and no expected failure explains that");
  });

  test("the failure that would explain it is not a declared one that failed", () => {
    const { expected: came } = judged(expecting(changedToUnread(stopped), "every-step-ran"));
    expect(came).toMatchObject({ asExpected: null, countsAs: "inconclusive" });
    expect(came.details.join(" ")).toContain("acknowledged-writes-kept is inconclusive");
  });

  test("the harness was in trouble: what is found then is no proof", () => {
    const trouble = { kind: "run-error", outcome: "broken", phase: "runbook", message: "out of memory" } as const;
    const { result, expected: came } = judged(
      expecting(withEntries(stopped, [{ ...trouble, atMs: 20_000 }]), "every-step-ran"),
    );
    expect(result.outcome).toBe("broken");
    expect(came).toMatchObject({ asExpected: null, countsAs: "broken" });
  });

  test("the run was cut short", () => {
    const { expected: came } = judged(expecting(cutAt(stopped, 20_000), "every-step-ran"));
    expect(came).toMatchObject({ asExpected: null, countsAs: "interrupted" });
  });

  test.each([126, 127, null])("the step at which the runbook is to stop could not be run: exit %j", (exitCode) => {
    const { expected: came } = judged(expecting(stoppedBy({ exitCode }), "every-step-ran"));
    expect(came).toMatchObject({ asExpected: null, countsAs: "inconclusive" });
    expect(came.details).toEqual([
      `The runbook's step replace-first could not be run (ran, exit ${exitCode}), so that it is not known where the runbook stops.`,
    ]);
  });

  test("the ledger does not show that the runbook was followed to its last step", () => {
    const unended = without(stopped, "runbook", (one) => one.event === "ended" && one.part === "recovery");
    const { expected: came } = judged(expecting(unended, "every-step-ran"));
    expect(came.asExpected).toBeNull();
    expect(came.details).toContain("The ledger does not show that the runbook was followed.");
  });

  test("the runbook stops before the disaster, and at the declared step too", () => {
    const [first] = entriesOf(stopped, "step");
    if (first === undefined) throw new Error("no step is recorded");
    const before = { ...first, id: "prepare", part: "preparation", status: "ran", exitCode: 1 } as const;
    const { expected: came } = judged(expecting(withEntries(stopped, [before]), "every-step-ran"));
    expect(came.asExpected).toBeNull();
    expect(came.details.join(" ")).toContain("The runbook's preparation stopped at prepare");
  });

  test("the harness was in trouble, and the runbook stopped elsewhere", () => {
    const trouble = { kind: "run-error", outcome: "broken", phase: "runbook", message: "out of memory" } as const;
    const ledger = withEntries(stopped, [{ ...trouble, atMs: 20_000 }]);
    const expected = expectedFailure(["every-step-ran"], ["stop-survivor"]);
    expect(judged(withPlan(ledger, { expected })).expected).toMatchObject({ asExpected: null, countsAs: "broken" });
  });

  test("a check was interrupted", () => {
    const plan = expecting(stopped, "every-step-ran").header.plan.expected;
    const findings = judge(stopped).findings.map((one): Finding =>
      one.checkId === "no-alarm" ? { ...one, outcome: "interrupted" } : one,
    );
    const stop = findStoppingStep(evidenceOf(stopped));
    expect(asExpected(plan, { findings, gapsOf: () => [], reasons: [], stop })).toMatchObject({
      asExpected: null,
      countsAs: "interrupted",
    });
  });

  test("something outlived the run", () => {
    const residue = mapEntries(stopped, "residue", (one) => ({ ...one, processes: ["7 etcd"] }));
    expect(judged(expecting(residue, "every-step-ran")).expected).toMatchObject({
      asExpected: null,
      countsAs: "broken",
    });
  });
});

/** The runbook stops at the same step, in this way. */
function stoppedBy(how: Partial<StepEntry>): Ledger {
  return mapEntries(healthyLedger(), "step", (one) => (one.id === "replace-first" ? { ...one, ...how } : one));
}

/** A key that every member holds in the end. */
function firstKey(ledger: Ledger): string {
  const part = ledger.entries.find((entry) => entry.kind === "read-back" && entry.items.length > 0);
  const key = part?.kind === "read-back" ? part.items[0]?.key : undefined;
  if (key === undefined) throw new Error("nothing was read back");
  return key;
}

/** One member was not read back to its end. */
function changedToUnread(ledger: Ledger): Ledger {
  return mapEntries(ledger, "read-back-end", (one) => (one.node === "n3" ? { ...one, complete: false } : one));
}

/** A step fails, and steady state does not hold either. */
function relapsedAndStopped(): Ledger {
  return MUTANTS["every-step-ran"].plant(relapsed);
}
