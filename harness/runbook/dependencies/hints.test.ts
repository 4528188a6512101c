import { expect, test } from "vitest";
import type { Code } from "../code/code.ts";
import { hintFor } from "./hints.ts";

/** The hint for a script that has stopped, on machines that lack only jq. */
function hintAfter(outputTail: string): string | undefined {
  return hintFor(
    { status: "ran", exitCode: 1, outputTail },
    {
      inventory: { origin: "site", packagesOn: "all" },
      code: { form: "script" } as Code,
      describeIfMissing: ({ name }) => (name === "jq" ? "There is no jq." : undefined),
    },
  );
}

test.for([
  ["r.sh: line 3: jq: command not found", "no jq"],
  ["E: Unable to locate package etcd-client", '"stubs"'],
  ["E: Unable to locate package git", '"packages"'],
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
