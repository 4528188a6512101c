import { expect, test } from "vitest";
import { healthyLedger, mapEntries } from "../../fixtures/ledgers/build.ts";
import { entriesOf, type Ledger } from "../ledger/index.ts";
import { judge } from "./judge.ts";

const PASSED_OVER = { entry: "{ command: look, mayFail: true }", planLine: 4, isNew: true };

const healthy = healthyLedger();
const firstStep = entriesOf(healthy, "step").find(({ part }) => part === "recovery");
const withFailedLook = mapEntries(healthy, "step", (step) =>
  step === firstStep ? { ...step, exitCode: 1, expect: "handled", passedOver: PASSED_OVER } : step,
);

test("does not pass a recovery whose first command has failed, and prints the entry that would allow it", () => {
  const { notes, outcome, passedOver } = judge(withFailedLook);

  expect(outcome).toBe("inconclusive");
  expect(passedOver?.hasRecovered).toBe(true);
  expect(notes).toEqual([expect.stringContaining(`add ${PASSED_OVER.entry} after`)]);
});

test("fails if the complete change log shows a change before that command's end", () => {
  const atMs = firstStep?.atMs ?? 0;
  const times = { atMs, fromMs: atMs, untilMs: atMs };
  const deletion = {
    kind: "cluster-change",
    ...times,
    subject: "keys",
    change: "removed",
    name: null,
    count: 1,
  } as const;
  const ledger: Ledger = { ...withFailedLook, entries: [...withFailedLook.entries, deletion] };

  const { findings, passedOver } = judge(ledger);

  expect(findings.find(({ checkId }) => checkId === "every-step-ran")?.outcome).toBe("failed");
  expect(passedOver?.hasRecovered).toBe(false);
});
