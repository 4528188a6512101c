/** Tests the checks that the runbook's roles are resolved and that all its steps ran. */
import type { Ledger, LedgerEntry, StepEntry } from "../../../ledger/index.ts";
import { expect, test } from "vitest";
import { mapEntries, healthyLedger, without, withSpec } from "../../../../fixtures/builders/ledgers/build.ts";
import { judge } from "../judge.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../../fixtures/builders/ledgers/planted.ts";

const healthy = healthyLedger();

const AFTER = { choice: "look", values: ["after", "later"] } as const;

/** Runs the variant `value` of a runbook whose step "look" belongs to the variants in `AFTER`. */
function withVariant(value: string, change: (step: StepEntry) => LedgerEntry): Ledger {
  const ledger = mapEntries(healthy, "step", (step) =>
    step.id === "look" ? change({ ...step, onlyIf: AFTER }) : step,
  );
  return withSpec(ledger, { variant: { look: value } });
}

test("passes when a step of another variant is recorded as not chosen", () => {
  const ledger = withVariant("before", (entry) => ({
    ...entry,
    status: "not-chosen",
    exitCode: null,
    startMs: null,
    endMs: null,
  }));
  const { findings, outcome, runbook } = judge(ledger);

  expect(findings.find(({ checkId }) => checkId === "every-step-ran")).toMatchObject({
    outcome: "passed",
    summary: "All steps of the runbook ran, and none failed; this excludes those for other variants.",
  });
  expect(outcome).toBe("passed");
  expect(runbook?.steps.map(({ status }) => status)).toContain("not-chosen");
});

const planted: readonly PlantedBugCase[] = [
  [
    "roles-bound",
    "two members could be the survivor",
    mapEntries(healthy, "role", (entry, index) =>
      index === 0 ? { ...entry, node: null, reason: "n1 and n2 answer" } : entry,
    ),
    "failed",
    /survivor: n1 and n2 answer/,
  ],
  [
    "roles-bound",
    "roles are bound without a diagnosis",
    without(healthy, "diagnosis"),
    "inconclusive",
    /status was not recorded/,
  ],
  [
    "every-step-ran",
    "a command exits with 1",
    mapEntries(healthy, "step", (step, index) => (index === 4 ? { ...step, exitCode: 1 } : step)),
    "failed",
    /replace-first \(line 25, on n2\) exited with 1/,
  ],
  [
    "every-step-ran",
    "a step is skipped",
    mapEntries(healthy, "step", (step, index) =>
      index === 5 ? { ...step, status: "skipped", exitCode: null, node: null } : step,
    ),
    "failed",
    /replace-second \(line 29\) was skipped/,
  ],
  [
    "every-step-ran",
    "a step times out",
    mapEntries(healthy, "step", (step, index) =>
      index === 2 ? { ...step, status: "timed-out", exitCode: null } : step,
    ),
    "failed",
    /force-new-cluster .* timed out/,
  ],
  [
    "every-step-ran",
    "a step ends its shell",
    mapEntries(healthy, "step", (step, index) =>
      index === 2 ? { ...step, status: "session-ended", exitCode: null } : step,
    ),
    "failed",
    /ended its own shell/,
  ],
  [
    "every-step-ran",
    "the runbook has no step",
    without(
      mapEntries(healthy, "runbook", (entry) => ({ ...entry, steps: 0 })),
      "step",
    ),
    "failed",
    /no step/,
  ],
  [
    "every-step-ran",
    "a step is not recorded",
    without(healthy, "step", (step) => step.id === "look"),
    "broken",
    /7 steps, and 6/,
  ],
  [
    "every-step-ran",
    "a step of the chosen variant did not run",
    withVariant("after", (entry) =>
      entry.id === "look" ? { ...entry, status: "not-chosen", exitCode: null, node: null } : entry,
    ),
    "broken",
    "look (line 5, only if look is after or later) is recorded as not-chosen",
  ],
  [
    "every-step-ran",
    "a step of another variant ran",
    withVariant("before", (entry) => entry),
    "broken",
    /recorded as ran/,
  ],
  [
    "every-step-ran",
    "a step for every variant was not chosen",
    mapEntries(healthy, "step", (step, index) =>
      index === 3 ? { ...step, status: "not-chosen", exitCode: null } : step,
    ),
    "broken",
    /for every variant\) is recorded as not-chosen/,
  ],
  [
    "every-step-ran",
    "a step of the chosen variant is skipped",
    withVariant("after", (entry) =>
      entry.id === "look" ? { ...entry, status: "skipped", exitCode: null, node: null } : entry,
    ),
    "failed",
    /look .* was skipped/,
  ],
  [
    "every-step-ran",
    "no step is left in this variant",
    withSpec(
      mapEntries(healthy, "step", (step) => ({ ...step, onlyIf: AFTER, status: "not-chosen", exitCode: null })),
      { variant: { look: "before" } },
    ),
    "failed",
    /In this variant the runbook has no step/,
  ],
  [
    "every-step-ran",
    "the runbook was cut short",
    without(healthy, "runbook", (entry) => entry.event === "ended"),
    "inconclusive",
    /did not run to completion/,
  ],
];

registerPlantedBugTests(planted);
