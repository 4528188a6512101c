import { test } from "vitest";
import { checkMalformedRunbooks } from "../../../fixtures/builders/malformed-runbooks.ts";

test(
  "answers 5,000 malformed runbooks, plans and playbooks without a stack trace or a hang",
  { timeout: 1_800_000 },
  async () => {
    await checkMalformedRunbooks(5000);
  },
);
