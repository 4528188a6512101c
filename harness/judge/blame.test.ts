/** On an overloaded machine nothing that a delay can explain is held against the runbook; what the members' own words prove is. */
import { expect, test } from "vitest";
import { AT, mapEntries, healthyLedger } from "../../fixtures/ledgers/build.ts";
import { noRecoveryLedger } from "../../fixtures/ledgers/controls.ts";
import { findingOf, findingText } from "../../fixtures/ledgers/planted.ts";
import { MUTANTS } from "../../fixtures/mutants/index.ts";
import { CHECK_IDS, baselineLedger } from "../../fixtures/mutants/matrix.ts";
import type { Ledger, ProcessorWaitEntry } from "../ledger/index.ts";
import { applyBlameRules, MAX_CPU_WAIT_MS } from "./blame.ts";
import { failed } from "./check.ts";
import { evidenceOf } from "./evidence.ts";

const overloaded = (ledger: Ledger, when: (entry: ProcessorWaitEntry) => boolean = () => true): Ledger =>
  mapEntries(ledger, "processor-wait", (one) =>
    when(one) ? { ...one, waitedMs: (MAX_CPU_WAIT_MS + 1) * one.timeslices } : one,
  );

test.each(CHECK_IDS.filter((id) => MUTANTS[id].outcome === undefined))("%s", (id) => {
  const ledger = MUTANTS[id].plant(baselineLedger(id));
  expect(
    findingOf(
      overloaded(ledger, ({ atMs }) => atMs < AT.injecting),
      id,
    ).outcome,
  ).toBe("failed");
  const finding = findingOf(overloaded(ledger), id);
  const { couldBeSlowHost } = MUTANTS[id];
  expect(finding.outcome).toBe(couldBeSlowHost ? "inconclusive" : "failed");
  if (couldBeSlowHost) expect(findingText(finding)).toMatch(/overloaded.* 6 ms.*fewer parallel jobs/);
});

test.each(["steady-before-fault", "fault-confirmed"] as const)(
  "%s: what an overload brings about is no defect of the harness",
  (id) => {
    const ledger = MUTANTS[id].plant(baselineLedger(id));
    expect(findingOf(ledger, id).outcome).toBe("broken");
    expect(findingOf(overloaded(ledger), id).outcome).toBe("inconclusive");
  },
);

test("a recovery on an overloaded machine has no time of its own; one that is only as busy as allowed has", () => {
  const busy = mapEntries(healthyLedger(), "processor-wait", (one) => ({
    ...one,
    waitedMs: MAX_CPU_WAIT_MS * one.timeslices,
  }));
  expect(findingOf(busy, "timing-reliable").outcome).toBe("passed");
  expect(findingOf(overloaded(busy), "timing-reliable")).toMatchObject({
    outcome: "inconclusive",
    summary: expect.stringMatching(/overloaded/),
  });
});

test("that a cluster stays down on an overloaded machine does not credit the runbook", () => {
  expect(findingOf(noRecoveryLedger(), "did-not-converge").outcome).toBe("passed");
  expect(findingOf(overloaded(noRecoveryLedger()), "did-not-converge").outcome).toBe("inconclusive");
});

test.each(["membership-as-promised", "no-learner"] as const)(
  "%s does not blame a runbook that an overload may have stopped halfway",
  (id) => {
    const stopped = MUTANTS["every-step-ran"].plant(MUTANTS[id].plant(baselineLedger(id)));
    expect(findingOf(stopped, id).outcome).toBe("failed");
    expect(findingOf(overloaded(stopped), id).outcome).toBe("inconclusive");
  },
);

test("a run in which no member was found has no measured wait, and its time is not trusted", () => {
  const unseen = mapEntries(healthyLedger(), "processor-wait", (one) => ({ ...one, waitedMs: 0, timeslices: 0 }));
  expect(findingOf(unseen, "timing-reliable").outcome).toBe("inconclusive");
});

test.each([
  [3, "failed"],
  [8, "inconclusive"],
])("a timeout in a cluster of %i, whose members wait 4 ms for a CPU, is %s", (size, outcome) => {
  const busy = mapEntries(healthyLedger(), "processor-wait", (one) => ({ ...one, waitedMs: 4 * one.timeslices }));
  const evidence = { ...evidenceOf(busy), startingNodes: Array.from({ length: size }, (_, index) => `n${index}`) };
  expect(applyBlameRules(evidence, failed("Writes timed out.", [], { fromMs: 0, untilMs: Infinity }))).toMatchObject({
    outcome,
  });
});
