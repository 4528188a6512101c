/** What this runbook says of its steps is so; what holds of every runbook is in ../runbooks.test.ts. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parseRunbook, stepsOf } from "../../../harness/runbook/index.ts";

const RUNBOOK = "runbook.md";
const runbook = parseRunbook(readFileSync(new URL(RUNBOOK, import.meta.url), "utf8"), RUNBOOK);
const steps = stepsOf(runbook);

test("it names the roles that the drill can bind, and no other", () => {
  expect([...new Set(steps.map((step) => step.role))].toSorted()).toEqual([
    "replacement-1",
    "replacement-2",
    "survivor",
    "workstation",
  ]);
});

test("it begins and ends with looks, so that nothing is touched before the disaster is confirmed", () => {
  const ids = steps.map((step) => step.id);
  const looking = ["confirm-no-leader", "confirm-others-gone", "check-members", "check-hashes"];
  expect(steps.filter((step) => !step.mutates).map((step) => step.id)).toEqual(looking);
  expect([...ids.slice(0, 2), ...ids.slice(-2)]).toEqual(looking);
});

test("the flag goes in once and comes out again before the first replacement is added", () => {
  const at = (id: string): number => steps.findIndex((step) => step.id === id);
  const touching = steps
    .filter((step) => /force-new-cluster: true|sed -i.*force-new-cluster/.test(step.text))
    .map((step) => step.id);
  expect(touching).toEqual(["force-new-cluster", "remove-flag"]);
  expect(at("remove-flag")).toBeLessThan(at("add-replacement-1"));
});
