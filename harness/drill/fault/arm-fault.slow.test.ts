import { expect, test } from "vitest";
import { verdictOf } from "../../../fixtures/helpers/live/own-drill.ts";

test("gives a user's platform, check and fault no path to the ledger on real machines", async (context) => {
  const drill = new URL("../../../fixtures/helpers/live/prying-drill.ts", import.meta.url);
  const verdict = await verdictOf(context, `...(await import("${drill.href}")).default`, {});

  expect(verdict).toContain("paths from setup, verify, inject: []");
});
