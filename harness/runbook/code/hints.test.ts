import { expect, test } from "vitest";
import type { Code } from "./code.ts";
import { hintForCode } from "./hints.ts";

function hintAfter(output: string): string | undefined {
  return hintForCode({ form: "script" } as Code, output);
}

test.for([
  ["./child.sh: line 22: KVM_HOST: Set it to your host", '"env"'],
  ["r.sh: line 3: S3_BUCKET: unbound variable", '"env"'],
  ["r.sh: 3: HOST: parameter not set or null", '"env"'],
] as const)("gives a hint for %j", ([output, words]) => {
  expect(hintAfter(output)).toContain(words);
});

test.for([
  "r.sh: line 3: HOST: command not found",
  "r.sh: 3: HOST: not found",
  "r.sh: line 3: UID: readonly variable",
  "r.sh: line 3: BACKUP: No such file or directory",
  "r.sh: line 3: cd: /a: Not a directory",
  "Error: open /opt/backups/nigthly.db: no such file or directory",
])("gives no hint for %j", (output) => {
  expect(hintAfter(output)).toBeUndefined();
});
