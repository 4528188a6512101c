import { expect, test } from "vitest";
import { readRecording, recordingNames } from "../../fixtures/verdicts/recordings.ts";
import { filtered, outcomesOf } from "../../fixtures/ledgers/filtered.ts";

/** Poor passwords, which are also parts of flags, commands and error classes. */
const secrets = ["cluster", "member", "refused", "secret", "snapshot"];

test.for(recordingNames())("changes no outcome of %s", async (name) => {
  const ledger = await readRecording(name);
  const outcomes = outcomesOf(ledger);

  expect.soft(outcomesOf(filtered(ledger, { hidesData: false, secrets })), "secrets").toEqual(outcomes);
  expect.soft(outcomesOf(filtered(ledger, { hidesData: true })), "--data").toEqual(outcomes);
});
