import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
import { limitsOfPass } from "./limits.ts";

test("says that a pass depends on a member's name only if the command that ran has that name", async () => {
  const ledger = await readRecording("fixed-name");
  const result = judge(ledger);
  const entries = ledger.entries.map((entry) =>
    entry.kind === "step" && entry.command?.startsWith("ssh n2")
      ? { ...entry, command: "ssh $FAILED_NAME true" }
      : entry,
  );

  expect(limitsOfPass(ledger, result).join()).toContain("applies only to a fault on");
  expect(limitsOfPass({ ...ledger, entries }, result).join()).not.toContain("applies only to a fault on");
});
