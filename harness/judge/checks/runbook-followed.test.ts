/** The runbook: its roles, and its steps to the last. */
import type { Ledger, LedgerEntry, StepEntry } from "../../ledger/index.ts";
import { expect, test } from "vitest";
import { mapEntries, healthyLedger, without, withPlan } from "../../../fixtures/ledgers/build.ts";
import { judge } from "../judge.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../fixtures/ledgers/planted.ts";

const healthy = healthyLedger();

const AFTER = { choice: "look", values: ["after", "later"] } as const;

/** The ledger of a runbook that leaves open when one looks; its step "look" is for those who look after. */
function readAs(value: string, change: (look: StepEntry) => LedgerEntry): Ledger {
  const ledger = mapEntries(healthy, "step", (one) => (one.id === "look" ? change({ ...one, onlyIf: AFTER }) : one));
  return withPlan(ledger, { variant: { look: value } });
}

test("a step of another variant is recorded, and is not missed", () => {
  const ledger = readAs("before", (one) => ({
    ...one,
    status: "not-chosen",
    exitCode: null,
    startMs: null,
    endMs: null,
  }));
  const { findings, outcome, runbook } = judge(ledger);
  expect(findings.find(({ checkId }) => checkId === "every-step-ran")).toMatchObject({
    outcome: "passed",
    summary: "All 6 steps ran and exited with 0; 1 are of other variants.",
  });
  expect(outcome).toBe("passed");
  expect(runbook?.steps.map(({ status }) => status)).toContain("not-chosen");
});

const planted: readonly PlantedBugCase[] = [
  [
    "roles-bound",
    "two members could be the survivor",
    mapEntries(healthy, "role", (one, index) =>
      index === 0 ? { ...one, node: null, reason: "n1 and n2 answer" } : one,
    ),
    "failed",
    /survivor: n1 and n2 answer/,
  ],
  ["roles-bound", "roles come out of nowhere", without(healthy, "diagnosis"), "inconclusive", /no diagnosis/],
  [
    "every-step-ran",
    "a command exits with 1",
    mapEntries(healthy, "step", (one, index) => (index === 4 ? { ...one, exitCode: 1 } : one)),
    "failed",
    /replace-first \(line 25, on n2\) exited with 1/,
  ],
  [
    "every-step-ran",
    "a step is skipped",
    mapEntries(healthy, "step", (one, index) =>
      index === 5 ? { ...one, status: "skipped", exitCode: null, node: null } : one,
    ),
    "failed",
    /replace-second \(line 29\) was skipped/,
  ],
  [
    "every-step-ran",
    "a step times out",
    mapEntries(healthy, "step", (one, index) => (index === 2 ? { ...one, status: "timed-out", exitCode: null } : one)),
    "failed",
    /force-new-cluster .* timed out/,
  ],
  [
    "every-step-ran",
    "a step ends its shell",
    mapEntries(healthy, "step", (one, index) =>
      index === 2 ? { ...one, status: "session-ended", exitCode: null } : one,
    ),
    "failed",
    /ended its own shell/,
  ],
  [
    "every-step-ran",
    "the runbook has no step",
    without(
      mapEntries(healthy, "runbook", (one) => ({ ...one, steps: 0 })),
      "step",
    ),
    "failed",
    /no step/,
  ],
  [
    "every-step-ran",
    "a step is not recorded",
    without(healthy, "step", (one) => one.id === "look"),
    "broken",
    /7 steps, and 6/,
  ],
  [
    "every-step-ran",
    "a step of the plan's variant did not run",
    readAs("after", (one) => (one.id === "look" ? { ...one, status: "not-chosen", exitCode: null, node: null } : one)),
    "broken",
    /look \(line \d+, only if look is after or later\) is recorded as not-chosen/,
  ],
  ["every-step-ran", "a step of another variant ran", readAs("before", (one) => one), "broken", /recorded as ran/],
  [
    "every-step-ran",
    "a step for every variant was not chosen",
    mapEntries(healthy, "step", (one, index) => (index === 3 ? { ...one, status: "not-chosen", exitCode: null } : one)),
    "broken",
    /for every variant\) is recorded as not-chosen/,
  ],
  [
    "every-step-ran",
    "a step of the plan's variant is skipped",
    readAs("after", (one) => (one.id === "look" ? { ...one, status: "skipped", exitCode: null, node: null } : one)),
    "failed",
    /look .* was skipped/,
  ],
  [
    "every-step-ran",
    "no step is left in this variant",
    withPlan(
      mapEntries(healthy, "step", (one) => ({ ...one, onlyIf: AFTER, status: "not-chosen", exitCode: null })),
      { variant: { look: "before" } },
    ),
    "failed",
    /In this variant the runbook has no step/,
  ],
  [
    "every-step-ran",
    "the runbook was cut short",
    without(healthy, "runbook", (one) => one.event === "ended"),
    "inconclusive",
    /not followed to its end/,
  ],
];

registerPlantedBugTests(planted);
