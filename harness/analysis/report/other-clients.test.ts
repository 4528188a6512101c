import { expect, test } from "vitest";
import { AT, healthyLedger, mapEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { withEntries } from "../../../fixtures/builders/ledgers/edit.ts";
import { filtered, outcomesOf } from "../../../fixtures/builders/ledgers/filtered.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import type { Ledger } from "../../ledger/index.ts";
import { judge } from "../judge/index.ts";
import { renderVerdict, runReport } from "./index.ts";
import { otherClientHintsOf } from "./other-clients.ts";

test.for([
  { when: "during the runbook", atMs: AT.lastAction, hintCount: 0 },
  { when: "after the runbook", atMs: AT.readBack, hintCount: 1 },
])("gives $hintCount hints if a key is written $when", ({ atMs, hintCount }) => {
  const times = { atMs, fromMs: atMs, untilMs: atMs };
  const ledger = withEntries(healthyLedger(), [
    { kind: "start-data", atMs: AT.workload, itemCount: 1 },
    { kind: "cluster-change", ...times, subject: "keys", change: "changed", name: null, count: 1 },
  ]);

  expect(otherClientHintsOf(ledger, judge(ledger))).toHaveLength(hintCount);
});

test("suggests no other client if the members have diverged", async () => {
  const ledger = await readRecording("two-snapshots");

  expect(otherClientHintsOf(ledger, judge(ledger))).toEqual([]);
});

function withClientChanges(ledger: Ledger): Ledger {
  const clientChanges = [
    { kind: "key", change: "changed", count: 2, names: ["/service-accounts/billing", "/service/config"] },
    { kind: "key", change: "gone", count: 1, names: ["/service/leader"] },
  ] as const;
  return mapEntries(ledger, "start-data-compared", (entry) => ({ ...entry, clientChanges }));
}

function verdictOf(ledger: Ledger): string {
  return renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null }).replaceAll(/\s+/g, " ");
}

test.for(["markdown.restore", "user-check-fails"])(
  "names the other clients' changed keys in the verdict of %s, and keeps its outcome",
  async (name) => {
    const recorded = await readRecording(name);
    const ledger = withClientChanges(recorded);

    expect(outcomesOf(ledger)).toEqual(outcomesOf(recorded));
    expect(verdictOf(ledger)).toContain(
      "2 keys have changed (/service-accounts/billing, /service/config) and 1 key is gone (/service/leader).",
    );
  },
);

test("only counts the other clients' keys if the cluster holds the user's backup", async () => {
  const ledger = filtered(withClientChanges(await readRecording("markdown.restore")), { hidesData: true });

  expect(verdictOf(ledger)).toContain("2 keys have changed and 1 key is gone.");
  expect(JSON.stringify(ledger)).not.toContain("billing");
});
