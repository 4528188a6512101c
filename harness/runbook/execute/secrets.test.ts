import { expect, test } from "vitest";
import { KnownSecrets } from "../../core/run-secrets.ts";
import type { Code } from "../code/code.ts";
import { addSecretsOfCode } from "./secrets.ts";

const SCRIPT = `
read -rp "Address of the first member: " ADDRESS
read -rp "API token: " TOKEN
read -rsp "Recovery phrase: " PHRASE
echo "Unlock code: "
read -rs CODE
`;

function secretsAmong(answers: Record<string, string>): readonly string[] {
  const secrets = new KnownSecrets();
  const code: Code = { form: "script", file: "a.sh", path: "/missing/a.sh", root: "/missing", text: SCRIPT, answers };

  addSecretsOfCode(code, secrets);
  return secrets.list();
}

test("shows the answer to an open prompt, though the script hides other input", () => {
  expect(secretsAmong({ "first member": "192.0.2.21" })).toEqual([]);
});

test.for(["API token", "Recovery phrase", "Unlock code", "A prompt of another program"])(
  "redacts the answer to %j",
  (prompt) => {
    expect(secretsAmong({ [prompt]: "plum-4-orchard" })).toEqual(["plum-4-orchard"]);
  },
);
