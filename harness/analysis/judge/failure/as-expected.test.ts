import { describe, expect, test } from "vitest";
import { AT, healthyLedger, withCheck } from "../../../../fixtures/builders/ledgers/build.ts";
import { expectedFailure } from "../../../../fixtures/builders/ledgers/expected-failures.ts";
import {
  mapEntries,
  cutAt,
  entriesOf,
  without,
  withEntries,
  withoutReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/edit.ts";
import { MUTANTS } from "../../../../fixtures/suites/mutants/index.ts";
import { withoutCommands } from "../../../../fixtures/suites/verdicts/without-commands.ts";
import type { CheckId, Ledger, StepEntry } from "../../../ledger/index.ts";
import { asExpected } from "./as-expected.ts";
import { evidenceOf, findStoppingStep } from "../evidence.ts";
import { judge, type ExpectedResult, type DrillResult, type Finding } from "../index.ts";

/** Declares that these checks are expected to fail. */
function expecting(ledger: Ledger, ...findings: readonly CheckId[]): Ledger {
  return expectingAlso(ledger, findings, []);
}

function expectingAlso(ledger: Ledger, findings: readonly CheckId[], mayAlsoFail: readonly CheckId[]): Ledger {
  return withSpec(ledger, { expected: expectedFailure(findings, ["replace-first"], mayAlsoFail) });
}

function judged(ledger: Ledger): { readonly result: DrillResult; readonly expected: ExpectedResult } {
  const result = judge(ledger);
  if (result.expected === null) throw new Error("nothing is declared");
  return { result, expected: result.expected };
}

const stopped = MUTANTS["every-step-ran"].plant(healthyLedger());
const relapsed = MUTANTS.converged.plant(healthyLedger());

test("reports no expected failure for a drill that should pass", () => {
  expect(judge(healthyLedger())).toMatchObject({ outcome: "passed", expected: null });
});

test("counts as passed and keeps the failed outcome when exactly the expected checks fail", () => {
  const { result, expected: expectation } = judged(expecting(stopped, "every-step-ran"));
  expect(result.outcome).toBe("failed");
  expect(expectation).toMatchObject({ asExpected: true, countsAs: "passed", undecidedChecks: [] });
  expect(expectation.details).toEqual([
    "The drill expects these checks to fail: every-step-ran. The runbook stops at replace-first.",
  ]);
});

test("gives only the run's own reasons if the run ended early", () => {
  const { result, expected } = judged(expecting(cutAt(stopped, 1000), "every-step-ran"));

  expect(expected.details).toEqual(result.notes);
});

test("lists the checks that are not evaluated because of the expected failure", () => {
  const { result, expected: expectation } = judged(expecting(relapsed, "converged"));
  expect(result.outcome).toBe("failed");
  expect(expectation).toMatchObject({ asExpected: true, countsAs: "passed" });
  expect(expectation.undecidedChecks).toEqual(["recovery-time-within-objective", "linearizable", "no-fatal-log-line"]);
});

test("accepts an unlisted RTO failure only if the expected failure prevents the recovery", () => {
  const objectives = { ...relapsed.header.spec.objectives, rtoMs: 1 };
  const downPastRto = withSpec(relapsed, { objectives });
  const slow = MUTANTS["recovery-time-within-objective"].plant(MUTANTS["no-alarm"].plant(healthyLedger()));

  expect(judged(expecting(downPastRto, "converged")).expected).toMatchObject({
    asExpected: true,
    details: expect.arrayContaining(["recovery-time-within-objective failed as a consequence."]),
  });
  expect(judged(expecting(slow, "no-alarm")).expected.asExpected).toBe(false);
});

/** The API is back, but the check fails on each try until the wait ends. */
function neverHolding(check: "new-pods-run" | "services-routed"): Ledger {
  const attempt = { kind: "kubernetes-check", check, holds: false, problems: ["master-0 is stale"] } as const;
  const tries = [AT.readBack - 1100, AT.readBack - 1].map((atMs) => ({ ...attempt, atMs, sentAtMs: atMs }));
  return withEntries(withCheck(healthyLedger(), { id: check, withinMs: 1000 }), tries);
}

test.for([
  { checkId: "new-pods-run", ledger: neverHolding("new-pods-run") },
  { checkId: "services-routed", ledger: neverHolding("services-routed") },
  { checkId: "application-answers", ledger: MUTANTS["application-answers"].plant(healthyLedger()) },
] as const)("accepts an expected failure of $checkId, even if the wait outlasts the RTO", ({ checkId, ledger }) => {
  const withinRto = expecting(ledger, checkId);
  const pastRto = withSpec(withinRto, { objectives: { ...ledger.header.spec.objectives, rtoMs: 1 } });

  expect(judged(withinRto).expected.asExpected).toBe(true);
  expect(judged(pastRto).expected).toMatchObject({
    asExpected: true,
    details: expect.arrayContaining(["recovery-time-within-objective failed as a consequence."]),
  });
});

test("rejects an unlisted RTO failure if the cluster came back too late, as well as without its data", () => {
  const lost = expecting(MUTANTS["application-data-kept"].plant(healthyLedger()), "application-data-kept");
  const late = withSpec(lost, { objectives: { ...lost.header.spec.objectives, rtoMs: 1 } });

  expect(judged(lost).expected.asExpected).toBe(true);
  expect(judged(late).expected.asExpected).toBe(false);
});

test("tolerates a check in mayAlsoFail, but still requires the expected failure", () => {
  const both = relapsedAndStopped();
  for (const ledger of [both, relapsed]) {
    expect(judged(expectingAlso(ledger, ["converged"], ["every-step-ran"])).expected.asExpected).toBe(true);
  }
  expect(judged(expectingAlso(stopped, ["converged"], ["every-step-ran"])).expected.asExpected).toBe(false);
});

test("tolerates a failure that the host has excused only if it is in mayAlsoFail", () => {
  const slow = MUTANTS["recovery-time-within-objective"].plant(MUTANTS["no-alarm"].plant(healthyLedger()));
  const busy = mapEntries(slow, "processor-wait", (entry) => ({ ...entry, waitedMs: 9 * entry.timeslices }));

  expect(judged(expectingAlso(busy, ["no-alarm"], ["recovery-time-within-objective"])).expected.asExpected).toBe(true);
  expect(judged(expecting(busy, "no-alarm")).expected.asExpected).toBeNull();
});

test("names a check of mayAlsoFail with its reason only if it has failed", () => {
  const failure = expectedFailure(["converged"], ["replace-first"], ["every-step-ran"]);
  const expected = { ...failure, mayAlsoFailBecause: { "every-step-ran": "a step waits for the cluster" } };
  const detailsOf = (ledger: Ledger) => judged(withSpec(ledger, { expected })).expected.details;

  expect(detailsOf(relapsed)).toEqual(["The drill expects these checks to fail: converged."]);
  expect(detailsOf(relapsedAndStopped())).toContain(
    "every-step-ran also failed, as the drill allows: a step waits for the cluster.",
  );
});

test("finds the expected stop if the ledger hides the steps' names", () => {
  expect(judged(withoutCommands(expecting(stopped, "every-step-ran"))).expected.asExpected).toBe(true);
});

describe("counts as failed when", () => {
  test("the runbook passes although it is expected to fail", () => {
    const { result, expected: expectation } = judged(expecting(healthyLedger(), "converged"));
    expect(result.outcome).toBe("failed");
    expect(expectation).toMatchObject({ asExpected: false, countsAs: "failed" });
    expect(expectation.details).toEqual([
      "converged was expected to fail, but passed. Update the drill's expected failure.",
    ]);
  });

  test("another check fails instead", () => {
    const { expected: expectation } = judged(expecting(stopped, "no-alarm"));
    expect(expectation).toMatchObject({ asExpected: false, countsAs: "failed" });
    const text = expectation.details.join(" ");
    expect(text).toMatch(/every-step-ran failed, which is not expected.*no-alarm/);
    expect(text).toContain("no-alarm was expected to fail, but passed");
  });

  test("another check fails as well", () => {
    const lost = withoutReadBackKeys(stopped, (item) => item.key === firstKey(stopped));
    const { expected: expectation } = judged(expecting(lost, "every-step-ran"));
    expect(expectation).toMatchObject({ asExpected: false, countsAs: "failed" });
    expect(expectation.details.join(" ")).toContain("acknowledged-writes-kept failed, which is not expected");
  });

  test.each([
    [["stop-survivor"], "stop-survivor"],
    [["stop-survivor", "check-members"], "stop-survivor or check-members"],
  ])("the expected checks fail, but the runbook does not stop at %j", (stopsAt, stepsText) => {
    const elsewhere = withSpec(stopped, { expected: expectedFailure(["every-step-ran"], stopsAt) });
    const { expected: expectation } = judged(elsewhere);
    expect(expectation).toMatchObject({ asExpected: false, countsAs: "failed" });
    expect(expectation.details).toEqual([
      `The runbook stops at replace-first (ran, exit 1), but the drill expects it to stop at ${stepsText}.`,
    ]);
  });

  test("the runbook may stop, but stops at another step", () => {
    const ledger = relapsedAndStopped();
    const expected = expectedFailure(["converged"], ["stop-survivor"], ["every-step-ran"]);
    expect(judged(withSpec(ledger, { expected })).expected.asExpected).toBe(false);
    expect(judged(withSpec(relapsed, { expected })).expected.asExpected).toBe(true);
  });

  test("a missing command stops the runbook at another step", () => {
    const ledger = withSpec(stoppedBy({ exitCode: 127 }), { expected: expectedFailure(["every-step-ran"], ["check"]) });
    expect(judged(ledger).expected.asExpected).toBe(false);
  });

  test("only some of the expected checks fail", () => {
    expect(judged(expecting(stopped, "every-step-ran", "converged")).expected).toMatchObject({ asExpected: false });
  });
});

describe("is not evaluated when", () => {
  test("the expected failure does not explain an inconclusive check", () => {
    const unwatched = without(stopped, "loop-lag");
    const { expected: expectation } = judged(expecting(unwatched, "every-step-ran"));
    expect(expectation).toMatchObject({ asExpected: null, countsAs: "inconclusive" });
    expect(expectation.details.join(" ")).toContain(
      "timing-reliable is inconclusive, and no expected failure explains that",
    );
  });

  test("the expected failure does not explain an incomplete read-back", () => {
    const { expected: expectation } = judged(expecting(changedToUnread(stopped), "every-step-ran"));
    expect(expectation).toMatchObject({ asExpected: null, countsAs: "inconclusive" });
    expect(expectation.details.join(" ")).toContain("acknowledged-writes-kept is inconclusive");
  });

  test("the harness recorded an error", () => {
    const runError = { kind: "run-error", outcome: "broken", phase: "runbook", message: "out of memory" } as const;
    const { result, expected: expectation } = judged(
      expecting(withEntries(stopped, [{ ...runError, atMs: 20_000 }]), "every-step-ran"),
    );
    expect(result.outcome).toBe("broken");
    expect(expectation).toMatchObject({ asExpected: null, countsAs: "broken" });
  });

  test("the run was cut short", () => {
    const { expected: expectation } = judged(expecting(cutAt(stopped, 20_000), "every-step-ran"));
    expect(expectation).toMatchObject({ asExpected: null, countsAs: "interrupted" });
  });

  test.each([126, 127, null])("the step that should fail could not run (exit code %j)", (exitCode) => {
    const { expected: expectation } = judged(expecting(stoppedBy({ exitCode }), "every-step-ran"));
    expect(expectation).toMatchObject({ asExpected: null, countsAs: "inconclusive" });
    expect(expectation.details).toEqual([
      `The runbook's step replace-first could not be run (ran, exit ${exitCode}), so it is not known where the runbook stops.`,
    ]);
  });

  test("the end of the runbook is not recorded", () => {
    const unended = without(stopped, "runbook", (entry) => entry.event === "ended" && entry.part === "recovery");
    const { expected: expectation } = judged(expecting(unended, "every-step-ran"));
    expect(expectation.asExpected).toBeNull();
    expect(expectation.details).toContain("The ledger does not show that the runbook was followed.");
  });

  test("a preparation step fails as well", () => {
    const [first] = entriesOf(stopped, "step");
    if (first === undefined) throw new Error("no step is recorded");
    const before = { ...first, id: "prepare", part: "preparation", status: "ran", exitCode: 1 } as const;
    const { expected: expectation } = judged(expecting(withEntries(stopped, [before]), "every-step-ran"));
    expect(expectation.asExpected).toBeNull();
    expect(expectation.details.join(" ")).toContain("The runbook's preparation stopped at prepare");
  });

  test("the harness recorded an error, and the runbook stopped at another step", () => {
    const runError = { kind: "run-error", outcome: "broken", phase: "runbook", message: "out of memory" } as const;
    const ledger = withEntries(stopped, [{ ...runError, atMs: 20_000 }]);
    const expected = expectedFailure(["every-step-ran"], ["stop-survivor"]);
    expect(judged(withSpec(ledger, { expected })).expected).toMatchObject({ asExpected: null, countsAs: "broken" });
  });

  test("a check was interrupted", () => {
    const spec = expecting(stopped, "every-step-ran").header.spec.expected;
    const findings = judge(stopped).findings.map((finding): Finding =>
      finding.checkId === "no-alarm" ? { ...finding, outcome: "interrupted" } : finding,
    );
    const stop = findStoppingStep(evidenceOf(expecting(stopped, "every-step-ran")));

    expect(asExpected(spec, { findings, gapsOf: () => [], reasons: [], stop })).toMatchObject({
      asExpected: null,
      countsAs: "interrupted",
    });
  });

  test("a process outlived the run", () => {
    const residue = mapEntries(stopped, "residue", (entry) => ({ ...entry, processes: ["7 etcd"] }));
    expect(judged(expecting(residue, "every-step-ran")).expected).toMatchObject({
      asExpected: null,
      countsAs: "broken",
    });
  });
});

/** The runbook stops at the same step, in this way. */
function stoppedBy(how: Partial<StepEntry>): Ledger {
  return mapEntries(healthyLedger(), "step", (step) => (step.id === "replace-first" ? { ...step, ...how } : step));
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
  return mapEntries(ledger, "read-back-end", (entry) => (entry.node === "n3" ? { ...entry, complete: false } : entry));
}

/** A step fails, and steady state does not hold either. */
function relapsedAndStopped(): Ledger {
  return MUTANTS["every-step-ran"].plant(relapsed);
}
