import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { KUBERNETES_CHECK_MUTANTS } from "../../../fixtures/suites/mutants/kubernetes.ts";
import type { Ledger } from "../../ledger/index.ts";
import { judge } from "../judge/index.ts";
import { limitsOfPass } from "./limits.ts";

function limitsOf(ledger: Ledger = healthyLedger()): string {
  return limitsOfPass(ledger, judge(ledger)).join("\n");
}

test("says that no standby took over, but only in a pass on the snap", () => {
  const onSnap = KUBERNETES_CHECK_MUTANTS["controllers-act"].baseline?.();

  expect(limitsOf(onSnap)).toContain("only on the nodes that hold their leases");
  expect(limitsOf()).not.toContain("leases");
});
