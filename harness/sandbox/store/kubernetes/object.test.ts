import { expect, test } from "vitest";
import { keyOfObjectName, objectNameOf } from "./object.ts";

test.each([
  ["drillbook/key/c1/0000012", "drillbook.key.c1.0000012"],
  ["drillbook/marker/after-convergence/main-1", "drillbook.marker.after-convergence.main-1"],
  ["k", "k"],
])("converts the key %s to the name %s and back", (key, name) => {
  expect(objectNameOf(key)).toBe(name);
  expect(keyOfObjectName(name)).toBe(key);
});

test.each(["", "/k", "k/", "a//b", "a.b", "Key", "a_b", "-a", "a-/b", "é", "a".repeat(254)])(
  "rejects the key %j",
  (key) => {
    expect(() => objectNameOf(key)).toThrow(RangeError);
  },
);
