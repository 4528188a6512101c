/** An overloaded host excuses failures that a delay can explain, but none that stored data or output proves. */
import { expect, test } from "vitest";
import { AT, healthyLedger, mapEntries, withEntries, withFailedProbes } from "../../fixtures/ledgers/build.ts";
import { noRecoveryLedger } from "../../fixtures/ledgers/controls.ts";
import { findingOf, findingText } from "../../fixtures/ledgers/planted.ts";
import { MUTANTS } from "../../fixtures/mutants/index.ts";
import { CHECK_IDS, baselineLedger } from "../../fixtures/mutants/matrix.ts";
import type { Ledger, ProcessorWaitEntry } from "../ledger/index.ts";
import { applyBlameRules, MAX_CPU_WAIT_MS } from "./blame.ts";
import { failed, proven } from "./check.ts";
import { evidenceOf } from "./evidence.ts";

const overloaded = (ledger: Ledger, when: (entry: ProcessorWaitEntry) => boolean = () => true): Ledger =>
  mapEntries(ledger, "processor-wait", (entry) =>
    when(entry) ? { ...entry, waitedMs: (MAX_CPU_WAIT_MS + 1) * entry.timeslices } : entry,
  );

test.each(CHECK_IDS.filter((id) => MUTANTS[id].outcome === undefined))(
  "%s excuses its mutant only if an overload after the fault can explain it",
  (id) => {
    const ledger = MUTANTS[id].plant(baselineLedger(id));
    const overloadedBeforeFault = overloaded(ledger, ({ atMs }) => atMs < AT.injecting);
    expect(findingOf(overloadedBeforeFault, id).outcome).toBe("failed");

    const finding = findingOf(overloaded(ledger), id);
    const { couldBeSlowHost } = MUTANTS[id];
    expect(finding.outcome).toBe(couldBeSlowHost ? "inconclusive" : "failed");

    if (couldBeSlowHost) expect(findingText(finding)).toMatch(/overloaded.* 6 ms.*fewer parallel jobs/);
  },
);

test.each(["steady-before-fault", "fault-confirmed"] as const)(
  "%s is inconclusive instead of broken on an overloaded host",
  (id) => {
    const ledger = MUTANTS[id].plant(baselineLedger(id));
    expect(findingOf(ledger, id).outcome).toBe("broken");
    expect(findingOf(overloaded(ledger), id).outcome).toBe("inconclusive");
  },
);

test("trusts the recovery time up to MAX_CPU_WAIT_MS, and not beyond", () => {
  const busy = mapEntries(healthyLedger(), "processor-wait", (entry) => ({
    ...entry,
    waitedMs: MAX_CPU_WAIT_MS * entry.timeslices,
  }));

  expect(findingOf(busy, "timing-reliable").outcome).toBe("passed");
  expect(findingOf(overloaded(busy), "timing-reliable")).toMatchObject({
    outcome: "inconclusive",
    reason: "host-overloaded",
    summary: expect.stringMatching(/overloaded/),
  });
});

test("does not credit the runbook when the control stays down on an overloaded host", () => {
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

test("distrusts the recovery time when no CPU wait was measured", () => {
  const unseen = mapEntries(healthyLedger(), "processor-wait", (entry) => ({ ...entry, waitedMs: 0, timeslices: 0 }));
  expect(findingOf(unseen, "timing-reliable").outcome).toBe("inconclusive");
  expect(findingOf(unseen, "timing-reliable").reason).toBeUndefined();
});

test.each([
  [3, "failed"],
  [8, "inconclusive"],
])("judges a timeout among %i members that wait 4 ms for a CPU as %s", (size, outcome) => {
  const busy = mapEntries(healthyLedger(), "processor-wait", (entry) => ({ ...entry, waitedMs: 4 * entry.timeslices }));
  const evidence = { ...evidenceOf(busy), startingNodes: Array.from({ length: size }, (_, index) => `n${index}`) };
  expect(applyBlameRules(evidence, failed("Writes timed out.", [], { fromMs: 0, untilMs: Infinity }))).toMatchObject({
    outcome,
  });
});

test("makes a failure inconclusive after a poor warm-up, unless stored data proves it", () => {
  const evidence = evidenceOf(withFailedProbes(healthyLedger(), "n2", AT.workload + 500, AT.workload + 2500));

  expect(applyBlameRules(evidence, failed("It is down."))).toMatchObject({
    outcome: "inconclusive",
    summary: expect.stringContaining("even before the fault") as string,
  });
  expect(applyBlameRules(evidence, proven("A write is lost.")).outcome).toBe("failed");
});

test("does not excuse a failure with the probes that timed out while the backup was aged", () => {
  const agedAtMs = AT.workload + 2500;
  const strained = withFailedProbes(healthyLedger(), "n2", AT.workload + 500, agedAtMs);
  const ledger = withEntries(strained, [{ kind: "backup-aged", atMs: agedAtMs, toRevision: "1" }]);

  expect(applyBlameRules(evidenceOf(ledger), failed("It is down.")).outcome).toBe("failed");
});
