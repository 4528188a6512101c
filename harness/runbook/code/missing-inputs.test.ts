import { expect, test } from "vitest";
import { findMissingInput } from "./missing-inputs.ts";

test.for([
  ["./child.sh: line 22: KVM_HOST: Set it to your host", "KVM_HOST: Set it to your host"],
  ["r.sh: line 3: S3_BUCKET: unbound variable", "S3_BUCKET: unbound variable"],
  ["r.sh: 3: HOST: parameter not set or null", "HOST: parameter not set or null"],
])("finds the missing variable in %j", ([output = "", expected]) => {
  expect(findMissingInput(output)).toBe(expected);
});

test.for([
  "r.sh: line 3: HOST: command not found",
  "r.sh: 3: HOST: not found",
  "r.sh: line 3: UID: readonly variable",
  "r.sh: line 3: BACKUP: No such file or directory",
  "r.sh: line 3: cd: /a: Not a directory",
])("finds no missing variable in %j", (output) => {
  expect(findMissingInput(output)).toBeUndefined();
});
