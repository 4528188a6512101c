import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { docsPath } from "./docs-path.ts";

test("finds every page that a message names", () => {
  const sources = globSync(join(import.meta.dirname, "../**/*.ts")).map((file) => readFileSync(file, "utf8"));
  const pages = sources.join("\n").match(/(?<=docsPath\(")[^"#]+/g) ?? [];

  expect(pages).not.toEqual([]);
  expect(pages.filter((page) => !existsSync(docsPath(page)))).toEqual([]);
});
