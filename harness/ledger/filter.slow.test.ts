import { globSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { filtered, outcomesOf } from "../../fixtures/ledgers/filtered.ts";
import { readLedger } from "./index.ts";

const FIXTURES = join(import.meta.dirname, "../../fixtures");

/** Poor passwords, which are also parts of flags, commands and error classes. */
const secrets = ["cluster", "member", "refused", "secret", "snapshot"];

test.for(globSync("**/ledgers/**/*.ndjson.gz", { cwd: FIXTURES }))("changes no outcome of %s", async (file) => {
  const ledger = await readLedger(join(FIXTURES, file));
  const outcomes = outcomesOf(ledger);

  expect.soft(outcomesOf(filtered(ledger, { hidesData: false, secrets })), "secrets").toEqual(outcomes);
  expect.soft(outcomesOf(filtered(ledger, { hidesData: true })), "--data").toEqual(outcomes);
});
