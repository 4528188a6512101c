import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/verdicts/recordings.ts";
import { judge } from "../../judge/index.ts";
import { entriesOf } from "../../ledger/index.ts";
import { interruptionsOf, observedStepsOf } from "./interrupt-runbook.ts";

test.each([1, 7, 20, 21, 39, 500])("interrupts at most 20 of %i units, including the last", (count) => {
  const steps = Array.from({ length: count }, (_, index) => ({
    part: "recovery" as const,
    startMs: 0,
    unit: index + 1,
    mayHaveChanged: true,
  }));
  const notRun = { part: "recovery", startMs: null, unit: count + 1, mayHaveChanged: true } as const;
  const { of, units } = interruptionsOf([...steps, ...steps, notRun]);
  expect([of, new Set(units).size, units.at(-1)]).toEqual([count, Math.min(count, 20), count]);
});

test("leaves out a step that changed nothing, unless the change log has a gap", async () => {
  const ledger = await readRecording("script.restore");
  const result = judge(ledger);
  const unitOf = (command: RegExp): number | undefined =>
    entriesOf(ledger, "step").find((step) => step.part === "recovery" && command.test(step.command ?? ""))?.unit;

  const { units } = interruptionsOf(observedStepsOf({ ledger, result }));
  expect(units).toContain(unitOf(/snapshot restore/));
  expect(units).not.toContain(unitOf(/^set -/));

  const withGap = { ...result, changeLog: { lasting: [], gaps: ["files of n1"] } };
  expect(interruptionsOf(observedStepsOf({ ledger, result: withGap })).units).toContain(unitOf(/^set -/));
});
