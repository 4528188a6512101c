import { expect, test } from "vitest";
import { missingBumpIn } from "./bump-support.ts";

test.each([
  ["3.4.7", "3.4.27"],
  ["3.4.26", "3.4.27"],
  ["3.5.9", "3.5.10"],
])("sends etcd %s to %s for --bump-revision", (version, firstRelease) => {
  expect(missingBumpIn(version)).toEqual({ version, firstRelease });
});

test.each(["3.4.27", "3.5.10", "3.6.0"])("finds --bump-revision in etcd %s", (version) => {
  expect(missingBumpIn(version)).toBeUndefined();
});
