import { expect, test } from "vitest";
import { patchEntries, RUNBOOK_RECORD, without } from "../../../../fixtures/builders/ledgers/build.ts";
import { registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import { ledgerWithClaim, withNewVolume } from "../../../../fixtures/builders/ledgers/with-claim.ts";
import type { Ledger } from "../../../ledger/index.ts";
import { runReport } from "../../report/index.ts";
import { judge } from "../judge.ts";

const kept = ledgerWithClaim();
const replaced = withNewVolume(kept);

function allowing(ledger: Ledger, ...changes: string[]): Ledger {
  return { ...ledger, header: { ...ledger.header, runbook: { ...RUNBOOK_RECORD, changes } } };
}

registerPlantedBugTests([
  ["volumes-kept", "there is no claim", patchEntries(kept, "volumes", {}, { claims: [] }), "skipped", "No PVC"],
  [
    "volumes-kept",
    "a claim is gone",
    patchEntries(kept, "volumes", { when: "after" }, { claims: [] }),
    "inconclusive",
    "orders/data",
  ],
  [
    "volumes-kept",
    "the claims were not listed after the recovery",
    without(kept, "volumes", ({ when }) => when === "after"),
    "inconclusive",
    "could not be listed",
  ],
  [
    "volumes-kept",
    "another claim's loss is allowed",
    allowing(replaced, "orders/cache"),
    "inconclusive",
    "orders/data",
  ],
]);

test("names a claim with a new volume in the headline", () => {
  const { headline, summary, verdict } = runReport(replaced, judge(replaced));

  expect(verdict).toBe("inconclusive");
  expect(headline).toMatch(/^The PVC orders\/data no longer has the volume/);
  expect(summary).not.toContain("Recovered");
});

test("passes and names a claim whose loss is allowed", () => {
  const ledger = allowing(replaced, "orders/*");
  const { caveats, verdict } = runReport(ledger, judge(ledger));

  expect(verdict).toBe("passed");
  expect(caveats.find(({ label }) => label === "allowed")?.value).toContain(
    "The PVC orders/data no longer has the volume",
  );
});
