import { expect, test } from "vitest";
import { LIMITS } from "../../core/index.ts";
import { blocksOf } from "./markdown.ts";

test.for(["> ", "- ", "1. "])("accepts %j up to the limit on nesting, and refuses more", (mark) => {
  const pageWith = (depth: number): string => `# A\n\n${mark.repeat(depth)}a\n`;

  expect(() => blocksOf(pageWith(LIMITS.nesting), "a.md")).not.toThrow();
  expect(() => blocksOf(pageWith(LIMITS.nesting + 1), "a.md")).toThrow("a.md:3: Quotations and lists are nested");
});
