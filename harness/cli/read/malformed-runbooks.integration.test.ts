import { test } from "vitest";
import { checkMalformedRunbooks } from "../../../fixtures/builders/malformed-runbooks.ts";

test("answers 200 malformed runbooks, plans and playbooks without a stack trace or a hang", async () => {
  await checkMalformedRunbooks(200);
});
