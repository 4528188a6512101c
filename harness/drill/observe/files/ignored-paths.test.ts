import { expect, test } from "vitest";
import { isInIgnoredFolder } from "./ignored-paths.ts";

test("ignores a file deep in kubectl's cache, but not one beside that cache", () => {
  expect(isInIgnoredFolder("/root/.kube/cache/http/0a1b")).toBe(true);
  expect(isInIgnoredFolder("/root/.kube/config")).toBe(false);
});
