import { expect, test } from "vitest";
import { AT, healthyLedger } from "../../../fixtures/ledgers/build.ts";
import { withEntries } from "../../../fixtures/ledgers/edit.ts";
import { readRecording } from "../../../fixtures/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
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
