import { expect, test } from "vitest";
import { formOf } from "./code.ts";

test("takes a directory for no form of code", () => {
  expect(formOf(import.meta.dirname)).toBeNull();
});
