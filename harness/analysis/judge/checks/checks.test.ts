/** Tests what holds for every check. Planted bugs are in files of their own. */
import { expect, test } from "vitest";
import { AT, cutAt, healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { CheckId, Ledger } from "../../../ledger/index.ts";
import { CHECKS, judge } from "../index.ts";

const healthy = healthyLedger();

/** The checks of the drill itself; those of its controls are in controls.test.ts. */
const ofTheDrill = (Object.keys(CHECKS) as CheckId[]).filter((id) =>
  healthy.header.spec.checks.some((spec) => spec.id === id),
);

test("passes every check on the healthy ledger", () => {
  const result = judge(healthy);
  expect(result.findings.filter((finding) => finding.outcome !== "passed")).toEqual([]);
  expect(result.outcome).toBe("passed");
});

// That every check is caught out by a defect of its own is proven in fixtures/suites/mutants/matrix.test.ts.
test("describes what each check proves and why, in full sentences", () => {
  for (const { reason, proves } of Object.values(CHECKS)) {
    expect(proves).toMatch(/^[A-Z].*\.$/);
    expect(reason).toMatch(/^[A-Za-z`].{40,}\.$/);
  }
});

test.each(ofTheDrill)("%s does not decide without data", (id) => {
  const empty: Ledger = { ...healthy, entries: [] };
  expect(findingOf(empty, id).outcome).toBe("inconclusive");
  // commands-known needs no running cluster, so it passes even if the ledger ends early.
  const early = id === "commands-known" ? "passed" : "inconclusive";
  expect(findingOf(cutAt(healthy, AT.workload), id).outcome).toBe(early);
});
